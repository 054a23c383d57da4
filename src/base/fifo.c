/* The list of blocks behind fifo.h. */
#include "fifo.h"

#include <stdint.h>
#include <stdlib.h>
#include "mem.h"

#define BLOCK_WORDS 8000u

struct fifo_block {
	struct fifo_block *next;
	size_t objects, used; /* `used`: words */
	uint64_t words[];
};

static void add_block(struct fifo *f, size_t words)
{
	struct fifo_block *b = mem_alloc(sizeof(*b) + words * sizeof(uint64_t));

	*b = (struct fifo_block){0};
	if (f->oldest == NULL)
		f->oldest = b;
	else
		f->newest->next = b;
	f->newest = b;
}

void *fifo_alloc(struct fifo *f, size_t size)
{
	size_t words = (size + sizeof(uint64_t) - 1) / sizeof(uint64_t);

	if (f->oldest == NULL || f->newest->used + words > BLOCK_WORDS)
		add_block(f, words > BLOCK_WORDS ? words : BLOCK_WORDS);
	f->newest->objects++;
	f->newest->used += words;
	return &f->newest->words[f->newest->used - words];
}

void fifo_free_oldest(struct fifo *f)
{
	struct fifo_block *b = f->oldest;

	if (--b->objects > 0)
		return;
	f->oldest = b->next;
	free(b);
}
