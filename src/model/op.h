/* The operations of the file system. The mount and raftctl create a `struct fs_op` and send it to a
 * node; the leader creates a few itself. If an operation changes something, it is stored in the
 * Raft log. The state machine executes it and returns a `struct fs_result`. All these parts use the
 * same structs and one codec (op_codec.h). op_table.c has a row for each operation, with its
 * properties and arguments. */
#ifndef RFS_MODEL_OP_H
#define RFS_MODEL_OP_H

#include <stddef.h>
#include <stdint.h>
#include "name.h"
#include "past.h"

#define FS_ROOT_INO        1u
#define FS_WRITE_BYTES_MAX (1u << 20) /* largest atomic write */
#define FS_READ_BYTES_MAX  (1u << 20)
#define FS_FILE_BYTES_MAX  (1ull << 40)        /* largest file; above it: -EFBIG */
#define FS_COPY_BYTES_MAX  (1u << 20)          /* most bytes that one FS_OP_COPY copies */
#define FS_XATTR_BYTES_MAX 65536u              /* largest value of an extended attribute */
#define FS_XATTR_PREFIX    "user.raft." /* of the extended attributes that the nodes compute */
#define FS_XATTR_VERSION   "user.raft.version" /* extended attribute that shows a file's version */
#define FS_XATTR_DEPLOYED  "user.raft.deployed" /* the log index of the last deployment to a directory */
#define FS_XATTR_AUTHOR    "user.raft.author" /* who has changed the file last: past_put_author() */

/* How etcd's API spells the file's oldest name (enum etcd_spelling): "either-slash", "bare", "slash",
 * or "none" for a file that is no key. With ETCD_EITHER, the attribute is missing. */
#define FS_XATTR_SPELLING "user.raft.spelling"
#define FS_XATTR_KEY      "user.raft.key" /* the whole key of a file in the table of keys */

/* Extended attributes that make a regular file vanish (docs/guide/locks.md). Removing them undoes that.
 *
 * Setting FS_XATTR_OWNER to "open" makes the client's session the owner, also if the file had
 * another one. Reading it returns "session ID" or "lease ID". FS_XATTR_TTL is a number of seconds.
 * Errors: -EINVAL: another value or type of file; -ENOENT: the file was removed; -EMLINK: it has
 * more than FS_VANISHING_NAMES_MAX names; -EMFILE: the session already has FS_OWNED_MAX files. */
#define FS_XATTR_OWNER         "user.raft.owner"
#define FS_XATTR_TTL           "user.raft.ttl"
#define FS_OWNED_MAX           16384u
#define FS_VANISHING_NAMES_MAX 2u

/* The kinds of operations. The numbers are part of the protocol and of the log: never change or
 * reuse one. struct fs_op contains the arguments. A returned number is fs_result.value, and
 * returned bytes are fs_result.data. */
enum fs_op_kind {
	FS_OP_NONE = 0,

	/* ---- changes ---- */

	/* Returns the new session's id: the index of this log entry. With the flag SUSPEND, the session
	 * inherits from the suspended session lock_session, and the returned bytes list its locks (struct
	 * fs_lock). If that session already has an heir, the heir is returned instead of a new session. */
	FS_OP_SESSION_OPEN = 1,
	FS_OP_SESSION_CLOSE = 2,
	/* End the session of a client that was silent too long. With the flag SUSPEND, it is only suspended
	 * (docs/internals/mount-design.md). With TMPFILE too, it also keeps its files without a name. */
	FS_OP_SESSION_EXPIRE = 3,
	/* Create a file, directory, symbolic link, device, fifo or socket. If a regular file with
	 * this name exists, it is returned unchanged, but with the flag EXCL this is an error. With
	 * the flag TMPFILE, create a regular file without a name. Unless it gets a name, it is
	 * freed when the client releases it or the session ends. */
	FS_OP_MKNOD = 4,
	/* Give a file one more name. With the flag TMPFILE, it may be a file without a name. */
	FS_OP_LINK = 5,
	FS_OP_UNLINK = 6,
	FS_OP_RMDIR = 7,
	FS_OP_RENAME = 8, /* possible flags: NOREPLACE, EXCHANGE */
	FS_OP_SETATTR = 9,
	FS_OP_WRITE = 10,   /* returns the offset at which the data was written */
	FS_OP_RELEASE = 11, /* the client has closed a file without a name: free it */
	/* Replace the whole content of a file. Create the file and its directories if necessary. */
	FS_OP_PUT = 12,
	/* Delete a file or a directory. With the flag RECURSIVE, the directory need not be
	 * empty. */
	FS_OP_DELETE = 13,

	/* A lock belongs to a session and, within it, to a lock_owner. With the flag LOCK_BYTES it
	 * is for a byte range as in fcntl(2), and otherwise for a whole file as in flock(2). */

