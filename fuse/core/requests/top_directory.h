/* The top directory of the mount. Every path passes it, also those into .raft/, and programs such as `df` and systemd
 * examine it. So in an outage the mount answers from memory for its attributes, its access control list, and the free
 * space (REQUEST_REMEMBERED). Rejected: a timeout in the kernel that outlasts the lease, which would make the
 * attributes stale in a healthy cluster too.
 *
 * With default_permissions, the kernel may then let a user pass a mode that has changed. So requests for the contents
 * of the directory wait until the mount has its current mode, and the mount repeats the check.
 *
 * All requests wait while the inode of subdir= or the point of at= is unknown, because raftfs has mounted without a quorum. */
#ifndef RFS_FUSE_TOP_DIRECTORY_H
#define RFS_FUSE_TOP_DIRECTORY_H

#include "../state/mount_state.h"

/* Remember the result of a request for the attributes, the access control list, or the free space. */
void top_directory_note_attr(struct mount *m, const struct fs_attr *attr);
void top_directory_note_acl(struct mount *m, const struct fs_result *res);
bool top_directory_note_space(struct mount *m, const struct fs_result *res); /* false: invalid */
/* The attributes for a reply from memory. */
struct fs_attr top_directory_recall(struct mount *m);

/* Whether `r` must wait in mount.top.waiters. */
bool top_directory_holds_back(const struct request *r);
/* Whether such a request must fail, now that the mount has the current mode. */
bool top_directory_denies_waiter(const struct request *r);
/* Call this when the cluster has answered the request `r` for the attributes. The kernel ignores that answer if another
 * process has got one from memory meanwhile, so the mount must refuse a call that has waited at the permission check. */
bool top_directory_denies_search(const struct request *r);

#endif
