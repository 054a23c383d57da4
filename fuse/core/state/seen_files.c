/* Remembers the newest state in which the mount has seen each file and each name. */
#include "seen_files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"
#include "../../../src/model/object.h"

/* ---- the table ---- */

static struct seen_file *find_entry(const struct seen_files *t, uint64_t object)
{
	struct seen_file *e;

	HASH_FIND(hh, t->by_object, &object, sizeof(object), e);
	return e;
}

const struct seen_file *seen_files_find(const struct seen_files *t, uint64_t object)
{
	return find_entry(t, object);
}

uint64_t seen_files_version(const struct seen_files *t, uint64_t object)
{
	const struct seen_file *e = find_entry(t, object);

	return e != NULL ? e->version : t->evicted[object % SEEN_EVICTED_SLOTS];
}

static void note_evicted(uint64_t evicted[SEEN_EVICTED_SLOTS], const struct seen_file *e)
{
	uint64_t *slot = &evicted[e->object % SEEN_EVICTED_SLOTS];

	*slot = max_u64(*slot, e->version);
}

/* Returns the entry of `object`, whose version is now at least `version`. */
static struct seen_file *update_entry(struct seen_files *t, uint64_t object, uint64_t version)
{
	struct seen_file *e = find_entry(t, object), *oldest = t->by_object;

	if (e != NULL && e->version >= version)
		return e;
	if (e != NULL) {
		HASH_DEL(t->by_object, e);
	} else if (HASH_COUNT(t->by_object) < SEEN_FILES_MAX) {
		e = mem_zalloc(sizeof(*e));
	} else {
		note_evicted(t->evicted, oldest);
		HASH_DEL(t->by_object, oldest);
		e = memset(oldest, 0, sizeof(*e));
	}
	e->object = object;
	e->version = version;
	HASH_ADD(hh, t->by_object, object, sizeof(e->object), e);
	return e;
}

void seen_files_clear(struct seen_files *t)
{
	struct seen_file *e = t->by_object, *next;

	HASH_CLEAR(hh, t->by_object);
	for (; e != NULL; e = next) {
		next = e->hh.next;
		free(e);
	}
	memset(t->evicted, 0, sizeof(t->evicted));
}

/* ---- results ---- */

/* An entry for such a stale result would hide the newer version that was evicted. */
static bool is_older_than_evicted(const struct seen_files *t, uint64_t object, uint64_t index)
{
	return find_entry(t, object) == NULL && index < seen_files_version(t, object);
}

static void note_attributes(struct seen_files *t, const struct fs_result *res)
{
	const uint64_t object = object_of_inode(res->attr.ino);
	struct seen_file *e;

	if (is_older_than_evicted(t, object, max_u64(res->index, res->attr.version)))
		return;
	e = update_entry(t, object, res->attr.version);
	if (e->has_attr && res->attr.version < e->attr.version)
		return;
	e->attr = res->attr;
	e->has_attr = true;
	e->index = max_u64(e->index, res->index);
}

/* `ino` is 0 if the name is absent. */
static void note_name(struct seen_files *t, uint64_t object, uint64_t ino, uint64_t version,
                      uint64_t index)
{
	struct seen_file *e;

	if (is_older_than_evicted(t, object, index))
		return;
	e = update_entry(t, object, version);
	if (index < e->index)
		return;
	e->index = index;
	e->has_attr = true;
	e->attr.ino = ino;
}

static void note_listing(struct seen_files *t, uint64_t ino, uint64_t index)
{
	struct seen_file *e = find_entry(t, object_of_inode(ino));

	if (e != NULL)
		e->listed_version = max_u64(e->listed_version, min_u64(e->version, index));
}

void seen_files_note(struct seen_files *t, const struct fs_op *op, const struct fs_result *res)
{
	const uint64_t found = res->err == 0 ? res->attr.ino : 0;

	if (op->kind == FS_OP_LOOKUP && (res->err == 0 || res->err == -ENOENT))
		note_name(t, object_of_name(op->entry.parent, op->entry.name), found,
		          found != 0 ? res->attr.version : 0, res->index);
	if (res->err == 0 && res->has_attr)
		note_attributes(t, res);
	if (res->err == 0 && op->kind == FS_OP_READDIR)
		note_listing(t, op->ino, res->index);
}

/* ---- a handover ---- */

static bool is_known_name(const struct seen_file *e)
{
	return e->has_attr && e->attr.ino != 0 && e->object != object_of_inode(e->attr.ino);
}

static void save_names(const struct seen_files *t, struct buf *out)
{
	for (const struct seen_file *e = t->by_object; e != NULL; e = e->hh.next) {
		if (!is_known_name(e))
			continue;
		buf_put_varint(out, e->attr.ino);
		buf_put_varint(out, e->object);
		buf_put_varint(out, e->version);
		buf_put_varint(out, e->index);
	}
	buf_put_varint(out, 0);
}

static void load_names(struct seen_files *t, struct reader *in)
{
	uint64_t ino;

	while (reader_left(in) > 0 && (ino = reader_varint(in)) != 0) {
		const uint64_t object = reader_varint(in), version = reader_varint(in);
		struct seen_file *e = update_entry(t, object, version);

		e->index = reader_varint(in);
		e->has_attr = true;
		e->attr.ino = ino;
	}
}

void seen_files_save(const struct seen_files *t, struct buf *out)
{
	uint64_t *evicted = mem_dup(t->evicted, sizeof(t->evicted));
	size_t n = SEEN_EVICTED_SLOTS;

	for (const struct seen_file *e = t->by_object; e != NULL; e = e->hh.next)
		note_evicted(evicted, e);
	while (n > 0 && evicted[n - 1] == 0)
		n--;
	buf_put_varint(out, n);
	for (size_t i = 0; i < n; i++)
		buf_put_varint(out, evicted[i]);
	free(evicted);
	save_names(t, out);
}

void seen_files_load(struct seen_files *t, struct reader *in)
{
	const uint64_t n = reader_varint(in);

	for (size_t i = 0; i < min_u64(n, SEEN_EVICTED_SLOTS); i++)
		t->evicted[i] = reader_varint(in);
	load_names(t, in);
}
