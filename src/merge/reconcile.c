/* choose.c judges each path alone. But some paths must come from the same side: the names of one file, a directory and
 * its files if the directory moves, the files of a database, and everything in a whole (wholes.c). If the cluster's
 * state stays at one of these paths, this module holds the backup's changes of the others back, as conflicts. */
#include <stdio.h>
#include <string.h>
#include "merge_priv.h"

static bool is_taken(const struct tree_name *name)
{
	return name != NULL && merge_name(name)->verdict == MERGE_TAKE;
}

/* Whether the path differs between the sides, and keeps the cluster's state. */
static bool stays_different(const struct tree_name *name)
{
	return name != NULL && (merge_name(name)->verdict == MERGE_KEEP ||
	                        merge_name(name)->verdict == MERGE_CONFLICT);
}

/* Returns whether the verdict has changed, like the other hold_back_*() functions. */
static bool hold_back(const struct tree_name *name)
{
	if (!is_taken(name))
		return false;
	merge_set_verdict(name, MERGE_CONFLICT);
	return true;
}

/* ---- the names of one file ---- */

/* Returns the verdicts of all names of `f` as a bit mask. `f` may be NULL. */
static unsigned collect_verdicts(const struct tree_file *f)
{
	unsigned verdicts = 0;

	if (f == NULL)
		return 0;
	MERGE_EACH_NAME (name, f) {
		const enum merge_verdict v = merge_name(name)->verdict;

		verdicts |= 1u << (v == MERGE_SAME && !merge_is_in_place(name) ? MERGE_KEEP : v);
	}
	return verdicts;
}

static bool hold_back_names(const struct tree_file *f)
{
	const unsigned verdicts = collect_verdicts(f) | collect_verdicts(f->counterpart),
	               wanted = 1u << MERGE_TAKE | 1u << MERGE_CONFLICT,
	               staying = 1u << MERGE_KEEP | 1u << MERGE_CONFLICT | 1u << MERGE_IGNORE;
	bool has_changed = false;

	if ((verdicts & wanted) == 0 || (verdicts & staying) == 0)
		return false;
	MERGE_EACH_NAME (name, f) {
		if (is_taken(name) || merge_name(name)->verdict == MERGE_KEEP) {
			merge_set_verdict(name, MERGE_CONFLICT);
			has_changed = true;
		}
	}
	return has_changed;
}

/* ---- the shape of the tree ---- */

/* Mark the cluster's directories that have access rules or a quota. Files cannot be renamed into or out of such a
 * directory. */
static int mark_boundaries(const struct merge *m)
{
	const struct access_table *t = m->cluster.access;
	struct tree_name *dir;
	struct fs_result res;
	struct fs_quota q;
	const int rc = merge_ask(&m->cluster, &(struct fs_op){.kind = FS_OP_QUOTA_LIST}, &res);

	if (rc != 0)
		return rc;
	for (struct reader r = reader_of(res.data, res.data_len); fs_quota_next(&r, &q);)
		if ((dir = trees_find_path(m->sides.present.root, q.path)) != NULL)
			merge_name(dir)->has_quota = true;
	for (size_t i = 0; i < t->n_dirs; i++)
		if ((dir = trees_find_path(m->sides.present.root, t->dirs[i].path)) != NULL)
			merge_name(dir)->is_zone = t->dirs[i].zone != 0;
	return 0;
}

/* Returns the cluster's nearest directory above `name` that has access rules or a quota, or NULL. */
static const struct tree_file *find_boundary(const struct tree_name *name)
{
	while ((name = name->parent) != NULL) {
		const struct tree_file *dir =
		        name->is_present ? name->file : name->file->counterpart;

		if (dir != NULL &&
		    (merge_name(dir->names)->is_zone || merge_name(dir->names)->has_quota))
			return dir;
	}
	return NULL;
}

/* Whether the merge can change the entry `name` in its directory. */
static bool has_its_parent(const struct merge *m, const struct tree_name *name)
{
	const struct tree_name *dir = name->parent;

	if (dir == NULL || is_taken(dir))
		return true;
	if (name->is_present)
		return dir->file->counterpart == NULL || merge_is_in_place(dir);
	return merge_is_in_place(dir) &&
	       (!merge_inode(dir->file)->is_gone || merge_is_made_on_demand(m, dir));
}

