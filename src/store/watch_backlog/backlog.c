/* Keeps the latest events of keys in memory, and saves the newest ones in Z records.
 *
 * Large values are evicted separately. They and the events can each use the whole memory, but each
 * is sure of half of it. So a large file that changes often cannot evict all events. */
#include "backlog.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/fifo.h"
#include "../../base/mem.h"
#include "../../base/spares.h"
#include "../../base/sparse.h"
#include "../access.h"
#include "../inodes/zones.h"
#include "../records/backlog_digest.h"

/* The limits until store_history_enlarge(). */
#define SMALL_EVENTS_MAX 40000u
#define SMALL_BYTES_MAX  (8u << 20)

#define PART_BYTES 4096u /* of one record */
#define SHORT_BYTES_MAX 1024u /* a longer value is a struct shared_value */
#define GUESSES_MAX 5u
/* Save about this much, in whole log entries. After a crash, the log restores the events
 * since the last flush. After a clean stop there are only the saved ones. */
#define FLUSH_SAVES_BYTES (256u << 10)
#define STOP_SAVES_BYTES  (16u << 20)

/* An event's previous value is usually the new value of an earlier one, so they share it. The limits
 * count it for both. */
struct shared_value {
	uint32_t refs, len;
	char bytes[];
};

/* A struct history_event, encoded, because a node keeps many of them. */
struct event {
	raft_index index;
	/* The new and the previous value if they are not in `bytes`; large ones until they are evicted. */
	struct shared_value *values[2];
	uint32_t date_s; /* of the log entry; 0: not known, because the event was loaded */
	uint32_t len;
	uint8_t bytes[]; /* its numbers (base/sparse.h), then the path and the short values */
};

enum key_number {
	KEY_LEN,
	KEY_CREATED,
	KEY_MODIFIED,
	KEY_VERSION,
	KEY_LEASE,
	KEY_LACKS_VALUE,
	KEY_NUMBERS,
};

enum event_number {
	EVENT_KIND,
	EVENT_PATH_LEN,
	EVENT_KEY, /* the numbers of the key: enum key_number */
	EVENT_PREV = EVENT_KEY + KEY_NUMBERS,
	EVENT_SPELLING = EVENT_PREV + KEY_NUMBERS,
	EVENT_ZONE,
	EVENT_LAST_ZONE,
	EVENT_NUMBERS,
};

struct store_history {
	struct fifo memory;
	struct buf encoded;    /* the event that is being added */
	struct event **events; /* those from `first` to `end` exist */
	size_t first, end, cap;
	size_t first_large; /* no earlier event has a large value */
	struct summary summary;
	size_t summarized; /* the summary covers all earlier events */
	size_t bytes, large_bytes, bytes_max;
	raft_index start;
	uint32_t start_date_s; /* see struct store_history_reach */
	bool is_enlarged;
	/* The last log entry that may have moved a file, and the last one that did so before a change of
	 * the zones. Up to the latter, a path does not tell into which zone its file has come. */
	raft_index moved_at, rezoned_move_at;

	/* The history of a reader has only pointers to the events of `lender`. */
	struct store_history *lender;
	unsigned n_readers;
	raft_index lent_from; /* while there are readers, no event from here on is evicted */

	raft_index entry; /* the last log entry with large values, and their size */
	uint64_t entry_bytes;

	struct backlog_header saved;
	/* Part 1 contains the digest, which covers the header, so it is written again with each header. */
	struct buf first_part;
	struct backlog_digest later_parts;
	bool has_unsaved;
};

static bool is_large(uint64_t value_bytes)
{
	return value_bytes > STORE_INLINE_BYTES;
}

/* The array of pointers has up to two places for each event. */
static size_t event_bytes(const struct event *e)
{
	size_t bytes = sizeof(*e) + e->len + 2 * sizeof(struct event *);

	for (unsigned i = 0; i < 2; i++)
		if (e->values[i] != NULL && !is_large(e->values[i]->len))
			bytes += e->values[i]->len;
	return bytes;
}