	/* Lock a file. Returns the token of the lock. -EAGAIN: another owner has a conflicting
	 * lock. With the flag LOCK_WAIT, the request then waits: the result is RFS_EWAITING and a
	 * number that LOCK_AWAIT needs as lock_token. Other errors: -EDEADLK, -ENOLCK. */
	FS_OP_LOCK = 14,
	FS_OP_UNLOCK = 15, /* returns how many locks of the file the owner still has */
	/* Cancel a lock request that waits. -ENOENT: it does not wait. With the flag LOCK_UNDO: if
	 * it has already got a lock of a whole file, release this lock. */
	FS_OP_LOCK_CANCEL = 16,
	FS_OP_LOCK_BREAK = 17, /* remove all locks of a file; returns their number */

	/* Set an extended attribute. An access control list (acl.h) is checked. -EACCES: a default
	 * list for something that is not a directory; -EOPNOTSUPP: a list for a symbolic link. An
	 * access list also changes the file's mode; with the flag KILL_SGID it clears the
	 * set-group-id bit. The flags EXCL and MUST_EXIST do not apply to access control lists. */
	FS_OP_SETXATTR = 18,
	/* Remove an extended attribute. -ENODATA: it does not exist. For a missing access control
	 * list, this is no error. */
	FS_OP_REMOVEXATTR = 19,
	/* Extend a file, or clear a range of it. One operation clears only a limited amount of
	 * data. Returns 0 if the range is finished, and otherwise the offset where the client's
	 * next request must continue. */
	FS_OP_FALLOCATE = 20,
	/* Copy data from one file to another. Returns the number of copied bytes: at most
	 * FS_COPY_BYTES_MAX, and fewer at the end of the source. */
	FS_OP_COPY = 21,
	/* Free files that were removed age_ms ago and kept for readers, or earlier if there are too
	 * many. Continue to delete the data of large files: a limited amount in each operation. */
	FS_OP_TRIM = 22,

	/* Execute a transaction (txn.h). Returns the number of changes or, on error, the number of
	 * the failed step, counted from 1. RFS_EPRECONDITION: a condition is not met; the result
	 * has the attributes of its file, if there is one. Other errors: see PUT, DELETE. */
	FS_OP_TXN = 24,

	/* Limit the size of a directory tree. -EBUSY: the tree is in another one with a limit, or
	 * contains one; -EXDEV: a file in the tree has another name outside; -E2BIG: the tree
	 * already exceeds the limit; -EUSERS: too many trees have limits. */
	FS_OP_QUOTA_SET = 25,
	/* Replace the cluster's list of certificates and tokens (store_get_roster()), and make the
	 * changes of groups that follow from that, unless the table of rights has no room for them.
	 * RFS_EPRECONDITION: the present list does not have the hash roster.old_hash. */
	FS_OP_ROSTER_SET = 26,
	/* Remove all names of the file `ino` if the client's session owns it. Otherwise -ENOENT. */
	FS_OP_REMOVE_OWNED = 27,
	/* Remove all names of the file `ino` if its time to live has passed. Otherwise -ENOENT. */
	FS_OP_REMOVE_EXPIRED = 28,

	/* Execute a request of etcd's API (etcd.h) atomically. Returns its result. No bytes are
	 * returned if the result is too large for a message, or if the client had to repeat the request
	 * and the result was too large to store. On error, returns the number of the failed step, counted from 1:
	 *   -ESRCH     the lease does not exist        -EMFILE  it already has FS_OWNED_MAX keys
	 *   -ESTALE    the revision is in the past     -ERANGE  the revision is in the future
	 *   -EMSGSIZE  the result is too large         -E2BIG   too many keys to search or delete
	 *   -ENOENT    a PUT with ignore_value or ignore_lease, and the key does not exist
	 * Other errors: see PUT. */
	FS_OP_ETCD_CHANGE = 29,
	/* Create a lease of etcd's API: a session that only owns keys. Returns the session's id.
	 * -EEXIST: the lease's id is in use; -EUSERS: there are ETCD_LEASES_MAX leases. */
	FS_OP_ETCD_GRANT = 30,
	FS_OP_ETCD_REVOKE = 31, /* end a lease and remove its keys; -ESRCH: it does not exist */
	/* If the flock(2) lock of `ino` still stays with a mount under lock_token, lock the file in
	 * the name of this mount. The mount's next LOCK of the file replaces this reservation. With
	 * the flag LOCK_UNDO: end all reservations of `session`. */
	FS_OP_LOCK_RESERVE = 32,
	/* Free the lingering files in linger.inos, at most FS_FREE_MAX. Other inodes are ignored. */
	FS_OP_FREE = 33,
	/* Change the rules of a directory (access.h, enum fs_access_how). A missing directory is
	 * created. Returns 1, or 0 if nothing had to change. -E2BIG: a new zone would have too many
	 * inodes; -EXDEV: one of them has another name outside; -EUSERS: the table is full; -EPERM:
	 * the leader accepts connections without TLS. Other errors: see PUT. */
	FS_OP_ACCESS_SET = 34,
	/* Add certificates to groups, or remove them, atomically. Returns 1, or 0 if nothing had to
	 * change. -EUSERS: the table is full. */
	FS_OP_GROUPS_SET = 35,

