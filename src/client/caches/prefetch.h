/* Detects that a program is walking through a directory, and decides what extra data each read requests from the leader
 * (docs/internals/leases.md, "Prefetching").
 *
 * Only a read that misses the cache asks for extra data, so prefetching sends no request of its own. A lookup asks for
 * the next names with their attributes. The first read of a file asks for the contents of the next files. These
 * decisions affect only speed: the leader revokes prefetched data like any other cached data. */
#ifndef RFS_CLIENT_PREFETCH_H
#define RFS_CLIENT_PREFETCH_H

#include "../../wire/codec.h"

struct cache;
struct prefetch;

/* The caller frees the result with free(). */
struct prefetch *prefetch_new(uint64_t cache_bytes);
/* Forget which directories are being prefetched. Call this when the cache was emptied. */
void prefetch_forget(struct prefetch *p);

/* Record that a program has made a cacheable read. `hit` is the cache's answer, or NULL after a miss. */
void prefetch_note_read(struct prefetch *p, const struct fs_op *op, const struct fs_result *hit,
                        uint64_t now_ms);
/* Returns what the request `q`, a cacheable read, should prefetch besides its own result. */
struct wire_prefetch prefetch_choose(struct prefetch *p, struct cache *c,
                                     const struct wire_request *q, uint64_t now_ms);
void prefetch_note_reply(struct prefetch *p, const struct fs_op *op, const struct wire_reply *reply,
                         uint64_t now_ms);

#endif
