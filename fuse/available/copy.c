/* Keeps the saved copy of the mounted directory in memory, and answers reads from it.
 *
 * Known fault: The saved copy lacks open files that another host has removed or replaced. Reading one during an outage
 * can fail with ETIMEDOUT. Open the path again. */
#include "copy.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../src/base/err.h"
#include "../../src/base/mem.h"
#include "../../src/model/access.h"
#include "../../src/model/delta.h"
#include "../../src/model/key_table.h"

/* See struct copy_inode for these members. */
struct copy_missing {
	uint64_t ino, names, parent;
	UT_hash_handle hh;
};

/* ---- one inode ---- */

void copy_inode_free(struct copy_inode *n)
{
	if (n == NULL)
		return;
	buf_free(&n->xattrs);
	buf_free(&n->content);
	buf_free(&n->patch);
	buf_free(&n->delta);
	copy_listing_free(&n->listing);
	free(n);
}

uint64_t copy_inode_bytes(const struct copy_inode *n)
{
	return COPY_INODE_BYTES + n->xattrs.len + n->content.len + n->listing.bytes;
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

void copy_put_group(struct copy_inode *n, uint64_t group, const struct buf *entries)
{
	buf_put_u64(&n->patch, group);
	buf_put_u32(&n->patch, (uint32_t)entries->len);
	buf_put(&n->patch, entries->data, entries->len);
}

bool copy_next_group(struct reader *patch, uint64_t *group, struct reader *entries)
{
	const uint8_t *p;
	uint32_t len;

	if (reader_left(patch) == 0)
		return false;
	*group = reader_u64(patch);
	len = reader_u32(patch);
	p = reader_bytes(patch, len);
	*entries = reader_of(p, patch->bad ? 0 : len);
	return !patch->bad;
}

static bool has_content(const struct copy_inode *n)
{
	return (n->flags & COPY_NO_CONTENT) == 0;
}

/* Whether entries are well-formed, and their cookies rise from `lowest` to at most `highest`. */
static bool are_valid_entries(struct reader entries, uint64_t lowest, uint64_t highest)
{
	struct fs_dirent d;

	for (; fs_dirent_next(&entries, &d); lowest = d.cookie + 1)
		if ((fs_name_check(d.name) != 0 && !key_table_is_name(FS_ROOT_INO, d.name)) ||
		    d.cookie < lowest || d.cookie > highest)
			return false;
	return !entries.bad;
}

static bool is_valid_patch(const struct copy_inode *n)
{
	struct reader patch = reader_of(n->patch.data, n->patch.len), entries;
	uint64_t group;

	while (copy_next_group(&patch, &group, &entries))
		if (group == 0 || group > INT64_MAX || group != copy_listing_group_of(group) ||
		    !are_valid_entries(entries, group, group + FS_COOKIE_ORDINALS - 1))
			return false;
	return !patch.bad && S_ISDIR(n->attr.mode) && has_content(n) && n->content.len == 0;
}

bool copy_inode_is_valid(const struct copy_inode *n)
{
	struct reader xattrs = reader_of(n->xattrs.data, n->xattrs.len);
	struct fs_str name, value;

	while (next_xattr(&xattrs, &name, &value))
		if (fs_xattr_name_check(name) != 0)
			return false;
	if (xattrs.bad || n->attr.ino == 0 ||
	    (n->delta.len > 0 && (S_ISDIR(n->attr.mode) || !has_content(n))))
		return false;
	if (n->has_patch)
		return is_valid_patch(n);
	if (!has_content(n))
		return n->content.len == 0;
	if (S_ISDIR(n->attr.mode))
		return are_valid_entries(reader_of(n->content.data, n->content.len), 1, INT64_MAX);
	return n->content.len == n->attr.size || n->delta.len > 0;
}

/* ---- counting names ---- */

static struct copy_missing *find_missing(const struct copy *c, uint64_t ino)
{
	struct copy_missing *m;

	HASH_FIND(hh, c->missing, &ino, sizeof(ino), m);
	return m;
}

static void forget_missing(struct copy *c, struct copy_missing *m)
{
	HASH_DEL(c->missing, m);
	free(m);
}

static void count_name(struct copy *c, uint64_t ino, uint64_t dir)
{
	struct copy_inode *n = copy_find(c, ino);
	struct copy_missing *m;

	c->lacking += n == NULL || !has_content(n);
	if (n != NULL) {
		n->names++;
		n->parent = dir;
		return;
	}
	m = find_missing(c, ino);
	if (m == NULL) {
		m = mem_zalloc(sizeof(*m));
		m->ino = ino;
		HASH_ADD(hh, c->missing, ino, sizeof(m->ino), m);
	}
	m->names++;
	m->parent = dir;
}

static void uncount_name(struct copy *c, uint64_t ino)
{
	struct copy_inode *n = copy_find(c, ino);
	struct copy_missing *m = n == NULL ? find_missing(c, ino) : NULL;

	c->lacking -= n == NULL || !has_content(n);
	if (n != NULL && --n->names == 0)
		buf_put_u64(&c->unnamed, ino);
	if (m != NULL && --m->names == 0)
		forget_missing(c, m);
}

static void count_names(struct copy *c, struct reader entries, uint64_t dir)
{
	struct fs_dirent d;

	while (fs_dirent_next(&entries, &d))
		count_name(c, d.attr.ino, dir);
}

/* Free an inode that is no longer in the table, and stop counting the names in it. */
static void discard_inode(struct copy *c, struct copy_inode *n)
{
	struct copy_listing_cursor at = copy_listing_seek(&n->listing, 0);
	struct fs_dirent d;

	while (copy_listing_next(&at, &d))
		uncount_name(c, d.attr.ino);
	copy_inode_free(n);
}

/* The new inode `n` gets the names of its number. `old`: the inode that it replaces, or NULL. */
static void inherit_names(struct copy *c, struct copy_inode *n, const struct copy_inode *old)
{
	struct copy_missing *m = find_missing(c, n->attr.ino);

	if (old != NULL) {
		n->names = old->names;
		n->parent = old->parent;
	} else if (m != NULL) {
		n->names = m->names;
		n->parent = m->parent;
		forget_missing(c, m);
	}
	if (old == NULL || !has_content(old))
		c->lacking -= n->names;
	if (!has_content(n))
		c->lacking += n->names;
	if (n->names == 0)
		buf_put_u64(&c->unnamed, n->attr.ino);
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

/* Give the directory `n` the listing of `old`, with the changes in its patch. */
static void apply_patch(struct copy *c, struct copy_inode *n, struct copy_inode *old)
{
	struct reader patch = reader_of(n->patch.data, n->patch.len), entries;
	SCOPED(buf_free) struct buf removed = {0};
	struct fs_dirent d;
	uint64_t group;

	n->listing = old->listing;
	old->listing = (struct copy_listing){0};
	while (copy_next_group(&patch, &group, &entries)) {
		count_names(c, entries, n->attr.ino);
		copy_listing_replace(&n->listing, group, entries, &removed);
	}
	for (entries = reader_of(removed.data, removed.len); fs_dirent_next(&entries, &d);)
		uncount_name(c, d.attr.ino);
}

/* The content changes in place, because a copy on disk can have thousands of deltas for one file. */
static void apply_delta(struct copy_inode *n, struct copy_inode *old)
{
	if (old != NULL)
		buf_move(&n->content, &old->content);
	if (!delta_apply(&n->content, 0, delta_bytes_of(&n->delta), n->attr.size)) {
		buf_free(&n->content);
		n->flags |= COPY_NO_CONTENT;
	}
	buf_free(&n->delta);
}

void copy_put(struct copy *c, struct copy_inode *n)
{
	struct copy_inode *old = copy_find(c, n->attr.ino);

	if (n->has_patch && (old == NULL || !S_ISDIR(old->attr.mode) || !has_content(old))) {
		n->has_patch = false;
		n->flags |= COPY_NO_CONTENT;
	}
	if (old != NULL)
		(void)take_inode(c, old);
	if (n->delta.len > 0)
		apply_delta(n, old);
	else if (old != NULL && S_ISREG(n->attr.mode))
		(void)delta_between(delta_bytes_of(&old->content), delta_bytes_of(&n->content), &n->delta);
	inherit_names(c, n, old);
	HASH_ADD(hh, c->inodes, attr.ino, sizeof(n->attr.ino), n);
	if (n->has_patch) {
		apply_patch(c, n, old);
	} else if (S_ISDIR(n->attr.mode)) {
		count_names(c, reader_of(n->content.data, n->content.len), n->attr.ino);
		copy_listing_fill(&n->listing, reader_of(n->content.data, n->content.len));
		buf_clear(&n->content);
	}
	shrink_buffer(&n->delta);
	shrink_buffer(&n->xattrs);
	shrink_buffer(&n->content);
	c->bytes += copy_inode_bytes(n);
	if (old != NULL)
		discard_inode(c, old);
}

void copy_prune(struct copy *c)
{
	if (c->root != c->named_root) {
		if (c->root != 0)
			count_name(c, c->root, c->root);
		if (c->named_root != 0)
			uncount_name(c, c->named_root);
		c->named_root = c->root;
	}
	for (size_t at = 0; at < c->unnamed.len; at += sizeof(uint64_t)) {
		struct copy_inode *n = copy_find(c, get_le64(c->unnamed.data + at));

		if (n != NULL && n->names == 0)
			discard_inode(c, take_inode(c, n));
	}
	buf_free(&c->unnamed);
}

void copy_clear(struct copy *c)
{
	while (c->inodes != NULL)
		copy_inode_free(take_inode(c, c->inodes));
	while (c->missing != NULL)
		forget_missing(c, c->missing);
	buf_free(&c->unnamed);
	buf_free(&c->out);
	*c = (struct copy){0};
}

/* ---- updates ---- */

void copy_update_add(struct copy_update *update, struct copy_inode *n)
{
	shrink_buffer(&n->content);
	LL_PREPEND(update->inodes, n);
}

static struct copy_inode *take_from_update(struct copy_update *update)
{
	struct copy_inode *n = update->inodes;

	update->inodes = n->next;
	return n;
}

void copy_update_clear(struct copy_update *update)
{
	while (update->inodes != NULL)
		copy_inode_free(take_from_update(update));
}

void copy_merge(struct copy *c, struct copy_update *update)
{
	while (update->inodes != NULL)
		copy_put(c, take_from_update(update));
	c->root = update->root;
	c->index = update->index;
	copy_prune(c);
}

/* ---- reads; they append their data to c->out ---- */

static int read_name(const struct copy *c, struct copy_inode *dir, struct fs_str name,
                     struct fs_result *res)
{
	uint64_t ino = fs_str_cmp(name, FS_STR("..")) == 0 ? dir->parent
	                                                   : copy_listing_find(&dir->listing, name);
	const struct copy_inode *n = copy_find(c, ino);

	if (n == NULL)
		return ino == 0 ? -ENOENT : RFS_ENOQUORUM;
	res->attr = n->attr;
	return 0;
}

static int read_listing(struct copy *c, const struct copy_inode *dir, const struct fs_op *op,
                        struct fs_result *res)
{
	struct copy_listing_cursor at = copy_listing_seek(&dir->listing, op->list.after);
	struct fs_dirent d;

	while (copy_listing_next(&at, &d)) {
		const struct copy_inode *n = copy_find(c, d.attr.ino);

		if (c->out.len > op->list.bytes_max)
			return 0;
		if (n != NULL) /* the entry has the attributes from the time when it was fetched */
			d.attr = n->attr;
		fs_dirent_put(&c->out, &d);
	}
	res->value = 1;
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
		} else if (fs_str_cmp(name, op->xattr.name) == 0) {
			buf_put(&c->out, value.p, value.len);
			return 0;
		}
	}
	return op->kind == FS_OP_LISTXATTR ? 0 : -ENODATA;
}

