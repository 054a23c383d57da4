/* Finds the backup's new files that would undo a removal in the cluster.
 *
 * Editors replace the inode on each save. So a file that only the backup has may be a later version of a file that the
 * cluster has removed. compare.c detects that if the file still has its old path. This module handles the other cases:
 *
 *   - The file has its old name in a directory that has moved.
 *   - The backup's history leads from the old file to the new one, through renames and replacements.
 *   - The cluster's history shows that the cluster created the same path, and removed it again.
 *   - There is no history that could show the opposite. */
#include <errno.h>
#include <stdlib.h>
#include <xxhash.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "merge_priv.h"

static bool is_new(const struct merge *m, const struct tree_name *b)
{
	return b->file->counterpart == NULL && merge_is_mergeable(b) &&
	       merge_name(b)->placed_at > merge_horizon(m);
}

/* The cluster's changes up to this log index are from before the split, or may be those of an earlier merge. */
static uint64_t find_cluster_horizon(const struct merge *m)
{
	return max_u64(m->common, m->receipt.at);
}

/* Returns `b` or the nearest name above it whose directory exists in the cluster too. */
static const struct tree_name *find_top(const struct tree_name *b)
{
	while (b->parent->file->counterpart == NULL)
		b = b->parent;
	return b;
}

static bool is_in_changed_dir(const struct merge *m, const struct tree_name *b)
{
	const struct fs_attr *dir = &find_top(b)->parent->file->counterpart->attr;
	/* The receipt is written to the top directory after `receipt.at`. So it is the only change up to the next
	 * index. */
	const bool has_only_receipt =
	        dir->ino == FS_ROOT_INO && m->receipt.at != 0 && dir->version == m->receipt.at + 1;

	return dir->version > find_cluster_horizon(m) && !has_only_receipt;
}

/* ---- reading the history ---- */

/* Between the history points `from` and `to`, a path has changed from the inode `before` to `after` (0: none). */
struct change {
	uint64_t from, to, before, after, path_hash;
	bool was_dir;
	const struct tree_name *name; /* the backup's name with this path, or NULL */
};

struct changes {
	struct change *at;
	size_t n, cap;
};

static void add_change(const struct merge *m, struct changes *all, const struct past_change *c)
{
	all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(*all->at));
	all->at[all->n++] = (struct change){c->from,
	                                    c->to,
	                                    c->before.ino,
	                                    c->after.ino,
	                                    XXH3_64bits(c->path.p, c->path.len),
	                                    S_ISDIR(c->before.mode),
	                                    trees_find_path(m->sides.wanted.root, c->path)};
}

/* Read the changes of names that the side `s` has made after the log index `after`. */
static int read_changes(const struct merge *m, const struct merge_side *s, uint64_t after,
                        struct changes *all)
{
	struct cluster_pages p = {
	        .op = {FS_OP_PAST_CHANGES, FS_F_EACH,
	               .past = {.path = FS_STR(""), .from = after, .to = PAST_NOW}}};
	struct past_change c;

	while (cluster_next_page(s->cluster, &p))
		while (past_change_next(&p.page, &c))
			if (c.stamp.index > after && c.before.ino != c.after.ino &&
			    c.before.owner == 0 && c.before.ttl_s == 0)
				add_change(m, all, &c);
	return merge_is_unavailable(p.rc) ? 0 : p.rc;
}

/* ---- files that the backup's side has renamed and replaced ---- */

/* What a file of the backup is a version of. */
enum descent { FROM_NOTHING, FROM_KEPT_FILE, FROM_REMOVED_FILE };

struct descent_entry {
	uint64_t key; /* an inode number, or the hash of a path */
	enum descent descent;
	UT_hash_handle hh;
};

static struct descent_entry *find_descent(struct descent_entry *table, uint64_t key)
{
	struct descent_entry *e;

	HASH_FIND(hh, table, &key, sizeof(key), e);
	return e;
}

