/* Stores the results of reads, and answers later reads with them. */
#include "cache.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../model/op_table.h"
#include "whole_listing.h"

#define OVERHEAD_BYTES 24u   /* bytes that malloc and the hash table add per allocation */
#define ANSWERS_MAX    1024u /* most cached answers per object, such as pages of a listing */
/* One file may fill this part of the cache with its contents, unless the file is small. */
#define FILE_CACHE_PART  4u
#define SMALL_FILE_BYTES 65536u

/* The arguments of a read that its result depends on. */
struct question {
	enum fs_op_kind kind;
	uint64_t first, second;
	struct fs_str name;
};

/* No read asks this. The answer is the complete listing of a directory, from which all READDIRs are answered. */
#define WHOLE_LISTING ((struct question){.kind = FS_OP_NONE})

struct answer {
	struct answer *next;
	struct question question;
	int err;
	uint64_t value; /* LOOKUP: the inode; UNLOCK: its log index; otherwise as in fs_result */
	uint32_t data_len;
	char bytes[]; /* the result's data, then the name that the read asked for */
};

struct entry {
	uint64_t object;
	struct object_inode inode; /* only for the object of an inode */
	struct answer *answers;
	unsigned n_answers;
	struct contents contents; /* of a regular file */
	uint64_t bytes;           /* without the contents */
	struct entry *prev, *next; /* in cache->by_use */
	UT_hash_handle hh;
};

/* The number of a directory's names that are in the cache. It is freed when it reaches 0. */
struct name_count {
	uint64_t dir, n;
	UT_hash_handle hh;
};

struct cache {
	struct name_count *name_counts;
	struct entry *by_object;
	struct entry *by_use; /* the least recently used one is first */
	uint64_t bytes, bytes_max;
	struct buf joined; /* the latest answer that was put together from several reads */
};

struct cache *cache_new(uint64_t bytes_max)
{
	struct cache *c = mem_zalloc(sizeof(*c));

	c->bytes_max = bytes_max;
	return c;
}

void cache_free(struct cache *c)
{
	cache_drop(c, OBJECT_ALL);
	buf_free(&c->joined);
	free(c);
}

uint64_t cache_objects(const struct cache *c)
{
	return HASH_COUNT(c->by_object);
}

uint64_t cache_bytes(const struct cache *c)
{
	return c->bytes;
}

/* ---- the number of cached names in each directory ---- */

static struct name_count *find_name_count(const struct cache *c, uint64_t dir)
{
	struct name_count *count;

	HASH_FIND(hh, c->name_counts, &dir, sizeof(dir), count);
	return count;
}

static bool is_existing_name(const struct answer *a)
{
	return a->question.kind == FS_OP_LOOKUP && a->err == 0;
}

static void count_added_name(struct cache *c, uint64_t dir)
{
	struct name_count *count = find_name_count(c, dir);

	if (count == NULL) {
		count = mem_zalloc(sizeof(*count));
		count->dir = dir;
		HASH_ADD(hh, c->name_counts, dir, sizeof(dir), count);
		c->bytes += sizeof(*count) + OVERHEAD_BYTES;
	}
	count->n++;
}

static void count_dropped_name(struct cache *c, uint64_t dir)
{
	struct name_count *count = find_name_count(c, dir);

	if (--count->n > 0)
		return;
	HASH_DEL(c->name_counts, count);
	c->bytes -= sizeof(*count) + OVERHEAD_BYTES;
	free(count);
}

/* ---- entries ---- */

static struct entry *use_entry(struct cache *c, uint64_t object)
{
	struct entry *e;

	HASH_FIND(hh, c->by_object, &object, sizeof(object), e);
	if (e != NULL) {
		DL_DELETE(c->by_use, e);
		DL_APPEND(c->by_use, e);
	}
	return e;
}

static void *allocate_for(struct cache *c, struct entry *e, size_t size)
{
	e->bytes += size + OVERHEAD_BYTES;
	c->bytes += size + OVERHEAD_BYTES;
	return mem_alloc(size);
}

static struct entry *use_or_add_entry(struct cache *c, uint64_t object)
{
	struct entry *e = use_entry(c, object), empty = {.object = object};

	if (e != NULL)
		return e;
	e = allocate_for(c, &empty, sizeof(*e));
	*e = empty;
	HASH_ADD(hh, c->by_object, object, sizeof(e->object), e);
	DL_APPEND(c->by_use, e);
	return e;
}

