/* Describes each kind of operation: its traits, who may send it, and its arguments. These functions read the table in
 * op_table.c. */
#ifndef RFS_MODEL_OP_TABLE_H
#define RFS_MODEL_OP_TABLE_H

#include <stddef.h>
#include <stdint.h>
#include "access.h"
#include "op.h"

/* ---- properties ---- */

/* Properties that several kinds of operations share. Code that treats a class of operations alike
 * asks for a trait, and does not list the kinds. */
enum fs_op_trait {
	/* The operation goes through the log; all other operations are reads. */
	FS_CHANGES = 1u << 0,
	/* The operation may need more disk space; fs_op_grows() decides from its arguments. */
	FS_GROWS = 1u << 1,
	/* The leader accepts the operation even if the disks are full, because it is small and other clients may be
	 * waiting for it. */
	FS_URGENT = 1u << 2,
	/* Only the leader answers this read, because the answer depends on state that only the leader keeps in
	 * memory. */
	FS_NEEDS_LEADER = 1u << 3,
	/* The client never allows a stale answer to this read, whatever its read mode is. */
	FS_NEVER_STALE = 1u << 4,
	/* A mount may cache the result: see object_read_is_cacheable(). */
	FS_CACHEABLE = 1u << 5,
	FS_READS_CONTENTS = 1u << 6, /* reads the contents of the file `ino` */
	/* May change the contents of the file `ino`: see fs_op_changes_contents(). */
	FS_WRITES_CONTENTS = 1u << 7,
	/* The operation takes or releases a file lock for fs_op.lock_owner. */
	FS_SETS_LOCK = 1u << 8,
	/* The operation describes a lock, and asks whether an existing lock conflicts with it. */
	FS_TESTS_LOCKS = 1u << 9,
	FS_RETURNS_ATTR = 1u << 10,    /* the attributes of an inode are the whole result */
	FS_RETURNS_SESSION = 1u << 11, /* returns the session that it has opened or ended */
	/* The reply says how long a session has left. The state machine returns only the session's id, and the leader
	 * replaces the id with that time before it replies. */
	FS_RETURNS_TIME_LEFT = 1u << 12,
	FS_READS_PAST = 1u << 13, /* reads from the history if fs_op.at is set */
	FS_REMOVES_NAME = 1u << 14,
	/* The operation changes only what users do not see. For example, it frees files that are already removed. */
	FS_TIDIES = 1u << 15,
};
bool fs_op_has(enum fs_op_kind kind, enum fs_op_trait trait); /* false for an unknown operation */

bool fs_op_is_write(enum fs_op_kind kind); /* whether it has the trait FS_CHANGES */
/* Whether `op` changes the bytes or the size of the file op->ino. */
bool fs_op_changes_contents(const struct fs_op *op);
/* Whether an operation may increase the used disk space. If so, it is rejected earlier than others
 * when the nodes' disks become full. */
bool fs_op_grows(const struct fs_op *op);
const char *fs_op_name(enum fs_op_kind kind); /* "?" for an unknown operation */

/* Which clients may send an operation. */
enum fs_op_by {
	FS_BY_SERVER,   /* only the leader may create the operation, and no client */
	FS_BY_STRANGER, /* a client that has no session yet */
	/* A client with a session. A sequence number in the request shows whether it is a retry. */
	FS_BY_SESSION,
	FS_BY_ANYONE, /* every client may send the operation, with or without a session */
};
enum fs_op_by fs_op_by(enum fs_op_kind kind);

/* The privilege that an operation needs. The role in the client's certificate must include it. It is checked only if
 * clients have certificates. */
enum fs_right {
	FS_RIGHT_READ,
	FS_RIGHT_CHANGE,
	FS_RIGHT_ADMIN, /* administer and back up the cluster, set quotas, break locks */
	FS_RIGHT_NODE,  /* send requests on behalf of other certificates, as only nodes may */
};
enum fs_right fs_op_right(enum fs_op_kind kind);

/* ---- arguments ---- */

/* Returns the first argument of `op` that is a path, or an empty string if there is none. */
struct fs_str fs_op_path(const struct fs_op *op);

