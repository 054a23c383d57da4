/* The file operations that the log uses. A test can replace them to make a call fail, to shorten a
 * write, or to lose unsynced data. Each returns 0 or a count, or a negative errno. */
#ifndef RFS_WAL_FILE_H
#define RFS_WAL_FILE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include "../base/err.h"

struct file_ops {
	void *ctx;
	/* Open the file for reading and writing. `create`: the file must not exist yet. */
	int (*open)(void *ctx, const char *path, bool create, int *fd);
	int (*close)(void *ctx, int fd);
	ssize_t (*pread)(void *ctx, int fd, void *p, size_t n, uint64_t offset);
	/* May write less than `n` bytes. */
	ssize_t (*pwrite)(void *ctx, int fd, const void *p, size_t n, uint64_t offset);
	int (*fdatasync)(void *ctx, int fd);
	/* Begin to write these bytes to the disk, and do not wait. The next fdatasync() reports any
	 * error. May be NULL. */
	void (*start_writeback)(void *ctx, int fd, uint64_t offset, uint64_t n);
	/* Reserve disk space, and extend the file with zeros to `size` bytes. May be NULL. */
	int (*allocate)(void *ctx, int fd, uint64_t size);
	int (*size)(void *ctx, int fd, uint64_t *size);
	/* Check that the file system takes writes and that the device answers, but write nothing. The file has
	 * 4096 bytes. If this is NULL, size() serves as the check. */
	int (*check)(void *ctx, int fd);
	int (*rename)(void *ctx, const char *from, const char *to);
	int (*unlink)(void *ctx, const char *path);
	/* Free the space of a file that is about to be unlinked, and wait until other files can use it. May be NULL. */
	void (*free_space)(void *ctx, const char *path);
	int (*mkdir)(void *ctx, const char *path);
	int (*sync_dir)(void *ctx, const char *path);
	/* Call `each` with every name in directory `path` except "." and "..", in any order. */
	int (*list)(void *ctx, const char *path, void (*each)(void *arg, const char *name),
	            void *arg);
};

extern const struct file_ops file_ops_posix;
/* For inspecting a log: files are opened for reading only. Changes are ignored and reported as
 * done, so the log can be recovered in memory. */
extern const struct file_ops file_ops_readonly;

/* Create or replace file `name` in `dir`. After a crash, the old or the new file is complete. */
[[nodiscard]] int file_replace(const struct file_ops *f, const char *dir, const char *name,
                               const void *p, size_t n, struct rfs_err *err);

#endif