static raft_index index_of(const struct store_history *h, size_t number)
{
	return h->events[number]->index;
}

/* ---- encoding ---- */

static void get_key_numbers(const struct etcd_key *key, bool lacks_value, uint64_t *v)
{
	v[KEY_LEN] = key->value.len;
	v[KEY_CREATED] = key->create_revision;
	v[KEY_MODIFIED] = key->mod_revision;
	v[KEY_VERSION] = key->version;
	v[KEY_LEASE] = key->lease;
	v[KEY_LACKS_VALUE] = lacks_value;
}

/* Each step waits for the memory. Most log entries have one event, so the first steps guess by that. */
static size_t find_event(const struct store_history *h, raft_index index)
{
	size_t low = h->first, high = h->end, guess = h->end - 1;

	for (unsigned step = 0; low < high; step++) {
		const size_t middle = step < GUESSES_MAX && guess >= low && guess < high
		                              ? guess
		                              : low + (high - low) / 2;
		const raft_index found = index_of(h, middle);

		if (found < index)
			low = middle + 1;
		else
			high = middle;
		guess = found == index ? middle - 1 : middle + (index - found);
	}
	return low;
}

/* The value of the first event with this index, if it equals `value`. */
static struct shared_value *find_equal_value(const struct store_history *h, raft_index index,
                                            struct fs_str value)
{
	const size_t number = find_event(h, index);
	struct shared_value *v = number < h->end ? h->events[number]->values[0] : NULL;

	return v != NULL && v->len == value.len && memcmp(v->bytes, value.p, v->len) == 0 ? v : NULL;
}

/* Append a short value to `b`. Returns a longer one instead. `since`: the log entry that has written
 * it; 0: the present one. */
static struct shared_value *encode_value(struct store_history *h, struct buf *b, struct fs_str value,
                                        raft_index since)
{
	struct shared_value *v;

	if (value.len <= SHORT_BYTES_MAX) {
		buf_put(b, value.p, value.len);
		return NULL;
	}
	h->large_bytes += is_large(value.len) ? value.len : 0;
	v = since != 0 ? find_equal_value(h, since, value) : NULL;
	if (v == NULL) {
		v = mem_alloc(sizeof(*v) + value.len);
		*v = (struct shared_value){.len = value.len};
		memcpy(v->bytes, value.p, value.len);
	}
	v->refs++;
	return v;
}

static struct event *encode_event(struct store_history *h, const struct history_event *e)
{
	uint64_t v[EVENT_NUMBERS] = {[EVENT_KIND] = e->kind,
	                             [EVENT_PATH_LEN] = e->key.path.len,
	                             [EVENT_SPELLING] = e->key.spelling,
	                             [EVENT_ZONE] = e->zone,
	                             [EVENT_LAST_ZONE] = e->last_zone};
	struct buf *b = &h->encoded;
	struct shared_value *value, *prev_value;
	struct event *copy;

	get_key_numbers(&e->key, e->lacks_value, v + EVENT_KEY);
	get_key_numbers(&e->prev, e->lacks_prev_value, v + EVENT_PREV);
	buf_clear(b);
	sparse_put(b, v, EVENT_NUMBERS);
	buf_put(b, e->key.path.p, e->key.path.len);
	value = encode_value(h, b, e->key.value, 0);
	prev_value = encode_value(h, b, e->prev.value, e->prev.mod_revision);
	copy = fifo_alloc(&h->memory, offsetof(struct event, bytes) + b->len);
	copy->index = e->key.mod_revision;
	copy->values[0] = value;
	copy->values[1] = prev_value;
	copy->len = (uint32_t)b->len;
	memcpy(copy->bytes, b->data, b->len);
	return copy;
}

/* Fill in a key, except for its path. Returns whether it lacks its value. */
static bool decode_key(struct reader *r, const uint64_t *v, const struct shared_value *shared,
                       struct etcd_key *key)
{
	const char *value = shared != NULL ? shared->bytes : NULL;

