/* Computes the new table of access rules when a directory that it lists is renamed or removed.
 *
 * Each inode contains the number of its *zone*, the nearest directory tree with its own rules, and no inode is
 * renumbered here. So a directory can move into another zone only if it is the top of a zone itself. Every refusal is
 * -EBUSY, because after -EXDEV mv(1) would copy the files, and the copy would have no rules. */
#include "zone_move.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../../base/check.h"
#include "../../../base/mem.h"
#include "../../../model/access_former.h"
#include "../../watch_backlog.h"
#include "../../inodes/inode.h"
#include "../../inodes/zones.h"
#include "../../lifetime/load.h"
#include "../../names/dir_paths.h"
#include "../../names/table_lookup.h"
#include "new_rights.h"

#define MOVES_MAX 2u

struct dir_move {
	const struct access_dir *top;
	/* The directory's new path, which is empty if the directory is removed. */
	struct store_full_path to;
	uint64_t new_parent;
	bool leaves_zone;
};

struct plan {
	struct dir_move moves[MOVES_MAX];
	size_t n_moves;
	struct access_table draft;
	size_t cap_dirs;
	struct buf formers;
	/* The new paths of the moved directories. `draft` points to them, and they are freed with the plan. */
	char **paths;
	size_t n_paths;
};

bool store_zone_may_move(const struct store *s, const struct store_inode *n)
{
	return store_has(s, FEATURE_ZONE_MOVES) && !s->origin.caller.is_limited &&
	       access_find_ino(store_access_table(s), n->attr.ino) != NULL;
}

static bool is_within(const struct access_dir *dir, const struct access_dir *top)
{
	return dir == top || access_path_is_below(dir->path, top->path);
}

static const struct access_dir *zone_top_of(const struct access_dir *dir)
{
	while (dir->zone == 0 && dir->parent != NULL)
		dir = dir->parent;
	return dir;
}

/* ---- checks ---- */

/* Refuse the move if the hidden table of keys (.raft/keys) has an etcd key below the directory. Such a key would not
 * move with the directory, so other access rules would then apply to it. */
static int refuse_table_key(struct store *, const struct record_dentry *d, void *dir)
{
	return store_key_is_below(d->key, *(struct fs_str *)dir, &(struct fs_str){0}) ? -EBUSY : 0;
}

static int refuse_table_keys(struct store *s, struct fs_str dir)
{
	return store_table_each_below(s, dir, refuse_table_key, &dir);
}

/* Whether the directory `top`, which must have its own rules, may move into the tree of `parent`. The access rules that
 * it would inherit there must not grant additional access, and the inherited history mode must stay the same. */
static bool may_adopt(const struct store *s, const struct access_dir *top,
                      const struct access_dir *parent)
{
	struct access_dir adopted = *top;
	uint64_t last_point = 0;
	const enum past_mode mode = store_zone_history(s, parent->zone, &last_point);

	adopted.parent = parent;
	return top->zone != 0 && !access_exceeds_dir(store_access_table(s), &adopted, top) &&
	       mode == store_zone_history(s, zone_top_of(top->parent)->zone, &last_point) &&
	       (mode != PAST_OFF || !access_has_history_modes(store_access_table(s)));
}

static int begin_move(struct store *s, const struct store_zone_move *from, struct dir_move *m)
{
	const struct access_table *t = store_access_table(s);
	const struct access_dir *parent;
	struct store_inode dir;
	int rc;

	m->top = access_find_ino(t, from->n->attr.ino);
	m->leaves_zone = true;
	if (from->to != NULL) {
		if (store_inode_load(s, from->to->dir, STORE_FAILED, &dir) != 0)
			return STORE_FAILED;
		if (!store_path_of(s, from->to, &m->to))
			return -ENOENT;
		if (m->to.text.len == 0)
			return -ENAMETOOLONG;
		parent = access_find_zone(t, dir.zone);
		m->new_parent = dir.attr.ino;
		m->leaves_zone = parent != zone_top_of(m->top->parent);
		if (m->leaves_zone && !may_adopt(s, m->top, parent))
			return -EBUSY;
	}
	rc = refuse_table_keys(s, m->top->path);
	return rc == 0 && m->to.text.len > 0 ? refuse_table_keys(s, m->to.text) : rc;
}

