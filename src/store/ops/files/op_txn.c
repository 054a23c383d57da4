/* The operation TXN: several conditions and changes. Either all changes are made or none.
 *
 * The conditions are checked first. Then the changes are made as a trial, without calls of
 * opts.on_change, and undone. If all of them were possible, they are made again, and stay. */
#include "../common/op_fn.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../../../model/txn.h"
#include "../../inodes/file.h"
#include "../../inodes/inode.h"
#include "../../keys/path.h"
#include "op_path.h"
#include "../common/trial.h"

static bool has_value(struct store *s, const struct store_inode *n, const struct fs_txn_step *t)
{
	if (!S_ISREG(n->attr.mode) || n->attr.size != t->data_len)
		return false;
	buf_clear(&s->out);
	store_file_read(s, n, 0, t->data_len, &s->out);
	return s->out.len == t->data_len &&
	       (t->data_len == 0 || memcmp(s->out.data, t->data, t->data_len) == 0);
}

static int check_condition(struct store *s, const struct fs_txn_step *t, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_path_load(s, t->key, &n);
	bool absent = rc == -ENOENT || rc == -ENOTDIR || rc == -ELOOP, holds;

	if (rc != 0 && !absent)
		return rc;
	if (t->kind == FS_TXN_IF_VALUE)
		holds = !absent && has_value(s, &n, t);
	else if (t->kind == FS_TXN_IF_VERSION)
		holds = t->version == (absent ? 0 : n.attr.version);
	else
		holds = absent == (t->kind == FS_TXN_IF_ABSENT);
	if (!holds && !absent)
		store_result_attr(res, &n);
	return holds ? 0 : RFS_EPRECONDITION;
}

static int make_change(struct store *s, const struct fs_op *txn, const struct fs_txn_step *t)
{
	const struct fs_op put = {.kind = FS_OP_PUT,
	                          .put = {.path = t->key,
	                                  .data = t->data,
	                                  .data_len = t->data_len,
	                                  .mode = txn->txn.mode,
	                                  .uid = txn->txn.uid,
	                                  .gid = txn->txn.gid,
	                                  .modes = txn->txn.modes}},
	                   delete = {.kind = FS_OP_DELETE, .path = t->key};
	struct fs_result res;

	return t->kind == FS_TXN_SET ? store_op_put(s, &put, &res)
	                             : store_op_delete(s, &delete, &res);
}

struct txn {
	const struct fs_op *op;
	struct fs_result *res;
	bool changes; /* make all changes; otherwise check all conditions */
	uint64_t n;   /* of these steps */
};

/* After an error, res->value says which one of all steps has failed, counted from 1. */
static int run_steps(struct store *s, void *ctx)
{
	struct txn *txn = ctx;
	const struct fs_op *op = txn->op;
	struct fs_result *res = txn->res;
	struct reader r = reader_of(op->txn.steps, op->txn.steps_len);
	struct fs_txn_step t;
	int rc = 0;

	txn->n = res->value = 0;
	while (rc == 0 && fs_txn_next(&r, &t)) {
		if (++res->value > FS_TXN_STEPS_MAX || t.kind < FS_TXN_IF_VERSION ||
		    t.kind > FS_TXN_DELETE)
			return -EINVAL;
		if (t.key.len > 0 && t.key.p[0] == '/')
			t.key = (struct fs_str){t.key.p + 1, t.key.len - 1};
		rc = txn->changes ? 0 : fs_path_check(t.key); /* the conditions are run first */
		if (rc != 0 || (t.kind >= FS_TXN_SET) != txn->changes)
			continue;
		rc = txn->changes ? make_change(s, op, &t) : check_condition(s, &t, res);
		txn->n++;
	}
	return rc == 0 && (r.bad || res->value == 0) ? -EINVAL : rc;
}

int store_op_txn(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct txn txn = {op, .res = res};
	int rc;

	if (op->txn.steps_len > FS_WRITE_BYTES_MAX ||
	    (op->txn.mode & ~(uint32_t)(S_IFMT | 07777)) != 0)
		return -EINVAL;
	rc = run_steps(s, &txn);
	txn.changes = true;
	if (rc != 0 || (rc = store_try(s, run_steps, &txn)) != 0)
		return rc;
	(void)run_steps(s, &txn);
	res->value = txn.n;
	return 0;
}
