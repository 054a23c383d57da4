/* A *view* holds the access levels that one certificate has according to a table of rights (access.h). Every function
 * accepts NULL as the view of a caller that may write everywhere. */
#ifndef RFS_MODEL_ACCESS_VIEW_H
#define RFS_MODEL_ACCESS_VIEW_H

#include "access.h"
#include "etcd.h"

struct access_view;

/* Compute the access levels of the certificate `id`. The result borrows `t`. The caller frees it with free(). */
struct access_view *access_view_new(const struct access_table *t, uint64_t id);

enum access_level access_level_of_dir(const struct access_view *v, const struct access_dir *dir);
/* Returns the caller's access level for `path`, whether a file exists there or not. */
enum access_level access_level_of_path(const struct access_view *v, struct fs_str path);
/* Returns the caller's access level for the etcd key that has this path (etcd.h). */
enum access_level access_level_of_key(const struct access_view *v, struct fs_str path);

/* The properties of an inode that decide a caller's access level for it. */
struct access_inode {
	uint64_t ino, zone;
	bool is_nameless;
	/* For an inode without a name: the value of access_table.last_zone when the inode lost its name. Zones with
	 * higher numbers were created later. The inode's former directory is not known, and may lie in any of the later
	 * zones inside the inode's own zone. So the inode gets the lowest access level of its own zone and of those
	 * zones. */
	uint64_t last_zone;
};
enum access_level access_level_of_inode(const struct access_view *v, const struct access_inode *n);
/* `path` once led into the zone (the subtree with its own rights) with the number `zone`. Returns whether that zone has
 * since been renamed or removed, and the caller may not read it. For a removed zone, the rights at its removal
 * count. */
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
