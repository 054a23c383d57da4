/* The functions through which a replica uses keys and certificates, in a cluster that issues its own certificates
 * (docs/guide/security.md). They create keys, sign, store files and close connections. src/node/keyring.c
 * implements them for a real node. The replica only decides when to call them (trust.h, registrar.h,
 * roster_requests.h).
 *
 * The *roster* is the list of the hosts that may connect. Certificates and private keys are texts that the replica does
 * not interpret. `ctx` is replica_shell.ctx. A function that cannot return an error logs it instead. */
#ifndef RFS_REPLICA_KEYRING_H
#define RFS_REPLICA_KEYRING_H

#include "../roster/cert.h"

struct replica_keyring {
	/* Returns the list of hosts from which this node accepts connections. It is borrowed until use_roster(). */
	const struct roster *(*roster)(void *ctx);
	/* Save a copy of `r`, a newer list of the permitted hosts, and check new connections against it. */
	void (*use_roster)(void *ctx, const struct roster *r);
	/* Whether this node has opened a connection to the node `h`, and `h` has proved its key on it. Only then is it
	 * certain that replica_shell.send() reaches `h`. */
	bool (*is_connected)(void *ctx, const struct roster_host *h);
	/* Close all connections from and to the host `h`. */
	void (*disconnect)(void *ctx, const struct roster_host *h);

	/* From now on, use `date_s` as the current time when signing and renewing certificates
	 * (src/roster/known_date.h). The value is occasionally saved to disk. */
	void (*use_date)(void *ctx, int64_t date_s);
	int64_t (*load_date)(void *ctx); /* the time that use_date() last saved; 0: none */

	/* The public key of this host. */
	const char *(*own_key)(void *ctx);
	/* Whether this host should ask for a new certificate now (cert_renewal_is_due()). */
	bool (*needs_cert)(void *ctx);
	/* Save and use the certificate `cert`. It is ignored unless this host needs a certificate, and the cluster's
	 * authority has signed `cert` for this host's key. */
	void (*use_cert)(void *ctx, const char *cert);

	/* sign_report() signs a report about a split, or a host's introduction, with this host's key.
	 * has_signed_report() verifies such a signature against the public key `key`. */
	void (*sign_report)(void *ctx, const void *p, size_t n, char signature[ROSTER_PROOF_BYTES]);
	bool (*has_signed_report)(const char *key, const void *p, size_t n, const char *signature);

	int (*create_authority)(void *ctx, struct authority *a, struct rfs_err *err);
	/* Whether a->key is the private key of a->cert. */
	bool (*authority_can_sign)(const struct authority *a);
	/* Returns when the certificate `cert` of an authority expires, in seconds since 1970, or 0 if it is not
	 * valid. */
	int64_t (*authority_expiry_s)(const char *cert);
	/* Issue a certificate for the host `h`. */
	int (*sign)(void *ctx, const struct authority *a, const struct roster_host *h,
	            char cert[ROSTER_PEM_BYTES], struct rfs_err *err);
	/* Sign the key of the new certificate authority `next` with the old authority `a`. The resulting `cert` is
	 * added to roster.chain, so that clients that trust only the old authority accept the new one. This pointer is
	 * NULL if no such chain is needed. */
	int (*endorse)(const struct authority *a, const char *next, char cert[ROSTER_PEM_BYTES],
	               struct rfs_err *err);
	/* Read the private key that save_authority_key() has saved last. If none was saved, leave `key` unchanged. */
	void (*load_authority_key)(void *ctx, char key[ROSTER_PEM_BYTES]);
	void (*save_authority_key)(void *ctx, const char *key);
};

#endif
