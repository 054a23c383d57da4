/* Remembers which versions of files programs have read without a quorum. */
#include "stale_bases.h"

#include <stdlib.h>
#include "../../../src/base/mem.h"

struct stale_base *stale_bases_find(const struct stale_bases *t, uint64_t ino)
{
	struct stale_base *b;

	HASH_FIND(hh, t->by_ino, &ino, sizeof(ino), b);
	return b;
}

static struct stale_base *find_or_add_base(struct stale_bases *t, uint64_t ino)
{
	struct stale_base *b = stale_bases_find(t, ino);

	if (b == NULL) {
		b = mem_zalloc(sizeof(*b));
		b->ino = ino;
		HASH_ADD(hh, t->by_ino, ino, sizeof(b->ino), b);
	}
	return b;
}

void stale_bases_add(struct stale_bases *t, uint64_t ino, uint64_t version)
{
	struct stale_base *b = find_or_add_base(t, ino);

	/* A program may still compute with the first version, even if others have read a later one since. */
	if (b->version == 0)
		b->version = version;
}

void stale_bases_remove(struct stale_bases *t, uint64_t ino)
{
	struct stale_base *b = stale_bases_find(t, ino);

	if (b == NULL)
		return;
	HASH_DEL(t->by_ino, b);
	free(b);
}

void stale_bases_note_replaced(struct stale_bases *t, uint64_t old_ino, uint64_t new_ino)
{
	if (new_ino != old_ino && new_ino != 0 && stale_bases_find(t, old_ino) != NULL)
		find_or_add_base(t, new_ino)->state = STALE_BASE_OUTDATED;
}

void stale_bases_expire(struct stale_bases *t, bool is_stale, uint64_t now_ms)
{
	if (t->kept_until_ms != 0 && now_ms >= t->kept_until_ms)
		stale_bases_clear(t);
	if (is_stale)
		t->kept_until_ms = 0;
	else if (t->by_ino != NULL && t->kept_until_ms == 0)
		t->kept_until_ms = now_ms + STALE_BASES_KEPT_MS;
}

/* An entry without a version is found to be outdated again. */
void stale_bases_save(const struct stale_bases *t, struct buf *out)
{
	for (const struct stale_base *b = t->by_ino; b != NULL; b = b->hh.next) {
		buf_put_varint(out, b->ino);
		buf_put_varint(out, b->version);
	}
}

void stale_bases_load(struct stale_bases *t, struct reader *in)
{
	while (!in->bad && reader_left(in) > 0) {
		const uint64_t ino = reader_varint(in);

		stale_bases_add(t, ino, reader_varint(in));
	}
}

void stale_bases_clear(struct stale_bases *t)
{
	while (t->by_ino != NULL)
		stale_bases_remove(t, t->by_ino->ino);
	t->kept_until_ms = 0;
}
