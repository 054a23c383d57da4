/* Keeps freed blocks for the next mem_alloc() of the same thread.
 *
 * A busy node allocates and frees hundreds of equal blocks for each batch of requests. glibc caches only seven of each
 * size, and merges and splits the others again and again.
 *
 * Spares are ordinary blocks of malloc(), so free() and spares_free() can each free any block. AddressSanitizer reports
 * an access to a spare. */
#ifndef RFS_BASE_SPARES_H
#define RFS_BASE_SPARES_H

#include <stddef.h>

/* Let the calling thread keep up to 2 MiB of spares. The thread must live as long as the process. */
void spares_enable(void);
/* Like free(). Ends the process if `block` is already a spare. */
void spares_free(void *block);
/* For mem_alloc(): gives a block of at least `size` bytes, or NULL. */
void *spares_take(size_t size);

#endif
