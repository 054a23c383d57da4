/* A mount's half of the lease protocol (docs/internals/leases.md): when it may answer from its cache, and
 * what it must report to the leader.
 *
 * This code has no sockets and reads no clock, so the simulator runs it, too. caching.c connects it
 * to the client. Messages may be lost, repeated or reordered. `now_ms` is the time of a clock that
 * continues while the process is stopped or the host sleeps. */
#ifndef RFS_CLIENT_LEASE_H
#define RFS_CLIENT_LEASE_H

#include "../wire/codec.h"

struct client_lease;

struct client_lease *lease_new(uint64_t cache_bytes);
void lease_free(struct client_lease *l);

/* Where the client sends its requests now. */
struct lease_leader {
	uint64_t session;    /* opened with FS_F_LEASED; 0: none */
	uint64_t term;       /* of the leader */
	uint64_t connection; /* a new number for each connection; 0: no leader is known */
	/* The client asks for a lease, unless it is closing or reaches the leader only through
	 * another node. */
	bool wants_lease;
};
/* If anything in `leader` has changed, give up the lease and empty the cache. */
void lease_follow(struct client_lease *l, const struct lease_leader *leader);

/* Answer a read from the cache, or take or release a lock that the leader has delegated to the
 * mount. Read the clock after the program has made its request. Returns false if the leader must
 * answer. res->data is borrowed until the next call. */
bool lease_answer(struct client_lease *l, const struct fs_op *op, uint64_t now_ms,
                  struct fs_result *res);

uint64_t lease_until_ms(const struct client_lease *l);

/* See client_on_drop() and client_hold_confirmations(). */
void lease_on_drop(struct client_lease *l, void (*cb)(void *ctx, uint64_t object, bool is_revoked),
                   void *ctx);
void lease_hold_reports(struct client_lease *l, bool hold);

/* ---- sending ---- */

/* Whether `op` may be sent now. If not, ask again after lease_claim_ended(). */
bool lease_may_send(struct client_lease *l, const struct fs_op *op);
/* Call this each time a request is sent to the leader. Fills in q->lease, and drops the objects
 * that a change will touch. `q` borrows from `l` until the next call. */
void lease_prepare(struct client_lease *l, struct wire_request *q, uint64_t now_ms);
/* If the leader waits for a report, get it. The caller sends it as FRAME_LEASE. */
bool lease_next_report(struct client_lease *l, struct wire_lease *report);
/* Call this regularly. A mount without a lease sends no renewals, and the leader may have missed
 * its last report. */
void lease_repeat_report(struct client_lease *l);
/* When to send FS_OP_RENEW; UINT64_MAX: not now. */
uint64_t lease_renew_at_ms(const struct client_lease *l);
/* After lease_prepare(), for a leader that knows struct wire_prefetch: fill in q->lease.prefetch. */
void lease_ask_for_more(struct client_lease *l, struct wire_request *q, uint64_t now_ms);

/* Get the next claim: a LOCK that enters a lock from lease_answer() into the log. The caller
 * repeats it like any change until it is answered, and then calls lease_claim_ended(). */
bool lease_next_claim(struct client_lease *l, uint64_t now_ms, struct fs_op *op);
/* The origin of a lock that lease_answer() has granted. The lock must exist, and its claim must not have ended. */
struct store_origin *lease_lock_origin(struct client_lease *l, uint64_t ino);
uint64_t lease_claim_at_ms(const struct client_lease *l); /* UINT64_MAX: none is needed */
void lease_claim_ended(struct client_lease *l, uint64_t ino);

/* ---- receiving ---- */

/* Call this for every reply. `op`: its request; NULL: the request has already ended. */
void lease_take_reply(struct client_lease *l, const struct fs_op *op,
                      const struct wire_reply *reply, uint64_t now_ms);
void lease_take_revoke(struct client_lease *l, const struct wire_revoke *m);

/* ---- a handover (handover.h) ---- */

uint64_t lease_epoch(const struct client_lease *l);
/* Call `cb` for each lock of `session` that lease_answer() has granted, and that is not in the log yet. */
void lease_each_lock(const struct client_lease *l, uint64_t session,
                     void (*cb)(void *ctx, const struct fs_op *claim, bool is_claimed), void *ctx);
/* Continue after a client with this session and epoch. The first report ends that client's lease,
 * but only after its locks have been claimed. */
void lease_inherit(struct client_lease *l, uint64_t session, uint64_t epoch);
void lease_inherit_lock(struct client_lease *l, const struct fs_op *claim, bool is_claimed);

/* ---- counters ---- */

struct lease_counts {
	uint64_t left_ms;                   /* of the lease; 0: there is none */
	uint64_t paused_ms;                 /* the leader refuses this reader a lease for so long */
	uint64_t objects, bytes;            /* in the cache now */
	uint64_t hits, misses, revocations; /* since lease_new() */
	uint64_t prefetched;                /* names, since lease_new() */
};
struct lease_counts lease_get_counts(const struct client_lease *l, uint64_t now_ms);

#endif
