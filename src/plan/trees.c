/* Builds the present and the wanted tree (trees.h), and finds out which files of the two trees correspond to each
 * other. */
#include "trees.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../model/key_table.h"

/* ---- lookups ---- */

struct tree_file *trees_find_file(const struct tree *t, uint64_t ino)
{
	struct tree_file *f;

	HASH_FIND(hh, t->by_ino, &ino, sizeof(ino), f);
	return f;
}

struct tree_name *trees_find_name(const struct tree_name *dir, const char *text)
{
	struct tree_name *name = NULL;

	if (dir != NULL)
		HASH_FIND_STR(dir->children, text, name);
	return name;
}

struct tree_name *trees_find_path(struct tree_name *root, struct fs_str path)
{
	struct tree_name *name = root;
	struct fs_str rest = path, text;

	while (name != NULL && key_table_path_next(path, &rest, &text)) {
		const struct tree_name *dir = name;

		HASH_FIND(hh, dir->children, text.p, text.len, name);
	}
	return name;
}

struct tree_name *trees_find_rival(const struct tree_name *name)
{
	return name->parent != NULL ? trees_find_name(name->parent->match, name->text) : NULL;
}

bool trees_has_names_outside(const struct trees *t, const struct tree_file *f)
{
	return t->follows_inodes && !S_ISDIR(f->attr.mode) && f->attr.nlink > f->n_names;
}

/* ---- pairing the files of the two trees ---- */

static void pair_files(struct tree_file *a, struct tree_file *b)
{
	a->counterpart = b;
	b->counterpart = a;
}

static bool may_pair(const struct trees *t, const struct tree_file *wanted,
                     const struct tree_file *now)
{
	return wanted->counterpart == NULL && now->counterpart == NULL && !wanted->is_alive &&
	       wanted->likeness != TREE_UNLIKE &&
	       ((wanted->attr.mode ^ now->attr.mode) & S_IFMT) == 0 && !wanted->is_spared &&
	       !now->is_spared && !trees_has_names_outside(t, now);
}

/* Recursively pair the files below `dir`, a directory of the wanted tree, with the present files of the same name.
 * `match` is the corresponding directory of the present tree, or NULL. */
static void pair_by_name(const struct trees *t, struct tree_name *dir, struct tree_name *match)
{
	dir->match = match;
	if (match != NULL)
		match->match = dir;
	TREES_EACH_CHILD (wanted, dir) {
		struct tree_name *now = trees_find_rival(wanted);
		struct tree_file *f = wanted->file;

		if (now != NULL && may_pair(t, f, now->file))
			pair_files(f, now->file);
		if (trees_is_dir(wanted))
			pair_by_name(t, wanted,
			             f->counterpart != NULL ? f->counterpart->names : NULL);
	}
}

void trees_pair(struct trees *t)
{
	pair_by_name(t, t->wanted.root, t->present.root);
}

enum tree_likeness trees_compare_files(const struct fs_attr *present, const struct fs_attr *wanted,
                                       bool has_same_contents)
{
	if (((present->mode ^ wanted->mode) & S_IFMT) != 0)
		return TREE_UNLIKE;
	if (!has_same_contents && !S_ISDIR(wanted->mode))
		return S_ISREG(wanted->mode) ? TREE_OTHER_CONTENTS : TREE_UNLIKE;
	return present->mode == wanted->mode && present->uid == wanted->uid &&
	                       present->gid == wanted->gid
	               ? TREE_SAME
	               : TREE_OTHER_ATTRIBUTES;
}

void trees_set_likeness(struct tree_file *wanted, enum tree_likeness likeness)
{
	wanted->likeness = likeness;
	if (likeness == TREE_UNLIKE && wanted->counterpart != NULL && !S_ISDIR(wanted->attr.mode)) {
		wanted->counterpart->counterpart = NULL;
		wanted->counterpart = NULL;
	}
}

/* ---- building the trees ---- */

static bool is_in_reach(const struct tree_name *a, const struct tree_name *b)
{
	return a->parent == NULL || b->parent == NULL || a->parent->region == b->parent->region;
}

