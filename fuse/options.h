/* The command line of raftfs. */
#ifndef RFS_FUSE_OPTIONS_H
#define RFS_FUSE_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>
#include "../src/base/err.h"
#include "core/mount_options.h"

#define MOUNT_CACHE_BYTES_DEFAULT (64u << 20)
#define MOUNT_TIMEOUT_MS_DEFAULT  10000u
#define MOUNT_TIMEOUT_MS_MAX      3600000u
#define MOUNT_PATIENCE_MS_DEFAULT 1000u
#define MOUNT_PATIENCE_MS_MIN     100u
#define MOUNT_SAVED_MIB_DEFAULT   128u
#define MOUNT_SAVED_MIB_MAX       4000u /* the file of the saved copy has lengths of 32 bits */

/* Parse the command line of raftfs. `o` borrows argv until options_free(), which the caller must
 * call also after an error. Errors: -EINVAL; `err` names the argument. */
int options_parse(struct mount_options *o, int argc, char *const argv[], bool is_root,
                  struct rfs_err *err);
void options_free(struct mount_options *o);

/* Parse the command line of mount.raftfs, which mount(8) calls: CLUSTER-FILE MOUNTPOINT [-fnsv] [-N
 * NAMESPACE] [-o OPTIONS] [-t TYPE]. If CLUSTER-FILE is "none" or "raftfs", raftfs searches the
 * usual places. */
int options_parse_helper(struct mount_options *o, int argc, char *const argv[], bool is_root,
                         struct rfs_err *err);

/* ---- for both command lines ---- */

void options_init(struct mount_options *o); /* the defaults */

/* Parse a node id. `name` is "--id " or "-o id=", for the error message. In option_list.c. */
int options_parse_id(struct mount_options *o, const char *name, const char *text,
                     struct rfs_err *err);

/* Parse the list after one -o. In option_list.c. Errors: -EINVAL; `err` names the option. */
int options_parse_list(struct mount_options *o, const char *list, struct rfs_err *err);

/* Called after the last argument. Refuse options that cannot be used together, and decide whether
 * the kernel checks permissions (default_permissions). If only root can enter the mount, it
 * need not: root passes every check, and a check costs a request for each directory of a path. */
int options_finish(struct mount_options *o, bool is_root, struct rfs_err *err);

extern const char options_help[];

#endif
