/* Visits the files of a directory tree. */
#include "tree_walk.h"

#include <errno.h>
#include <stdlib.h>
#include "../../../base/mem.h"

struct tree_level *tree_walk_enter(struct tree_walk *w, uint64_t ino, void *data)
{
	w->levels = mem_grow(w->levels, &w->cap, w->depth + 1, sizeof(*w->levels));
	w->levels[w->depth] =
	        (struct tree_level){.ino = ino, .data = data, .path_len = w->path->len};
	return &w->levels[w->depth++];
}

int tree_walk_list(struct tree_walk *w, struct ctl *ctl, uint64_t ino, void *data)
{
	struct tree_level *above = w->depth > 0 ? &w->levels[w->depth - 1] : NULL;
	int rc;

	if (above != NULL)
		ctl_list_next_ahead(ctl, &above->dir, above->next - 1);
	rc = ctl_list_dir(ctl, ino, &tree_walk_enter(w, ino, data)->dir);
	return ctl->at == 0 && (rc == -ENOENT || rc == -ESTALE) ? 0 : rc;
}

const struct ctl_entry *tree_walk_next(struct tree_walk *w)
{
	struct tree_level *level = &w->levels[w->depth - 1];
	const struct ctl_entry *e =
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

	ctl_dir_free(&level->dir);
	if (w->depth == 0) {
		free(w->levels);
		*w = (struct tree_walk){.path = w->path};
	}
	return data;
}

int tree_walk_collect(struct ctl *ctl, const char *key, uint64_t top, struct ctl_dir *all)
{
	struct buf path = {0};
	struct tree_walk w = {.path = &path};
	int rc;

	buf_printf(&path, "%s", key);
	rc = tree_walk_list(&w, ctl, top, NULL);
	if (rc == 0 && top == FS_ROOT_INO)
		rc = ctl_add_table(ctl, &w.levels[0].dir);
	while (w.depth > 0) {
		const struct ctl_entry *e = rc == 0 ? tree_walk_next(&w) : NULL;

		if (e == NULL) {
			(void)tree_walk_leave(&w);
			continue;
		}
		ctl_dir_add(all, fs_str_of((const char *)path.data), &e->attr);
		if (S_ISDIR(e->attr.mode))
			rc = tree_walk_list(&w, ctl, e->attr.ino, NULL);
	}
	buf_free(&path);
	return rc;
}