	/* Change the settings of the history (past.h); 0: leave one as it is. With the mode PAST_OFF,
	 * all points are dropped, also those with names. */
	FS_OP_PAST_SET = 36,
	/* Give the present tree a name, so that its point is never dropped. Returns the point.
	 * -EEXIST; -EUSERS: there are PAST_NAMES_MAX names; RFS_ENOTKEPT: the history is off. */
	FS_OP_PAST_NAME = 37,
	FS_OP_PAST_UNNAME = 38, /* remove the name of a point; -ENOENT */
	/* Begin to drop the listed points, except those with names, and continue to drop points: a
	 * limited amount in each operation. */
	FS_OP_PAST_DROP = 39,

	/* The next three operations destroy values (docs/internals/past.md, "Destroying"). Each does a
	 * limited amount of work. It returns 1 at the end; otherwise the client repeats it. */

	/* Finish all removals that are under way, and free those of the inodes in destroy.numbers that have
	 * no name, even if programs use them. The returned bytes are two numbers of 8 bytes: how many files
	 * still linger since the entry destroy.upto or earlier, and how many orphans there are. */
	FS_OP_PAST_DRAIN = 40,
	/* Remove the contents from the old records destroy.records of the inodes or contents in
	 * destroy.numbers, if the entry destroy.upto or an earlier one has made them old. Returns the cursor
	 * for the next request as bytes. */
	FS_OP_PAST_DESTROY = 41,
	/* Remove the values from all stored replies. At the end, each node begins to remove everything from
	 * its disk that is not in the present records. The cursor is as for PAST_DESTROY. The store remembers
	 * destroy.key_hash, unless that is 0. With FS_F_MUST_EXIST, it returns -ENOENT if that hash is new. */
	FS_OP_SCRUB = 42,
	/* Bring files of the past back, atomically: txn.steps are those of restore.h. Returns their
	 * number or, on error, the number of the failed step, counted from 1. -ESTALE: there is no such
	 * point; RFS_ENOTKEPT; RFS_EDESTROYED; and the errors of MKNOD, LINK, RENAME and RMDIR. */
	FS_OP_RESTORE = 44,
	/* Hide the revisions before etcd.revision from reads and new watches of etcd's API: those of the
	 * caller if the rules apply to it, otherwise those of all clients. -ESTALE: this or a later
	 * revision is already compacted; -ERANGE: the revision is in the future. */
	FS_OP_ETCD_COMPACT = 45,

	/* The next two operations execute txn.steps (file_step.h) up to the first one that fails. They return
	 * the number of executed steps, and the attributes of the last file. */

	/* Create files and the directories above them, or overwrite files in place. A file gets exactly the
	 * attributes of its step, and no extended ones. A step fails for an existing file that has another
	 * type or link target, several names, an owning session or a time to live. */
	FS_OP_IMPORT = 46,
	/* Create regular files without names, with consecutive inode numbers. Each key is the path that DEPLOY
	 * will give the file; otherwise it ends like one from MKNOD with the flag TMPFILE. If the first step
	 * fails, its error is returned. */
	FS_OP_STAGE = 47,
	/* Execute a plan (deploy.h) atomically. The plan is deploy.steps or, if `ino` is set, in that staged
	 * file. On error, returns the number of the failed step, counted from 1, or 0. RFS_EPRECONDITION:
	 * deploy.path has another fingerprint, or a step does not fit the tree; -EBUSY: a directory with
	 * rules would be removed; -EEXIST: etcd's API has the key in another place; -E2BIG; -EDQUOT. */
	FS_OP_DEPLOY = 48,
	/* Replace the cluster's settings for backups by write.data, which the nodes do not interpret.
	 * -E2BIG: more than FS_BACKUP_POLICY_BYTES_MAX bytes. */
	FS_OP_BACKUP_POLICY_SET = 50,
	/* The client has mapped the file `ino` after it has locked bytes; see FS_F_MAPPED. -ENOLCK: another
	 * session has done the same first. */
	FS_OP_LOCK_MAP = 51,

	/* ---- reads ---- */

