/* Numbers the objects that mounts may cache. */
#include "object.h"

#include <xxhash.h>
#include "op_table.h"
#include "past.h"

/* The two highest bits of an object's number say what kind of object it is. */
#define KIND_NAME (1ull << 62)
#define KIND_LOCK (2ull << 62)
#define REST      (KIND_NAME - 1)
/* Among locks, the next two bits say which right it is. Both are 0 for flock(2). */
#define LOCK_SHARED_RANGES (1ull << 61)
#define LOCK_ALL_RANGES    (1ull << 60)
#define LOCK_REST          (LOCK_ALL_RANGES - 1)

#define FLAG_STAYS_IF_EMPTY 0x80u

uint64_t object_of_inode(uint64_t ino)
{
	return ino & REST;
}

bool object_is_inode(uint64_t object)
{
	return object <= REST;
}

uint64_t object_of_name(uint64_t dir, struct fs_str name)
{
	return KIND_NAME | (XXH64(name.p, name.len, dir) & REST);
}

bool object_is_name(uint64_t object)
{
	return (object & ~REST) == KIND_NAME;
}

uint64_t object_of_past(void)
{
	return KIND_LOCK | LOCK_SHARED_RANGES | LOCK_ALL_RANGES; /* no lock has both bits */
}

uint64_t object_of_lock(uint64_t ino)
{
	return KIND_LOCK | (ino & LOCK_REST);
}

uint64_t object_locked_ino(uint64_t object)
{
	return (object & ~LOCK_REST) == KIND_LOCK ? object & LOCK_REST : 0;
}

uint64_t object_of_shared_ranges(uint64_t ino)
{
	return object_of_lock(ino) | LOCK_SHARED_RANGES;
}

uint64_t object_of_all_ranges(uint64_t ino)
{
	return object_of_lock(ino) | LOCK_ALL_RANGES;
}

bool object_is_of_ranges(uint64_t object)
{
	return (object & ~REST) == KIND_LOCK && object != object_of_past() &&
	       (object & (LOCK_SHARED_RANGES | LOCK_ALL_RANGES)) != 0;
}

uint64_t object_wanted_by_unlock(const struct fs_op *op)
{
	const uint32_t asks = FS_F_LOCK_BYTES | FS_F_LEASED;

	if (op->kind != FS_OP_UNLOCK || (op->flags & asks) != asks)
		return 0;
	if ((op->flags & FS_F_LOCK_SHARED) != 0)
		return object_of_shared_ranges(op->ino);
	return object_of_all_ranges(op->ino);
}

bool object_read_insists(const struct fs_op *op)
{
	return op->flags == FS_F_LEASED && fs_op_has(op->kind, FS_CACHEABLE) &&
	       (fs_op_row(op->kind)->flags & FS_F_LEASED) != 0;
}

bool object_read_is_cacheable(const struct fs_op *op)
{
	/* The past can be dropped or destroyed without a change of any object. */
	if (!fs_op_has(op->kind, FS_CACHEABLE) || op->at != 0)
		return false;
	if (op->kind == FS_OP_READDIR) /* with attributes, a listing depends on all its inodes */
		return op->flags == FS_F_NAMES;
	if (op->kind == FS_OP_SEEK)
		return (op->flags & ~(uint32_t)FS_F_HOLE) == 0;
	if (op->flags != 0 && !object_read_insists(op))
		return false;
	if (op->kind == FS_OP_LOOKUP)
		return fs_name_check(op->entry.name) == 0;
	if (op->kind == FS_OP_GETXATTR) /* a deployment marks its directory without changing it */
		return fs_xattr_name_check(op->xattr.name) == 0 &&
		       fs_str_cmp(op->xattr.name, FS_STR(FS_XATTR_DEPLOYED)) != 0;
	return op->kind != FS_OP_READ || op->range.size <= FS_READ_BYTES_MAX;
}

bool object_read_is_of_past(const struct fs_op *op)
{
	struct fs_op present;

	if (op->kind == FS_OP_PAST_FIND)
		return op->flags == 0 && op->past.path.len == 0 && op->past.by != PAST_BY_DATE &&
		       op->past.from != PAST_NOW;
	if (op->at == 0 || op->at == PAST_NOW)
		return false;
	present = *op;
	present.at = 0;
	return object_read_is_cacheable(&present) && !object_read_insists(&present);
}

bool object_op_is_flock(const struct fs_op *op)
{
	return fs_op_has(op->kind, FS_SETS_LOCK) && (op->flags & FS_F_LOCK_BYTES) == 0;
}

bool object_op_is_about_ranges(const struct fs_op *op)
{
	return (op->flags & FS_F_LOCK_BYTES) != 0 &&
	       (fs_op_has(op->kind, FS_SETS_LOCK) || fs_op_has(op->kind, FS_TESTS_LOCKS));
}

bool object_op_takes_cover(const struct fs_op *op)
{
	return op->kind == FS_OP_LOCK && (op->flags & FS_F_COVER) != 0;
}

bool object_op_is_claim(const struct fs_op *op)
{
	if (op->kind == FS_OP_UNLOCK)
		return (op->flags & FS_F_COVER) != 0;
	return op->kind == FS_OP_LOCK && (op->flags & (FS_F_LEASED | FS_F_COVER)) == FS_F_LEASED;
}

