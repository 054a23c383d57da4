/* Keeps the table of access rules in memory, and caches the access levels of recent callers.
 *
 * A *zone* is a directory with rules, and everything below it down to the next such directory. Each inode contains the
 * number of its zone. A file cannot be linked or renamed into another zone, and keeps its zone number when it loses its
 * last name. So a caller cannot gain access through a hard link, a rename or a guessed inode number. */
#include "zones.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../records/notes.h"
#include "../records/parts.h"

#define VIEWS_MAX 8192u

struct store_view {
	uint64_t id;
	struct access_view *view;
	UT_hash_handle hh;
};

/* ---- the table of access rules ---- */

static void free_views(struct store_zones *z)
{
	struct store_view *v = z->views;

	HASH_CLEAR(hh, z->views);
	while (v != NULL) {
		struct store_view *next = v->hh.next;

		free(v->view);
		free(v);
		v = next;
	}
}

int store_zones_decode(struct store *s)
{
	struct access_table *t = access_decode(s->zones->bytes.data, s->zones->bytes.len);

	if (t == NULL)
		return store_fail(s, RFS_ECORRUPT, "the table of access rules is damaged");
	s->view = NULL;
	free_views(s->zones);
	access_free(s->zones->table);
	s->zones->table = t;
	return 0;
}

void store_zones_replace(struct store *s, const struct buf *encoded)
{
	store_parts_put(s, RECORD_ACCESS, &s->zones->bytes, encoded->data, encoded->len);
	s->zones->replaced_at = s->pos.index;
	(void)store_zones_decode(s);
}

void store_zones_free(struct store *s)
{
	free_views(s->zones);
	access_free(s->zones->table);
	buf_free(&s->zones->bytes);
}

const char *store_zones_load(struct store *s, const struct store_walk *w, void *)
{
	return store_parts_load(&s->zones->bytes, w)
	               ? NULL
	               : "a part of the table of access rules is missing or has the wrong length";
}

const struct access_table *store_access_table(const struct store *s)
{
	return s->zones->table;
}

/* ---- the access levels of callers ---- */

const struct access_view *store_view_of(struct store *s, struct fs_caller caller)
{
	struct store_zones *z = s->zones;
	struct store_view *v;

	if (!caller.is_limited || !access_limits(z->table, caller.id))
		return NULL;
	HASH_FIND(hh, z->views, &caller.id, sizeof(caller.id), v);
	if (v != NULL)
		return v->view;
	if (HASH_COUNT(z->views) >= VIEWS_MAX)
		free_views(z);
	v = mem_zalloc(sizeof(*v));
	v->id = caller.id;
	v->view = access_view_new(z->table, caller.id);
	HASH_ADD(hh, z->views, id, sizeof(v->id), v);
	return v->view;
}

void store_set_origin(struct store *s, const struct store_origin *origin)
{
	s->origin = *origin;
	s->view = store_view_of(s, origin->caller);
}

struct access_inode store_access_inode(const struct store_inode *n)
{
	return (struct access_inode){n->attr.ino, n->zone, n->attr.nlink == 0, n->last_zone};
}

enum access_level store_caller_level(const struct store *s, const struct store_inode *n)
{
	const struct access_inode described = store_access_inode(n);

	return access_level_of_inode(s->view, &described);
}

/* ---- what the history keeps of each directory tree ---- */

enum past_mode store_zone_history(const struct store *s, uint64_t zone, uint64_t *last_point)
{
	enum past_mode mode = PAST_INHERIT;
	const struct access_former *former;
	const struct access_dir *dir;

	if (zone == STORE_ZONE_ALWAYS)
		return PAST_ON;
	if (zone == 0)
		return (enum past_mode)s->settings.mode;
	dir = access_find_zone(s->zones->table, zone);
	if (dir == NULL && (former = access_find_former(s->zones->table, zone)) != NULL) {
		*last_point = former->last_point;
		return former->history;
	}
	/* A removed file can belong to a zone (a tree with its own settings) that no longer exists. The history mode of
	 * that zone is unknown, so keep only the metadata. */
	if (dir == NULL)
		return PAST_METADATA;
	*last_point = UINT64_MAX;
	for (; dir != NULL && access_has_history_modes(s->zones->table); dir = dir->parent) {
		if (mode == PAST_INHERIT || dir->history == PAST_OFF)
			mode = dir->history;
		if (dir->history == PAST_OFF && dir->last_point < *last_point)
			*last_point = dir->last_point;
	}
	return mode != PAST_INHERIT ? mode : (enum past_mode)s->settings.mode;
}

/* ---- checks for adding and removing names ---- */

uint64_t store_zone_of_key(const struct store *s, struct fs_str path)
{
	bool is_exact;
	const struct access_dir *dir =
	        access_find_path(s->zones->table, etcd_directory_of(path), &is_exact);

	while (dir->zone == 0 && dir->parent != NULL)
		dir = dir->parent;
	return dir->zone;
}

void store_zone_note_nameless(const struct store *s, struct store_inode *n)
{
	n->last_zone = s->zones->table->last_zone;
}

int store_zone_check_remove(const struct store *s, const struct store_inode *n)
{
	return access_find_ino(s->zones->table, n->attr.ino) != NULL ? -EBUSY : 0;
}

int store_zone_check_move(const struct store *s, const struct store_inode *n,
                          const struct store_inode *to)
{
	int rc = store_zone_check_remove(s, n);

	return rc == 0 && n->zone != to->zone ? -EXDEV : rc;
}
