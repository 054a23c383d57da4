/* Sums up what uses the space of the history. */
#include "settings.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"

/* The summary lists directories down to this depth. The space used by a/b/c is added to that of a/b. */
#define USAGE_DEPTH 2u

static void add_use(struct history_use **table, struct fs_str path, uint64_t bytes)
{
	struct history_use *use;
	uint32_t len = 0;

	for (unsigned slashes = 0; len < path.len && (slashes += path.p[len] == '/') < USAGE_DEPTH;)
		len++;
	if (len == 0)
		path = FS_STR("/");
	else
		path.len = len;
	HASH_FIND(hh, *table, path.p, path.len, use);
	if (use == NULL) {
		use = mem_zalloc(sizeof(*use) + path.len + 1);
		memcpy(use->path, path.p, path.len);
		HASH_ADD_KEYPTR(hh, *table, use->path, path.len, use);
	}
	use->bytes += bytes;
}

static int by_bytes(const struct history_use *a, const struct history_use *b)
{
	return a->bytes != b->bytes ? (a->bytes < b->bytes ? 1 : -1) : strcmp(a->path, b->path);
}

int history_read_usage(struct cluster *cluster, struct history_use **table)
{
	struct cluster_pages p = {.op.kind = FS_OP_PAST_USAGE};
	struct fs_quota q;

	while (cluster_next_page(cluster, &p))
		while (fs_quota_next(&p.page, &q))
			add_use(table, q.path, q.bytes);
	HASH_SORT(*table, by_bytes);
	return p.rc;
}

void history_free_usage(struct history_use *table)
{
	struct history_use *use = table;

	HASH_CLEAR(hh, table);
	for (struct history_use *next; use != NULL; use = next) {
		next = use->hh.next;
		free(use);
	}
}
