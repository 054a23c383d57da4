/* Finds the names and paths of an inode. The inode says where its oldest name is. Each further name
 * (a hard link) has an N record. */
#include "keys.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"

/* ---- names ---- */

void store_name_link(struct store *s, struct store_inode *n, const struct store_name *name)
{
	const struct record_key k = record_key(RECORD_NAME, n->attr.ino, name->since);
	const struct record_name r = {name->dir, name->cookie};

	if (n->parent != 0) {
		store_state_put_numbers(s, &k, &r, sizeof(r));
		return;
	}
	n->parent = name->dir;
	n->cookie = name->cookie;
}

static bool load_name(struct store *s, struct record_name r, struct store_name_copy *copy)
{
	struct record_dentry d;

	if (store_dir_get(s, r.dir, r.cookie, &d) != 1 || d.ino == 0) {
		store_fail(s, RFS_ECORRUPT,
		           "an inode refers to a name in directory %llu that is missing",
		           (unsigned long long)r.dir);
		return false;
	}
	memcpy(copy->text, d.name.p, d.name.len);
	copy->name = (struct store_name){r.dir, r.cookie, d.since, {copy->text, d.name.len}};
	return true;
}

/* Read the name of the file `ino` that was created next after log index `since`. It must exist. */
static bool load_next_name(struct store *s, uint64_t ino, uint64_t since,
                           struct store_name_copy *copy)
{
	const struct record_key prefix = record_prefix_of(RECORD_NAME, ino),
	                        from = record_key(RECORD_NAME, ino, since + 1);
	struct record_name r = {0};
	struct store_walk w;

	store_walk_open(s, &w, &prefix, &from);
	if (store_walk_next(s, &w) != 1 || record_get_numbers(w.value, &r, sizeof(r)) != NULL)
		store_fail(s, RFS_ECORRUPT, "inode %llu has more links than names",
		           (unsigned long long)ino);
	store_walk_close(&w);
	return load_name(s, r, copy);
}

static bool has_several_names(const struct store_inode *n)
{
	return !S_ISDIR(n->attr.mode) && n->attr.nlink > 1;
}

static void delete_name_record(struct store *s, uint64_t ino, const struct store_name *name)
{
	const struct record_key k = record_key(RECORD_NAME, ino, name->since);

	store_state_del(s, &k);
}

void store_name_unlink(struct store *s, struct store_inode *n, const struct store_name *name)
{
	struct store_name_copy next;

	if (n->parent != name->dir || n->cookie != name->cookie) {
		delete_name_record(s, n->attr.ino, name);
		return;
	}
	n->parent = n->cookie = 0;
	if (S_ISDIR(n->attr.mode))
		store_paths_forget(s);
	if (has_several_names(n) && load_next_name(s, n->attr.ino, name->since, &next)) {
		delete_name_record(s, n->attr.ino, &next.name);
		store_name_link(s, n, &next.name);
	}
}

unsigned store_names_load(struct store *s, const struct store_inode *n,
                          struct store_name_copy *names, unsigned most)
{
	unsigned i = 1;

	if (n->parent == 0 || n->attr.ino == FS_ROOT_INO ||
	    !load_name(s, (struct record_name){n->parent, n->cookie}, &names[0]))
		return 0;
	while (has_several_names(n) && i < most && i < n->attr.nlink &&
	       load_next_name(s, n->attr.ino, names[i - 1].name.since, &names[i]))
		i++;
	return i;
}

/* ---- paths ---- */

/* The cached path of a directory. */
struct store_dir_path {
	uint64_t ino, since;
	bool is_removed, is_too_long;
	uint32_t len;
	char text[]; /* the directory's path; ends with a slash unless it is the root directory */
};

void store_paths_forget(struct store *s)
{
	for (unsigned i = 0; i < STORE_DIR_PATHS; i++) {
		free(s->dir_paths[i]);
		s->dir_paths[i] = NULL;
	}
}

static struct store_dir_path *read_dir_path(struct store *s, uint64_t ino)
{
	struct store_dir_path found = {.ino = ino}, *copy;
	char text[FS_PATH_BYTES_MAX], *begin = text + sizeof(text);
	struct store_name_copy up;
	struct store_inode n;

	while (ino != FS_ROOT_INO) {
		found.is_removed = ino == STORE_ASIDE ||
		                   store_inode_load(s, ino, STORE_FAILED, &n) != 0 ||
		                   store_names_load(s, &n, &up, 1) == 0;
		found.is_too_long =
		        !found.is_removed && found.len + up.name.text.len >= sizeof(text);
		if (found.is_removed || found.is_too_long)
			break;
		*--begin = '/';
		begin = memcpy(begin - up.name.text.len, up.text, up.name.text.len);
		found.len += up.name.text.len + 1;
		if (up.name.since > found.since)
			found.since = up.name.since;
		ino = n.parent;
	}
	copy = mem_alloc(sizeof(found) + found.len);
	*copy = found;
	memcpy(copy->text, begin, found.len);
	return copy;
}

static const struct store_dir_path *find_dir_path(struct store *s, uint64_t ino)
{
	struct store_dir_path **cached = &s->dir_paths[ino % STORE_DIR_PATHS];

	if (*cached == NULL || (*cached)->ino != ino) {
		free(*cached);
		*cached = read_dir_path(s, ino);
	}
	return *cached;
}

bool store_path_of(struct store *s, const struct store_name *name, struct store_full_path *path)
{
	const struct store_dir_path *dir = find_dir_path(s, name->dir);

	path->text = (struct fs_str){path->bytes, 0};
	path->since = name->since > dir->since ? name->since : dir->since;
	if (dir->is_removed || dir->is_too_long || dir->len + name->text.len > sizeof(path->bytes))
		return !dir->is_removed;
	memcpy(path->bytes, dir->text, dir->len);
	memcpy(path->bytes + dir->len, name->text.p, name->text.len);
	path->text.len = dir->len + name->text.len;
	return true;
}

void store_path_append(struct store_full_path *path, struct fs_str name)
{
	if (path->text.len == 0 || path->text.len + name.len >= sizeof(path->bytes)) {
		path->text.len = 0;
		return;
	}
	path->bytes[path->text.len++] = '/';
	memcpy(path->bytes + path->text.len, name.p, name.len);
	path->text.len += name.len;
}

/* ---- events for opts.on_change ---- */

void store_emit(struct store *s, const struct store_inode *n, struct store_change c)
{
	if (s->opts.on_change == NULL || s->trial)
		return;
	c.index = c.version = s->pos.index;
	c.session = s->removes_owned ? 0 : s->session;
	c.ino = n->attr.ino;
	c.mode = n->attr.mode;
	c.owner = n->attr.owner;
	s->opts.on_change(s->opts.ctx, &c);
}

void store_report(struct store *s, enum store_change_kind kind, const struct store_inode *n,
                  const struct store_name *name)
{
	struct store_name_copy oldest;
	struct store_full_path path;

	if (name == NULL && store_names_load(s, n, &oldest, 1) == 1)
		name = &oldest.name;
	if (name != NULL && store_path_of(s, name, &path))
		store_emit(s, n,
		           (struct store_change){
		                   .kind = kind, .parent = name->dir, .path = path.text});
}
