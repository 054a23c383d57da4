/* Creates the certificates with which the nodes and clients of a cluster prove their identity. */
#include "issue.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/fsdir.h"
#include "tls_priv.h"

#define CA_CERT "ca.pem"
#define CA_KEY  "ca.key"

#define SKEW_S 3600
/* An authority is also valid in the past, because its clock may have been years ahead. */
#define CA_SKEW_S (ISSUE_CA_DAYS * TLS_DAY_S)
static_assert(AUTHORITY_VALID_S == 2 * CA_SKEW_S, "the leader must know when an authority begins");

#define HOSTS_BYTES    320u
#define LOCAL_HOSTS    ",DNS:localhost,IP:127.0.0.1,IP:::1"
#define DNS_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

/* ---- files ---- */

static int join_path(const char *dir, const char *name, const char *end, char out[TLS_PATH_MAX],
                     struct rfs_err *err)
{
	int n = snprintf(out, TLS_PATH_MAX, "%s%s%s%s", dir,
	                 dir[0] != '\0' && dir[strlen(dir) - 1] == '/' ? "" : "/", name, end);

	return n > 0 && n < TLS_PATH_MAX
	               ? 0
	               : rfs_err_set(err, -ENAMETOOLONG, "%s: the path is too long", dir);
}

/* Create a file with a certificate, or with a key that only its owner can read. It must not exist
 * yet. */
static int write_new_file(const char *path, X509 *cert, EVP_PKEY *key, struct rfs_err *err)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, cert != NULL ? 0644 : 0600);
	FILE *f = fd >= 0 ? fdopen(fd, "w") : NULL;
	int rc = 0;

	if (f == NULL)
		return rfs_err_set(err, -errno, "%s: %s", path,
		                   errno == EEXIST ? "the file exists and was not changed"
		                                   : rfs_strerror(-errno));
	(void)setvbuf(f, NULL, _IONBF, 0); /* leave no copy of the key in memory */
	errno = 0;
	if ((cert != NULL ? PEM_write_X509(f, cert)
	                  : PEM_write_PrivateKey(f, key, NULL, NULL, 0, NULL, NULL)) != 1 ||
	    fsync(fd) != 0)
		rc = errno != 0 ? -errno : -EIO;
	if (fclose(f) != 0 && rc == 0)
		rc = -errno;
	if (rc == 0)
		return 0;
	(void)unlink(path);
	return rfs_err_set(err, rc, "%s: %s", path, rfs_strerror(rc));
}

/* ---- a certificate ---- */

struct draft {
	char subject[CERT_URI_MAX];
	/* The raftfs:// name. It must not contain characters that have a meaning in OpenSSL's
	 * extension syntax. */
	char uri[CERT_URI_MAX];
	char hosts[HOSTS_BYTES];              /* more subjectAltName entries, each after a comma */
	const char *basic, *usage, *extended; /* NULL: none */
	time_t now_s;
	long begins_s, ends_s; /* seconds from now_s */
};

static bool add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
	X509V3_CTX ctx;
	X509_EXTENSION *ext;
	bool ok;

	if (value == NULL)
		return true;
	X509V3_set_ctx(&ctx, issuer, cert, NULL, NULL, 0);
	ext = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
	ok = ext != NULL && X509_add_ext(cert, ext, -1) == 1;
	X509_EXTENSION_free(ext);
	return ok;
}

static bool set_serial(X509 *cert)
{
	BIGNUM *n = BN_new();
	bool ok = n != NULL && BN_rand(n, 127, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY) == 1 &&
	          BN_to_ASN1_INTEGER(n, X509_get_serialNumber(cert)) != NULL;

	BN_free(n);
	return ok;
}

static bool set_subject(X509 *cert, const char *common_name)
{
	X509_NAME *name = X509_NAME_new();
	bool ok = name != NULL &&
	          X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8,
	                                     (const unsigned char *)common_name, -1, -1, 0) == 1 &&
	          X509_set_subject_name(cert, name) == 1;

	X509_NAME_free(name);
	return ok;
}

