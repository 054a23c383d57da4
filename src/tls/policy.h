/* Finds the settings in the system's openssl.cnf with which raftfs cannot make TLS connections.
 * Each error is RFS_ECONFIG, and its message names the setting and the file. */
#ifndef RFS_TLS_POLICY_H
#define RFS_TLS_POLICY_H

#include <openssl/ssl.h>
#include "../base/err.h"

/* Fails if OpenSSL's configuration turns TLS 1.3 off. */
[[nodiscard]] int tls_policy_check_version(const SSL_CTX *ssl, struct rfs_err *err);

/* Call this after OpenSSL refused to load the certificate `what`. Fails if the reason is the security level; otherwise
 * returns 0, and leaves OpenSSL's error queue unchanged. */
[[nodiscard]] int tls_policy_check_refusal(const SSL_CTX *ssl, const char *what,
                                           struct rfs_err *err);

/* Try a TLS handshake in memory, with a certificate of the kind that raftfs issues. This detects every OpenSSL setting
 * that would break raftfs's connections, but takes some milliseconds. */
[[nodiscard]] int tls_policy_try_handshake(struct rfs_err *err);

#endif
