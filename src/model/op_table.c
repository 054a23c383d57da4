/* The table of operations: one row for each kind in op.h. op_table.h explains the columns.
 *
 * The table is a switch, so that the compiler reports a kind that has no row, or more than one. */
#include "op_table.h"

#include <stddef.h>
#include <string.h>
#include "../base/check.h"
#include "etcd.h"

static bool writes_bytes(const struct fs_op *op)
{
	return op->write.data_len > 0;
}

static bool punches_no_hole(const struct fs_op *op)
{
	return op->range.how != FS_FALLOC_PUNCH;
}

static bool has_etcd_put(const struct fs_op *op)
{
	struct reader r = reader_of(op->etcd.steps, op->etcd.steps_len);
	struct etcd_step step;

	while (etcd_step_next(&r, &step))
		if (step.kind == ETCD_PUT)
			return true;
	return false;
}

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): the parameters are names of members */

#define AT(m)   offsetof(struct fs_op, m)
#define SIZE(m) sizeof(((struct fs_op *)NULL)->m)

#define NUMBER(m)            {FS_ARG_NUMBER, #m, AT(m), SIZE(m), 0, ACCESS_NONE}
#define LEASE(m)             {FS_ARG_LEASE, #m, AT(m), SIZE(m), 0, ACCESS_NONE}
#define STRING(as, m)        {FS_ARG_##as, #m, AT(m.p), 0, AT(m.len), ACCESS_NONE}
#define BYTES(as, m)         {FS_ARG_##as, #m, AT(m), 0, AT(m##_len), ACCESS_NONE}
#define INODE(needs, m)      {FS_ARG_INODE, #m, AT(m), SIZE(m), 0, ACCESS_##needs}
#define PATH(needs, m)       {FS_ARG_PATH, #m, AT(m.p), 0, AT(m.len), ACCESS_##needs}
#define PLACE(needs, dir, m) {FS_ARG_DIR, #dir, AT(dir), SIZE(dir), 0, ACCESS_##needs}, STRING(NAME, m)
#define MODES(m)             NUMBER(m.dir_mode), NUMBER(m.umask), NUMBER(m.valid), NUMBER(m.mode), \
                             NUMBER(m.uid), NUMBER(m.gid)
#define END                  {FS_ARG_END, NULL, 0, 0, 0, ACCESS_NONE}

/* The last column of a row. `m` is the member of struct fs_op that this kind of operation uses. The other parameters of
 * the macro describe the operation's arguments. */
#define ARGS(m, ...)     (AT(m), AT(m) + SIZE(m)), (__VA_ARGS__, END)
#define COMMON_ARGS(...) (0, 0), (__VA_ARGS__, END)
#define NO_ARGS          (0, 0), (END)

