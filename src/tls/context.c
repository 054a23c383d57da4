/* Loads and checks the certificates and the key that a program uses for encrypted connections. */
#include "context.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../base/mem.h"
#include "host_files.h"
#include "managed.h"
#include "policy.h"
#include "tls_priv.h"

static int report_bad_file(struct rfs_err *err, const char *path, const char *why)
{
	return rfs_err_set(err, RFS_ECONFIG, "%s: %s", path, why);
}

static int return_config_error(struct rfs_err *err)
{
	err->code = RFS_ECONFIG;
	ERR_clear_error();
	return RFS_ECONFIG;
}

/* ---- settings of OpenSSL ---- */

static SSL_CTX *new_ssl_for_streams(void)
{
	SSL_CTX *ssl = tls_new_ssl();

	if (ssl == NULL)
		return NULL;
	SSL_CTX_set_cert_verify_callback(ssl, tls_verify_peer, NULL);
	SSL_CTX_set_alpn_select_cb(ssl, tls_choose_protocol, NULL);
	return ssl;
}

/* ---- the files ---- */

static int load_certs(struct tls_context *t, const char *path,
                      int (*load)(SSL_CTX *ssl, const char *path), struct rfs_err *err)
{
	BIO *b = tls_read_file(path, false, err); /* checks that the file is readable */

	if (b == NULL)
		return return_config_error(err);
	BIO_free(b);
	if (load(t->ssl, path) == 1)
		return 0;
	if (tls_policy_check_refusal(t->ssl, path, err) != 0)
		return RFS_ECONFIG;
	ERR_clear_error();
	return report_bad_file(err, path,
	                       "the file contains no certificate in PEM format, or a damaged one");
}

static int load_key(struct tls_context *t, struct rfs_err *err)
{
	EVP_PKEY *key = tls_read_key(t->opts.files.key, err);
	int rc = 0;

	if (key == NULL)
		return return_config_error(err);
	if (X509_check_private_key(SSL_CTX_get0_certificate(t->ssl), key) != 1)
		rc = rfs_err_set(err, RFS_ECONFIG,
		                 "%s: this key does not belong to the certificate %s",
		                 t->opts.files.key, t->opts.files.cert);
	else if (SSL_CTX_use_PrivateKey(t->ssl, key) != 1)
		rc = report_bad_file(err, t->opts.files.key, tls_reason());
	tls_cert_key_to_text(SSL_CTX_get0_certificate(t->ssl), t->key);
	EVP_PKEY_free(key);
	ERR_clear_error();
	return rc;
}

/* ---- checks ---- */

static int report_unverified(const struct tls_context *t, X509_STORE_CTX *v, struct rfs_err *err)
{
	const struct tls_files *f = &t->opts.files;
	int code = X509_STORE_CTX_get_error(v);
	const char *path = X509_STORE_CTX_get_error_depth(v) > 0 ? f->ca : f->cert;

	if (code == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
	    code == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT ||
	    code == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
	    code == X509_V_ERR_CERT_SIGNATURE_FAILURE ||
	    code == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: the certificate was not issued by an authority in %s",
		                   f->cert, f->ca);
	return report_bad_file(err, path, X509_verify_cert_error_string(code));
}

static void find_first_expiry(struct tls_context *t, X509_STORE_CTX *v)
{
	STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(v);

	for (int i = 0; i < sk_X509_num(chain); i++) {
		int64_t ends_s = tls_time_s(X509_get0_notAfter(sk_X509_value(chain, i)));

		if (i > 0 && ends_s >= t->expiry_s)
			continue;
		t->expiry_s = ends_s;
		t->expiry_of_ca = i > 0;
	}
}

/* The dates of a managed certificate are not checked here, because the clock may be wrong just now. */
static bool is_own_chain_valid(const struct tls_context *t, X509_STORE_CTX *v)
{
	if (t->managed != NULL)
		X509_STORE_CTX_set_flags(v, X509_V_FLAG_NO_CHECK_TIME);
	return X509_verify_cert(v) == 1;
}

static int verify_own_cert(struct tls_context *t, struct rfs_err *err)
{
	X509_STORE_CTX *v = X509_STORE_CTX_new();
	STACK_OF(X509) *chain = NULL;
	int rc = 0;

	t->begins_s = tls_time_s(X509_get0_notBefore(SSL_CTX_get0_certificate(t->ssl)));
	(void)SSL_CTX_get0_chain_certs(t->ssl, &chain);
	if (v == NULL || X509_STORE_CTX_init(v, SSL_CTX_get_cert_store(t->ssl),
	                                     SSL_CTX_get0_certificate(t->ssl), chain) != 1)
		rc = report_bad_file(err, t->opts.files.cert, tls_reason());
	else if (is_own_chain_valid(t, v))
		find_first_expiry(t, v);
	else if (t->managed == NULL)
		rc = report_unverified(t, v, err);
	X509_STORE_CTX_free(v);
	ERR_clear_error();
	return rc;
}