	if (v[KEY_LEN] <= SHORT_BYTES_MAX)
		value = (const char *)reader_bytes(r, v[KEY_LEN]);
	*key = (struct etcd_key){.value = {value, value != NULL ? (uint32_t)v[KEY_LEN] : 0},
	                         .create_revision = v[KEY_CREATED],
	                         .mod_revision = v[KEY_MODIFIED],
	                         .version = v[KEY_VERSION],
	                         .lease = v[KEY_LEASE]};
	return v[KEY_LACKS_VALUE] != 0 || value == NULL;
}

/* The strings of the result point into `from`. */
static struct history_event decode_event(const struct event *from)
{
	struct reader r = reader_of(from->bytes, from->len);
	uint64_t v[EVENT_NUMBERS];
	struct history_event e;
	const char *path;

	sparse_get(&r, v, EVENT_NUMBERS);
	path = (const char *)reader_bytes(&r, v[EVENT_PATH_LEN]);
	e.kind = (enum history_kind)v[EVENT_KIND];
	e.zone = v[EVENT_ZONE];
	e.last_zone = v[EVENT_LAST_ZONE];
	e.lacks_value = decode_key(&r, v + EVENT_KEY, from->values[0], &e.key);
	e.lacks_prev_value = decode_key(&r, v + EVENT_PREV, from->values[1], &e.prev);
	e.key.path = e.prev.path = (struct fs_str){path, (uint32_t)v[EVENT_PATH_LEN]};
	e.key.spelling = e.prev.spelling = (enum etcd_spelling)v[EVENT_SPELLING];
	return e;
}

/* ---- evicting ---- */

static void summarize_events(struct store_history *h, size_t end)
{
	for (; h->summarized < end; h->summarized++) {
		const struct history_event e = decode_event(h->events[h->summarized]);
		const raft_index index = e.key.mod_revision;

		if (index > h->summary.unknown)
			summary_add(
			        &h->summary, e.key.path, e.kind == HISTORY_GAP,
			        (struct summary_indexes){index, e.kind != HISTORY_PUT ? index : 0});
	}
}

static void release_value(struct shared_value **v)
{
	if (*v != NULL && --(*v)->refs == 0)
		spares_free(*v);
	*v = NULL;
}

static void evict_large_values(struct store_history *h)
{
	struct event *e = h->events[h->first_large++];

	for (unsigned i = 0; i < 2; i++) {
		if (e->values[i] == NULL || !is_large(e->values[i]->len))
			continue;
		h->large_bytes -= e->values[i]->len;
		release_value(&e->values[i]);
	}
}

static void evict_event(struct store_history *h)
{
	summarize_events(h, h->first + 1);
	if (h->first_large == h->first)
		evict_large_values(h);
	h->start = MAX(h->start, index_of(h, h->first) + 1);
	h->start_date_s = MAX(h->start_date_s, h->events[h->first]->date_s);
	h->bytes -= event_bytes(h->events[h->first]);
	for (unsigned i = 0; i < 2; i++)
		release_value(&h->events[h->first]->values[i]);
	h->first++;
	fifo_free_oldest(&h->memory);
}

static bool may_evict(const struct store_history *h, size_t number)
{
	return number < h->end && (h->n_readers == 0 || index_of(h, number) < h->lent_from);
}

static bool is_over_limits(const struct store_history *h)
{
	return h->bytes + h->large_bytes > h->bytes_max ||
	       (!h->is_enlarged &&
	        (h->bytes > SMALL_BYTES_MAX || h->end - h->first > SMALL_EVENTS_MAX));
}

static void evict_over_limits(struct store_history *h)
{
	while (is_over_limits(h)) {
		/* Watches have had no chance to send the newest entry, so all older events go first. */
		const raft_index newest = index_of(h, h->end - 1);
		const bool has_mostly_large =
		        h->large_bytes > 0 &&
		        (index_of(h, h->first) == newest ||
		         (h->large_bytes > h->bytes && index_of(h, h->first_large) != newest));

		if (!may_evict(h, has_mostly_large ? h->first_large : h->first))
			break;
		if (has_mostly_large)
			evict_large_values(h);
		else
			evict_event(h);
	}
	if (h->first <= h->end / 2)
		return;
	h->end -= h->first;
	h->first_large -= h->first;
	h->summarized -= h->first;
	memmove(h->events, h->events + h->first, h->end * sizeof(*h->events));
	h->first = 0;
}