/* Set name->file to the struct tree_file for the inode in `attr`; hard links to one inode share that struct. If the
 * other tree has the same inode, link the two files through `counterpart`.
 *
 * A directory with `is_frame` set is not compared itself; it is only an ancestor of the compared files (trees.h). So
 * this function does not add such a directory to the table `by_ino`. */
static void attach_file(struct trees *t, struct tree_name *name, const struct fs_attr *attr)
{
	struct tree *own = name->is_present ? &t->present : &t->wanted,
	            *other = name->is_present ? &t->wanted : &t->present;
	struct tree_file *known = trees_find_file(own, attr->ino), *f = known, *counterpart;

	if (name->is_frame || f == NULL || S_ISDIR(attr->mode) || !is_in_reach(f->names, name)) {
		f = mem_zalloc(sizeof(*f) + t->file_bytes);
		*f = (struct tree_file){*attr, .is_spared = deploy_spares(attr), .own = f + 1,
		                        .next = t->files};
		t->files = f;
	}
	name->file = f;
	name->next_name = f->names;
	f->names = name;
	f->n_names++;
	if (!t->follows_inodes || name->is_frame || known != NULL)
		return;
	HASH_ADD(hh, own->by_ino, attr.ino, sizeof(attr->ino), f);
	counterpart = trees_find_file(other, attr->ino);
	if (counterpart != NULL && is_in_reach(counterpart->names, name) &&
	    !(name->is_present ? counterpart : f)->is_spared)
		pair_files(f, counterpart);
}

/* Allocate a struct tree_name for the entry `text` in the directory `dir`. The caller's private data (t->name_bytes
 * bytes) and the entry's path follow the struct in the same allocation. */
static struct tree_name *new_name(const struct trees *t, const char *dir, struct fs_str text)
{
	struct tree_name *name =
	        mem_zalloc(sizeof(*name) + t->name_bytes + strlen(dir) + text.len + 2);
	char *key = (char *)(name + 1) + t->name_bytes, *end = stpcpy(key, dir);

	if (end != key)
		*end++ = '/';
	name->own = name + 1;
	name->key = key;
	name->text = memcpy(end, text.p, text.len);
	return name;
}

struct tree_name *trees_add(struct trees *t, struct tree_name *dir, struct fs_str text,
                            const struct fs_attr *attr, bool is_frame)
{
	struct tree_name *name = dir;

	if (text.len > 0)
		HASH_FIND(hh, dir->children, text.p, text.len, name);
	if (name != NULL && (is_frame || !name->is_frame))
		return name;
	if (name == NULL) {
		name = new_name(t, dir->key, text);
		name->parent = dir;
		name->depth = dir->depth + 1;
		name->is_present = dir->is_present;
		name->region = dir->region;
		HASH_ADD_KEYPTR(hh, dir->children, name->text, text.len, name);
	}
	name->is_frame = is_frame;
	attach_file(t, name, attr);
	return name;
}

static struct tree_name *new_root(struct trees *t, bool is_present)
{
	struct tree_name *root = new_name(t, "", FS_STR(""));

	root->is_present = is_present;
	root->is_frame = true;
	attach_file(t, root, &(struct fs_attr){.ino = FS_ROOT_INO, .mode = S_IFDIR});
	return root;
}

void trees_begin(struct trees *t)
{
	t->present.root = new_root(t, true);
	t->wanted.root = new_root(t, false);
}

static void free_names(struct tree_name *name)
{
	struct tree_name *child = name->children;

	HASH_CLEAR(hh, name->children);
	for (struct tree_name *next; child != NULL; child = next) {
		next = child->hh.next;
		free_names(child);
	}
	free(name);
}

void trees_free(struct trees *t)
{
	if (t->present.root == NULL)
		return;
	free_names(t->present.root);
	free_names(t->wanted.root);
	HASH_CLEAR(hh, t->present.by_ino);
	HASH_CLEAR(hh, t->wanted.by_ino);
	for (struct tree_file *f = t->files; f != NULL; f = t->files) {
		t->files = f->next;
		free(f);
	}
	TREES_EACH_STEP (step, t) {
		free(step->key);
		free(step->from);
	}
	free(t->steps);
}
