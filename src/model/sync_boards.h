/* The directory at the top of the cluster in which the hosts of `raftctl sync` report (sync/board.h). It changes all the
 * time and holds no user data, so mounts do not list it, and `raftctl watch --exec` skips it. */
#ifndef RFS_MODEL_SYNC_BOARDS_H
#define RFS_MODEL_SYNC_BOARDS_H

#define SYNC_BOARDS ".raftfs-sync"

#endif
