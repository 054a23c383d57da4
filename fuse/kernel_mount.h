/* Mounts a FUSE session in the kernel, with the options of the command line. */
#ifndef RFS_FUSE_KERNEL_MOUNT_H
#define RFS_FUSE_KERNEL_MOUNT_H

#include "core/state/fuse_api.h"
#include "options.h"
#include "../src/base/mountinfo.h"

struct kernel_mount {
	const struct mount_options *options;
	const char *cluster; /* the cluster's name */
	const char *mountpoint;
};

/* Move this process into a mount namespace, such as /proc/PID/ns/mnt. The process must be single-threaded. */
[[nodiscard]] int kernel_mount_enter_namespace(const char *path, struct rfs_err *err);

/* Returns the options for fuse_session_new(), which the caller must free. Unless `has_selinux` is set, SELinux options
 * such as context= are left out, because the kernel would reject them. mount(8) does the same. */
char *kernel_mount_options(const struct kernel_mount *s, bool has_selinux);
bool kernel_has_selinux(void);

/* Returns the flags that a mount has now, in the form of mount_options.flags. */
uint64_t kernel_mount_flags(const struct mountinfo_row *row);
/* The same for the mount with this id. Returns false if there is no such mount. */
bool kernel_mount_read_flags(int mount_id, uint64_t *flags);

/* Mount a session that was created with these options. Returns 0, or -errno; after an error of
 * libfuse, `err` is empty and libfuse has logged the reason. */
[[nodiscard]] int kernel_mount(struct fuse_session *session, const struct kernel_mount *s,
                               struct rfs_err *err);
/* Give `session` a descriptor that is already mounted. If this returns true, fuse_session_destroy() closes it. */
bool kernel_mount_adopt(struct fuse_session *session, int device);

#endif