static X509 *create_signed_cert(const struct draft *d, EVP_PKEY *key, X509 *issuer,
                                EVP_PKEY *issuer_key)
{
	X509 *cert = X509_new(), *by = issuer != NULL ? issuer : cert;
	time_t now_s = d->now_s;
	char san[CERT_URI_MAX + HOSTS_BYTES + 8];

	(void)snprintf(san, sizeof(san), "URI:%s%s", d->uri, d->hosts);
	if (cert != NULL && key != NULL && X509_set_version(cert, X509_VERSION_3) == 1 &&
	    set_serial(cert) && set_subject(cert, d->subject) &&
	    X509_set_issuer_name(cert, X509_get_subject_name(by)) == 1 &&
	    X509_time_adj(X509_getm_notBefore(cert), d->begins_s, &now_s) != NULL &&
	    X509_time_adj_ex(X509_getm_notAfter(cert), (int)(d->ends_s / TLS_DAY_S),
	                     d->ends_s % TLS_DAY_S, &now_s) != NULL &&
	    X509_set_pubkey(cert, key) == 1 &&
	    add_extension(cert, by, NID_basic_constraints, d->basic) &&
	    add_extension(cert, by, NID_key_usage, d->usage) &&
	    add_extension(cert, by, NID_ext_key_usage, d->extended) &&
	    add_extension(cert, by, NID_subject_alt_name, san) &&
	    add_extension(cert, by, NID_subject_key_identifier, "hash") &&
	    add_extension(cert, by, NID_authority_key_identifier, "keyid:always") &&
	    X509_sign(cert, issuer_key, EVP_sha256()) > 0)
		return cert;
	X509_free(cert);
	return NULL;
}

EVP_PKEY *tls_new_key(void)
{
	return EVP_EC_gen("P-256");
}

/* Write a new certificate and its key to files, and free both. `cert` NULL: OpenSSL has failed. The
 * key is written first, because a key without a certificate does no harm. */
static int save_pair(const char *cert_path, X509 *cert, const char *key_path, EVP_PKEY *key,
                     struct rfs_err *err)
{
	int rc;

	if (cert == NULL)
		rc = rfs_err_set(err, -EIO, "OpenSSL: %s", tls_reason());
	else if (access(cert_path, F_OK) == 0)
		rc = rfs_err_set(err, -EEXIST, "%s: the file exists and was not changed",
		                 cert_path);
	else
		rc = write_new_file(key_path, NULL, key, err);
	if (rc == 0 && (rc = write_new_file(cert_path, cert, NULL, err)) != 0)
		(void)unlink(key_path);
	X509_free(cert);
	EVP_PKEY_free(key);
	return rc == 0 ? fsdir_sync_parent(cert_path, err) : rc;
}

/* ---- the authority ---- */

static void ca_uri(const char *cluster, char uri[CERT_URI_MAX])
{
	(void)snprintf(uri, CERT_URI_MAX, "raftfs://%s/ca", cluster);
}

/* An authority has no limit for the length of the path, because it may sign its successor. */
static X509 *sign_ca(const char *cluster, int64_t now_s, EVP_PKEY *key, X509 *issuer,
                     EVP_PKEY *issuer_key)
{
	struct draft d = {.basic = "critical,CA:TRUE",
	                  .usage = "critical,keyCertSign,cRLSign",
	                  .now_s = now_s,
	                  .begins_s = -CA_SKEW_S,
	                  .ends_s = ISSUE_CA_DAYS * TLS_DAY_S};

	/* A common name has at most 64 characters (X.520). */
	(void)snprintf(d.subject, sizeof(d.subject), "raftfs cluster %.38s: authority", cluster);
	ca_uri(cluster, d.uri);
	return create_signed_cert(&d, key, issuer, issuer_key);
}

X509 *tls_sign_ca(const char *cluster, int64_t now_s, EVP_PKEY *key)
{
	return sign_ca(cluster, now_s, key, NULL, key);
}

