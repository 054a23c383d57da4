/* Asks the cluster for what the mount does not know about its top directory (top_directory.h). */
#ifndef RFS_FUSE_TOP_QUERY_H
#define RFS_FUSE_TOP_QUERY_H

#include "../state/mount_state.h"

/* Call this when the mount begins to serve. top_query_stop() cancels what is unanswered. */
void top_query_start(struct mount *m);
void top_query_stop(struct mount *m);

/* Call this regularly while requests wait. */
void top_query_ask_for_waiters(struct mount *m);
/* Replace MOUNT_AT_UNKNOWN by the point of -o at=, or by MOUNT_AT_MISSING. */
void top_query_set_point(struct mount *m, uint64_t at);

#endif