static bool is_hidden_name(struct copy_inode *dir, struct fs_str name)
{
	return (dir->flags & (COPY_ONLY_WAY | COPY_CLOSED)) != 0 && has_content(dir) &&
	       fs_str_cmp(name, FS_STR("..")) != 0 && !key_table_is_name(dir->attr.ino, name) &&
	       copy_listing_find(&dir->listing, name) == 0;
}

static int refuse_read(struct copy *c, struct access_refusal why)
{
	access_refusal_put(&c->out, &why);
	return -EACCES;
}

/* The copy only knows whether its own version of the file was finished. */
static int test_lock(struct copy *c, const struct copy_inode *n, const struct fs_op *op,
                     struct fs_result *res)
{
	res->index = n->attr.version;
	if ((n->flags & COPY_LOCKED) != 0)
		fs_lock_put(&c->out, &(struct fs_lock){.ino = n->attr.ino,
		                                       .flags = op->flags & FS_F_LOCK_BYTES});
	return 0;
}

/* The switch names every operation, so that the compiler reports a new one. */
static int answer_op(struct copy *c, struct copy_inode *n, const struct fs_op *op,
                     struct fs_result *res)
{
	const uint32_t mode = has_content(n) ? n->attr.mode : 0;

	switch (op->kind) {
	case FS_OP_GETATTR: return 0;
	case FS_OP_LOCK_TEST: return test_lock(c, n, op, res);
	case FS_OP_GETXATTR:
	case FS_OP_LISTXATTR: return read_xattrs(c, n, op);
	case FS_OP_LOOKUP:
		return S_ISDIR(mode) ? read_name(c, n, op->entry.name, res) : RFS_ENOQUORUM;
	case FS_OP_READDIR: return S_ISDIR(mode) ? read_listing(c, n, op, res) : RFS_ENOQUORUM;
	case FS_OP_READ:
		return S_ISREG(mode) ? read_content(c, n, op->range.offset, op->range.size)
		                     : RFS_ENOQUORUM;
	case FS_OP_SEEK: return S_ISREG(mode) ? seek_content(n, op, res) : RFS_ENOQUORUM;
	case FS_OP_READLINK:
		return S_ISLNK(mode) ? read_content(c, n, 0, n->content.len) : RFS_ENOQUORUM;
	/* clang-format off */
	case FS_OP_STATFS: /* needs no inode; see copy_read() */
	/* Reads that need a node: */
	case FS_OP_GET: case FS_OP_RESOLVE: case FS_OP_LOCK_AWAIT:
	case FS_OP_LOCK_LIST: case FS_OP_QUOTA_LIST: case FS_OP_RENEW: case FS_OP_ETCD_READ:
	case FS_OP_ETCD_LEASE: case FS_OP_ETCD_KEEP_ALIVE: case FS_OP_ETCD_LEASES:
	case FS_OP_IN_USE: case FS_OP_ACCESS_GET: case FS_OP_PAST_LIST: case FS_OP_PAST_FIND:
	case FS_OP_PAST_CHANGES: case FS_OP_PAST_USAGE: case FS_OP_PAST_TRACE:
	case FS_OP_PAST_COMPARE: case FS_OP_CHECKSUM: case FS_OP_BACKUP_POLICY_GET:
	/* Changes: */
	case FS_OP_NONE: case FS_OP_SESSION_OPEN: case FS_OP_SESSION_CLOSE:
	case FS_OP_SESSION_EXPIRE: case FS_OP_MKNOD: case FS_OP_LINK: case FS_OP_UNLINK:
	case FS_OP_RMDIR: case FS_OP_RENAME: case FS_OP_SETATTR: case FS_OP_WRITE:
	case FS_OP_RELEASE: case FS_OP_PUT: case FS_OP_DELETE: case FS_OP_LOCK: case FS_OP_UNLOCK:
	case FS_OP_LOCK_CANCEL: case FS_OP_LOCK_BREAK: case FS_OP_SETXATTR: case FS_OP_REMOVEXATTR:
	case FS_OP_FALLOCATE: case FS_OP_COPY: case FS_OP_TRIM: case FS_OP_TXN:
	case FS_OP_QUOTA_SET: case FS_OP_ROSTER_SET: case FS_OP_REMOVE_OWNED:
	case FS_OP_REMOVE_EXPIRED: case FS_OP_ETCD_CHANGE: case FS_OP_ETCD_GRANT:
	case FS_OP_ETCD_REVOKE: case FS_OP_LOCK_RESERVE: case FS_OP_FREE: case FS_OP_ACCESS_SET:
	case FS_OP_GROUPS_SET: case FS_OP_PAST_SET: case FS_OP_PAST_NAME: case FS_OP_PAST_UNNAME:
	case FS_OP_PAST_DROP: case FS_OP_PAST_DRAIN: case FS_OP_PAST_DESTROY: case FS_OP_SCRUB:
	case FS_OP_RESTORE: case FS_OP_ETCD_COMPACT: case FS_OP_IMPORT: case FS_OP_STAGE:
	case FS_OP_DEPLOY: case FS_OP_BACKUP_POLICY_SET: case FS_OP_LOCK_MAP:
		break;
		/* clang-format on */
	}
	return RFS_ENOQUORUM;
}

