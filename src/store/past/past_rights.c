/* Applies the current access rules to the old inodes in the history (docs/internals/rights.md, "The past"). */
#include "past_rights.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include "../inodes/inode.h"

struct access_inode store_past_access(const struct past_tree *t, const struct past_inode *file)
{
	const struct store_inode *n = &file->n;

	return (struct access_inode){n->attr.ino, n->zone, true,
	                             n->attr.nlink == 0 ? n->last_zone : t->last_zone};
}

/* A lower bound for the caller's access level to an old inode in the history. The bound holds even if the inode has
 * been moved since. */
static enum access_level lowest_level(const struct past_tree *t, const struct past_inode *file)
{
	const struct access_inode described = store_past_access(t, file);

	return access_level_of_inode(t->s->view, &described);
}

static enum access_level level_of_zone(const struct store *s, uint64_t zone)
{
	return access_level_of_inode(s->view, &(struct access_inode){.zone = zone});
}

/* The old inode `then` may have come under stricter access rules later. Returns the caller's level under the last rules
 * that applied to the inode, as an upper bound for the access to the old version.
 *
 * An inode that still has a name may have moved to another directory, so its present rules always count. The last rules
 * of a removed inode count only if its zone number differs from then->zone. Otherwise the result is ACCESS_WRITE, which
 * restricts nothing. */
static enum access_level level_since(struct past_tree *t, const struct store_inode *then)
{
	const struct past_subject of = {RECORD_INODE, then->attr.ino, 0};
	struct record_image image;
	uint64_t zone = then->zone;
	struct store_inode n;
	size_t head;

	if (store_inode_read(t->s, of.first, -ENOENT, &n) == 0)
		return n.attr.nlink > 0 || n.zone != zone ? level_of_zone(t->s, n.zone)
		                                          : ACCESS_WRITE;
	for (uint64_t point = t->point;
	     point != PAST_NOW && store_image_seek(t->s, of, point, &image, &point, &t->image) == 1;
	     point++)
		if (record_get_inode_head(image.value, of.first, &n, &head) == NULL)
			zone = n.zone;
	return zone != then->zone ? level_of_zone(t->s, zone) : ACCESS_WRITE;
}

/* If the directory `ino` once had its own access rules, and was then removed or moved, return the zone number that it
 * had. Otherwise return 0. */
static uint64_t find_former_zone(const struct access_table *table, uint64_t ino)
{
	for (size_t i = table->n_formers; i-- > 0;)
		if (table->formers[i].ino == ino)
			return table->formers[i].zone;
	return 0;
}

static bool put_in_front(const char *begin, char **at, struct fs_str name)
{
	if (name.len + 1 > (size_t)(*at - begin))
		return false;
	*at -= name.len;
	memcpy(*at, name.p, name.len);
	*--*at = '/';
	return true;
}

/* Returns the caller's access level for the path that `file` had in the old tree `t`, under the current access rules.
 * The level is lowered if the file or one of its directories has come under stricter rules since (level_since()).
 * Overwrites *file.
 *
 * The path is built upwards, until a directory is reached that is in the table of access rules. The rules below that
 * one belong to other directories, which have got these names later. They open no contents (`of_contents`). */
static enum access_level level_of_place(struct past_tree *t, struct past_inode *file,
                                        bool of_contents)
{
	const struct access_table *table = store_access_table(t->s);
	char path[2 * FS_PATH_BYTES_MAX + 2], *const end = path + sizeof(path), *at = end;
	enum access_level level = ACCESS_WRITE;
	const struct access_dir *dir;
	struct record_dentry d;
	uint64_t zone;

	while ((dir = access_find_ino(table, file->n.attr.ino)) == NULL) {
		const enum access_level since = level_since(t, &file->n);

		level = MIN(level, since);
		if ((zone = find_former_zone(table, file->n.attr.ino)) != 0)
			return MIN(level, level_of_zone(t->s, zone));
		if (store_past_dentry(t, file->n.parent, file->n.cookie, &d) != 0 ||
		    d.ino != file->n.attr.ino)
			return ACCESS_NONE;
		if (d.in_table)
			return MIN(level, access_level_of_key(t->s->view, d.key));
		if (!put_in_front(path, &at, d.name) ||
		    store_past_inode(t, file->n.parent, file) != 0)
			return ACCESS_NONE;
	}
	if (of_contents && access_level_of_dir(t->s->view, dir) < ACCESS_READ)
		return ACCESS_NONE;
	if (dir->path.len > 0 && !put_in_front(path, &at, dir->path))
		return ACCESS_NONE;
	return MIN(level, access_level_of_path(t->s->view,
	                                       (struct fs_str){at + 1, (uint32_t)(end - at - 1)}));
}

