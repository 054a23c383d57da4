/* Compares files for `raftctl merge`. A file is compared either with the corresponding file on the other side of the
 * split, or with its own state at the time of the split. */
#include <errno.h>
#include <string.h>
#include <xxhash.h>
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
	SCOPED(buf_free) struct buf names = {0};
	struct fs_result res;
	int rc = merge_list_xattrs(f.side, f.at, f.attr->ino, &names);

	for (size_t i = 0; rc == 0 && i < names.len; i += get.xattr.name.len + 1) {
		get.xattr.name = fs_str_of((const char *)names.data + i);
		if ((rc = merge_ask(f.side, &get, &res)) == 0)
			*hash += XXH3_64bits_withSeed(
			        res.data, res.data_len,
			        XXH3_64bits(get.xattr.name.p, get.xattr.name.len));
	}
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

int merge_compare(const struct merge *m, const struct tree_file *b, const struct tree_file *c,
                  enum tree_likeness *likeness)
{
	return compare_states(present_state(m, c), present_state(m, b), likeness);
}

/* Returns the side (backup or cluster) whose history has the files exactly as they were at the split, or NULL if
 * neither has. That state is the merge base. */
static const struct merge_side *find_base(const struct merge *m)
{
	if (m->fit != MERGE_FITS)
		return NULL;
	return m->backup.has_base ? &m->backup : m->cluster.has_base ? &m->cluster : NULL;
}

static bool is_untouched(const struct merge *m, const struct tree_file *c)
{
	return !merge_is_changed(m, c) || merge_inode(c)->is_intact_copy;
}

/* Send a read of the history, and return 1 if it succeeds, 0 if the file is unavailable, or an error. */
static int ask_history(const struct merge_side *s, struct fs_op op, struct fs_result *res)
{
	int rc;

	if (s == NULL || s->point == 0)
		return 0;
	op.at = s->point;
	if ((rc = merge_ask(s, &op, res)) == 0)
		return 1;
	return merge_is_unavailable(rc) || rc == -ELOOP || rc == -ENAMETOOLONG ? 0 : rc;
}

/* `raftctl undo` brings a removed file back as a new inode. So a new inode is compared with the old file at its path. */
static bool may_be_restored(const struct merge *m, const struct tree_file *c)
{
	return !merge_inode(c)->is_shared && !merge_inode(c)->is_gone &&
	       merge_horizon(m) == m->common;
}

int merge_has_old_data(const struct merge *m, const struct tree_file *c)
{
	const struct merge_side *base = find_base(m);
	struct fs_op op = {FS_OP_GETATTR, .ino = c->attr.ino};
	enum tree_likeness likeness;
	struct fs_result old;
	int rc;

	if (is_untouched(m, c))
		return 1;
	if (may_be_restored(m, c))
		op = (struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(c->names->key)};
	if ((rc = ask_history(base, op, &old)) != 1)
		return rc;
	if (!S_ISDIR(c->attr.mode) && old.attr.mtime_ns != c->attr.mtime_ns)
		return 0;
	rc = compare_states((struct file_state){base, &old.attr, base->point}, present_state(m, c),
	                    &likeness);
	return rc != 0 ? rc : likeness == TREE_SAME;
}

int merge_is_old_name(const struct merge *m, const struct tree_name *c)
{
	const struct fs_op op = {FS_OP_LOOKUP,
	                         .entry = {c->parent->file->attr.ino, fs_str_of(c->text)}};
	struct fs_result old;
	int rc;

	if (is_untouched(m, c->file) || !merge_is_changed(m, c->parent->file))
		return 1;
	if (may_be_restored(m, c->file))
		return ask_history(find_base(m),
		                   (struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(c->key)}, NULL);
	rc = ask_history(find_base(m), op, &old);
	return rc != 1 ? rc : old.attr.ino == c->file->attr.ino;
}

/* Whether the cluster has had a regular file at the path of `c` since the split. Only etcd's API shows when a path was
 * created. */
static int is_old_key(const struct merge *m, const struct tree_name *c)
{
	struct etcd_result result;
	SCOPED(buf_free) struct buf steps = {0};
	struct fs_result res;
	struct etcd_key key;
	struct reader r;
	int rc;

	etcd_step_put(&steps, &(struct etcd_step){ETCD_RANGE,
	                                          {fs_str_of(c->key), .dialect = ETCD_LOOSE},
	                                          .keys_only = true});
	rc = merge_ask(&m->cluster,
	               &(struct fs_op){FS_OP_ETCD_READ, FS_F_ANY_KEY,
	                               .etcd = {steps.data, (uint32_t)steps.len}},
	               &res);
	if (rc != 0)
		return rc;
	r = reader_of(res.data, res.data_len);
	return etcd_result_next(&r, &result) && result.n_keys == 1 && etcd_key_next(&r, &key) &&
	       key.create_revision <= m->common;
}

int merge_had_path(const struct merge *m, const struct tree_name *name)
{
	const struct merge_side *base = find_base(m);
	struct merge_side later = {.cluster = m->backup.cluster};
	int rc;

	if (m->fit != MERGE_FITS)
		return 0;
	if (!name->is_present && merge_name(name)->placed_at <= merge_horizon(m))
		return 1;
	if (merge_horizon(m) > m->common) {
		if ((rc = merge_find_point(&later, merge_horizon(m))) != 0)
			return rc;
		base = later.has_base ? &later : NULL;
	}
	rc = ask_history(base, (struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(name->key)}, NULL);
	if (rc == 0 && name->is_present && S_ISREG(name->file->attr.mode))
		rc = is_old_key(m, name);
	return rc;
}

int merge_had_inode(const struct merge *m, uint64_t ino)
{
	const struct merge_side *newer =
	        m->backup.point >= m->cluster.point ? &m->backup : &m->cluster;

	return ask_history(newer, (struct fs_op){FS_OP_GETATTR, .ino = ino}, NULL);
}