static void free_entry(struct cache *c, struct entry *e)
{
	while (e->answers != NULL) {
		struct answer *a = e->answers;

		e->answers = a->next;
		if (is_existing_name(a))
			count_dropped_name(c, a->question.first);
		free(a);
	}
	HASH_DEL(c->by_object, e);
	DL_DELETE(c->by_use, e);
	c->bytes -= e->bytes + e->contents.bytes;
	contents_clear(&e->contents);
	free(e);
}

static void evict_down_to(struct cache *c, uint64_t bytes)
{
	while (c->bytes > bytes)
		free_entry(c, c->by_use);
}

void cache_drop(struct cache *c, uint64_t object)
{
	struct entry *e = use_entry(c, object);

	if (e != NULL)
		free_entry(c, e);
	if (object == OBJECT_ALL)
		evict_down_to(c, 0);
}

/* ---- contents that are set aside ---- */

/* No object has this number. The entry's inode has only the version. */
static uint64_t aside_key(uint64_t ino)
{
	return ~object_of_inode(ino);
}

static struct contents take_contents(struct cache *c, struct entry *e)
{
	const struct contents taken = e->contents;

	c->bytes -= taken.bytes;
	e->contents = (struct contents){0};
	return taken;
}

static void give_contents(struct cache *c, struct entry *e, struct contents contents)
{
	rfs_check(e->contents.pieces == NULL);
	e->contents = contents;
	c->bytes += contents.bytes;
}

bool cache_take_aside(struct cache *c, uint64_t ino, struct aside *out)
{
	struct entry *e = use_entry(c, aside_key(ino));

	if (e == NULL)
		return false;
	*out = (struct aside){e->inode.attr.version, take_contents(c, e)};
	free_entry(c, e);
	return true;
}

void cache_put_aside(struct cache *c, uint64_t ino, struct aside aside)
{
	struct entry *e = use_or_add_entry(c, aside_key(ino));

	if (aside.contents.bytes > max_u64(c->bytes_max / FILE_CACHE_PART, 2 * SMALL_FILE_BYTES))
		contents_clear(&aside.contents);
	e->inode.attr.version = aside.version;
	give_contents(c, e, aside.contents);
	evict_down_to(c, c->bytes_max);
}

void cache_set_aside(struct cache *c, uint64_t ino)
{
	struct entry *e = use_entry(c, object_of_inode(ino));

	if (e != NULL && e->inode.attr.ino == ino && S_ISREG(e->inode.attr.mode)) {
		const struct aside aside = {e->inode.attr.version, take_contents(c, e)};

		free_entry(c, e);
		cache_put_aside(c, ino, aside);
	}
}

static void restore_aside(struct cache *c, struct entry *e)
{
	struct aside aside;

	if (!cache_take_aside(c, e->inode.attr.ino, &aside))
		return;
	if (aside.version == e->inode.attr.version)
		give_contents(c, e, aside.contents);
	else
		contents_clear(&aside.contents);
}

/* ---- questions ---- */

static struct question question_of(const struct fs_op *op)
{
	struct question q = {.kind = op->kind};
	unsigned numbers = 0, names = 0;

	if (op->kind == FS_OP_SEEK)
		return (struct question){FS_OP_SEEK, op->range.offset, .second = op->flags};
	if (!fs_op_has(op->kind, FS_CACHEABLE))
		return q;
	for (const struct fs_arg *a = fs_op_row(op->kind)->args; a->role != FS_ARG_END; a++) {
		if (a->size == 0) {
			q.name = fs_arg_string(a, op);
			names++;
		} else if (a->role != FS_ARG_INODE) { /* the answer is stored with its inode */
			*(numbers++ == 0 ? &q.first : &q.second) = fs_arg_number(a, op);
		}
	}
	rfs_check(numbers <= 2 && names <= 1);
	return q;
}

static const struct answer *find_answer(const struct entry *e, struct question q)
{
	const struct answer *a = e != NULL ? e->answers : NULL;

	while (a != NULL &&
	       (a->question.kind != q.kind || a->question.first != q.first ||
	        a->question.second != q.second || fs_str_cmp(a->question.name, q.name) != 0))
		a = a->next;
	return a;
}

