/* The leader's table of leases, and of the objects that each mount may have in its cache.
 * docs/internals/leases.md describes the protocol. gate.h delays changes, and grants.h decides what to grant.
 * If a lock leaves the table without the mount's confirmation, keepers.h protects the lock.
 *
 * The table exists only in the leader's memory. A new leader begins with an empty one, and waits
 * until the leases of earlier leaders have ended: see leases_of_others_ended(). */
#ifndef RFS_REPLICA_LEASES_H
#define RFS_REPLICA_LEASES_H

#include "../clients/client.h"
#include "keepers.h"

struct leases;
struct lease; /* valid until the next leases_take_report(), leases_expire() or leases_clear() */

/* How long changes have waited for the leases of one reader (readers.h). The table only adds. */
struct lease_delay {
	uint64_t n_awaited;  /* objects for which a change waits now */
	uint64_t since_ns;   /* if there are any: `total_ns` does not include the time since then */
	uint64_t total_ns;   /* time during which there were any */
	uint64_t longest_ms; /* for one object */
};

struct leases *leases_new(struct core *core, struct keepers *keepers);
void leases_free(struct leases *ls); /* after leases_clear() */
void leases_clear(struct leases *ls); /* this node no longer leads */

/* ---- for requests of mounts ---- */

/* Handle what a mount reports about its cache. Returns false if the report is empty, or is not for
 * this leader and its term. */
bool leases_take_report(struct leases *ls, const struct wire_lease *report);
/* The lease that `report` names; NULL: it has ended, or belongs to another connection. */
struct lease *leases_find(const struct leases *ls, const struct replica_client *c,
                          const struct wire_lease *report);
/* Begin or extend the lease that `report` names, by `lease_ms`. NULL: the mount already has a later
 * one. `delay`: only for a reader; borrowed until the lease ends. Readers have their own limit of
 * objects, so they displace none of other mounts. */
struct lease *leases_renew(struct leases *ls, struct replica_client *c,
                           const struct wire_lease *report, uint64_t lease_ms,
                           struct lease_delay *delay);
/* Record that the next message to the mount grants `object`. Returns false if the table is full, if
 * the object is being revoked, or if the lease has lapsed. */
bool leases_add_holder(struct leases *ls, struct lease *l, uint64_t object);
/* Whether a mount other than that of `l` may have `object`, which readers never get. */
bool leases_others_hold(const struct leases *ls, const struct lease *l, uint64_t object);
/* Number the next message to the mount, which the caller must send at once. */
void leases_stamp(struct lease *l, struct wire_grant *grant);

/* ---- for changes ---- */

/* Whether no mount can use a lease of an earlier leader any more, and all their entries are
 * applied. */
bool leases_of_others_ended(struct leases *ls);
/* Whether each session in the state machine that may cache has reported to this leader. */
bool leases_of_others_given_up(const struct leases *ls);
uint64_t leases_hold_ms(const struct leases *ls); /* how long a leader respects a lease */
/* Revoke `object` from all mounts, unless that was done before. Returns true if none holds it. */
bool leases_revoke(struct leases *ls, uint64_t object);
bool leases_exist(const struct leases *ls); /* lapsed ones count */
bool leases_session_has_one(const struct leases *ls, uint64_t session); /* lapsed ones do not */
/* A number that grows whenever a revocation is complete or a lease has ended. */
uint64_t leases_progress(const struct leases *ls);

/* ---- time ---- */

/* End expired leases. Call this in each turn, before changes are proposed. */
void leases_expire(struct leases *ls);
uint64_t leases_wake_ms(const struct leases *ls);
/* Set out->leases and out->objects. */
void leases_get_counts(const struct leases *ls, struct wire_lease_counts *out);

#endif
