/* Remembers the threads whose system call the kernel is repeating. */
#include "repeated_calls.h"

#include <stdlib.h>
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"

struct repeated_call *repeated_calls_find(const struct repeated_calls *t, pid_t tid)
{
	struct repeated_call *c;

	HASH_FIND(hh, t->by_tid, &tid, sizeof(tid), c);
	return c;
}

void repeated_calls_remove(struct repeated_calls *t, pid_t tid)
{
	struct repeated_call *c = repeated_calls_find(t, tid);

	if (c == NULL)
		return;
	HASH_DEL(t->by_tid, c);
	free(c);
}

static void remove_old_calls(struct repeated_calls *t, uint64_t now_ms)
{
	while (t->by_tid != NULL &&
	       now_ms >= max_u64(t->by_tid->began_ms, t->last_wait_ms) + REPEATED_CALLS_KEPT_MS)
		repeated_calls_remove(t, t->by_tid->tid);
}

struct repeated_call *repeated_calls_add(struct repeated_calls *t, pid_t tid, uint64_t now_ms)
{
	struct repeated_call *c = repeated_calls_find(t, tid);

	if (c != NULL)
		HASH_DEL(t->by_tid, c);
	else
		c = mem_zalloc(sizeof(*c));
	remove_old_calls(t, now_ms);
	c->tid = tid;
	c->began_ms = now_ms;
	HASH_ADD(hh, t->by_tid, tid, sizeof(c->tid), c);
	return c;
}

void repeated_calls_note_wait(struct repeated_calls *t, uint64_t began_ms, uint64_t now_ms)
{
	remove_old_calls(t, began_ms);
	t->last_wait_ms = now_ms;
}

void repeated_calls_save(const struct repeated_calls *t, struct buf *out)
{
	for (const struct repeated_call *c = t->by_tid; c != NULL; c = c->hh.next)
		buf_put_varint(out, (uint64_t)c->tid);
	buf_put_varint(out, 0);
}

void repeated_calls_load(struct repeated_calls *t, struct reader *in, uint64_t now_ms)
{
	uint64_t tid;

	while (reader_left(in) > 0 && (tid = reader_varint(in)) != 0)
		(void)repeated_calls_add(t, (pid_t)tid, now_ms);
}

void repeated_calls_clear(struct repeated_calls *t)
{
	while (t->by_tid != NULL)
		repeated_calls_remove(t, t->by_tid->tid);
}
