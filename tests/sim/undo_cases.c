/* Sequences of changes that are hard to undo, and that the random loads reach only rarely. Each run with editors plays
 * one of them on a copy of its store. PAST_KEEP_NOTHING is what the leader decides for a busy file. */
#include "undo_copy.h"

#define CLEANUP_ENTRIES 8u /* each entry frees a part of a removed tree */

enum command { EARLIER = 2000000000, UNDONE, OTHER }; /* no load uses these numbers */

struct undo_case {
	struct past_watch *w;
	struct undo_copy *copy;
	struct ctl ctl;
	struct undo_request request;
};

static struct fs_result apply_change(struct undo_case *c, enum command by, enum past_keep keep,
                                     struct fs_op op)
{
	const struct fs_result res = undo_copy_change(c->copy, by, keep, &op);

	if (res.err != 0)
		sim_fail(c->w->sim, "a change before an undo fails with %d", res.err);
	return res;
}

static struct fs_op put_op(const char *path)
{
	return (struct fs_op){FS_OP_PUT, .put.path = fs_str_of(path)};
}

static struct fs_op delete_op(const char *path)
{
	return (struct fs_op){FS_OP_DELETE, FS_F_RECURSIVE, .path = fs_str_of(path)};
}

static struct fs_op mkdir_op(const char *name, uint32_t mode)
{
	return (struct fs_op){FS_OP_MKNOD,
	                      .create = {FS_ROOT_INO, fs_str_of(name), S_IFDIR | mode}};
}

static struct fs_op chmod_op(uint64_t ino, uint32_t mode)
{
	return (struct fs_op){FS_OP_SETATTR, .ino = ino, .attr = {mode, .valid = FS_SET_MODE}};
}

static bool plan_case(struct undo_case *c, raft_index index)
{
	if (c->request.spans != NULL)
		undo_request_free(&c->request);
	return watch_undo_plan(c->w, &c->ctl, index, &c->request);
}

static void replace_directory(struct undo_case *c)
{
	const uint64_t dir =
	        apply_change(c, EARLIER, PAST_KEEP_CHANGE, mkdir_op("+dir", 0755)).attr.ino;
	raft_index index;

	(void)apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+dir/removed"));
	index = apply_change(c, UNDONE, PAST_KEEP_CHANGE, chmod_op(dir, 0700)).index;
	(void)apply_change(c, OTHER, PAST_KEEP_CHANGE, delete_op("+dir"));
	(void)apply_change(c, OTHER, PAST_KEEP_CHANGE, mkdir_op("+dir", 0700));
	if (!plan_case(c, index))
		sim_fail(c->w->sim, "the undo of a chmod is refused");
	TREES_EACH_STEP (step, &c->request.u.trees)
		if (step->kind == RESTORE_CREATE)
			sim_fail(c->w->sim, "the undo of a chmod brings '/%s' back", step->key);
}

static void overwrite_last_change(struct undo_case *c)
{
	const raft_index index = apply_change(c, UNDONE, PAST_KEEP_CHANGE, put_op("+calm")).index;

	(void)apply_change(c, UNDONE, PAST_KEEP_NOTHING, put_op("+busy"));
	(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, put_op("+busy"));
	if (plan_case(c, index) && c->request.loss == PAST_LOSS_NONE)
		sim_fail(c->w->sim,
		         "an undo overlooks that its command's last change was overwritten");
}

static void cancel_other_change(struct undo_case *c)
{
	(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, put_op("+busy"));
	(void)apply_change(c, UNDONE, PAST_KEEP_NOTHING, delete_op("+busy"));
	if (plan_case(c, apply_change(c, UNDONE, PAST_KEEP_CHANGE, put_op("+calm")).index) &&
	    c->request.loss == PAST_LOSS_NONE && !EXCUSED(UNDO_MISSES_HIDDEN_CHANGE))
		sim_fail(c->w->sim, "an undo neither brings a removed file back, nor warns");
}