static void evict_forgotten(struct store_history *h)
{
	while (may_evict(h, h->first) && index_of(h, h->first) < h->start)
		evict_event(h);
}

void store_history_forget(struct store *s, raft_index upto)
{
	s->backlog->start = MAX(s->backlog->start, upto + 1);
	s->backlog->has_unsaved = true;
	summary_forget(&s->backlog->summary, upto);
	evict_forgotten(s->backlog);
}

void store_backlog_free(struct store *s)
{
	struct store_history *h = s->backlog;

	if (h == NULL)
		return;
	if (h->lender != NULL) {
		h->lender->n_readers--;
		evict_forgotten(h->lender);
		evict_over_limits(h->lender);
	}
	h->summarized = h->end;
	while (h->lender == NULL && h->first < h->end)
		evict_event(h);
	free(h->summary.at);
	buf_free(&h->encoded);
	buf_free(&h->first_part);
	free(h->events);
	free(h);
	s->backlog = NULL;
}

/* ---- adding ---- */

void store_history_enlarge(struct store *s)
{
	if (s->backlog != NULL)
		s->backlog->is_enlarged = true;
}

bool store_backlog_wants(struct store *s, uint64_t value_bytes)
{
	struct store_history *h = s->backlog;

	if (s->trial || !is_large(value_bytes))
		return !s->trial;
	if (!h->is_enlarged || value_bytes > ETCD_VALUE_BYTES_MAX)
		return false;
	h->entry_bytes = (h->entry == s->pos.index ? h->entry_bytes : 0) + value_bytes;
	h->entry = s->pos.index;
	return h->entry_bytes <= h->bytes_max;
}

void store_backlog_add(struct store *s, const struct history_event *e)
{
	struct store_history *h = s->backlog;

	if (s->trial)
		return;
	h->events = mem_grow(h->events, &h->cap, h->end + 1, sizeof(*h->events));
	h->events[h->end] = encode_event(h, e);
	h->events[h->end]->date_s = (uint32_t)(s->now_ns / 1000000000);
	if (h->start_date_s == 0)
		h->start_date_s = h->events[h->end]->date_s;
	h->bytes += event_bytes(h->events[h->end++]);
	h->has_unsaved = true;
	evict_over_limits(h);
}

/* After a rename or a link, a file may be in a zone that is closed to a client. If the access rules change afterwards,
 * the events from before the move can therefore count as compacted for that client. A restart of the node counts as
 * such a move. */
void store_history_note_move(struct store *s)
{
	s->backlog->moved_at = s->pos.index;
}

void store_history_note_new_zones(struct store *s)
{
	s->backlog->rezoned_move_at = s->backlog->moved_at;
}

/* ---- reading ---- */

raft_index store_history_start(const struct store *s)
{
	return s->backlog->start;
}

uint64_t store_history_find(const struct store *s, raft_index index)
{
	return find_event(s->backlog, index);
}

bool store_history_get(const struct store *s, uint64_t number, struct history_event *e)
{
	if (number < s->backlog->first || number >= s->backlog->end)
		return false;
	*e = decode_event(s->backlog->events[number]);
	return true;
}

const struct summary *store_backlog_summary(struct store *s)
{
	summarize_events(s->backlog, store_history_find(s, s->backlog->start));
	return &s->backlog->summary;
}

/* A gap in a closed directory matters only if a part of that directory has become a readable zone
 * since then. */
