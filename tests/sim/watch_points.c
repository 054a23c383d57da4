/* Checks after each log entry that the history has made and dropped the right points (moments at which it keeps the
 * tree). The age of a point is judged by the simulator's true time, and not by any node's clock. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../src/base/mem.h"
#include "../../src/base/units.h"
#include "watch.h"
#include "watch_past.h"

#define MINUTE_NS (60 * NS_PER_S)
/* Old names and attributes may exceed the history's limit by that limit, or by this much (docs/internals/past.md). */
#define NAMES_BYTES_LEAST (32ull << 20)
#define TRIMMING_US       3000000u
/* A change may wait this long in the leader before it is appended to the log. */
#define WAIT_S 3u
/* The leader rate-limits new history points with a leaky bucket for each file and directory. A bucket's level is
 * measured in the seconds that it needs to drain. One change adds at most CHANGE_COST_S, and the bucket is full at
 * PLACE_CAPACITY_S. */
#define CHANGE_COST_S    160u
#define PLACE_CAPACITY_S 8192u

uint64_t watch_points_hash(const struct store *store)
{
	struct store_point p;
	uint64_t hash = 0;

	for (size_t i = 0; store_get_point(store, i, &p); i++) {
		const uint64_t fields[] = {p.index, p.kind,     p.steady_ns, p.until_steady_ns,
		                           p.bytes, p.has_name, p.is_dropped};

		for (size_t k = 0; k < sizeof(fields) / sizeof(fields[0]); k++)
			hash = hash * 1099511628211u + fields[k];
	}
	return hash;
}

/* Returns the history's newest point before the log index `index`, or a point with index 0 if there is none. The result
 * can be the present tree (PAST_PENDING), which the history has not kept yet. */
static struct past_point read_point_before(const struct past_watch *w, uint64_t index)
{
	const struct fs_result res =
	        tree_read(w->sim, w->sim->newest,
	                  &(struct fs_op){FS_OP_PAST_LIST, .past = {.to = index, .count = 1}});
	struct reader r = reader_of(res.data, res.data_len);
	struct past_point p = {0};
	struct past_status st;

	return past_status_next(&r, &st) && past_point_next(&r, &p) ? p : (struct past_point){0};
}

/* Returns the log index of the first change of files after `point`: there the tree of that point stops being current.
 * Returns the newest index if nothing has changed since. */
static raft_index find_end(const struct past_watch *w, uint64_t point)
{
	raft_index end = point + 1;

	while (end < w->n_entries - 1 && !w->entries[end].is_in_history)
		end++;
	return end;
}

/* ---- checking that changes get their points in the history ---- */

enum difference { NO_DIFFERENCE, BY_PROGRAMS, BY_ANYONE };

/* Whether any file of the tree `a` is missing or different in `b`. Files whose history is off are ignored. The result
 * is BY_PROGRAMS if one of the differing files belongs to a session or has a time to live, because only programs write
 * such files. For other differences it is BY_ANYONE. */
static enum difference find_difference(const struct tree_copy *a, const struct tree_copy *b)
{
	enum difference found = NO_DIFFERENCE;

	for (const struct copied_file *f = a->files; a->files != b->files && f < a->files + a->n;
	     f++) {
		const struct copied_file *g = tree_find_name(b, f);

		if (f->mode == PAST_OFF ||
		    (g != NULL && (g->mode == PAST_OFF || copied_is_same(f, g))))
			continue;
		if (f->attr.owner != 0 || f->attr.ttl_s != 0)
			return BY_PROGRAMS;
		found = BY_ANYONE;
	}
	return found;
}

/* Whether `cmd` must get its own point in the history, because changes are as rare as a person's edits. That is so if
 * no file has changed for two seconds. */
static bool is_at_human_pace(const struct past_watch *w, const struct store_cmd *cmd)
{
	return cmd != NULL && cmd->session != 0 && w->last_change.index != 0 &&
	       cmd->time_ns > w->last_change.date_ns + 2 * NS_PER_S &&
	       cmd->steady_ns > w->last_change.steady_ns + 2 * NS_PER_S;
}

static bool may_be_rate_limited(const struct past_watch *w, const struct store_cmd *cmd)
{
	return w->paid_ns >= cmd->steady_ns + PLACE_CAPACITY_S / 2 * NS_PER_S;
}

