/* Grants and releases byte ranges among the processes of one mount. */
#include "range_table.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/mem.h"
#include "../../model/lock_ranges.h"

static void free_owner(struct range_table *t, struct range_owner *o)
{
	DL_DELETE(t->owners, o);
	buf_free(&o->shared);
	buf_free(&o->exclusive);
	free(o);
}

void range_table_clear(struct range_table *t)
{
	while (t->owners != NULL)
		free_owner(t, t->owners);
}

struct range_owner *range_table_find(const struct range_table *t, uint64_t owner)
{
	struct range_owner *o;

	DL_SEARCH_SCALAR(t->owners, o, id, owner);
	return o;
}

static size_t count_ranges(const struct range_owner *o)
{
	return (o->shared.len + o->exclusive.len) / LOCK_RANGE_BYTES;
}

size_t range_table_count(const struct range_table *t)
{
	size_t n = 0;

	for (const struct range_owner *o = t->owners; o != NULL; o = o->next)
		n += count_ranges(o);
	return n;
}

bool range_table_has_exclusive(const struct range_table *t)
{
	const struct range_owner *o = t->owners;

	while (o != NULL && o->exclusive.len == 0)
		o = o->next;
	return o != NULL;
}

static uint64_t end_of(const struct fs_op *op)
{
	return lock_range_end(op->lock.offset, op->lock.size);
}

static uint64_t size_of(uint64_t start, uint64_t end)
{
	return end == lock_range_end(0, 0) ? 0 : end - start;
}

static bool find_overlap(const struct buf *ranges, const struct fs_op *op, struct fs_lock *found)
{
	struct reader r = reader_of(ranges->data, ranges->len);
	uint64_t start, end;

	while (lock_ranges_next(&r, &start, &end)) {
		if (start < end_of(op) && op->lock.offset < end) {
			found->offset = start;
			found->size = size_of(start, end);
			return true;
		}
	}
	return false;
}

bool range_table_find_conflict(const struct range_table *t, const struct fs_op *op,
                               struct fs_lock *found)
{
	for (const struct range_owner *o = t->owners; o != NULL; o = o->next) {
		if (o->id == op->lock_owner)
			continue;
		*found = (struct fs_lock){.owner = o->id, .pid = o->pid, .flags = FS_F_LOCK_BYTES};
		if (find_overlap(&o->exclusive, op, found))
			return true;
		found->flags |= FS_F_LOCK_SHARED;
		if ((op->flags & FS_F_LOCK_SHARED) == 0 && find_overlap(&o->shared, op, found))
			return true;
	}
	return false;
}

struct range_owner *range_table_lock(struct range_table *t, const struct fs_op *op, uint64_t now_ms)
{
	const bool is_shared = (op->flags & FS_F_LOCK_SHARED) != 0;
	struct range_owner *o = range_table_find(t, op->lock_owner);

	if (o == NULL) {
		o = mem_zalloc(sizeof(*o));
		o->id = op->lock_owner;
		o->since_ms = now_ms;
		DL_APPEND(t->owners, o);
	}
	o->pid = op->lock.pid;
	lock_ranges_remove(is_shared ? &o->exclusive : &o->shared, op->lock.offset, end_of(op));
	lock_ranges_add(is_shared ? &o->shared : &o->exclusive, op->lock.offset, end_of(op));
	return o;
}

size_t range_table_unlock(struct range_table *t, const struct fs_op *op)
{
	struct range_owner *o = range_table_find(t, op->lock_owner);
	size_t n;

	if (o == NULL)
		return 0;
	lock_ranges_remove(&o->shared, op->lock.offset, end_of(op));
	lock_ranges_remove(&o->exclusive, op->lock.offset, end_of(op));
	n = count_ranges(o);
	if (n == 0)
		free_owner(t, o);
	return n;
}

static void each_range(const struct range_owner *o, const struct buf *ranges, struct fs_op lock,
                       range_table_fn each, void *ctx)
{
	struct reader r = reader_of(ranges->data, ranges->len);
	uint64_t end;

	while (lock_ranges_next(&r, &lock.lock.offset, &end)) {
		lock.lock.size = size_of(lock.lock.offset, end);
		each(ctx, &lock, &o->origin);
	}
}

void range_table_each(const struct range_table *t, const struct fs_op *like, range_table_fn each,
                      void *ctx)
{
	for (const struct range_owner *o = t->owners; o != NULL; o = o->next) {
		struct fs_op lock = *like;

		lock.lock_owner = o->id;
		lock.lock.pid = o->pid;
		each_range(o, &o->exclusive, lock, each, ctx);
		lock.flags |= FS_F_LOCK_SHARED;
		each_range(o, &o->shared, lock, each, ctx);
	}
}