	FS_OP_LOOKUP = 64, /* find a name in a directory; "..": the parent directory */
	FS_OP_GETATTR = 65,
	FS_OP_READ = 66,     /* returns a file's data and attributes */
	FS_OP_READLINK = 67, /* returns a symbolic link's target */
	/* Returns directory entries, without "." and "..", and the attributes of the directory.
	 * With the flag NAMES, the entries have only inode number and type. fs_result.value is 1
	 * after the last entry, and 0 if there may be more. With the flag EACH, the present root also
	 * lists the table of keys (key_table.h). */
	FS_OP_READDIR = 68,
	FS_OP_STATFS = 69, /* returns struct fs_statfs */
	/* Returns a file's attributes and its first FS_READ_BYTES_MAX bytes. */
	FS_OP_GET = 70,
	FS_OP_RESOLVE = 71,   /* returns the attributes of the file with a given path */
	FS_OP_LOCK_TEST = 72, /* returns a lock that conflicts with the given one, or nothing */
	/* Ask whether a waiting request has got its lock. lock_token: the number that the request
	 * returned. Returns the token of the lock. RFS_EWAITING: the request still waits; -ENOENT:
	 * the owner has no lock and does not wait. Any state at or after index lock_token can
	 * answer this. */
	FS_OP_LOCK_AWAIT = 73,
	FS_OP_LOCK_LIST = 74, /* returns the locks of all files, sorted by inode and id */
	/* Return the value of an extended attribute, or the names of all, each followed by a NUL.
	 * Both operations also return the attributes of the inode. */
	FS_OP_GETXATTR = 75,
	FS_OP_LISTXATTR = 76,
	/* Returns the first offset from range.offset on that has data or, with the flag HOLE, that
	 * is in a hole. Also returns the file's attributes. -ENXIO: there is no such offset. */
	FS_OP_SEEK = 77,
	FS_OP_QUOTA_LIST = 78, /* returns the limits of all directory trees, in any order */
	FS_OP_RENEW = 79,      /* returns nothing, but the leader renews the client's lease */

	/* Like ETCD_CHANGE, but can read past revisions. If it would have to execute a PUT or a DELETE, it fails with
	 * -EROFS, or with -ESTALE if it would also read a given revision. */
	FS_OP_ETCD_READ = 80,
	/* Returns the ms that a lease has left. The returned bytes are its whole time to live in ms
	 * (8 bytes) and, with the flag NAMES, its keys without values, as they were put. Only the
	 * leader answers. -ESRCH: the lease does not exist; -EMSGSIZE. */
	FS_OP_ETCD_LEASE = 81,
	FS_OP_ETCD_KEEP_ALIVE = 82, /* like ETCD_LEASE, but the time to live begins again */
	FS_OP_ETCD_LEASES = 83,     /* returns the ids of all leases, 8 bytes each */

	/* A mount reports the lingering files that it uses, and asks for new ones. Only the leader
	 * answers. Returns the log index for linger.seen of the next report. The returned bytes are
	 * 1 byte, which is 1 if the disks are nearly full, and then the number and the size (8 bytes
	 * each) of each file that began to linger after linger.seen. If these are
	 * FS_IN_USE_PAGE files or more, further ones may follow. writers.h has a second use. */
	FS_OP_IN_USE = 85,
	/* Returns the caller's id, and the encoded table of rights. A caller that is neither an admin
	 * nor a node gets only its own part: see access_view_encode(). */
	FS_OP_ACCESS_GET = 86,

	/* Returns a struct past_status, and then up to past.count points before past.to (0: from the
	 * newest on), the newest first. With the flag NAMES, the points are those with names. A caller
	 * whom rules limit gets no authors. */
	FS_OP_PAST_LIST = 87,
	/* Returns a point, as a number and as a struct past_point. RFS_ENOTKEPT: the history begins
	 * later; -ENOENT: there is no such name; -ERANGE: the index is in the future. */
	FS_OP_PAST_FIND = 88,
	/* Returns a cursor, and then the changes (struct past_change) at and below past.path between the
	 * points past.from and past.to, in any order. fs_result.value is 1 at the end. Otherwise the next
	 * request continues with the cursor; a page may be empty, and a change may appear twice.
	 * With the flag EACH: the changes between each two neighbouring points, the newest pair first;
	 * past.from and past.to may then be any indexes. -ESTALE: a point does not exist. */
	FS_OP_PAST_CHANGES = 89,
	/* Returns a cursor and pages like PAST_CHANGES. The items (struct fs_quota) have a directory's path
	 * and an estimate of the bytes that its old files use. The client adds those with the same path. */
	FS_OP_PAST_USAGE = 94,
	/* Returns a cursor, and then a struct past_trace for each of the records destroy.records of the
	 * inodes in destroy.numbers. Without numbers: of all inodes, and without paths. If destroy.name is
	 * set, other names in directories are omitted. The pages are as for PAST_CHANGES. */
	FS_OP_PAST_TRACE = 90,
	/* past.points are pairs of inode numbers: one at the point past.from, and a present one or 0.
	 * Returns a struct restore_verdict for each of the first pairs, at least for one. -ESTALE. */
	FS_OP_PAST_COMPARE = 92,

