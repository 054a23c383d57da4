/* Turns a few bytes of a fuzzer's input into large changes: deep keys, transactions with many steps, and long series of
 * links, locks and open files. These changes use the same directories, files and leases as the small operations of
 * any_op.h. The small operations can therefore rename, remove and revoke what the large ones have built. */
#ifndef RFS_TESTS_SUPPORT_LARGE_OP_H
#define RFS_TESTS_SUPPORT_LARGE_OP_H

#include "any_op.h"

enum large_kind {
	/* Changes that are a single operation: */
	LARGE_PUT,
	LARGE_DELETE,
	LARGE_TXN_SET,
	LARGE_TXN_DELETE,
	LARGE_ETCD_PUT,
	LARGE_ETCD_DELETE,
	/* Changes that are a series of operations: */
	LARGE_OWNED,
	LARGE_LINKS,
	LARGE_UNLINKS,
	LARGE_ORPHANS,
	LARGE_LOCKS,
	LARGE_KINDS,
};

struct large_change {
	enum large_kind kind;
	char top;              /* the name of the first directory of all keys */
	uint32_t depth;        /* the number of nested directories below `top` */
	uint32_t first, count; /* the keys end with the numbers from `first` to first + count - 1 */
	uint64_t ino, lease;
};

struct large_change large_change_of(const struct any_known *known, struct any_input *in);
/* Make operation number `i` of a change. Returns false if the change has no such operation. `op` borrows
 * from known->data. */
bool large_op(struct any_known *known, const struct large_change *c, uint32_t i, struct fs_op *op);

#endif
