/* Copies the tree after each log entry, and notes what the history must keep of each file. */
#include "watch_past.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/base/units.h"
#include "../../src/model/etcd.h"
#include "../../src/model/op_table.h"
#include "../../src/model/restore.h"
#include "../../src/store/records/state.h"
#include "editors.h"
#include "pool.h"
#include "watch.h"

static struct watched_inode *add_inode(struct past_watch *w, uint64_t ino)
{
	w->inodes = mem_grow(w->inodes, &w->cap_inodes, ino + 1, sizeof(*w->inodes));
	while (w->n_inodes <= ino)
		w->inodes[w->n_inodes++] = (struct watched_inode){0};
	return &w->inodes[ino];
}

/* ---- tracking the history mode (on, off, metadata) of each directory ---- */

static size_t find_dir(const struct past_watch *w, uint64_t ino)
{
	size_t i = 0;

	while (i < w->n_dirs && w->dirs[i].ino != ino)
		i++;
	return i;
}

static void set_dir_mode(struct past_watch *w, uint64_t ino, enum past_mode mode)
{
	const size_t i = find_dir(w, ino);

	rfs_check(i < WATCHED_DIRS_MAX);
	w->dirs[i].ino = ino;
	w->dirs[i].mode = mode;
	w->n_dirs += i == w->n_dirs;
}

static void follow_settings(struct past_watch *w, const struct tree_copy *t, const struct fs_op *op,
                            raft_index index)
{
	const struct copied_file *dir;

	if (op->kind == FS_OP_PAST_SET) {
		w->keep_s = op->settings.keep_s != 0 ? op->settings.keep_s : w->keep_s;
		w->bytes_max = op->settings.bytes_max != 0 ? op->settings.bytes_max : w->bytes_max;
		w->mode = op->settings.mode != PAST_INHERIT ? op->settings.mode : w->mode;
		w->modes_at = index;
	}
	if (op->kind != FS_OP_ACCESS_SET && op->kind != FS_OP_ROSTER_SET &&
	    op->kind != FS_OP_GROUPS_SET)
		return;
	/* A roster changes rules only through the groups of its hosts. */
	if (op->kind == FS_OP_ROSTER_SET && w->sim->plan.rights_every_us == 0)
		return;
	w->modes_at = index;
	dir = tree_find_path(t, etcd_path_of(op->access.path));
	if (op->access.how == FS_ACCESS_HISTORY && dir != NULL)
		set_dir_mode(w, dir->attr.ino, (enum past_mode)op->access.level);
	if (op->access.how != FS_ACCESS_HISTORY || op->access.level == PAST_INHERIT)
		w->rules_at = index;
}

static void note_modes(struct past_watch *w, struct tree_copy *t, raft_index index)
{
	for (struct copied_file *f = t->files; f < t->files + t->n; f++) {
		const struct copied_file *dir = tree_find_inode(t, f->dir);
		const size_t own = find_dir(w, f->attr.ino);
		struct watched_inode *n = add_inode(w, f->attr.ino);

		f->is_below_off = dir != NULL && dir->mode == PAST_OFF;
		f->mode = dir != NULL ? dir->mode : w->mode;
		if (!f->is_below_off && own < w->n_dirs && w->dirs[own].mode != PAST_INHERIT)
			f->mode = w->dirs[own].mode;
		if (f->mode == PAST_METADATA || (f->mode == PAST_OFF && w->mode != PAST_OFF))
			n->metadata_at = w->metadata_at = index;
	}
}

/* ---- following the log entries ---- */

/* Check that a restored file equals the file at the point of the history from which it was restored. The simulated
 * clients restore only one file in each operation. */
static void check_restored(struct past_watch *w, const struct fs_op *op)
{
	struct reader r = reader_of(op->txn.steps, op->txn.steps_len);
	const struct copied_file *old, *now;
	struct restore_step step;

	rfs_check(restore_step_next(&r, &step));
	old = tree_find_inode(&w->entries[step.point].tree, step.old_ino);
	now = tree_find_path(watch_past_present(w->sim), step.key);
	if (old->mode == PAST_OFF && EXCUSED(RESTORE_NAMES_UNKEPT_FILE))
		return;
	if (now == NULL || now->attr.mode != old->attr.mode || now->attr.uid != old->attr.uid ||
	    now->parts[COPIED_CONTENT].hash != old->parts[COPIED_CONTENT].hash ||
	    now->parts[COPIED_XATTRS].hash != old->parts[COPIED_XATTRS].hash)
		sim_fail(w->sim, "'/%s' is restored, but differs from point %llu", old->path,
		         ull(step.point));
	w->sim->totals.restored++;
}

static bool is_same_copy(const struct tree_copy *a, const struct tree_copy *b)
{
	for (size_t i = 0; a->n == b->n && i < a->n; i++) {
		const struct copied_file *f = &a->files[i], *g = &b->files[i];

		if (f->path != g->path || f->mode != g->mode ||
		    f->is_below_off != g->is_below_off ||
		    memcmp(&f->attr, &g->attr, sizeof(f->attr)) != 0)
			return false;
	}
	return a->n == b->n;
}