	FS_OP_CHECKSUM = 95, /* like READ, but returns deploy_checksum() of the data */

	FS_OP_BACKUP_POLICY_GET = 97, /* returns the bytes of the last BACKUP_POLICY_SET */
};

/* fs_result.value with RFS_ESESSION: the session is suspended, and has not made this change. It never will. */
#define FS_CHANGE_NOT_MADE 1u

#define FS_OP_KINDS_END 128u /* above every kind, so that a kind is encoded as one byte */

#define FS_BACKUP_POLICY_BYTES_MAX 65536u

#define FS_FREE_MAX    512u
#define FS_IN_USE_PAGE 32768u
#define FS_IN_USE_MAX  (FS_WRITE_BYTES_MAX / 8) /* files in one report */

enum fs_op_flag {
	FS_F_EXCL = 1u << 0,
	FS_F_NOREPLACE = 1u << 1,
	FS_F_EXCHANGE = 1u << 2,
	/* Append to the file: write at the end that it has when the log entry is applied. */
	FS_F_APPEND = 1u << 3,
	/* Before the write, truncate the file to 0. Also for FALLOCATE, COPY from another file, and
	 * SETATTR of the size. */
	FS_F_TRUNC = 1u << 4,
	FS_F_RECURSIVE = 1u << 5,
	/* Clear set-user-ID and set-group-ID, as Linux does after a write by a normal user. */
	FS_F_KILL_SUID = 1u << 6,
	FS_F_LOCK_BYTES = 1u << 7,  /* lock a byte range (fcntl), not a whole file (flock) */
	FS_F_LOCK_SHARED = 1u << 8, /* request a shared lock, not an exclusive one */
	FS_F_LOCK_WAIT = 1u << 9,
	/* Change a file only if the client's session still has the lock of lock_owner with the
	 * token lock_token (a byte-range lock if LOCK_BYTES is set). Otherwise -ESTALE. If
	 * lock_token is 0, no lock is needed, but the client's session must be lock_session.
	 * A READ names its session in lock_session, and fails with RFS_EPRECONDITION. */
	FS_F_FENCED = 1u << 10,
	/* PUT, DELETE, RENAME (for the new name): change the file only if it has the version
	 * fs_op.version; 0: only if it does not exist. Otherwise RFS_EPRECONDITION, and the result
	 * has the attributes of the file, if there is one. */
	FS_F_IF_VERSION = 1u << 11,
	FS_F_MUST_EXIST = 1u << 12,
	FS_F_TMPFILE = 1u << 13,
	FS_F_NAMES = 1u << 14,
	FS_F_HOLE = 1u << 15,
	FS_F_LOCK_UNDO = 1u << 16,
	/* MKNOD: if the directory has a default access control list, it determines the new file's
	 * list and mode, together with `mode`. Otherwise `umask` is applied to `mode`. Without this
	 * flag, default lists are ignored. */
	FS_F_ACL = 1u << 17,
	FS_F_KILL_SGID = 1u << 18,
	/* SESSION_OPEN: the client may get leases. UNLOCK of a whole file: the lock may stay with
	 * the client, and the index of this entry is its token. LOCK of a whole file: the client
	 * has already taken the lock that stayed with it under lock_token; -ESTALE if others have
	 * used it since. READ, GETATTR: grant the inode even if others have
	 * changed it lately. UNLOCK of bytes: the client asks for the right to
	 * grant such locks itself; with LOCK_SHARED, only shared ones. LOCK of bytes: the client has
	 * granted the lock after the entry lock_token. That needs a cover, or the lock must be shared,
	 * and no bytes were locked exclusively since. Otherwise -ESTALE. */
	FS_F_LEASED = 1u << 19,
	/* PUT: the client's session becomes the owner of the file, as with FS_XATTR_OWNER.
	 * SESSION_EXPIRE: the session ends for its client; its files stay for one more timeout. */
	FS_F_OWNED = 1u << 20,
	/* SETATTR: empty the file as if that had happened when it had the version fs_op.version,
	 * attr.size and attr.mtime_ns. Up to FS_COPY_BYTES_MAX bytes that were appended since then
	 * stay, and so do new attributes; with FS_SET_MTIME, the mtime always stays. After any other
	 * change of the content, the operation does nothing. */
	FS_F_DEFERRED = 1u << 21,
	/* WRITE: the data consists of groups (FS_GROUP_SIZE), and the file does not grow. Returns
	 * the file's previous version. LOCK of bytes: the client has a writable mapping of the file.
	 * While it has such locks there, other sessions get -ENOLCK from LOCK and LOCK_TEST. So
	 * does a request that has waited. */
	FS_F_MAPPED = 1u << 22,
	FS_F_SUSPEND = 1u << 23, /* for SESSION_EXPIRE and SESSION_OPEN */
	FS_F_NAMED = 1u << 24, /* change `ino` only if it has a name; otherwise RFS_EPRECONDITION */
	/* LOCK and UNLOCK of all bytes: the lock is the session's *cover*, under which its mount grants byte-range locks
	 * itself. Their claims and tokens are valid while the cover is held. -ESTALE: bytes of the file were locked
	 * exclusively after lock_token. */
	FS_F_COVER = 1u << 25,
	/* ETCD_LEASE: the sender holds a lock, and uses the answer only before its present deadline. So a new
	 * leader may answer before its first commit (docs/internals/consensus.md). */
	FS_F_HELD = 1u << 26,
	FS_F_EACH = 1u << 27,  /* for PAST_CHANGES and READDIR */
	/* RENAME: the session that owns the replaced file becomes the owner of the moved one, which
	 * must then be a regular file with one name. */
	FS_F_KEEP_OWNER = 1u << 28,
	FS_F_ANY_KEY = 1u << 29, /* for ETCD_CHANGE and ETCD_READ: see enum etcd_dialect */
	FS_F_END = 1u << 30,     /* larger than every flag */
};