/* ---- building the new table of access rules ---- */

/* Record `dir` as a former zone (model/access_former.h). If the zone was closed, the cluster still counts as
 * restricted. Clients do not get the list of former zones. */
static void add_former(const struct store *s, struct plan *p, const struct access_dir *dir,
                       const struct access_dir *above)
{
	struct access_former f = {dir->zone, dir->ino, zone_top_of(above)->zone,
	                          .is_closed = access_closes(store_access_table(s), dir, above)};
	SCOPED(buf_free) struct buf levels = {0};

	f.history = store_zone_history(s, dir->zone, &f.last_point);
	access_levels_put(&levels, dir);
	f.levels = fs_str_of_buf(&levels);
	access_former_put(&p->formers, &f);
}

/* Add a directory to the new table of access rules, unless it is there already. */
static void add_dir(struct plan *p, struct access_dir dir)
{
	struct access_table *draft = &p->draft;

	for (size_t i = 0; i < draft->n_dirs; i++)
		if (draft->dirs[i].ino == dir.ino)
			return;
	draft->dirs = mem_grow(draft->dirs, &p->cap_dirs, draft->n_dirs + 1, sizeof(dir));
	draft->dirs[draft->n_dirs++] = dir;
}

static struct fs_str join_path(struct plan *p, struct fs_str head, struct fs_str tail)
{
	char *path = p->paths[p->n_paths++] = mem_alloc(head.len + tail.len);

	memcpy(path, head.p, head.len);
	memcpy(path + head.len, tail.p, tail.len);
	return (struct fs_str){path, head.len + tail.len};
}

static const struct dir_move *find_move(const struct plan *p, const struct access_dir *dir)
{
	for (size_t i = 0; i < p->n_moves; i++)
		if (is_within(dir, p->moves[i].top))
			return &p->moves[i];
	return NULL;
}

/* Find the directories that must stay in the table of access rules after the moves: those with rules or a history mode
 * of their own, and those that are still above one. Returns a flag for each directory of `t`. */
static bool *find_needed_dirs(const struct access_table *t, const struct plan *p)
{
	bool *is_needed = mem_calloc(t->n_dirs, sizeof(*is_needed));

	is_needed[0] = true;
	for (size_t i = t->n_dirs; i-- > 1;) {
		const struct access_dir *dir = &t->dirs[i];
		const struct dir_move *m = find_move(p, dir);

		is_needed[i] |= dir->zone != 0 && (m == NULL || m->to.text.len > 0);
		if (is_needed[i] && (m == NULL || m->top != dir))
			is_needed[dir->parent - t->dirs] = true;
	}
	return is_needed;
}

static int copy_dir(struct plan *p, struct access_dir dir, const struct dir_move *m)
{
	if (m != NULL)
		dir.path = join_path(p, m->to.text,
		                     (struct fs_str){dir.path.p + m->top->path.len,
		                                     dir.path.len - m->top->path.len});
	p->draft.dirs[p->draft.n_dirs++] = dir;
	for (size_t i = 0; i < dir.n_rules; i++) {
		p->draft.rules[p->draft.n_rules] = dir.rules[i];
		p->draft.rules[p->draft.n_rules++].path = dir.path;
	}
	return dir.path.len < FS_PATH_BYTES_MAX ? 0 : -ENAMETOOLONG;
}

static int add_new_parents(struct store *s, struct plan *p, const struct dir_move *m)
{
	struct fs_str path = m->to.text;
	struct store_inode dir = {.parent = m->new_parent};
	const char *slash;

	while (path.len > 0 && (slash = memrchr(path.p, '/', path.len)) != NULL) {
		path.len = (uint32_t)(slash - path.p);
		if (store_inode_load(s, dir.parent, STORE_FAILED, &dir) != 0)
			return STORE_FAILED;
		add_dir(p, (struct access_dir){.path = path, .ino = dir.attr.ino});
	}
	return 0;
}

