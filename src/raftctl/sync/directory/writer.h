/* Carries out a change (survey.h). After a crash, a new survey finds the steps that remain. */
#ifndef RFS_RAFTCTL_SYNC_WRITER_H
#define RFS_RAFTCTL_SYNC_WRITER_H

#include "survey.h"

enum writer_flush {
	WRITER_FLUSH_NOTHING,
	WRITER_FLUSH_EACH, /* file and directory that changes */
	WRITER_FLUSH_ALL,  /* of the file system, once */
};

struct writer {
	const struct change *change;
	int dir; /* the directory that was surveyed */
	enum writer_flush flush;
	/* A file that this directory has too is not removed, because the caller will replace it. Negative: none. */
	int successors;
	bool lacks_space; /* remove first, and overwrite a file if its replacement does not fit */
	const char *failed_path; /* set after an error */
};

/* Change w->dir itself, with one rename for each file. Errors: -errno, RFS_ECORRUPT. */
int writer_update(struct writer *w);
/* Build the wanted tree in the empty directory `to`. Unchanged files become hard links to those in w->dir. */
int writer_build(struct writer *w, int to);

#endif