static bool may_see_gap(const struct store *s, const struct etcd_key *gap,
                        const struct access_view *view)
{
	const struct access_table *t = store_access_table(s);
	const struct fs_str top = {gap->path.p, gap->path.len > 0 ? gap->path.len - 1 : 0};

	if (access_level_of_path(view, top) >= ACCESS_READ)
		return true;
	for (const struct access_dir *dir = t->dirs; dir < t->dirs + t->n_dirs; dir++)
		if (dir->zone > gap->version && access_path_is_below(dir->path, top) &&
		    access_level_of_dir(view, dir) >= ACCESS_READ)
			return true;
	return false;
}

/* The present rules of a path do not suffice, because the directory that had the path may have been
 * renamed or removed. So the event also needs the right that a read of the past needs, unless its zone
 * exists and nothing has moved since. */
enum history_sight store_history_sight(const struct store *s, const struct history_event *e,
                                       const struct etcd_range *range,
                                       const struct access_view *view)
{
	const struct access_inode file = {0, e->zone, true, e->last_zone};

	if (e->kind == HISTORY_GAP)
		return etcd_range_overlaps(range, e->key.path) && may_see_gap(s, &e->key, view)
		               ? HISTORY_MISSING
		               : HISTORY_UNRELATED;
	if (etcd_range_shows(range, e->key.path, e->key.spelling) == ETCD_NO_KEY ||
	    access_level_of_key(view, e->key.path) < ACCESS_READ)
		return HISTORY_UNRELATED;
	if (view == NULL ||
	    (e->key.mod_revision > s->backlog->rezoned_move_at &&
	     access_find_zone(store_access_table(s), e->zone) != NULL) ||
	    access_level_of_inode(view, &file) >= ACCESS_READ)
		return HISTORY_VISIBLE;
	return access_closed_zone_has_left(view, e->zone, e->key.path) ? HISTORY_HIDDEN
	                                                               : HISTORY_MISSING;
}

struct store_history_reach store_history_reach(const struct store *s)
{
	const struct store_history *h = s->backlog;

	return (struct store_history_reach){h->start, h->start_date_s, h->bytes + h->large_bytes};
}

void store_backlog_lend(struct store *s, struct store *reader, raft_index from)
{
	struct store_history *h = s->backlog;
	const raft_index start = MAX(from, h->start);
	const size_t first = store_history_find(s, start), n = h->end - first;

	reader->backlog = mem_zalloc(sizeof(*h));
	reader->backlog->lender = h;
	reader->backlog->start = start;
	reader->backlog->end = n;
	reader->backlog->rezoned_move_at = h->rezoned_move_at;
	if (n > 0)
		reader->backlog->events = mem_dup(h->events + first, n * sizeof(*h->events));
	h->lent_from = h->n_readers++ == 0 ? start : MIN(h->lent_from, start);
}

/* ---- saving and loading ---- */

/* The zones take the place of the previous key's path, which earlier releases ignore. */
static void put_event(struct buf *b, struct history_event e, struct buf *zones)
{
	buf_clear(zones);
	buf_put_u64(zones, e.zone);
	buf_put_u64(zones, e.last_zone);
	e.prev.path = fs_str_of_buf(zones);
	buf_put_u8(b, (uint8_t)e.kind);
	buf_put_u8(b, e.lacks_value);
	buf_put_u8(b, e.lacks_prev_value);
	etcd_key_put(b, &e.key);
	etcd_key_put(b, &e.prev);
}

static bool get_event(struct reader *r, struct history_event *e)
{
	e->kind = (enum history_kind)reader_u8(r);
	e->lacks_value = reader_u8(r) != 0;
	e->lacks_prev_value = reader_u8(r) != 0;
	return etcd_key_next(r, &e->key) && etcd_key_next(r, &e->prev) && e->kind >= HISTORY_PUT &&
	       e->kind <= HISTORY_GAP && e->key.spelling <= ETCD_NO_KEY;
}

/* An earlier release has saved the path twice. Such an event counts as older than all zones. */
static void get_zones(const struct store *s, struct history_event *e)
{
	struct reader r = reader_of(e->prev.path.p, e->prev.path.len);
	const bool has_zones = fs_str_cmp(e->prev.path, e->key.path) != 0;

	e->zone = has_zones ? reader_u64(&r) : store_zone_of_key(s, e->key.path);
	e->last_zone = has_zones ? reader_u64(&r) : 0;
}

