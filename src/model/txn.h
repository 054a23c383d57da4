/* A transaction: several conditions on keys and several changes, applied as one log entry. Either
 * all changes are made, or none. The steps are the data of an operation of kind FS_OP_TXN. */
#ifndef RFS_MODEL_TXN_H
#define RFS_MODEL_TXN_H

#include "../base/buf.h"
#include "op.h"

#define FS_TXN_STEPS_MAX 1024u

/* The kinds of steps in a transaction. The numbers are part of the protocol and of the log. */
enum fs_txn_kind {
	FS_TXN_IF_VERSION = 1, /* condition: `key` has this `version`; 0: it does not exist */
	FS_TXN_IF_VALUE = 2,   /* condition: `key` is a file with exactly the content `data` */
	FS_TXN_IF_EXISTS = 3,
	FS_TXN_IF_ABSENT = 4,
	FS_TXN_SET = 5,    /* write `data` to the file `key`, as FS_OP_PUT does */
	FS_TXN_DELETE = 6, /* delete `key`, as FS_OP_DELETE does */
};

struct fs_txn_step {
	enum fs_txn_kind kind;
	struct fs_str key;
	uint64_t version;
	const void *data; /* borrowed */
	uint32_t data_len;
};

void fs_txn_put(struct buf *b, const struct fs_txn_step *step);
/* Read the next step of a transaction. Key and data point into the source. Returns false at the end
 * or on an error (r->bad). */
bool fs_txn_next(struct reader *r, struct fs_txn_step *step);

#endif
