/* TLS settings of a host whose certificate the cluster manages (tls_opts.managed_dir).
 *
 * Here the roster decides who may connect, not the signature on a certificate:
 *   - A node accepts the certificates whose key, name and role the roster lists, and the voters
 *     that have joined since (voter_proof.h, src/roster/introductions.h). A removed node cannot let
 *     anybody in, because the roster without it has a new authority and a higher version.
 *   - A client accepts the nodes in its copy of the roster. It also accepts a node with a valid
 *     certificate of the present authority, because the copy may be old.
 * So a host that has missed a renewal or a new authority can still connect, and then gets a new
 * certificate.
 *
 * Thread: the loop's thread. Functions that write files block. */
#ifndef RFS_TLS_MANAGED_H
#define RFS_TLS_MANAGED_H

#include "context.h"
#include "../roster/roster.h"

/* Create the TLS settings of a host that asks to join or to leave. It shows a self-signed
 * certificate with `name` and the private key `key_pem` or, if that is NULL, the key in `dir`. It
 * accepts only servers whose certificate is signed by the authority with this fingerprint.
 * Errors: -EINVAL, -EIO, -errno. */
[[nodiscard]] int tls_context_new_joining(struct tls_context **out, const char *dir,
                                          const char *key_pem, const char *name,
                                          const char *fingerprint, struct rfs_err *err);

/* The newest roster that this process knows; NULL: `t` is NULL or not managed. */
const struct roster *tls_managed_roster(const struct tls_context *t);
const char *tls_managed_key(const struct tls_context *t); /* this host's public key */
bool tls_managed_writes_files(const struct tls_context *t);

/* Use a copy of `r` from now on, if `r` is newer than the present roster. Returns whether it is. If
 * the file cannot be written, tls_managed_sync() tries again. A client that may not replace the
 * files keeps the roster only in memory. */
bool tls_managed_take_roster(struct tls_context *t, const struct roster *r);

/* A node judges its certificate by the date of roster/known_date.h. This function saves that date every ten minutes. */
void tls_managed_use_date(struct tls_context *t, int64_t date_s);
int64_t tls_managed_date_s(const struct tls_context *t); /* that date, or else the clock's */
int64_t tls_managed_load_date(const struct tls_context *t); /* 0: none is known */

/* Whether this host's certificate expires soon, is not valid yet, is not signed by the present authority, or names an
 * old address of its node. False for a client that may not replace the files: the nodes accept its old certificate. */
bool tls_managed_needs_cert(const struct tls_context *t);
/* Save and use the certificate `pem`, and log whether that worked. Does nothing if this host needs
 * no new certificate, or if `pem` is not a certificate for this host. */
void tls_managed_take_cert(struct tls_context *t, const char *pem);
/* Let tls_managed_needs_cert() be true until a new certificate has arrived. Then
 * tls_managed_get_outcome() returns 0, or why the files were not saved; before, -EINPROGRESS.
 * Errors: -EACCES, -EROFS: this process may not replace the files. */
[[nodiscard]] int tls_managed_demand_cert(struct tls_context *t, struct rfs_err *err);
[[nodiscard]] int tls_managed_get_outcome(const struct tls_context *t, struct rfs_err *err);

/* Call this regularly. Writes a roster that is not saved yet, and loads the files again if another
 * process has changed them. Logs errors. */
void tls_managed_sync(struct tls_context *t);

#endif
