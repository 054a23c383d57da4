/* Limits what a mount with the role reader can cost the cluster (docs/internals/leases.md, "Readers").
 *
 * A reader needs a session for its cache lease, so that a new leader can wait for it. It may open and close such
 * sessions, and make no other change. The leader keeps an account for each certificate, so a reader cannot avoid
 * the limits by opening new connections or sessions. The accounts end with the leader's term. */
#ifndef RFS_REPLICA_READERS_H
#define RFS_REPLICA_READERS_H

#include "leases.h"

#define READER_SESSIONS_MAX   1024u /* of one certificate, which many hosts may share */
#define READER_SESSION_MS_MAX 60000u

struct readers;

struct readers *readers_new(struct core *core, struct leases *leases);
void readers_free(struct readers *rs); /* after readers_clear() */

void readers_clear(struct readers *rs); /* after leases_clear() */

bool is_reader(const struct replica_client *c);

/* ---- sessions ---- */

/* The caller that owns the sessions of the reader `c`. Its id differs from the certificate's id. Hand-made
 * certificates with the same name have the same id, so the reader could otherwise use the sessions of a
 * certificate with a higher role. */
struct fs_caller readers_session_owner(const struct replica_client *c);
bool readers_owns_session(const struct readers *rs, const struct replica_client *c,
                          uint64_t session);
/* Whether `op` opens a session for a cache lease, or closes a session, and has no other effect. */
bool readers_may_send(const struct fs_op *op);
/* Whether the leader may now propose a reader's operation that readers_may_send() allows. Errors: -EOPNOTSUPP: the
 * cluster's protocol version is too old; -EUSERS: too many sessions, or too many lately; -EINVAL: too long a
 * timeout. */
int readers_check_change(struct readers *rs, const struct replica_client *c,
                         const struct wire_request *q);

/* ---- cache leases ---- */

/* Like leases_renew(), and set grant->lease_ms. If the reader has delayed changes too much, return NULL
 * and set grant->pause_ms. */
struct lease *readers_renew(struct readers *rs, struct replica_client *c,
                            const struct wire_lease *report, struct wire_grant *grant);
void readers_work(struct readers *rs); /* call this regularly */

#endif
