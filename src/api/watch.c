/* Selects the events of a watch from the history, and converts them to JSON. */
#include "watch.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "emit.h"

/* A batch ends with the revision that reaches one of these limits. */
#define BATCH_BYTES  8192u
#define BATCH_EVENTS 4096u /* including the events of other keys */

#define KEY_FIELDS_BYTES 100u /* the JSON of a key without its path and value */

/* ---- the request ---- */

static void parse_filters(struct watch *w, struct body_list filters)
{
	enum { NOPUT, NODELETE };
	static const struct body_enum types = {"WatchCreateRequest_FilterType",
	                                       {"NOPUT", "NODELETE"}};
	unsigned filter;

	while (body_next_enum(&filters, &types, &filter)) {
		w->no_put |= filter == NOPUT;
		w->no_delete |= filter == NODELETE;
	}
}

struct watch *watch_parse(struct body_message m, raft_index now)
{
	struct fs_str key = body_bytes(m, 1, "key"), end = body_bytes(m, 2, "range_end");
	int64_t start = body_number(m, 3, "start_revision");
	struct watch *w;

	if (key.len == 0)
		key = FS_STR("\0"); /* the smallest key */
	w = mem_zalloc(sizeof(*w) + key.len + end.len);
	w->range.key = (struct fs_str){memcpy(w->bounds, key.p, key.len), key.len};
	w->range.end = (struct fs_str){memcpy(w->bounds + key.len, end.p, end.len), end.len};
	w->id = body_number(m, 7, "watch_id");
	w->prev_kv = body_flag(m, 6, "prev_kv");
	w->progress_notify = body_flag(m, 4, "progress_notify");
	w->index = start > 0 ? (raft_index)start : now + 1;
	parse_filters(w, body_list(m, 5, "filters"));
	return w;
}

size_t watch_bytes(const struct watch *w)
{
	return sizeof(*w) + w->range.key.len + w->range.end.len;
}

/* ---- rights ---- */

static bool may_read(const struct access_view *view, struct fs_str path)
{
	return view == NULL || access_level_of_path(view, path) >= ACCESS_READ;
}

bool watch_is_permitted(const struct watch *w, const struct access_view *view)
{
	return may_read(view, w->range.key);
}

struct watch_source watch_source_for(struct store *s, struct fs_caller caller)
{
	return (struct watch_source){s, store_view_of(s, caller)};
}

/* ---- events ---- */

static bool wants_event(const struct watch *w, struct watch_source from,
                        const struct history_event *e)
{
	if ((e->kind == HISTORY_PUT && w->no_put) || (e->kind == HISTORY_DELETE && w->no_delete))
		return false;
	return store_history_concerns(from.store, e, &w->range, from.view);
}

static bool wants_prev(const struct watch *w, const struct history_event *e)
{
	return w->prev_kv && e->prev.version != 0;
}

static bool is_incomplete(const struct watch *w, const struct history_event *e)
{
	return e->kind == HISTORY_GAP || (e->kind == HISTORY_PUT && e->lacks_value) ||
	       (wants_prev(w, e) && e->lacks_prev_value);
}

static size_t key_bytes(const struct etcd_key *key)
{
	return KEY_FIELDS_BYTES + ((size_t)key->path.len + key->value.len) / 3 * 4;
}

struct watch_batch watch_next_batch(const struct watch *w, struct watch_source from)
{
	const struct store *s = from.store;
	struct watch_batch batch = {.end = w->index}; /* without the revision being examined */
	uint64_t first = store_history_find(s, w->index);
	struct history_event e;
	size_t bytes = 0;

	if (w->index < store_history_start(s))
		return (struct watch_batch){.end = store_history_start(s), .is_lost = true};
	for (uint64_t i = first; store_history_get(s, i, &e); i++) {
		if (e.key.mod_revision > batch.end) {
			batch = (struct watch_batch){.end = e.key.mod_revision, .bytes = bytes};
			if (bytes >= BATCH_BYTES || i - first >= BATCH_EVENTS)
				return batch;
		}
		if (!wants_event(w, from, &e))
			continue;
		if (is_incomplete(w, &e) && batch.end > w->index)
			return batch; /* first send the revisions whose events are complete */
		if (is_incomplete(w, &e))
			return (struct watch_batch){.end = w->index + 1, .is_lost = true};
		bytes += key_bytes(&e.key) + (wants_prev(w, &e) ? key_bytes(&e.prev) : 0);
	}
	return (struct watch_batch){.end = store_applied(s).index + 1, .bytes = bytes};
}

void watch_emit_events(const struct watch *w, struct watch_source from, raft_index end,
                       struct emitter *out)
{
	bool slash = etcd_range_has_slash(&w->range);
	uint64_t i = store_history_find(from.store, w->index);
	struct history_event e;

	emit_begin_list(out, "events");
	while (store_history_get(from.store, i++, &e) && e.key.mod_revision < end) {
		size_t event;

		if (!wants_event(w, from, &e))
			continue;
		event = emit_begin(out, 11, NULL);
		emit_enum(out, 1, "type", e.kind == HISTORY_DELETE, "DELETE");
		emit_key(out, 2, "kv", &e.key, slash);
		if (wants_prev(w, &e))
			emit_key(out, 3, "prev_kv", &e.prev, slash);
		emit_end(out, event);
	}
	emit_end_list(out);
}

bool watch_can_start_at(struct watch_source from, const struct etcd_range *range, raft_index index)
{
	const struct watch w = {.range = *range, .prev_kv = true, .index = index};

	return !watch_next_batch(&w, from).is_lost;
}

/* ---- skipping the changes of other keys ---- */

static int compare_paths(const void *a, const void *b)
{
	return fs_str_cmp(*(const struct fs_str *)a, *(const struct fs_str *)b);
}

void watch_collect_changes(struct watch_changes *changes, const struct store *s, raft_index begin)
{
	struct history_event e;

	changes->begin = changes->end = begin;
	changes->n_paths = 0;
	if (begin < store_history_start(s))
		return;
	for (uint64_t i = store_history_find(s, begin); store_history_get(s, i, &e); i++) {
		if (e.kind == HISTORY_GAP || changes->n_paths == WATCH_CHANGES_MAX)
			return;
		changes->paths[changes->n_paths++] = e.key.path;
	}
	qsort(changes->paths, changes->n_paths, sizeof(changes->paths[0]), compare_paths);
	changes->end = store_applied(s).index + 1;
}

void watch_skip_if_unaffected(struct watch *w, const struct watch_changes *changes)
{
	size_t low = 0, high = changes->n_paths;

	if (w->index < changes->begin || w->index >= changes->end)
		return;
	while (low < high) { /* find the first path that is not before the range */
		size_t middle = (low + high) / 2;

		if (fs_str_cmp(changes->paths[middle], etcd_path_of(w->range.key)) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	if (low == changes->n_paths || !etcd_range_includes(&w->range, changes->paths[low]))
		w->index = changes->end;
}
