/* Computes a certificate's access level in each directory of the access table. Derives the levels for paths, inodes and
 * ranges of keys from these. */
#include "access_view.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "access_former.h"
#include "key_table.h"

struct access_view {
	const struct access_table *t;
	uint64_t id, before;
	uint8_t levels[]; /* the certificate's enum access_level in each of t->dirs */
};

static size_t position_of(const struct access_table *t, const struct access_dir *dir)
{
	return (size_t)(dir - t->dirs);
}

static enum access_level lower_level(enum access_level a, enum access_level b)
{
	return a < b ? a : b;
}

static void raise_level(struct access_view *v, size_t dir, enum access_level level)
{
	if (v->levels[dir] < level)
		v->levels[dir] = (uint8_t)level;
}

/* Apply the rules for `subject`, which is everyone, the certificate itself, or one of its groups. The certificate's
 * access level in a directory can only rise. `own` is scratch space, one byte for each directory. One pass is enough,
 * because the table lists a parent before its children. */
static void add_subject(struct access_view *v, uint64_t subject, uint8_t *own)
{
	if (access_included_since(v->t, subject, v->id) >= v->before)
		return;
	for (size_t i = 0; i < v->t->n_dirs; i++) {
		const struct access_dir *dir = &v->t->dirs[i];
		const bool inherits = dir->parent != NULL && dir->reset_at < v->before;

		own[i] = inherits ? own[position_of(v->t, dir->parent)] : ACCESS_NONE;
		for (size_t k = 0; k < dir->n_rules; k++) {
			const struct access_rule *r = &dir->rules[k];

			if (r->subject == subject)
				own[i] = (uint8_t)(r->since < v->before ? r->level : ACCESS_NONE);
		}
		raise_level(v, i, (enum access_level)own[i]);
	}
}

/* Let the certificate reach what it may read: give it ACCESS_PASS in each directory above a readable one. Also give it
 * ACCESS_STAT for each directory whose parent it may read. */
static void add_ways(struct access_view *v)
{
	raise_level(v, 0, ACCESS_PASS);
	for (size_t i = v->t->n_dirs; i-- > 1;) {
		size_t parent = position_of(v->t, v->t->dirs[i].parent);

		if (v->levels[i] >= ACCESS_PASS)
			raise_level(v, parent, ACCESS_PASS);
		if (v->levels[parent] >= ACCESS_READ)
			raise_level(v, i, ACCESS_STAT);
	}
}

struct access_view *access_view_new(const struct access_table *t, uint64_t id)
{
	return access_view_before(t, id, ACCESS_NOW);
}

struct access_view *access_view_before(const struct access_table *t, uint64_t id, uint64_t before)
{
	struct access_view *v = mem_zalloc(sizeof(*v) + t->n_dirs);
	uint8_t *own = mem_zalloc(t->n_dirs);
	size_t n_groups;
	const struct access_member *groups = access_find_groups(t, id, &n_groups);

	v->t = t;
	v->id = id;
	v->before = before;
	add_subject(v, access_id_of_name(FS_STR(ACCESS_EVERYONE)), own);
	add_subject(v, id, own);
	for (size_t i = 0; i < n_groups; i++)
		add_subject(v, access_id_of_name(groups[i].group), own);
	add_ways(v);
	free(own);
	return v;
}

/* ---- levels ---- */

enum access_level access_level_of_dir(const struct access_view *v, const struct access_dir *dir)
{
	return v != NULL ? (enum access_level)v->levels[position_of(v->t, dir)] : ACCESS_WRITE;
}

/* Returns the access level for the files in `dir` that have no entry of their own in the access table. */
static enum access_level level_inside(const struct access_view *v, const struct access_dir *dir)
{
	enum access_level level = access_level_of_dir(v, dir);

	return level >= ACCESS_READ ? level : ACCESS_NONE;
}

enum access_level access_level_of_path(const struct access_view *v, struct fs_str path)
{
	char key[FS_NAME_BYTES_MAX];
	const struct access_dir *dir;
	struct fs_str name;
	bool is_exact;

	if (v == NULL)
		return ACCESS_WRITE;
	if (key_table_has_path(path, &name))
		return access_level_of_key(v, etcd_path_of(key_table_key(name, key)));
	dir = access_find_path(v->t, path, &is_exact);
	return is_exact ? access_level_of_dir(v, dir) : level_inside(v, dir);
}

enum access_level access_level_of_key(const struct access_view *v, struct fs_str path)
{
	bool is_exact;

	if (v == NULL)
		return ACCESS_WRITE;
	return level_inside(v, access_find_path(v->t, etcd_directory_of(path), &is_exact));
}

static enum access_level level_in_former(const struct access_view *v, const struct access_former *f)
{
	return access_levels_get(v->t, f->levels, v->id, v->before);
}

static enum access_level level_of_nameless(const struct access_view *v,
                                           const struct access_dir *top, uint64_t last_zone)
{
	enum access_level level = level_inside(v, top);

	for (size_t i = 0; last_zone < v->t->last_zone && i < v->t->n_dirs; i++) {
		const struct access_dir *dir = &v->t->dirs[i];

		if (dir->zone > last_zone && access_path_is_below(dir->path, top->path))
			level = lower_level(level, level_inside(v, dir));
	}
	for (size_t i = 0; last_zone < v->t->last_zone && i < v->t->n_formers; i++) {
		const struct access_former *f = &v->t->formers[i];

		if (f->zone > last_zone && f->is_closed &&
		    (f->home == NULL || f->home == top ||
		     access_path_is_below(f->home->path, top->path)))
			level = lower_level(level, level_in_former(v, f));
	}
	return level;
}