/* A group is a mask and FS_GROUP_BYTES bytes. Byte n is written only if bit n of the mask is set. */
#define FS_GROUP_BYTES 8u
#define FS_GROUP_SIZE  (1u + FS_GROUP_BYTES)

/* The byte at offset `at` after `groups` were written over the byte `old`. */
static inline uint8_t fs_groups_byte(const uint8_t *groups, size_t at, uint8_t old)
{
	const uint8_t *group = groups + at / FS_GROUP_BYTES * FS_GROUP_SIZE;

	return (group[0] >> at % FS_GROUP_BYTES & 1) != 0 ? group[1 + at % FS_GROUP_BYTES] : old;
}

/* What FS_OP_FALLOCATE does with a range of a file. It never reserves disk space. */
enum fs_falloc {
	FS_FALLOC_EXTEND = 0, /* extend the file to the end of the range */
	FS_FALLOC_KEEP_SIZE = 1,
	FS_FALLOC_PUNCH = 2, /* make the range a hole; keep the file's size */
	FS_FALLOC_ZERO = 3,  /* fill the range with zeros; extend the file if needed */
	FS_FALLOC_ZERO_KEEP_SIZE = 4,
};

/* What FS_OP_ACCESS_SET does with the rules of a directory. */
enum fs_access_how {
	/* Give the subject the level ACCESS_READ or ACCESS_WRITE. Its rules further down stay, except
	 * those that have raised it to a level below the new one. */
	FS_ACCESS_GRANT = 1,
	/* End the subject's level. With the flag RECURSIVE, also end its rules further down. */
	FS_ACCESS_REVOKE = 2,
	/* Remove the rules of all subjects, so that those above count again. The root gets the rule
	 * of a new cluster. */
	FS_ACCESS_RESET = 3,
	/* Set what the history keeps: `level` is an enum past_mode. Not for the root: see PAST_SET. */
	FS_ACCESS_HISTORY = 4,
};

/* The attributes that FS_OP_SETATTR changes. */
enum fs_attr_valid {
	FS_SET_MODE = 1u << 0,
	FS_SET_UID = 1u << 1,
	FS_SET_GID = 1u << 2,
	FS_SET_SIZE = 1u << 3,
	FS_SET_ATIME = 1u << 4,
	FS_SET_MTIME = 1u << 5,
	FS_SET_ATIME_NOW = 1u << 6,
	FS_SET_MTIME_NOW = 1u << 7,
	FS_SET_CTIME = 1u << 8,
};

/* Further modes and owners for PUT and TXN (modes.h). */
struct fs_modes {
	uint32_t dir_mode; /* permissions of new directories; 0: 0755 */
	/* Limits the permissions of new files and directories, unless a default access control list
	 * does. As with `mkdir -p`, the owner of a new directory may always write and enter it. */
	uint32_t umask;
	/* FS_SET_MODE, FS_SET_UID, FS_SET_GID: the file gets exactly this, even if it exists. */
	uint32_t valid;
	uint32_t mode, uid, gid;
};

/* Protocol versions. Each connection uses one that both ends support (net.h), and the cluster has
 * one that all members support (store_version()). If a node did not understand a log entry, its
 * state would differ from the others'. So an operation, flag or frame of a later version may be
 * used only after the cluster has reached that version (src/replica/members/settings.c). fs_op_version()
 * names the version of each operation, flag and field. A change of what an existing log entry does
 * asks store_version(). docs/internals/formats.md lists the versions. */