/* A file that is not merged moves with its directory, if its name is free there. */
static bool can_move_along(const struct tree_name *c)
{
	const struct tree_file *dir = c->parent->file->counterpart;
	const struct tree_name *rival = dir != NULL ? trees_find_name(dir->names, c->text) : NULL;

	return dir != NULL && (rival == NULL || merge_name(rival)->verdict == MERGE_IGNORE);
}

/* Whether the entries of `dir` let the merge move or remove it. */
static bool has_its_children(const struct tree_name *dir)
{
	if (merge_is_in_place(dir) || (!dir->is_present && dir->file->counterpart == NULL))
		return true;
	TREES_EACH_CHILD (child, dir) {
		const bool is_ignored = merge_name(child)->verdict == MERGE_IGNORE;

		if (stays_different(child) ||
		    (is_ignored && child->is_present && !can_move_along(child)))
			return false;
	}
	return true;
}

static bool fits_into_tree(const struct merge *m, const struct tree_name *name)
{
	const struct tree_file *other = name->file->counterpart;

	if (!has_its_parent(m, name) || !has_its_children(name))
		return false;
	if (other == NULL)
		return !merge_name(name)->is_zone;
	return name->is_present || find_boundary(name) == find_boundary(other->names);
}

/* ---- SQLite databases ---- */

enum { MAIN, JOURNAL, WAL, SHM, N_MEMBERS };
static const char *const suffixes[N_MEMBERS] = {"", "-journal", "-wal", "-shm"};

static const struct tree_name *find_member(const struct tree_name *companion, int stem, size_t kind)
{
	char text[FS_NAME_BYTES_MAX + sizeof("-journal")];
	const struct tree_name *name;

	(void)snprintf(text, sizeof(text), "%.*s%s", stem, companion->text, suffixes[kind]);
	name = trees_find_name(companion->parent, text);
	if (name == NULL)
		name = trees_find_name(merge_name(companion->parent)->twin, text);
	return name != NULL && S_ISREG(name->file->attr.mode) ? name : NULL;
}

static bool has_bytes(const struct tree_name *name)
{
	return name != NULL && name->file->attr.size > 0;
}

/* A reader changes the -shm file, and creates or removes empty logs. That does not count as a change. */
static bool hold_back_database(const struct tree_name *companion, int stem)
{
	bool stays = false, has_changed = false;

	for (size_t k = MAIN; k < SHM; k++) {
		const struct tree_name *name = find_member(companion, stem, k);

		stays |= stays_different(name) &&
		         (k == MAIN || has_bytes(name) || has_bytes(merge_name(name)->twin));
	}
	for (size_t k = MAIN; k < N_MEMBERS && stays; k++)
		has_changed |= hold_back(find_member(companion, stem, k));
	return has_changed;
}

static bool hold_back_if_database(const struct tree_name *name)
{
	const char *dash = strrchr(name->text, '-');

	for (size_t k = JOURNAL; dash != NULL && k < N_MEMBERS; k++)
		if (strcmp(dash, suffixes[k]) == 0)
			return hold_back_database(name, (int)(dash - name->text));
	return false;
}

/* ---- wholes ---- */

/* Whether `top` or a name below it has the verdict. `top` may be NULL. */
static bool contains(const struct tree_name *top, enum merge_verdict verdict)
{
	if (top == NULL)
		return false;
	TREES_EACH_CHILD (child, top)
		if (contains(child, verdict))
			return true;
	return merge_name(top)->verdict == verdict;
}

static bool whole_contains(const struct tree_name *top, enum merge_verdict verdict)
{
	return contains(top, verdict) || contains(merge_name(top)->twin, verdict);
}

static bool hold_back_tree(const struct tree_name *top)
{
	bool has_changed = hold_back(top);

	if (top != NULL)
		TREES_EACH_CHILD (child, top)
			has_changed |= hold_back_tree(child);
	return has_changed;
}

static bool hold_back_whole(const struct tree_name *top)
{
	bool has_changed;

	if (!whole_contains(top, MERGE_KEEP) && !whole_contains(top, MERGE_CONFLICT))
		return false;
	has_changed = hold_back_tree(top);
	return hold_back_tree(merge_name(top)->twin) || has_changed;
}

/* ---- private files that the merge would expose to more users ---- */

static bool admits_more(const struct fs_attr *now, const struct fs_attr *old)
{
	return (now->mode & ~old->mode & (S_IXGRP | S_IXOTH)) != 0 ||
	       (now->uid != old->uid && now->uid != 0) ||
	       (now->gid != old->gid && (now->mode & S_IXGRP) != 0);
}

