/* Works on whole trees of local files. A tree is named by the descriptor `at` of a directory and a name in it. No function
 * follows a symbolic link, because other users can own parts of a tree. Errors: -errno. */
#ifndef RFS_RAFTCTL_SYNC_DISK_H
#define RFS_RAFTCTL_SYNC_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

/* Call `tick` after each file, so that a large tree does not end the session. NULL: call nothing. */
void disk_set_tick(void (*tick)(void *ctx), void *ctx);

/* Turn the result of a system call into itself or -errno. */
int disk_result(long result);
int disk_open_dir(int at, const char *name); /* returns a descriptor */
void disk_close(int fd);                     /* ignores a negative `fd` */
bool disk_has(int at, const char *name);
int disk_write(int fd, const void *data, size_t n);

/* Call `visit` for each entry of a directory, until it does not return 0. Returns that result. */
typedef int disk_visit_fn(int at, const char *name, const struct stat *st, void *ctx);
int disk_each(int at, const char *name, disk_visit_fn *visit, void *ctx);

/* A hash of the names, types, modes, owners and contents; 0 after an error. */
uint64_t disk_digest(int at, const char *name);
/* A hash of the inode's number and date of birth; 0 after an error. */
uint64_t disk_identity(int at, const char *name);
/* `to` must be closed to other users. */
int disk_clone(int at, const char *name, int to, const char *new_name);
/* Give each file the date of its predecessor in the old tree if both are equal, and otherwise a new date. */
void disk_set_dates(int at, const char *name, int old_at, const char *old_name);
int disk_flush(int at, const char *name);
/* A missing tree is no error. -EBUSY: something is mounted in it. */
int disk_remove(int at, const char *name);
/* Remove the file with the relative `path` from a tree, also from a read-only directory. */
int disk_remove_file(int at, const char *name, const char *path);

#endif
