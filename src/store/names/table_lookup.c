/* Reads the table of keys: the hidden directory .raft/keys, for etcd keys that cannot be ordinary files. Its names are
 * stored by their hashes, like those of any directory. It also has a sorted index of its keys (sorted.h). */
#include "table_lookup.h"

#include <string.h>
#include "sorted.h"

int store_table_lookup(struct store *s, struct fs_str path, enum etcd_spelling spelling,
                       char name[FS_NAME_BYTES_MAX], struct store_path *out)
{
	*out = (struct store_path){.dir = store_paths_table(s)};
	if (out->dir == 0)
		return store_status(s);
	out->name = key_table_name(path, spelling, name);
	if (store_dir_lookup(s, out->dir, out->name, &out->slot) != 0)
		return STORE_FAILED;
	/* The file name of a long key is shortened with a hash, so another key may already have this name. The key is
	 * then missing, and cannot be added. */
	if (out->slot.found && fs_str_cmp(out->slot.key, path) != 0)
		out->slot = (struct store_slot){.full = true};
	out->since = out->slot.since;
	return 0;
}

bool store_table_has(struct store *s, struct fs_str path, enum etcd_spelling spelling)
{
	char name[FS_NAME_BYTES_MAX];
	struct store_path p;

	if (etcd_is_exact(spelling))
		return store_table_lookup(s, path, spelling, name, &p) == 0 && p.slot.found;
	return spelling != ETCD_NO_KEY &&
	       (store_table_has(s, path, ETCD_BARE) || store_table_has(s, path, ETCD_SLASH));
}

struct table_walk {
	store_dentry_fn *each;
	void *ctx;
};

static int visit_sorted_key(struct store *s, const struct record_dentry *e, void *table_walk)
{
	const struct table_walk *t = table_walk;
	struct record_dentry d = *e;

	d.in_table = true;
	d.key = etcd_path_of(e->name);
	d.name.len = 0;
	return t->each(s, &d, t->ctx);
}

int store_table_each(struct store *s, struct trie_span span, store_dentry_fn *each, void *ctx)
{
	const uint64_t table = store_paths_table(s);

	if (table == 0)
		return store_status(s);
	return store_sorted_is_ready(s, table) ? store_trie_each(s, table, span, visit_sorted_key,
	                                                         &(struct table_walk){each, ctx})
	                                       : store_dir_each(s, table, each, ctx);
}

/* The keys below the directory "a" form two ranges: from "/a/" up to "/a0", and from "a/" up to "a0". ('0' is the
 * character after '/'.) */
int store_table_each_below(struct store *s, struct fs_str dir, store_dentry_fn *each, void *ctx)
{
	char from[FS_PATH_BYTES_MAX + 2] = "/", to[FS_PATH_BYTES_MAX + 2] = "/";
	int rc = 0;

	if (dir.len == 0 || dir.len > FS_PATH_BYTES_MAX ||
	    !store_sorted_is_ready(s, store_paths_table(s)))
		return store_table_each(s, (struct trie_span){.is_endless = true}, each, ctx);
	memcpy(from + 1, dir.p, dir.len);
	memcpy(to + 1, dir.p, dir.len);
	from[dir.len + 1] = '/';
	to[dir.len + 1] = '0';
	for (uint32_t skip = 0; rc == 0 && skip <= 1; skip++) {
		const uint32_t len = dir.len + 2 - skip;

		rc = store_table_each(
		        s, (struct trie_span){{from + skip, len}, {to + skip, len}, false}, each,
		        ctx);
	}
	return rc;
}

bool store_key_is_below(struct fs_str path, struct fs_str dir, struct fs_str *rest)
{
	if (path.len <= dir.len || path.p[dir.len] != '/' || memcmp(path.p, dir.p, dir.len) != 0)
		return false;
	*rest = (struct fs_str){path.p + dir.len + 1, path.len - dir.len - 1};
	return true;
}
