#include "forget.h"

#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../base/minmax.h"

static bool is_among(const char *name, struct sync_host *const *hosts, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(hosts[i]->name, name) == 0)
			return true;
	return false;
}

/* Append transaction steps that remove `hosts` from the file .shortlist, which names the hosts whose reports must be
 * read (shortlist.h). The new list is built from `old`, which may be outdated, so it may lack hosts whose reports
 * matter. This function therefore sets the new list's field `running` to 0, which makes every host read all reports. */
static void put_shortlist_without(struct buf *steps, const char *key,
                                  const struct sync_shortlist *old, struct sync_host *const *hosts,
                                  size_t n)
{
	struct sync_shortlist list = {0};
	SCOPED(buf_free) struct buf text = {0};

	for (size_t i = 0; i < old->n; i++)
		if (old->at[i].is_needed && !is_among(old->at[i].name, hosts, n))
			(void)sync_shortlist_add(&list, old->at[i].name, true);
	sync_shortlist_put(&text, &list);
	sync_board_put_step(steps, key, "", SYNC_SHORTLIST,
	                    (struct fs_txn_step){FS_TXN_IF_VERSION, .version = old->version});
	sync_board_put_step(steps, key, "", SYNC_SHORTLIST,
	                    (struct fs_txn_step){FS_TXN_SET, .data = text.data,
	                                         .data_len = (uint32_t)text.len});
	sync_shortlist_free(&list);
}

int sync_forget_hosts(struct cluster *c, const char *key, const struct sync_board *b,
                      struct sync_host *const *hosts, size_t n)
{
	SCOPED(buf_free) struct buf steps = {0};
	bool is_needed = false;

	rfs_check(n <= SYNC_FORGET_MAX);
	for (size_t i = 0; i < n; i++) {
		rfs_check(!sync_host_is_up(hosts[i]));
		is_needed |= hosts[i]->is_needed;
		sync_board_put_step(
		        &steps, key, hosts[i]->name, SYNC_REPORT,
		        (struct fs_txn_step){FS_TXN_IF_VERSION, .version = hosts[i]->file.version});
	}
	if (is_needed)
		put_shortlist_without(&steps, key, &b->shortlist, hosts, n);
	for (size_t i = 0; i < n; i++)
		if (hosts[i]->file.ino != 0)
			sync_board_put_step(&steps, key, hosts[i]->name, SYNC_REPORT,
			                    (struct fs_txn_step){.kind = FS_TXN_DELETE});
	return cluster_ask(c, &(struct fs_op){FS_OP_TXN, .txn = {steps.data, (uint32_t)steps.len}},
	                   NULL);
}

static int compare_ages(const void *a, const void *b)
{
	return compare_u64((*(struct sync_host *const *)a)->file.version,
	                   (*(struct sync_host *const *)b)->file.version);
}

void sync_forget_oldest(struct cluster *c, const char *key, const struct sync_board *b)
{
	struct sync_host **down;
	size_t n = 0;
	int rc = 0;

	if (b->n <= SYNC_DOWN_MAX || !sync_board_has_shortlist(b))
		return;
	down = mem_calloc(b->n, sizeof(struct sync_host *));
	for (size_t i = 0; i < b->n; i++)
		if (!sync_host_is_up(b->hosts[i]) && !b->hosts[i]->is_needed)
			down[n++] = b->hosts[i];
	qsort(down, n, sizeof(struct sync_host *), compare_ages);
	for (size_t i = 0; rc == 0 && i + SYNC_DOWN_MAX < n; i += SYNC_FORGET_MAX)
		rc = sync_forget_hosts(c, key, b, down + i,
		                       min_u64(n - SYNC_DOWN_MAX - i, SYNC_FORGET_MAX));
	free(down);
}