#define FS_VERSION_1_3 9u  /* of raftfs 1.3.0 */
#define FS_VERSION_2_0 10u /* of raftfs 2.0.0 */
/* A release talks only to itself and to the release before. Stored data may have any earlier version
 * (src/store/records/versions.h). */
#define FS_VERSION_MIN FS_VERSION_1_3
#define FS_VERSION_MAX FS_VERSION_2_0
#define FS_RELEASE_MIN "1.3.0" /* the release that has added FS_VERSION_MIN */
/* A protocol version that adds only the flag FS_F_TEST, which does nothing. Tests use them to move a
 * running cluster to a newer version (src/config/config.c). */
#define FS_VERSION_TEST (FS_VERSION_MAX + 1u)
#define FS_F_TEST       (1u << 30)

/* What the first change through a file that was opened with O_TRUNC does before it takes effect. */
enum fs_emptying_flag {
	/* Empty the file as FS_F_DEFERRED does. */
	FS_EMPTY_OLD_BYTES = 1u << 0,
	/* The change is an *overwrite*: it begins at offset 0. It empties the file completely if another overwrite has come
	 * since `version`. With FS_EMPTY_OLD_BYTES, it also does so if old bytes are left after a change in place. */
	FS_EMPTY_OVERWRITES = 1u << 1,
};

struct fs_emptying {
	uint32_t flags;         /* enum fs_emptying_flag */
	uint64_t version, size; /* of the file at open(2) */
	int64_t mtime_ns;       /* only with FS_F_DEFERRED: the new modification time; 0: now */
};

/* An operation and its arguments. Every kind of operation can use the members up to `emptying`,
 * and at most one of the members after it, whose comments list the kinds that use them. All other
 * members are 0. The struct does not own the data behind its pointers. */
struct fs_op {
	enum fs_op_kind kind;
	uint32_t flags;   /* enum fs_op_flag */
	uint64_t ino;     /* the inode that is read or changed */
	uint64_t version; /* for FS_F_IF_VERSION */
	/* The lock that an operation is about, or that FS_F_FENCED requires. */
	uint64_t lock_owner, lock_token, lock_session;
	/* For reads with the trait FS_READS_PAST: read the tree of this point (past.h); 0: the present.
	 * Further errors: -ESTALE: there is no such point; RFS_ENOTKEPT; RFS_EDESTROYED. A listing may
	 * then end with an entry whose inode is 0, and which only has the cookie to continue with. */
	uint64_t at;
	struct fs_str fence; /* for any change of a session: see fence.h; empty: none */
	struct fs_emptying emptying; /* for WRITE, FALLOCATE, COPY from another file, and SETATTR of the size */

	uint64_t timeout_ms; /* for SESSION_OPEN */
	uint64_t session;    /* for SESSION_EXPIRE: the session's id */
	uint64_t age_ms;     /* TRIM: free files that were removed at least this long ago */
	uint64_t lock_seq;   /* LOCK_CANCEL: sequence number of the lock request */
	struct fs_str path;  /* for DELETE LOCK_BREAK GET RESOLVE */

