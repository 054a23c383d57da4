/* Passes the kernel's requests to libfuse, and keeps a copy of each one until it is answered. The next
 * process of the mount needs these copies (resume.h), because the kernel sends a request only once. */
#ifndef RFS_FUSE_MESSAGES_H
#define RFS_FUSE_MESSAGES_H

#include "../state/mount_state.h"

struct kernel_message {
	uint64_t unique; /* the kernel's id of the request */
	UT_hash_handle hh;
	size_t len;
	uint8_t bytes[];
};

/* Process one request of the kernel: `len` bytes that begin with a struct fuse_in_header. */
void messages_process(struct mount *m, struct fuse_session *session, void *bytes, size_t len);
/* Call this for each reply that libfuse writes. It frees the copy of the request. */
void messages_note_reply(struct mount *m, uint64_t unique);

/* Returns the unanswered request with the kernel's id `unique`, or NULL. */
const struct kernel_message *messages_find(const struct mount *m, uint64_t unique);
void messages_free(struct mount *m);

#endif
