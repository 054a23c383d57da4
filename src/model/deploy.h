/* A deployment changes many files in one log entry. The client sends the new contents as files without names
 * (FS_OP_STAGE), and then a plan (FS_OP_DEPLOY).
 *
 * The plan walks the tree from the root. The steps (file_step.h) for the names in a directory follow the step for that
 * directory, and are sorted by name. A name has one step, or a REMOVE and then a PUT.
 *
 *   PUT     Create a directory unless it exists, or create a symbolic link, or give the name to the staged file
 *           `ino`. A staged file may replace a regular file. The staged files must come in ascending order of `ino`.
 *   RIGHTS  Set the permissions, the user and the group of an existing file or directory.
 *   REMOVE  Remove a file or a directory. Each name in the directory must have its own REMOVE.
 *
 * So no step depends on the result of another, and a node can check them all before it changes anything. The limits and
 * functions in this header are part of the protocol: changing one needs a new protocol version. */
#ifndef RFS_MODEL_DEPLOY_H
#define RFS_MODEL_DEPLOY_H

#include "file_step.h"

/* The most names that one deployment creates, changes or removes. */
#define DEPLOY_CHANGES_MAX        25000u
#define DEPLOY_NAMES_MAX          50000u /* the most names in the deployed directory and below it */
#define DEPLOY_DEPTH_MAX          64u    /* the most components in a path */
#define DEPLOY_PLAN_BYTES_MAX     (16u << 20)
#define DEPLOY_EXCLUDED_BYTES_MAX FS_PATH_BYTES_MAX
/* The most steps that deploy_excludes() may spend on matching patterns for one deployment. */
#define DEPLOY_MATCH_WORK_MAX (64u << 20)
#define DEPLOY_CHECKSUM_BYTES 16u

/* Whether one of the patterns in `excluded` matches `path`, which is relative to the deployed directory. Adds the
 * number of matching steps to *work, so that the caller can limit the time.
 *
 * Each pattern ends with a NUL. A pattern that begins with a slash must match the whole path; any other must match the
 * path's last components. A pattern that ends with a slash matches only directories. *, ? and [a-z] work as in a shell,
 * but on bytes. fnmatch(3) is not used, because its results could differ between nodes. */
bool deploy_excludes(struct fs_str excluded, struct fs_str path, bool is_dir, uint64_t *work);

/* Whether a deployment must leave this file alone, because the file belongs to a running program. Such a file is owned
 * by a session, or has a time to live. */
static inline bool deploy_spares(const struct fs_attr *attr)
{
	return attr->owner != 0 || attr->ttl_s != 0;
}

/* The hash of one name in the directory `dir`. The fingerprint of a deployed directory is the sum of its inode
 * number and the hashes of all names below it, except those for which deploy_excludes() or deploy_spares() is
 * true. A missing directory has the fingerprint 0. */
uint64_t deploy_hash_name(uint64_t dir, struct fs_str name, const struct fs_attr *attr);

/* The result of FS_OP_CHECKSUM: XXH3 with 128 bits. */
void deploy_checksum(const void *p, size_t len, uint8_t sum[DEPLOY_CHECKSUM_BYTES]);

#endif
