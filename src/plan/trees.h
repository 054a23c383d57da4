/* Compares two trees of files, and lists the steps that turn the *present* tree (the files as they are now) into the
 * *wanted* tree. Nothing here does I/O, so a tree can come from the cluster, the history, a local directory or a tar
 * file.
 *
 * 1. The caller adds the names of both trees with trees_add().
 * 2. trees_pair() finds the *counterpart* of each wanted file: the corresponding file in the present tree.
 * 3. The caller compares the contents, and calls trees_set_likeness(). It may also do that before step 2.
 * 4. trees_list_steps() lists the steps, and plan.h finds their risks.
 *
 * A tree need not be complete: names that are in neither tree are not changed. */
#ifndef RFS_PLAN_TREES_H
#define RFS_PLAN_TREES_H

#include <sys/stat.h>
#include "../base/hash.h"
#include "../model/restore.h"

/* The prefix of temporary names. If one file needs a name that a second file still has, the second file first gets a
 * temporary name. */
#define TREES_ASIDE_PREFIX ".raftctl-undo-"

/* How a present file differs from the wanted one. */
enum tree_likeness {
	TREE_SAME,
	TREE_OTHER_ATTRIBUTES,
	TREE_OTHER_CONTENTS,
	/* The present file cannot be changed in place into the wanted file, for example because their types differ. */
	TREE_UNLIKE,
};

/* An inode in one of the trees. */
struct tree_file {
	struct fs_attr attr;
	/* The names of the inode in this tree, linked by `next_name`. The inode may have more hard links outside the
	 * tree. */
	struct tree_name *names;
	uint32_t n_names;
	struct tree_file *counterpart; /* the corresponding file in the other tree, or NULL */
	/* Protects a file of the present tree from removal, unless a file of the wanted tree needs its name.
	 * trees_add() sets this flag if the file belongs to a session or has a time to live. */
	bool is_spared;

	/* The members from here to `source` are used only for files of the wanted tree. */

	enum tree_likeness likeness;
	/* Replace the present file (`counterpart`) with a new inode, instead of changing it in place. */
	bool replaces;
	/* This file's inode still exists unchanged, because it has another hard link outside the compared trees. The
	 * file can therefore be restored by linking to that inode, without copying its contents. */
	bool is_alive;
	/* For a file with several hard links: the one name through which the file is created or updated. Later steps
	 * create the other names as hard links to this name. */
	const struct tree_name *source;

	void *own; /* The caller's private data, initially zero. Its size is `file_bytes` in struct trees. */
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
	/* This directory is a *frame*: it is in the tree only because it leads to the compared files, like "a" if only
	 * "a/b" is compared. Its own attributes are not compared or changed. */
	bool is_frame;

	/* The caller may set the next three members. */

	/* This directory was listed completely, so `children` has all its names. */
	bool is_listed;
	/* This file of the wanted tree cannot be created, so the present file with the same name is left alone. */
	bool is_skipped;
	/* A rename or hard link is planned only between directories with the same `region` number, much as rename(2)
	 * works only within one file system. trees_add() copies the number from the parent directory. */
	size_t region;

	/* trees_list_steps() sets the next four members. */

	bool is_touched; /* a step adds, removes or replaces an entry of this directory */
	/* Only for a name in the present tree: no further step has to move or remove it. After the steps planned so
	 * far, the name is at its final path, or is gone. */
	bool is_placed;
	/* Only for a name in the present tree: it is missing from the wanted tree, but is kept because its file has
	 * `is_spared` set. */
	bool is_left;
	/* If not 0, the file was moved to a temporary name that ends with this number. */
	unsigned aside;

	void *own; /* The caller's private data, initially zero. Its size is `name_bytes` in struct trees. */
	UT_hash_handle hh;
};

struct tree_step {
	enum restore_kind kind;
	/* `key` is the path that the step acts on. `from` is the source path of a rename or link, or NULL. Both paths
	 * take the renames of earlier steps into account. */
	char *key, *from;
	/* The name that the step acts on. It is in the present tree if the file already exists, and otherwise in the
	 * wanted tree. */
	struct tree_name *name;
	struct tree_file *wanted; /* the file in the wanted tree; NULL for a removal or rename */
	/* The step creates a hard link, or renames a directory or a file with several hard links. One request to the
	 * cluster can have at most RESTORE_LINKS_MAX such steps. */
	bool is_link;
	/* The step is a consequence of another step, and is not listed for the user. An example is the removal of a
	 * file whose whole directory is removed. */
	bool is_implied;
	bool leaves_aside; /* after this step, at least one file still has a temporary name */
};

struct tree {
	struct tree_name *root;
	struct tree_file *by_ino;
};

/* The present tree, the wanted tree, and the steps that turn the first into the second. To initialize: set the first
 * four members, zero the rest, and call trees_begin(). */
struct trees {
	/* If set, names with the same inode number are the same file, so renames and hard links are detected. Otherwise
	 * each name is treated as a separate file. */
	bool follows_inodes;
	bool sets_dir_times;
	size_t name_bytes, file_bytes;

	struct tree present, wanted;
	struct tree_file *files;
	struct tree_step *steps;
	size_t n_steps, cap_steps, n_aside;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): each macro declares its first argument as a variable */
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

/* Create the root directories of both trees. The attributes of the roots are not compared (tree_name.is_frame). */
void trees_begin(struct trees *t);
void trees_free(struct trees *t);
/* Add an entry named `text` to the directory `dir`, and return it. An empty `text` means `dir` itself. Pass `is_frame`
 * for a directory that only leads to the compared files (tree_name.is_frame).
 *
 * An existing entry is normally returned unchanged. The exception is an entry that has the flag `is_frame`, and is
 * added again without it. That entry loses the flag, and gets the attributes `attr`. */
struct tree_name *trees_add(struct trees *t, struct tree_name *dir, struct fs_str text,
                            const struct fs_attr *attr, bool is_frame);
/* Look up a name in a directory, or a file by its inode number. Both return NULL if nothing is found. `dir` may be
 * NULL. */
struct tree_name *trees_find_name(const struct tree_name *dir, const char *text);
struct tree_file *trees_find_file(const struct tree *t, uint64_t ino);
struct tree_name *trees_find_path(struct tree_name *root, struct fs_str path); /* or NULL */
/* Returns the entry of the other tree that has the same name as `name`, and is in the corresponding directory. That
 * entry may be a different file. Returns NULL if there is none. Call this only after trees_pair(). */
struct tree_name *trees_find_rival(const struct tree_name *name);
bool trees_has_names_outside(const struct trees *t, const struct tree_file *f);

/* Find the counterpart of each wanted file in the present tree. If the same inode is in both trees, the two are paired,
 * even if their paths differ. Otherwise a file is paired with the file that has the same name and type, because text
 * editors replace the inode on each save. */
void trees_pair(struct trees *t);
/* Compare the type, mode and owner of two files. The caller compares their contents, and passes the result in
 * `has_same_contents`. A mode of 0 means that the file does not exist. */
enum tree_likeness trees_compare_files(const struct fs_attr *present, const struct fs_attr *wanted,
                                       bool has_same_contents);
/* Record how `wanted` differs from the corresponding file of the present tree. With TREE_UNLIKE, also clear
 * `counterpart` in both files, so that the present file is removed and the wanted file is created. Directories keep
 * their `counterpart`. */
void trees_set_likeness(struct tree_file *wanted, enum tree_likeness likeness);

/* ---- steps.c ---- */

void trees_list_steps(struct trees *t);

#endif
