/* Compares files for `raftctl merge`. A file is compared either with the corresponding file on the other side of the
 * split, or with its own state at the time of the split. */
#include <string.h>
#include <xxhash.h>
#include "../base/text.h"
#include "merge_priv.h"

/* A file on one side of the split, at the history point `at` (0: the current state). */
struct file_state {
	const struct merge_side *side;
	const struct fs_attr *attr;
	uint64_t at;
};

static int hash_xattrs(struct file_state f, uint64_t *hash)
{
	struct fs_op get = {FS_OP_GETXATTR, .ino = f.attr->ino, .at = f.at};
	struct buf names = {0};
	struct fs_result res;
	int rc = merge_list_xattrs(f.side, f.at, f.attr->ino, &names);

	for (size_t i = 0; rc == 0 && i < names.len; i += get.xattr.name.len + 1) {
		get.xattr.name = fs_str_of((const char *)names.data + i);
		if ((rc = merge_ask(f.side, &get, &res)) == 0)
			*hash += XXH3_64bits_withSeed(
			        res.data, res.data_len,
			        XXH3_64bits(get.xattr.name.p, get.xattr.name.len));
	}
	buf_free(&names);
	return rc;
}

static int hash_piece(struct file_state f, uint64_t offset, uint64_t *hash)
{
	struct fs_op op = {FS_OP_READLINK, .ino = f.attr->ino, .at = f.at};
	struct fs_result res;
	int rc;

	if (S_ISREG(f.attr->mode)) {
		op.kind = FS_OP_READ;
		op.range.offset = offset;
		op.range.size = FS_READ_BYTES_MAX;
	}
	if ((rc = merge_ask(f.side, &op, &res)) == 0)
		*hash = XXH3_64bits(res.data, res.data_len);
	return rc;
}

/* Compare the contents, attributes and extended attributes of two files. If the contents of either file cannot be read,
 * for example because the history did not keep them, the files are treated as different. */
static int compare_states(struct file_state a, struct file_state b, enum tree_likeness *likeness)
{
	const uint64_t size = S_ISDIR(a.attr->mode) ? 0 : a.attr->size;
	bool is_same = a.attr->size == b.attr->size && a.attr->rdev == b.attr->rdev;
	uint64_t hash_a = 0, hash_b = 0;
	int rc = 0;

	for (uint64_t at = 0; is_same && at < size; at += FS_READ_BYTES_MAX)
		is_same = (rc = hash_piece(a, at, &hash_a)) == 0 &&
		          (rc = hash_piece(b, at, &hash_b)) == 0 && hash_a == hash_b;
	*likeness = trees_compare_files(a.attr, b.attr, is_same);
	if (*likeness == TREE_SAME && ((rc = hash_xattrs(a, &hash_a)) != 0 ||
	                               (rc = hash_xattrs(b, &hash_b)) != 0 || hash_a != hash_b))
		*likeness = TREE_OTHER_ATTRIBUTES;
	return merge_is_unavailable(rc) ? 0 : rc;
}

static struct file_state present_state(const struct merge *m, const struct tree_file *f)
{
	return (struct file_state){f->names->is_present ? &m->cluster : &m->backup, &f->attr, 0};
}

int merge_compare(const struct merge *m, const struct tree_file *b, enum tree_likeness *likeness)
{
	return compare_states(present_state(m, b->counterpart), present_state(m, b), likeness);
}

/* Returns the side (backup or cluster) whose history has the files exactly as they were at the split, or NULL if
 * neither has. That state is the merge base. */
static const struct merge_side *find_base(const struct merge *m)
{
	if (m->fit != MERGE_FITS)
		return NULL;
	return m->backup.has_base ? &m->backup : m->cluster.has_base ? &m->cluster : NULL;
}

int merge_has_old_data(const struct merge *m, const struct tree_file *f)
{
	const struct merge_side *base = find_base(m);
	enum tree_likeness likeness;
	struct fs_result old;
	int rc;

	if (!merge_is_changed(m, f) || base == NULL)
		return !merge_is_changed(m, f);
	rc = merge_ask(base, &(struct fs_op){FS_OP_GETATTR, .ino = f->attr.ino, .at = base->point},
	               &old);
	if (rc != 0)
		return merge_is_unavailable(rc) ? 0 : rc;
	if (!S_ISDIR(f->attr.mode) && old.attr.mtime_ns != f->attr.mtime_ns)
		return 0;
	rc = compare_states((struct file_state){base, &old.attr, base->point}, present_state(m, f),
	                    &likeness);
	return rc != 0 ? rc : likeness == TREE_SAME;
}

int merge_is_old_name(const struct merge *m, const struct tree_name *name)
{
	const struct merge_side *base = find_base(m);
	struct fs_op op = {FS_OP_LOOKUP,
	                   .entry = {name->parent->file->attr.ino, fs_str_of(name->text)}};
	struct fs_result old;
	int rc;

	/* `name` existed before the split if its file or its directory has not changed since the split. A temporary
	 * name (TREES_ASIDE_PREFIX) in the cluster also counts as old, because an interrupted merge may have renamed
	 * the file from its original name. */
	if (!merge_is_changed(m, name->file) || !merge_is_changed(m, name->parent->file) ||
	    (name->is_present && text_has_prefix(name->text, TREES_ASIDE_PREFIX)))
		return 1;
	if (base == NULL)
		return 0;
	op.at = base->point;
	rc = merge_ask(base, &op, &old);
	if (rc != 0)
		return merge_is_unavailable(rc) ? 0 : rc;
	return old.attr.ino == name->file->attr.ino;
}

int merge_is_old_inode(const struct merge *m, uint64_t ino)
{
	const struct merge_side *base = find_base(m);
	int rc;

	if (base == NULL)
		return 0;
	rc = merge_ask(base, &(struct fs_op){FS_OP_GETATTR, .ino = ino, .at = base->point}, NULL);
	return rc == 0 ? 1 : merge_is_unavailable(rc) ? 0 : rc;
}