static int read_inode(struct copy *c, struct copy_inode *n, const struct fs_op *op,
                      struct fs_result *res)
{
	if ((op->flags & FS_F_FENCED) != 0) /* the copy cannot tell whether the lock exists */
		return RFS_EPRECONDITION;
	if (op->kind == FS_OP_LOOKUP && is_hidden_name(n, op->entry.name))
		return refuse_read(
		        c, (struct access_refusal){ACCESS_STAT, n->attr.ino, op->entry.name});
	if (op->kind == FS_OP_READDIR && (n->flags & COPY_CLOSED) != 0)
		return refuse_read(c,
		                   (struct access_refusal){ACCESS_PASS, n->attr.ino, FS_STR("")});
	res->has_attr = true;
	res->attr = n->attr;
	return answer_op(c, n, op, res);
}

void copy_read(struct copy *c, const struct fs_op *op, struct fs_result *res)
{
	struct copy_inode *n = copy_find(c, op->kind == FS_OP_LOOKUP ? op->entry.parent : op->ino);
	/* The copy does not know the size of the disks. With a size of 0, df(1) shows no percentage. */
	const struct fs_statfs unknown = {.inodes_used = HASH_COUNT(c->inodes)};

	*res = (struct fs_result){.index = c->index};
	buf_clear(&c->out);
	if (op->kind == FS_OP_STATFS)
		fs_statfs_put(&c->out, &unknown);
	else
		res->err = n != NULL && op->at == 0 ? read_inode(c, n, op, res) : RFS_ENOQUORUM;
	res->data = c->out.data;
	res->data_len = (uint32_t)c->out.len;
}
