/* Notices that a program walks a directory, and decides what a read asks the leader for besides its own
 * result (docs/internals/leases.md, "Prefetching").
 *
 * Only a read that misses the cache asks for more, so prefetching sends no request of its own. A lookup
 * asks for the next names with their attributes, and the first read of a file for the next contents.
 * These decisions affect only speed: the cache lease covers whatever the leader grants. */
#ifndef RFS_CLIENT_PREFETCH_H
#define RFS_CLIENT_PREFETCH_H

#include "../wire/codec.h"

struct prefetch;

struct prefetch *prefetch_new(uint64_t cache_bytes); /* free it with free() */
void prefetch_forget(struct prefetch *p);            /* the cache was emptied */

/* A program has made a cacheable read. `hit`: the cache's answer; NULL: it has none. */
void prefetch_note_read(struct prefetch *p, const struct fs_op *op, const struct fs_result *hit,
                        uint64_t now_ms);
/* What to ask for in the request for a cacheable read. `is_new`: the cache lacks the name of a LOOKUP. */
struct wire_prefetch prefetch_choose(struct prefetch *p, const struct wire_request *q, bool is_new,
                                     uint64_t now_ms);
void prefetch_note_reply(struct prefetch *p, const struct fs_op *op, const struct wire_reply *reply,
                         uint64_t now_ms);

#endif
