/* The commands in the log of the first release. */
#ifndef RFS_LEGACY_COMMAND_H
#define RFS_LEGACY_COMMAND_H

#include "../store/store.h"

/* An operation that no longer exists: it moved the bytes of an unnamed file into another file. */
#define OLD_OP_ADOPT 26u

enum old_flag {
	/* Use the operation's mtime_ns as the timestamp of the write, if it is earlier than the log entry's time. */
	OLD_F_WRITTEN_BEFORE = 1u << 17,
	OLD_F_ACL = 1u << 18,
	OLD_F_KILL_SGID = 1u << 19,
};

/* An operation of the first release, in which all kinds of operations shared these fields. Kinds below 26 and flags
 * below 1 << 17 have the same numbers as today. */
struct old_op {
	uint32_t kind, flags, valid;
	uint64_t ino, parent, parent2, keep_ino, ino2;
	struct fs_str name, name2, data;
	uint32_t mode, uid, gid, umask, pid;
	uint64_t rdev, offset, size, offset2, version;
	int64_t atime_ns, mtime_ns, ctime_ns;
	uint64_t lock_owner, lock_token, lock_session, lock_seq;
};

struct old_command {
	uint64_t session, seq, lowest, time_ns;
	const void *op_bytes;
	uint32_t op_len;
	struct old_op op;
};

/* Decode the payload of a log entry of the first release. *c then points into `p`. Returns RFS_ECORRUPT if the payload
 * is damaged, or is a command of a later release. */
[[nodiscard]] int old_command_get(const void *p, size_t n, struct old_command *c,
                                  struct rfs_err *err);

/* Translate an old operation to the current struct fs_op. The kind is FS_OP_NONE if the operation no longer exists. */
struct fs_op old_op_translate(const struct old_op *old);

/* The payload of an entry of kind RAFT_ENTRY_MIGRATED is one byte followed by the old command. The byte is the
 * protocol version that the old cluster had at this entry. */
#define MIGRATED_HEAD_BYTES 1u

#endif
