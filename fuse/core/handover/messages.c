/* Keeps the kernel's unanswered requests. */
#include "messages.h"

#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include "../caches/kernel_cache.h"
#include "../../../src/base/mem.h"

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

	*k = (struct kernel_message){.unique = all->current, .len = len};
	memcpy(k->bytes, bytes, len);
	HASH_ADD(hh, all->unanswered, unique, sizeof(k->unique), k);
}

void messages_process(struct mount *m, struct fuse_session *session, void *bytes, size_t len)
{
	const struct fuse_in_header *head = bytes;
	struct kernel_messages *all = &m->messages;

	rfs_check(len >= sizeof(*head));
	all->current = needs_reply(head->opcode) ? head->unique : 0;
	all->opcode = head->opcode;
	all->taken_req = NULL;
	all->requester_tid = 0;
	if (all->current != 0 && !may_be_delayed(head->opcode))
		kernel_cache_note_request(m, (pid_t)head->pid);
	fuse_session_process_buf(session, &(struct fuse_buf){.size = len, .mem = bytes});
	if (all->current != 0)
		keep_message(all, bytes, len);
	all->current = 0;
}

const struct kernel_message *messages_find(const struct mount *m, uint64_t unique)
{
	struct kernel_message *k;

	HASH_FIND(hh, m->messages.unanswered, &unique, sizeof(unique), k);
	return k;
}

void messages_note_reply(struct mount *m, uint64_t unique)
{
	struct kernel_message *k;

	if (unique == m->messages.current) {
		m->messages.current = 0;
		return;
	}
	k = (struct kernel_message *)messages_find(m, unique);
	if (k != NULL)
		HASH_DEL(m->messages.unanswered, k);
	free(k);
}

void messages_free(struct mount *m)
{
	while (m->messages.unanswered != NULL)
		messages_note_reply(m, m->messages.unanswered->unique);
}
