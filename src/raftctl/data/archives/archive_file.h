/* The tar file that an export writes. It gets its name only when it is complete, so an export that fails or is killed
 * leaves the previous file as it was.
 *
 * The exception is a file that a new one cannot replace faithfully, which is written in place: a pipe, a device, a
 * mount point, a file with several names, one whose owner or attributes cannot be copied, and one in a directory that
 * the user may not change. */
#ifndef RFS_RAFTCTL_DATA_ARCHIVE_FILE_H
#define RFS_RAFTCTL_DATA_ARCHIVE_FILE_H

#include <limits.h>
#include <stdio.h>

struct archive_file {
	FILE *stream;
	char target[PATH_MAX];    /* the path to which symbolic links lead */
	char temporary[PATH_MAX]; /* "": the file is written in place */
};

/* `path` may be "-" for standard output. Returns 0 or -errno. */
int archive_file_open(struct archive_file *f, const char *path);
/* Close the file, and give it its name. Returns 0 or -errno. */
int archive_file_finish(struct archive_file *f);
/* Close and discard the file, unless it is finished. */
void archive_file_drop(struct archive_file *f);

#endif