/* `dir` is a name of the backup. */
static bool hold_back_exposed_files(struct merge *m, const struct tree_name *dir)
{
	const struct fs_attr *a = &dir->file->attr;
	bool has_changed = false;

	if (!stays_different(dir) || !merge_is_in_place(dir) || (a->mode & S_IXOTH) != 0 ||
	    merge_name(dir)->changed_at <= m->common ||
	    !admits_more(&dir->file->counterpart->attr, a))
		return false;
	TREES_EACH_CHILD (child, dir)
		has_changed |= hold_back_tree(child);
	if (has_changed)
		text_list_add(&m->open_dirs, "/%s (mode %04o, owner %u:%u)", dir->key,
		              a->mode & 07777, a->uid, a->gid);
	return has_changed;
}

static bool is_below(const struct tree_name *name, const struct tree_name *dir)
{
	while (name != NULL && name != dir)
		name = name->parent;
	return name != NULL;
}

/* Hold back the names outside of the backup's directory `dir` that its side has given to files below the cluster's
 * name `c`. */
static bool hold_back_escapes(const struct tree_name *c, const struct tree_name *dir)
{
	bool has_changed = false;

	if (c->file->counterpart != NULL)
		MERGE_EACH_NAME (b, c->file->counterpart)
			has_changed |= !is_below(b, dir) && hold_back(b);
	TREES_EACH_CHILD (child, c)
		has_changed |= hold_back_escapes(child, dir);
	return has_changed;
}

/* If the cluster has made its directory `c` private, no file is moved or linked out of it. */
static bool hold_back_moves_from_private_dir(const struct tree_name *c)
{
	const struct fs_attr *a = &c->file->attr;

	return trees_is_dir(c) && stays_different(c) && merge_is_in_place(c) &&
	       (a->mode & S_IXOTH) == 0 && admits_more(&c->file->counterpart->attr, a) &&
	       hold_back_escapes(c, merge_name(c)->twin);
}

/* ---- all rules ---- */

static bool hold_back_side(struct merge *m, struct tree_name *root)
{
	bool has_changed = false;

	MERGE_EACH_IN_TREE (name, root) {
		if (is_taken(name) && !fits_into_tree(m, name))
			has_changed |= hold_back(name);
		if (name == name->file->names)
			has_changed |= hold_back_names(name->file);
		has_changed |= hold_back_if_database(name);
		if (merge_name(name)->is_whole)
			has_changed |= hold_back_whole(name);
		if (name->is_present)
			has_changed |= hold_back_moves_from_private_dir(name);
		else if (!m->keeps_access)
			has_changed |= hold_back_exposed_files(m, name);
	}
	return has_changed;
}

/* Whether `name` is a conflict only because one side has moved a directory above it. */
static bool is_only_carried(const struct merge *m, const struct tree_name *name)
{
	const struct tree_file *f = name->file;

	return name->parent != NULL && merge_name(name->parent)->verdict == MERGE_CONFLICT &&
	       merge_inode(f)->is_shared && !merge_is_changed(m, f) &&
	       !merge_is_changed(m, f->counterpart);
}

static void list_conflicts(struct merge *m, struct tree_name *root)
{
	MERGE_EACH_IN_TREE (name, root) {
		const struct merge_name *n = merge_name(name);
		const bool is_conflict = n->verdict == MERGE_CONFLICT;

		if ((is_conflict && !is_only_carried(m, name)) ||
		    (n->is_whole && whole_contains(name, MERGE_CONFLICT)))
			text_list_add(&m->conflicts, "%s", merge_key_of(name));
		if (is_conflict && name->is_present && n->twin == NULL &&
		    name->file->counterpart == NULL)
			text_list_add(&m->kept, "%s", name->key);
	}
}

int merge_reconcile(struct merge *m)
{
	const int rc = mark_boundaries(m);

	if (rc != 0)
		return rc;
	for (bool has_changed = true; has_changed;) {
		has_changed = hold_back_side(m, m->sides.wanted.root);
		has_changed |= hold_back_side(m, m->sides.present.root);
	}
	list_conflicts(m, m->sides.present.root);
	list_conflicts(m, m->sides.wanted.root);
	text_list_sort(&m->conflicts, NULL);
	text_list_sort(&m->kept, NULL);
	text_list_sort(&m->open_dirs, NULL);
	return 0;
}
