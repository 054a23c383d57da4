/* Fills the directory of `raftctl cert create` with new files, which may belong to a user other than
 * the caller.
 *
 * That user may control the directory and its parents. So the path is resolved once, without
 * following that user's symbolic links, and no existing file is opened or replaced. All functions
 * block. Errors: -EEXIST, -ELOOP, -errno. */
#ifndef RFS_TLS_SERVICE_DIR_H
#define RFS_TLS_SERVICE_DIR_H

#include <stddef.h>
#include <sys/types.h>
#include "../base/err.h"

struct service_dir;

struct service_owner {
	uid_t uid;
	gid_t gid;
};

/* Open the directory `path`, and create it if it is missing. If `owner` is given, a new or empty directory is handed to
 * that user, and any other directory must belong to that user already. If `owner` is NULL, the new files will belong to
 * the owner of the directory. Borrows `path`. Returns NULL after an error. */
struct service_dir *service_dir_open(const char *path, const struct service_owner *owner,
                                     struct rfs_err *err);
/* Create an empty file that only its owner can read. Borrows `name`. */
[[nodiscard]] int service_dir_create(struct service_dir *d, const char *name, struct rfs_err *err);
/* Write and sync the contents of a file from service_dir_create(). */
[[nodiscard]] int service_dir_write(struct service_dir *d, const char *name, const void *p,
                                    size_t n, struct rfs_err *err);
/* Free `d`. Unless `keep` is true, first remove the new files and directories, and restore the directory's owner. */
void service_dir_close(struct service_dir *d, bool keep);

#endif
