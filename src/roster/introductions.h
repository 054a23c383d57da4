/* Lets a node verify a voter that joined while the node was off, even if the key of an authority was lost meanwhile.
 *
 * When a node becomes a voter or a standby, the leader signs its key with the leader's own key. The roster keeps the
 * newest of these *introductions*. A node sends its own introduction in each hello, followed by that of its introducer,
 * and so on. Each leader either is in an older roster or has joined later, so this chain leads to a node of that roster.
 *
 * An introduction names the roster that the leader had, which already listed the new node. A receiver with a newer
 * roster ignores the introduction: if that roster lacks the node, the node has been removed. */
#ifndef RFS_ROSTER_INTRODUCTIONS_H
#define RFS_ROSTER_INTRODUCTIONS_H

#include "roster.h"

typedef void introduction_sign_fn(void *ctx, const void *p, size_t n,
                                  char signature[ROSTER_PROOF_BYTES]);
typedef bool introduction_verify_fn(const char *key, const void *p, size_t n,
                                    const char *signature);

/* Add an introduction of `h` to `r`. `sign` signs with the private key for `own_key`. */
void introductions_add(struct roster *r, const struct roster_host *h, const char *own_key,
                       introduction_sign_fn *sign, void *ctx);
/* Append the chain of introductions for the node with `key` to `out`. It may be empty. */
void introductions_put_chain(const struct roster *r, const char *key, struct buf *out);
/* Whether `chain` proves that the peer with this certificate name and key became a voter or standby after the roster `r`
 * was written. `chain` comes from the peer, and may be any bytes. */
bool introductions_vouch_for(const struct roster *r, const struct cert_name *name, const char *key,
                             const void *chain, size_t n, introduction_verify_fn *verify);

#endif