static int fill_draft(struct store *s, struct plan *p)
{
	const struct access_table *t = store_access_table(s);
	bool *is_needed = find_needed_dirs(t, p);
	int rc = 0;

	p->cap_dirs = t->n_dirs;
	p->paths = mem_calloc(t->n_dirs, sizeof(*p->paths));
	p->draft = (struct access_table){t->last_zone,
	                                 mem_calloc(t->n_dirs, sizeof(*t->dirs)),
	                                 mem_calloc(t->n_rules + 1, sizeof(*t->rules)),
	                                 t->members,
	                                 .n_members = t->n_members,
	                                 .n_outsiders = t->n_outsiders};
	buf_put(&p->formers, t->former_bytes.p, t->former_bytes.len);
	for (size_t i = 0; rc == 0 && i < t->n_dirs; i++) {
		const struct access_dir *dir = &t->dirs[i];
		const struct dir_move *m = find_move(p, dir);

		if (m != NULL && m->leaves_zone && dir->zone != 0)
			add_former(s, p, dir, m->top->parent);
		if (is_needed[i])
			rc = copy_dir(p, *dir, m);
	}
	for (size_t i = 0; rc == 0 && i < p->n_moves; i++)
		rc = add_new_parents(s, p, &p->moves[i]);
	access_former_trim(&p->formers);
	p->draft.former_bytes = fs_str_of_buf(&p->formers);
	free(is_needed);
	return rc != 0 ? rc : store_rights_check_limits(&p->draft);
}

int store_zone_plan_moves(struct store *s, const struct store_zone_move *moves, size_t n,
                          struct buf *table)
{
	struct plan *p = NULL;
	int rc = 0;

	rfs_check(n <= MOVES_MAX);
	for (size_t i = 0; rc == 0 && i < n; i++) {
		if (!store_zone_may_move(s, moves[i].n))
			continue;
		if (p == NULL)
			p = mem_zalloc(sizeof(*p));
		rc = begin_move(s, &moves[i], &p->moves[p->n_moves++]);
	}
	if (p == NULL)
		return 0;
	if (rc == 0 && (rc = fill_draft(s, p)) == 0)
		access_encode(&p->draft, table);
	while (p->n_paths > 0)
		free(p->paths[--p->n_paths]);
	free(p->paths);
	free(p->draft.dirs);
	free(p->draft.rules);
	buf_free(&p->formers);
	free(p);
	return rc;
}

void store_zone_finish_moves(struct store *s, struct buf *table)
{
	const struct access_table *t;
	struct store_inode n;

	if (table->len == 0)
		return;
	store_history_note_move(s);
	store_rights_install(s, table);
	buf_free(table);
	/* A directory created through etcd's API is normally removed when it becomes empty. Turn that off for the
	 * directories that, after the move, are ancestors of a directory with access rules. */
	t = store_access_table(s);
	for (size_t i = 0; i < t->n_dirs && s->fail.code == 0; i++) {
		if (t->dirs[i].zone != 0 ||
		    store_inode_load(s, t->dirs[i].ino, STORE_FAILED, &n) != 0 ||
		    !n.vanishes_if_empty)
			continue;
		n.vanishes_if_empty = false;
		store_inode_save_quietly(s, &n);
	}
}

/* ---- access rules for files that are restored from the history ---- */

bool store_zone_copy_opens(const struct store *s, uint64_t ino, uint64_t zone, uint64_t to)
{
	const struct access_table *t = store_access_table(s);
	const struct access_dir *target = access_find_zone(t, to), *dir = access_find_ino(t, ino);

	if (!store_has(s, FEATURE_ZONE_MOVES) || target == NULL)
		return false;
	if (dir == NULL || dir->zone == 0)
		dir = access_find_zone(t, zone);
	if (dir != NULL && !is_within(target, dir) && access_exceeds_dir(t, target, dir))
		return true;
	for (size_t i = t->n_formers; i-- > 0;) {
		const struct access_former *f = &t->formers[i];

		if (f->ino == ino || (f->zone == zone && dir == NULL))
			return f->is_closed && access_exceeds_levels(t, target, f->levels);
	}
	return false;
}
