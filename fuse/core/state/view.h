/* How a mount shows the cluster's tree: it can show a subtree as its root (`subdir=`), and other
 * owners and modes than the cluster stores (`uid=`, `gid=`, `umask=`). This changes nothing in the
 * cluster. */
#ifndef RFS_FUSE_VIEW_H
#define RFS_FUSE_VIEW_H

#include <stdint.h>
#include "kernel_inodes.h"

struct view {
	/* The inode that the kernel knows as FS_ROOT_INO. All other inodes have the same number in
	 * the kernel and in the cluster, apart from ALIAS_BITS. */
	uint64_t root;
	bool has_uid, has_gid, has_mode;
	bool has_32_bits; /* -o compat32 */
	bool has_acl;     /* the kernel enforces access control lists */
	uint32_t uid, gid;
	/* The owner to show for the cluster's root directory while that belongs to root. */
	uint32_t root_uid;
	uint32_t mode; /* the permission bits of every inode */
};

/* The view without mount options: the whole tree, with the stored owners and modes. */
#define VIEW_WHOLE ((struct view){.root = FS_ROOT_INO})

/* The cluster's number for the kernel's inode `ino`. */
uint64_t view_cluster_ino(const struct view *v, uint64_t ino);
/* Convert the inode numbers of a request from the kernel's to the cluster's. */
void view_op(const struct view *v, struct fs_op *op);
/* Convert attributes from the cluster: the inode number, owner and mode. */
void view_attr(const struct view *v, struct fs_attr *a);
/* The kernel's number for the cluster's inode `ino`; 0: the cluster's root, if it is not
 * mounted. */
uint64_t view_ino(const struct view *v, uint64_t ino);

/* The number that programs see for the kernel's inode `ino`. */
uint64_t view_shown_ino(const struct view *v, uint64_t ino);

/* Convert a path of the cluster to one below the mount's root. False: the path is outside of the
 * mount. `subdir` is the root's path; NULL: the whole tree is mounted. */
bool view_path(const char *subdir, struct fs_str *path);

/* Returns the generation of inode `ino` (the kernel's number). The kernel stores it in file
 * handles, and compares it when a handle is opened. Each subtree has its own generations, so that a
 * handle from the mount of another subtree is refused. */
uint32_t view_generation(const struct view *v, uint64_t ino);

#endif
