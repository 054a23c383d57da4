/* Keeps the kernel's unanswered requests. */
#include "messages.h"

#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include "../caches/kernel_cache.h"
#include "../../../src/base/mem.h"

/* The kernel gives its requests even ids from 2 on, and an INTERRUPT the id of its request plus 1. */
#define UNUSED_UNIQUE 1u

bool messages_start_session(struct fuse_session *session)
{
	struct {
		struct fuse_in_header head;
		struct fuse_init_in in;
	} init = {{.len = sizeof(init), .opcode = FUSE_INIT, .unique = UNUSED_UNIQUE},
	          {.major = FUSE_KERNEL_VERSION, .minor = FUSE_KERNEL_MINOR_VERSION}};

	fuse_session_process_buf(session, &(struct fuse_buf){.size = sizeof(init), .mem = &init});
	return fuse_session_exited(session) == 0;
}

static bool needs_reply(uint32_t opcode)
{
	return opcode != FUSE_FORGET && opcode != FUSE_BATCH_FORGET && opcode != FUSE_INTERRUPT;
}

/* Whether the kernel may send such a request in the background. The thread in the request's header may have caused it
 * long ago. So the request does not prove that this thread has processed its latest reply. */
static bool may_be_delayed(uint32_t opcode)
{
	return opcode == FUSE_READ || opcode == FUSE_WRITE || opcode == FUSE_RELEASE ||
	       opcode == FUSE_RELEASEDIR;
}

static void keep_message(struct kernel_messages *all, const void *bytes, size_t len)
{
	struct kernel_message *k = mem_alloc(sizeof(*k) + len);

	*k = (struct kernel_message){.unique = all->current, .req = all->current_req, .len = len};
	memcpy(k->bytes, bytes, len);
	HASH_ADD(hh, all->unanswered, unique, sizeof(k->unique), k);
	HASH_ADD(by_req, all->by_req, req, sizeof(fuse_req_t), k);
}

bool messages_process(struct mount *m, struct fuse_session *session, void *bytes, size_t len)
{
	const struct fuse_in_header *head = bytes;
	struct kernel_messages *all = &m->messages;
	bool has_operation;

	rfs_check(len >= sizeof(*head));
	all->current = needs_reply(head->opcode) ? head->unique : 0;
	all->opcode = head->opcode;
	all->current_req = all->taken_req = NULL;
	all->requester_tid = 0;
	if (all->current != 0 && !may_be_delayed(head->opcode))
		kernel_cache_note_request(m, (pid_t)head->pid);
	fuse_session_process_buf(session, &(struct fuse_buf){.size = len, .mem = bytes});
	has_operation = all->current == 0 || all->current_req != NULL;
	if (all->current != 0 && has_operation)
		keep_message(all, bytes, len);
	all->current = 0;
	return has_operation;
}

const struct kernel_message *messages_find(const struct mount *m, uint64_t unique)
{
	struct kernel_message *k;

	HASH_FIND(hh, m->messages.unanswered, &unique, sizeof(unique), k);
	return k;
}

static void free_message(struct kernel_messages *all, struct kernel_message *k)
{
	HASH_DELETE(hh, all->unanswered, k);
	HASH_DELETE(by_req, all->by_req, k);
	free(k);
}

uint64_t messages_end(struct mount *m, fuse_req_t req)
{
	struct kernel_messages *all = &m->messages;
	uint64_t unique = all->current;
	struct kernel_message *k;

	if (unique != 0 && req == all->current_req) {
		all->current = 0;
		return unique;
	}
	HASH_FIND(by_req, all->by_req, &req, sizeof(fuse_req_t), k);
	rfs_check(k != NULL);
	unique = k->unique;
	free_message(all, k);
	return unique;
}

void messages_free(struct mount *m)
{
	while (m->messages.unanswered != NULL)
		free_message(&m->messages, m->messages.unanswered);
}
