/* Creates and dissolves *zones*: the directory trees that have their own access rules or history mode.
 *
 * A directory becomes the top of a zone when it gets its first rule or its own history mode. All inodes below it then
 * get the zone's number. When the directory no longer has either, the zone is dissolved, and its inodes get the number
 * of the enclosing zone. If the zone has too many inodes to renumber, it remains as a zone without rules, which grants
 * the same access.
 *
 * A `draft` is the new table of access rules while it is being built. */
#include "rezone.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../../base/mem.h"
#include "../../inodes/inode.h"
#include "../../inodes/zones.h"
#include "../../keys/path.h"
#include "../../lifetime/load.h"
#include "../../past/points.h"
#include "../../records/notes.h"
#include "../common/new_rights.h"
#include "../files/op_path.h"
#include "../common/subtree.h"

/* ---- writing zone numbers into inodes ---- */

static int tag_subtree(struct store *s, const struct store_subtree *all, uint64_t zone)
{
	struct store_inode n;

	for (size_t i = 0; i < all->n; i++) {
		if (store_subtree_load(s, all, i, &n) != 0)
			return STORE_FAILED;
		n.zone = zone;
		store_inode_save_quietly(s, &n);
	}
	return 0;
}

/* Create the directory at->path if it is missing. Then mark it and the inodes below it with the number `zone`, which
 * selects their access rules. */
static int begin_zone(struct store *s, const struct store_rezoning *at, uint64_t zone)
{
	struct store_subtree all = {.within_zone = true};
	struct store_inode top;
	int rc = store_make_dirs(s, at->path, at->uid, at->gid);

	if (rc != 0 || (rc = store_path_load(s, at->path, &top)) != 0)
		return rc;
	rc = store_subtree_find(s, top.attr.ino, &all);
	if (rc == 0)
		rc = store_subtree_check(s, &all);
	if (rc == 0)
		rc = tag_subtree(s, &all, zone);
	store_subtree_free(&all);
	return rc;
}

/* Dissolve the zone of the directory `top`, which no longer has access rules: give its inodes the zone number of the
 * parent directory. Subtracts the number of inodes from *budget. If the inodes exceed the budget, keeps the zone and
 * returns false. */
static bool end_zone(struct store *s, const struct access_dir *top, uint64_t *budget)
{
	struct store_subtree all = {.within_zone = true};
	struct store_inode above;
	bool ends = *budget > 0 && store_subtree_find(s, top->ino, &all) == 0 && all.n <= *budget &&
	            store_inode_load(s, top->parent->ino, STORE_FAILED, &above) == 0 &&
	            tag_subtree(s, &all, above.zone) == 0;

	*budget = ends ? *budget - all.n : 0;
	store_subtree_free(&all);
	return ends;
}

/* ---- the directories in the new table of access rules ---- */

static bool has_rules(const struct access_table *draft, struct fs_str path)
{
	for (size_t i = 0; i < draft->n_rules; i++)
		if (fs_str_cmp(draft->rules[i].path, path) == 0)
			return true;
	return false;
}

/* Add the directory `path` and its missing parents to `draft`, the new table of access rules. The table must list every
 * directory above one with rules. `known` is the deepest directory of `path` that is in the old table `t`. The added
 * entries get no inode numbers yet. Returns the entry for `path` itself. */
static struct access_dir *add_dirs(struct access_table *draft, const struct access_table *t,
                                   const struct access_dir *known, struct fs_str path)
{
	struct access_dir *last = &draft->dirs[known - t->dirs];
	struct fs_str rest = {path.p + known->path.len, path.len - known->path.len}, name;

	while (fs_path_next(&rest, &name)) {
		last = &draft->dirs[draft->n_dirs++];
		*last = (struct access_dir){.path = {path.p, path.len - rest.len}};
	}
	return last;
}

/* Fill in the inode numbers of the directories that add_dirs() has added to the table of access rules. Also mark these
 * directories so that they are not removed automatically when they become empty. */
static int pin_added_dirs(struct store *s, struct access_table *draft)
{
	struct store_inode n;

	for (size_t i = 0; i < draft->n_dirs; i++) {
		if (draft->dirs[i].ino != 0)
			continue;
		if (store_path_load(s, draft->dirs[i].path, &n) != 0)
			return store_fail(s, RFS_ECORRUPT,
			                  "a directory above a new zone is missing");
		draft->dirs[i].ino = n.attr.ino;
		n.vanishes_if_empty = false;
		store_inode_save_quietly(s, &n);
	}
	return 0;
}

static void set_history(struct store *s, struct access_dir *top, enum past_mode mode)
{
	if (mode != PAST_OFF)
		top->last_point = 0;
	else if (top->history != PAST_OFF && store_keeps_past(s))
		top->last_point = store_point_make_current(s);
	top->history = mode;
}

/* Record in the directory's inode whether the history is turned off for it. The history keeps the old versions of this
 * inode, so a read at an old time can tell whether the directory's files were kept then. */
