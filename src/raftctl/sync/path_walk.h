/* Visits the directories through which the kernel would look up a path. Unlike realpath(3), the walk continues where
 * directories are missing, and follows dangling links. */
#ifndef RFS_RAFTCTL_SYNC_PATH_WALK_H
#define RFS_RAFTCTL_SYNC_PATH_WALK_H

#include <limits.h>
#include <stdbool.h>

struct path_walk {
	char path
	        [PATH_MAX]; /* the present directory: absolute, and without links; "" is the root */
	char rest[2 * PATH_MAX];
	unsigned n_links;
};

void path_walk_begin(struct path_walk *w, const char *path);
/* Enter the next directory. Returns false at the end, in a loop of links, and if the path is too long. */
bool path_walk_next(struct path_walk *w);

#endif
