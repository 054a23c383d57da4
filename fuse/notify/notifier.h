/* The notifier: a process that repeats on this mount what other mounts change. See notify.h. */
#ifndef RFS_FUSE_NOTIFY_NOTIFIER_H
#define RFS_FUSE_NOTIFY_NOTIFIER_H

#include <stdint.h>
#include "../../src/model/op.h" /* enum store_change_kind */

#define NOTIFIER_NAME "raftfs-notifier"
/* The longest pause between two searches for watched files while changes wait to be reported. */
#define NOTIFIER_SCAN_MS 1000u

/* main() of the notifier process: argv is NOTIFIER_NAME and the mountpoint, and standard input is
 * the socket. Returns when the socket is closed. */
int notifier_main(int argc, char *const argv[]);

/* ---- the messages on the socket, in host byte order ---- */

/* A kind of message besides those of enum store_change_kind: a writer has closed the file. */
#define NOTIFY_CLOSE 100u

/* The mount sends each change to the notifier as this struct and two paths. In a reply, the
 * notifier sets only `bytes`, `serial` (it has handled all changes up to this one), `n_notified`
 * (how many of them it has repeated for watchers) and `must_retry`. */
struct notify_message {
	uint32_t bytes; /* size of the whole message, with the paths */
	uint32_t kind;  /* enum store_change_kind, or NOTIFY_CLOSE */
	uint64_t serial;
	uint64_t ino, parent; /* the kernel's numbers of the changed inode and its directory */
	uint64_t old_parent;  /* of a rename, else 0 */
	uint64_t replaced;    /* the inode that a rename replaced, else 0 */
	uint32_t mode;
	/* Lengths of the two paths (below the mount's root) that follow this message. */
	uint32_t path_len, old_path_len;
	uint32_t n_notified;
	/* Not 0: the change moves or removes a directory that the kernel holds. */
	uint32_t moves_held_dir;
	/* For NOTIFY_CLOSE, not 0: try again if the name is missing, because the mount may soon learn
	 * of a rename. In a reply: the NOTIFY_CLOSE `serial` has failed, but may work later. */
	uint32_t must_retry;
};

/* The notifier process reads an extended attribute of the mount's root to announce to raftfs which
 * change it will repeat. The attribute's name is this text and the change's serial number. */
#define NOTIFY_EXPECT_XATTR "user.raft.notify."

#endif
