/* A *view* holds the access levels that one certificate has according to a table of access rules (access.h). Every
 * function accepts NULL as the view of a caller that may write everywhere. */
#ifndef RFS_MODEL_ACCESS_VIEW_H
#define RFS_MODEL_ACCESS_VIEW_H

#include "access.h"
#include "etcd.h"

struct access_view;

/* Compute the access levels of the certificate `id`. The result borrows `t`. The caller frees it with free(). */
struct access_view *access_view_new(const struct access_table *t, uint64_t id);
/* The same, but only with the access that it has had since before the log index `before`. */
struct access_view *access_view_before(const struct access_table *t, uint64_t id, uint64_t before);

enum access_level access_level_of_dir(const struct access_view *v, const struct access_dir *dir);
/* Returns the caller's access level for `path`, whether a file exists there or not. */
enum access_level access_level_of_path(const struct access_view *v, struct fs_str path);
/* Returns the caller's access level for the etcd key that has this path (etcd.h). */
enum access_level access_level_of_key(const struct access_view *v, struct fs_str path);

/* The properties of an inode that decide a caller's access level for it. */
struct access_inode {
	uint64_t ino, zone;
	bool is_nameless;
	/* Used for an unlinked inode, whose former directory is not known. This is the number of the newest zone
	 * (subtree with its own access rules) at the time of the unlink. A zone that was created later inside the
	 * inode's zone may cover the former directory. So the inode gets the lowest access level among its own zone and
	 * all such later zones. */
	uint64_t last_zone;
};
enum access_level access_level_of_inode(const struct access_view *v, const struct access_inode *n);
/* Whether `path` used to lie in a subtree that the caller may not read, and that was since renamed or removed. `zone`
 * is the subtree's zone number (access.h). For a removed subtree, the access rules at the time of its removal apply. */
bool access_closed_zone_has_left(const struct access_view *v, uint64_t zone, struct fs_str path);
/* Whether the caller may look up `name` in the directory `dir`. */
bool access_sees_name(const struct access_view *v, const struct access_inode *dir,
                      struct fs_str name);

/* Returns the caller's lowest access level among all possible keys in an etcd range. It does not depend on which keys
 * exist. */
enum access_level access_level_of_range(const struct access_view *v,
                                        const struct etcd_range *range);

/* Append the part of the table that concerns the view's certificate to `out`, encoded as a table.
 * That table gives this certificate the same levels. `v` must not be NULL. */
void access_view_encode(const struct access_view *v, struct buf *out);

#endif
