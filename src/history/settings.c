/* Predicts what a new limit or mode of the history would lose, and sums up what uses its space. */
#include "settings.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../cluster/own_rights.h"
#include "../plan/plan.h"

/* The summary lists directories down to this depth. The space used by a/b/c is added to that of a/b. */
#define USAGE_DEPTH 2u

const struct access_dir *history_find_off_dir(const struct access_table *t, const char *key)
{
	bool is_exact;
	const struct access_dir *dir = access_find_path(t, fs_str_of(key), &is_exact);

	while (dir != NULL && dir->history != PAST_OFF)
		dir = dir->parent;
	return dir;
}

bool history_has_versions_before(struct cluster *cluster, const struct past_status *st,
                                 int64_t date_ns)
{
	struct past_point p;

	return st->n_points > 0 && date_ns > st->oldest_ns &&
	       (cluster_ask_point(cluster, &(struct when){PAST_BY_DATE, .value = (uint64_t)date_ns},
	                          &p) != 0 ||
	        p.stamp.index > st->oldest_index);
}

int history_mode_thins_snapshots(struct cluster *cluster, const char *dir, enum past_mode mode,
                                 uint64_t *n_snapshots)
{
	const char *slash = strrchr(dir, '/');
	const struct fs_str above = {dir, slash != NULL ? (uint32_t)(slash - dir) : 0};
	struct own_rights rights;
	struct past_status st;
	int rc = cluster_history_status(cluster, &st);

	*n_snapshots = 0;
	if (rc != 0 || st.n_names == 0 || mode == PAST_ON ||
	    (rc = own_rights_get(cluster, &rights)) != 0)
		return rc;
	if (mode == PAST_INHERIT)
		mode = plan_history_mode(rights.table, st.mode, above);
	if (mode != PAST_ON && plan_history_mode(rights.table, st.mode, fs_str_of(dir)) == PAST_ON)
		*n_snapshots = st.n_names;
	own_rights_free(&rights);
	return 0;
}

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
