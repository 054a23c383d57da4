/* Creates and removes directories, and makes names and files survive a power failure.
 *
 * A new name (of a directory, of a file, or after a rename) is durable only after its parent
 * directory was synced. Syncing the file itself is not enough. */
#ifndef RFS_BASE_FSDIR_H
#define RFS_BASE_FSDIR_H

#include <limits.h>
#include <stdio.h>
#include "err.h"

/* Create the directory `path` (mode 0700) and all missing parent directories, and sync each one's
 * parent. The parent of an existing directory is synced too, because the process that created the
 * directory may have been killed before the sync. Errors: -ENAMETOOLONG, -ENOTDIR, -errno. */
[[nodiscard]] int fsdir_make(const char *path, struct rfs_err *err);
/* Create only the directory `path` itself, and sync its parent directory. The parent must exist
 * already, and the parent's own name is not synced. */
[[nodiscard]] int fsdir_make_one(const char *path, struct rfs_err *err);

/* Create a private directory "PREFIX-XXXXXX" in $TMPDIR or /tmp. After an error, `path` is "". */
[[nodiscard]] int fsdir_make_temporary(const char *prefix, char path[PATH_MAX],
                                       struct rfs_err *err);

/* Get the path of the parent directory of `path`. Error: -ENAMETOOLONG. */
[[nodiscard]] int fsdir_parent(const char *path, char parent[PATH_MAX]);
/* Follow symbolic links in the last component of `path`. Store the resulting path, which need not exist, in `target`,
 * and its directory in `dir`. Returns false for a link in /proc, because such a link refers to an open file and not to
 * a path. */
bool fsdir_follow_links(const char *path, char target[PATH_MAX], char dir[PATH_MAX]);
/* Whether `path` is a link to an open file, as /dev/stdout is. A rename over such a path would replace the link. */
bool fsdir_names_open_file(const char *path);

[[nodiscard]] int fsdir_sync(const char *path); /* returns 0 or -errno */
[[nodiscard]] int fsdir_sync_parent(const char *path, struct rfs_err *err);

/* Create a temporary file next to `path`, with mode 0600. Returns NULL after an error. */
FILE *fsdir_new_file(const char *path, char temporary[PATH_MAX], struct rfs_err *err);
/* The same, but a killed process leaves nothing behind: if the file system allows that, the file gets the name
 * `temporary` only in fsdir_finish_file(). */
FILE *fsdir_new_unnamed(const char *path, char temporary[PATH_MAX], struct rfs_err *err);
/* Finish a file from fsdir_new_file(): sync it, rename it to `path`, and close it. If `rc` is an
 * error, delete the file instead and return `rc`. */
[[nodiscard]] int fsdir_finish_file(FILE *f, const char *temporary, const char *path, int rc,
                                    struct rfs_err *err);

/* Rename `path` to "PATH.WORD-TIME", which `to` returns, and sync the parent directory. Errors:
 * -ENOENT if `path` does not exist, -errno. */
[[nodiscard]] int fsdir_rename_aside(const char *path, const char *word, char to[PATH_MAX],
                                     struct rfs_err *err);

/* Remove `path` and everything in it, without following symbolic links or entering mounts. Returns 0 if it does not
 * exist. After an error, removes what it can, and returns the first -errno; -EBUSY means that the tree has a mount. */
[[nodiscard]] int fsdir_remove_tree(const char *path);
/* The same for `name` in the directory `at`. Calls `tick`, unless it is NULL, before each entry. */
[[nodiscard]] int fsdir_remove_tree_at(int at, const char *name, void (*tick)(void));

#endif
