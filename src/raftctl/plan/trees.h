/* Compares two trees of files, the *present* and the *wanted* one, and lists the steps that turn the first into the
 * second. Nothing here does I/O, so a tree can come from the cluster, the history, a local directory or a tar file.
 *
 *   1. The caller adds the names of both trees with trees_add().
 *   2. trees_pair() finds the present *counterpart* of each wanted file.
 *   3. The caller compares the contents, and calls trees_set_likeness(). It may also do that before step 2.
 *   4. trees_list_steps() lists the steps, and plan.h finds their risks.
 *
 * A tree need not be complete: names that are in neither tree are not changed. */
#ifndef RFS_RAFTCTL_PLAN_TREES_H
#define RFS_RAFTCTL_PLAN_TREES_H

#include <sys/stat.h>
#include "../../base/hash.h"
#include "../../model/restore.h"

#define TREES_ASIDE_PREFIX ".raftctl-undo-" /* of temporary names */

/* How a present file differs from the wanted one. */
enum tree_likeness {
	TREE_SAME,
	TREE_OTHER_ATTRIBUTES,
	TREE_OTHER_CONTENTS,
	/* The present file cannot become the wanted one, for example because it has another type. */
	TREE_UNLIKE,
};

/* An inode in one of the trees. */
struct tree_file {
	struct fs_attr attr;
	/* The names of the inode in this tree. It may have further hard links outside. */
	struct tree_name *names;
	uint32_t n_names;
	struct tree_file *counterpart; /* in the other tree, or NULL */
	/* A present file with this flag is removed only if a wanted file needs its name. trees_add() sets the flag if the
	 * file belongs to a session or has a time to live. */
	bool is_spared;

	/* The members from here to `source` are for wanted files. */

	enum tree_likeness likeness;
	bool replaces; /* the counterpart is replaced by a new inode, and not changed in place */
	/* The inode exists unchanged, but only under names outside the trees. So a hard link can bring it back. */
	bool is_alive;
	/* The first name under which a step makes the file. Its other names become hard links to that one. */
	const struct tree_name *source;

	void *own; /* trees.file_bytes for the caller, at first zero */
	struct tree_file *next;
	UT_hash_handle hh;
};

struct tree_name {
	struct tree_name *parent, *children, *next_name;
	struct tree_file *file;
	struct tree_name *match; /* the corresponding name in the other tree, or NULL */
	const char *key, *text;  /* the whole path, and its last component */
	unsigned depth;          /* 0 for the root */
	bool is_present;
	/* A *frame* is a directory that is in the tree only because compared names lie below it. It keeps its
	 * attributes. */
	bool is_frame;

	/* The caller may set the next three members. */

	/* `children` has all names of this directory. */
	bool is_listed;
	/* This wanted file cannot be made, so the present file with its name stays. */
	bool is_skipped;
	/* Files can be renamed and linked only between directories with the same region. It is inherited. */
	size_t region;

	/* trees_list_steps() sets the next four members. */

	bool is_touched; /* a step changes a name in this directory */
	bool is_placed; /* the steps so far have given this present name its place, or have removed it */
	bool is_left;   /* this present name stays only because its file is spared */
	unsigned aside; /* if not 0, the file has got a temporary name that ends with this number */

	void *own; /* trees.name_bytes for the caller, at first zero */
	UT_hash_handle hh;
};

struct tree_step {
	enum restore_kind kind;
	/* The paths at the time of this step. `from` is the source of a rename or link, or NULL. */
	char *key, *from;
	/* The name that the step acts on: a present one if the file exists, and otherwise a wanted one. */
	struct tree_name *name;
	struct tree_file *wanted; /* NULL for a removal or rename */
	bool is_link;             /* the step counts against RESTORE_LINKS_MAX */
	/* The step follows from another one, such as the removal of its directory. */
	bool is_implied;
	bool leaves_aside; /* after this step, some file has a temporary name */
};

struct tree {
	struct tree_name *root;
	struct tree_file *by_ino;
};

/* Set the first four members, leave the rest zero, and call trees_begin(). */
struct trees {
	/* Equal inode numbers mean the same file, so renames and hard links are found. Otherwise each name is a file of
	 * its own. */
	bool follows_inodes;
	bool sets_dir_times;
	size_t name_bytes, file_bytes;

	struct tree present, wanted;
	struct tree_file *files;
	struct tree_step *steps;
	size_t n_steps, cap_steps, n_aside;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the first arguments are declared here */
#define TREES_EACH_CHILD(child, dir)                                                               \
	for (struct tree_name *child = (dir)->children; (child) != NULL; (child) = (child)->hh.next)
#define TREES_EACH_STEP(step, t)                                                                   \
	for (struct tree_step *step = (t)->steps; (step) != (t)->steps + (t)->n_steps; (step)++)
/* NOLINTEND(bugprone-macro-parentheses) */

static inline bool trees_is_dir(const struct tree_name *name)
{
	return S_ISDIR(name->file->attr.mode);
}

/* ---- trees.c ---- */

void trees_begin(struct trees *t); /* creates both roots, as frames */
void trees_free(struct trees *t);
/* Add the name `text` to `dir`, or return the existing one. An empty `text` means `dir` itself. An existing name keeps
 * its attributes, unless it ceases to be a frame. */
struct tree_name *trees_add(struct trees *t, struct tree_name *dir, struct fs_str text,
                            const struct fs_attr *attr, bool is_frame);
/* These return NULL if there is none. `dir` may be NULL. */
struct tree_name *trees_find_name(const struct tree_name *dir, const char *text);
struct tree_file *trees_find_file(const struct tree *t, uint64_t ino);
/* After trees_pair(): returns the name that has the place of `name` in the other tree, or NULL. */
struct tree_name *trees_find_rival(const struct tree_name *name);
bool trees_has_names_outside(const struct trees *t, const struct tree_file *f);

/* An inode that is in both trees is its own counterpart, wherever it has moved. Otherwise the file with the same name
 * and type is the counterpart, because text editors replace a file at each save. */
void trees_pair(struct trees *t);
/* Compares types, modes and owners. A mode of 0 stands for a missing file. */
enum tree_likeness trees_compare_files(const struct fs_attr *present, const struct fs_attr *wanted,
                                       bool has_same_contents);
/* With TREE_UNLIKE, a file that is no directory loses its counterpart. */
void trees_set_likeness(struct tree_file *wanted, enum tree_likeness likeness);

/* ---- steps.c ---- */

void trees_list_steps(struct trees *t);

#endif
