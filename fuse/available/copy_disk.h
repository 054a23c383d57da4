/* The system calls with which copy_file.h uses its directory. The simulator replaces them.
 *
 * Each function returns 0 or -errno, and may block. Thread: any, one at a time. */
#ifndef RFS_FUSE_AVAILABLE_COPY_DISK_H
#define RFS_FUSE_AVAILABLE_COPY_DISK_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include "../../src/base/err.h"

#define COPY_FILE_NAME "copy"
#define COPY_NEW_NAME  "copy.new"

struct copy_disk {
	void *ctx;
	/* Create the directory if necessary, and make it private. -EPERM: see copy_file_open(). */
	int (*open_dir)(void *ctx, const char *path, void **dir, struct rfs_err *err);
	void (*close_dir)(void *dir);
	/* -EBUSY: another process has the lock; with `waits`, it has kept it for some seconds. */
	int (*lock_dir)(void *dir, bool waits);
	int (*sync_dir)(void *dir);

	/* Open a file for reading. -EPERM: it belongs to another user. */
	int (*open)(void *dir, const char *name, FILE **in, uint64_t *size);
	int (*create)(void *dir, const char *name, FILE **out); /* the file must not exist */
	int (*sync)(void *dir, FILE *out);                      /* after fflush() */
	bool (*has_name)(void *dir, FILE *out); /* false if somebody has deleted the file */
	int (*rename)(void *dir, const char *from, const char *to);
	int (*unlink)(void *dir, const char *name);
};

extern const struct copy_disk copy_disk_posix;

#endif
