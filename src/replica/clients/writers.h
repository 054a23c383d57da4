/* The leader's table of the files that mounts have open for writing (model/writers.h).
 *
 * The table is only in memory. The leader answers from it without confirming its leadership. That is safe because a
 * report only describes the changes up to the log indexes that it names, and so stays true when it is outdated. Times
 * are milliseconds of a monotonic clock. */
#ifndef RFS_REPLICA_WRITERS_H
#define RFS_REPLICA_WRITERS_H

#include "../../model/writers.h"
#include "../../store/access.h"

#define WRITERS_EXPIRY_MS 10000u /* a report is forgotten after this time */
#define WRITERS_GRACE_MS  3000u  /* mounts have this time to report to a new leader */

struct writers;

/* What the leader knows when a message arrives. */
struct writers_context {
	/* The leader's store. All entries of earlier terms must have been applied to it. */
	struct store *store;
	uint64_t now_ms;
	struct fs_caller caller;
	bool may_change; /* the client's certificate allows changes */
};

struct writers *writers_new(void);
void writers_free(struct writers *w);

/* Call this when this node becomes the leader. */
void writers_begin(struct writers *w, uint64_t now_ms);
void writers_clear(struct writers *w);

/* Handle a mount's report of its open files, or its question about those of other mounts. writers_is_message() must be
 * true for `op`. The answer is appended to `out`.
 * Errors: -EINVAL; -EACCES: the caller reports for a session that is not its own, or that has ended. */
[[nodiscard]] int writers_handle(struct writers *w, const struct writers_context *c,
                                 const struct fs_op *op, struct buf *out);

#endif
