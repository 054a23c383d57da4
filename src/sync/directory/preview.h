/* A *preview* is a private mount namespace in which the local directory already contains the files of a new version.
 * Files that other programs keep in that directory are visible too. The --check command runs in the preview, so that
 * the service never sees unchecked files. A preview exists only in memory. */
#ifndef RFS_SYNC_DIRECTORY_PREVIEW_H
#define RFS_SYNC_DIRECTORY_PREVIEW_H

#include "view.h"

struct preview {
	struct view *view; /* view_survey() must have been called recently */
	uint64_t copy;
};

/* Move the calling process, which must be a child of sync, into the preview's mount namespace. If sync does not run as
 * root, the process also enters a user namespace, in which sudo does not work. Returns 0 or -errno. */
[[nodiscard]] int preview_enter(const struct preview *p);
bool preview_is_possible(const struct preview *p);

#endif
