/* Decides what a user of this host may do with a file, by the same rules as the kernel. */
#ifndef RFS_FUSE_LOCAL_USER_H
#define RFS_FUSE_LOCAL_USER_H

#include "../../../src/model/acl.h"

struct local_user {
	uint32_t uid, gid;
	bool has_groups;   /* false: the supplementary groups are unknown */
	struct buf groups; /* the supplementary groups, as an array of uint32_t */
};

/* Whether the mode, or the access control list `acl` if it is not NULL, gives the user all of the
 * permissions `wanted` (R_OK, W_OK, X_OK). Capabilities do not count. If the answer depends on
 * unknown groups, it is false. */
bool local_user_may(const struct local_user *u, const struct fs_attr *attr, const struct acl *acl,
                    unsigned wanted);

#endif
