/* choose.c decides for each file separately what the merge does with it. This module finds the decisions that are
 * invalid in combination, such as two renames that form a cycle, and turns them into conflicts. */
#include <stdio.h>
#include <string.h>
#include "merge_priv.h"

/* ---- SQLite databases: a database and its journal files must all come from the same side ---- */

enum { MAIN, JOURNAL, WAL, SHM, N_MEMBERS };
static const char *const suffixes[N_MEMBERS] = {"", "-journal", "-wal", "-shm"};

/* One file of an SQLite database, with its name in the backup's tree and in the cluster's tree. A name is NULL if that
 * side does not have the file. */
struct member {
	struct tree_name *backup, *cluster;
};

static struct tree_name *find_regular(const struct tree_name *dir, const char *text)
{
	struct tree_name *name = trees_find_name(dir, text);

	return name != NULL && S_ISREG(name->file->attr.mode) ? name : NULL;
}

static struct member find_member(const struct tree_name *companion, size_t stem, size_t kind)
{
	char text[FS_NAME_BYTES_MAX + sizeof("-journal")];
	struct tree_name *own, *other;

	(void)snprintf(text, sizeof(text), "%.*s%s", (int)stem, companion->text, suffixes[kind]);
	own = find_regular(companion->parent, text);
	other = find_regular(companion->parent->match, text);
	return companion->is_present ? (struct member){other, own} : (struct member){own, other};
}

static bool is_changed_by_cluster(const struct merge *m, struct member f, size_t kind)
{
	if (f.cluster == NULL)
		return kind == MAIN && f.backup != NULL && !merge_name(f.backup)->is_added;
	return kind != SHM && (kind == MAIN || f.cluster->file->attr.size > 0) &&
	       merge_is_changed(m, f.cluster->file) && !merge_name(f.cluster)->is_equal;
}

static void keep_member(struct merge *m, struct member f)
{
	if (f.backup != NULL &&
	    (merge_name(f.backup)->is_added || f.backup->file->likeness != TREE_SAME)) {
		f.backup->file->likeness = TREE_SAME;
		merge_keep_names(f.backup->file);
		merge_add_conflict(m, f.backup);
	}
	if (f.cluster != NULL && merge_name(f.cluster)->is_dropped) {
		merge_name(f.cluster)->is_dropped = false;
		if (f.cluster->file->counterpart != NULL)
			merge_keep_names(f.cluster->file->counterpart);
		merge_add_conflict(m, f.cluster);
	}
}

static void reconcile_database(struct merge *m, const struct tree_name *companion, size_t stem)
{
	bool is_changed = false;

	for (size_t k = 0; k < N_MEMBERS; k++)
		is_changed |= is_changed_by_cluster(m, find_member(companion, stem, k), k);
	for (size_t k = 0; k < N_MEMBERS && is_changed; k++)
		keep_member(m, find_member(companion, stem, k));
}