int issue_ca(const char *dir, const char *cluster, struct rfs_err *err)
{
	char cert_path[TLS_PATH_MAX], key_path[TLS_PATH_MAX];
	EVP_PKEY *key;

	if (cert_word_check(cluster, "cluster name", err) != 0 ||
	    join_path(dir, CA_CERT, "", cert_path, err) != 0 ||
	    join_path(dir, CA_KEY, "", key_path, err) != 0)
		return err->code;
	if (mkdir(dir, 0755) != 0 && errno != EEXIST)
		return rfs_err_set(err, -errno, "%s: %s", dir, rfs_strerror(-errno));
	if (fsdir_sync_parent(dir, err) != 0)
		return err->code;
	key = tls_new_key();
	return save_pair(cert_path, tls_sign_ca(cluster, time(NULL), key), key_path, key, err);
}

static int get_ca_cluster(X509 *ca, const char *path, char cluster[CERT_WORD_MAX + 1],
                          struct rfs_err *err)
{
	char uri[CERT_URI_MAX], wanted[CERT_URI_MAX];

	if (tls_cert_uri(ca, uri, sizeof(uri)) &&
	    sscanf(uri, "raftfs://%63[^/]/ca", cluster) == 1 && cert_word_ok(cluster)) {
		ca_uri(cluster, wanted);
		if (strcmp(uri, wanted) == 0)
			return 0;
	}
	return rfs_err_set(err, -EINVAL,
	                   "%s: this is not an authority created by 'raftctl cert init'", path);
}

/* Both authorities have the same subject. So the result is "self-issued", and is valid even below
 * an authority with pathlen:0 (RFC 5280, 4.2.1.9). */
X509 *tls_sign_next_ca(X509 *next, X509 *ca, EVP_PKEY *ca_key)
{
	char cluster[CERT_WORD_MAX + 1];

	if (next == NULL || ca == NULL || ca_key == NULL ||
	    get_ca_cluster(next, "", cluster, NULL) != 0)
		return NULL;
	return sign_ca(cluster, tls_time_s(X509_get0_notBefore(next)) + CA_SKEW_S,
	               X509_get0_pubkey(next), ca, ca_key);
}

static X509 *read_ca(const char *dir, char cluster[CERT_WORD_MAX + 1], struct rfs_err *err)
{
	char path[TLS_PATH_MAX];
	X509 *ca = NULL;

	if (join_path(dir, CA_CERT, "", path, err) == 0)
		ca = tls_read_cert(path, err);
	if (ca != NULL && get_ca_cluster(ca, path, cluster, err) != 0) {
		X509_free(ca);
		ca = NULL;
	}
	return ca;
}

/* ---- certificates ---- */

static int set_paths(const char *dir, const struct cert_name *who, struct tls_files *made,
                     struct rfs_err *err)
{
	char name[CERT_WORD_MAX + 32];

	if (who->role == CERT_NODE)
		(void)snprintf(name, sizeof(name), "node-%" PRIu64, who->node_id);
	else
		(void)snprintf(name, sizeof(name), "%s-%s", cert_role_name(who->role), who->name);
	if (join_path(dir, CA_CERT, "", made->ca, err) != 0 ||
	    join_path(dir, name, ".pem", made->cert, err) != 0 ||
	    join_path(dir, name, ".key", made->key, err) != 0)
		return err->code;
	return 0;
}

/* A joining node chooses `host` itself, so the text must not be able to add further names. */
static void name_hosts(struct draft *d, const char *host)
{
	struct in6_addr address;

	if (inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1)
		(void)snprintf(d->hosts, sizeof(d->hosts), ",IP:%s" LOCAL_HOSTS, host);
	else if (host[0] != '\0' && host[strspn(host, DNS_CHARACTERS)] == '\0')
		(void)snprintf(d->hosts, sizeof(d->hosts), ",DNS:%s" LOCAL_HOSTS, host);
	else
		(void)snprintf(d->hosts, sizeof(d->hosts), LOCAL_HOSTS);
}

