/* A mount's half of the lease protocol (docs/internals/leases.md): when it may answer from its cache, and
 * what it must report to the leader.
 *
 * Messages may be lost, repeated or reordered. All times are those of client_shell.exact_us, which
 * continues while the process is stopped or the host sleeps. */
#ifndef RFS_CLIENT_LEASE_H
#define RFS_CLIENT_LEASE_H

#include "../sessions/session.h"
#include "kept_ranges.h"
#include "past_cache.h"

/* Where the client sends its requests. If any of this changes, it gives up the lease and empties the cache. */
struct lease_leader {
	uint64_t session;    /* opened with FS_F_LEASED; 0: none */
	uint64_t term;       /* of the leader */
	uint64_t connection; /* a new number for each connection; 0: no leader is known */
	/* The client asks for a lease, unless it is closing or reaches the leader only through
	 * another node. */
	bool wants_lease;
};

/* A flock(2) lock that the mount has granted to a process without asking the leader. */
struct local_lock {
	struct fs_op claim; /* the LOCK that enters it into the log */
	struct store_origin origin;
	uint64_t claim_at_ms;
	bool claimed; /* `claim` was sent */
	struct local_lock *prev, *next;
};

struct client_lease {
	struct client_core *core;
	struct requests *requests;
	const struct leader *leader;
	const struct session *session;
	struct cache *cache; /* NULL: the client has no cache, and never a lease */
	struct cache *lapsed; /* the cache from before the leader was lost; NULL: none is kept */
	struct prefetch *prefetch;
	struct past_cache past;
	struct lease_leader followed;
	uint64_t epoch; /* grows whenever the mount gives up its lease */
	uint64_t seen;  /* serial number of the leader's last message in this epoch */
	uint64_t until_ms, renew_at_ms, paused_until_ms;
	uint64_t asked_ms;         /* when the last renewal was sent */
	uint64_t idle_renew_at_ms; /* 0: that renewal had no quick answer */
	bool renewing; /* an FS_OP_RENEW has no answer yet */
	bool must_report;
	bool holds_reports;     /* client_hold_confirmations() */
	uint64_t keep_alives;   /* session.keep_alives in the last turn */
	client_drop_cb on_drop; /* client_on_drop() */
	void *on_drop_ctx;
	client_unclaimed_cb on_unclaimed; /* client_on_unclaimed() */
	void *on_unclaimed_ctx;
	struct buf dropped;
	struct local_lock *locks;
	struct kept_ranges ranges;
	struct lease_counts counts, reported;
};

void lease_start(struct client_lease *l); /* after the first four members were set */
void lease_free(struct client_lease *l);
struct lease_counts lease_get_counts(const struct client_lease *l);

/* client_answer_cached() */
bool lease_answer(struct client_lease *l, const struct fs_op *op, struct fs_result *res);
/* Returns the cache if it is current, and otherwise NULL. Use it only before anything else happens. */
struct cache *lease_valid_cache(struct client_lease *l);
/* client_look_up_ahead() */
bool lease_look_up_ahead(struct client_lease *l, const struct fs_op *op, struct fs_result *res);
/* client_answer_lapsed() */
bool lease_answer_lapsed(struct client_lease *l, const struct fs_op *op, struct fs_result *res);
/* client_answer_ranges() and client_doubts_ranges() */
bool lease_answer_ranges(struct client_lease *l, const struct fs_op *op, const struct client_locker *who,
                         struct fs_result *res);
bool lease_doubts_ranges(const struct client_lease *l, uint64_t ino);
/* Whether the result of `op` may show what a writer has done in spite of a shared lock. Then read again. */
bool lease_doubts_read(const struct client_lease *l, const struct fs_op *op);
/* Whether the mount has granted a lock that the log does not show yet, or has a cover. */
bool lease_has_local_locks(const struct client_lease *l);
/* Whether the lease is valid, its renewal is not late, and no program waits for an answer. */
bool lease_is_undisturbed(const struct client_lease *l);
struct local_lock *lease_find_lock(const struct client_lease *l, uint64_t ino); /* or NULL */

/* Whether `op` may be sent now. If not, ask again after lease_claim_ended(). */
bool lease_may_send(struct client_lease *l, const struct fs_op *op);
/* Call this each time `r` is sent, as `q`, to node `to`. Fills in q->lease, and drops the objects that a
 * change will touch. `q` borrows from `l` until the next call. */
void lease_prepare(struct client_lease *l, const struct client_req *r, const struct link *to,
                   struct wire_request *q);

/* Call this for every reply. `op`: its request; NULL: the request has already ended. */
void lease_take_reply(struct client_lease *l, const struct fs_op *op,
                      const struct wire_reply *reply);
void lease_take_revoke(struct client_lease *l, const struct wire_revoke *m);
/* Handle the result `err` of a request with the owner REQ_CLAIMS_LOCK. */
void lease_claim_ended(struct client_lease *l, const struct fs_op *op, int err);

bool lease_work(struct client_lease *l); /* returns true if this turn sends a renewal */
uint64_t lease_due(const struct client_lease *l);

/* Continue after a client with this session and epoch (handover.h). The first report ends that client's
 * lease, but only after its locks have been claimed. */
void lease_inherit(struct client_lease *l, uint64_t session, uint64_t epoch);
void lease_inherit_lock(struct client_lease *l, const struct fs_op *claim,
                        const struct store_origin *origin, bool is_claimed);

#endif
