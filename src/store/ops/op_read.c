/* Operations that only read files, directories and attributes. They append their data to s->out. */
#include "op_read.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include "../inodes/file.h"
#include "../inodes/inode.h"
#include "../keys/path.h"
#include "../lifetime/load.h"
#include "../lifetime/tree.h"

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
	if ((rc = fs_name_check(name)) != 0 ||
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

/* Append the name in the current record to the listing of a directory, unless the record is a
 * placeholder. 1: there is no room for the name, so the listing ends before it. */
static int put_entry(struct store *s, const struct store_walk *w, bool names, uint64_t bytes_max)
{
	struct fs_dirent out = {.cookie = w->key.second};
	struct record_dentry d;
	struct store_inode n;
	const char *bad = record_get_dentry(w->value, &d);
	size_t before = s->out.len;

	if (bad != NULL)
		return store_fail_record(s, w->key_bytes, bad);
	if (d.ino == 0)
		return 0;
	out.name = d.name;
	out.attr = (struct fs_attr){.ino = d.ino, .mode = (uint32_t)d.type << 12};
	if (!names) {
		if (store_inode_load(s, d.ino, STORE_FAILED, &n) != 0)
			return STORE_FAILED;
		out.attr = n.attr;
	}
	fs_dirent_put(&s->out, &out);
	if (before == 0 || s->out.len <= bytes_max)
		return 0;
	s->out.len = before;
	return 1;
}

int store_op_readdir(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct record_key prefix = record_prefix_of(RECORD_DENTRY, op->ino), from;
	uint64_t bytes_max =
	        op->list.bytes_max < FS_READ_BYTES_MAX ? op->list.bytes_max : FS_READ_BYTES_MAX;
	struct store_inode dir;
	struct store_walk w;
	int rc = store_inode_load(s, op->ino, -ESTALE, &dir);

	if (rc != 0)
		return rc;
	if (!S_ISDIR(dir.attr.mode))
		return -ENOTDIR;
	if (op->list.after > INT64_MAX)
		return -EINVAL;
	from = record_key(RECORD_DENTRY, op->ino, op->list.after + 1);
	store_walk_open(s, &w, &prefix, &from);
	while ((rc = store_walk_next(s, &w)) > 0)
		if ((rc = put_entry(s, &w, (op->flags & FS_F_NAMES) != 0, bytes_max)) != 0)
			break;
	store_walk_close(&w);
	res->value = rc == 0 ? 1 : 0;
	return rc < 0 ? rc : store_result_attr(res, &dir);
}

/* ---- STATFS ---- */

/* If the cluster has a quota, report that as the size of the file system, unless the disk is
 * smaller. */
static void limit_to_quota(const struct store *s, struct fs_statfs *out)
{
	uint64_t max = store_quota_bytes_max(s),
	         left = max > out->bytes_used ? max - out->bytes_used : 0;

	if (max == 0)
		return;
	if (out->bytes_total > max)
		out->bytes_total = max;
	if (out->bytes_free > left)
		out->bytes_free = left;
}

int store_op_statfs(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct fs_statfs out = {.bytes_total = MEMORY_BYTES_TOTAL,
	                        .bytes_free = MEMORY_BYTES_TOTAL,
	                        .inodes_used = s->m.counts.inodes,
	                        .bytes_used = s->m.counts.bytes};
	struct statvfs v;

	(void)op;
	(void)res;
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

static int read_range(struct store *s, const struct store_inode *n, uint64_t offset, uint64_t size,
                      struct fs_result *res)
{
	int rc = store_check_regular(n);

	if (rc != 0)
		return rc;
	store_file_read(s, n, offset, size, &s->out);
	return store_result_attr(res, n);
}

int store_op_read(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = op->range.size <= FS_READ_BYTES_MAX ? store_inode_load(s, op->ino, -ESTALE, &n)
	                                             : -EINVAL;

	return rc != 0 ? rc : read_range(s, &n, op->range.offset, op->range.size, res);
}

int store_op_get(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_path_load(s, op->path, &n);

	if (rc == 0 && S_ISLNK(n.attr.mode))
		rc = -ELOOP;
	return rc != 0 ? rc : read_range(s, &n, 0, FS_READ_BYTES_MAX, res);
}

int store_op_seek(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_inode_load(s, op->ino, -ESTALE, &n);

	if (rc != 0 || (rc = store_check_regular(&n)) != 0)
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
