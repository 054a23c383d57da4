/* Visits the files of a directory tree. */
#include "tree_walk.h"

#include <errno.h>
#include <stdlib.h>
#include "../base/mem.h"

struct tree_level *tree_walk_enter(struct tree_walk *w, uint64_t ino, void *data)
{
	w->levels = mem_grow(w->levels, &w->cap, w->depth + 1, sizeof(*w->levels));
	w->levels[w->depth] =
	        (struct tree_level){.ino = ino, .data = data, .path_len = w->path->len};
	return &w->levels[w->depth++];
}

int tree_walk_list(struct tree_walk *w, struct cluster *c, uint64_t ino, void *data)
{
	struct tree_level *above = w->depth > 0 ? &w->levels[w->depth - 1] : NULL;
	int rc;

	if (above != NULL)
		cluster_list_next_ahead(c, &above->dir, above->next - 1);
	rc = cluster_list_dir(c, ino, &tree_walk_enter(w, ino, data)->dir);
	return c->at == 0 && (rc == -ENOENT || rc == -ESTALE) ? 0 : rc;
}

const struct dir_entry *tree_walk_next(struct tree_walk *w)
{
	struct tree_level *level = &w->levels[w->depth - 1];
	const struct dir_entry *e =
	        level->next < level->dir.n ? &level->dir.at[level->next++] : NULL;

	w->path->len = level->path_len;
	if (e != NULL)
		buf_printf(w->path, "%s%s", level->path_len > 0 ? "/" : "", e->name);
	*buf_reserve(w->path, 1) = '\0';
	return e;
}

uint64_t tree_walk_parent(const struct tree_walk *w)
{
	return w->levels[w->depth - 1].ino;
}

void *tree_walk_leave(struct tree_walk *w)
{
	struct tree_level *level = &w->levels[--w->depth];
	void *data = level->data;

	dir_list_free(&level->dir);
	if (w->depth == 0) {
		free(w->levels);
		*w = (struct tree_walk){.path = w->path};
	}
	return data;
}

int tree_walk_collect(struct cluster *c, const char *key, uint64_t top, struct dir_list *all)
{
	SCOPED(buf_free) struct buf path = {0};
	struct tree_walk w = {.path = &path};
	int rc;

	buf_printf(&path, "%s", key);
	rc = tree_walk_list(&w, c, top, NULL);
	if (rc == 0 && top == FS_ROOT_INO)
		rc = cluster_add_table(c, &w.levels[0].dir);
	while (w.depth > 0) {
		const struct dir_entry *e = rc == 0 ? tree_walk_next(&w) : NULL;

		if (e == NULL) {
			(void)tree_walk_leave(&w);
			continue;
		}
		dir_list_add(all, fs_str_of((const char *)path.data), &e->attr);
		if (S_ISDIR(e->attr.mode))
			rc = tree_walk_list(&w, c, e->attr.ino, NULL);
	}
	return rc;
}