/* Returns the access level for an inode of a removed zone (a subtree with its own access rules). The caller gets the
 * lower of two levels: its level in that zone at the time of the removal, and its current level in the enclosing
 * zone. */
static enum access_level level_in_ended_zone(const struct access_view *v,
                                             const struct access_inode *n)
{
	const struct access_former *f = access_find_former(v->t, n->zone);

	if (f == NULL || f->home == NULL)
		return ACCESS_NONE;
	return lower_level(level_in_former(v, f),
	                   level_of_nameless(v, f->home, n->is_nameless ? n->last_zone : n->zone));
}

bool access_closed_zone_has_left(const struct access_view *v, uint64_t zone, struct fs_str path)
{
	const struct access_former *f;
	const struct access_dir *dir;

	if (v == NULL)
		return false;
	if ((dir = access_find_zone(v->t, zone)) != NULL)
		return level_inside(v, dir) < ACCESS_READ && dir->parent != NULL &&
		       !access_path_is_below(etcd_path_of(path), dir->path);
	f = access_find_former(v->t, zone);
	return f != NULL && f->is_closed && level_in_former(v, f) < ACCESS_READ;
}

enum access_level access_level_of_inode(const struct access_view *v, const struct access_inode *n)
{
	const struct access_dir *dir;

	if (v == NULL)
		return ACCESS_WRITE;
	if ((dir = access_find_ino(v->t, n->ino)) != NULL)
		return access_level_of_dir(v, dir);
	if ((dir = access_find_zone(v->t, n->zone)) == NULL)
		return level_in_ended_zone(v, n);
	return n->is_nameless ? level_of_nameless(v, dir, n->last_zone) : level_inside(v, dir);
}

bool access_sees_name(const struct access_view *v, const struct access_inode *dir,
                      struct fs_str name)
{
	const enum access_level level = access_level_of_inode(v, dir);
	char path[FS_PATH_BYTES_MAX + 1 + FS_NAME_BYTES_MAX];
	struct fs_str above;

	if (key_table_is_name(dir->ino, name))
		return true;
	if (level >= ACCESS_READ || fs_str_cmp(name, FS_STR("..")) == 0)
		return level >= ACCESS_STAT;
	if (level < ACCESS_PASS || fs_name_check(name) != 0)
		return false;
	above = access_find_ino(v->t, dir->ino)->path;
	memcpy(path, above.p, above.len);
	path[above.len] = '/';
	memcpy(path + above.len + 1, name.p, name.len);
	return access_level_of_path(v, (struct fs_str){path, above.len + 1 + name.len}) >=
	       ACCESS_PASS;
}

static bool range_meets_dir(const struct etcd_range *range, const struct access_dir *dir)
{
	/* In etcd's JSON API, the leading slash of a range matters: a range from "/a" covers only keys with that slash,
	 * and a range from "a" only keys without it. Treat every JSON request as ETCD_PATHS, because
	 * etcd_range_overlaps() makes this distinction for that dialect. */
	const struct etcd_range asked = {range->key, range->end,
	                                 range->dialect == ETCD_EXACT ? ETCD_EXACT : ETCD_PATHS};
	char prefix[FS_PATH_BYTES_MAX + 1];

	memcpy(prefix, dir->path.p, dir->path.len);
	prefix[dir->path.len] = '/';
	return etcd_range_overlaps(&asked, (struct fs_str){prefix, dir->path.len + 1});
}

enum access_level access_level_of_range(const struct access_view *v, const struct etcd_range *range)
{
	enum access_level level;
	struct fs_str top;

	if (v == NULL || range->end.len == 0)
		return access_level_of_path(v, range->key);
	top = etcd_range_directory(range);
	level = access_level_of_path(v, top);
	for (size_t i = 0; i < v->t->n_dirs; i++) {
		const struct access_dir *dir = &v->t->dirs[i];

		if (v->levels[i] < level && dir->path.len > top.len && range_meets_dir(range, dir))
			level = access_level_of_dir(v, dir);
	}
	return level;
}

/* ---- a certificate's part of the table ---- */

/* Clients of release 1.3.0 cannot decode them, and no client needs them. */
static void clear_times(struct access_table *t)
{
	for (size_t i = 0; i < t->n_dirs; i++)
		t->dirs[i].reset_at = 0;
	for (size_t i = 0; i < t->n_rules; i++)
		t->rules[i].since = 0;
	for (size_t i = 0; i < t->n_members; i++)
		t->members[i].since = 0;
}

void access_view_encode(const struct access_view *v, struct buf *out)
{
	const struct access_table *t = v->t;
	struct access_table part = {.last_zone = t->last_zone,
	                            .dirs = mem_calloc(t->n_dirs, sizeof(*t->dirs)),
	                            .rules = mem_calloc(t->n_rules + 1, sizeof(*t->rules))};
	const struct access_member *groups = access_find_groups(t, v->id, &part.n_members);

	if (groups != NULL)
		part.members = mem_dup(groups, part.n_members * sizeof(*groups));
	for (size_t i = 0; i < t->n_dirs; i++) {
		const struct access_dir *dir = &t->dirs[i];

		if (v->levels[i] < ACCESS_STAT)
			continue;
		part.dirs[part.n_dirs++] = *dir;
		for (size_t k = 0; k < dir->n_rules; k++)
			if (access_includes(t, dir->rules[k].subject, v->id))
				part.rules[part.n_rules++] = dir->rules[k];
	}
	clear_times(&part);
	access_encode(&part, out);
	free(part.dirs);
	free(part.rules);
	free(part.members);
}
