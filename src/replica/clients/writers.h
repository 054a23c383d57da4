/* The leader's table of the files that mounts have open for writing (model/writers.h).
 *
 * The table is only in memory. Answers need no read round, because an outdated report is still true: it only
 * describes the changes up to the log indexes that it names. Times are milliseconds of a monotonic clock. */
#ifndef RFS_REPLICA_WRITERS_H
#define RFS_REPLICA_WRITERS_H

#include "../../model/writers.h"
#include "../../store/access.h"

#define WRITERS_EXPIRY_MS 10000u /* a report is forgotten after this time */
#define WRITERS_GRACE_MS  3000u  /* mounts have this time to report to a new leader */

struct writers;

/* What the leader knows when a message arrives. */
struct writers_context {
	struct store *store; /* has applied all entries of earlier terms */
	uint64_t now_ms;
	struct fs_caller caller;
	bool may_change; /* the caller has FS_RIGHT_CHANGE */
};

struct writers *writers_new(void);
void writers_free(struct writers *w);

void writers_begin(struct writers *w, uint64_t now_ms); /* this node has become the leader */
void writers_clear(struct writers *w);

/* Handle an `op` for which writers_is_message() is true, and append the returned bytes to `out`.
 * Errors: -EINVAL; -EACCES: the caller reports for a session that is not its own, or has ended. */
int writers_handle(struct writers *w, const struct writers_context *c, const struct fs_op *op,
                   struct buf *out);

#endif
