/* The removed files that the nodes still keep (*lingering* files), and that the kernel of this host
 * still holds. This module decides which of them the mount reports as used (in_use.h), and has no I/O.
 *
 * When another host removes a file, the kernel keeps its name and inode in the cache. Since Linux
 * 6.18, the mount can ask the kernel to drop them unless they are used. So a file that the kernel
 * still holds afterwards is in use.
 *
 * With an older kernel, a file is certainly in use only if it is open, or was opened without a name.
 * The other files are *doubtful*. The mount reports them too, the newest first, within the limits
 * below and unless the disks are nearly full. */
#ifndef RFS_FUSE_REMOVED_FILES_H
#define RFS_FUSE_REMOVED_FILES_H

#include "inodes.h"
#include "kernel_inodes.h"

/* The limits for doubtful files. Such a file may be bind-mounted here, or open with O_PATH. Beyond these limits, using
 * an older one can fail with ESTALE. */
#define DOUBTFUL_FILES_MAX 4096u
#define DOUBTFUL_BYTES_MAX (16u << 20)

struct removed_file {
	uint64_t ino, bytes;
};

/* The removed files that the nodes still keep, and that this mount may be using. A zeroed struct is an empty list. */
struct removed_files {
	struct removed_file *at; /* the oldest is first */
	size_t n, cap;
	bool disks_full;
};

void removed_files_add_one(struct removed_files *l, struct removed_file f);
/* Add the removed files that the leader lists in its answer to FS_OP_IN_USE. Returns their number. */
size_t removed_files_add(struct removed_files *l, const struct fs_result *res);

/* Append the inode numbers of those removed files that the kernel still holds to `inos`, in this machine's byte
 * order. */
void removed_files_get_held(const struct removed_files *l, const struct kernel_inodes *held,
                            struct buf *inos);

/* Append the inode numbers of the removed files that are still in use to `inos`. Drop all other files from `l`. Set
 * `is_pruned` if the kernel has just dropped the unused files from its cache. Every file that the kernel still holds
 * then counts as in use. */
void removed_files_report(struct removed_files *l, const struct kernel_inodes *held,
                          struct inode_table *open, bool is_pruned, struct buf *inos);

void removed_files_free(struct removed_files *l);

#endif
