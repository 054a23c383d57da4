/* Fixed sequences of changes that are hard to undo or to read from the history, and that the random loads rarely
 * produce. Each run with the load `editors` applies one sequence to a copy of its store. PAST_KEEP_NOTHING stands for
 * the leader's decision to keep no version of a file that changes too often. */
#include "../../src/model/exact.h"
#include "undo_copy.h"

/* Enough log entries to free a removed tree, since each entry frees a part. */
#define CLEANUP_ENTRIES 8u

enum command { EARLIER = 2000000000, UNDONE, OTHER }; /* command numbers that no load uses */

struct undo_case {
	struct past_watch *w;
	struct undo_copy *copy;
	struct undo undo;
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
	if (c->undo.spans != NULL)
		undo_end(&c->undo);
	return watch_undo_plan(c->w, undo_copy_cluster(c->copy), index, &c->undo);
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
	TREES_EACH_STEP (step, &c->undo.trees)
		if (step->kind == RESTORE_CREATE)
			sim_fail(c->w->sim, "the undo of a chmod brings '/%s' back", step->key);
}

static void overwrite_last_change(struct undo_case *c)
{
	const raft_index index = apply_change(c, UNDONE, PAST_KEEP_CHANGE, put_op("+calm")).index;

	(void)apply_change(c, UNDONE, PAST_KEEP_NOTHING, put_op("+busy"));
	(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, put_op("+busy"));
	if (plan_case(c, index) && c->undo.loss == HISTORY_LOSS_NONE)
		sim_fail(c->w->sim,
		         "an undo overlooks that its command's last change was overwritten");
}

static void cancel_other_change(struct undo_case *c)
{
	(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, put_op("+busy"));
	(void)apply_change(c, UNDONE, PAST_KEEP_NOTHING, delete_op("+busy"));
	sim_trace(c->w->sim, "a command cancels another one's change");
	if (plan_case(c, apply_change(c, UNDONE, PAST_KEEP_CHANGE, put_op("+calm")).index) &&
	    c->undo.loss == HISTORY_LOSS_NONE)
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
		if (!plan_case(c, index))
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
	if (plan_case(c, index) && c->undo.loss == HISTORY_LOSS_NONE)
		sim_fail(c->w->sim,
		         "an undo overlooks a change in another command's new directory");
}

static void free_tree_in_passing(struct undo_case *c)
{
	raft_index index = 0;

	(void)apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+tree/a/b/c/d/file"));
	(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, delete_op("+tree"));
	for (unsigned i = 0; i < CLEANUP_ENTRIES; i++)
		index = apply_change(c, UNDONE, PAST_KEEP_NOTHING, put_op("+calm")).index;
	(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, put_op("+tree"));
	sim_trace(c->w->sim, "a command's entries free another one's tree");
	if (!plan_case(c, index) &&
	    !(c->w->sim->plan.name_hashes != 0 && EXCUSED(COLLIDING_NAME_BLOCKS_UNDO)))
		sim_fail(c->w->sim, "an undo takes the cleanup in its entries for its own change");
}

/* Apply an operation to ten other names in "+dir". If the plan sets name_hashes, that is enough for one of the names to
 * have the same hash as "+dir/file". */
static void change_siblings(struct undo_case *c, enum command by, enum past_keep keep,
                            struct fs_op (*op_of)(const char *path))
{
	for (char path[] = "+dir/0"; path[5] <= '9'; path[5]++)
		(void)apply_change(c, by, keep, op_of(path));
}

static void check_beside_siblings(struct undo_case *c, raft_index index)
{
	if (!plan_case(c, index))
		sim_fail(c->w->sim, "another name with the same hash blocks an undo");
}

static void return_with_other_cookie(struct undo_case *c)
{
	change_siblings(c, EARLIER, PAST_KEEP_CHANGE, put_op);
	(void)apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+dir/file"));
	(void)apply_change(c, OTHER, PAST_KEEP_VERSIONS, delete_op("+dir/file"));
	change_siblings(c, UNDONE, PAST_KEEP_NOTHING, delete_op);
	sim_trace(c->w->sim, "a name returns after its siblings have gone");
	check_beside_siblings(
	        c, apply_change(c, UNDONE, PAST_KEEP_VERSIONS, put_op("+dir/file")).index);
}

/* One command creates a name, and the next one overwrites it. The undo of the second must not remove the file, even if
 * the name has taken the position of a removed one. */
