/* Decides whether the leader waits a moment before it proposes changes (group commit).
 *
 * Most clients send their next change right after a reply. Without waiting, many such clients split
 * into several small groups, and each group needs its own disk sync on every node. So the leader
 * waits until it has as many changes as were recently in progress at once, but at most for
 * BATCHING_WAIT_NS. With few clients, it never waits. */
#ifndef RFS_REPLICA_BATCHING_H
#define RFS_REPLICA_BATCHING_H

#include <stdint.h>

#define BATCHING_WAIT_NS 1000000u

/* Initialize it with zeros. */
struct batching {
	uint64_t expected; /* the most changes in progress at once since the last proposal */
};

struct batching_load {
	uint64_t queued, queued_bytes; /* changes that could be proposed now */
	uint64_t queued_ns;            /* when the first of them arrived */
	uint64_t proposed;             /* number of changes that are proposed, but not applied */
	uint64_t applied_ns;           /* when the leader last applied a change */
};

/* Returns 0 if the leader must propose the queued changes now. Otherwise it must ask again when
 * another change arrives, and at the returned time at the latest. */
uint64_t batching_wait_until(struct batching *b, const struct batching_load *load, uint64_t now_ns);

#endif
