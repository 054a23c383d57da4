/* The features that raftfs and the kernel agree on when the session begins, and the parts of the
 * FUSE protocol that libfuse 3.14 does not know. For these parts, raftfs changes the bytes that
 * libfuse reads from and writes to /dev/fuse. */
#ifndef RFS_FUSE_FUSE_PROTOCOL_H
#define RFS_FUSE_FUSE_PROTOCOL_H

#include "linux_mount.h"

/* The highest number of pages in one request. A write of 1 MiB must be one request, to be one log
 * entry. It has 256 pages, and each of the 1,024 buffers of a writev(2) may touch two more. */
#define PROTOCOL_PAGES_MAX (256u + 2u * 1024u)

/* Before mounting: raise the system's limit for the size of FUSE requests if it is too low. */
void protocol_raise_page_limit(struct fuse_protocol *p);

/* In libfuse's init callback: choose the features of the session. */
void protocol_choose_features(struct fuse_protocol *p, struct fuse_conn_info *conn);

/* Called after mounting: from now on, convert the FUSE messages that libfuse does not know. */
int protocol_install(struct fuse_session *se, int device);

/* The kernel sends INIT only once, but libfuse needs it in each process. Store the request of an
 * earlier process (false: it is invalid), and later pass it to libfuse. */
bool protocol_inherit_init(struct fuse_protocol *p, const void *request, size_t n);
void protocol_repeat_init(struct linux_mount *m);

/* Whether files that are open for direct I/O can be mapped shared. */
bool protocol_maps_direct_files(const struct fuse_protocol *p);

/* Whether the kernel ignores the attributes in a reply that an invalidation has overtaken. */
bool protocol_orders_attributes(const struct fuse_protocol *p);

/* Ask the kernel to drop the inodes `inos` (an array of uint64_t) from its cache, with their names,
 * unless processes use them. False: the kernel is older than Linux 6.18.
 *
 * This never waits for other requests. Rejected: invalidating names, which also works with older
 * kernels. That call waits for the directory's lock, and if raftfs is killed meanwhile, it can never
 * end. It can also hit a newer file of the same name, and detach what is mounted there. */
bool protocol_prune(struct fuse_session *se, const struct buf *inos);

#endif
