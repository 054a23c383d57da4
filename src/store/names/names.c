/* Finds the names of an inode. The inode says where its oldest name is. Each further name
 * (a hard link) has an N record. */
#include "names.h"

#include <errno.h>
#include <sys/stat.h>
#include "../inodes/inode.h"
#include "../records/notes.h"

/* Find the key of the N record for a name that log entry `since` has created. That is the record of
 * `name`, or with NULL the first free one. */
static uint64_t find_name_key(struct store *s, uint64_t ino, uint64_t since,
                              const struct store_name *name)
{
	/* After a restore, `since` has higher bits too, so several values of `i` give the same key. */
	for (uint64_t i = 0; i <= UINT64_MAX >> STORE_NAME_INDEX_BITS; i++) {
		const uint64_t second = i << STORE_NAME_INDEX_BITS | since;
		const struct record_key k = record_key(RECORD_NAME, ino, second);
		struct record_name r;
		const int rc = store_state_get_numbers(s, &k, &r, sizeof(r));

		if (name == NULL ? rc == 0
		                 : rc == 1 && r.dir == name->dir && r.cookie == name->cookie)
			return second;
	}
	(void)store_fail(s, RFS_ECORRUPT, "the names of inode %llu are damaged",
	                 (unsigned long long)ino);
	return since;
}

void store_name_link(struct store *s, struct store_inode *n, const struct store_name *name)
{
	const struct record_name r = {name->dir, name->cookie};

	if (n->parent != 0) {
		const uint64_t second = find_name_key(s, n->attr.ino, name->since, NULL);
		const struct record_key k = record_key(RECORD_NAME, n->attr.ino, second);

		store_state_put_numbers(s, &k, &r, sizeof(r));
		store_note(s, RECORD_NAME, n->attr.ino, second, n->zone);
		return;
	}
	n->parent = name->dir;
	n->cookie = name->cookie;
}

/* Read the name in the first N record of the file `ino` from the key *second on, which must exist, and
 * advance *second past it. No key is lower than the index of the name in the inode. */
static bool load_next_name(struct store *s, uint64_t ino, uint64_t *second,
                           struct store_name_copy *copy)
{
	struct record_name r = {0};
	struct store_walk w;

	store_walk_range(s, &w, RECORD_NAME, ino, *second);
	if (store_walk_next(s, &w) != 1 || record_get_numbers(w.value, &r, sizeof(r)) != NULL)
		store_fail(s, RFS_ECORRUPT, "inode %llu has more links than names",
		           (unsigned long long)ino);
	else
		*second = w.key.second + 1;
	store_walk_close(&w);
	return store_name_load(s, r, copy);
}

static bool has_several_names(const struct store_inode *n)
{
	return !S_ISDIR(n->attr.mode) && n->attr.nlink > 1;
}

static void delete_name_record(struct store *s, const struct store_inode *n,
                               const struct store_name *name)
{
	const uint64_t second = find_name_key(s, n->attr.ino, name->since, name);
	const struct record_key k = record_key(RECORD_NAME, n->attr.ino, second);

	store_state_del(s, &k);
	store_note(s, RECORD_NAME, n->attr.ino, second, n->zone);
}

void store_name_unlink(struct store *s, struct store_inode *n, const struct store_name *name)
{
	uint64_t second = name->since;
	struct store_name_copy next;

	if (n->parent != name->dir || n->cookie != name->cookie) {
		delete_name_record(s, n, name);
		return;
	}
	n->parent = n->cookie = 0;
	if (S_ISDIR(n->attr.mode))
		store_paths_forget(s);
	if (has_several_names(n) && load_next_name(s, n->attr.ino, &second, &next)) {
		delete_name_record(s, n, &next.name);
		store_name_link(s, n, &next.name);
	}
}

unsigned store_names_load(struct store *s, const struct store_inode *n,
                          struct store_name_copy *names, unsigned most)
{
	uint64_t second;
	unsigned i = 1;

	if (n->parent == 0 || n->attr.ino == FS_ROOT_INO ||
	    !store_name_load(s, (struct record_name){n->parent, n->cookie}, &names[0]))
		return 0;
	second = names[0].name.since;
	while (has_several_names(n) && i < most && i < n->attr.nlink &&
	       load_next_name(s, n->attr.ino, &second, &names[i]))
		i++;
	return i;
}

bool store_inode_path(struct store *s, const struct store_inode *n, struct store_full_path *path)
{
	struct store_name_copy oldest;

	path->text = FS_STR("");
	return n->attr.ino == FS_ROOT_INO ||
	       (store_names_load(s, n, &oldest, 1) == 1 && store_path_of(s, &oldest.name, path) &&
	        path->text.len > 0);
}

bool store_find_path(struct store *s, uint64_t ino, struct buf *out)
{
	struct store_full_path path;
	struct store_inode n;

	if (ino == FS_ROOT_INO)
		return true;
	if (store_inode_read(s, ino, -ENOENT, &n) != 0 || !store_inode_path(s, &n, &path))
		return false;
	buf_put(out, path.text.p, path.text.len);
	return true;
}
