/* Remembers the threads whose system call the kernel is repeating. */
#include "repeated_calls.h"

#include <stdlib.h>
#include "../../../src/base/mem.h"

static struct repeated_call *find_call(const struct repeated_calls *t, pid_t tid)
{
	struct repeated_call *c;

	HASH_FIND(hh, t->by_tid, &tid, sizeof(tid), c);
	return c;
}

const struct repeated_call *repeated_calls_find(const struct repeated_calls *t, pid_t tid)
{
	return find_call(t, tid);
}

void repeated_calls_note_timeout(struct repeated_calls *t, pid_t tid, uint64_t now_ms)
{
	struct repeated_call *c = find_call(t, tid);

	if (c != NULL)
		c->timed_out_ms = now_ms;
}

bool repeated_calls_take(struct repeated_calls *t, pid_t tid)
{
	struct repeated_call *c = find_call(t, tid);

	if (c == NULL)
		return false;
	HASH_DEL(t->by_tid, c);
	free(c);
	return true;
}

void repeated_calls_add(struct repeated_calls *t, pid_t tid, uint64_t now_ms)
{
	struct repeated_call *c = mem_zalloc(sizeof(*c));

	if (!repeated_calls_take(t, tid) && HASH_COUNT(t->by_tid) == REPEATED_CALLS_MAX)
		(void)repeated_calls_take(t, t->by_tid->tid);
	c->tid = tid;
	c->began_ms = now_ms;
	HASH_ADD(hh, t->by_tid, tid, sizeof(c->tid), c);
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
		repeated_calls_add(t, (pid_t)tid, now_ms);
}

void repeated_calls_clear(struct repeated_calls *t)
{
	while (t->by_tid != NULL)
		(void)repeated_calls_take(t, t->by_tid->tid);
}
