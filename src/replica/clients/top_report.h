/* Makes a node's report for `raftctl top`: replaces inode numbers by paths, leaves out what the asker may not read, and
 * adds the locks that programs want. */
#ifndef RFS_REPLICA_TOP_REPORT_H
#define RFS_REPLICA_TOP_REPORT_H

#include "../../activity/activity.h"
#include "../../store/access.h"

#define TOP_LOCKS_MAX 64u
/* With more bytes of samples, a report leaves out the further ones. */
#define TOP_REPORT_BYTES (4u << 20)

/* A sample, and the session of the mount that has made it, or 0. */
struct top_source {
	struct activity_sample sample;
	uint64_t session;
};

/* Append the encoded struct activity_report to `out`. `view` is the asker's, from store_view_of(). */
void top_report_put(struct store *store, const struct access_view *view,
                    const struct top_source *sources, size_t n, uint64_t applied, struct buf *out);

#endif
