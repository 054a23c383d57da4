/* Finds out whether the cluster has revoked the certificate of this host, and remembers that.
 *
 * Each node has a *roster*, the list of the certificates that it accepts (roster/roster.h). A refused connection alone
 * proves no revocation, because the node's roster may predate this host. So each node sends the version of its roster
 * in its answer to a hello.
 *
 * The certificate is revoked if an authenticated node lacks it in its roster, and no roster that lists it is known to
 * be as new. The host's own copy of the roster always lists the certificate. A still newer roster that lists the
 * certificate ends the revocation. No clock is used. A node also counts as revoked if the other one lacks it, and has a
 * log from after a recovery that this node has missed.
 *
 * The file "revoked" beside the host's key records the revocation, for restarts and for the other programs of the host.
 * It is one line: the generation and the version of the roster that lacks the certificate, and the host's public key.
 *
 * Thread: the loop's thread. */
#ifndef RFS_NET_REVOCATION_H
#define RFS_NET_REVOCATION_H

#include <uv.h>
#include "../tls/context.h"
#include "../wire/codec.h"

struct revocation;

/* Begin to watch the certificate in `tls`, which is borrowed until revocation_stop(). `dir` is the directory with the
 * certificate's files. Returns NULL if the cluster does not manage the certificate. `on_change` is called from a timer
 * when the result of revocation_reason() has changed since this call. */
struct revocation *revocation_start(uv_loop_t *loop, const struct tls_context *tls, const char *dir,
                                    void (*on_change)(void *ctx), void *ctx);

/* The functions below accept NULL for `r`, which revocation_start() may have returned. */

void revocation_stop(struct revocation *r); /* frees `r` */
/* Returns a message for the user if the certificate is known to be revoked, and otherwise NULL. */
const char *revocation_reason(const struct revocation *r);
/* Learn from a node's reply to the hello message whether that node accepts the certificate. TLS must have proved that
 * the sender is a node of this cluster with the public key `key`. `last_term`: see struct net_identity. */
void revocation_note_reply(struct revocation *r, const struct wire_hello_reply *reply,
                           const char *key, raft_term last_term);
/* Whether the reply shows that a recovery has left this node out. The rosters alone cannot show it, because both sides may
 * have changed theirs. */
bool revocation_shows_recovery(const struct wire_hello_reply *reply, raft_term last_term);

#endif
