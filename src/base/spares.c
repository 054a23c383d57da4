/* Caches freed memory blocks for reuse. Each thread has one stack of blocks for each size class. */
#include "spares.h"

#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include "check.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(block, size)   ((void)0)
#define ASAN_UNPOISON_MEMORY_REGION(block, size) ((void)0)
#endif

/* Cached blocks are grouped into size classes of 24, 40, 56, ... bytes. glibc's malloc() rounds each request up to one
 * of these sizes. So spares_free() puts a block into the same class that spares_take() searches for a request of the
 * block's original size. */
#define SMALLEST_BYTES 24u
#define STEP_BYTES     16u
#define CLASSES        160u
#define STACK_BLOCKS   512u
#define BYTES_MAX      (2u << 20)

/* spares_free() writes this value at the start of each block that it caches, to detect a double free. A block in use
 * may contain the value by chance, so spares_free() aborts only if it also finds the block in the cache. */
static const uint64_t mark = 0x9d5f0c73a1e8b246u;

struct spares {
	size_t bytes;
	unsigned n[CLASSES];
	void *stacks[CLASSES][STACK_BLOCKS];
};

static thread_local struct spares *spares; /* NULL: the cache is disabled in this thread */

void spares_enable(void)
{
	if (spares == NULL)
		spares = calloc(1, sizeof(*spares));
}

/* Each block of class `c` has at least this size. */
static size_t class_bytes(size_t c)
{
	return SMALLEST_BYTES + c * STEP_BYTES;
}

void *spares_take(size_t size)
{
	const size_t c = size > SMALLEST_BYTES ? (size - SMALLEST_BYTES - 1) / STEP_BYTES + 1 : 0;
	void *block;

	if (spares == NULL || c >= CLASSES || spares->n[c] == 0)
		return NULL;
	block = spares->stacks[c][--spares->n[c]];
	/* Clear the slot. Otherwise LeakSanitizer would still see a pointer to the block, and miss a leak of it. */
	spares->stacks[c][spares->n[c]] = NULL;
	/* Prefetch the block that the next call will return, because it is probably not in the CPU cache. */
	if (spares->n[c] > 0)
		__builtin_prefetch(spares->stacks[c][spares->n[c] - 1], 1);
	spares->bytes -= class_bytes(c);
	ASAN_UNPOISON_MEMORY_REGION(block, size > sizeof(mark) ? size : sizeof(mark));
	memset(block, 0, sizeof(mark));
	return block;
}

static void free_all_spares(void)
{
	for (size_t c = 0; c < CLASSES; c++)
		while (spares->n[c] > 0)
			free(spares_take(class_bytes(c)));
}

void spares_free(void *block)
{
	const size_t size = spares != NULL && block != NULL ? malloc_usable_size(block) : 0;
	const size_t c = size >= SMALLEST_BYTES ? (size - SMALLEST_BYTES) / STEP_BYTES : CLASSES;

	if (c < CLASSES && memcmp(block, &mark, sizeof(mark)) == 0)
		for (unsigned i = 0; i < spares->n[c]; i++)
			rfs_check(spares->stacks[c][i] != block);
	if (c >= CLASSES || spares->n[c] == STACK_BLOCKS) {
		free(block);
		return;
	}
	/* If the cache is full, empty it. Its blocks probably have sizes that are no longer being allocated. */
	if (spares->bytes + class_bytes(c) > BYTES_MAX)
		free_all_spares();
	memcpy(block, &mark, sizeof(mark));
	ASAN_POISON_MEMORY_REGION(block, size);
	spares->stacks[c][spares->n[c]++] = block;
	spares->bytes += class_bytes(c);
}
