/* Keeps the saved copy of the mounted directory in memory, and answers reads from it. */
#include "copy.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/err.h"
#include "../../src/base/mem.h"

/* ---- one inode ---- */

void copy_inode_free(struct copy_inode *n)
{
	if (n == NULL)
		return;
	buf_free(&n->xattrs);
	buf_free(&n->content);
	free(n->by_name);
	free(n);
}

uint64_t copy_inode_bytes(const struct copy_inode *n)
{
	return COPY_INODE_BYTES + n->xattrs.len + n->content.len;
}

void copy_put_xattr(struct copy_inode *n, struct fs_str name, struct fs_str value)
{
	buf_put_u32(&n->xattrs, name.len);
	buf_put_u32(&n->xattrs, value.len);
	buf_put(&n->xattrs, name.p, name.len);
	buf_put(&n->xattrs, value.p, value.len);
}

static bool next_xattr(struct reader *r, struct fs_str *name, struct fs_str *value)
{
	if (reader_left(r) == 0)
		return false;
	name->len = reader_u32(r);
	value->len = reader_u32(r);
	name->p = (const char *)reader_bytes(r, name->len);
	value->p = (const char *)reader_bytes(r, value->len);
	return !r->bad;
}

static struct reader entries_of(const struct copy_inode *n)
{
	return reader_of(n->content.data, S_ISDIR(n->attr.mode) ? n->content.len : 0);
}

static bool has_content(const struct copy_inode *n)
{
	return (n->flags & COPY_NO_CONTENT) == 0;
}

bool copy_inode_is_valid(const struct copy_inode *n)
{
	struct reader xattrs = reader_of(n->xattrs.data, n->xattrs.len), entries = entries_of(n);
	struct fs_str name, value;
	struct fs_dirent d;

	while (next_xattr(&xattrs, &name, &value))
		if (fs_xattr_name_check(name) != 0)
			return false;
	while (fs_dirent_next(&entries, &d))
		if (fs_name_check(d.name) != 0)
			return false;
	if (xattrs.bad || entries.bad || n->attr.ino == 0)
		return false;
	if (!has_content(n))
		return n->content.len == 0;
	return S_ISDIR(n->attr.mode) || n->content.len == n->attr.size;
}

/* ---- the table ---- */

struct copy_inode *copy_find(const struct copy *c, uint64_t ino)
{
	struct copy_inode *n;

	HASH_FIND(hh, c->inodes, &ino, sizeof(ino), n);
	return n;
}

static struct copy_inode *take_inode(struct copy *c, struct copy_inode *n)
{
	HASH_DEL(c->inodes, n);
	c->bytes -= copy_inode_bytes(n);
	return n;
}

/* Free the unused end of a buffer, because the size of the copy does not count it. */
static void shrink_buffer(struct buf *b)
{
	if (b->len == 0) {
		buf_free(b);
	} else if (b->cap > b->len) {
		b->data = mem_realloc(b->data, b->len);
		b->cap = b->len;
	}
}

void copy_put(struct copy *c, struct copy_inode *n)
{
	struct copy_inode *old = copy_find(c, n->attr.ino);

	if (old != NULL)
		copy_inode_free(take_inode(c, old));
	shrink_buffer(&n->xattrs);
	shrink_buffer(&n->content);
	HASH_ADD(hh, c->inodes, attr.ino, sizeof(n->attr.ino), n);
	c->bytes += copy_inode_bytes(n);
}

void copy_merge(struct copy *c, struct copy *update)
{
	while (update->inodes != NULL)
		copy_put(c, take_inode(update, update->inodes));
	c->root = update->root;
	c->index = update->index;
}

void copy_clear(struct copy *c)
{
	while (c->inodes != NULL)
		copy_inode_free(take_inode(c, c->inodes));
	buf_free(&c->out);
	*c = (struct copy){0};
}

/* Mark inode `ino` as reachable. The first time, also add it to the list `to_visit`. */
static void mark_reachable(struct copy *c, uint64_t ino, uint64_t parent,
                           struct copy_inode **to_visit)
{
	struct copy_inode *n = copy_find(c, ino);

	c->lacking += n == NULL || !has_content(n);
	if (n == NULL || n->parent != 0)
		return;
	n->parent = parent;
	n->next_to_visit = *to_visit;
	*to_visit = n;
}

void copy_prune(struct copy *c)
{
	struct copy_inode *n, *next, *to_visit = NULL;

	HASH_ITER (hh, c->inodes, n, next)
		n->parent = 0;
	c->lacking = 0;
	mark_reachable(c, c->root, c->root, &to_visit);
	while ((n = to_visit) != NULL) {
		struct reader entries = entries_of(n);
		struct fs_dirent d;

		to_visit = n->next_to_visit;
		while (fs_dirent_next(&entries, &d))
			mark_reachable(c, d.attr.ino, n->attr.ino, &to_visit);
	}
	HASH_ITER (hh, c->inodes, n, next)
		if (n->parent == 0)
			copy_inode_free(take_inode(c, n));
}

/* ---- names ---- */

static int compare_names(struct fs_str a, struct fs_str b)
{
	if (a.len != b.len)
		return a.len < b.len ? -1 : 1;
	return memcmp(a.p, b.p, a.len);
}

static struct fs_dirent entry_at(const struct copy_inode *dir, uint32_t offset)
{
	struct reader r = reader_of(dir->content.data + offset, dir->content.len - offset);
	struct fs_dirent d;

	(void)fs_dirent_next(&r, &d);
	return d;
}

static int compare_entries(const void *a, const void *b, void *dir)
{
	return compare_names(entry_at(dir, *(const uint32_t *)a).name,
	                     entry_at(dir, *(const uint32_t *)b).name);
}

