/* The cache of a client with client_opts.read_local (docs/internals/leases.md, "Mounts with read=local").
 *
 * The cache always shows one state: that of the newest log index in any reply. Each reply lists the inodes and names
 * that have changed since the previous one, and the client drops them first. The cache answers only for a moment after
 * a reply. The next read then goes to a node, and its reply brings the next list. So the client needs no lease and no
 * timer, and no node waits for it. */
#ifndef RFS_CLIENT_LOCAL_CACHE_H
#define RFS_CLIENT_LOCAL_CACHE_H

#include "../nodes/nearest.h"

/* How long the cache may answer reads after a reply from a node. This is enough for a few system calls. It is short
 * because another host may replace and empty a directory, and cached paths would still lead into the old one. */
#define LOCAL_CACHE_FRESH_US 1000u
/* A reply that took longer than this does not make the cache fresh again. The process may have been stopped while the
 * reply waited in the socket, so the reply may be outdated. */
#define LOCAL_CACHE_REPLY_US_MAX 500000u

struct local_cache {
	struct client_core *core;
	const struct nearest *nearest;
	struct cache *cache;     /* NULL: the client has no such cache */
	uint64_t index;          /* the log index whose state the cache shows */
	uint64_t reported_index; /* the log index of the newest change that a watch has reported */
	/* The cache answers reads until this time, on the clock of client_exact_us(). */
	uint64_t fresh_until_us;
	uint64_t hits, misses;
};

/* Create the cache if the options ask for one. Set lc->core and lc->nearest first. */
void local_cache_start(struct local_cache *lc);
void local_cache_free(struct local_cache *lc);
void local_cache_clear(struct local_cache *lc);
struct lease_counts local_cache_get_counts(const struct local_cache *lc);

/* Implements client_answer_cached() for this cache. */
bool local_cache_answer(struct local_cache *lc, const struct fs_op *op, struct fs_result *res);
/* Add the cache's fields to `q`, the message that carries the request `r` to node `to`. Call this each time `r` is
 * sent. */
void local_cache_prepare(const struct local_cache *lc, struct client_req *r,
                         struct wire_request *q);
/* Update the cache from the reply to `r`. Call this before the request's callback runs. */
void local_cache_take_reply(struct local_cache *lc, const struct client_req *r,
                            const struct wire_reply *reply);
/* Call this for the events of a watch. The cache then answers no read until it has reached the last event's index,
 * so a program never reads an older state than an event has reported. */
void local_cache_note_events(struct local_cache *lc, const struct wire_events *ev);

#endif
