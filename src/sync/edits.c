#include "edits.h"

#include <string.h>
#include <xxhash.h>
#include "../base/minmax.h"
#include "../model/writers.h"

/* A burst lasts at most this many times --quiet-time, by default ten minutes. A spool can make progress for ever. */
#define BURST_QUIET_TIMES_MAX 1200u
/* After the last progress, the agent waits at most this long for a program to close a file that it has written. */
#define OPEN_MS_MAX   60000u
#define OPEN_PAUSE_MS 250u
/* The longest wait of sync_edits_suspect(). It delays --once and --prepare, so it ignores a long --quiet-time. */
#define SUSPECT_MS_MAX 500u

/* What a burst has done to a name. A copy may remove all old files, then write new ones, and then rename them to the
 * old names. Each weight exceeds the sum of the lower ones, so each of these passes makes progress. */
enum stage { UNTOUCHED, REMOVED, WRITTEN, RENAMED, STAGES };
enum action { ACTION_WRITE, ACTION_REMOVE, ACTION_RENAME_FROM, ACTION_RENAME_TO };

static const uint8_t weights[STAGES] = {0, 1, 2, 4};
/* A written name that vanishes was temporary, and counts no longer. Otherwise, a list that is replaced through random
 * temporary names would make progress. A second rename does make progress, as in `rsync --delay-updates`. */
static const uint8_t next_stages[][STAGES] = {
        [ACTION_WRITE] = {WRITTEN, WRITTEN, WRITTEN, RENAMED},
        [ACTION_REMOVE] = {REMOVED, REMOVED, UNTOUCHED, UNTOUCHED},
        [ACTION_RENAME_FROM] = {REMOVED, REMOVED, UNTOUCHED, WRITTEN},
        [ACTION_RENAME_TO] = {RENAMED, RENAMED, RENAMED, RENAMED},
};

/* Whether a recently written file is open. Of several files, the highest value counts. */
enum openness {
	FILES_CLOSED,
	FILE_REOPENED, /* it was opened after the last progress, like a list that is written again */
	FILE_FILLING,  /* it has been open since the last progress, like a large file in a copy */
};

/* ---- events ---- */

static bool is_in_version(const struct sync_edits *d, const struct wire_event *e,
                          struct fs_str path)
{
	const char *top = path.p;
	struct fs_str name = {0};

	while (fs_path_next(&path, &name))
		if ((size_t)(name.p - top) > strlen(d->s->key) &&
		    fs_str_cmp(name, FS_STR(SYNC_GIT)) == 0)
			return false;
	return name.len > 0 && (S_ISDIR(e->mode) || !sync_ignores_name(name));
}

static void advance_name(struct sync_burst *b, struct fs_str path, enum action action)
{
	uint8_t *stage = &b->stages[XXH3_64bits(path.p, path.len) % SYNC_NAMES];

	b->sum -= weights[*stage];
	*stage = next_stages[action][*stage];
	b->sum += weights[*stage];
}

/* The pause that ends the burst. A copy that has taken long may stall for longer than --quiet-time. Each stall halves
 * the limit, so that a loop of copies is still read in one of its pauses. */
static uint64_t choose_quiet_ms(const struct sync_edits *d)
{
	const struct sync_burst *b = &d->burst;
	const uint64_t limit_ms = SYNC_QUIET_TIMES_MAX * d->s->quiet_ms >> b->stalls;

	return max_u64(min_u64((b->progress_ms - b->first_ms) / 4, limit_ms), d->s->quiet_ms);
}

/* What follows a stall may be a second copy of the same files, so all names count as new again. */
static void note_stall(struct sync_burst *b)
{
	memset(b->stages, 0, sizeof(b->stages));
	b->sum = b->sum_max = 0;
	b->stalls++;
}

static void begin_burst(struct sync_edits *d, uint64_t index, uint64_t wait_ms)
{
	struct sync_burst *b = &d->burst;
	const uint64_t now_ms = sync_now_ms(d->s);

	d->is_restless &= now_ms <= b->last_ms + choose_quiet_ms(d);
	d->are_pending = true;
	d->due_ms = now_ms + wait_ms;
	memset(b, 0, sizeof(*b));
	b->first_ms = b->progress_ms = now_ms;
	b->first_index = index;
}

bool sync_edits_note(struct sync_edits *d, const struct wire_event *e)
{
	struct sync_burst *b = &d->burst;
	const uint64_t now_ms = sync_now_ms(d->s), pause_ms = now_ms - b->last_ms;

	if (!is_in_version(d, e, e->path) && !is_in_version(d, e, e->old_path))
		return false;
	if (!d->are_pending)
		begin_burst(d, e->index, d->s->quiet_ms);
	else if (pause_ms > d->s->quiet_ms && pause_ms <= choose_quiet_ms(d))
		note_stall(b);
	b->last_ms = now_ms;
	b->writes[e->ino % SYNC_WRITES] =
	        (struct sync_write){e->kind != STORE_CHANGE_REMOVE ? e->session : 0, e->ino};
	if (fs_str_cmp(e->path, fs_str_of(d->s->key)) == 0)
		b->order_ino = e->ino;
	if (e->kind == STORE_CHANGE_RENAME) {
		advance_name(b, e->old_path, ACTION_RENAME_FROM);
		advance_name(b, e->path, ACTION_RENAME_TO);
	} else {
		advance_name(b, e->path,
		             e->kind == STORE_CHANGE_REMOVE ? ACTION_REMOVE : ACTION_WRITE);
	}
	if (b->sum > b->sum_max) {
		b->sum_max = b->sum;
		b->progress_ms = b->last_ms;
		b->progress_index = e->index;
		b->was_filling = false;
	}
	return true;
}

