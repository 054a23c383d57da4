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

/* libfuse's init callback: choose the features of the session. */
void protocol_on_init(void *userdata, struct fuse_conn_info *conn);

/* Called after mounting: from now on, convert the FUSE messages that libfuse does not know. */
int protocol_install(struct fuse_session *se, int device);

/* The kernel sends INIT only once, but libfuse needs it in each process. Store the request of an
 * earlier process (false: it is invalid), and later pass it to libfuse. */
bool protocol_inherit_init(struct fuse_protocol *p, const void *request, size_t n);
void protocol_repeat_init(struct linux_mount *m);

/* Whether the kernel ignores the attributes in a reply that an invalidation has overtaken. */
bool protocol_orders_attributes(const struct fuse_protocol *p);

#endif
