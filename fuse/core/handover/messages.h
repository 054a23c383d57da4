/* Passes the kernel's requests to libfuse, and keeps a copy of each one until it is answered. The next
 * process of the mount needs these copies (resume.h), because the kernel sends a request only once. */
#ifndef RFS_FUSE_MESSAGES_H
#define RFS_FUSE_MESSAGES_H

#include "../state/mount_state.h"

struct kernel_message {
	uint64_t unique; /* the kernel's id of the request */
	fuse_req_t req;
	UT_hash_handle hh, by_req;
	size_t len;
	[[gnu::counted_by(len)]] uint8_t bytes[];
};

/* libfuse accepts requests only after an INIT, so pass it a made-up one that offers no features. Call this once
 * `session` has a descriptor. libfuse writes a reply there, which /dev/fuse ignores. The kernel's own INIT must not be
 * passed to libfuse. Returns false if libfuse has refused. */
bool messages_start_session(struct fuse_session *session);

/* Process one request of the kernel: `len` bytes that begin with a struct fuse_in_header. Returns false if the mount has
 * no operation for it. libfuse has then written a reply to the session's descriptor, normally ENOSYS. */
bool messages_process(struct mount *m, struct fuse_session *session, void *bytes, size_t len);
/* Call this for each reply. Frees the copy of the request, and returns the kernel's id of it. */
uint64_t messages_end(struct mount *m, fuse_req_t req);

/* Returns the unanswered request with the kernel's id `unique`, or NULL. */
const struct kernel_message *messages_find(const struct mount *m, uint64_t unique);
void messages_free(struct mount *m);

#endif