static void free_hard_link_later(struct undo_case *c)
{
	const uint64_t ino =
	        apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+tree/a/b/c/d/file")).attr.ino;
	raft_index index;

	(void)apply_change(
	        c, EARLIER, PAST_KEEP_CHANGE,
	        (struct fs_op){FS_OP_LINK, .ino = ino, .entry = {FS_ROOT_INO, FS_STR("+link")}});
	index = apply_change(c, UNDONE, PAST_KEEP_VERSIONS, delete_op("+tree")).index;
	(void)apply_change(c, UNDONE, PAST_KEEP_VERSIONS, chmod_op(ino, 0600));
	for (unsigned i = 0; i < CLEANUP_ENTRIES; i++) {
		(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, put_op("+busy"));
		if (!plan_case(c, index) &&
		    !(c->w->sim->plan.name_hashes != 0 && EXCUSED(HISTORY_OF_COLLIDING_NAMES)))
			sim_fail(c->w->sim, "freeing a removed tree blocks an undo");
	}
}

static void remove_unkept_version(struct undo_case *c)
{
	const uint64_t ino = apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+busy")).attr.ino;

	(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, chmod_op(ino, 0400));
	if (plan_case(c, apply_change(c, UNDONE, PAST_KEEP_NOTHING, delete_op("+busy")).index))
		sim_fail(c->w->sim, "the undo of a removal brings back too old a version");
}

static void drop_points_of_removal(struct undo_case *c)
{
	const struct fs_op replace = {
	        FS_OP_RENAME, .entry = {FS_ROOT_INO, FS_STR("+new"), FS_ROOT_INO, FS_STR("+gone")}};
	raft_index first, index;

	(void)apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+calm"));
	(void)apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+gone"));
	(void)apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+new"));
	first = apply_change(c, OTHER, PAST_KEEP_CHANGE, replace).index;
	(void)apply_change(c, OTHER, PAST_KEEP_CHANGE, put_op("+busy"));
	(void)apply_change(c, OTHER, PAST_KEEP_CHANGE, delete_op("+gone"));
	index = apply_change(c, UNDONE, PAST_KEEP_CHANGE, delete_op("+calm")).index;
	undo_copy_begin_drop(c->copy, first, index - 1);
	sim_trace(c->w->sim, "an undo follows an unfinished drop");
	if (!plan_case(c, index))
		sim_fail(c->w->sim, "another command's removal blocks an undo during a drop");
}

static void drop_points_of_new_directory(struct undo_case *c)
{
	const raft_index
	        first = apply_change(c, OTHER, PAST_KEEP_CHANGE, put_op("+dir/file")).index,
	        last = apply_change(c, UNDONE, PAST_KEEP_CHANGE, put_op("+dir/file")).index;
	raft_index index;

	(void)apply_change(c, OTHER, PAST_KEEP_CHANGE, put_op("+busy"));
	index = apply_change(c, UNDONE, PAST_KEEP_CHANGE, put_op("+calm")).index;
	undo_copy_begin_drop(c->copy, first, last);
	sim_trace(c->w->sim, "a new directory hides a change");
	if (plan_case(c, index) && c->request.loss == PAST_LOSS_NONE)
		sim_fail(c->w->sim,
		         "an undo overlooks a change in another command's new directory");
}

void undo_cases_try_one(struct past_watch *w)
{
	static void (*const cases[])(struct undo_case * c) = {
	        replace_directory,           overwrite_last_change, cancel_other_change,
	        free_hard_link_later,        remove_unkept_version, drop_points_of_removal,
	        drop_points_of_new_directory};
	const size_t chosen = w->sim->seed % (sizeof(cases) / sizeof(cases[0]));
	struct undo_case c = {w, .copy = undo_copy_new(w, 0)};

	undo_copy_connect(c.copy, &c.ctl);
	cases[chosen](&c);
	undo_request_free(&c.request);
	undo_copy_free(c.copy);
}
