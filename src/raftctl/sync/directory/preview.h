/* A *preview* is a private mount namespace in which DIR already shows a copy, together with the files of other programs.
 * The check runs in it, so that the service cannot load unchecked files. It exists only in memory. */
#ifndef RFS_RAFTCTL_SYNC_PREVIEW_H
#define RFS_RAFTCTL_SYNC_PREVIEW_H

#include "view.h"

struct preview {
	struct view *view; /* with a recent survey */
	uint64_t copy;
};

/* Move this child process into the preview. An ordinary user also enters a user namespace, in which sudo does not work.
 * Returns 0 or -errno. */
int preview_enter(const struct preview *p);
bool preview_is_possible(const struct preview *p);

#endif