X509 *tls_sign_cert(const struct cert_name *who, int64_t now_s, int days, EVP_PKEY *key, X509 *ca,
                    EVP_PKEY *ca_key)
{
	char text[CERT_URI_MAX];
	struct draft d = {.basic = "critical,CA:FALSE",
	                  .usage = "critical,digitalSignature",
	                  .extended =
	                          who->role == CERT_NODE ? "serverAuth,clientAuth" : "clientAuth",
	                  .now_s = now_s,
	                  .begins_s = days > 0 ? -SKEW_S : (days - 1) * TLS_DAY_S,
	                  .ends_s = days * TLS_DAY_S};

	cert_name_uri(who, d.uri);
	if (who->role == CERT_NODE)
		name_hosts(&d, who->host);
	cert_name_describe(who, text);
	/* A common name has at most 64 characters (X.520). */
	(void)snprintf(d.subject, sizeof(d.subject), "%.64s", text);
	return create_signed_cert(&d, key, ca, ca_key);
}

/* An authority that was read from its directory. */
struct issuer {
	X509 *cert;
	EVP_PKEY *key;
	char cluster[CERT_WORD_MAX + 1];
};

/* Call close_issuer() even after an error. */
static int open_issuer(struct issuer *ca, const char *dir, struct rfs_err *err)
{
	char path[TLS_PATH_MAX];

	*ca = (struct issuer){0};
	if ((ca->cert = read_ca(dir, ca->cluster, err)) == NULL ||
	    join_path(dir, CA_KEY, "", path, err) != 0 ||
	    (ca->key = tls_read_key(path, err)) == NULL)
		return err->code;
	if (X509_check_private_key(ca->cert, ca->key) != 1)
		return rfs_err_set(err, -EINVAL,
		                   "%s: this key does not belong to the certificate %s/" CA_CERT,
		                   path, dir);
	return 0;
}

static void close_issuer(struct issuer *ca)
{
	ERR_clear_error();
	EVP_PKEY_free(ca->key);
	X509_free(ca->cert);
}

int issue_cert(const char *dir, struct cert_name *who, int days, struct tls_files *made,
               struct rfs_err *err)
{
	struct issuer ca;
	int rc;

	if (who->role != CERT_NODE &&
	    cert_word_check(who->name, "name for a certificate", err) != 0)
		return err->code;
	rc = open_issuer(&ca, dir, err);
	memcpy(who->cluster, ca.cluster, sizeof(who->cluster));
	if (rc == 0)
		rc = set_paths(dir, who, made, err);
	if (rc == 0) {
		EVP_PKEY *key = tls_new_key();

		rc = save_pair(made->cert,
		               tls_sign_cert(who, time(NULL), days, key, ca.cert, ca.key),
		               made->key, key, err);
	}
	close_issuer(&ca);
	return rc;
}

/* ---- certificates for services, whose keys are elsewhere ---- */

static int check_name_is_free(const char *dir, struct cert_name who, struct rfs_err *err)
{
	struct tls_files files;

	for (who.role = CERT_READER; who.role < CERT_NODE; who.role++) {
		if (set_paths(dir, &who, &files, err) != 0)
			return err->code;
		if (access(files.cert, F_OK) == 0)
			return rfs_err_set(err, -EEXIST,
			                   "the name %s is in use by %s. Choose another name",
			                   who.name, files.cert);
	}
	return 0;
}

int issue_for_key(const char *dir, struct cert_name *who, int days, const char *key_pem,
                  char pem[ROSTER_PEM_BYTES], char copy[TLS_PATH_MAX], struct rfs_err *err)
{
	EVP_PKEY *key = tls_key_of_pem(key_pem);
	struct tls_files files;
	X509 *cert = NULL;
	struct issuer ca;
	int rc = open_issuer(&ca, dir, err);

	memcpy(who->cluster, ca.cluster, sizeof(who->cluster));
	if (rc == 0 &&
	    (check_name_is_free(dir, *who, err) != 0 || set_paths(dir, who, &files, err) != 0))
		rc = err->code;
	if (rc == 0) {
		cert = tls_sign_cert(who, time(NULL), days, key, ca.cert, ca.key);
		rc = tls_cert_to_pem(cert, pem)
		             ? write_new_file(files.cert, cert, NULL, err)
		             : rfs_err_set(err, -EIO, "OpenSSL: %s", tls_reason());
	}
	if (rc == 0)
		memcpy(copy, files.cert, TLS_PATH_MAX);
	X509_free(cert);
	EVP_PKEY_free(key);
	close_issuer(&ca);
	return rc;
}