#define LIST(...) {__VA_ARGS__}
#define ROW(kind, name_, version_, by_, right_, traits_, flags_, member_, args_, ...)              \
	case kind: {                                                                               \
		static_assert((kind) < FS_OP_KINDS_END, "the number of " #kind " is too large");  \
		static const struct fs_arg args[] = LIST args_;                                    \
		static const struct fs_op_row row = {                                              \
			.name = name_, .version = version_, .by = by_, .right = right_,            \
			.traits = traits_, .flags = flags_, .args = args, .member = LIST member_,  \
			__VA_ARGS__};                                                              \
		return &row;                                                                       \
	}
#define OP(...) ROW(__VA_ARGS__, )

/* NOLINTEND(bugprone-macro-parentheses) */

const struct fs_op_row *fs_op_row(enum fs_op_kind kind)
{
	static const struct fs_arg no_args[] = {END};
	static const struct fs_op_row unknown = {.name = "?", .version = UINT32_MAX, .args = no_args};

	/* OP(kind, name, protocol version, sender, right,
	 *    traits,
	 *    flags,
	 *    arguments) */
	switch (kind) {
	OP(FS_OP_NONE, "none", UINT32_MAX, FS_BY_SERVER, FS_RIGHT_READ,
	   0,
	   0,
	   NO_ARGS)

	/* ---- sessions ---- */

	OP(FS_OP_SESSION_OPEN, "session-open", FS_VERSION_1_3, FS_BY_STRANGER, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_RETURNS_SESSION,
	   FS_F_LEASED | FS_F_SUSPEND,
	   ARGS(timeout_ms, NUMBER(timeout_ms), NUMBER(lock_session)))
	OP(FS_OP_SESSION_CLOSE, "session-close", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_URGENT,
	   0,
	   NO_ARGS)
	OP(FS_OP_SESSION_EXPIRE, "session-expire", FS_VERSION_1_3, FS_BY_SERVER, FS_RIGHT_CHANGE,
	   FS_CHANGES,
	   FS_F_OWNED | FS_F_SUSPEND | FS_F_TMPFILE,
	   ARGS(session, NUMBER(session)))
	OP(FS_OP_RENEW, "renew", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_NEEDS_LEADER,
	   0,
	   NO_ARGS)

	/* ---- names ---- */

	OP(FS_OP_LOOKUP, "lookup", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_CACHEABLE | FS_RETURNS_ATTR | FS_READS_PAST,
	   0,
	   ARGS(entry, PLACE(STAT, entry.parent, entry.name)))
	OP(FS_OP_READDIR, "readdir", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_CACHEABLE | FS_READS_PAST,
	   FS_F_NAMES | FS_F_EACH,
	   ARGS(list, INODE(PASS, ino), NUMBER(list.after), NUMBER(list.bytes_max)))
	OP(FS_OP_MKNOD, "create", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS | FS_RETURNS_ATTR,
	   FS_F_EXCL | FS_F_TMPFILE | FS_F_ACL,
	   ARGS(create, PLACE(WRITE, create.parent, create.name), NUMBER(create.mode), NUMBER(create.uid),
	        NUMBER(create.gid), NUMBER(create.umask), NUMBER(create.rdev),
	        STRING(DATA, create.target)))
	OP(FS_OP_LINK, "link", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS | FS_RETURNS_ATTR,
	   FS_F_TMPFILE,
	   ARGS(entry, INODE(WRITE, ino), PLACE(WRITE, entry.parent, entry.name)))
	OP(FS_OP_UNLINK, "unlink", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_REMOVES_NAME,
	   0,
	   ARGS(entry, PLACE(WRITE, entry.parent, entry.name), INODE(NONE, entry.keep_ino)))
	OP(FS_OP_RMDIR, "rmdir", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_REMOVES_NAME,
	   0,
	   ARGS(entry, PLACE(WRITE, entry.parent, entry.name)))
	OP(FS_OP_RENAME, "rename", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES,
	   FS_F_NOREPLACE | FS_F_EXCHANGE | FS_F_IF_VERSION | FS_F_KEEP_OWNER,
	   ARGS(entry, PLACE(WRITE, entry.parent, entry.name),
	        PLACE(WRITE, entry.new_parent, entry.new_name), INODE(NONE, entry.keep_ino),
	        NUMBER(version)))

	/* ---- attributes ---- */

	OP(FS_OP_GETATTR, "getattr", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_CACHEABLE | FS_RETURNS_ATTR | FS_READS_PAST,
	   FS_F_LEASED,
	   COMMON_ARGS(INODE(STAT, ino)))
	OP(FS_OP_SETATTR, "setattr", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_WRITES_CONTENTS | FS_RETURNS_ATTR,
	   FS_F_TRUNC | FS_F_KILL_SUID | FS_F_DEFERRED | FS_F_NAMED,
	   ARGS(attr, INODE(WRITE, ino), NUMBER(attr.valid), NUMBER(attr.mode), NUMBER(attr.uid),
	        NUMBER(attr.gid), NUMBER(attr.size), NUMBER(attr.atime_ns), NUMBER(attr.mtime_ns),
	        NUMBER(attr.ctime_ns), NUMBER(version)))
	OP(FS_OP_GETXATTR, "getxattr", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_CACHEABLE | FS_READS_PAST,
	   0,
	   ARGS(xattr, INODE(STAT, ino), STRING(XATTR, xattr.name)))
	OP(FS_OP_LISTXATTR, "listxattr", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_CACHEABLE | FS_READS_PAST,
	   0,
	   COMMON_ARGS(INODE(STAT, ino)))
	OP(FS_OP_SETXATTR, "setxattr", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS,
	   FS_F_EXCL | FS_F_MUST_EXIST | FS_F_KILL_SGID | FS_F_NAMED,
	   ARGS(xattr, INODE(WRITE, ino), STRING(XATTR, xattr.name), BYTES(DATA, xattr.value)))
	OP(FS_OP_REMOVEXATTR, "removexattr", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES,
	   FS_F_NAMED,
	   ARGS(xattr, INODE(WRITE, ino), STRING(XATTR, xattr.name)))

	/* ---- contents ---- */

	OP(FS_OP_READ, "read", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_CACHEABLE | FS_READS_CONTENTS | FS_READS_PAST,
	   FS_F_LEASED,
	   ARGS(range, INODE(READ, ino), NUMBER(range.offset), NUMBER(range.size)))
	OP(FS_OP_READLINK, "readlink", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_CACHEABLE | FS_READS_PAST,
	   0,
	   COMMON_ARGS(INODE(READ, ino)))
	OP(FS_OP_SEEK, "seek", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_CACHEABLE | FS_READS_CONTENTS | FS_READS_PAST,
	   FS_F_HOLE,
	   ARGS(range, INODE(READ, ino), NUMBER(range.offset)))
	OP(FS_OP_WRITE, "write", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS | FS_WRITES_CONTENTS,
	   FS_F_APPEND | FS_F_TRUNC | FS_F_KILL_SUID | FS_F_MAPPED | FS_F_NAMED,
	   ARGS(write, INODE(WRITE, ino), NUMBER(write.offset), BYTES(DATA, write.data)),
	   .grows_if = writes_bytes)
	OP(FS_OP_FALLOCATE, "fallocate", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS | FS_WRITES_CONTENTS,
	   FS_F_TRUNC | FS_F_KILL_SUID | FS_F_NAMED,
	   ARGS(range, INODE(WRITE, ino), NUMBER(range.offset), NUMBER(range.size), NUMBER(range.how)),
	   .grows_if = punches_no_hole)
	OP(FS_OP_COPY, "copy", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS | FS_WRITES_CONTENTS,
	   FS_F_TRUNC | FS_F_KILL_SUID | FS_F_NAMED,
	   ARGS(range, INODE(WRITE, ino), NUMBER(range.offset), NUMBER(range.size),
	        INODE(READ, range.from_ino), NUMBER(range.from_offset)))

	/* ---- keys: files that are named by their paths ---- */

	OP(FS_OP_GET, "get", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_READS_PAST,
	   0,
	   ARGS(path, PATH(READ, path)))
	OP(FS_OP_RESOLVE, "resolve", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_RETURNS_ATTR | FS_READS_PAST,
	   0,
	   ARGS(path, PATH(STAT, path)))
	OP(FS_OP_PUT, "put", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS,
	   FS_F_IF_VERSION | FS_F_OWNED | FS_F_KILL_SUID,
	   ARGS(put, PATH(WRITE, put.path), BYTES(DATA, put.data), NUMBER(put.mode),
	        NUMBER(put.uid), NUMBER(put.gid), MODES(put.modes), NUMBER(version)))
	OP(FS_OP_DELETE, "delete", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_REMOVES_NAME,
	   FS_F_IF_VERSION | FS_F_RECURSIVE,
	   ARGS(path, PATH(WRITE, path), NUMBER(version)))
	OP(FS_OP_TXN, "transaction", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS,
	   0,
	   ARGS(txn, BYTES(TXN_STEPS, txn.steps), NUMBER(txn.mode), NUMBER(txn.uid),
	        NUMBER(txn.gid), MODES(txn.modes)))

	/* ---- many files at once ---- */

	OP(FS_OP_IMPORT, "import", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS,
	   0,
	   ARGS(txn, BYTES(TXN_STEPS, txn.steps)))
	OP(FS_OP_STAGE, "stage", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS | FS_TIDIES,
	   0,
	   ARGS(txn, BYTES(TXN_STEPS, txn.steps)))
	OP(FS_OP_DEPLOY, "deploy", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS | FS_REMOVES_NAME,
	   0,
	   ARGS(deploy, PATH(WRITE, deploy.path), STRING(DATA, deploy.excluded),
	        NUMBER(deploy.fingerprint), BYTES(DATA, deploy.steps), INODE(NONE, ino)))
	OP(FS_OP_CHECKSUM, "checksum", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   0,
	   ARGS(range, INODE(READ, ino), NUMBER(range.offset), NUMBER(range.size)))

	/* ---- locks ---- */

	OP(FS_OP_LOCK, "lock", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_SETS_LOCK | FS_TESTS_LOCKS,
	   FS_F_LOCK_BYTES | FS_F_LOCK_SHARED | FS_F_LOCK_WAIT | FS_F_LEASED | FS_F_MAPPED | FS_F_COVER,
	   ARGS(lock, INODE(WRITE, ino), NUMBER(lock_owner), NUMBER(lock_token), NUMBER(lock.offset),
	        NUMBER(lock.size), NUMBER(lock.pid)))
	OP(FS_OP_UNLOCK, "unlock", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_URGENT | FS_SETS_LOCK,
	   FS_F_LOCK_BYTES | FS_F_LOCK_SHARED | FS_F_LEASED | FS_F_COVER,
	   ARGS(lock, INODE(NONE, ino), NUMBER(lock_owner), NUMBER(lock.offset), NUMBER(lock.size)))
	OP(FS_OP_LOCK_CANCEL, "lock-cancel", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_URGENT,
	   FS_F_LOCK_UNDO,
	   ARGS(lock_seq, INODE(NONE, ino), NUMBER(lock_seq)))
	OP(FS_OP_LOCK_MAP, "lock-map", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES,
	   0,
	   COMMON_ARGS(INODE(WRITE, ino)))
	OP(FS_OP_LOCK_BREAK, "lock-break", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES,
	   0,
	   ARGS(path, PATH(WRITE, path)))
	OP(FS_OP_LOCK_RESERVE, "lock-reserve", FS_VERSION_1_3, FS_BY_SERVER, FS_RIGHT_CHANGE,
	   FS_CHANGES,
	   FS_F_LOCK_UNDO,
	   ARGS(session, INODE(WRITE, ino), NUMBER(lock_token), NUMBER(session)))
	OP(FS_OP_LOCK_TEST, "lock-test", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_TESTS_LOCKS,
	   FS_F_LOCK_BYTES | FS_F_LOCK_SHARED,
	   ARGS(lock, INODE(READ, ino), NUMBER(lock_owner), NUMBER(lock_session), NUMBER(lock.offset),
	        NUMBER(lock.size)))
	OP(FS_OP_LOCK_AWAIT, "lock-await", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   FS_F_LOCK_BYTES,
	   COMMON_ARGS(INODE(NONE, ino), NUMBER(lock_owner), NUMBER(lock_token), NUMBER(lock_session)))
	OP(FS_OP_LOCK_LIST, "lock-list", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_NEVER_STALE,
	   FS_F_EACH,
	   ARGS(list, INODE(NONE, ino), NUMBER(list.after), NUMBER(list.bytes_max)))

	/* ---- removing temporary files, and freeing files that have no name ---- */

	OP(FS_OP_REMOVE_OWNED, "remove-owned", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_URGENT,
	   0,
	   COMMON_ARGS(INODE(NONE, ino)))
	OP(FS_OP_REMOVE_EXPIRED, "remove-expired", FS_VERSION_1_3, FS_BY_SERVER, FS_RIGHT_CHANGE,
	   FS_CHANGES,
	   0,
	   COMMON_ARGS(INODE(WRITE, ino)))
	OP(FS_OP_RELEASE, "release", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES,
	   0,
	   COMMON_ARGS(INODE(NONE, ino)))
	OP(FS_OP_IN_USE, "in-use", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_NEEDS_LEADER | FS_NEVER_STALE,
	   0,
	   ARGS(linger, NUMBER(linger.mount), NUMBER(linger.seen), BYTES(INODES, linger.inos)))
	OP(FS_OP_FREE, "free", FS_VERSION_1_3, FS_BY_SERVER, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_TIDIES,
	   0,
	   ARGS(linger, BYTES(INODES, linger.inos)))
	OP(FS_OP_TRIM, "trim", FS_VERSION_1_3, FS_BY_SERVER, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_TIDIES,
	   0,
	   ARGS(age_ms, NUMBER(age_ms)))

	/* ---- the cluster and its space ---- */

	OP(FS_OP_STATFS, "statfs", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   0,
	   NO_ARGS)
	OP(FS_OP_QUOTA_LIST, "quota-list", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   0,
	   NO_ARGS)
	OP(FS_OP_QUOTA_SET, "quota-set", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES,
	   0,
	   ARGS(quota, PATH(WRITE, quota.path), NUMBER(quota.bytes_max), NUMBER(quota.inodes_max)))
	OP(FS_OP_ROSTER_SET, "roster-set", FS_VERSION_1_3, FS_BY_SERVER, FS_RIGHT_CHANGE,
	   FS_CHANGES,
	   0,
	   ARGS(roster, NUMBER(roster.old_hash), BYTES(DATA, roster.data),
	        BYTES(DATA, roster.changes)))

	/* ---- access rules ---- */

	OP(FS_OP_ACCESS_GET, "access-get", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   0,
	   NO_ARGS)
	OP(FS_OP_ACCESS_SET, "access-set", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES,
	   FS_F_RECURSIVE,
	   ARGS(access, PATH(WRITE, access.path), NUMBER(access.how), NUMBER(access.level),
	        NUMBER(access.subject), STRING(DATA, access.name), NUMBER(access.uid),
	        NUMBER(access.gid)))
	OP(FS_OP_GROUPS_SET, "groups-set", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES,
	   0,
	   ARGS(groups, BYTES(DATA, groups.changes)))

	/* ---- backups ---- */

	OP(FS_OP_BACKUP_POLICY_GET, "backup-policy-get", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_ADMIN,
	   0,
	   0,
	   NO_ARGS)
	OP(FS_OP_BACKUP_POLICY_SET, "backup-policy-set", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES,
	   0,
	   ARGS(write, BYTES(DATA, write.data)))

	/* ---- the history ---- */

	OP(FS_OP_PAST_SET, "history-set", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES,
	   0,
	   ARGS(settings, NUMBER(settings.mode), NUMBER(settings.keep_s),
	        NUMBER(settings.bytes_max)))
	OP(FS_OP_PAST_NAME, "snapshot-create", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES,
	   0,
	   ARGS(past, STRING(DATA, past.name)))
	OP(FS_OP_PAST_UNNAME, "snapshot-delete", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES,
	   0,
	   ARGS(past, STRING(DATA, past.name)))
	OP(FS_OP_PAST_DROP, "history-drop", FS_VERSION_1_3, FS_BY_SERVER, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_TIDIES,
	   0,
	   ARGS(past, BYTES(DATA, past.points), BYTES(DATA, past.images), NUMBER(past.from),
	        NUMBER(past.to)))
	OP(FS_OP_PAST_DRAIN, "history-drain", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES | FS_TIDIES,
	   0,
	   ARGS(destroy, BYTES(DATA, destroy.numbers), NUMBER(destroy.upto)))
	OP(FS_OP_PAST_DESTROY, "history-forget", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES | FS_TIDIES,
	   0,
	   ARGS(destroy, NUMBER(destroy.records), BYTES(DATA, destroy.numbers), NUMBER(destroy.upto),
	        NUMBER(destroy.cursor.point), NUMBER(destroy.cursor.first),
	        NUMBER(destroy.cursor.second)))
	OP(FS_OP_SCRUB, "scrub", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_ADMIN,
	   FS_CHANGES | FS_TIDIES,
	   FS_F_MUST_EXIST,
	   ARGS(destroy, NUMBER(destroy.cursor.first), NUMBER(destroy.cursor.second),
	        NUMBER(destroy.key_hash)))
	OP(FS_OP_PAST_TRACE, "history-trace", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_ADMIN,
	   FS_NEVER_STALE,
	   0,
	   ARGS(destroy, NUMBER(destroy.records), BYTES(DATA, destroy.numbers),
	        STRING(DATA, destroy.name), NUMBER(destroy.cursor.point), NUMBER(destroy.cursor.first),
	        NUMBER(destroy.cursor.second)))
	OP(FS_OP_PAST_LIST, "history-list", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   FS_F_NAMES,
	   ARGS(past, NUMBER(past.to), NUMBER(past.count), BYTES(DATA, past.points)))
	OP(FS_OP_PAST_FIND, "history-find", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   FS_F_RECURSIVE | FS_F_EACH,
	   ARGS(past, PATH(PASS, past.path), NUMBER(past.by), NUMBER(past.from), STRING(DATA, past.name),
	        NUMBER(past.to), NUMBER(past.cursor.point), NUMBER(past.cursor.first),
	        NUMBER(past.cursor.second)))
	OP(FS_OP_PAST_CHANGES, "history-changes", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   FS_F_EACH | FS_F_NAMES,
	   ARGS(past, PATH(PASS, past.path), NUMBER(past.from), NUMBER(past.to), BYTES(DATA, past.points),
	        NUMBER(past.cursor.point), NUMBER(past.cursor.first), NUMBER(past.cursor.second)))
	OP(FS_OP_PAST_USAGE, "history-usage", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   0,
	   ARGS(past, NUMBER(past.cursor.point), NUMBER(past.cursor.first), NUMBER(past.cursor.second)))
	OP(FS_OP_PAST_COMPARE, "history-compare", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   0,
	   ARGS(past, NUMBER(past.from), BYTES(DATA, past.points)))
	OP(FS_OP_RESTORE, "history-restore", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS,
	   0,
	   ARGS(txn, BYTES(TXN_STEPS, txn.steps)))

	/* ---- etcd's API ---- */

	OP(FS_OP_ETCD_READ, "etcd-read", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   FS_F_ANY_KEY,
	   ARGS(etcd, BYTES(ETCD_STEPS, etcd.steps), NUMBER(etcd.bytes_max)))
	OP(FS_OP_ETCD_CHANGE, "etcd-change", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_GROWS,
	   FS_F_ANY_KEY,
	   ARGS(etcd, BYTES(ETCD_STEPS, etcd.steps), NUMBER(etcd.uid), NUMBER(etcd.gid),
	        NUMBER(etcd.mode), NUMBER(etcd.bytes_max), NUMBER(etcd.is_large)),
	   .grows_if = has_etcd_put)
	OP(FS_OP_ETCD_COMPACT, "etcd-compact", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES,
	   0,
	   ARGS(etcd, NUMBER(etcd.revision)))
	OP(FS_OP_ETCD_GRANT, "etcd-grant", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_RETURNS_SESSION,
	   0,
	   ARGS(lease, NUMBER(lease.id), NUMBER(lease.ttl_s)))
	OP(FS_OP_ETCD_REVOKE, "etcd-revoke", FS_VERSION_1_3, FS_BY_SESSION, FS_RIGHT_CHANGE,
	   FS_CHANGES | FS_RETURNS_SESSION,
	   0,
	   ARGS(lease, LEASE(lease.id)))
	OP(FS_OP_ETCD_LEASE, "etcd-lease", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   FS_NEEDS_LEADER | FS_RETURNS_TIME_LEFT,
	   FS_F_NAMES | FS_F_HELD,
	   ARGS(lease, LEASE(lease.id)))
	OP(FS_OP_ETCD_KEEP_ALIVE, "etcd-keep-alive", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_CHANGE,
	   FS_NEEDS_LEADER | FS_RETURNS_TIME_LEFT,
	   FS_F_NAMES,
	   ARGS(lease, LEASE(lease.id)))
	OP(FS_OP_ETCD_LEASES, "etcd-leases", FS_VERSION_1_3, FS_BY_ANYONE, FS_RIGHT_READ,
	   0,
	   0,
	   NO_ARGS)
	}
	return &unknown;
}

/* clang-format on */

/* ---- properties ---- */

const char *fs_op_name(enum fs_op_kind kind)
{
	return fs_op_row(kind)->name;
}

enum fs_op_by fs_op_by(enum fs_op_kind kind)
{
	return fs_op_row(kind)->by;
}

enum fs_right fs_op_right(enum fs_op_kind kind)
{
	return fs_op_row(kind)->right;
}

bool fs_op_has(enum fs_op_kind kind, enum fs_op_trait trait)
{
	return (fs_op_row(kind)->traits & trait) != 0;
}

bool fs_op_is_write(enum fs_op_kind kind)
{
	return fs_op_has(kind, FS_CHANGES);
}

bool fs_op_changes_contents(const struct fs_op *op)
{
	return fs_op_has(op->kind, FS_WRITES_CONTENTS) &&
	       (op->kind != FS_OP_SETATTR || (op->attr.valid & FS_SET_SIZE) != 0);
}

bool fs_op_grows(const struct fs_op *op)
{
	const struct fs_op_row *row = fs_op_row(op->kind);

	return (row->traits & FS_GROWS) != 0 && (row->grows_if == NULL || row->grows_if(op));
}

/* ---- arguments ---- */

const struct fs_arg *fs_op_find_arg(enum fs_op_kind kind, enum fs_arg_role role)
{
	for (const struct fs_arg *a = fs_op_row(kind)->args; a->role != FS_ARG_END; a++)
		if (a->role == role)
			return a;
	return NULL;
}

uint64_t fs_arg_number(const struct fs_arg *arg, const struct fs_op *op)
{
	const void *at = (const char *)op + arg->at;

	rfs_check(arg->size != 0);
	return arg->size == sizeof(uint32_t) ? *(const uint32_t *)at : *(const uint64_t *)at;
}

struct fs_str fs_arg_string(const struct fs_arg *arg, const struct fs_op *op)
{
	struct fs_str s;

	rfs_check(arg->size == 0);
	memcpy(&s.p, (const char *)op + arg->at, sizeof(s.p));
	memcpy(&s.len, (const char *)op + arg->len_at, sizeof(s.len));
	return s;
}

void fs_op_drop_strings(struct fs_op *op)
{
	for (const struct fs_arg *a = fs_op_row(op->kind)->args; a->role != FS_ARG_END; a++)
		if (a->size == 0)
			memset((char *)op + a->len_at, 0, sizeof(uint32_t));
}

struct fs_str fs_op_path(const struct fs_op *op)
{
	const struct fs_arg *path = fs_op_find_arg(op->kind, FS_ARG_PATH);

	return path != NULL ? fs_arg_string(path, op) : (struct fs_str){0};
}

size_t fs_op_places(const struct fs_op *op, struct fs_place places[FS_OP_PLACES_MAX])
{
	size_t n = 0;

	for (const struct fs_arg *a = fs_op_row(op->kind)->args; a->role != FS_ARG_END; a++) {
		if (a->role != FS_ARG_DIR)
			continue;
		rfs_check(n < FS_OP_PLACES_MAX && a[1].role == FS_ARG_NAME);
		places[n++] = (struct fs_place){fs_arg_number(a, op), fs_arg_string(a + 1, op)};
	}
	return n;
}

bool fs_op_is_held_renewal(const struct fs_op *op)
{
	return op->kind == FS_OP_ETCD_LEASE && op->flags == FS_F_HELD;
}