void watch_points_note_cost(struct past_watch *w, const struct store_cmd *cmd)
{
	w->paid_ns = MAX(w->paid_ns, store_steady_ns(w->sim->newest)) +
	             (cmd->session != 0 ? CHANGE_COST_S * NS_PER_S : 0);
}

static void check_change(struct past_watch *w, const struct store_cmd *cmd, enum difference how)
{
	const raft_index index = w->n_entries - 1;
	const struct past_point after = read_point_before(w, index + 1),
	                        before = read_point_before(w, index);
	const bool has_lasted = w->last_change.index != 0 && cmd != NULL &&
	                        cmd->steady_ns > w->last_change.steady_ns + MINUTE_NS;

	if (after.stamp.index != index || before.until_index != find_end(w, before.stamp.index))
		sim_fail(w->sim, "entry %llu changes files, but the history does not say so",
		         ull(index));
	if (after.kind == PAST_CHANGE && before.until_index != index)
		sim_fail(w->sim, "entry %llu has a point after it, but none before it", ull(index));
	if (has_lasted && before.until_index != index)
		sim_fail(w->sim,
		         "entry %llu ends a tree that has lasted a minute, but has no point",
		         ull(index));
	if (is_at_human_pace(w, cmd) && after.kind != PAST_CHANGE &&
	    !((how == BY_PROGRAMS || may_be_rate_limited(w, cmd)) &&
	      EXCUSED(HISTORY_SAMPLES_BUSY_FILES)))
		sim_fail(w->sim, "entry %llu is a change at human pace, but has no point",
		         ull(index));
	if (cmd != NULL &&
	    ((cmd->origin.point_policy.keep == PAST_KEEP_CHANGE && after.kind != PAST_CHANGE) ||
	     (cmd->origin.point_policy.keep == PAST_KEEP_TREE && before.until_index != index)))
		sim_fail(w->sim, "entry %llu lacks a point that the leader has asked for",
		         ull(index));
	watch_past_saved(w, before.stamp.index);
}

static void follow_changes(struct past_watch *w, const struct store_cmd *cmd)
{
	const raft_index index = w->n_entries - 1;
	const struct tree_copy *before = &w->entries[index - 1].tree,
	                       *now = &w->entries[index].tree;
	const enum difference gone = find_difference(before, now),
	                      come = find_difference(now, before);
	const struct past_point newest = read_point_before(w, index + 1);

	if (gone != NO_DIFFERENCE || come != NO_DIFFERENCE)
		check_change(w, cmd,
		             gone == BY_PROGRAMS || come == BY_PROGRAMS ? BY_PROGRAMS : BY_ANYONE);
	if (newest.stamp.index != index)
		return;
	w->entries[index].is_in_history = true;
	w->last_change.index = index;
	w->last_change.date_ns = (uint64_t)newest.stamp.date_ns;
	w->last_change.steady_ns = store_steady_ns(w->sim->newest);
}

/* ---- snapshots: points with a name ---- */

static size_t find_name(const struct past_watch *w, struct fs_str text)
{
	size_t i = 0;

	while (i < PAST_NAMES_MAX - 1 && fs_str_cmp(fs_str_of(w->names[i].text), text) != 0)
		i++;
	return i;
}

static void remove_name(struct past_watch *w, size_t i)
{
	const uint64_t point = w->names[i].point;

	memset(&w->names[i], 0, sizeof(w->names[i]));
	for (size_t k = 0; k < PAST_NAMES_MAX; k++)
		if (w->names[k].point == point)
			return;
	w->entries[point].whole_until = w->n_entries - 1;
}

static void follow_names(struct past_watch *w, const struct fs_op *op, const struct fs_result *res)
{
	const size_t i = find_name(w, op->kind == FS_OP_PAST_NAME ? FS_STR("") : op->past.name);

	if (op->kind == FS_OP_PAST_UNNAME)
		remove_name(w, i);
	if (op->kind != FS_OP_PAST_NAME)
		return;
	memcpy(w->names[i].text, op->past.name.p, op->past.name.len);
	w->names[i].point = res->value;
	if (store_version(w->sim->newest) >= FS_VERSION_2_0) {
		w->entries[res->value].whole_from = w->n_entries - 1;
		w->entries[res->value].whole_until = 0;
	}
	if (read_point_before(w, PAST_NOW).stamp.index != res->value)
		sim_fail(w->sim, "point %llu gets a name, but is not the present tree",
		         ull(res->value));
}