static void set_descent(struct descent_entry **table, uint64_t key, enum descent descent)
{
	struct descent_entry *e = find_descent(*table, key);

	if (e == NULL) {
		e = mem_zalloc(sizeof(*e));
		e->key = key;
		HASH_ADD(hh, *table, key, sizeof(key), e);
	}
	e->descent = descent;
}

static void free_descents(struct descent_entry *table)
{
	struct descent_entry *e = table, *next;

	HASH_CLEAR(hh, table);
	for (; e != NULL; e = next) {
		next = e->hh.next;
		free(e);
	}
}

/* Returns the descent of the backup's inode `ino`, or an error. */
static int get_descent(const struct merge *m, struct descent_entry *inodes, uint64_t ino,
                       uint64_t last_old)
{
	const struct descent_entry *e = find_descent(inodes, ino);
	const struct fs_op op = {FS_OP_GETATTR, .ino = ino, .at = m->backup.point};
	int rc = 0;

	if (trees_find_file(&m->sides.present, ino) != NULL)
		return FROM_KEPT_FILE;
	if (e != NULL)
		return (int)e->descent;
	if (ino > last_old)
		rc = merge_ask(&m->backup, &op, NULL);
	if (rc == 0)
		return FROM_REMOVED_FILE;
	return merge_is_unavailable(rc) ? FROM_NOTHING : rc;
}

static int compare_changes(const void *left, const void *right)
{
	const struct change *a = left, *b = right;

	return (a->to > b->to) - (a->to < b->to);
}

/* Each new inode inherits the descent of the last file that had its path. */
static int trace_descents(const struct merge *m, struct changes *all, uint64_t last_old,
                          struct descent_entry **inodes)
{
	struct descent_entry *paths = NULL;
	int rc = 0;

	if (all->n > 0)
		qsort(all->at, all->n, sizeof(*all->at), compare_changes);
	for (size_t i = 0; i < all->n && rc >= 0; i++) {
		const struct change *c = &all->at[i];
		const struct descent_entry *last;

		if (c->before != 0 && !c->was_dir) {
			if ((rc = get_descent(m, *inodes, c->before, last_old)) < 0)
				break;
			set_descent(&paths, c->path_hash, (enum descent)rc);
		}
		if (c->after == 0 || (last = find_descent(paths, c->path_hash)) == NULL)
			continue;
		rc = get_descent(m, *inodes, c->after, last_old);
		if (rc == FROM_NOTHING)
			set_descent(inodes, c->after, last->descent);
	}
	free_descents(paths);
	return rc < 0 ? rc : 0;
}

static int follow_backup_history(const struct merge *m, uint64_t last_old)
{
	const struct merge_receipt *r = &m->receipt;
	struct descent_entry *inodes = NULL;
	struct changes all = {0};
	int rc = read_changes(m, &m->backup, merge_horizon(m), &all);

	for (size_t i = 0; i < r->n_copies; i++)
		if (trees_find_file(&m->sides.present, r->copies[i].cluster_ino) != NULL)
			set_descent(&inodes, r->copies[i].backup_ino, FROM_KEPT_FILE);
	if (rc == 0)
		rc = trace_descents(m, &all, last_old, &inodes);
	MERGE_EACH_IN_TREE (b, m->sides.wanted.root) {
		const struct descent_entry *e = find_descent(inodes, b->file->attr.ino);

		if (e == NULL || trees_is_dir(b) || !is_new(m, b))
			continue;
		merge_name(b)->is_successor |= e->descent != FROM_NOTHING;
		merge_name(b)->is_removed |= e->descent == FROM_REMOVED_FILE;
	}
	free_descents(inodes);
	free(all.at);
	return rc;
}

/* ---- paths that the cluster has created and removed ---- */

/* Whether the removed file `old` was the copy of `b` by a merge that has been undone. */
static bool is_undone_copy(const struct merge *m, const struct tree_name *b,
                           const struct fs_attr *old)
{
	return old->mtime_ns == b->file->attr.mtime_ns && !m->receipt.is_interrupted;
}

/* The cluster has removed its files at and below the path of `b` after the history point `at`. Directories do not count,
 * because they do not show whether an undo has removed them. */
