/* What a row of the table of operations (op_table.c) says. Most callers need only the functions of
 * op.h. This header is for code that walks through the arguments of any operation. */
#ifndef RFS_MODEL_OP_TABLE_H
#define RFS_MODEL_OP_TABLE_H

#include <stdbool.h>
#include <stdint.h>
#include "op.h"

/* What an argument means. */
enum fs_arg_role {
	FS_ARG_END, /* follows the last argument */

	/* Numbers: */
	FS_ARG_NUMBER, /* names no file: a size, a mode, a session, a token, … */
	FS_ARG_INODE,
	FS_ARG_DIR, /* the inode of a directory; the next argument is a name in it */

	/* Byte strings: */
	FS_ARG_NAME,
	FS_ARG_PATH,       /* from the root directory */
	FS_ARG_XATTR,      /* the name of an extended attribute */
	FS_ARG_DATA,       /* bytes that name no file, or that the state machine does not follow */
	FS_ARG_INODES,     /* inode numbers, 8 bytes each */
	FS_ARG_TXN_STEPS,  /* contain paths (txn.h) */
	FS_ARG_ETCD_STEPS, /* contain paths and ranges of paths (etcd.h) */
};

/* An argument: a field of struct fs_op. */
struct fs_arg {
	enum fs_arg_role role;
	const char *name; /* as in C: "entry.parent" */
	uint16_t at;      /* offset of the number, or of the pointer to the bytes */
	uint16_t size;    /* of the number: 4 or 8 bytes; 0: the argument is a byte string */
	uint16_t len_at;  /* offset of a byte string's uint32_t length */
};

struct fs_op_row {
	const char *name; /* for messages and statistics */
	uint32_t version; /* the protocol version that added the operation */
	enum fs_op_by by;
	enum fs_right right;
	uint32_t traits; /* enum fs_op_trait */

	/* The flags and arguments that have an effect. The operation accepts the other flags, the
	 * other common fields of struct fs_op and the other fields of `member`, and ignores them.
	 * In addition, every change obeys FS_F_FENCED, which uses ino and the fields lock_…. */
	uint32_t flags;
	const struct fs_arg *args;

	/* Where the operation's own member lies in struct fs_op. Nodes refuse a message or a log
	 * entry with a field of another member. */
	struct {
		uint16_t begin, end;
	} member;

	/* With FS_GROWS: whether these arguments need disk space. NULL: all arguments do. */
	bool (*grows_if)(const struct fs_op *op);
};

/* The row of an operation. For a number that is no kind, a row with the name "?", the version
 * UINT32_MAX, no traits and no arguments. */
const struct fs_op_row *fs_op_row(enum fs_op_kind kind);
/* Whether this program can execute operations of this kind. FS_OP_NONE is not such a kind. */
bool fs_op_is_known(enum fs_op_kind kind);
/* The first argument with the given role; NULL: none. */
const struct fs_arg *fs_op_find_arg(enum fs_op_kind kind, enum fs_arg_role role);

/* The value of an argument in `op`. */
uint64_t fs_arg_number(const struct fs_arg *arg, const struct fs_op *op);
struct fs_str fs_arg_string(const struct fs_arg *arg, const struct fs_op *op);

#endif
