/* Encodes the mount's replies to the kernel's requests. The mount's shell writes them (shell.h).
 *
 * Each function takes the same arguments as the fuse_reply_*() of libfuse with that suffix. Those cannot be used,
 * because they write to /dev/fuse themselves, and the mount must decide when and where a reply is written (device.h).
 *
 * Each function frees `req`, and borrows its other arguments only during the call. It returns 0 or -errno. -ENOENT
 * means that the kernel no longer waits for the reply. */
#ifndef RFS_FUSE_SEND_REPLY_H
#define RFS_FUSE_SEND_REPLY_H

#include "fuse_api.h"

/* `errnum` is a positive errno, or 0 for a success that has no data. */
[[nodiscard]] int send_reply_err(fuse_req_t req, int errnum);
[[nodiscard]] int send_reply_buf(fuse_req_t req, const char *bytes, size_t size);
[[nodiscard]] int send_reply_readlink(fuse_req_t req, const char *target);
[[nodiscard]] int send_reply_entry(fuse_req_t req, const struct fuse_entry_param *e);
[[nodiscard]] int send_reply_attr(fuse_req_t req, const struct stat *st, double timeout_s);
/* These two use only fh, direct_io, keep_cache and noflush of `fi`. */
[[nodiscard]] int send_reply_open(fuse_req_t req, const struct fuse_file_info *fi);
[[nodiscard]] int send_reply_create(fuse_req_t req, const struct fuse_entry_param *e,
                                    const struct fuse_file_info *fi);
/* Also answers copy_file_range(2). `count` is at most UINT32_MAX. */
[[nodiscard]] int send_reply_write(fuse_req_t req, size_t count);
[[nodiscard]] int send_reply_statfs(fuse_req_t req, const struct statvfs *st);
[[nodiscard]] int send_reply_xattr(fuse_req_t req, size_t size);
[[nodiscard]] int send_reply_lock(fuse_req_t req, const struct flock *lock);
[[nodiscard]] int send_reply_lseek(fuse_req_t req, off_t offset);

#endif
