/* Gives keys the revisions of etcd's API, and adds their changes to the history.
 *
 * An inode has the revision and the version of its value. Each name has the index of the log entry
 * that created it. A key is as old as the newest name in its path. So the rename of a directory
 * makes all keys below it new, although it changes none of their records. */
#include "revisions.h"

#include <string.h>
#include <sys/stat.h>
#include "../access.h"
#include "../inodes/file.h"
#include "../inodes/inode.h"
#include "../inodes/owner.h"
#include "../lifetime/load.h"
#include "../names/names.h"
#include "../names/report.h"
#include "../sessions/session.h"
#include "../watch_backlog/backlog.h"
#include "search.h"

/* Beyond these limits, a change adds one HISTORY_GAP instead of an event for each key. */
#define NAMES_MAX   16u   /* of one file */
#define TREE_BUDGET 4096u /* for the search below a removed or renamed directory */

static struct etcd_key key_without_path(struct store *s, const struct store_inode *n)
{
	return (struct etcd_key){.mod_revision = n->value_revision,
	                         .version = n->value_version,
	                         .lease = store_lease_of(s, n->attr.owner)};
}

static struct etcd_key add_name(struct etcd_key key, struct store_key_name name)
{
	key.path = name.path;
	key.spelling = name.spelling;
	key.create_revision = name.since;
	if (name.since > key.mod_revision) {
		key.mod_revision = name.since;
		key.version = 1;
	}
	return key;
}

struct etcd_key store_key_of(struct store *s, const struct store_inode *n,
                             struct store_key_name name)
{
	return add_name(key_without_path(s, n), name);
}

struct store_key_name store_key_name_of(struct store *s, const struct store_name *name,
                                        struct store_full_path *room)
{
	struct buf *path = &s->old->path;
	struct record_dentry d;

	if (!name->in_table) {
		(void)store_path_of(s, name, room);
		return (struct store_key_name){room->text, room->since,
		                               room->text.len > 0 ? name->spelling : ETCD_NO_KEY};
	}
	if (store_dir_get(s, name->dir, name->cookie, &d) != 1)
		return (struct store_key_name){.spelling = ETCD_NO_KEY};
	buf_clear(path);
	buf_put(path, d.key.p, d.key.len);
	buf_put_u8(path, 0); /* so that an empty path has an address too */
	return (struct store_key_name){{(const char *)path->data, d.key.len}, d.since, d.spelling};
}

/* Read the value of a key into `b`. Returns false if the history does not want it. */
static bool read_value(struct store *s, const struct store_inode *n, struct buf *b,
                       struct etcd_key *key)
{
	if (!store_backlog_wants(s, n->attr.size))
		return false;
	buf_clear(b);
	store_file_read(s, n, 0, n->attr.size, b);
	key->value = fs_str_of_buf(b);
	return true;
}

static void add_event(struct store *s, struct history_event *e, const struct store_inode *n)
{
	e->zone = n->zone;
	e->last_zone = store_access_table(s)->last_zone;
	store_backlog_add(s, e);
}

/* `has_zones`: the zones below the prefix have changed too. */
static void add_gap(struct store *s, struct fs_str prefix, bool has_zones)
{
	store_backlog_add(
	        s, &(struct history_event){
	                   HISTORY_GAP,
	                   .key = {prefix, .mod_revision = s->pos.index,
	                           .version = has_zones ? 0 : store_access_table(s)->last_zone}});
}

/* All names of a file are in its zone. */
static void add_gap_for_zone(struct store *s, uint64_t zone)
{
	const struct access_dir *top = access_find_zone(store_access_table(s), zone);
	char prefix[FS_PATH_BYTES_MAX + 1];
	uint32_t len = top != NULL ? top->path.len : 0;

	if (len > 0 && len < FS_PATH_BYTES_MAX) {
		memcpy(prefix, top->path.p, len);
		prefix[len++] = '/';
		add_gap(s, (struct fs_str){prefix, len}, false);
	} else {
		add_gap(s, FS_STR(""), false);
	}
}

/* ---- new values ---- */

