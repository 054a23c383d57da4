/* The certificate authority that a cluster runs itself. (issue.h has the authority that an
 * administrator runs by hand.) Certificates and private keys are PEM texts; public keys have the
 * form of roster.h. No function here does I/O. */
#ifndef RFS_TLS_AUTHORITY_H
#define RFS_TLS_AUTHORITY_H

#include "../roster/cert.h"

/* Error: -EIO. */
[[nodiscard]] int authority_create(struct authority *a, const char *cluster, int64_t now_s,
                                   struct rfs_err *err);
/* Whether a->key is a valid key, and belongs to a->cert. */
bool authority_can_sign(const struct authority *a);
/* Issue a certificate for a host. Error: -EIO. */
[[nodiscard]] int authority_sign(const struct authority *a, const char *cluster, int64_t now_s,
                                 const struct roster_host *h, char cert[ROSTER_PEM_BYTES],
                                 struct rfs_err *err);
/* Sign the key of the authority whose certificate is `next`. Whoever trusts `a` and receives `cert`
 * then also accepts the certificates of `next`. Error: -EIO. */
[[nodiscard]] int authority_endorse(const struct authority *a, const char *next,
                                    char cert[ROSTER_PEM_BYTES], struct rfs_err *err);
/* Create a private key, and its public key. Error: -EIO. */
[[nodiscard]] int authority_create_key(char pem[ROSTER_PEM_BYTES], char key[ROSTER_KEY_BYTES],
                                       struct rfs_err *err);

/* When the certificate `cert` expires, in seconds since 1970; 0: `cert` is not valid. */
int64_t authority_expiry_s(const char *cert);
/* Returns the name and the id of the cluster that has the roster `r`. The name is "" if `r` has no valid authority. */
struct roster_origin authority_identify(const struct roster *r);
/* The SHA-256 of the public key in `cert`; "": `cert` is not valid. */
void authority_fingerprint(const char *cert, char fingerprint[ROSTER_HASH_BYTES]);

#endif
