/* Reads the mounts of a process from /proc/PID/mountinfo; see proc(5). No file system gets a request. */
#ifndef RFS_BASE_MOUNTINFO_H
#define RFS_BASE_MOUNTINFO_H

#include <stddef.h>
#include <stdio.h>

struct mountinfo_row {
	char *line; /* the other fields point into it */
	char *id, *parent_id, *device;
	char *root, *path; /* `path` shows the directory `root` of the file system */
	char *type, *source;
};

struct mountinfo {
	struct mountinfo_row *rows;
	size_t n;
};

/* Read the rest of `f`. If `f` is NULL, the table is empty. */
struct mountinfo mountinfo_read(FILE *f);
struct mountinfo mountinfo_read_own(void); /* of this process; empty without /proc */
const struct mountinfo_row *mountinfo_find(const struct mountinfo *table, int id); /* or NULL */
void mountinfo_free(struct mountinfo *table);

#endif
