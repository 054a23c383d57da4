/* Makes a node's report for `raftctl top`: replaces inode numbers by paths, leaves out what the asker may not read, and
 * adds the locks that programs want. */
#ifndef RFS_REPLICA_TOP_REPORT_H
#define RFS_REPLICA_TOP_REPORT_H

#include "../../activity/activity.h"
#include "../../store/access.h"

#define TOP_LOCKS_MAX 64u
/* With more bytes of samples, a report leaves out the further ones. */
#define TOP_REPORT_BYTES (4u << 20)

/* Set `store` and `view`, and leave the rest zero. */
struct top_report {
	struct store *store;
	const struct access_view *view; /* the asker's, from store_view_of() */

	struct buf samples, locks;
	uint32_t n_omitted;
	uint64_t locked[TOP_LOCKS_MAX]; /* the inodes in `locks` */
	size_t n_locked;
};

/* Add the locks for which requests wait. Call this first, because the report has only TOP_LOCKS_MAX locks. */
void top_report_add_awaited_locks(struct top_report *t);
/* `session` is that of the mount that has made the sample, or 0. */
void top_report_add_sample(struct top_report *t, const struct activity_sample *sample,
                           uint64_t session);
/* Append the encoded struct activity_report to `out`, and free `t`. */
void top_report_end(struct top_report *t, uint64_t applied, struct buf *out);

#endif