/* ---- adding ---- */

void cache_add_inode(struct cache *c, const struct object_inode *n)
{
	struct entry *e = use_or_add_entry(c, object_of_inode(n->attr.ino));

	e->inode = *n;
	restore_aside(c, e);
	evict_down_to(c, c->bytes_max);
}

static void add_answer(struct cache *c, struct entry *e, struct question q,
                       const struct fs_result *res, uint64_t value)
{
	struct answer *a;

	if (e == NULL || e->n_answers == ANSWERS_MAX || find_answer(e, q) != NULL)
		return;
	a = allocate_for(c, e, sizeof(*a) + res->data_len + q.name.len);
	*a = (struct answer){e->answers, q, res->err, value, res->data_len};
	if (res->data_len > 0)
		memcpy(a->bytes, res->data, res->data_len);
	if (q.name.len > 0)
		a->question.name.p = memcpy(a->bytes + res->data_len, q.name.p, q.name.len);
	e->answers = a;
	e->n_answers++;
	if (is_existing_name(a))
		count_added_name(c, q.first);
}

static void add_name(struct cache *c, struct object_name n, int err)
{
	add_answer(c, use_or_add_entry(c, object_of_name(n.dir, n.name)),
	           (struct question){FS_OP_LOOKUP, n.dir, 0, n.name},
	           &(struct fs_result){.err = err}, err == 0 ? n.ino : 0);
}

static void add_contents(struct cache *c, const struct fs_op *read, const struct fs_result *res)
{
	struct entry *e = use_entry(c, object_of_inode(read->ino));
	const uint64_t bytes_max = c->bytes_max / FILE_CACHE_PART;
	struct contents contents;

	if (e == NULL || res->err != 0)
		return;
	contents = take_contents(c, e);
	if (read->range.size >= CACHE_LARGE_READ_BYTES && res->data_len > 0 && res->data_len <= bytes_max)
		contents_make_room(&contents, read->range.offset, bytes_max - res->data_len);
	if (res->attr.size <= SMALL_FILE_BYTES || contents.bytes + res->data_len <= bytes_max)
		contents_put(&contents, read->range.offset, (struct fs_str){res->data, res->data_len});
	give_contents(c, e, contents);
}

void cache_add_result(struct cache *c, const struct fs_op *op, const struct fs_result *res)
{
	const struct question q = question_of(op);
	struct object_name names[OBJECT_NAMES_MAX];
	const size_t n_names = object_names_after(op, res, names);

	if (n_names > 0) {
		for (size_t i = 0; i < n_names; i++)
			add_name(c, names[i], names[i].ino != 0 ? 0 : -ENOENT);
	} else if (op->kind == FS_OP_LOOKUP) {
		add_name(c, (struct object_name){q.first, q.name, res->attr.ino}, res->err);
	} else if (op->kind == FS_OP_UNLOCK) {
		const uint64_t right = object_op_is_flock(op) ? object_of_lock(op->ino) : object_wanted_by_unlock(op);

		cache_drop(c, right);
		add_answer(c, use_or_add_entry(c, right), q, res, res->index);
	} else if (op->kind == FS_OP_READ) {
		add_contents(c, op, res);
	} else if (op->kind == FS_OP_READDIR && op->list.after == 0 && res->err == 0 && res->value == 1) {
		add_answer(c, use_entry(c, object_of_inode(op->ino)), WHOLE_LISTING, res, 1);
	} else if (op->kind != FS_OP_GETATTR) {
		add_answer(c, use_entry(c, object_of_inode(op->ino)), q, res, res->value);
	}
	evict_down_to(c, c->bytes_max);
}

void cache_add_entry(struct cache *c, const struct object_entry *e)
{
	struct fs_op read = {FS_OP_READLINK, .ino = e->inode.attr.ino};
	struct fs_result res = {.attr = e->inode.attr};

	add_name(c, (struct object_name){e->dir, e->name, res.attr.ino}, 0);
	cache_add_inode(c, &e->inode);
	if (e->contents.len == 0)
		return;
	if (S_ISREG(res.attr.mode))
		read = (struct fs_op){FS_OP_READ, .ino = read.ino, .range.size = FS_READ_BYTES_MAX};
	res.data = e->contents.p;
	res.data_len = e->contents.len;
	cache_add_result(c, &read, &res);
}

