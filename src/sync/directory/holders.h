/* Searches /proc for *holders*: programs that use DIR, the local directory that sync fills. A holder watches DIR, has
 * it open or mounted, or uses it as its working directory. If sync swapped DIR for a new directory, a holder would keep
 * using the old one. */
#ifndef RFS_SYNC_DIRECTORY_HOLDERS_H
#define RFS_SYNC_DIRECTORY_HOLDERS_H

#include "manifest.h"

struct holder {
	char text[96]; /* such as "dnsmasq (712) is watching it"; empty if no holder was found */
};

/* Find a holder of the directory `dir` among the processes that sync may inspect. `dir` must be a canonical path, and
 * `found` lists its current contents (survey.h). */
struct holder holders_find(const char *dir, const struct manifest *found);

#endif
