/* Operations that only read files, directories and attributes. They append their data to s->out. */
#include "../common/op_fn.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include "../../../base/mem.h"
#include "../../../base/minmax.h"
#include "../../../model/deploy.h"
#include "../../inodes/file.h"
#include "../../inodes/inode.h"
#include "../../inodes/zones.h"
#include "../../keys/path.h"
#include "../../lifetime/load.h"
#include "../../lifetime/tree.h"
#include "../../names/table_lookup.h"

/* The size of the file system that STATFS reports for a store in memory. */
#define MEMORY_BYTES_TOTAL (1ull << 30)

int store_op_getattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_inode_load(s, op->ino, -ESTALE, &n);

	return rc != 0 ? rc : store_result_attr(res, &n);
}

/* LOOKUP reads the directory's inode only if necessary: if the name does not exist, to return the
 * right error; and if removed directories still exist, because this one may be among them. */
int store_op_lookup(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct fs_str name = op->entry.name;
	struct store_slot slot;
	struct store_inode n;
	int rc;

	if (name.len == 2 && memcmp(name.p, "..", 2) == 0) {
		rc = store_inode_load_dir(s, op->entry.parent, &n);
		if (rc == 0)
			rc = store_inode_load(s, n.parent, -ENOENT, &n);
		return rc != 0 ? rc : store_result_attr(res, &n);
	}
	if ((!key_table_is_name(op->entry.parent, name) && (rc = fs_name_check(name)) != 0) ||
	    (rc = store_dir_lookup(s, op->entry.parent, name, &slot)) != 0)
		return rc;
	if (!slot.found || s->trees->aside.n > 0)
		rc = store_inode_load_dir(s, op->entry.parent, &n);
	if (rc == 0)
		rc = slot.found ? store_inode_load_entry(s, &slot, &n) : -ENOENT;
	return rc != 0 ? rc : store_result_attr(res, &n);
}

int store_op_readlink(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_inode_load(s, op->ino, -ESTALE, &n);

	if (rc != 0)
		return rc;
	if (!S_ISLNK(n.attr.mode))
		return -EINVAL;
	buf_put(&s->out, n.data, (size_t)n.attr.size);
	return store_result_attr(res, &n);
}

/* ---- READDIR ---- */

/* Append a name to the listing of a directory. `entry` has only the inode's number and type. 1: there
 * is no room for the name, so the listing ends before it. */
static int put_entry(struct store *s, const struct fs_op *op, struct fs_dirent entry)
{
	const size_t before = s->out.len;
	struct store_inode n;

	if ((op->flags & FS_F_NAMES) == 0) {
		if (store_inode_load(s, entry.attr.ino, STORE_FAILED, &n) != 0)
			return STORE_FAILED;
		entry.attr = n.attr;
	}
	fs_dirent_put(&s->out, &entry);
	if (before == 0 || (s->out.len <= op->list.bytes_max && s->out.len <= FS_READ_BYTES_MAX))
		return 0;
	s->out.len = before;
	return 1;
}

static bool is_listed(const struct store *s, const struct fs_op *op, const struct record_dentry *d)
{
	return d->in_table ? access_level_of_key(s->view, d->key) >= ACCESS_READ
	                   : (op->flags & FS_F_EACH) != 0 || !key_table_is_name(op->ino, d->name);
}

static int list_all_names(struct store *s, const struct fs_op *op)
{
	struct record_dentry d;
	struct store_walk w;
	int rc = 0;

	store_walk_range(s, &w, RECORD_DENTRY, op->ino, op->list.after + 1);
	while (rc == 0 && store_dir_next(s, &w, &d) > 0) {
		const struct fs_attr attr = {.ino = d.ino, .mode = (uint32_t)d.type << 12};

		if (is_listed(s, op, &d))
			rc = put_entry(s, op, (struct fs_dirent){w.key.second, attr, d.name});
	}
	store_walk_close(&w);
	return rc != 0 ? rc : store_status(s);
}

/* List only the names that lead to readable directories. They are all in the table of rights, so the
 * cost does not depend on the hidden names. */