/* The summary is saved as events before the saved start, which earlier releases never use. */
static void put_summary(struct buf *b, struct store_history *h)
{
	const raft_index last = h->saved.start - 1;
	const struct summary *sum = &h->summary;

	summary_shrink(&h->summary);
	put_event(b,
	          (struct history_event){HISTORY_PUT, .key.mod_revision = MIN(sum->unknown, last)},
	          &h->encoded);
	for (size_t i = 0; i < sum->n; i++) {
		const struct summary_entry *e = &sum->at[i];
		const struct etcd_key key = {{e->path, e->len},
		                             .create_revision = MIN(e->last.deleted, last),
		                             .mod_revision = MIN(e->last.changed, last)};

		put_event(b,
		          (struct history_event){e->is_prefix ? HISTORY_GAP : HISTORY_DELETE,
		                                 .key = key},
		          &h->encoded);
	}
}

static void load_summary_entry(struct summary *sum, const struct history_event *e)
{
	if (e->kind == HISTORY_PUT)
		sum->unknown = e->key.mod_revision;
	else
		summary_add(sum, e->key.path, e->kind == HISTORY_GAP,
		            (struct summary_indexes){e->key.mod_revision, e->key.create_revision});
}

/* Choose the log index at which the saved history starts, so that the events from there up to event
 * `end` (exclusive) take about `bytes_max` at most. */
static raft_index choose_saved_start(const struct store_history *h, size_t end, size_t bytes_max)
{
	raft_index last = 0; /* the entry that has reached the limit */
	size_t bytes = 0;

	while (end-- > h->first && index_of(h, end) >= MAX(h->start, last)) {
		const struct history_event e = decode_event(h->events[end]);

		bytes += sizeof(e) + e.key.path.len + e.key.value.len + e.prev.value.len;
		if (bytes >= bytes_max)
			last = index_of(h, end);
		if (bytes >= bytes_max + STOP_SAVES_BYTES)
			return last + 1;
	}
	return MAX(h->start, last);
}

/* These records are not part of the store's digest, so they go directly to the engine. The part is added to `d`. */
static void write_part(struct store *s, uint64_t part, struct engine_bytes value, struct backlog_digest *d)
{
	const struct record_key k = record_key(RECORD_HISTORY, 0, part);

	engine_put(s->e, record_key_bytes(&k), value);
	backlog_digest_add(d, record_key_bytes(&k), value);
}

static void delete_part(struct store *s, uint64_t part)
{
	const struct record_key k = record_key(RECORD_HISTORY, 0, part);

	engine_del(s->e, record_key_bytes(&k));
}

/* Events from before a scrub may have destroyed values. They stay in memory for a moment, so that
 * running watches still get them, but they must not reach the disk again. */
static bool saves_scrubbed_events(const struct store *s)
{
	const raft_index scrub = s->settings.scrub_index;

	return scrub != 0 && scrub <= s->committed.index &&
	       (s->backlog->saved.start <= scrub || s->backlog->summary.unknown < scrub);
}

static void save_events(struct store *s, struct store_history *h, size_t bytes_max)
{
	size_t end = store_history_find(s, s->committed.index + 1);
	uint64_t parts = 1;
	SCOPED(buf_free) struct buf b = {0};

	h->saved.start = choose_saved_start(h, end, bytes_max);
	if (saves_scrubbed_events(s)) {
		h->saved.start = MAX(h->saved.start, s->settings.scrub_index + 1);
		summary_forget(&h->summary, s->settings.scrub_index);
	}
	summarize_events(h, store_history_find(s, h->saved.start));
	put_summary(&b, h);
	for (size_t i = store_history_find(s, h->saved.start); i < end; i++)
		put_event(&b, decode_event(h->events[i]), &h->encoded);
	buf_clear(&h->first_part);
	buf_put(&h->first_part, b.data, MIN(b.len, PART_BYTES));
	h->later_parts = (struct backlog_digest){0};
	for (size_t at = PART_BYTES; at < b.len; at += PART_BYTES)
		write_part(s, ++parts, (struct engine_bytes){b.data + at, MIN(b.len - at, PART_BYTES)},
		           &h->later_parts);
	while (h->saved.parts > parts)
		delete_part(s, h->saved.parts--);
	h->saved.parts = parts;
	h->has_unsaved = false;
}

