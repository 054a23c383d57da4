/* The inodes of a file system that processes watch with inotify or fanotify, from /proc/PID/fdinfo.
 * Root sees all processes, other users only their own. Thread: any. */
#ifndef RFS_FUSE_NOTIFY_WATCHED_H
#define RFS_FUSE_NOTIFY_WATCHED_H

#include <stddef.h>
#include <stdint.h>

struct watched {
	bool all;       /* a process watches a whole mount or file system, perhaps this one */
	uint64_t *inos; /* sorted */
	size_t n, cap;
};

/* Find out again which inodes processes watch. `dev` is the file system's device, as the kernel
 * prints it: major << 20 | minor. */
void watched_scan(struct watched *w, uint64_t dev);
bool watched_has(const struct watched *w, uint64_t ino);
void watched_free(struct watched *w);

/* If a line of /proc/PID/fdinfo describes an inotify or fanotify watch, add its inode. */
void watched_add_line(struct watched *w, uint64_t dev, const char *line);

#endif