	struct { /* for LINK UNLINK RMDIR RENAME LOOKUP */
		uint64_t parent;
		struct fs_str name;
		uint64_t new_parent; /* RENAME */
		struct fs_str new_name;
		/* UNLINK RENAME: keep this inode until the session releases it, even if it loses
		 * its last name. */
		uint64_t keep_ino;
	} entry;
	struct { /* for MKNOD */
		uint64_t parent;
		struct fs_str name;
		uint32_t mode; /* permissions and file type */
		uint32_t uid, gid;
		uint32_t umask; /* for FS_F_ACL */
		uint64_t rdev;
		struct fs_str target; /* of a symbolic link */
	} create;
	struct { /* for SETATTR */
		uint32_t mode, uid, gid;
		uint32_t valid; /* enum fs_attr_valid: the attributes to change */
		uint64_t size;
		int64_t atime_ns, mtime_ns, ctime_ns; /* since the epoch */
	} attr;
	struct { /* for WRITE BACKUP_POLICY_SET */
		uint64_t offset;
		const void *data;
		uint32_t data_len;
	} write;
	struct { /* for READ CHECKSUM FALLOCATE COPY SEEK */
		uint64_t offset, size;
		enum fs_falloc how;             /* FALLOCATE */
		uint64_t from_ino, from_offset; /* COPY: where the data is read */
	} range;
	struct { /* for PUT */
		struct fs_str path;
		const void *data;
		uint32_t data_len;
		uint32_t mode; /* permissions of a new file; 0: 0644 */
		uint32_t uid, gid;
		struct fs_modes modes;
	} put;
	struct { /* TXN: the steps are encoded as in txn.h */
		const void *steps;
		uint32_t steps_len;
		uint32_t mode, uid, gid; /* of new files, as for PUT */
		struct fs_modes modes;
	} txn;
	struct { /* for LOCK UNLOCK LOCK_TEST */
		uint64_t offset;
		uint64_t size; /* 0: lock to the end of the file, even if it grows */
		uint32_t pid;  /* process that has the lock, to be shown in lists */
	} lock;
	struct { /* for SETXATTR REMOVEXATTR GETXATTR */
		struct fs_str name;
		const void *value;
		uint32_t value_len;
	} xattr;
	struct { /* QUOTA_SET: the path "/" means the whole file system */
		struct fs_str path;
		uint64_t bytes_max, inodes_max; /* 0: no limit */
	} quota;
	struct { /* for READDIR LOCK_LIST */
		/* Continue a list after this item: the cookie of a directory entry, or the id of a
		 * lock of `ino`. 0: begin with the first item. */
		uint64_t after;
		uint64_t bytes_max; /* largest size of the result */
	} list;
	struct { /* for ROSTER_SET */
		uint64_t old_hash;
		const void *data;
		uint32_t data_len;
		const void *changes; /* a list of struct access_change */
		uint32_t changes_len;
	} roster;
	struct { /* ACCESS_SET: the path "/" means the root */
		struct fs_str path;
		enum fs_access_how how;
		uint32_t level; /* enum access_level */
		uint64_t subject;
		struct fs_str name; /* of the subject */
		uint32_t uid, gid;  /* of new directories */
	} access;
	struct {                     /* for GROUPS_SET */
		const void *changes; /* a list of struct access_change */
		uint32_t changes_len;
	} groups;
	struct { /* for PAST_SET */
		enum past_mode mode;
		uint64_t keep_s, bytes_max;
	} settings;
	struct { /* for PAST_NAME PAST_UNNAME PAST_DROP PAST_LIST PAST_FIND PAST_CHANGES */
		struct fs_str name;
		struct fs_str path; /* "" or "/": the root */
		uint64_t from, to;
		uint32_t count;
		enum past_find_by by;
		struct past_cursor cursor;
		const void *points; /* PAST_DROP: 8 bytes each */
		uint32_t points_len;
		/* PAST_DROP: images that lose their contents, as struct past_cursor. If `from` is not 0,
		 * it and `to` become past_status.lost_ns and lost_bytes. */
		uint32_t images_len;
		const void *images;
	} past;
	struct { /* for PAST_DRAIN PAST_DESTROY SCRUB PAST_TRACE */
		enum past_records records;
		const void *numbers; /* ascending, 8 bytes each; at most PAST_NUMBERS_MAX */
		uint32_t numbers_len;
		struct fs_str name;
		uint64_t upto;
		struct past_cursor cursor;
		uint64_t key_hash;
	} destroy;
	struct { /* for ETCD_CHANGE ETCD_READ ETCD_COMPACT: the steps are encoded as in etcd.h */
		const void *steps;
		uint32_t steps_len;
		uint32_t uid, gid;  /* of new files */
		uint32_t mode;      /* of new files; 0: 0644. Directories add x to each r. */
		uint32_t bytes_max; /* largest result; 0: the default. See FEATURE_RESULT_LIMIT. */
		uint32_t
		        is_large; /* ETCD_CHANGE; not 0: allow a result of ETCD_LARGE_RESULT_BYTES_MAX */
		uint64_t revision; /* ETCD_COMPACT */
	} etcd;
	struct {                /* for ETCD_GRANT ETCD_REVOKE ETCD_LEASE ETCD_KEEP_ALIVE */
		uint64_t id;    /* not 0 */
		uint64_t ttl_s; /* ETCD_GRANT: 1 to ETCD_TTL_S_MAX */
	} lease;
	struct {                /* for FREE IN_USE */
		uint64_t mount; /* IN_USE: a random number that identifies the mount */
		/* IN_USE: the mount has checked all files that began to linger up to this index. */
		uint64_t seen;
		const void *inos; /* inode numbers, 8 bytes each */
		uint32_t inos_len;
	} linger;
	struct { /* for DEPLOY */
		struct fs_str path, excluded;
		uint64_t fingerprint;
		const void *steps;
		uint32_t steps_len;
	} deploy;
};

/* The kinds of changes that nodes report to watching clients. Their numbers are in the protocol. */
enum store_change_kind {
	STORE_CHANGE_CREATE = 1,
	STORE_CHANGE_MODIFY = 2, /* new content or attributes of a file or directory */
	STORE_CHANGE_REMOVE = 3,
	STORE_CHANGE_RENAME = 4, /* a renamed file: one change with both names */
	STORE_CHANGE_RIGHTS = 5, /* a silent change: there are other rules or groups now */
	STORE_CHANGE_SCRUB = 6,  /* a silent change: saved copies must lose their old values */
};

#endif