void sync_edits_suspect(struct sync_edits *d, uint64_t index)
{
	if (!d->are_pending)
		begin_burst(d, index, min_u64(d->s->quiet_ms, SUSPECT_MS_MAX));
}

/* ---- queries to the leader ---- */

/* An outage pauses a copy too. So a file counts as open while no leader responds, and while a new leader still waits
 * for the report of its mount. */
static enum openness find_open_file(struct sync_edits *d)
{
	struct sync_burst *b = &d->burst;
	enum openness found = FILES_CLOSED;
	SCOPED(buf_free) struct buf pairs = {0};
	struct reader answers = {0};
	struct fs_op op = {.kind = FS_OP_IN_USE};
	int rc = 0;

	buf_put_u8(&pairs, WRITERS_QUESTION);
	for (size_t i = 0; i < SYNC_WRITES; i++) {
		if (b->writes[i].session == 0)
			continue;
		buf_put_u64(&pairs, b->writes[i].session);
		buf_put_u64(&pairs, b->writes[i].ino);
	}
	op.linger.inos = pairs.data;
	op.linger.inos_len = (uint32_t)pairs.len;
	if (pairs.len > 1)
		rc = cluster_ask_data(d->s->cluster, &op, &answers);
	while (reader_left(&answers) >= WRITERS_ANSWER_BYTES) {
		const uint8_t state = reader_u8(&answers);
		const uint64_t closed_index = reader_u64(&answers);

		if (state == WRITER_CLOSED || closed_index == WRITERS_ALL_CHANGES)
			continue;
		if (closed_index <= b->progress_index)
			found = FILE_FILLING;
		else if (found == FILES_CLOSED)
			found = FILE_REOPENED;
		/* Writing a large file in the middle of a copy is progress. A log was opened before the burst. */
		if (b->first_index <= closed_index && closed_index <= b->progress_index)
			b->progress_ms = b->last_ms;
	}
	return sync_is_outage(rc) ? FILE_FILLING : found;
}

/* Whether a user has run `raftctl rollout urgent` during this burst. */
static bool is_urgent(struct sync_edits *d)
{
	const uint64_t ino = d->burst.order_ino;
	struct sync_order order;

	if (ino == 0)
		return false;
	d->burst.order_ino = 0;
	if (sync_is_outage(sync_tree_get_order(d->s->cluster, ino, &order)))
		d->burst.order_ino = ino;
	return order.kind == SYNC_URGENT && order.index > d->burst.first_index;
}

/* ---- waiting ---- */

static bool await_changes(struct sync_edits *d)
{
	const struct sync_burst *b = &d->burst;
	const uint64_t now_ms = sync_now_ms(d->s), quiet_ms = d->s->quiet_ms;
	const uint64_t limit_ms = min_u64(b->progress_ms + SYNC_QUIET_TIMES_MAX * quiet_ms,
	                                  b->first_ms + BURST_QUIET_TIMES_MAX * quiet_ms);
	const uint64_t end_ms = min_u64(b->last_ms + choose_quiet_ms(d), limit_ms);

	if (b->last_ms == 0 || now_ms >= end_ms)
		return false;
	d->due_ms = min_u64(end_ms, now_ms + quiet_ms);
	if (b->progress_ms > b->first_ms + SYNC_QUIET_TIMES_MAX * quiet_ms)
		sync_set_message(
		        d->awaited,
		        "files are still being written; 'raftctl rollout urgent' ends the wait");
	return true;
}

static bool await_open_file(struct sync_edits *d)
{
	struct sync_burst *b = &d->burst;
	const uint64_t end_ms =
	        min_u64(b->progress_ms, b->first_ms + BURST_QUIET_TIMES_MAX * d->s->quiet_ms) +
	        OPEN_MS_MAX;
	const bool was_filling = b->was_filling;
	enum openness found;

	if (sync_now_ms(d->s) >= end_ms)
		return false;
	found = find_open_file(d);
	b->was_filling = found == FILE_FILLING;
	if (found == FILES_CLOSED) {
		/* After a large file, a copy needs time to begin the next one. */
		d->due_ms = sync_now_ms(d->s) + choose_quiet_ms(d);
		return was_filling;
	}
	d->due_ms = sync_now_ms(d->s) + OPEN_PAUSE_MS;
	sync_set_message(d->awaited, "a file is still open for writing");
	return true;
}

void sync_edits_review(struct sync_edits *d)
{
	const bool is_forced = d->awaited[0] != '\0' && is_urgent(d);

	/* More events can arrive while await_open_file() queries the leader. */
	if (!is_forced && (await_changes(d) || await_open_file(d) || await_changes(d)))
		return;
	d->is_restless =
	        is_forced ||
	        sync_now_ms(d->s) >= d->burst.first_ms + SYNC_QUIET_TIMES_MAX * d->s->quiet_ms;
	d->are_pending = false;
	d->awaited[0] = '\0';
}

bool sync_edits_are_finished(const struct sync_edits *d)
{
	return !d->are_pending || d->is_restless;
}