static void reconcile_databases(struct merge *m, struct tree_name *root)
{
	MERGE_EACH_IN_TREE (name, root) {
		const char *dash = strrchr(name->text, '-');

		for (size_t k = JOURNAL; dash != NULL && k < N_MEMBERS; k++)
			if (strcmp(dash, suffixes[k]) == 0)
				reconcile_database(m, name, (size_t)(dash - name->text));
	}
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

/* Returns the directory that will contain `name` after the merge. If that directory already exists in the cluster, the
 * result points into the cluster's tree, and otherwise into the backup's tree. */
static const struct tree_name *future_parent(const struct tree_name *name)
{
	if (name->is_present && name->match != NULL && merge_name(name->match)->is_added)
		name = name->match;
	return name->is_present || name->parent->match == NULL ? name->parent : name->parent->match;
}

/* Whether the parents of `name` would form a cycle after the merge. That happens if one side moved directory A into B,
 * and the other side moved B into A. */
static bool leads_into_cycle(const struct tree_name *name)
{
	for (const struct tree_name *fast = future_parent(name); fast != NULL;
	     fast = future_parent(fast)) {
		if ((fast = future_parent(fast)) == NULL)
			break;
		if ((name = future_parent(name)) == fast)
			return true;
	}
	return false;
}

static const struct tree_name *find_boundary(const struct tree_name *name)
{
	do
		name = name->is_present ? name->parent : future_parent(name);
	while (name->parent != NULL && !merge_name(name)->is_zone && !merge_name(name)->has_quota);
	return name;
}

static bool can_add(const struct tree_name *name)
{
	const struct tree_name *rival = trees_find_rival(name);
	const struct tree_file *now = name->file->counterpart;

	if ((rival != NULL && !merge_name(rival)->is_dropped) ||
	    (name->parent->match == NULL && merge_name(name->parent)->is_refused))
		return false;
	return now == NULL ||
	       (!leads_into_cycle(name) && find_boundary(name) == find_boundary(now->names));
}

/* Check each name that the merge plans to add to the cluster, and cancel the addition if can_add() rejects it. Returns
 * whether any addition was cancelled. */
static bool check_added_names(struct merge *m)
{
	bool has_withdrawn = false;

	MERGE_EACH_IN_TREE (name, m->sides.wanted.root) {
		if (!merge_name(name)->is_added || can_add(name))
			continue;
		if (merge_is_changed(m, name->file))
			MERGE_EACH_NAME (link, name->file)
				merge_add_conflict(m, link);
		merge_name(name)->is_conflict = name->file->counterpart != NULL;
		name->file->likeness = TREE_SAME;
		merge_keep_names(name->file);
		has_withdrawn = true;
	}
	return has_withdrawn;
}

static void add_needed_dirs(const struct merge *m)
{
	MERGE_EACH_IN_TREE (name, m->sides.wanted.root)
		for (struct tree_name *dir = name->parent;
		     merge_name(name)->is_added && dir->match == NULL; dir = dir->parent)
			merge_name(dir)->is_added = true;
}

static void keep_needed_dirs(struct merge *m)
{
	MERGE_EACH_IN_TREE (name, m->sides.present.root) {
		struct merge_name *choice = merge_name(name);

		if (choice->is_dropped && choice->is_zone && name->match == NULL) {
			choice->is_dropped = false;
			merge_add_conflict(m, name);
		}
		for (struct tree_name *dir = name->parent;
		     !choice->is_dropped && dir != NULL && dir->match == NULL; dir = dir->parent)
			merge_name(dir)->is_dropped = false;
	}
}

/* ---- private files that the merge would expose to more users ---- */

static bool admits_more(const struct fs_attr *now, const struct fs_attr *old)
{
	return (now->mode & ~old->mode & (S_IXGRP | S_IXOTH)) != 0 ||
	       (now->uid != old->uid && now->uid != 0) ||
	       (now->gid != old->gid && (now->mode & S_IXGRP) != 0);
}

static void note_open_dir(struct merge *m, const struct tree_name *dir)
{
	const struct fs_attr *a = &dir->file->attr;

	text_list_add(&m->open_dirs, "/%s (mode %04o, owner %u:%u)", dir->key, a->mode & 07777,
	              a->uid, a->gid);
}

/* Whether the backup's file `name` will still be below the directory `dir` after the merge. The cluster may have moved
 * the file, or one of its parent directories, elsewhere. */
static bool ends_up_below(const struct tree_name *name, const struct tree_name *dir)
{
	if (!merge_name(name)->is_added && name->match == NULL && name->file->counterpart != NULL)
		name = name->file->counterpart->names;
	if (leads_into_cycle(name))
		/* The parent directories form a cycle, so the loop below might never end. check_added_names() breaks
		 * the cycle later. */
		return true;
	while ((name = future_parent(name)) != NULL)
		if (name == dir || name == dir->match)
			return true;
	return false;
}

static bool check_exposure(struct merge *m, const struct tree_name *name)
{
	for (const struct tree_name *dir = name->parent; dir != NULL; dir = dir->parent) {
		if ((dir->file->attr.mode & S_IXOTH) != 0 || !merge_is_changed(m, dir->file))
			continue;
		if (!ends_up_below(name, dir))
			return true;
		if (merge_name(dir)->is_conflict &&
		    admits_more(&dir->file->counterpart->attr, &dir->file->attr)) {
			note_open_dir(m, dir);
			return true;
		}
	}
	return false;
}

static void hold_back_exposed_files(struct merge *m)
{
	MERGE_EACH_IN_TREE (name, m->sides.wanted.root)
		if ((merge_name(name)->is_added || name->file->likeness != TREE_SAME) &&
		    check_exposure(m, name))
			keep_member(m, (struct member){.backup = name});
}

int merge_reconcile(struct merge *m)
{
	const int rc = mark_boundaries(m);

	if (rc != 0)
		return rc;
	add_needed_dirs(m);
	do {
		reconcile_databases(m, m->sides.present.root);
		reconcile_databases(m, m->sides.wanted.root);
		if (!m->keeps_access)
			hold_back_exposed_files(m);
		keep_needed_dirs(m);
	} while (check_added_names(m));
	return 0;
}