static void sort_entries(struct copy_inode *dir)
{
	struct reader r = entries_of(dir);
	struct fs_dirent d;
	size_t cap = 0;

	for (size_t at = 0; fs_dirent_next(&r, &d); at = dir->content.len - reader_left(&r)) {
		dir->by_name = mem_grow(dir->by_name, &cap, dir->n_names + 1, sizeof(uint32_t));
		dir->by_name[dir->n_names++] = (uint32_t)at;
	}
	if (dir->by_name != NULL)
		qsort_r(dir->by_name, dir->n_names, sizeof(uint32_t), compare_entries, dir);
}

/* Returns the inode that has this name in `dir`; 0: none. */
static uint64_t find_entry(struct copy_inode *dir, struct fs_str name)
{
	if (compare_names(name, FS_STR("..")) == 0)
		return dir->parent;
	if (dir->by_name == NULL)
		sort_entries(dir);
	for (size_t low = 0, high = dir->n_names; dir->by_name != NULL && low < high;) {
		size_t middle = low + (high - low) / 2;
		struct fs_dirent d = entry_at(dir, dir->by_name[middle]);
		int order = compare_names(name, d.name);

		if (order == 0)
			return d.attr.ino;
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return 0;
}

/* ---- reads; they append their data to c->out ---- */

static int read_name(const struct copy *c, struct copy_inode *dir, struct fs_str name,
                     struct fs_result *res)
{
	uint64_t ino = find_entry(dir, name);
	const struct copy_inode *n = copy_find(c, ino);

	if (n == NULL)
		return ino == 0 ? -ENOENT : RFS_ENOQUORUM;
	res->attr = n->attr;
	return 0;
}

static int read_listing(struct copy *c, const struct copy_inode *dir, const struct fs_op *op,
                        struct fs_result *res)
{
	struct reader r = entries_of(dir);
	struct fs_dirent d;

	while (c->out.len <= op->list.bytes_max && fs_dirent_next(&r, &d))
		if (d.cookie > op->list.after)
			fs_dirent_put(&c->out, &d);
	res->value = reader_left(&r) == 0;
	return 0;
}

static int read_content(struct copy *c, const struct copy_inode *n, uint64_t offset, uint64_t size)
{
	uint64_t left = offset < n->content.len ? n->content.len - offset : 0;

	if (left > 0)
		buf_put(&c->out, n->content.data + offset, size < left ? size : left);
	return 0;
}

/* The copy stores holes as zeros, so the only hole is at the end of the file. */
static int seek_content(const struct copy_inode *n, const struct fs_op *op, struct fs_result *res)
{
	res->value = (op->flags & FS_F_HOLE) != 0 ? n->attr.size : op->range.offset;
	return op->range.offset < n->attr.size ? 0 : -ENXIO;
}

static bool is_listed_xattr(struct fs_str name)
{
	return fs_str_cmp(name, FS_STR(FS_XATTR_OWNER)) != 0 &&
	       fs_str_cmp(name, FS_STR(FS_XATTR_TTL)) != 0;
}

static int read_xattrs(struct copy *c, const struct copy_inode *n, const struct fs_op *op)
{
	struct reader r = reader_of(n->xattrs.data, n->xattrs.len);
	struct fs_str name, value;

	while (next_xattr(&r, &name, &value)) {
		if (op->kind == FS_OP_LISTXATTR && is_listed_xattr(name)) {
			buf_put(&c->out, name.p, name.len);
			buf_put_u8(&c->out, 0);
		} else if (compare_names(name, op->xattr.name) == 0) {
			buf_put(&c->out, value.p, value.len);
			return 0;
		}
	}
	return op->kind == FS_OP_LISTXATTR ? 0 : -ENODATA;
}

static int read_inode(struct copy *c, struct copy_inode *n, const struct fs_op *op,
                      struct fs_result *res)
{
	res->has_attr = true;
	res->attr = n->attr;
	if (op->kind == FS_OP_GETATTR)
		return 0;
	if (op->kind == FS_OP_GETXATTR || op->kind == FS_OP_LISTXATTR)
		return read_xattrs(c, n, op);
	if (!has_content(n))
		return RFS_ENOQUORUM;
	if (op->kind == FS_OP_LOOKUP && S_ISDIR(n->attr.mode))
		return read_name(c, n, op->entry.name, res);
	if (op->kind == FS_OP_READDIR && S_ISDIR(n->attr.mode))
		return read_listing(c, n, op, res);
	if (op->kind == FS_OP_READ && S_ISREG(n->attr.mode))
		return read_content(c, n, op->range.offset, op->range.size);
	if (op->kind == FS_OP_SEEK && S_ISREG(n->attr.mode))
		return seek_content(n, op, res);
	if (op->kind == FS_OP_READLINK && S_ISLNK(n->attr.mode))
		return read_content(c, n, 0, n->content.len);
	return RFS_ENOQUORUM;
}

void copy_read(struct copy *c, const struct fs_op *op, struct fs_result *res)
{
	struct copy_inode *n = copy_find(c, op->kind == FS_OP_LOOKUP ? op->entry.parent : op->ino);
	const struct fs_statfs full = {.bytes_total = c->bytes,
	                               .bytes_used = c->bytes,
	                               .inodes_used = HASH_COUNT(c->inodes)};

	*res = (struct fs_result){.index = c->index};
	buf_clear(&c->out);
	if (op->kind == FS_OP_STATFS)
		fs_statfs_put(&c->out, &full);
	else
		res->err = n != NULL ? read_inode(c, n, op, res) : RFS_ENOQUORUM;
	res->data = c->out.data;
	res->data_len = (uint32_t)c->out.len;
}
