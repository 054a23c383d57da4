/* Find a file by its path: names separated by slashes, from the root of the mount. The keys of
 * raftctl are such paths. Symlinks are not followed. */
#include "path.h"

#include <errno.h>
#include <sys/stat.h>
#include "../lifetime/load.h"
#include "../names/table_lookup.h"

static int check_directory(const struct store_slot *slot)
{
	if (S_ISLNK(slot->type))
		return -ELOOP;
	return S_ISDIR(slot->type) ? 0 : -ENOTDIR;
}

int store_tree_walk(struct store *s, struct fs_str path, struct store_path *out)
{
	int rc;

	*out = store_paths_skip_known(s, path);
	rc = path.len <= FS_PATH_BYTES_MAX ? fs_path_check(out->rest) : -ENAMETOOLONG;
	if (rc != 0)
		return rc;
	for (;;) {
		struct fs_str after;

		(void)fs_path_next(&out->rest, &out->name);
		if ((rc = store_dir_lookup(s, out->dir, out->name, &out->slot)) != 0)
			return rc;
		if (out->slot.since > out->since)
			out->since = out->slot.since;
		after = out->rest;
		if (!out->slot.found || !fs_path_next(&after, &(struct fs_str){0}))
			return 0;
		if ((rc = check_directory(&out->slot)) != 0)
			return rc;
		store_paths_enter(s, out);
		out->dir = out->slot.ino;
	}
}

int store_path_walk(struct store *s, struct fs_str path, struct store_path *out)
{
	struct fs_str name;
	int rc;

	if (!key_table_has_path(path, &name) || store_paths_table(s) == 0)
		return store_tree_walk(s, path, out);
	*out = (struct store_path){store_paths_table(s), .name = name};
	if ((rc = fs_name_check(name)) != 0 ||
	    (rc = store_dir_lookup(s, out->dir, name, &out->slot)) != 0)
		return rc;
	out->since = out->slot.since;
	out->slot.in_table = true;
	out->slot.full = !out->slot.found; /* only store_table_add() adds names here */
	return 0;
}

int store_key_find(struct store *s, struct fs_str key, char name[FS_NAME_BYTES_MAX],
                   struct store_path *out)
{
	const struct fs_str path = etcd_path_of(key);

	if (etcd_spelling_of(path) == ETCD_BARE && store_tree_walk(s, path, out) == 0 &&
	    out->slot.found && S_ISREG(out->slot.type) &&
	    etcd_answers_to(out->slot.spelling, etcd_spelling_of(key)))
		return 1;
	if (store_table_lookup(s, path, etcd_spelling_of(key), name, out) != 0)
		return STORE_FAILED;
	return out->slot.found ? 1 : store_status(s);
}

int store_path_load(struct store *s, struct fs_str path, struct store_inode *n)
{
	struct store_path p;
	int rc = store_path_walk(s, path, &p);

	if (rc != 0)
		return rc;
	return p.slot.found ? store_inode_load_entry(s, &p.slot, n) : -ENOENT;
}

int store_path_load_any(struct store *s, struct fs_str path, struct store_inode *n)
{
	bool is_root = path.len == 0 || (path.len == 1 && path.p[0] == '/');

	return is_root ? store_inode_load_dir(s, FS_ROOT_INO, n) : store_path_load(s, path, n);
}
