/* Finds the copies of a key's value that text editors and other tools made while writing the key. */
#ifndef RFS_HISTORY_DESTROY_DESTROY_COPIES_H
#define RFS_HISTORY_DESTROY_DESTROY_COPIES_H

#include "destruction.h"

/* Find the copies, and set f->copies, f->copy_names and f->suspects. The key's inodes must have been found before. */
void destroy_find_copies(struct destruction *f);

/* How strongly a file's name suggests that the file is a copy of the file NAME, from weakest to strongest. */
enum copy_sign {
	COPY_NO_SIGN,
	COPY_CONTAINS, /* it contains NAME as a word: NAME.pub, tmp-NAME-x */
	COPY_LIKELY,   /* typical of copies, but ambiguous: NAME.old, .NAME.Xa81bc */
	COPY_CERTAIN,  /* .NAME.swp, #NAME#, NAME~, NAME.bak, NAME.tmp */
};

/* Judge whether `name` is the name of a copy of `original`. Both are file names without a directory. */
enum copy_sign copy_sign_of(const char *name, const char *original);

#endif
