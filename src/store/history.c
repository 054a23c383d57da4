/* Keeps the latest events of keys in memory, and saves the newest ones in Z records.
 *
 * Large values have their own limit, so that a large file that changes often evicts only other
 * large values, and no events. */
#include "keys.h"

#include <stdlib.h>
#include <string.h>
#include "../base/fifo.h"
#include "../base/mem.h"

#define EVENT_BYTES_MAX (8u << 20)
#define LARGE_BYTES_MAX (16u << 20)
#define ENTRY_BYTES_MAX (4u << 20)   /* large values of one log entry */
#define SAVED_BYTES     (256u << 10) /* save about this much, but always whole log entries */
#define PART_BYTES      4096u        /* of one record */

struct event {
	struct history_event e; /* each large value is a separate allocation */
	char text[];            /* the path and the small values */
};

/* The header of the saved history. It is stored in the database as the record of type Z with
 * number 0. The Z records with the numbers 1 to `parts` contain the events. */
struct saved {
	uint64_t start, applied; /* first and last log index whose events are saved */
	uint64_t parts;
	uint64_t keeps_large;
};

struct store_history {
	struct fifo memory;
	struct event **events; /* those from `first` to `end` exist */
	size_t first, end, cap;
	size_t first_large; /* no earlier event has a large value */
	size_t bytes, large_bytes;
	raft_index start;
	bool keeps_large;

	raft_index entry; /* the last log entry with large values, and their size */
	uint64_t entry_bytes;

	struct saved saved;
	bool has_unsaved;
};

static bool is_large(uint64_t value_bytes)
{
	return value_bytes > STORE_INLINE_BYTES;
}

static size_t event_bytes(const struct history_event *e)
{
	return sizeof(struct event) + e->key.path.len +
	       (is_large(e->key.value.len) ? 0 : e->key.value.len) +
	       (is_large(e->prev.value.len) ? 0 : e->prev.value.len);
}

static raft_index index_of(const struct store_history *h, size_t number)
{
	return h->events[number]->e.key.mod_revision;
}

/* ---- evicting ---- */

static void evict_value(struct store_history *h, struct fs_str *value, bool *lacks)
{
	if (!is_large(value->len))
		return;
	h->large_bytes -= value->len;
	free((void *)value->p);
	*value = (struct fs_str){0};
	*lacks = true;
}

static void evict_large_values(struct store_history *h)
{
	struct history_event *e = &h->events[h->first_large++]->e;

	evict_value(h, &e->key.value, &e->lacks_value);
	evict_value(h, &e->prev.value, &e->lacks_prev_value);
}

static void evict_event(struct store_history *h)
{
	if (h->first_large == h->first)
		evict_large_values(h);
	h->start = index_of(h, h->first) + 1;
	h->bytes -= event_bytes(&h->events[h->first]->e);
	h->first++;
	fifo_free_oldest(&h->memory);
}

static void evict_over_limits(struct store_history *h)
{
	while (h->bytes > EVENT_BYTES_MAX)
		evict_event(h);
	while (h->large_bytes > LARGE_BYTES_MAX)
		evict_large_values(h);
	if (h->first <= h->end / 2)
		return;
	h->end -= h->first;
	h->first_large -= h->first;
	memmove(h->events, h->events + h->first, h->end * sizeof(*h->events));
	h->first = 0;
}

void store_history_free(struct store *s)
{
	struct store_history *h = s->history;

	if (h == NULL)
		return;
	while (h->first < h->end)
		evict_event(h);
	free(h->events);
	free(h);
}

/* ---- adding ---- */

void store_history_keep_large_values(struct store *s)
{
	if (s->history != NULL)
		s->history->keeps_large = true;
}

bool store_history_wants(struct store *s, uint64_t value_bytes)
{
	struct store_history *h = s->history;

	if (s->trial || !is_large(value_bytes))
		return !s->trial;
	if (!h->keeps_large || value_bytes > FS_WRITE_BYTES_MAX)
		return false;
	h->entry_bytes = (h->entry == s->pos.index ? h->entry_bytes : 0) + value_bytes;
	h->entry = s->pos.index;
	return h->entry_bytes <= ENTRY_BYTES_MAX;
}

/* Let `text` point to a copy of its bytes. A large text is copied to the heap, a small one to
 * `room`. Returns the first unused byte of `room`. */
static char *copy_text(struct store_history *h, struct fs_str *text, char *room)
{
	if (is_large(text->len)) {
		h->large_bytes += text->len;
		text->p = mem_dup(text->p, text->len);
		return room;
	}
	text->p = text->len > 0 ? memcpy(room, text->p, text->len) : room;
	return room + text->len;
}

void store_history_add(struct store *s, const struct history_event *e)
{
	struct store_history *h = s->history;
	struct event *copy;
	char *room;

	if (s->trial)
		return;
	copy = fifo_alloc(&h->memory, event_bytes(e));
	copy->e = *e;
	room = copy_text(h, &copy->e.key.path, copy->text);
	room = copy_text(h, &copy->e.key.value, room);
	(void)copy_text(h, &copy->e.prev.value, room);
	copy->e.prev.path = copy->e.key.path;
	h->events = mem_grow(h->events, &h->cap, h->end + 1, sizeof(*h->events));
	h->events[h->end++] = copy;
	h->bytes += event_bytes(e);
	h->has_unsaved = true;
	evict_over_limits(h);
}