static int list_ways(struct store *s, const struct fs_op *op)
{
	const struct access_table *t = store_access_table(s);
	const struct access_dir *parent = access_find_ino(t, op->ino);
	const uint32_t skipped = parent->path.len > 0 ? parent->path.len + 1 : 0;
	struct fs_dirent *ways = mem_calloc(t->n_dirs + 1, sizeof(*ways));
	struct store_slot slot;
	size_t n = 0;
	int rc = 0;

	for (const struct access_dir *dir = parent + 1; dir < t->dirs + t->n_dirs; dir++) {
		struct fs_str name;

		if (dir->parent != parent || access_level_of_dir(s->view, dir) < ACCESS_PASS)
			continue;
		name = (struct fs_str){dir->path.p + skipped, dir->path.len - skipped};
		if (store_dir_lookup(s, op->ino, name, &slot) == 0 && slot.cookie > op->list.after)
			ways[n++] = (struct fs_dirent){
			        slot.cookie, {.ino = dir->ino, .mode = S_IFDIR}, name};
	}
	if (op->ino == FS_ROOT_INO && (op->flags & FS_F_EACH) != 0 &&
	    store_dir_lookup(s, op->ino, FS_STR(KEY_TABLE_NAME), &slot) == 0 && slot.found &&
	    slot.cookie > op->list.after)
		ways[n++] = (struct fs_dirent){
		        slot.cookie, {.ino = slot.ino, .mode = S_IFDIR}, FS_STR(KEY_TABLE_NAME)};
	qsort(ways, n, sizeof(*ways), compare_u64_items);
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = put_entry(s, op, ways[i]);
	free(ways);
	return rc != 0 ? rc : store_status(s);
}

int store_op_readdir(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode dir;
	int rc = store_inode_load(s, op->ino, -ESTALE, &dir);

	if (rc != 0)
		return rc;
	if (!S_ISDIR(dir.attr.mode))
		return -ENOTDIR;
	if (op->list.after > INT64_MAX)
		return -EINVAL;
	rc = store_caller_level(s, &dir) >= ACCESS_READ || op->ino == store_paths_table(s)
	             ? list_all_names(s, op)
	             : list_ways(s, op);
	res->value = rc == 0 ? 1 : 0;
	return rc < 0 ? rc : store_result_attr(res, &dir);
}

/* ---- STATFS ---- */

/* If the cluster has a quota, report that as the size of the file system, unless the disk is
 * smaller. */
static void limit_to_quota(const struct store *s, struct fs_statfs *out)
{
	const uint64_t max = store_quota_bytes_max(s);

	if (max == 0)
		return;
	out->bytes_total = min_u64(out->bytes_total, max);
	out->bytes_free = min_u64(out->bytes_free, max - min_u64(max, out->bytes_used));
}

int store_op_statfs(struct store *s, const struct fs_op *, struct fs_result *)
{
	struct fs_statfs out = {.bytes_total = MEMORY_BYTES_TOTAL,
	                        .bytes_free = MEMORY_BYTES_TOTAL,
	                        .inodes_used = s->m.counts.inodes,
	                        .bytes_used = s->m.counts.bytes};
	struct statvfs v;

	if (s->dir != NULL) {
		if (statvfs(s->dir, &v) != 0)
			return -EIO;
		out.bytes_total = (uint64_t)v.f_blocks * v.f_frsize;
		out.bytes_free = (uint64_t)v.f_bavail * v.f_frsize;
	}
	limit_to_quota(s, &out);
	fs_statfs_put(&s->out, &out);
	return 0;
}

/* ---- the content of files ---- */

int store_op_read(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	const int rc = op->range.size <= FS_READ_BYTES_MAX
	                       ? store_inode_load_regular(s, op->ino, &n)
	                       : -EINVAL;

	if (rc != 0)
		return rc;
	store_file_read(s, &n, op->range.offset, op->range.size, &s->out);
	return store_result_attr(res, &n);
}

int store_op_checksum(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const int rc = store_op_read(s, op, res);
	uint8_t sum[DEPLOY_CHECKSUM_BYTES];

	deploy_checksum(s->out.data, s->out.len, sum);
	buf_clear(&s->out);
	buf_put(&s->out, sum, sizeof(sum));
	return rc;
}

int store_op_get(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_path_load(s, op->path, &n);

	if (rc != 0 || (rc = S_ISLNK(n.attr.mode) ? -ELOOP : store_check_regular(&n)) != 0)
		return rc;
	store_file_read(s, &n, 0, FS_READ_BYTES_MAX, &s->out);
	return store_result_attr(res, &n);
}

int store_op_seek(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_inode_load_regular(s, op->ino, &n);

	if (rc != 0)
		return rc;
	if (op->range.offset >= n.attr.size)
		return -ENXIO;
	rc = store_file_seek(s, &n, op->range.offset, (op->flags & FS_F_HOLE) != 0, &res->value);
	return rc != 0 ? rc : store_result_attr(res, &n);
}

int store_op_resolve(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_path_load_any(s, op->path, &n);

	return rc != 0 ? rc : store_result_attr(res, &n);
}