void store_backlog_save(struct store *s, bool is_stopping)
{
	struct store_history *h = s->backlog;
	const bool saves_more = is_stopping && h->is_enlarged && h->saved.start > h->start;
	struct backlog_digest digest;

	if (s->opts.read_only || (h->saved.applied == s->committed.index && !saves_more))
		return;
	if (h->has_unsaved || saves_more || saves_scrubbed_events(s))
		save_events(s, h,
		            is_stopping && h->is_enlarged ? STOP_SAVES_BYTES : FLUSH_SAVES_BYTES);
	h->saved.applied = s->committed.index;
	h->saved.is_enlarged = h->is_enlarged;
	buf_clear(&s->rec);
	record_put_numbers(&s->rec, &h->saved, sizeof(h->saved));
	digest = h->later_parts;
	write_part(s, 0, (struct engine_bytes){s->rec.data, s->rec.len}, &digest);
	backlog_digest_store(digest, &h->first_part);
	write_part(s, 1, (struct engine_bytes){h->first_part.data, h->first_part.len}, &digest);
	engine_commit(s->e);
}

struct loaded_parts {
	struct buf bytes;
	struct backlog_digest digest;
};

static const char *load_part(struct store *s, const struct store_walk *w, void *ctx)
{
	struct loaded_parts *loaded = ctx;

	backlog_digest_add(&loaded->digest, w->key_bytes, w->value);
	if (w->key.second == 0)
		return record_get_numbers(w->value, &s->backlog->saved, sizeof(s->backlog->saved));
	buf_put(&loaded->bytes, w->value.p, w->value.len);
	return NULL;
}

static int load_events(struct store *s, const struct buf *bytes)
{
	struct reader r = reader_of(bytes->data, bytes->len);
	struct history_event e;

	s->backlog->start = s->backlog->saved.start;
	s->backlog->summary.unknown =
	        s->backlog->start - 1; /* if an earlier release has saved them */
	while (reader_left(&r) > 0) {
		if (!get_event(&r, &e))
			return store_fail(s, RFS_ECORRUPT,
			                  "the saved history of key changes is damaged");
		if (e.key.mod_revision < s->backlog->saved.start) {
			load_summary_entry(&s->backlog->summary, &e);
			continue;
		}
		get_zones(s, &e);
		store_backlog_add(s, &e);
	}
	return 0;
}

int store_backlog_load(struct store *s)
{
	const struct record_key prefix = record_prefix_of(RECORD_HISTORY, 0);
	struct store_history *h = s->backlog = mem_zalloc(sizeof(*h));
	struct loaded_parts loaded = {0};
	int rc = store_each_record(s, &prefix, load_part, &loaded);
	const char *bad = backlog_digest_compare(&loaded.digest);

	h->start = s->m.applied.index + 1;
	h->summary.unknown = s->m.applied.index;
	h->bytes_max = s->opts.events_bytes != 0 ? s->opts.events_bytes : STORE_EVENTS_BYTES;
	h->is_enlarged = h->saved.is_enlarged != 0;
	h->has_unsaved = true;
	h->moved_at = h->rezoned_move_at = s->m.applied.index;
	if (rc == 0 && bad != NULL)
		rc = store_fail(s, RFS_ECORRUPT, "%s", bad);
	if (rc == 0 && h->saved.start != 0 && h->saved.applied == s->m.applied.index)
		rc = load_events(s, &loaded.bytes);
	buf_free(&loaded.bytes);
	return rc;
}
