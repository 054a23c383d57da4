/* Reads the mounts of a process from /proc/PID/mountinfo; see proc(5). This sends no request to any mounted file
 * system. */
#ifndef RFS_BASE_MOUNTINFO_H
#define RFS_BASE_MOUNTINFO_H

#include <stddef.h>
#include <stdio.h>

struct mountinfo_row {
	char *line; /* the line as read; the other fields point into this buffer */
	char *id, *parent_id, *device;
	/* The mount point `path` shows the directory `root` of the mounted file system. */
	char *root, *path;
	char *flags; /* the options of this mount point, such as "ro,nosuid" */
	char *type, *source;
	char *options; /* the file system's options, separated by commas */
};

struct mountinfo {
	struct mountinfo_row *rows;
	size_t n;
};

/* Parse `f` from its current position to its end. If `f` is NULL, the table is empty. */
struct mountinfo mountinfo_read(FILE *f);
/* Read the mounts of this process. The table is empty if /proc is not mounted. */
struct mountinfo mountinfo_read_own(void);
/* Returns the row with the mount id `id`, or NULL. */
const struct mountinfo_row *mountinfo_find(const struct mountinfo *table, int id);
/* Returns the row of the mount that contains `path`, or NULL. `table` must list the mounts of this process. Unlike the
 * other functions, this function accesses `path`, so it can block. */
const struct mountinfo_row *mountinfo_find_path(const struct mountinfo *table, const char *path);
void mountinfo_free(struct mountinfo *table);

#endif