void store_value_begin(struct store *s, const struct store_inode *n)
{
	s->old->key = key_without_path(s, n);
	s->old->has_value = read_value(s, n, &s->old->value, &s->old->key);
}

/* Add the event of a new value under one name. The version counts for the file's oldest name. */
static void add_new_value(struct store *s, struct store_inode *n, const struct store_name *name,
                          bool is_oldest)
{
	struct history_event e = {HISTORY_PUT, .lacks_prev_value = !s->old->has_value};
	struct store_full_path room;
	const struct store_key_name key = store_key_name_of(s, name, &room);

	e.prev = add_name(s->old->key, key);
	if (is_oldest) {
		n->value_revision = s->pos.index;
		n->value_version = e.prev.version + 1;
	}
	if (key.spelling == ETCD_NO_KEY)
		return;
	e.key = store_key_of(s, n, key);
	e.lacks_value = !read_value(s, n, &s->value, &e.key);
	add_event(s, &e, n);
}

void store_value_end(struct store *s, struct store_inode *n, const struct store_name *name)
{
	struct store_name_copy names[NAMES_MAX];
	unsigned n_names = 1;

	if (name != NULL && n->attr.nlink == 1)
		names[0].name = *name;
	else
		n_names = store_names_load(s, n, names, NAMES_MAX);
	for (unsigned i = 0; i < n_names; i++)
		add_new_value(s, n, &names[i].name, i == 0);
	if (n->attr.nlink > NAMES_MAX)
		add_gap_for_zone(s, n->zone);
	store_ttl_set(s, n, n->attr.ttl_s);
	store_inode_save(s, n);
	if (n_names > 0)
		store_report_modified(s, n, name != NULL ? name : &names[0].name);
}

void store_end_change(struct store *s, struct store_inode *n, bool new_value)
{
	if (new_value) {
		store_value_end(s, n, NULL);
		return;
	}
	store_inode_save(s, n);
	store_report_modified(s, n, NULL);
}

void store_key_replace(struct store *s, const struct store_inode *old, struct store_inode *n,
                       const struct store_name *name)
{
	store_value_begin(s, old);
	add_new_value(s, n, name, true);
}

/* ---- new and removed names ---- */

static void report_file(struct store *s, enum history_kind kind, const struct store_inode *n,
                        struct store_key_name name)
{
	struct history_event e = {
	        kind, .key = {name.path, .mod_revision = s->pos.index, .spelling = name.spelling}};

	if (name.spelling == ETCD_NO_KEY)
		return;
	if (kind == HISTORY_PUT) {
		e.key = store_key_of(s, n, name);
		e.lacks_value = !read_value(s, n, &s->value, &e.key);
	} else {
		e.prev = store_key_of(s, n, name);
		e.lacks_prev_value = !read_value(s, n, &s->value, &e.prev);
	}
	add_event(s, &e, n);
}

static void report_tree(struct store *s, enum history_kind kind, uint64_t dir,
                        struct store_full_path *path)
{
	struct store_search q = {.budget = TREE_BUDGET};
	struct store_inode n;

	if (store_search_dir(s, &q, dir, path->text, path->since) != 0) {
		store_path_append(path, FS_STR(""));
		add_gap(s, path->text, access_find_ino(store_access_table(s), dir) != NULL);
		q.keys.n = 0;
	}
	store_search_sort(&q);
	for (size_t i = 0;
	     i < q.keys.n && store_inode_load(s, q.keys.at[i].ino, STORE_FAILED, &n) == 0; i++)
		report_file(s, kind, &n, store_found_name(&q, &q.keys.at[i]));
	store_search_free(&q);
}

void store_keys_report(struct store *s, enum history_kind kind, const struct store_inode *n,
                       const struct store_name *name)
{
	struct store_full_path path;

	if (s->trial)
		return;
	if (S_ISREG(n->attr.mode))
		report_file(s, kind, n, store_key_name_of(s, name, &path));
	else if (n->entries > 0 && store_path_of(s, name, &path) && path.text.len > 0)
		report_tree(s, kind, n->attr.ino, &path);
}