static void mark_unkept(struct store *s, const struct store_rezoning *at)
{
	struct store_inode top;

	if (store_path_load(s, at->path, &top) != 0 || top.is_unkept == (at->history == PAST_OFF))
		return;
	top.is_unkept = at->history == PAST_OFF;
	store_inode_save_quietly(s, &top);
	store_note(s, RECORD_INODE, top.attr.ino, 0, STORE_ZONE_ALWAYS);
	s->notes->pace = PACE_CALM;
}

static int add_zone(struct store *s, struct access_table *draft, const struct store_rezoning *at)
{
	const struct access_table *t = store_access_table(s);
	bool is_exact;
	const struct access_dir *known = access_find_path(t, at->path, &is_exact);
	const bool is_new =
	        at->path.len > 0 && !(is_exact && known->zone != 0) &&
	        (has_rules(draft, at->path) || (at->sets_history && at->history != PAST_INHERIT));
	struct access_dir *top = NULL;
	int rc;

	if (is_new || is_exact)
		top = add_dirs(draft, t, known, at->path);
	if (is_new)
		top->zone = ++draft->last_zone;
	/* set_history() may add a history point even if the checks below then fail. Do not reorder these steps: a log
	 * entry must have the same effect as in released versions. */
	if (top != NULL && at->sets_history)
		set_history(s, top, at->history);
	if ((rc = store_rights_check_limits(draft)) != 0 || !is_new ||
	    (rc = begin_zone(s, at, draft->last_zone)) != 0)
		return rc;
	return pin_added_dirs(s, draft);
}

/* A directory that has just lost its last access rule needs no zone number of its own any more. Give the inodes below
 * each such directory the number of the enclosing zone. An earlier attempt may have failed because the tree was too
 * large; the directory `path` is then tried again. The directories and rules of `draft` must be sorted. */
static void end_empty_zones(struct store *s, struct access_table *draft, struct fs_str path)
{
	uint64_t budget = STORE_QUOTA_TAGGED_MAX;
	size_t rule = 0;

	for (size_t i = 0; i < draft->n_dirs; i++) {
		struct access_dir *dir = &draft->dirs[i];
		const size_t first = rule;

		while (rule < draft->n_rules && fs_str_cmp(draft->rules[rule].path, dir->path) == 0)
			rule++;
		if (dir->zone != 0 && rule == first && dir->history == PAST_INHERIT &&
		    (dir->n_rules > 0 || fs_str_cmp(dir->path, path) == 0) &&
		    end_zone(s, dir, &budget))
			dir->zone = 0;
	}
}

static void drop_needless_dirs(const struct access_table *t, struct access_table *draft)
{
	bool *is_needed = mem_calloc(t->n_dirs, sizeof(*is_needed));
	size_t n = 0;
	bool is_exact;

	for (size_t i = 0; i < draft->n_dirs; i++) {
		const struct access_dir *dir = &draft->dirs[i];

		if (i > 0 && dir->zone == 0)
			continue;
		dir = access_find_path(t, dir->path, &is_exact);
		for (; dir != NULL && !is_needed[dir - t->dirs]; dir = dir->parent)
			is_needed[dir - t->dirs] = true;
	}
	for (size_t i = 0; i < draft->n_dirs; i++) {
		const struct access_dir *old = access_find_ino(t, draft->dirs[i].ino);

		if (old == NULL || is_needed[old - t->dirs])
			draft->dirs[n++] = draft->dirs[i];
	}
	draft->n_dirs = n;
	free(is_needed);
}

/* ---- installing the new table ---- */

/* Replace the store's table of access rules by the new table `draft`, unless they are equal. Returns whether they
 * differed. */
static bool install_draft(struct store *s, struct access_table *draft)
{
	SCOPED(buf_free) struct buf before = {0}, after = {0};
	bool differs;

	access_encode(s->zones->table, &before);
	access_encode(draft, &after);
	differs = before.len != after.len || memcmp(before.data, after.data, after.len) != 0;
	if (differs)
		store_rights_install(s, &after);
	return differs;
}

int store_rezone(struct store *s, struct access_table *draft, const struct store_rezoning *at,
                 uint64_t *changed)
{
	const struct access_table *t = store_access_table(s);
	int rc;

	draft->last_zone = t->last_zone;
	draft->former_bytes = t->former_bytes;
	draft->n_dirs = t->n_dirs;
	draft->dirs = mem_calloc(t->n_dirs + at->path.len, sizeof(*draft->dirs));
	memcpy(draft->dirs, t->dirs, t->n_dirs * sizeof(*t->dirs));
	if (at->opens) {
		bool is_exact;

		draft->dirs[access_find_path(t, at->path, &is_exact) - t->dirs].reset_at =
		        s->pos.index;
		draft->dirs[0].reset_at = s->pos.index;
	}
	rc = add_zone(s, draft, at);
	if (rc == 0) {
		end_empty_zones(s, draft, at->path);
		drop_needless_dirs(t, draft);
		*changed = install_draft(s, draft);
	}
	if (rc == 0 && at->sets_history)
		mark_unkept(s, at);
	free(draft->dirs);
	return rc != 0 ? rc : store_status(s);
}