static int mark_removed_tree(const struct merge *m, const struct tree_name *b, uint64_t at)
{
	const struct fs_op op = {FS_OP_RESOLVE, .path = fs_str_of(b->key), .at = at};
	struct fs_result old;
	int rc;

	if (!trees_is_dir(b) && !is_new(m, b))
		return 0;
	if ((rc = merge_ask(&m->cluster, &op, &old)) != 0)
		return merge_is_unavailable(rc) || rc == -ELOOP || rc == -ENAMETOOLONG ? 0 : rc;
	if (!trees_is_dir(b) && !is_undone_copy(m, b, &old.attr))
		merge_name(b)->is_removed = true;
	TREES_EACH_CHILD (child, b)
		if ((rc = mark_removed_tree(m, child, at)) != 0)
			return rc;
	return 0;
}

static int follow_cluster_history(const struct merge *m)
{
	struct changes all = {0};
	int rc = read_changes(m, &m->cluster, find_cluster_horizon(m), &all);

	for (size_t i = 0; i < all.n && rc == 0; i++)
		if (all.at[i].before != 0 && all.at[i].name != NULL)
			rc = mark_removed_tree(m, all.at[i].name, all.at[i].from);
	free(all.at);
	return rc;
}

/* ---- names in a directory that both sides have ---- */

/* Whether `b` shows that it has probably taken the place of an older file. `ln -sfn` renames a new link over the old
 * one. */
static bool has_traces_of_replacement(const struct tree_name *b)
{
	const struct store_age *age = &merge_name(b)->age;

	return merge_inode(b->parent->file->counterpart)->is_gone ||
	       (S_ISLNK(b->file->attr.mode) && age->written_at < age->named_at);
}

/* Check whether the cluster has removed the name `b` from the counterpart of its directory. */
static int check_name(const struct merge *m, const struct tree_name *b)
{
	const struct merge_side *base = m->backup.has_base ? &m->backup : &m->cluster;
	const struct tree_file *dir = b->parent->file->counterpart;
	const bool has_rival = trees_find_name(dir->names, b->text) != NULL;
	struct merge_name *n = merge_name(b);
	int rc = RFS_ENOTKEPT;

	n->is_successor |= (has_rival && n->twin == NULL) || has_traces_of_replacement(b);
	if (has_rival || !merge_is_changed(m, dir))
		return 0;
	if (n->age.named_at <= m->common && merge_inode(dir)->is_shared) {
		n->is_removed = true;
		return 0;
	}
	if (!is_in_changed_dir(m, b))
		return 0;
	if (base->has_base)
		rc = merge_ask(base,
		               &(struct fs_op){FS_OP_LOOKUP, .at = base->point,
		                               .entry = {dir->attr.ino, fs_str_of(b->text)}},
		               NULL);
	if (rc == RFS_ENOTKEPT)
		n->is_removed = true;
	else if (rc == 0 || rc == RFS_EDESTROYED)
		n->is_removed |= merge_horizon(m) == m->common;
	return merge_is_unavailable(rc) ? 0 : rc;
}

/* The merge sees only the states that the history has kept. A copy that the backup's side made under another name is a
 * new file.
 *
 * Without the history from the time of the split, the merge cannot tell a new file from a version of a file that the
 * cluster removed. So each new name is then a conflict, if the cluster added or removed a name in its directory. */
int merge_find_removals(const struct merge *m, uint64_t last_old)
{
	bool has_new_files = false, has_contested_dirs = false;
	int rc = 0;

	MERGE_EACH_IN_TREE (b, m->sides.wanted.root) {
		if (!is_new(m, b) || merge_is_key_table(b))
			continue;
		has_new_files = true;
		has_contested_dirs |= is_in_changed_dir(m, b);
		if (find_top(b) == b && (rc = check_name(m, b)) != 0)
			return rc;
	}
	if (has_new_files && m->backup.point != 0)
		rc = follow_backup_history(m, last_old);
	if (rc == 0 && has_contested_dirs && m->cluster.point != 0)
		rc = follow_cluster_history(m);
	return rc;
}
