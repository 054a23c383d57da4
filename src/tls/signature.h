/* Signatures in hexadecimal, for voter_proof.h and for the reports about a split (src/roster/split_report.h). */
#ifndef RFS_TLS_SIGNATURE_H
#define RFS_TLS_SIGNATURE_H

#include <openssl/types.h>
#include "../roster/roster.h"
#include "context.h"

/* Sign `purpose`, followed by the `n` bytes. Without a key, `signature` becomes "". */
void signature_make(EVP_PKEY *key, const char *purpose, const void *p, size_t n,
                    char signature[ROSTER_PROOF_BYTES]);
/* `key` may be NULL, and `signature` any text. */
bool signature_is_valid(EVP_PKEY *key, const char *purpose, const void *p, size_t n,
                        const char *signature);

void signature_of_report(const struct tls_context *t, const void *p, size_t n,
                         char signature[ROSTER_PROOF_BYTES]);
/* `key` is a public key as in the roster. */
bool signature_fits_report(const char *key, const void *p, size_t n, const char *signature);

#endif
