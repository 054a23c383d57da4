/* Operations on local directory trees. A tree is identified by a directory descriptor `at` and a name in that
 * directory. No function follows symbolic links, because other users can own parts of a tree. Errors: -errno. */
#ifndef RFS_SYNC_DIRECTORY_DISK_H
#define RFS_SYNC_DIRECTORY_DISK_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#define DISK_BLOCK_BYTES (64u << 10)

/* Register a callback that runs regularly during long disk operations. sync uses it to keep its session with the
 * cluster from timing out. Pass NULL to remove the callback. */
void disk_set_tick(void (*tick)(void *ctx), void *ctx);
void disk_tick(void);

/* Returns -errno if the system call's `result` is negative, and otherwise `result`. */
[[nodiscard]] int disk_result(long result);
[[nodiscard]] int disk_open_dir(int at, const char *name); /* returns a descriptor */
/* Open the directory that contains the relative `path`. Returns a descriptor. */
[[nodiscard]] int disk_open_parent(int at, const char *path);
const char *disk_last_name(const char *path);
char *disk_join(const char *dir,
                const char *name); /* `dir` may be ""; the caller frees the result */
void disk_close(int fd);           /* ignores a negative `fd` */
bool disk_has(int at, const char *name);
uint32_t disk_mode(int at, const char *path); /* returns st_mode, or 0 if there is no such file */
/* Returns a hash of the file's inode number and birth time, or 0 on error. */
uint64_t disk_identity(int at, const char *name);

/* Call `visit` for each entry of a directory. Stops as soon as `visit` returns nonzero, and returns that value. */
typedef int disk_visit_fn(int at, const char *name, const struct stat *st, void *ctx);
[[nodiscard]] int disk_each(int at, const char *name, disk_visit_fn *visit, void *ctx);
/* Call `visit` for `name` itself. Returns 0 if there is no such file. */
[[nodiscard]] int disk_visit(int at, const char *name, disk_visit_fn *visit, void *ctx);

/* Pass the contents of a file, or the target of a symbolic link, to `take` block by block. Stops as soon as `take`
 * returns nonzero, and returns that value. */
typedef int disk_take_fn(const void *data, size_t n, void *ctx);
[[nodiscard]] int disk_read(int at, const char *name, uint32_t mode, disk_take_fn *take, void *ctx);
disk_take_fn disk_write; /* writes the data to the descriptor that `ctx` points to */

struct disk_attr {
	uint32_t mode, uid, gid;
};
struct disk_attr disk_attr_of(const struct stat *st);
[[nodiscard]] int disk_set_attr(int fd, struct disk_attr a);
/* Give `to` exactly the extended attributes of `from`, including ACLs and security labels. An ACL also sets the mode. */
[[nodiscard]] int disk_copy_xattrs(int from, int to);

/* Copy a tree into the directory whose descriptor `ctx` points to, without devices, fifos, sockets and extended
 * attributes. The caller must ensure that other users cannot access that directory. */
disk_visit_fn disk_clone;
/* Like renameat2(2), but also lets a non-root user move a read-only directory. */
[[nodiscard]] int disk_rename(int at, const char *name, int to, const char *new_name,
                              unsigned flags);
[[nodiscard]] int disk_flush_dir(int at, const char *name);
[[nodiscard]] int disk_flush_all(int fd); /* flushes the whole file system that contains `fd` */
/* Remove a file or a whole tree. Succeeds if it does not exist. Returns -EBUSY if something is mounted in it. */
[[nodiscard]] int disk_remove(int at, const char *name);

#endif
