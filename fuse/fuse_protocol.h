/* The features that raftfs and the kernel agree on when the session begins, and the parts of the
 * FUSE protocol that libfuse 3.14 does not know. raftfs answers the kernel's INIT itself, so the
 * features are the same with each libfuse. It also converts some requests before libfuse decodes
 * them. */
#ifndef RFS_FUSE_FUSE_PROTOCOL_H
#define RFS_FUSE_FUSE_PROTOCOL_H

#include "linux_mount.h"

struct fuse_in_header;

/* The highest number of pages in one request. A write of 1 MiB must be one request, to be one log
 * entry. It has 256 pages, and each of the 1,024 buffers of a writev(2) may touch two more. */
#define PROTOCOL_PAGES_MAX (256u + 2u * 1024u)

/* Before mounting: raise the system's limit for the size of FUSE requests if it is too low. */
void protocol_raise_page_limit(struct fuse_protocol *p);

/* libfuse's init callback. */
void protocol_on_init(void *userdata, struct fuse_conn_info *conn);

/* Process a request that was read from /dev/fuse. May change its `len` bytes. */
void protocol_process(struct linux_mount *m, struct fuse_in_header *request, size_t len);

/* The kernel sends INIT only once, but each process must know the features. Store the request that
 * an earlier process has answered. Returns false if it is invalid. */
bool protocol_inherit_init(struct fuse_protocol *p, const void *request, size_t n);
/* Tell the core which features the mount has. Call this after protocol_inherit_init() and mount_begin(). */
void protocol_begin(struct linux_mount *m);

/* Whether the kernel ignores the attributes in a reply that an invalidation has overtaken. */
bool protocol_orders_attributes(const struct fuse_protocol *p);

#endif
