/* Reads the files of one side of a merge: the backup or the cluster. */
#include <errno.h>
#include <string.h>
#include "../base/text.h"
#include "../model/sync_boards.h"
#include "merge_priv.h"

#define DEPTH_MAX 4096u /* limits the recursion in the functions of plan/trees.h */

int merge_ask(const struct merge_side *s, const struct fs_op *op, struct fs_result *res)
{
	const bool changes_file = op->kind == FS_OP_PUT || op->kind == FS_OP_RESTORE ||
	                          op->kind == FS_OP_RENAME || op->kind == FS_OP_LINK ||
	                          op->kind == FS_OP_SETATTR;
	struct fs_result ignored;

	if (changes_file && s->plan != NULL)
		return plan_change(s->plan, *op, res != NULL ? res : &ignored);
	return cluster_ask(s->cluster, op, res);
}

bool merge_is_unavailable(int rc)
{
	return rc == -ENOENT || rc == -ENOTDIR || rc == -ESTALE || rc == -ENODATA ||
	       rc == RFS_ENOTKEPT || rc == RFS_EDESTROYED;
}

struct tree_name *merge_next_name(const struct tree_name *name)
{
	if (name->children != NULL)
		return name->children;
	while (name != NULL && name->hh.next == NULL)
		name = name->parent;
	return name != NULL ? name->hh.next : NULL;
}

static int add_entry(struct trees *t, struct tree_name *dir, const struct fs_dirent *d)
{
	if (d->attr.ino == 0 ||
	    (dir->parent == NULL && fs_str_cmp(d->name, FS_STR(SYNC_BOARDS)) == 0))
		return 0;
	if (S_ISDIR(d->attr.mode) &&
	    trees_find_file(dir->is_present ? &t->present : &t->wanted, d->attr.ino) != NULL)
		return -EAGAIN;
	(void)trees_add(t, dir, d->name, &d->attr, false);
	return dir->depth < DEPTH_MAX ? 0 : -ENAMETOOLONG;
}

static int read_entries(const struct merge_side *s, uint64_t at, struct trees *t,
                        struct tree_name *dir)
{
	struct fs_op op = {FS_OP_READDIR, .ino = dir->file->attr.ino, .at = at,
	                   .list.bytes_max = MERGE_PAGE_BYTES};
	struct fs_result res = {0};
	struct fs_dirent d;
	int rc = 0;

	while (rc == 0 && res.value == 0 && (rc = merge_ask(s, &op, &res)) == 0) {
		struct reader r = reader_of(res.data, res.data_len);

		/* Update the directory's attributes from this READDIR reply. The merge uses a directory's version to
		 * detect that its entries have changed. So the version must be at least as new as the list of
		 * entries. */
		if (res.has_attr)
			dir->file->attr = res.attr;
		for (; rc == 0 && fs_dirent_next(&r, &d); op.list.after = d.cookie)
			rc = add_entry(t, dir, &d);
		if (r.bad)
			return RFS_EPROTO;
	}
	return merge_is_unavailable(rc) ? 0 : rc;
}

int merge_read_tree(const struct merge_side *s, uint64_t at, struct trees *t,
                    struct tree_name *root)
{
	const struct fs_op table = {FS_OP_LOOKUP, .at = at,
	                            .entry = {FS_ROOT_INO, FS_STR(KEY_TABLE_NAME)}};
	struct fs_result res;
	int rc = merge_ask(s, &table, &res);

	(void)trees_add(t, root, FS_STR(""), &root->file->attr, false);
	if (rc == 0)
		(void)trees_add(t, root, table.entry.name, &res.attr, false);
	else if (!merge_is_unavailable(rc) && rc != -EINVAL)
		return rc;
	MERGE_EACH_IN_TREE (name, root)
		if (trees_is_dir(name) && (rc = read_entries(s, at, t, name)) != 0)
			return rc;
	return 0;
}

int merge_find_point(struct merge_side *s, uint64_t common)
{
	const struct fs_op op = {FS_OP_PAST_FIND, .past = {.from = common, .by = PAST_BY_INDEX}};
	struct fs_result res;
	struct past_point p;
	struct reader r;
	const int rc = merge_ask(s, &op, &res);

	if (rc != 0)
		return merge_is_unavailable(rc) || rc == -ERANGE ? 0 : rc;
	r = reader_of(res.data, res.data_len);
	if (!past_point_next(&r, &p))
		return RFS_EPROTO;
	s->point = p.stamp.index;
	s->point_ns = p.stamp.date_ns;
	s->has_base = p.until_index > common;
	return 0;
}

int merge_list_xattrs(const struct merge_side *s, uint64_t at, uint64_t ino, struct buf *names)
{
	struct fs_result res;
	const int rc = merge_ask(s, &(struct fs_op){FS_OP_LISTXATTR, .ino = ino, .at = at}, &res);

	for (size_t i = 0, len; rc == 0 && i < res.data_len; i += len) {
		const char *name = (const char *)res.data + i;

		len = strnlen(name, res.data_len - i) + 1;
		if (len > res.data_len - i)
			return RFS_EPROTO;
		if (!text_has_prefix(name, MERGE_RECEIPT_PREFIX))
			buf_put(names, name, len);
	}
	return rc;
}

bool merge_is_mergeable(const struct tree_name *name)
{
	return !name->file->is_spared && !S_ISSOCK(name->file->attr.mode) &&
	       !(name->is_present && text_has_prefix(name->text, MERGE_TEMPORARY_PREFIX));
}
