/* Reads the kernel's requests from /dev/fuse, and writes the replies.
 *
 * A request that the mount answers from its cache costs less than waking up a sleeping processor.
 * This file avoids such wake-ups in two ways:
 *   - While more requests are ready, it collects small replies, and then writes them back to back.
 *     The first reply wakes a processor, and the other callers run there before it sleeps again.
 *   - One system call of a program is usually several requests. So after a reply, the event loop
 *     polls for a moment instead of sleeping. It stops doing so if polling brings no requests. */
#ifndef RFS_FUSE_DEVICE_H
#define RFS_FUSE_DEVICE_H

#include "linux_mount.h"

#define DEVICE_HANDLES 2u /* the number of libuv handles that device_close() closes */

/* Pass the requests on the descriptor of m->session to libfuse from now on. When the kernel ends the
 * session, set m->session_ended and call `on_ended`. Returns 0 or -errno; after an error, do not close. */
[[nodiscard]] int device_open(struct linux_mount *m, void (*on_ended)(struct linux_mount *m));

/* Implements mount_kernel.write_reply (core/shell.h). A collected reply counts as written: the kernel refuses it only
 * if the session has ended. */
[[nodiscard]] int device_write_reply(struct mount *core, fuse_req_t req, int errnum,
                                     const void *body, size_t len);

/* Implements mount_kernel.acknowledge_write. */
void device_acknowledge_write(struct mount *core, uint64_t unique, size_t size);

/* Stop reading requests. Calls `closed` for each handle; its `data` is `m`. */
void device_close(struct linux_mount *m, uv_close_cb closed);
void device_free(struct linux_mount *m);

#endif
