/* Keeps prefetched reads (ahead.h) in a hash table. The key of each read is its encoded struct fs_op. */
#include "ahead.h"

#include <stdlib.h>
#include "../base/check.h"
#include "../base/hash.h"
#include "../base/mem.h"
#include "../client/batch.h"
#include "../model/op_codec.h"

#define READS_MAX 512u

struct early_read {
	struct buf op;
	struct cluster_call call;
	UT_hash_handle hh;
};

static struct early_read *find_read(struct early_read *all, const struct fs_op *op)
{
	SCOPED(buf_free) struct buf key = {0};
	struct early_read *r;

	if (all == NULL)
		return NULL;
	fs_op_put(&key, op);
	HASH_FIND(hh, all, key.data, key.len, r);
	return r;
}

static void free_read(struct early_read *r)
{
	buf_free(&r->op);
	free(r);
}

void ahead_send(struct early_read **all, struct client *client, const struct fs_op *op)
{
	struct early_read *r;

	rfs_check(!fs_op_is_write(op->kind));
	if (HASH_COUNT(*all) == READS_MAX || find_read(*all, op) != NULL)
		return;
	r = mem_zalloc(sizeof(*r));
	fs_op_put(&r->op, op);
	HASH_ADD_KEYPTR(hh, *all, r->op.data, r->op.len, r);
	r->call.req = client_submit(client, op, UINT64_MAX, cluster_call_finish, &r->call);
	client_add_to_batch(r->call.req);
}

bool ahead_take(struct early_read **all, const struct fs_op *op, uint64_t timeout_ms,
                struct cluster_call *call)
{
	struct early_read *r = find_read(*all, op);

	if (r == NULL)
		return false;
	*call = r->call;
	if (!call->done)
		client_take_over(call->req, timeout_ms, call);
	HASH_DEL(*all, r);
	free_read(r);
	return true;
}

const struct cluster_call *ahead_peek(struct early_read *all, const struct fs_op *op)
{
	const struct early_read *r = find_read(all, op);

	return r != NULL ? &r->call : NULL;
}

void ahead_drop(struct early_read **all)
{
	struct early_read *r = *all;

	HASH_CLEAR(hh, *all);
	for (struct early_read *next; r != NULL; r = next) {
		next = r->hh.next;
		cluster_call_end(&r->call);
		free_read(r);
	}
}
