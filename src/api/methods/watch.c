/* Selects the events of a watch from the history, and writes them into a message. */
#include "watch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/mem.h"

/* A batch ends with the revision that reaches one of these limits. */
#define BATCH_BYTES  8192u
#define BATCH_EVENTS 4096u /* including the events of other keys */

#define FRAGMENT_BYTES   (3u << 19) /* as in etcd; a single event can be larger */
#define KEY_FIELDS_BYTES 100u       /* the JSON of a key without its path and value */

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

struct watch *watch_parse(struct body_message m, enum etcd_dialect dialect)
{
	struct fs_str key = body_bytes(m, 1, "key"), end = body_bytes(m, 2, "range_end");
	int64_t start = body_number(m, 3, "start_revision");
	struct watch *w;

	if (key.len == 0)
		key = FS_STR("\0"); /* the smallest key */
	w = mem_zalloc(sizeof(*w) + key.len + end.len);
	w->range.key = (struct fs_str){memcpy(w->bounds, key.p, key.len), key.len};
	w->range.end = (struct fs_str){memcpy(w->bounds + key.len, end.p, end.len), end.len};
	w->range.dialect = dialect;
	w->id = body_number(m, 7, "watch_id");
	w->prev_kv = body_flag(m, 6, "prev_kv");
	w->progress_notify = body_flag(m, 4, "progress_notify");
	w->fragment = body_flag(m, 8, "fragment");
	w->index = w->start = start > 0 ? (raft_index)start : 0;
	w->starts_negative = start < 0;
	parse_filters(w, body_list(m, 5, "filters"));
	return w;
}

void watch_begin(struct watch *w, struct store *s, struct fs_caller caller)
{
	const raft_index compacted = w->index != 0 ? store_history_compacted(s, caller) : 0;

	if (w->index == 0)
		w->index = store_applied(s).index + 1;
	else if (w->index < compacted)
		w->compacted = compacted;
}

size_t watch_bytes(const struct watch *w)
{
	return sizeof(*w) + w->range.key.len + w->range.end.len;
}

/* ---- rights ---- */

bool watch_is_permitted(const struct watch *w, const struct access_view *view)
{
	return view == NULL || access_level_of_key(view, etcd_path_of(w->range.key)) >= ACCESS_READ;
}

struct watch_source watch_source_for(struct store *s, struct fs_caller caller)
{
	return (struct watch_source){s, store_view_of(s, caller)};
}

/* ---- events ---- */

static enum history_sight sight_of(const struct watch *w, struct watch_source from,
                                   const struct history_event *e)
{
	if ((e->kind == HISTORY_PUT && w->no_put) || (e->kind == HISTORY_DELETE && w->no_delete))
		return HISTORY_UNRELATED;
	return store_history_sight(from.store, e, &w->range, from.view);
}

static bool wants_prev(const struct watch *w, const struct history_event *e)
{
	return w->prev_kv && e->prev.version != 0;
}

static bool is_incomplete(const struct watch *w, const struct history_event *e)
{
	return (e->kind == HISTORY_PUT && e->lacks_value) ||
	       (wants_prev(w, e) && e->lacks_prev_value);
}

static size_t key_bytes(const struct etcd_key *key)
{
	return KEY_FIELDS_BYTES + ((size_t)key->path.len + key->value.len) / 3 * 4;
}

static size_t event_bytes(const struct watch *w, const struct history_event *e)
{
	return key_bytes(&e->key) + (wants_prev(w, e) ? key_bytes(&e->prev) : 0);
}

bool watch_skip_to_history(struct watch *w, struct store *s, const struct access_view *view,
                           struct history_event *put)
{
	enum history_missed missed;
	bool wants_put;

	if (w->index >= store_history_start(s) || w->compacted != 0)
		return false;
	missed = store_history_missed(s, &w->range, view, w->index, put);
	wants_put = missed == HISTORY_MISSED_PUT && !w->no_put;
	if (missed == HISTORY_MISSED_UNKNOWN || (wants_put && is_incomplete(w, put)))
		return false;
	w->index = store_history_start(s);
	return wants_put;
}

struct watch_batch watch_next_batch(const struct watch *w, struct watch_source from)
{
	const struct store *s = from.store;
	struct watch_batch batch = {.end = w->index}; /* without the revision being examined */
	const raft_index start = MAX(store_history_start(s), w->compacted);
	uint64_t first = store_history_find(s, w->index);
	enum history_sight sight;
	struct history_event e;
	size_t bytes = 0;

	if (w->index < start)
		return (struct watch_batch){.end = start, .is_lost = true};
	for (uint64_t i = first; store_history_get(s, i, &e); i++) {
		if (e.key.mod_revision > batch.end) {
			batch = (struct watch_batch){.end = e.key.mod_revision, .bytes = bytes};
			if (bytes >= BATCH_BYTES || i - first >= BATCH_EVENTS)
				return batch;
		}
		sight = sight_of(w, from, &e);
		if (sight == HISTORY_UNRELATED || sight == HISTORY_HIDDEN)
			continue;
		if (sight == HISTORY_VISIBLE && !is_incomplete(w, &e))
			bytes += event_bytes(w, &e);
		else if (batch.end > w->index)
			return batch; /* first send the revisions whose events are complete */
		else
			return (struct watch_batch){.end = w->index + 1, .is_lost = true};
	}
	return (struct watch_batch){.end = store_applied(s).index + 1, .bytes = bytes};
}

void watch_emit_event(const struct watch *w, const struct history_event *e, struct emitter *out)
{
	const bool slash = emit_has_slash(&w->range, &e->key);
	const size_t event = emit_begin(out, 11, NULL);

	emit_enum(out, 1, "type", e->kind == HISTORY_DELETE, "DELETE");
	emit_key(out, 2, "kv", &e->key, slash);
	if (wants_prev(w, e))
		emit_key(out, 3, "prev_kv", &e->prev, slash);
	emit_end(out, event);
}

bool watch_emit_events(const struct watch *w, struct watch_source from, uint64_t *next,
                       raft_index end, struct emitter *out)
{
	struct history_event e;
	bool is_full = false;
	size_t bytes = 0;

	emit_begin_list(out, "events");
	for (; store_history_get(from.store, *next, &e) && e.key.mod_revision < end; ++*next) {
		if (sight_of(w, from, &e) != HISTORY_VISIBLE)
			continue;
		is_full = w->fragment && bytes > 0 && bytes + event_bytes(w, &e) > FRAGMENT_BYTES;
		if (is_full)
			break;
		bytes += event_bytes(w, &e);
		watch_emit_event(w, &e, out);
	}
	emit_end_list(out);
	return is_full;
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

/* Whether the range includes one of the changed paths if they have this spelling. */
static bool includes_change(const struct etcd_range *range, const struct watch_changes *changes,
                            enum etcd_spelling spelling)
{
	const struct fs_str first = etcd_path_of(range->key);
	const enum etcd_spelling first_is = etcd_spelling_of(range->key);
	size_t low = 0, high = changes->n_paths;

	while (low < high) { /* find the first path that is not before the range */
		size_t middle = (low + high) / 2;

		if (etcd_shown_cmp(changes->paths[middle], spelling, first, first_is) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low < changes->n_paths &&
	       etcd_range_shows(range, changes->paths[low], spelling) != ETCD_NO_KEY;
}

void watch_skip_if_unaffected(struct watch *w, const struct watch_changes *changes)
{
	if (w->index >= changes->begin && w->index < changes->end &&
	    !includes_change(&w->range, changes, ETCD_BARE) &&
	    !includes_change(&w->range, changes, ETCD_SLASH))
		w->index = changes->end;
}
