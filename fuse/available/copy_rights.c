/* Removes the files that this host may not read from the mount's local copy. */
#include "copy_rights.h"

#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/model/key_table.h"

struct copy_right {
	uint64_t ino;   /* must be first, because compare_u64_items() sorts by it */
	uint32_t flags; /* the result of copy_rights_flags() for this directory */
};

static const struct copy_right *find_right(const struct copy_rights *r, uint64_t ino)
{
	return r->n > 0 ? bsearch(&ino, r->dirs, r->n, sizeof(*r->dirs), compare_u64_items) : NULL;
}

uint32_t copy_rights_flags(const struct copy_rights *r, uint64_t ino)
{
	const struct copy_right *right = find_right(r, ino);

	return right != NULL ? right->flags : 0;
}

/* ---- updating which directories the host may read ---- */

static struct copy_rights collect_rights(const struct access_table *t,
                                         const struct access_view *view)
{
	struct copy_rights r = {.dirs = mem_calloc(t->n_dirs, sizeof(*r.dirs))};

	for (const struct access_dir *dir = t->dirs; dir < t->dirs + t->n_dirs; dir++) {
		const enum access_level level = access_level_of_dir(view, dir);

		if (level == ACCESS_STAT)
			r.dirs[r.n++] = (struct copy_right){dir->ino, COPY_CLOSED};
		else if (level == ACCESS_PASS)
			r.dirs[r.n++] = (struct copy_right){dir->ino, COPY_ONLY_WAY};
		else if (level >= ACCESS_READ && dir->parent != NULL &&
		         access_level_of_dir(view, dir->parent) == ACCESS_PASS)
			r.dirs[r.n++] = (struct copy_right){dir->ino, 0};
	}
	qsort(r.dirs, r.n, sizeof(*r.dirs), compare_u64_items);
	return r;
}

bool copy_rights_set(struct copy_rights *r, const struct access_table *t,
                     const struct access_view *view)
{
	struct copy_rights next = collect_rights(t, view);
	bool differs = next.n != r->n;

	for (size_t i = 0; !differs && i < next.n; i++)
		differs = next.dirs[i].ino != r->dirs[i].ino ||
		          next.dirs[i].flags != r->dirs[i].flags;
	copy_rights_clear(r);
	*r = next;
	return differs;
}

void copy_rights_clear(struct copy_rights *r)
{
	free(r->dirs);
	*r = (struct copy_rights){0};
}

/* ---- removing unreadable files from the copy ---- */

/* Returns a copy of the directory `old` without the names that this host may not see. `flags` is the result of
 * copy_rights_flags() for it. Returns NULL if `old` needs no change. */
static struct copy_inode *restrict_dir(const struct copy_rights *r, const struct copy_inode *old,
                                       uint32_t flags)
{
	struct copy_listing_cursor at = copy_listing_seek(&old->listing, 0);
	struct copy_inode *n = mem_zalloc(sizeof(*n));
	struct fs_dirent d;

	while (flags == COPY_ONLY_WAY && copy_listing_next(&at, &d))
		if (find_right(r, d.attr.ino) != NULL || key_table_is_name(old->attr.ino, d.name))
			fs_dirent_put(&n->content, &d);
	if ((old->flags & (flags | COPY_CLOSED)) != 0 && n->content.len == old->listing.bytes) {
		copy_inode_free(n);
		return NULL;
	}
	n->attr = old->attr;
	n->flags = flags == COPY_CLOSED ? flags : old->flags | flags;
	buf_put(&n->xattrs, old->xattrs.data, old->xattrs.len);
	return n;
}

/* Remove the files of .raft/keys from the local copy `c`. These etcd keys can belong to any directory, so only the
 * nodes can decide which of them the host may read. Returns whether `c` has changed. */
static bool empty_key_table(struct copy *c)
{
	struct copy_inode *root = copy_find(c, FS_ROOT_INO), *n;
	const struct copy_inode *old =
	        root != NULL
	                ? copy_find(c, copy_listing_find(&root->listing, FS_STR(KEY_TABLE_NAME)))
	                : NULL;

	if (old == NULL || old->listing.bytes == 0)
		return false;
	n = mem_zalloc(sizeof(*n));
	n->attr = old->attr;
	n->flags = COPY_NO_CONTENT;
	copy_put(c, n);
	return true;
}

bool copy_rights_restrict(const struct copy_rights *r, struct copy *c)
{
	bool changed = r->n > 0 && empty_key_table(c);

	for (size_t i = 0; i < r->n; i++) {
		const struct copy_right *right = &r->dirs[i];
		const struct copy_inode *old = copy_find(c, right->ino);
		struct copy_inode *n = NULL;

		if (old != NULL && S_ISDIR(old->attr.mode) && right->flags != 0)
			n = restrict_dir(r, old, right->flags);
		if (n != NULL)
			copy_put(c, n);
		changed |= n != NULL;
	}
	copy_prune(c);
	buf_free(&c->out);
	return changed;
}
