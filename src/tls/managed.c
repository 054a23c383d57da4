/* Keeps the roster and the certificate of a running program up to date. */
#include "managed.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../roster/known_date.h"
#include "authority.h"
#include "host_files.h"
#include "tls_priv.h"

#define SAVE_DATE_S 600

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
	if (tls_stamp_files(t) != t->managed->stamp)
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

	if (!tls_keep_newer_roster(t->managed, r))
		return false;
	t->managed->renewal = (struct cert_renewal){0};
	save_roster(t);
	if (replaces_contacts && !t->managed->unsaved &&
	    host_files_path(t->opts.managed_dir, HOST_CONTACTS_FILE, path, NULL) == 0)
		(void)unlink(path);
	reload_files(t);
	return true;
}

/* ---- the date ---- */

void tls_managed_use_date(struct tls_context *t, int64_t date_s)
{
	struct tls_managed *m = t->managed;

	m->date_s = date_s;
	if (llabs(date_s - m->saved_date_s) < SAVE_DATE_S)
		return;
	m->saved_date_s = date_s;
	host_files_write_date(t->opts.managed_dir, date_s);
}

int64_t tls_managed_date_s(const struct tls_context *t)
{
	return t->managed->date_s != 0 ? t->managed->date_s : time(NULL);
}

/* The certificate may have the wrong date of another host, so it counts only against an impossible clock, or
 * instead of a saved date that a power cut has damaged. */
int64_t tls_managed_load_date(const struct tls_context *t)
{
	const int64_t saved_s = host_files_read_date(t->opts.managed_dir);

	return saved_s < 0 || (time(NULL) < KNOWN_DATE_MIN_S && saved_s < t->begins_s) ? t->begins_s
	                                                                               : saved_s;
}

/* ---- renewal ---- */

/* For clients of etcd's API, a certificate with an old address is as useless as an expired one. So is
 * one from the future, which was issued while a clock was ahead. */
static int64_t useful_until_s(const struct tls_context *t)
{
	return t->names_old_host || t->begins_s > tls_managed_date_s(t) ? 0 : t->expiry_s;
}

bool tls_managed_needs_cert(const struct tls_context *t)
{
	const struct tls_managed *m = t->managed;

	return m->wants_cert ||
	       (!m->is_read_only && cert_renewal_is_due(&m->renewal, useful_until_s(t),
	                                                tls_managed_date_s(t), clock_mono_ms()));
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

/* Whether `pem` has expired while the present certificate is valid. The signer then has an old date. */
static bool is_expired_replacement(const struct tls_context *t, const char *pem)
{
	const int64_t now_s = tls_managed_date_s(t);

	return authority_expiry_s(pem) < now_s && t->expiry_s > now_s;
}

static void refuse_expired_cert(struct tls_managed *m)
{
	(void)rfs_err_set(&m->failure, -ERANGE,
	                  "a node has signed a certificate that has already expired, so the old "
	                  "one stays. Check the clocks with 'raftctl doctor'");
	if (!m->wants_cert)
		log_warn("%s", m->failure.msg);
	m->wants_cert = false;
}

void tls_managed_take_cert(struct tls_context *t, const char *pem)
{
	struct rfs_err err = {0};

	if (!tls_managed_needs_cert(t) || !is_own_cert(t, pem))
		return;
	if (is_expired_replacement(t, pem))
		refuse_expired_cert(t->managed);
	else if (t->managed->wants_cert)
		save_demanded_cert(t, pem);
	else if (host_files_write(t->opts.managed_dir, HOST_CERT_FILE, pem, &err) == 0 &&
	         tls_context_reload(t, &err) == 0)
		log_info("renewed the certificate %s", t->opts.files.cert);
	else
		log_error("cannot renew the certificate of this host: %s", err.msg);
	cert_renewal_note_received(&t->managed->renewal, useful_until_s(t), tls_managed_date_s(t),
	                           clock_mono_ms());
}