void cache_add_listings(struct cache *c, struct reader listings)
{
	SCOPED(buf_free) struct buf dirents = {0};
	uint64_t dir;

	while (object_listing_next(&listings, &dir, &dirents))
		add_answer(c, use_entry(c, object_of_inode(dir)), WHOLE_LISTING,
		           &(struct fs_result){.data = dirents.data, .data_len = (uint32_t)dirents.len}, 1);
	evict_down_to(c, c->bytes_max);
}

/* Take the first name from the result of a LISTXATTR. */
static bool next_xattr_name(struct fs_str *names, struct fs_str *name)
{
	if (names->len == 0)
		return false;
	*name = (struct fs_str){names->p, (uint32_t)strnlen(names->p, names->len)};
	names->p += min_u64(name->len + 1, names->len);
	names->len -= (uint32_t)min_u64(name->len + 1, names->len);
	return true;
}

static void add_text(struct cache *c, const struct fs_op *op, struct fs_str text)
{
	add_answer(c, use_entry(c, object_of_inode(op->ino)), question_of(op),
	           &(struct fs_result){.data = text.p, .data_len = text.len}, 0);
}

void cache_add_xattrs(struct cache *c, struct reader xattrs)
{
	struct object_xattrs x;

	while (object_xattrs_next(&xattrs, &x)) {
		struct reader values = reader_of(x.values.p, x.values.len);
		struct fs_op get = {FS_OP_GETXATTR, .ino = x.ino};

		add_text(c, &(struct fs_op){FS_OP_LISTXATTR, .ino = x.ino}, x.names);
		while (next_xattr_name(&x.names, &get.xattr.name)) {
			const struct fs_str value = fs_str_read(&values, reader_u16(&values));

			if (!values.bad)
				add_text(c, &get, value);
		}
	}
	evict_down_to(c, c->bytes_max);
}

/* ---- answering ---- */

static const struct entry *use_inode(struct cache *c, uint64_t ino)
{
	const struct entry *e = use_entry(c, object_of_inode(ino));

	return e != NULL && e->inode.attr.ino == ino ? e : NULL;
}

const struct object_inode *cache_find_inode(struct cache *c, uint64_t ino)
{
	const struct entry *e = use_inode(c, ino);

	return e != NULL ? &e->inode : NULL;
}

static const struct answer *find_lookup(struct cache *c, uint64_t dir, struct fs_str name)
{
	return find_answer(use_entry(c, object_of_name(dir, name)),
	                   (struct question){FS_OP_LOOKUP, dir, 0, name});
}

/* Whether the cache has every name of the directory. Then no other name exists there. */
bool cache_has_all_names(struct cache *c, uint64_t dir)
{
	const struct entry *e = use_entry(c, object_of_inode(dir));
	const struct name_count *count = find_name_count(c, dir);

	return e != NULL && e->inode.attr.ino == dir && S_ISDIR(e->inode.attr.mode) &&
	       e->inode.entries == (count != NULL ? count->n : 0);
}

bool cache_has_listing(struct cache *c, uint64_t dir)
{
	return find_answer(use_inode(c, dir), WHOLE_LISTING) != NULL;
}

static bool listing_lacks_name(struct cache *c, uint64_t dir, struct fs_str name)
{
	const struct entry *e = use_inode(c, dir);
	const struct answer *a = find_answer(e, WHOLE_LISTING);

	return a != NULL && whole_listing_lacks((struct fs_str){a->bytes, a->data_len}, &e->inode, name);
}

uint64_t cache_room_to_read_ahead(struct cache *c, const struct fs_op *read)
{
	const struct entry *e = use_inode(c, read->ino);
	const uint64_t from = read->range.offset;

	if (e == NULL || from >= e->inode.attr.size ||
	    contents_have(&e->contents, from, (uint32_t)min_u64(read->range.size, e->inode.attr.size - from)))
		return 0;
	return c->bytes_max / FILE_CACHE_PART / 2;
}

uint64_t cache_find_name(struct cache *c, uint64_t dir, struct fs_str name)
{
	const struct answer *a = find_lookup(c, dir, name);

	return a != NULL ? a->value : 0;
}

