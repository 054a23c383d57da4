/* The command line of raftfs. */
#ifndef RFS_FUSE_OPTIONS_H
#define RFS_FUSE_OPTIONS_H

#include <stdint.h>
#include "../src/base/err.h"
#include "option_list.h"

/* Parse the command line of raftfs. `o` borrows argv until options_free(), which the caller must
 * call also after an error. Errors: -EINVAL; `err` names the argument. */
[[nodiscard]] int options_parse(struct mount_options *o, int argc, char *const argv[], bool is_root,
                                struct rfs_err *err);
void options_free(struct mount_options *o);

/* Parse the command line of mount.raftfs, which mount(8) calls: CLUSTER-FILE MOUNTPOINT [-fnsv] [-N
 * NAMESPACE] [-o OPTIONS] [-t TYPE]. If CLUSTER-FILE is "none" or "raftfs", raftfs searches the
 * usual places. */
[[nodiscard]] int options_parse_helper(struct mount_options *o, int argc, char *const argv[],
                                       bool is_root, struct rfs_err *err);
/* The two steps of options_parse_helper(). The first one joins the options after each -o into the C string `lists`. */
[[nodiscard]] int options_parse_helper_line(struct mount_options *o, int argc, char *const argv[],
                                            struct buf *lists, struct rfs_err *err);
[[nodiscard]] int options_parse_helper_list(struct mount_options *o, const char *list, bool is_root,
                                            struct rfs_err *err);

/* ---- for both command lines ---- */

void options_init(struct mount_options *o); /* the defaults */

/* Called after the last argument. Refuse options that cannot be used together, and decide whether
 * the kernel checks permissions (default_permissions). If only root can enter the mount, it
 * need not: root passes every check, and a check costs a request for each directory of a path. */
[[nodiscard]] int options_finish(struct mount_options *o, bool is_root, struct rfs_err *err);

/* A writable mount must not read old data. So options_finish() replaces read=available and read=local by the default,
 * unless the mount has ro, and sets o->ignored_option. This function does the same, even with ro. */
void options_ignore_read_mode(struct mount_options *o);
bool options_ignore_read_local(const struct mount_options *o);
/* For options that a user has just typed: returns -EINVAL and the alternatives if one of them is ignored. */
[[nodiscard]] int options_refuse_ignored(const struct mount_options *o, struct rfs_err *err);

void options_print_help(void);

#endif
