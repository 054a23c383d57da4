/* Declarations shared by the files of src/tls. */
#ifndef RFS_TLS_TLS_PRIV_H
#define RFS_TLS_TLS_PRIV_H

#include <openssl/ssl.h>
#include <openssl/x509.h>
#include "../base/log.h"
#include "context.h"
#include "../roster/cert.h"

#define TLS_DAY_S          86400L
#define TLS_FILE_BYTES_MAX (1u << 20)

/* The part of managed TLS settings (managed.h) that stays when the files are loaded again. */
struct tls_managed {
	struct roster roster;
	bool unsaved;   /* writing the roster to its file has failed */
	uint64_t stamp; /* identifies the files that were loaded last */
	struct cert_renewal renewal;
	int64_t date_s, saved_date_s; /* see tls_managed_use_date(); 0: none */
	bool is_read_only;      /* this process cannot replace the files */
	bool wants_cert;        /* see tls_managed_demand_cert() */
	struct rfs_err failure; /* why the demanded certificate was not saved */
};

struct tls_context {
	struct tls_opts opts;
	SSL_CTX *ssl;
	struct cert_name name;
	char key[ROSTER_KEY_BYTES];
	int64_t expiry_s; /* when the certificate expires; 0: it is managed, and from another authority */
	int64_t begins_s; /* when the certificate becomes valid */
	bool expiry_of_ca;
	bool names_old_host; /* the managed certificate of a node lacks its address in the roster */
	struct tls_managed *managed; /* NULL: the cluster does not manage the certificate */
	/* fingerprint of the authority that a joining or leaving host trusts; otherwise "" */
	char fingerprint[ROSTER_HASH_BYTES];
};

/* ---- stream.c ---- */

/* Called by OpenSSL with the certificates of a peer. Returns 1 if the handshake may continue. */
[[nodiscard]] int tls_verify_peer(X509_STORE_CTX *v, void *unused);
/* OpenSSL's callback for ALPN; see tls_stream_offer_http(). */
[[nodiscard]] int tls_choose_protocol(SSL *ssl, const unsigned char **chosen,
                                      unsigned char *chosen_len, const unsigned char *offered,
                                      unsigned offered_len, void *unused);

/* ---- settings.c, context.c, host_files.c ---- */

/* OpenSSL's settings for raftfs, without certificates and callbacks; NULL on an error. */
SSL_CTX *tls_new_ssl(void);
bool tls_keep_newer_roster(struct tls_managed *m, const struct roster *r); /* false: not newer */
/* A number that changes when the certificate or the roster on the disk changes. */
uint64_t tls_stamp_files(const struct tls_context *t);
EVP_PKEY *tls_read_host_key(const char *dir, const char *file, struct rfs_err *err);

/* ---- issue.c. These functions return NULL on an error, and if `key` is NULL. ---- */

EVP_PKEY *tls_new_key(void);
X509 *tls_sign_ca(const char *cluster, int64_t now_s, EVP_PKEY *key);
/* A certificate for the authority `next`, signed by the authority `ca`. */
X509 *tls_sign_next_ca(X509 *next, X509 *ca, EVP_PKEY *ca_key);
/* `ca` NULL: the certificate is self-signed. */
X509 *tls_sign_cert(const struct cert_name *who, int64_t now_s, int days, EVP_PKEY *key, X509 *ca,
                    EVP_PKEY *ca_key);

/* ---- pem.c. If the input is NULL, invalid or too long, the result is false, NULL or "". ---- */

bool tls_cert_to_pem(X509 *cert, char pem[ROSTER_PEM_BYTES]);
bool tls_key_to_pem(EVP_PKEY *key, char pem[ROSTER_PEM_BYTES]);
X509 *tls_cert_of_pem(const char *pem);
EVP_PKEY *tls_key_of_pem(const char *pem);
void tls_public_key_to_text(EVP_PKEY *key, char text[ROSTER_KEY_BYTES]);
/* The same for the key in `cert`, without the encoders that OpenSSL takes 0.5 ms to set up. */
void tls_cert_key_to_text(X509 *cert, char text[ROSTER_KEY_BYTES]);
EVP_PKEY *tls_public_key_of_text(const char text[ROSTER_KEY_BYTES]);
void tls_sha256_text(const void *p, size_t n, char text[ROSTER_HASH_BYTES]);
void tls_fingerprint(X509 *cert, char text[ROSTER_HASH_BYTES]); /* SHA-256 of its public key */

/* ---- x509.c ---- */

/* The text of the oldest error in OpenSSL's error queue, or "unknown error". Empties the queue. */
const char *tls_reason(void);

/* Open a file of at most 1 MiB. Returns NULL on error. `secret`: the file must belong to root or to
 * the user of this process, and no other user may have access to it, but a file of root may be
 * readable by its group. Otherwise -EACCES. */
BIO *tls_read_file(const char *path, bool secret, struct rfs_err *err);
/* Read the first certificate, or the key, from a file. Returns NULL on error. */
X509 *tls_read_cert(const char *path, struct rfs_err *err);
EVP_PKEY *tls_read_key(const char *path, struct rfs_err *err);

/* Get the name in a certificate. RFS_EIDENTITY: it has no valid raftfs:// name, or several. */
[[nodiscard]] int tls_cert_name(X509 *cert, struct cert_name *name, struct rfs_err *err);
/* Get the raftfs:// URI in a certificate. Returns false if there is none, or more than one. */
bool tls_cert_uri(X509 *cert, char *uri, size_t size);
int64_t tls_time_s(const ASN1_TIME *t); /* since the epoch */

#endif
