/* Copies of the whole tree of a store, made with the ordinary read operations. A copy has only hashes of
 * the contents. */
#ifndef RFS_SIM_TREE_COPY_H
#define RFS_SIM_TREE_COPY_H

#include "../../src/store/store.h"
#include "sim.h"

enum copied_part { COPIED_CONTENT, COPIED_XATTRS, COPIED_PARTS };

/* One directory entry, with the attributes and hashes of its file. A file with several hard links appears several
 * times. */
struct copied_file {
	/* The path; "" for the root. Paths are interned, so equal paths are the same pointer. */
	const char *path;
	/* The parent's inode number and the name's readdir cookie; both are 0 for the root. */
	uint64_t dir, cookie;
	struct fs_attr attr;
	struct {
		int err;
		uint64_t hash;
	} parts[COPIED_PARTS];
	int list_err; /* the error from listing this directory, or 0 */
	/* tree_copy() leaves the next two fields zero. The caller may store the file's history mode in them. */
	enum past_mode mode;
	bool is_below_off; /* the file is below a directory whose history is off */
};

struct tree_copy {
	struct copied_file *files; /* each directory comes before the files in it */
	size_t n, cap;
};

/* Owns the path strings of all copies. Set `sim`, and leave the rest zero. */
struct tree_copier {
	struct sim *sim;
	struct copied_path *paths;
};
void tree_copier_free(struct tree_copier *c);

/* Copy the tree as it was at the point `at` of the history, or the present tree if `at` is 0. A file that has the same
 * version in the copy `earlier` is not read again; `earlier` may be NULL. Free the result with free(copy.files). */
struct tree_copy tree_copy(struct tree_copier *c, struct store *store, uint64_t at,
                           const struct tree_copy *earlier);

/* Copy only the present names and attributes of the directory `name` in the root. It may be missing. */
struct tree_copy tree_list(struct tree_copier *c, struct store *store, const char *name);

/* These return NULL if there is no such file. */
const struct copied_file *tree_find_path(const struct tree_copy *t, struct fs_str path);
const struct copied_file *tree_find_inode(const struct tree_copy *t, uint64_t ino);
/* Find the file in `t` that has the same name as `f`, and whose directory has the same inode number. */
const struct copied_file *tree_find_name(const struct tree_copy *t, const struct copied_file *f);
const char *copied_name(const struct copied_file *f);

/* Whether two files are the same inode, with the same contents, mode, owner and extended attributes. */
bool copied_is_same(const struct copied_file *a, const struct copied_file *b);

/* Read with all rights. The bytes of the result are borrowed until the next read of the store. */
struct fs_result tree_read(struct sim *s, struct store *store, const struct fs_op *op);

#endif
