/* Tracks which old file contents the history is allowed to discard when it is too large. From protocol version 5 on,
 * the leader lists them in a PAST_DROP entry.
 *
 * Before version 5, the store chooses them itself. It counts how many bytes each job (terminal or script) has added to
 * the history, and calls that the job's *load* (struct record_load). This file reads the loads from the store, and
 * applies the same rules to them. */
#include <string.h>
#include <sys/param.h>
#include "../../src/base/units.h"
#include "../../src/store/records/steady.h"
#include "watch_past.h"

#define NAME_BYTES_LEAST (32ull << 20)

static bool is_within(uint64_t then_ns, uint64_t span_s, uint64_t now_ns)
{
	return then_ns != 0 && then_ns <= now_ns && now_ns - then_ns < span_s * NS_PER_S;
}

static bool may_grow(const struct record_load *l, uint64_t now_ns)
{
	return is_within(MAX(l->grown_ns, l->changed_ns), 2, now_ns) ||
	       (l->removes != 0 && is_within(l->grown_ns, 30, now_ns));
}

/* Returns by how many bytes the history may exceed its size limit before protocol version 5. The store allows this
 * excess so that it can keep the files that a large job (terminal or script) has replaced. */
static uint64_t spared_bytes(const struct past_watch *w, const struct record_load *loads)
{
	const uint64_t limit = w->bytes_max, now_ns = store_timer_ns(w->sim->newest);
	uint64_t growing = 0, names = 0;

	for (const struct record_load *l = loads; l < loads + RECORD_LOADS; l++)
		if (l->large_for >= limit)
			names += l->bytes - l->sheddable_bytes;
		else if (l->bytes >= limit / 16 && may_grow(l, now_ns))
			growing += l->bytes;
	return MIN(growing, limit / 4 * 3) +
	       (names >= limit / 16 ? MIN(names, MAX(limit, NAME_BYTES_LEAST)) : 0);
}

bool watch_loads_is_too_large(const struct past_watch *w)
{
	const uint64_t spared = spared_bytes(w, w->sim->newest->past.loads);

	return w->status.bytes > w->bytes_max &&
	       !(w->status.bytes <= w->bytes_max + spared && EXCUSED(HISTORY_OF_OLD_PROTOCOL));
}

bool watch_loads_was_full(const struct past_watch *w, const struct past_status *before)
{
	uint64_t most = w->bytes_max + w->bytes_max / 4 + spared_bytes(w, w->loads);

	if (watch_past_has_point_policy(w))
		return false;
	for (const struct record_load *l = w->loads; l < w->loads + RECORD_LOADS; l++)
		if (l->large_for >= w->bytes_max)
			most += l->sheddable_bytes;
	return before->bytes > most;
}

static void note_emptied(struct past_watch *w, const struct fs_op *op)
{
	struct reader r = reader_of(op->past.images, op->past.images_len);

	if (reader_left(&r) > 0 && !(w->was_too_large && EXCUSED(HISTORY_OVER_ITS_LIMIT)) &&
	    !(watch_past_may_lack_room(w) && EXCUSED(HISTORY_WITHOUT_SPACE)))
		sim_fail(w->sim, "contents are removed, although the limits allow them to stay");
	while (reader_left(&r) > 0) {
		const struct past_cursor at = past_cursor_get(&r);
		/* Extract the inode or content number. store_journal_key() puts the kind of the record into the lowest
		 * three bits. */
		const uint64_t number = at.first >> 3;
		raft_index *emptied_at = tree_find_inode(&w->entries[at.point].tree, number) != NULL
		                                 ? &w->inodes[number].emptied_at
		                                 : &w->emptied_at;

		*emptied_at = MAX(*emptied_at, at.point);
	}
}

void watch_loads_applied(struct past_watch *w, const struct store_cmd *cmd)
{
	const struct record_load *now = w->sim->newest->past.loads;

	if (cmd != NULL && cmd->op->kind == FS_OP_PAST_DROP)
		note_emptied(w, cmd->op);
	w->was_too_large |= w->status.bytes > MIN(w->bytes_max, watch_past_disk_limit_bytes(w));
	if (watch_past_has_point_policy(w))
		return;
	if (cmd != NULL)
		w->entries[w->n_entries - 1].ino = cmd->op->ino;
	for (size_t k = 0; cmd != NULL && cmd->op->kind == FS_OP_PAST_DROP && k < RECORD_LOADS;
	     k++) {
		const struct record_load *l = &now[k];

		if (l->has_lost == 0 || l->large_for < w->bytes_max ||
		    l->sheddable_bytes >= w->loads[k].sheddable_bytes)
			continue;
		for (size_t i = l->id; i < w->n_entries; i++)
			w->entries[i].may_be_shed |= w->entries[i].job == l->job;
	}
	memcpy(w->loads, now, sizeof(w->loads));
}

static bool is_snapshot(const struct store *store, uint64_t point)
{
	struct store_point p;

	for (size_t i = 0; store_get_point(store, i, &p); i++)
		if (p.index == point)
			return p.has_name;
	return false;
}

/* The history saves a chunk of a file only when a log entry overwrites or frees it. That can be any entry after
 * `point`, even one after the file was removed. So check for all these entries whether the history may have discarded
 * what they saved. */
bool watch_loads_may_lack(const struct past_watch *w, const struct store *store, uint64_t point,
                          uint64_t ino)
{
	if (MAX(w->emptied_at, w->inodes[ino].emptied_at) >= point)
		return !is_snapshot(store, point);
	for (raft_index i = point + 1; i <= store_applied(store).index; i++) {
		const struct copied_file *old = tree_find_inode(&w->entries[i - 1].tree, ino),
		                         *now = tree_find_inode(&w->entries[i].tree, ino);

		if (w->entries[i].may_be_shed &&
		    (old == NULL ? w->entries[i].ino == ino
		                 : now == NULL || now->attr.version != old->attr.version))
			return !is_snapshot(store, point);
	}
	return false;
}