static int check_own_name(struct tls_context *t, struct rfs_err *err)
{
	const struct tls_opts *o = &t->opts;
	char text[CERT_URI_MAX];

	if (tls_cert_name(SSL_CTX_get0_certificate(t->ssl), &t->name, err) != 0) {
		(void)rfs_err_prefix(err, "%s", o->files.cert);
		return return_config_error(err);
	}
	cert_name_describe(&t->name, text);
	if (o->cluster[0] != '\0' && strcmp(o->cluster, t->name.cluster) != 0)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: the certificate is for %s, but this is cluster %s",
		                   o->files.cert, text, o->cluster);
	if (o->node_id != 0 && (t->name.role != CERT_NODE || t->name.node_id != o->node_id))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: the certificate is for %s, but this is node %llu",
		                   o->files.cert, text, (unsigned long long)o->node_id);
	return 0;
}

bool tls_keep_newer_roster(struct tls_managed *m, const struct roster *r)
{
	if (!roster_is_newer(r, m->roster.generation, m->roster.version))
		return false;
	roster_free(&m->roster);
	roster_copy(&m->roster, r);
	return true;
}

uint64_t tls_stamp_files(const struct tls_context *t)
{
	static const char *const files[] = {HOST_CERT_FILE, HOST_ROSTER_FILE};
	char path[TLS_PATH_MAX];
	uint64_t stamp = 0;
	struct stat st;

	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
		if (host_files_path(t->opts.managed_dir, files[i], path, NULL) == 0 &&
		    stat(path, &st) == 0)
			stamp = stamp * 31 + st.st_ino + (uint64_t)st.st_size +
			        (uint64_t)st.st_ctim.tv_sec * 1000000000u +
			        (uint64_t)st.st_ctim.tv_nsec;
	return stamp;
}

/* Read the roster, and let t->ssl trust its authority. Error: RFS_ECONFIG. */
static int load_roster(struct tls_context *t, struct rfs_err *err)
{
	struct roster saved;
	X509 *ca;
	bool ok;

	t->managed->stamp = tls_stamp_files(t);
	t->managed->is_read_only =
	        t->opts.node_id == 0 && host_files_check_writable(t->opts.managed_dir, NULL) != 0;
	if (host_files_read_roster(t->opts.managed_dir, &saved, err) != 0)
		return err->code = RFS_ECONFIG;
	(void)tls_keep_newer_roster(t->managed, &saved);
	roster_free(&saved);
	ca = tls_cert_of_pem(t->managed->roster.authority);
	ok = ca != NULL && X509_STORE_add_cert(SSL_CTX_get_cert_store(t->ssl), ca) == 1;
	X509_free(ca);
	return ok ? 0
	          : rfs_err_set(err, RFS_ECONFIG, "%s: the roster has no valid authority: %s",
	                        t->opts.managed_dir, tls_reason());
}

/* Without a chain, OpenSSL sends the authority's own certificate. A joining host recognizes the
 * authority by its key, which the first certificate of the chain contains, too. Nodes know the
 * authority already, so a client sends only its own certificate. */
static int add_roster_chain(struct tls_context *t, struct rfs_err *err)
{
	BIO *b = BIO_new_mem_buf(t->managed->roster.chain, -1);
	bool ok = true;
	X509 *cert;

	if (t->opts.node_id == 0)
		SSL_CTX_set_mode(t->ssl, SSL_MODE_NO_AUTO_CHAIN);
	while (ok && t->opts.node_id != 0 &&
	       (cert = PEM_read_bio_X509(b, NULL, NULL, "")) != NULL) {
		ok = SSL_CTX_add1_chain_cert(t->ssl, cert) == 1;
		X509_free(cert);
	}
	BIO_free(b);
	if (!ok)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: the roster's chain of authorities is not valid: %s",
		                   t->opts.managed_dir, tls_reason());
	ERR_clear_error();
	return 0;
}

/* Set t->names_old_host for the certificate that is loaded. */
static void check_own_host(struct tls_context *t)
{
	const struct roster_host *h = roster_find_node(&t->managed->roster, t->opts.node_id);
	X509 *cert = SSL_CTX_get0_certificate(t->ssl);
	struct cert_name name;

	if (h == NULL)
		return;
	name = roster_cert_name(h, "");
	t->names_old_host = X509_check_ip_asc(cert, name.host, 0) != 1 &&
	                    X509_check_host(cert, name.host, 0, 0, NULL) != 1;
	ERR_clear_error();
}

