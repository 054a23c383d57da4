/* The tar file that an export writes. The data goes to a temporary file, which is renamed to the destination when it is
 * complete. So an export that fails or is killed leaves an existing destination file intact.
 *
 * The destination is overwritten in place instead if a rename cannot replace it without side effects. That applies to
 * pipes, devices, mount points, files with several hard links, files whose owner or attributes cannot be copied, and
 * files in a directory that the user cannot write to. */
#ifndef RFS_ARCHIVE_ARCHIVE_FILE_H
#define RFS_ARCHIVE_ARCHIVE_FILE_H

#include <limits.h>
#include <stdio.h>

struct archive_file {
	FILE *stream;
	char target[PATH_MAX]; /* the destination path, after following symbolic links */
	/* Path of the temporary file; "" if the destination is written in place. */
	char temporary[PATH_MAX];
};

/* Open the output for the destination `path`, which may be "-" for standard output. Returns 0 or -errno.
 *
 * To replace a tar file, the disk needs space for both the old and the new one. The new file gets the owner, mode and
 * extended attributes of the old one. On a file system without O_TMPFILE, such as NFS, a killed export leaves
 * `.raftctl-export.*` beside the tar file. There, a killed export to a directory leaves a partial file. */
[[nodiscard]] int archive_file_open(struct archive_file *f, const char *path);
/* Close the stream, and rename the temporary file, if any, to the destination. Returns 0 or -errno. */
[[nodiscard]] int archive_file_finish(struct archive_file *f);
/* Close the stream, and delete the temporary file, if any. Does nothing after archive_file_finish(). */
void archive_file_drop(struct archive_file *f);

#endif
