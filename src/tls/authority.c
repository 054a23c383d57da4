/* Creates the authority of a cluster in memory, and signs the certificates of its hosts. */
#include "authority.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>
#include "tls_priv.h"

int authority_create(struct authority *a, const char *cluster, int64_t now_s, struct rfs_err *err)
{
	EVP_PKEY *key = tls_new_key();
	X509 *cert = tls_sign_ca(cluster, now_s, key);
	bool ok = tls_cert_to_pem(cert, a->cert) && tls_key_to_pem(key, a->key);

	X509_free(cert);
	EVP_PKEY_free(key);
	return ok ? 0
	          : rfs_err_set(err, -EIO, "cannot create a certificate authority: %s",
	                        tls_reason());
}

bool authority_can_sign(const struct authority *a)
{
	X509 *cert = tls_cert_of_pem(a->cert);
	EVP_PKEY *key = tls_key_of_pem(a->key);
	bool ok = cert != NULL && key != NULL && X509_check_private_key(cert, key) == 1;

	ERR_clear_error();
	X509_free(cert);
	EVP_PKEY_free(key);
	return ok;
}

int authority_sign(const struct authority *a, const char *cluster, int64_t now_s,
                   const struct roster_host *h, char cert[ROSTER_PEM_BYTES], struct rfs_err *err)
{
	const struct cert_name name = roster_cert_name(h, cluster);
	EVP_PKEY *ca_key = tls_key_of_pem(a->key), *key = tls_public_key_of_text(h->key);
	X509 *ca = tls_cert_of_pem(a->cert), *made = NULL;
	bool ok;

	if (ca != NULL && ca_key != NULL)
		made = tls_sign_cert(&name, now_s, AUTHORITY_CERT_DAYS, key, ca, ca_key);
	ok = tls_cert_to_pem(made, cert);
	X509_free(made);
	X509_free(ca);
	EVP_PKEY_free(key);
	EVP_PKEY_free(ca_key);
	return ok ? 0
	          : rfs_err_set(err, -EIO, "cannot sign a certificate for host %s: %s", h->name,
	                        tls_reason());
}

int authority_endorse(const struct authority *a, const char *next, char cert[ROSTER_PEM_BYTES],
                      struct rfs_err *err)
{
	X509 *ca = tls_cert_of_pem(a->cert), *next_ca = tls_cert_of_pem(next);
	EVP_PKEY *ca_key = tls_key_of_pem(a->key);
	X509 *made = tls_sign_next_ca(next_ca, ca, ca_key);
	bool ok = tls_cert_to_pem(made, cert);

	X509_free(made);
	X509_free(next_ca);
	X509_free(ca);
	EVP_PKEY_free(ca_key);
	return ok ? 0
	          : rfs_err_set(err, -EIO, "cannot sign the new authority with the old one: %s",
	                        tls_reason());
}

int authority_create_key(char pem[ROSTER_PEM_BYTES], char key[ROSTER_KEY_BYTES],
                         struct rfs_err *err)
{
	EVP_PKEY *made = tls_new_key();
	bool ok = tls_key_to_pem(made, pem);

	tls_public_key_to_text(made, key);
	EVP_PKEY_free(made);
	return ok ? 0 : rfs_err_set(err, -EIO, "cannot create a key: %s", tls_reason());
}

int64_t authority_expiry_s(const char *cert)
{
	X509 *ca = tls_cert_of_pem(cert);
	int64_t ends_s = ca != NULL ? tls_time_s(X509_get0_notAfter(ca)) : 0;

	X509_free(ca);
	return ends_s;
}

void authority_fingerprint(const char *cert, char fingerprint[ROSTER_HASH_BYTES])
{
	X509 *ca = tls_cert_of_pem(cert);

	tls_fingerprint(ca, fingerprint);
	X509_free(ca);
}

struct roster_origin authority_identify(const struct roster *r)
{
	struct roster_origin origin = {.cluster_id = r->cluster_id};
	X509 *ca = tls_cert_of_pem(r->authority);
	char uri[CERT_URI_MAX];

	if (ca != NULL && tls_cert_uri(ca, uri, sizeof(uri)))
		(void)sscanf(uri, "raftfs://%63[^/]/ca", origin.cluster);
	X509_free(ca);
	return origin;
}