static void add_entry(struct past_watch *w, const struct fs_op *op)
{
	const raft_index index = w->n_entries;
	const struct tree_copy *before = index > 0 ? watch_past_present(w->sim) : NULL;
	struct watched_entry e = {tree_copy(&w->copier, w->sim->newest, 0, before), true,
	                          .points_hash = watch_points_hash(w->sim->newest)};

	e.last_ino = w->sim->newest->m.next_ino - 1;
	if (op != NULL)
		follow_settings(w, &e.tree, op, index);
	note_modes(w, &e.tree, index);
	if (before != NULL && is_same_copy(before, &e.tree)) {
		free(e.tree.files);
		e.tree = *before;
		e.owns_tree = false;
	}
	w->entries = mem_grow(w->entries, &w->cap_entries, index + 1, sizeof(*w->entries));
	w->entries[w->n_entries++] = e;
}

/* The ages of points are measured on the steady clock, so it must not follow a jump of the date. */
static void check_steady_clock(struct past_watch *w, raft_index index)
{
	const uint64_t now_ns = w->entries[index].accepted_ns,
	               first_ns = w->entries[w->first_timed].accepted_ns;

	if (first_ns == 0 && now_ns != 0)
		sim_trace(w->sim, "the steady clock starts with entry %llu", ull(index));
	if (first_ns == 0)
		w->first_timed = index;
	else if (now_ns > first_ns &&
	         !watch_points_may_be_older(w, w->first_timed, (now_ns - first_ns) / NS_PER_S))
		sim_fail(w->sim, "the steady clock jumps ahead at entry %llu", ull(index));
}

void watch_past_applied(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	const raft_index index = store_applied(s->newest).index;
	const uint64_t accepted_ns = cmd != NULL ? cmd->steady_ns : 0;

	if (s->past == NULL)
		return;
	rfs_check(index == s->past->n_entries);
	if (cmd != NULL && cmd->origin.lacks_room)
		s->past->full_at = index;
	if (cmd != NULL)
		watch_points_note_cost(s->past, cmd);
	if (cmd != NULL && (res->err != 0 || res->index != index))
		cmd = NULL;
	add_entry(s->past, cmd != NULL ? cmd->op : NULL);
	s->past->entries[index].accepted_ns = accepted_ns;
	check_steady_clock(s->past, index);
	if (cmd != NULL && cmd->op->kind == FS_OP_RESTORE)
		check_restored(s->past, cmd->op);
	watch_points_applied(s->past, cmd, res);
	watch_jobs_applied(s->past, cmd);
	watch_undo_applied(s->past, cmd);
	watch_loads_applied(s->past, cmd);
	if (s->plan.hog != 0 && s->editors != NULL && cmd != NULL &&
	    (cmd->op->kind == FS_OP_PAST_DROP || cmd->op->kind == FS_OP_PAST_SET))
		person_check(s);
}

bool watch_past_may_lack_room(const struct past_watch *w)
{
	return w->sim->watch->committed[w->n_entries - 1]->may_lack_room;
}

uint64_t watch_past_disk_limit_bytes(const struct past_watch *w)
{
	const bool is_small = pool_is_used(&w->sim->plan) || w->sim->plan.full_witness != 0;

	return (is_small ? SIM_SMALL_DISK_BYTES : SIM_DISK_BYTES) / PAST_DISK_PART;
}

bool watch_past_may_have_omitted(const struct past_watch *w, raft_index index)
{
	return (w->full_at >= index && EXCUSED(HISTORY_WITHOUT_SPACE)) ||
	       (w->rules_at >= index && EXCUSED(HISTORY_MODE_UNKNOWN));
}

void watch_past_allow_destroying(struct sim *s, uint64_t ino)
{
	add_inode(s->past, ino)->destroyed_at = s->past->n_entries;
}

const struct tree_copy *watch_past_present(const struct sim *s)
{
	return &s->past->entries[s->past->n_entries - 1].tree;
}

uint64_t watch_past_any_point(const struct sim *s, struct rng *r)
{
	const struct past_watch *w = s->past;

	return w != NULL && w->n_points > 0 ? w->points[rng_below(r, w->n_points)].p.index : 0;
}

/* ---- start and end ---- */

void watch_past_start(struct sim *s)
{
	if (s->plan.history == SIM_HISTORY_NONE)
		return;
	s->past = mem_alloc(sizeof(*s->past));
	*s->past = (struct past_watch){s,
	                               {~s->seed},
	                               {.sim = s},
	                               .mode = PAST_OFF,
	                               .keep_s = PAST_KEEP_S_DEFAULT,
	                               .bytes_max = PAST_BYTES_DEFAULT};
	add_entry(s->past, NULL);
}

void watch_past_free(struct sim *s)
{
	struct past_watch *w = s->past;

	if (w == NULL)
		return;
	for (size_t i = 0; i < w->n_entries; i++)
		if (w->entries[i].owns_tree)
			free(w->entries[i].tree.files);
	tree_copier_free(&w->copier);
	free(w->entries);
	free(w->inodes);
	free(w->points);
	free(w);
}
