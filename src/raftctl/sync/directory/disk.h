/* Works on trees of local files. A tree is named by the descriptor `at` of a directory and a name in it. No function
 * follows a symbolic link, because other users can own parts of a tree. Errors: -errno. */
#ifndef RFS_RAFTCTL_SYNC_DISK_H
#define RFS_RAFTCTL_SYNC_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#define DISK_BLOCK_BYTES (64u << 10)

/* Call `tick` regularly during long work, so that the session does not time out. NULL: call nothing. */
void disk_set_tick(void (*tick)(void *ctx), void *ctx);
void disk_tick(void);

/* Turn the result of a system call into itself or -errno. */
int disk_result(long result);
int disk_open_dir(int at, const char *name); /* returns a descriptor */
/* Open the directory that contains the relative `path`. Returns a descriptor. */
int disk_open_parent(int at, const char *path);
const char *disk_last_name(const char *path);
char *disk_join(const char *dir,
                const char *name); /* `dir` may be ""; the caller frees the result */
void disk_close(int fd);           /* ignores a negative `fd` */
bool disk_has(int at, const char *name);
uint32_t disk_mode(int at, const char *path); /* 0: there is no such file */
/* A hash of the inode's number and date of birth; 0 after an error. */
uint64_t disk_identity(int at, const char *name);

/* Call `visit` for each entry of a directory, until it does not return 0. Returns that result. */
typedef int disk_visit_fn(int at, const char *name, const struct stat *st, void *ctx);
int disk_each(int at, const char *name, disk_visit_fn *visit, void *ctx);

/* Pass the contents of a file, or the target of a link, to `take` in blocks, until it does not return 0. */
typedef int disk_take_fn(const void *data, size_t n, void *ctx);
int disk_read(int at, const char *name, uint32_t mode, disk_take_fn *take, void *ctx);
disk_take_fn disk_write; /* `ctx` points to a descriptor */

struct disk_attr {
	uint32_t mode, uid, gid;
};
struct disk_attr disk_attr_of(const struct stat *st);
int disk_set_attr(int fd, struct disk_attr a);

/* Copy a tree, without devices, fifos and sockets. `to` must be closed to other users. */
int disk_clone(int at, const char *name, int to, const char *new_name);
/* Like renameat2(2), but an ordinary user can also move a read-only directory. */
int disk_rename(int at, const char *name, int to, const char *new_name, unsigned flags);
int disk_flush_dir(int at, const char *name);
int disk_flush_all(int fd); /* the whole file system */
/* A missing tree is no error. -EBUSY: something is mounted in it. */
int disk_remove(int at, const char *name);

#endif