size_t object_range_rights_against(const struct fs_op *op, uint64_t rights[OBJECT_RANGE_RIGHTS])
{
	const bool asks_for_bytes = fs_op_has(op->kind, FS_TESTS_LOCKS) && (op->flags & FS_F_LOCK_BYTES) != 0;
	/* A mapping keeps out even the shared locks of other mounts. */
	const bool is_shared = (op->flags & (FS_F_LOCK_SHARED | FS_F_MAPPED)) == FS_F_LOCK_SHARED;
	size_t n = 0;

	if ((!asks_for_bytes && op->kind != FS_OP_LOCK_MAP) || object_op_is_claim(op))
		return 0;
	if (!object_op_takes_cover(op))
		rights[n++] = object_of_all_ranges(op->ino);
	if (!is_shared)
		rights[n++] = object_of_shared_ranges(op->ino);
	return n;
}

size_t object_names_after(const struct fs_op *op, const struct fs_result *res,
                          struct object_name names[OBJECT_NAMES_MAX])
{
	const uint64_t ino = res->attr.ino;

	if (op->kind == FS_OP_MKNOD) {
		names[0] = (struct object_name){op->create.parent, op->create.name, ino};
		return (op->flags & FS_F_TMPFILE) == 0;
	}
	names[0] = (struct object_name){op->entry.parent, op->entry.name,
	                                op->kind == FS_OP_LINK ? ino : 0};
	names[1] = (struct object_name){op->entry.new_parent, op->entry.new_name, ino};
	/* If both names refer to one file, a rename changes nothing. */
	if (op->kind == FS_OP_RENAME)
		return (op->flags & FS_F_EXCHANGE) == 0 && res->attr.version == res->index ? 2 : 0;
	return op->kind == FS_OP_LINK || op->kind == FS_OP_UNLINK || op->kind == FS_OP_RMDIR;
}

void object_inode_put(struct buf *b, const struct object_inode *n)
{
	fs_attr_put(b, &n->attr);
	buf_put_u8(b, (uint8_t)((n->stays_if_empty ? FLAG_STAYS_IF_EMPTY : 0) | n->attr.limit << 1 | n->has_xattrs));
	buf_put_u64(b, n->entries);
}

bool object_inode_next(struct reader *r, struct object_inode *n)
{
	uint8_t flags;

	if (reader_left(r) == 0)
		return false;
	fs_attr_get(r, &n->attr);
	flags = reader_u8(r);
	n->has_xattrs = (flags & 1) != 0;
	n->stays_if_empty = (flags & FLAG_STAYS_IF_EMPTY) != 0;
	n->attr.limit = (flags & ~FLAG_STAYS_IF_EMPTY) >> 1;
	n->entries = reader_u64(r);
	return !r->bad;
}

void object_entry_put(struct buf *b, const struct object_entry *e)
{
	object_inode_put(b, &e->inode);
	buf_put_u64(b, e->dir);
	buf_put_u16(b, (uint16_t)e->name.len);
	buf_put(b, e->name.p, e->name.len);
	buf_put_u32(b, e->contents.len);
	buf_put(b, e->contents.p, e->contents.len);
}

bool object_entry_next(struct reader *r, struct object_entry *e)
{
	if (!object_inode_next(r, &e->inode))
		return false;
	e->dir = reader_u64(r);
	e->name = fs_str_read(r, reader_u16(r));
	e->contents = fs_str_read(r, reader_u32(r));
	return !r->bad;
}

void object_xattrs_put(struct buf *b, const struct object_xattrs *x)
{
	buf_put_u64(b, x->ino);
	buf_put_u32(b, x->names.len);
	buf_put(b, x->names.p, x->names.len);
	buf_put_u32(b, x->values.len);
	buf_put(b, x->values.p, x->values.len);
}

bool object_xattrs_next(struct reader *r, struct object_xattrs *x)
{
	if (reader_left(r) == 0)
		return false;
	x->ino = reader_u64(r);
	x->names = fs_str_read(r, reader_u32(r));
	x->values = fs_str_read(r, reader_u32(r));
	return !r->bad;
}

void object_listing_put(struct buf *b, uint64_t dir, struct fs_str dirents)
{
	struct reader r = reader_of(dirents.p, dirents.len);
	struct fs_dirent d;

	buf_put_u64(b, dir);
	while (fs_dirent_next(&r, &d)) {
		buf_put_u16(b, (uint16_t)d.name.len);
		buf_put(b, d.name.p, d.name.len);
		buf_put_u64(b, d.cookie);
		buf_put_u64(b, d.attr.ino);
		buf_put_u16(b, (uint16_t)d.attr.mode);
	}
	buf_put_u16(b, 0); /* no name is empty */
}

bool object_listing_next(struct reader *r, uint64_t *dir, struct buf *dirents)
{
	if (reader_left(r) == 0)
		return false;
	*dir = reader_u64(r);
	buf_clear(dirents);
	for (uint16_t len = reader_u16(r); len > 0 && !r->bad; len = reader_u16(r)) {
		struct fs_dirent d = {.name = fs_str_read(r, len)};

		d.cookie = reader_u64(r);
		d.attr.ino = reader_u64(r);
		d.attr.mode = reader_u16(r);
		if (!r->bad)
			fs_dirent_put(dirents, &d);
	}
	return !r->bad;
}
