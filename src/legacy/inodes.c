/* Fills in the fields of inodes and directory entries that the first release did not have. */
#include "inodes.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../store/inodes/inode.h"
#include "../store/lifetime/load.h"
#include "../store/names/dir.h"
#include "../store/names/dir_paths.h"
#include "../store/names/names.h"

static int compare_names(const void *left, const void *right)
{
	const struct inode_name *a = left, *b = right;

	if (a->ino != b->ino)
		return compare_u64(a->ino, b->ino);
	return a->at.dir != b->at.dir ? compare_u64(a->at.dir, b->at.dir)
	                              : compare_u64(a->at.cookie, b->at.cookie);
}

void inodes_sort_names(struct name_list *list)
{
	if (list->n > 1)
		qsort(list->at, list->n, sizeof(*list->at), compare_names);
}

static void set_name_revision(struct store *s, struct record_name at, uint64_t revision)
{
	struct record_dentry d;

	if (store_dir_get(s, at.dir, at.cookie, &d) == 1 && d.since != revision) {
		d.since = revision;
		store_dir_put(s, at.dir, at.cookie, &d);
	}
}

void inodes_save(struct store *s, struct store_inode *n, const struct inode_name *names,
                 size_t count)
{
	if (count > 0)
		n->parent = 0;
	for (size_t i = 0; i < count; i++) {
		const struct store_name name = {.dir = names[i].at.dir,
		                                .cookie = names[i].at.cookie,
		                                .since = INODES_FIRST_REVISION + i};

		set_name_revision(s, names[i].at, name.since);
		store_name_link(s, n, &name);
	}
	n->value_revision = n->attr.version;
	n->value_version = 1;
	if (!S_ISREG(n->attr.mode) || n->attr.size <= STORE_INLINE_BYTES)
		n->content = n->attr.ino;
	store_inode_save(s, n);
}

void inodes_add_name(struct name_list *list, uint64_t ino, struct record_name at)
{
	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(*list->at));
	list->at[list->n++] = (struct inode_name){ino, at};
}

/* An N record holds an additional hard link of an inode. Add that name to the list `ctx`, and delete the record. */
static const char *take_further_name(struct store *s, const struct store_walk *w, void *ctx)
{
	const struct record_key k = record_key(RECORD_NAME, w->key.first, w->key.second);
	struct record_name at;
	const char *bad = record_get_numbers(w->value, &at, sizeof(at));

	if (bad == NULL) {
		inodes_add_name(ctx, w->key.first, at);
		store_state_del(s, &k);
	}
	return bad;
}

static void rewrite_inode(struct store *s, uint64_t ino, bool names_changed)
{
	const struct record_key further = record_prefix_of(RECORD_NAME, ino);
	struct name_list names = {0};
	struct store_inode n;

	if (store_inode_load(s, ino, -ENOENT, &n) != 0)
		return;
	if (names_changed && n.parent != 0 && ino != FS_ROOT_INO) {
		inodes_add_name(&names, ino, (struct record_name){n.parent, n.cookie});
		if (!S_ISDIR(n.attr.mode) && n.attr.nlink > 1)
			(void)store_each_record(s, &further, take_further_name, &names);
		inodes_sort_names(&names);
	}
	inodes_save(s, &n, names.at, names.n);
	free(names.at);
}

void inodes_rewrite_changed(struct store *s, size_t n_batch, bool names_changed)
{
	struct name_list changed = {0};
	struct record_key_parts key;

	for (size_t i = n_batch; i < s->e->n_batch; i++)
		if (record_key_parse(engine_record_key(s->e->batch[i].record), &key) == NULL &&
		    key.kind == RECORD_INODE)
			inodes_add_name(&changed, key.first, (struct record_name){0});
	inodes_sort_names(&changed);
	for (size_t i = 0; i < changed.n; i++)
		if (i == 0 || changed.at[i].ino != changed.at[i - 1].ino)
			rewrite_inode(s, changed.at[i].ino, names_changed);
	free(changed.at);
	store_paths_forget(s);
}
