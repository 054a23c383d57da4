/* The names that editors and other tools give to their copies of a file. Names have no directory. */
#ifndef RFS_RAFTCTL_PAST_COPY_NAMES_H
#define RFS_RAFTCTL_PAST_COPY_NAMES_H

#include <stdbool.h>

/* What a name says about its file, from the weakest sign to the strongest. */
enum copy_sign {
	COPY_NO_SIGN,
	COPY_CONTAINS, /* it has the other name as a word: NAME.pub, tmp-NAME-x */
	COPY_LIKELY,   /* people name copies so, but also other files: NAME.old, .NAME.Xa81bc */
	COPY_CERTAIN,  /* .NAME.swp, #NAME#, NAME~, NAME.bak, NAME.tmp */
};

enum copy_sign copy_sign_of(const char *name, const char *original);
/* Whether programs give such a name to temporary files. */
bool copy_name_is_temporary(const char *name);

#endif
