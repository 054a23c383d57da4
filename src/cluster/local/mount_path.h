/* Translates a local path that leads into a raftfs mount to the key of that file.
 *
 * The path is followed component by component, as the kernel does, but its files need not exist. Inside a mount,
 * symbolic links are read from the cluster. So the mount itself is only asked which directory it shows. */
#ifndef RFS_CLUSTER_LOCAL_MOUNT_PATH_H
#define RFS_CLUSTER_LOCAL_MOUNT_PATH_H

#include <limits.h>
#include "../../base/mountinfo.h"
#include "connection.h"

struct mount_path {
	struct cluster *cluster;
	struct mountinfo mounts;
	/* The directory where a relative path starts; "" for an absolute path. */
	char current_dir[PATH_MAX];
	/* The part that has been followed so far, with symbolic links resolved. "" is the root. */
	char path[PATH_MAX];
	/* The allocated text of the path. `rest` points to the part that is still to be followed. */
	char *text;
	const char *rest;
	unsigned n_links;
	const struct mountinfo_row *mount; /* the mount of raftfs that contains `path`, or NULL */
	/* The last mount that was checked, and the key of the directory that this mount shows. */
	const struct mountinfo_row *checked;
	char top[FS_PATH_BYTES_MAX + 1];

	/* The results of mount_path_finish(). */
	char key[FS_PATH_BYTES_MAX + 1]; /* "": the top directory */
	bool is_dir;
};

/* Follow `text` until it reaches a raftfs mount. This sends no request to a mount or to the cluster. Returns whether
 * the path reached a mount. Always call mount_path_end() afterwards. */
bool mount_path_begin(struct mount_path *p, struct cluster *c, const char *text);
/* Follow the rest of the path, and set p->key. A symbolic link in a mount is not followed if it is the last component
 * and has no trailing slash.
 *
 * Returns -EINVAL, with a message in `err`, if the path names no key of this cluster. Errors of cluster_wait() are returned
 * without a message. */
[[nodiscard]] int mount_path_finish(struct mount_path *p, struct rfs_err *err);
/* Find out whether the path is in a directory where raftfs should be mounted, according to /etc/fstab or to the host's
 * setup by `raftctl init` or `join`. Call this after mount_path_begin() has returned false. Returns the length of that
 * directory in p->path, or 0. */
size_t mount_path_find_unmounted(const struct mount_path *p);
void mount_path_end(struct mount_path *p);

#endif
