/* Keeps large results in memory, within limits of time and size. */
#include "kept_results.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../model/etcd.h"

/* A result is kept for longer than etcd's API waits for the reply to a change. */
#define KEPT_MS        10000u
#define KEPT_BYTES_MAX ETCD_LARGE_RESULT_BYTES_MAX

struct kept_result {
	raft_index index;
	uint64_t expires_ms;
	struct buf data;
	struct kept_result *prev, *next;
};

struct kept_results {
	struct kept_result *list; /* the results, from the oldest to the newest */
	size_t bytes;
};

struct kept_results *kept_results_new(void)
{
	return mem_zalloc(sizeof(struct kept_results));
}

void kept_results_free(struct kept_results *all)
{
	kept_results_expire(all, UINT64_MAX);
	rfs_check(all->list == NULL && all->bytes == 0);
	free(all);
}

static struct buf remove_result(struct kept_results *all, struct kept_result *k)
{
	const struct buf data = k->data;

	rfs_check(all->bytes >= data.len);
	DL_DELETE(all->list, k);
	all->bytes -= data.len;
	free(k);
	return data;
}

void kept_results_expire(struct kept_results *all, uint64_t now_ms)
{
	while (all->list != NULL &&
	       (all->list->expires_ms <= now_ms || all->bytes > KEPT_BYTES_MAX))
		free(remove_result(all, all->list).data);
}

void kept_results_add(struct kept_results *all, const struct fs_op *op, const struct fs_result *res,
                      uint64_t now_ms)
{
	struct kept_result *k;

	if (op->kind != FS_OP_ETCD_CHANGE || res->data_len <= STORE_REPLY_DATA_MAX)
		return;
	k = mem_alloc(sizeof(*k));
	*k = (struct kept_result){
	        res->index, now_ms + KEPT_MS,
	        .data = {mem_dup(res->data, res->data_len), res->data_len, res->data_len}};
	DL_APPEND(all->list, k);
	all->bytes += k->data.len;
	kept_results_expire(all, now_ms);
}

bool kept_results_take(struct kept_results *all, raft_index index, struct buf *out)
{
	struct kept_result *k;

	rfs_check(out->len == 0);
	DL_SEARCH_SCALAR(all->list, k, index, index);
	if (k != NULL)
		*out = remove_result(all, k);
	return k != NULL;
}