/* A name in a directory. */
struct fs_place {
	uint64_t dir;
	struct fs_str name;
};
#define FS_OP_PLACES_MAX 2u
/* Get the directory entries that `op` names, each as a directory and a name; a rename has two. Returns their number. */
size_t fs_op_places(const struct fs_op *op, struct fs_place places[FS_OP_PLACES_MAX]);

/* What an argument means. */
enum fs_arg_role {
	FS_ARG_END, /* marks the end of a list of arguments */

	/* The following arguments are numbers. */
	FS_ARG_NUMBER, /* a number that names no file, such as a size, a mode or a session */
	FS_ARG_LEASE,  /* the id of an existing lease of etcd's API */
	FS_ARG_INODE,
	FS_ARG_DIR, /* the inode of a directory; the next argument is a name in it */

	/* The following arguments are byte strings. */
	FS_ARG_NAME,
	FS_ARG_PATH,  /* a path that begins at the root directory */
	FS_ARG_XATTR, /* the name of an extended attribute */
	/* Bytes that the nodes do not resolve as a path: contents, a value, or the target of a symbolic link. */
	FS_ARG_DATA,
	FS_ARG_INODES,    /* inode numbers, 8 bytes each */
	FS_ARG_TXN_STEPS, /* the steps of a transaction, which contain paths (txn.h) */
	/* The steps of an etcd request, which contain paths and ranges of paths (etcd.h). */
	FS_ARG_ETCD_STEPS,
};

/* An argument: a field of struct fs_op. */
struct fs_arg {
	enum fs_arg_role role;
	const char *name; /* the field's name in C, such as "entry.parent" */
	uint32_t at;      /* offset in struct fs_op of the number, or of the pointer to the bytes */
	uint32_t size;    /* the size of a number, 4 or 8 bytes; 0: the argument is a byte string */
	uint32_t len_at;  /* offset in struct fs_op of a byte string's uint32_t length */
	/* The access level that the caller needs for the inode, path or directory in this argument; store/ops/common/permit.c
	 * checks it. For an FS_ARG_DIR, ACCESS_STAT means that the caller must be allowed to see the name in the next
	 * argument. Not used for a transaction, whose steps are checked one by one. */
	enum access_level needs;
};

/* The first argument with the given role; NULL: none. */
const struct fs_arg *fs_op_find_arg(enum fs_op_kind kind, enum fs_arg_role role);

/* The value of an argument in `op`. */
uint64_t fs_arg_number(const struct fs_arg *arg, const struct fs_op *op);
struct fs_str fs_arg_string(const struct fs_arg *arg, const struct fs_op *op);
/* Set the lengths of all names and data in `op` to 0. */
void fs_op_drop_strings(struct fs_op *op);

/* ---- rows ---- */

struct fs_op_row {
	const char *name; /* the operation's name in messages and statistics */
	uint32_t
	        version; /* the protocol version that added the operation; at least FS_VERSION_MIN */
	enum fs_op_by by;
	enum fs_right right;
	uint32_t traits; /* a set of enum fs_op_trait */

	/* The flags and the arguments that this operation uses. Nodes ignore all other flags. They also ignore unlisted
	 * fields that are common to all operations or lie within `member`. One flag is never listed: FS_F_FENCED
	 * applies to every change and to READ, and uses the fields ino and lock_…. Nor is the field `fence`, which
	 * applies to every change, or `emptying`, which applies to those with FS_F_TRUNC among their flags. */
	uint32_t flags;
	const struct fs_arg *args;

	/* Where this operation's own member lies in struct fs_op, as byte offsets; for example, `entry` for a lookup.
	 * Nodes refuse a message or a log entry that sets a field in the member of another kind of operation. */
	struct {
		uint16_t begin, end;
	} member;

	/* For an operation with FS_GROWS: returns whether `op` needs disk space. NULL: it always does. */
	bool (*grows_if)(const struct fs_op *op);
};

/* Returns the table's row for `kind`. For an unknown kind, returns a row with the name "?", the version UINT32_MAX, no
 * traits and no arguments. */
const struct fs_op_row *fs_op_row(enum fs_op_kind kind);

/* Whether `op` renews the deadlines of a lock that is still held (FS_F_HELD). */
bool fs_op_is_held_renewal(const struct fs_op *op);

#endif