/* ---- reading ---- */

raft_index store_history_start(const struct store *s)
{
	return s->history->start;
}

uint64_t store_history_find(const struct store *s, raft_index index)
{
	size_t low = s->history->first, high = s->history->end;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (index_of(s->history, middle) < index)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

bool store_history_get(const struct store *s, uint64_t number, struct history_event *e)
{
	if (number < s->history->first || number >= s->history->end)
		return false;
	*e = s->history->events[number]->e;
	return true;
}

/* ---- saving and loading ---- */

static void put_event(struct buf *b, const struct history_event *e)
{
	buf_put_u8(b, (uint8_t)e->kind);
	buf_put_u8(b, e->lacks_value);
	buf_put_u8(b, e->lacks_prev_value);
	etcd_key_put(b, &e->key);
	etcd_key_put(b, &e->prev);
}

static bool get_event(struct reader *r, struct history_event *e)
{
	e->kind = (enum history_kind)reader_u8(r);
	e->lacks_value = reader_u8(r) != 0;
	e->lacks_prev_value = reader_u8(r) != 0;
	return etcd_key_next(r, &e->key) && etcd_key_next(r, &e->prev) && e->kind >= HISTORY_PUT &&
	       e->kind <= HISTORY_GAP && e->key.path.len <= FS_PATH_BYTES_MAX;
}

/* Choose the log index at which the saved history starts, so that the events from there up to event
 * `end` (exclusive) take about SAVED_BYTES at most. */
static raft_index choose_saved_start(const struct store_history *h, size_t end)
{
	size_t bytes = 0;

	while (end-- > h->first && index_of(h, end) > h->start) {
		const struct history_event *e = &h->events[end]->e;

		bytes += sizeof(*e) + e->key.path.len + e->key.value.len + e->prev.value.len;
		if (bytes >= SAVED_BYTES)
			return index_of(h, end);
	}
	return h->start;
}

/* These records are not part of the digest, so they go directly to the engine. */
static void write_part(struct store *s, uint64_t part, const uint8_t *p, size_t len)
{
	const struct record_key k = record_key(RECORD_HISTORY, 0, part);

	if (len > 0)
		engine_put(s->e, record_key_bytes(&k), (struct engine_bytes){p, len});
	else
		engine_del(s->e, record_key_bytes(&k));
}

static void save_events(struct store *s, struct store_history *h)
{
	size_t end = store_history_find(s, s->committed.index + 1);
	uint64_t parts = 0;
	struct buf b = {0};

	h->saved.start = choose_saved_start(h, end);
	for (size_t i = store_history_find(s, h->saved.start); i < end; i++)
		put_event(&b, &h->events[i]->e);
	for (size_t at = 0; at < b.len; at += PART_BYTES)
		write_part(s, ++parts, b.data + at,
		           b.len - at < PART_BYTES ? b.len - at : PART_BYTES);
	while (h->saved.parts > parts)
		write_part(s, h->saved.parts--, NULL, 0);
	h->saved.parts = parts;
	h->has_unsaved = false;
	buf_free(&b);
}

void store_history_save(struct store *s)
{
	struct store_history *h = s->history;

	if (h->saved.applied == s->committed.index || s->opts.read_only)
		return;
	if (h->has_unsaved)
		save_events(s, h);
	h->saved.applied = s->committed.index;
	h->saved.keeps_large = h->keeps_large;
	buf_clear(&s->rec);
	record_put_numbers(&s->rec, &h->saved, sizeof(h->saved));
	write_part(s, 0, s->rec.data, s->rec.len);
	engine_commit(s->e);
}

static const char *load_part(struct store *s, const struct store_walk *w, void *bytes)
{
	if (w->key.second == 0)
		return record_get_numbers(w->value, &s->history->saved, sizeof(struct saved));
	buf_put(bytes, w->value.p, w->value.len);
	return NULL;
}

static int load_events(struct store *s, const struct buf *bytes)
{
	struct reader r = reader_of(bytes->data, bytes->len);
	struct history_event e;

	s->history->start = s->history->saved.start;
	while (reader_left(&r) > 0) {
		if (!get_event(&r, &e))
			return store_fail(s, RFS_ECORRUPT,
			                  "the saved history of key changes is damaged");
		store_history_add(s, &e);
	}
	return 0;
}

int store_history_load(struct store *s)
{
	const struct record_key prefix = record_prefix(RECORD_HISTORY);
	struct store_history *h = s->history = mem_zalloc(sizeof(*h));
	struct buf bytes = {0};
	int rc = store_each_record(s, &prefix, load_part, &bytes);

	h->start = s->m.applied.index + 1;
	h->keeps_large = h->saved.keeps_large != 0;
	h->has_unsaved = true;
	if (rc == 0 && h->saved.parts != (bytes.len + PART_BYTES - 1) / PART_BYTES)
		rc = store_fail(s, RFS_ECORRUPT, "the saved history of key changes is incomplete");
	if (rc == 0 && h->saved.start != 0 && h->saved.applied == s->m.applied.index)
		rc = load_events(s, &bytes);
	buf_free(&bytes);
	return rc;
}
