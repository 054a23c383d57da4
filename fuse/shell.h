/* What the core of a mount needs from its machine (core/shell.h), with libuv, /dev/fuse and /proc. */
#ifndef RFS_FUSE_SHELL_H
#define RFS_FUSE_SHELL_H

#include "linux_mount.h"

#define SHELL_HANDLES MOUNT_TIMERS /* the number of libuv handles that shell_close() closes */

extern const struct mount_shell linux_shell;

void shell_open(struct linux_mount *m);
/* Calls `closed` for each handle; its `data` is `m`. The last call follows the end of a removal of
 * pages that is under way. */
void shell_close(struct linux_mount *m, uv_close_cb closed);

uint64_t shell_tick_ms(void); /* for mount_setup.tick_ms */

#endif
