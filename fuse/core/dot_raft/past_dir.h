/* The directory .raft/history shows past states (history points) of the mounted directory. It has two kinds of names:
 *
 *   1207, before-upgrade   A log index or a snapshot's name is a directory with that tree (past_inodes.h).
 *   yesterday -> 1207      A time is a symbolic link to a log index (see also past_walks.h).
 *
 * A listing shows the snapshots and the latest PAST_DIR_POINTS points. A listing of .raft omits `history`, so that
 * every listed name is a file, and `grep -r` or `tar` of .raft read no old trees. */
#ifndef RFS_FUSE_PAST_DIR_H
#define RFS_FUSE_PAST_DIR_H

#include "../state/mount_state.h"

#define PAST_DIR_POINTS 100u

void past_dir_lookup(struct mount *m, fuse_req_t req, const char *name);
void past_dir_readlink(struct mount *m, fuse_req_t req, fuse_ino_t ino);

/* Reply to a READDIR of .raft/history. At offset 0, this fetches the entries from the cluster and keeps them in
 * dir->text for the later offsets. */
void past_dir_readdir(struct mount *m, fuse_req_t req, struct file *dir, size_t size, off_t off);

#endif
