/* Visits each directory that the kernel would pass through to resolve a path. Unlike realpath(3), the walk continues
 * past missing directories, and follows dangling links. */
#ifndef RFS_SYNC_HOST_PATH_WALK_H
#define RFS_SYNC_HOST_PATH_WALK_H

#include <limits.h>

struct path_walk {
	/* The directory reached so far: absolute, without links; "" is the root. */
	char path[PATH_MAX];
	char rest[2 * PATH_MAX];
	unsigned n_links;
};

void path_walk_begin(struct path_walk *w, const char *path);
/* Advance to the next directory. Returns false at the end of the path, on a symbolic link loop, or if the path is too
 * long. */
bool path_walk_next(struct path_walk *w);

#endif