static void overwrite_new_siblings(struct undo_case *c)
{
	uint32_t by = OTHER;

	for (char path[] = "+dir/0"; path[5] <= '9'; path[5]++) {
		(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, put_op(path));
		if (plan_case(c, apply_change(c, ++by, PAST_KEEP_NOTHING, put_op(path)).index))
			sim_fail(c->w->sim, "an undo removes '/%s', which another command created",
			         path);
		(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, delete_op(path));
	}
}

static void pass_cookie_on(struct undo_case *c)
{
	raft_index index;

	(void)apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+dir/file"));
	index = apply_change(c, UNDONE, PAST_KEEP_NOTHING, delete_op("+dir/file")).index;
	change_siblings(c, OTHER, PAST_KEEP_NOTHING, put_op);
	sim_trace(c->w->sim, "siblings follow a removed name");
	check_beside_siblings(c, index);
	change_siblings(c, OTHER, PAST_KEEP_NOTHING, delete_op);
	check_beside_siblings(c, index);
	overwrite_new_siblings(c);
}

static void read_between_chmods(struct undo_case *c)
{
	const uint64_t dir =
	        apply_change(c, EARLIER, PAST_KEEP_CHANGE, mkdir_op("+dir", 0755)).attr.ino;
	struct fs_op read = {FS_OP_RESOLVE, .path = FS_STR("+dir/file")};
	struct fs_result res;

	(void)apply_change(c, EARLIER, PAST_KEEP_CHANGE, put_op("+dir/file"));
	read.at = EXACT_BETWEEN |
	          apply_change(c, OTHER, PAST_KEEP_NOTHING, chmod_op(dir, 0700)).index;
	(void)apply_change(c, OTHER, PAST_KEEP_NOTHING, chmod_op(dir, 0750));
	if (cluster_ask(undo_copy_cluster(c->copy), &read, &res) != 0)
		sim_fail(c->w->sim, "two chmods of a directory hide its unchanged file");
	read.path = FS_STR("+dir");
	if (cluster_ask(undo_copy_cluster(c->copy), &read, &res) != 0 ||
	    res.attr.mode != (S_IFDIR | 0110))
		sim_fail(c->w->sim, "a directory shows the mode %o between two chmods",
		         res.attr.mode);
	sim_trace(c->w->sim, "a path leads through a directory of unknown mode");
}

void undo_cases_try_late_point(struct past_watch *w)
{
	const struct fs_op beat = {FS_OP_PUT, FS_F_OWNED, .put = {FS_STR("+busy"), "x", 1}},
	                   failing = delete_op("+missing");
	struct undo_case c = {w, .copy = undo_copy_new(w, 0)};
	const struct fs_attr file =
	        apply_change(&c, EARLIER, PAST_KEEP_CHANGE, put_op("+tree/a/b/c/d/file")).attr;
	struct fs_op read = {FS_OP_GETATTR, .ino = file.ino};
	struct fs_result res;

	(void)apply_change(&c, EARLIER, PAST_KEEP_CHANGE, beat);
	(void)apply_change(&c, EARLIER, PAST_KEEP_CHANGE,
	                   (struct fs_op){FS_OP_LINK, .ino = file.ino,
	                                  .entry = {FS_ROOT_INO, FS_STR("+link")}});
	(void)apply_change(&c, EARLIER, PAST_KEEP_CHANGE, delete_op("+tree"));
	read.at = apply_change(&c, EARLIER, PAST_KEEP_NOTHING, beat).index;
	for (unsigned i = 0; i < CLEANUP_ENTRIES; i++)
		(void)undo_copy_change(c.copy, OTHER, PAST_KEEP_NOTHING, &failing);
	(void)apply_change(&c, UNDONE, PAST_KEEP_CHANGE, chmod_op(file.ino, 0400));
	if (cluster_ask(undo_copy_cluster(c.copy), &read, &res) == 0 && res.attr.mode != file.mode)
		sim_fail(w->sim, "the point before a chmod shows the later mode");
	undo_copy_free(c.copy);
}

void undo_cases_try_one(struct past_watch *w)
{
	static void (*const cases[])(struct undo_case *c) = {replace_directory,
	                                                     overwrite_last_change,
	                                                     cancel_other_change,
	                                                     free_hard_link_later,
	                                                     remove_unkept_version,
	                                                     drop_points_of_removal,
	                                                     drop_points_of_new_directory,
	                                                     free_tree_in_passing,
	                                                     return_with_other_cookie,
	                                                     pass_cookie_on,
	                                                     read_between_chmods};
	const size_t chosen = w->sim->seed % (sizeof(cases) / sizeof(cases[0]));
	struct undo_case c = {w, .copy = undo_copy_new(w, 0)};

	cases[chosen](&c);
	if (c.undo.spans != NULL)
		undo_end(&c.undo);
	undo_copy_free(c.copy);
}