static void check_names(struct past_watch *w)
{
	for (size_t i = 0; i < PAST_NAMES_MAX; i++) {
		struct fs_op op;
		struct fs_result res;

		if (w->names[i].point == 0)
			continue;
		op = (struct fs_op){FS_OP_PAST_FIND,
		                    .past = {fs_str_of(w->names[i].text), .by = PAST_BY_NAME}};
		res = tree_read(w->sim, w->sim->newest, &op);
		if (w->mode == PAST_OFF ? res.err != -ENOENT
		                        : res.err != 0 || res.value != w->names[i].point)
			sim_fail(w->sim, "the name of point %llu gives point %llu and the error %d",
			         ull(w->names[i].point), ull(res.value), res.err);
		if (w->mode == PAST_OFF)
			remove_name(w, i);
	}
}

/* ---- checking which points the leader drops from the history ---- */

/* Estimate the simulated time at which the leader accepted the change of entry `index`. Returns the earlier of two
 * estimates.
 *
 * The first is the time at which the leader appended the entry. It can be days too late, because the simulator may skip
 * time between accepting and appending. The second starts from the oldest entry that was accepted less than a second
 * before this one. It is the time at which that entry was appended, plus the interval between the two acceptances. */
static uint64_t find_accepted_us(const struct past_watch *w, raft_index index)
{
	const uint64_t accepted_ns = w->entries[index].accepted_ns;
	raft_index first = index;

	while (first > 1 && accepted_ns != 0 &&
	       accepted_ns - w->entries[first - 1].accepted_ns < NS_PER_S)
		first--;
	return MIN(w->sim->watch->committed[index]->appended_us,
	           w->sim->watch->committed[first]->appended_us +
	                   (accepted_ns - w->entries[first].accepted_ns) / 1000);
}

/* A node's clock may run 10% too fast. */
bool watch_points_may_be_older(const struct past_watch *w, raft_index index, uint64_t age_s)
{
	const uint64_t us = sim_true_us(w->sim) - find_accepted_us(w, index);

	return (sim_true_us(w->sim) - w->sim->watch->committed[index]->appended_us) / 1000000 >=
	               age_s ||
	       ((us + us / 10) / 1000000 + WAIT_S >= age_s && EXCUSED(AGE_OF_POINT_IS_ESTIMATED));
}

static void check_dropped(const struct past_watch *w, size_t i)
{
	const struct watched_point *old = &w->points[i];

	w->sim->totals.dropped++;
	if (w->mode == PAST_OFF ||
	    watch_points_may_be_older(w, find_end(w, old->p.index), old->keep_s) ||
	    (old->is_excess && EXCUSED(HISTORY_OVER_ITS_LIMIT)) ||
	    (watch_past_may_lack_room(w) && EXCUSED(HISTORY_WITHOUT_SPACE)))
		return;
	sim_fail(w->sim, "point %llu is dropped, although the limits allow it to stay",
	         ull(old->p.index));
}

static bool add_contents(void *watch, const struct store_listed *image)
{
	struct past_watch *w = watch;

	w->removable_bytes += image->has_contents && image->bytes >= 512 ? image->bytes : 0;
	return true;
}

/* The size of the history without the users' snapshots, which the leader must keep. */
static uint64_t count_droppable_bytes(const struct past_watch *w)
{
	uint64_t bytes = w->status.bytes;

	for (const struct watched_point *p = w->points; p < w->points + w->n_points; p++)
		bytes -= p->p.has_name ? MIN(p->p.bytes, bytes) : 0;
	return bytes;
}

/* If the history is too large, allow the leader to drop any point; person.c checks that it picks the right ones.
 *
 * Returns whether the leader has no excuse for this size: the old file contents alone are above the limit, or the
 * history exceeds what old names and attributes may add. */