static int load_files(struct tls_context *t, struct rfs_err *err)
{
	int rc;

	t->ssl = new_ssl_for_streams();
	if (t->ssl == NULL)
		return rfs_err_set(err, RFS_ECONFIG, "cannot initialize TLS: %s", tls_reason());
	if (tls_policy_check_version(t->ssl, err) != 0)
		return RFS_ECONFIG;
	rc = t->managed != NULL ? load_roster(t, err)
	                        : load_certs(t, t->opts.files.ca, SSL_CTX_load_verify_file, err);
	if (rc == 0)
		rc = load_certs(t, t->opts.files.cert, SSL_CTX_use_certificate_chain_file, err);
	if (rc == 0)
		rc = load_key(t, err);
	if (rc == 0)
		rc = verify_own_cert(t, err);
	if (rc == 0 && t->managed != NULL) {
		check_own_host(t);
		rc = add_roster_chain(t, err);
	}
	return rc != 0 ? rc : check_own_name(t, err);
}

/* ---- creation and reload ---- */

int tls_context_reload(struct tls_context *t, struct rfs_err *err)
{
	struct tls_context next = {.opts = t->opts, .managed = t->managed};
	int rc = load_files(&next, err);

	if (rc != 0) {
		SSL_CTX_free(next.ssl);
		return rc;
	}
	SSL_CTX_free(t->ssl); /* OpenSSL keeps the old settings until their last connection ends */
	*t = next;
	return 0;
}

int tls_context_new(struct tls_context **out, const struct tls_opts *opts, struct rfs_err *err)
{
	struct tls_context *t = mem_zalloc(sizeof(*t));
	struct rfs_err why = {0};
	int rc;

	t->opts = *opts;
	if (opts->managed_dir[0] != '\0')
		t->managed = mem_zalloc(sizeof(*t->managed));
	rc = tls_context_reload(t, &why);
	/* A client saves the time of this check until a connection fails. */
	if (rc == 0 && t->managed != NULL && opts->node_id != 0)
		rc = tls_policy_try_handshake(&why);
	if (rc != 0) {
		tls_context_free(t);
		if (err != NULL)
			*err = why;
		return rc;
	}
	*out = t;
	return 0;
}

int tls_context_new_joining(struct tls_context **out, const char *dir, const char *key_pem,
                            const char *name, const char *fingerprint, struct rfs_err *err)
{
	EVP_PKEY *key = key_pem != NULL ? tls_key_of_pem(key_pem)
	                                : tls_read_host_key(dir, HOST_KEY_FILE, err);
	struct cert_name who = {.cluster = "none", .role = CERT_READER};
	struct tls_context *t;
	X509 *cert;
	bool ok;

	if (key == NULL && key_pem != NULL)
		return rfs_err_set(err, -EINVAL, "the private key is not valid: %s", tls_reason());
	if (key == NULL || cert_word_check(name, "name for a host", err) != 0 ||
	    tls_policy_try_handshake(err) != 0) {
		EVP_PKEY_free(key);
		return err->code;
	}
	(void)snprintf(who.name, sizeof(who.name), "%s", name);
	cert = tls_sign_cert(&who, time(NULL), 1, key, NULL, key);
	t = mem_zalloc(sizeof(*t));
	(void)snprintf(t->fingerprint, sizeof(t->fingerprint), "%s", fingerprint);
	t->ssl = new_ssl_for_streams();
	ok = cert != NULL && t->ssl != NULL &&
	     SSL_CTX_use_cert_and_key(t->ssl, cert, key, NULL, 1) == 1;
	X509_free(cert);
	EVP_PKEY_free(key);
	if (!ok) {
		tls_context_free(t);
		return rfs_err_set(err, -EIO, "cannot initialize TLS: %s", tls_reason());
	}
	*out = t;
	return 0;
}

void tls_context_free(struct tls_context *t)
{
	if (t == NULL)
		return;
	SSL_CTX_free(t->ssl);
	if (t->managed != NULL)
		roster_free(&t->managed->roster);
	free(t->managed);
	free(t);
}

/* ---- properties ---- */

const struct cert_name *tls_context_name(const struct tls_context *t)
{
	return &t->name;
}

bool tls_context_is_optional(const struct tls_context *t)
{
	return t->opts.optional;
}

int64_t tls_context_expiry_s(const struct tls_context *t, const char **file)
{
	if (file != NULL)
		*file = t->expiry_of_ca ? t->opts.files.ca : t->opts.files.cert;
	return t->expiry_s;
}
