/* The file system operations with which copy_file.h stores a mount's *saved copy*: a local copy of the cluster's files,
 * for reads during an outage. The operations are function pointers so that the simulator can replace them.
 *
 * Each function that returns an int returns 0 or -errno. All may block. Any thread may call them, but only one thread
 * at a time. */
#ifndef RFS_FUSE_AVAILABLE_COPY_DISK_H
#define RFS_FUSE_AVAILABLE_COPY_DISK_H

#include <stdint.h>
#include <stdio.h>
#include "../../src/base/err.h"

#define COPY_FILE_NAME "copy"
#define COPY_NEW_NAME  "copy.new"

struct copy_disk {
	void *ctx;
	/* Open the directory `path`. Create it if it is missing, and make it accessible only to this user. Returns
	 * -EPERM if the directory belongs to another user. Also returns -EPERM if other users can access the directory
	 * and it contains files other than COPY_FILE_NAME and COPY_NEW_NAME. */
	int (*open_dir)(void *ctx, const char *path, void **dir, struct rfs_err *err);
	void (*close_dir)(void *dir);
	/* Take an exclusive lock on the directory. Returns -EBUSY if another process holds the lock. If `waits` is set,
	 * the function first retries for a few seconds. */
	int (*lock_dir)(void *dir, bool waits);
	int (*sync_dir)(void *dir);

	/* Open a file for reading. Returns -EPERM if the file belongs to another user. */
	int (*open)(void *dir, const char *name, FILE **in, uint64_t *size);
	int (*create)(void *dir, const char *name, FILE **out); /* the file must not exist */
	int (*sync)(void *dir, FILE *out); /* flushes to disk; call fflush() first */
	/* Returns false if the open file `out` has been deleted. */
	bool (*has_name)(void *dir, FILE *out);
	int (*rename)(void *dir, const char *from, const char *to);
	int (*unlink)(void *dir, const char *name);
};

extern const struct copy_disk copy_disk_posix;

#endif