int issue_check_trusted(const char *dir, const char *trusted, struct rfs_err *err)
{
	char cluster[CERT_WORD_MAX + 1];
	X509 *ca = read_ca(dir, cluster, err), *listed;
	BIO *b = ca != NULL ? tls_read_file(trusted, false, err) : NULL;
	bool found = false;

	while (b != NULL && !found && (listed = PEM_read_bio_X509(b, NULL, NULL, "")) != NULL) {
		found = X509_cmp(ca, listed) == 0;
		X509_free(listed);
	}
	if (b != NULL && !found)
		(void)rfs_err_set(err, -EINVAL,
		                  "the authority in %s is not the one that the cluster trusts (%s)",
		                  dir, trusted);
	ERR_clear_error();
	BIO_free(b);
	X509_free(ca);
	return found ? 0 : err->code;
}

int issue_again(const char *dir, const char *file, int days, char pem[ROSTER_PEM_BYTES],
                struct rfs_err *err)
{
	X509 *old = NULL, *cert = NULL;
	struct cert_name who;
	struct issuer ca;
	int rc = open_issuer(&ca, dir, err);

	if (rc == 0 &&
	    ((old = tls_read_cert(file, err)) == NULL || tls_cert_name(old, &who, err) != 0))
		rc = err->code;
	/* The owner of the file could have written any name into it. */
	if (rc == 0 && (who.role == CERT_NODE || X509_verify(old, ca.key) != 1))
		rc = rfs_err_set(
		        err, -EINVAL,
		        "%s: the authority in %s has not issued this certificate to a client", file,
		        dir);
	if (rc == 0) {
		cert = tls_sign_cert(&who, time(NULL), days, X509_get0_pubkey(old), ca.cert,
		                     ca.key);
		if (!tls_cert_to_pem(cert, pem))
			rc = rfs_err_set(err, -EIO, "OpenSSL: %s", tls_reason());
	}
	X509_free(cert);
	X509_free(old);
	close_issuer(&ca);
	return rc;
}

/* ---- reading a certificate ---- */

static void print_name(const X509_NAME *name, char *out, size_t size)
{
	BIO *b = BIO_new(BIO_s_mem());
	char *p;
	long n = 0;

	if (b != NULL && X509_NAME_print_ex(b, name, 0, XN_FLAG_RFC2253) >= 0)
		n = BIO_get_mem_data(b, &p);
	(void)snprintf(out, size, "%.*s", (int)n, n > 0 ? p : "");
	BIO_free(b);
}

static void print_serial(X509 *cert, char *out, size_t size)
{
	BIGNUM *n = ASN1_INTEGER_to_BN(X509_get0_serialNumber(cert), NULL);
	char *hex = n != NULL ? BN_bn2hex(n) : NULL;

	(void)snprintf(out, size, "%s", hex != NULL ? hex : "");
	OPENSSL_free(hex);
	BN_free(n);
}

int issue_show(const char *file, struct issue_facts *facts, struct rfs_err *err)
{
	X509 *cert = tls_read_cert(file, err);
	struct rfs_err none;

	if (cert == NULL)
		return err->code;
	*facts = (struct issue_facts){
	        .is_ca = X509_check_ca(cert) == 1,
	        .begins_s = tls_time_s(X509_get0_notBefore(cert)),
	        .ends_s = tls_time_s(X509_get0_notAfter(cert)),
	};
	print_name(X509_get_subject_name(cert), facts->subject, sizeof(facts->subject));
	print_name(X509_get_issuer_name(cert), facts->issuer, sizeof(facts->issuer));
	print_serial(cert, facts->serial, sizeof(facts->serial));
	if (facts->is_ca)
		facts->named = get_ca_cluster(cert, file, facts->name.cluster, &none) == 0;
	else
		facts->named = tls_cert_name(cert, &facts->name, &none) == 0;
	X509_free(cert);
	return 0;
}
