/* Compares two sets of mount options by their meaning, so that timeout=60 equals timeout=1m. */
#ifndef RFS_FUSE_OPTION_CHANGES_H
#define RFS_FUSE_OPTION_CHANGES_H

#include "option_list.h"

struct option_change {
	const char *name;     /* such as "timeout=" or "noexec"; NULL: no option differs */
	bool needs_new_mount; /* --take-over cannot make the change */
};

/* Returns an option that differs, apart from ro and rw. If any difference needs a new mount, such an option is
 * returned. options_finish() must have accepted both sets. */
struct option_change options_find_change(const struct mount_options *a,
                                         const struct mount_options *b);

#endif
