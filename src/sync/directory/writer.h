/* Creates, replaces and removes files in the local directory, as a struct change (survey.h) specifies. No journal is
 * needed: after a crash, a new scan of the directory shows what remains to be done. */
#ifndef RFS_SYNC_DIRECTORY_WRITER_H
#define RFS_SYNC_DIRECTORY_WRITER_H

#include "survey.h"

enum writer_flush {
	WRITER_FLUSH_NOTHING,
	WRITER_FLUSH_EACH, /* fsync(2) each file and directory that changes */
	WRITER_FLUSH_ALL,  /* flush the whole file system once, at the end */
};

struct writer {
	const struct change *change;
	int dir; /* the directory that change->found describes */
	enum writer_flush flush;
	/* A descriptor of the directory that holds the user's original files (aside.h), if the caller will move them
	 * back into `dir` after this change. Otherwise negative. The writer does not remove a file that an original
	 * file is about to replace. */
	int successors;
	/* The disk is full: remove files first, and overwrite a file in place if a temporary file does not fit. */
	bool lacks_space;
	const char *failed_path; /* after an error, the path that could not be changed, or NULL */
};

/* Update w->dir in place, with one rename for each file. Errors: -errno, RFS_ECORRUPT. */
[[nodiscard]] int writer_update(struct writer *w);
/* Build the wanted tree in the empty directory `to`. Unchanged files become hard links to those in w->dir, and
 * directories get the extended attributes of those in w->dir. */
[[nodiscard]] int writer_build(struct writer *w, int to);

#endif
