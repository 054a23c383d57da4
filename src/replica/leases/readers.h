/* Limits what a *reader*, a mount with a read-only certificate, can cost the cluster (docs/internals/leases.md,
 * "Readers").
 *
 * A reader needs a session for its cache lease, so that a new leader can wait for it. It may open and close such
 * sessions, and make no other change. The leader keeps an account for each certificate, so a reader cannot avoid the
 * limits by opening new connections or sessions. The accounts end with the leader's term. */
#ifndef RFS_REPLICA_READERS_H
#define RFS_REPLICA_READERS_H

#include "leases.h"

/* The most sessions that one read-only certificate may have open. Many hosts may share a certificate. */
#define READER_SESSIONS_MAX   1024u
#define READER_SESSION_MS_MAX 60000u

struct readers;

struct readers *readers_new(struct core *core, struct leases *leases);
void readers_free(struct readers *rs); /* call readers_clear() first */

/* Forget what each read-only certificate has cost so far. Call this when this node stops leading, after
 * leases_clear(). */
void readers_clear(struct readers *rs);

bool is_reader(const struct replica_client *c);

/* ---- sessions ---- */

/* Returns the identity under which the read-only client `c` owns its sessions. This is not the id of its certificate.
 * An operator can make several certificates with the same name, and these share one id. With that id, `c` could use the
 * sessions of a certificate with a higher role. */
struct fs_caller readers_session_owner(const struct replica_client *c);
bool readers_owns_session(const struct readers *rs, const struct replica_client *c,
                          uint64_t session);
/* Whether `op` opens a session for a cache lease, or closes a session, and has no other effect. */
bool readers_may_send(const struct fs_op *op);
/* Check whether the leader may now propose a read-only client's request to open or close a session. Returns -EINVAL if
 * the requested timeout is too long. Returns -EUSERS if the certificate has too many sessions, or opens and closes them
 * too often. */
[[nodiscard]] int readers_check_change(struct readers *rs, const struct replica_client *c,
                                       const struct wire_request *q);

/* ---- cache leases ---- */

/* Renew the cache lease of a read-only mount, as leases_renew() does, and set grant->lease_ms. If the mount has delayed
 * changes too much, set grant->pause_ms instead and return NULL. */
struct lease *readers_renew(struct readers *rs, struct replica_client *c,
                            const struct wire_lease *report, struct wire_grant *grant);
/* Call this regularly. It pauses the caches of read-only mounts that have delayed changes too much. */
void readers_work(struct readers *rs);

#endif