bool cache_find_entry(struct cache *c, uint64_t object, struct fs_attr *attr)
{
	const struct entry *name = use_entry(c, object), *file;

	if (name == NULL || name->n_answers != 1)
		return false;
	*attr = (struct fs_attr){};
	if (name->answers->err != 0)
		return true;
	if ((file = use_inode(c, name->answers->value)) == NULL)
		return false;
	*attr = file->inode.attr;
	return true;
}

uint64_t cache_find_right(struct cache *c, uint64_t right)
{
	const struct entry *e = use_entry(c, right);

	return e != NULL ? e->answers->value : 0;
}

/* Answer a READ with parts of earlier ones. */
static bool answer_range(struct cache *c, const struct entry *e, const struct fs_op *op,
                         struct fs_result *res)
{
	const uint64_t from = op->range.offset, size = e->inode.attr.size;

	if (!S_ISREG(e->inode.attr.mode))
		return false;
	if (from >= size)
		return true;
	res->data_len = (uint32_t)min_u64(size - from, op->range.size);
	if (res->data_len == 0)
		return true;
	res->data = contents_get(&e->contents, from, res->data_len, &c->joined);
	return res->data != NULL;
}

static bool is_file_without_holes(const struct fs_attr *attr)
{
	return S_ISREG(attr->mode) && attr->blocks * 512 >= attr->size;
}

/* The kernel reads security.capability before each write, and each write drops the cached answers. So the inode's flag
 * must be enough. */
static bool lacks_xattr(const struct entry *e, struct fs_str wanted)
{
	const struct answer *list = find_answer(e, (struct question){.kind = FS_OP_LISTXATTR});
	struct fs_str names, name;

	if (!e->inode.has_xattrs && (fs_str_cmp(wanted, FS_STR(FS_XATTR_OWNER)) == 0 ||
	                             fs_str_cmp(wanted, FS_STR(FS_XATTR_TTL)) == 0))
		return true;
	if (fs_str_has_prefix(wanted, FS_STR(FS_XATTR_PREFIX)))
		return false;
	if (list == NULL || list->err != 0)
		return !e->inode.has_xattrs;
	for (names = (struct fs_str){list->bytes, list->data_len}; next_xattr_name(&names, &name);)
		if (fs_str_cmp(name, wanted) == 0)
			return false;
	return true;
}

static bool answer_error(struct fs_result *res, int err)
{
	*res = (struct fs_result){.err = err};
	return true;
}

bool cache_answer(struct cache *c, const struct fs_op *op, struct fs_result *res)
{
	const struct answer *a;
	const struct entry *e;
	uint64_t ino = op->ino;

	if (op->kind == FS_OP_LOOKUP) {
		a = find_lookup(c, op->entry.parent, op->entry.name);
		if (a == NULL && listing_lacks_name(c, op->entry.parent, op->entry.name))
			return answer_error(res, -ENOENT);
		if (a == NULL)
			return cache_has_all_names(c, op->entry.parent) && answer_error(res, -ENOENT);
		if (a->err != 0)
			return answer_error(res, a->err);
		ino = a->value;
	}
	e = use_inode(c, ino);
	if (e == NULL)
		return false;
	*res = (struct fs_result){.has_attr = true, .attr = e->inode.attr};
	if (op->kind == FS_OP_LOOKUP || op->kind == FS_OP_GETATTR)
		return true;
	if (op->kind == FS_OP_READ)
		return answer_range(c, e, op, res);
	if (op->kind == FS_OP_READDIR && op->list.after <= INT64_MAX && (a = find_answer(e, WHOLE_LISTING)) != NULL) {
		whole_listing_answer((struct fs_str){a->bytes, a->data_len}, op, res);
		return true;
	}
	if (op->kind == FS_OP_SEEK && is_file_without_holes(&res->attr)) {
		res->value = (op->flags & FS_F_HOLE) != 0 ? res->attr.size : op->range.offset;
		return op->range.offset < res->attr.size || answer_error(res, -ENXIO);
	}
	if (op->kind == FS_OP_LISTXATTR && !e->inode.has_xattrs)
		return true;
	if (op->kind == FS_OP_GETXATTR && lacks_xattr(e, op->xattr.name))
		return answer_error(res, -ENODATA);
	a = find_answer(e, question_of(op));
	if (a == NULL || a->err != 0)
		return a != NULL && answer_error(res, a->err);
	res->value = a->value;
	res->data = a->bytes;
	res->data_len = a->data_len;
	return true;
}
