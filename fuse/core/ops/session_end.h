/* What a mount does when its session has ended, or continues after a suspension (docs/internals/mount-design.md). */
#ifndef RFS_FUSE_SESSION_END_H
#define RFS_FUSE_SESSION_END_H

#include "../state/mount_state.h"

/* For client_opts.on_session_lost. All locks are lost. */
void session_end_note_lost(struct mount *m);
/* For client_opts.on_session_resumed. The locks that `kept` does not list are lost. */
void session_end_note_resumed(struct mount *m, struct reader kept);

#endif
