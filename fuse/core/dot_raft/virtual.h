/* .raft/: a virtual directory at the mount's root, which shows the state of the mount and the
 * cluster. No file in it needs a quorum, so it can be read when nothing else can:
 *
 *   leader      "1 127.0.0.1:7001", or "none"
 *   members     a line for each node: "1 127.0.0.1:7001 voter leader", "… follower", and so on
 *   status      "key: value" lines
 *   version     of this program
 *   events      the latest changes, as `raftctl watch` prints them; see event_list.h
 *   last_error  the last request that was refused or not answered, and when; empty if there was none
 *   history/    the trees of the past; not listed, and needs a quorum; see past_dir.h
 *   keys/       keys of etcd's API that no file can have; likewise; see keys_dir.h
 *
 * open(2) creates the contents, which stay the same for that open file. Sizes are 0, as in /proc.
 * For leader, members and status open(2) asks all nodes, and waits VIRTUAL_WAIT_MS at most. For
 * events it asks one node. */
#ifndef RFS_FUSE_VIRTUAL_H
#define RFS_FUSE_VIRTUAL_H

#include "../state/mount_state.h"

#define VIRTUAL_WAIT_MS  1000u
#define VIRTUAL_GRACE_MS 200u /* after the first node's answer, wait so long for the others */
#define VIRTUAL_SLOW_MS  2000u /* a poor link adds at most so much to both */
#define VIRTUAL_NAME     ".raft"

#define VIRTUAL_DIR VIRTUAL_BIT
#define VIRTUAL_STATUS_INO (VIRTUAL_BIT | 1)
/* .raft/history. The number of a symbolic link in it is PAST_DIR | its point. */
#define PAST_DIR (VIRTUAL_BIT | PAST_BIT)

static inline bool virtual_is(fuse_ino_t ino)
{
	return (ino & VIRTUAL_BIT) != 0;
}

/* Whether `ino` is .raft/history or one of its symbolic links. */
static inline bool past_dir_has(fuse_ino_t ino)
{
	return (ino & PAST_DIR) == PAST_DIR;
}

/* Whether `name` in directory `parent` is .raft or a file in .raft. */
bool virtual_has(fuse_ino_t parent, const char *name);

void virtual_reply_entry(const struct mount *m, fuse_req_t req, fuse_ino_t ino);
void virtual_lookup(struct mount *m, fuse_req_t req, fuse_ino_t parent, const char *name);
void virtual_getattr(struct mount *m, fuse_req_t req, fuse_ino_t ino);
void virtual_open(struct mount *m, fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi);
void virtual_read(fuse_req_t req, size_t size, off_t off, const struct file *f, bool is_for_pages);
void virtual_readdir(struct mount *m, fuse_req_t req, const struct file *dir, size_t size,
                     off_t off);

/* When the mount ends: an open(2) of a file in .raft/ that waits for nodes fails with ENOTCONN. */
void virtual_abandon(struct mount *m);

#endif
