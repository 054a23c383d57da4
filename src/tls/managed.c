/* Keeps the roster and the certificate of a running program up to date. */
#include "managed.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include "../base/clock.h"
#include "host_files.h"
#include "tls_priv.h"

const struct roster *tls_managed_roster(const struct tls_context *t)
{
	return t != NULL && t->managed != NULL ? &t->managed->roster : NULL;
}

const char *tls_managed_key(const struct tls_context *t)
{
	return t->key;
}

bool tls_managed_writes_files(const struct tls_context *t)
{
	return t != NULL && t->managed != NULL && t->opts.writes_files;
}

/* ---- the files ---- */

static bool keep_if_newer(struct tls_managed *m, const struct roster *r)
{
	if (!roster_is_newer(r, m->roster.generation, m->roster.version))
		return false;
	roster_free(&m->roster);
	roster_copy(&m->roster, r);
	return true;
}

/* A number that changes when the certificate or the roster on the disk changes. */
static uint64_t stamp_files(const struct tls_context *t)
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

int tls_managed_load(struct tls_context *t, struct rfs_err *err)
{
	struct roster saved;
	X509 *ca;
	bool ok;

	t->managed->stamp = stamp_files(t);
	t->managed->is_read_only =
	        t->opts.node_id == 0 && host_files_check_writable(t->opts.managed_dir, NULL) != 0;
	if (host_files_read_roster(t->opts.managed_dir, &saved, err) != 0)
		return err->code = RFS_ECONFIG;
	(void)keep_if_newer(t->managed, &saved);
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
int tls_managed_add_chain(struct tls_context *t, struct rfs_err *err)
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

void tls_managed_check_host(struct tls_context *t)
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

static void reload_files(struct tls_context *t)
{
	struct rfs_err err = {0};

	if (tls_context_reload(t, &err) != 0)
		log_error("the old certificate stays in use: %s", err.msg);
}

static void save_roster(struct tls_context *t)
{
	struct tls_managed *m = t->managed;
	struct rfs_err err = {0};
	bool failed_before = m->unsaved;

	m->unsaved = m->is_read_only ||
	             host_files_write_roster(t->opts.managed_dir, &m->roster, &err) != 0;
	if (err.code != 0 && !failed_before)
		log_error("cannot save the roster of the cluster: %s", err.msg);
}

void tls_managed_sync(struct tls_context *t)
{
	if (t->managed->unsaved)
		save_roster(t);
	if (stamp_files(t) != t->managed->stamp)
		reload_files(t);
}

static bool has_new_address(const struct roster *r, const struct roster *old)
{
	for (const struct roster_host *h = r->hosts; h < r->hosts + r->n_hosts; h++) {
		const struct roster_host *before = roster_find_node(old, h->node_id);

		if (before != NULL && strcmp(before->address, h->address) != 0)
			return true;
	}
	return false;
}

bool tls_managed_take_roster(struct tls_context *t, const struct roster *r)
{
	bool replaces_contacts = has_new_address(r, &t->managed->roster);
	char path[TLS_PATH_MAX];

	if (!keep_if_newer(t->managed, r))
		return false;
	t->managed->renewal = (struct cert_renewal){0};
	save_roster(t);
	if (replaces_contacts && !t->managed->unsaved &&
	    host_files_path(t->opts.managed_dir, HOST_CONTACTS_FILE, path, NULL) == 0)
		(void)unlink(path);
	reload_files(t);
	return true;
}

/* ---- renewal ---- */

/* For clients of etcd's API, a certificate with an old address is as useless as an expired one. So is
 * one from the future, which was issued while a clock was ahead. */
static int64_t useful_until_s(const struct tls_context *t)
{
	return t->names_old_host || t->begins_s > time(NULL) ? 0 : t->expiry_s;
}

bool tls_managed_needs_cert(const struct tls_context *t)
{
	const struct tls_managed *m = t->managed;

	return m->wants_cert ||
	       (!m->is_read_only &&
	        cert_renewal_is_due(&m->renewal, useful_until_s(t), time(NULL), clock_mono_ms()));
}

int tls_managed_demand_cert(struct tls_context *t, struct rfs_err *err)
{
	int rc = host_files_check_writable(t->opts.managed_dir, err);

	t->managed->wants_cert = rc == 0;
	return rc;
}

int tls_managed_get_outcome(const struct tls_context *t, struct rfs_err *err)
{
	*err = t->managed->failure;
	return t->managed->wants_cert ? -EINPROGRESS : err->code;
}

static void save_demanded_cert(struct tls_context *t, const char *pem)
{
	struct tls_managed *m = t->managed;

	m->wants_cert = false;
	if (host_files_write_roster(t->opts.managed_dir, &m->roster, &m->failure) == 0 &&
	    host_files_write(t->opts.managed_dir, HOST_CERT_FILE, pem, &m->failure) == 0)
		(void)tls_context_reload(t, &m->failure);
}

/* Whether the present authority has signed `pem` for this host's key. */
static bool is_own_cert(const struct tls_context *t, const char *pem)
{
	X509 *cert = tls_cert_of_pem(pem), *ca = tls_cert_of_pem(t->managed->roster.authority);
	bool ok = cert != NULL && ca != NULL && X509_verify(cert, X509_get0_pubkey(ca)) == 1 &&
	          X509_check_private_key(cert, SSL_CTX_get0_privatekey(t->ssl)) == 1;

	ERR_clear_error();
	X509_free(cert);
	X509_free(ca);
	return ok;
}

void tls_managed_take_cert(struct tls_context *t, const char *pem)
{
	struct rfs_err err = {0};

	if (!tls_managed_needs_cert(t) || !is_own_cert(t, pem))
		return;
	if (t->managed->wants_cert)
		save_demanded_cert(t, pem);
	else if (host_files_write(t->opts.managed_dir, HOST_CERT_FILE, pem, &err) == 0 &&
	         tls_context_reload(t, &err) == 0)
		log_info("renewed the certificate %s", t->opts.files.cert);
	else
		log_error("cannot renew the certificate of this host: %s", err.msg);
	cert_renewal_note_received(&t->managed->renewal, useful_until_s(t), time(NULL),
	                           clock_mono_ms());
}