static bool mark_any_point(struct past_watch *w)
{
	w->removable_bytes = 0;
	if (w->status.bytes <= MIN(w->bytes_max, watch_past_disk_limit_bytes(w)))
		return false;
	for (struct watched_point *p = w->points; p < w->points + w->n_points; p++) {
		p->is_excess = true;
		if (!p->p.has_name && w->sim->calm)
			(void)store_list_point(w->sim->newest,
			                       &(struct past_cursor){.point = p->p.index},
			                       add_contents, w);
	}
	return w->removable_bytes > MIN(w->bytes_max, watch_past_disk_limit_bytes(w)) ||
	       count_droppable_bytes(w) > MIN(w->bytes_max + MAX(w->bytes_max, NAMES_BYTES_LEAST),
	                                      watch_past_disk_limit_bytes(w));
}

static void follow_points(struct past_watch *w)
{
	struct watched_point *now = NULL;
	size_t n = 0, cap = 0, old = 0;
	struct store_point p;

	for (size_t i = 0; store_get_point(w->sim->newest, i, &p); i++) {
		if (p.is_dropped)
			continue;
		while (old < w->n_points && w->points[old].p.index < p.index)
			check_dropped(w, old++);
		now = mem_grow(now, &cap, n + 1, sizeof(*now));
		if (old < w->n_points) {
			now[n] = w->points[old++];
		} else {
			now[n] = (struct watched_point){.keep_s = w->keep_s};
			w->sim->totals.points++;
			w->sim->totals.samples += p.kind == PAST_SAMPLE;
			sim_trace(w->sim, "point %llu of kind %d", ull(p.index), p.kind);
		}
		now[n].p = p;
		now[n].keep_s = MIN(now[n].keep_s, w->keep_s);
		n++;
	}
	while (old < w->n_points)
		check_dropped(w, old++);
	free(w->points);
	w->points = now;
	w->n_points = n;
}

void watch_points_applied(struct past_watch *w, const struct store_cmd *cmd,
                          const struct fs_result *res)
{
	const struct past_status status = store_past_status(w->sim->newest);

	if (status.mode != w->mode || (status.n_points > 0) != (w->mode != PAST_OFF))
		sim_fail(w->sim, "the history has the mode %d and %llu points, but was set to %d",
		         status.mode, ull(status.n_points), w->mode);
	if (w->mode == PAST_OFF)
		w->last_change.index = 0;
	else
		follow_changes(w, cmd);
	if (cmd != NULL)
		follow_names(w, cmd->op, res);
	check_names(w);
	follow_points(w);
	if (w->peak_bytes <= watch_past_disk_limit_bytes(w) &&
	    status.bytes > watch_past_disk_limit_bytes(w))
		sim_trace(w->sim, "the history exceeds its part of the disk");
	w->peak_bytes = MAX(w->peak_bytes, status.bytes);
	w->status = status;
	w->has_excess = !status.is_dropping && mark_any_point(w);
}

/* ---- the end of the simulation ---- */

/* Whether the run must wait because the history is above its limit. The leader first gets time to trim it. */
static bool awaits_trimming(struct past_watch *w)
{
	if (count_droppable_bytes(w) <= MIN(w->bytes_max, watch_past_disk_limit_bytes(w)))
		return false;
	if (w->trimmed_us == 0)
		w->trimmed_us = w->sim->now_us + TRIMMING_US;
	return w->sim->now_us < w->trimmed_us || !EXCUSED(HISTORY_STAYS_TOO_LARGE);
}

const char *watch_points_find_work(const struct sim *s)
{
	const struct past_watch *w = s->past;
	uint64_t now_ns;

	if (w == NULL)
		return NULL;
	if (w->status.is_dropping || (w->mode == PAST_OFF && w->status.bytes > 0))
		return "has not finished dropping points";
	if (w->status.n_names == 0 && w->status.large_bytes > 0)
		return "keeps large files although it has no snapshot";
	if (w->has_excess || awaits_trimming(s->past))
		return "has a history with too many bytes";
	now_ns = store_steady_ns(s->newest);
	for (size_t i = 0; i + 1 < w->n_points; i++) {
		const uint64_t ended_ns = w->points[i + 1].p.steady_ns;

		if (w->points[i].p.has_name)
			continue;
		if (ended_ns + w->keep_s * NS_PER_S >= now_ns)
			continue;
		return "has a point that is too old";
	}
	return NULL;
}
