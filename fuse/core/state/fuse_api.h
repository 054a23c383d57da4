/* Include libfuse with the version of its interface that raftfs uses. */
#ifndef RFS_FUSE_FUSE_API_H
#define RFS_FUSE_FUSE_API_H

#define FUSE_USE_VERSION 314
#include <fuse3/fuse_lowlevel.h>

/* These would write to /dev/fuse without the mount's knowledge. Use send_reply.h. Only its test needs them. */
#ifndef ALLOW_LIBFUSE_REPLIES
#pragma GCC poison fuse_reply_attr fuse_reply_bmap fuse_reply_buf fuse_reply_create fuse_reply_data
#pragma GCC poison fuse_reply_entry fuse_reply_err fuse_reply_ioctl fuse_reply_iov fuse_reply_lock
#pragma GCC poison fuse_reply_lseek fuse_reply_open fuse_reply_poll fuse_reply_readlink
#pragma GCC poison fuse_reply_statfs fuse_reply_write fuse_reply_xattr
#endif

#endif