/* Whether to derive the caller's access to the old inode `n` from its path. This is needed if a directory was given its
 * own access rules after the time of the tree `t`, because the old inode's zone number does not reflect those rules. It
 * is possible only if the table of rules still describes the zone of `n`, and all zones that were created later. */
static bool knows_later_zones(const struct past_tree *t, const struct store_inode *n)
{
	const struct access_table *table = store_access_table(t->s);

	if (t->last_zone >= table->last_zone || access_find_zone(table, n->zone) == NULL)
		return false;
	for (size_t i = 0; i < table->n_formers; i++) {
		const struct access_former *f = &table->formers[i];

		if (f->zone > t->last_zone && f->is_closed &&
		    (f->ino == 0 || n->parent == store_paths_table(t->s)))
			return false;
	}
	return true;
}

/* The caller's access level for an old inode, from the access rules for that inode alone. Unlike store_past_level(),
 * this function ignores whether the caller may read the inode's directory. Overwrites *file. */
static enum access_level find_level(struct past_tree *t, struct past_inode *file, bool of_contents)
{
	const enum access_level lowest = lowest_level(t, file);
	enum access_level level;

	if (lowest >= ACCESS_READ || !knows_later_zones(t, &file->n) ||
	    access_find_ino(store_access_table(t->s), file->n.attr.ino) != NULL)
		return lowest;
	level = level_of_place(t, file, of_contents);
	return level >= ACCESS_READ ? level : lowest;
}

/* Whether the caller may read the directory that contained `n` in the old tree `t`. The caller then sees at least the
 * attributes of `n`, so that no file seems to be missing from the directory. */
static bool is_in_readable_dir(struct past_tree *t, const struct store_inode *n,
                               struct past_inode *dir)
{
	struct record_dentry d;

	if (n->parent == store_paths_table(t->s))
		return store_past_dentry(t, n->parent, n->cookie, &d) == 0 &&
		       d.ino == n->attr.ino &&
		       access_level_of_key(t->s->view, d.key) >= ACCESS_READ;
	return store_past_inode(t, n->parent, dir) == 0 && find_level(t, dir, false) >= ACCESS_READ;
}

static enum access_level level_of(const struct past_tree *t, const struct past_inode *file,
                                  bool of_contents)
{
	enum access_level level = lowest_level(t, file);
	struct past_inode other;
	/* Read through a second handle on the old tree. Reading through `t` would invalidate a record that the caller
	 * may still use. */
	struct past_tree own;

	if (level >= ACCESS_READ || file->n.attr.nlink == 0)
		return level;
	store_past_open_same(t, &own);
	other = *file;
	level = find_level(&own, &other, of_contents);
	if (level < ACCESS_STAT && is_in_readable_dir(&own, &file->n, &other))
		level = ACCESS_STAT;
	store_past_close(&own);
	return level;
}

enum access_level store_past_level(const struct past_tree *t, const struct past_inode *file)
{
	return level_of(t, file, false);
}

bool store_past_may_read(const struct past_tree *t, const struct past_inode *file)
{
	struct store *s = t->s;
	const struct access_table *table = store_access_table(s);
	const struct access_view *present = s->view;
	const struct fs_caller caller = s->origin.caller;
	struct access_view *earlier;
	bool may_read;

	if (level_of(t, file, !S_ISDIR(file->n.attr.mode)) < ACCESS_READ)
		return false;
	if (!caller.is_limited || file->changed_at == 0 || S_ISDIR(file->n.attr.mode) ||
	    access_last_grant(table, caller.id) < file->changed_at)
		return true;
	s->view = earlier = access_view_before(table, caller.id, file->changed_at);
	may_read = level_of(t, file, true) >= ACCESS_READ;
	s->view = present;
	free(earlier);
	return may_read;
}
