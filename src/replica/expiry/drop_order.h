/* A *drop order* collects the arguments of one FS_OP_PAST_DROP, which shrinks the history. It lists the *points* (saved
 * states of the tree) to delete, and the *images* (old versions of records) that lose their file contents.
 *
 * The order also reports a user's *job* (a terminal or script) that has replaced more data than the history can hold
 * for its directory. `raftctl status` shows that. */
#ifndef RFS_REPLICA_DROP_ORDER_H
#define RFS_REPLICA_DROP_ORDER_H

#include "../../store/past.h"

#define LARGE_JOBS 64u

/* What one log entry removes from the history. Initialize it with zeros. */
struct drop_order {
	struct buf points, images;
	uint64_t emptied_bytes;
	uint64_t lost_ns, lost_bytes;
};

/* The users' jobs (terminals or scripts) whose replaced data takes the most space in the history. They are tracked only
 * for `raftctl status`, and do not affect what is dropped. */
struct large_jobs {
	struct large_job {
		uint64_t owner, bytes, contents, since_ns;
	} at[LARGE_JOBS];
	/* The job (terminal or script) that was last reported to have lost old versions from the history, and the bytes
	 * that it has lost so far. */
	uint64_t lost_owner, lost_bytes;
};

bool drop_order_is_empty(const struct drop_order *order);
bool drop_order_is_full(const struct drop_order *order);
/* Whether the old record `image` has file contents, and enough of them that removing them is worthwhile. */
bool drop_order_can_empty(const struct store_listed *image);
/* Add `image`, an old version of a record, to those whose file contents `order` removes from the history.
 *
 * `bytes_max` is the space that the history has for the job (terminal or script) that has replaced `image`. If that job
 * uses at least half of it, `order` also records how many bytes the job loses, for `raftctl status`. */
void drop_order_add_image(struct drop_order *order, const struct store_listed *image,
                          struct large_jobs *jobs, uint64_t bytes_max);
struct fs_op drop_order_to_op(const struct drop_order *order); /* the result points into `order` */
void drop_order_free(struct drop_order *order);

void large_jobs_begin_count(struct large_jobs *jobs);
void large_jobs_count(struct large_jobs *jobs, const struct store_listed *image);

#endif
