/* Reads certificates and keys from files, and the name in a certificate. */
#include <errno.h>
#include <fcntl.h>
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include "../base/check.h"
#include "../base/fsdir.h"
#include "../base/shell_line.h"
#include "tls_priv.h"

const char *tls_reason(void)
{
	const char *text = ERR_reason_error_string(ERR_peek_error());

	ERR_clear_error();
	return text != NULL ? text : "unknown error";
}

/* ---- files ---- */

static int report_file_error(const char *path, int code, struct rfs_err *err)
{
	return rfs_err_set(err, code, "%s: %s", path, rfs_strerror(code));
}

/* Whether this process is root, and `uid` owns the directory of `path`. On a host that `raftctl
 * init` has set up, root's mount uses the key of the user who runs the node. */
static bool root_shares_key(const char *path, uid_t uid)
{
	char parent[PATH_MAX];
	struct stat st;

	return geteuid() == 0 && fsdir_parent(path, parent) == 0 && stat(parent, &st) == 0 &&
	       st.st_uid == uid;
}

/* Check who can read a key file, by PostgreSQL's rule: the file belongs to the user of this
 * process, and only that user can access it; or it belongs to root, and its group may read it. */
static int check_secret(const char *path, const struct stat *st, struct rfs_err *err)
{
	mode_t allowed = st->st_uid == 0 ? 0740 : 0700;

	if (st->st_uid != 0 && st->st_uid != geteuid() && !root_shares_key(path, st->st_uid))
		return rfs_err_set(err, -EACCES,
		                   "%s: the key file belongs to another user (uid %u): change its "
		                   "owner with chown",
		                   path, (unsigned)st->st_uid);
	if ((st->st_mode & 0777 & ~allowed) == 0)
		return 0;
	(void)rfs_err_set(err, -EACCES,
	                  "%s: other users can access the key file, which has the mode "
	                  "%04o. To change that",
	                  path, (unsigned)(st->st_mode & 07777));
	rfs_err_add_remedy(err, SHELL_LINE("chmod", "600", shell_path(path).text).text);
	return -EACCES;
}

static int check_file(const char *path, int fd, bool secret, struct rfs_err *err)
{
	struct stat st;

	if (fstat(fd, &st) != 0)
		return report_file_error(path, -errno, err);
	if (!S_ISREG(st.st_mode))
		return rfs_err_set(err, -EINVAL, "%s: not a regular file", path);
	if (st.st_size > (off_t)TLS_FILE_BYTES_MAX)
		return rfs_err_set(err, -EFBIG,
		                   "%s: the file is larger than %u bytes, so it cannot be a "
		                   "certificate or a key",
		                   path, TLS_FILE_BYTES_MAX);
	return secret ? check_secret(path, &st, err) : 0;
}

BIO *tls_read_file(const char *path, bool secret, struct rfs_err *err)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

	if (fd < 0) {
		(void)report_file_error(path, -errno, err);
	} else if (check_file(path, fd, secret, err) == 0) {
		FILE *f = fdopen(fd, "r");

		rfs_check(f != NULL);
		(void)setvbuf(f, NULL, _IONBF, 0); /* leave no copy of a key in memory */
		return BIO_new_fp(f, BIO_CLOSE);
	}
	if (fd >= 0)
		(void)close(fd);
	return NULL;
}

X509 *tls_read_cert(const char *path, struct rfs_err *err)
{
	BIO *b = tls_read_file(path, false, err);
	X509 *cert;

	if (b == NULL)
		return NULL;
	cert = PEM_read_bio_X509(b, NULL, NULL, NULL);
	if (cert == NULL)
		(void)rfs_err_set(err, -EINVAL,
		                  "%s: the file contains no certificate in PEM format: %s", path,
		                  tls_reason());
	BIO_free(b);
	return cert;
}

/* Called by OpenSSL for an encrypted key. Reject the key: a daemon cannot ask for a password. */
static int on_password(char *, int, int, void *ctx)
{
	*(bool *)ctx = true;
	return -1;
}

/* Read a key in the format that raftfs writes. For another format, rewind `b` and return NULL.
 * OpenSSL takes twice as long for a key whose format it has to find. */
static EVP_PKEY *read_own_format(BIO *b)
{
	EVP_PKEY *key = NULL;
	OSSL_DECODER_CTX *decoder = OSSL_DECODER_CTX_new_for_pkey(
	        &key, "PEM", "PrivateKeyInfo", "EC", EVP_PKEY_KEYPAIR, NULL, NULL);

	if (decoder == NULL || OSSL_DECODER_from_bio(decoder, b) != 1)
		(void)BIO_reset(b);
	OSSL_DECODER_CTX_free(decoder);
	ERR_clear_error();
	return key;
}

EVP_PKEY *tls_read_key(const char *path, struct rfs_err *err)
{
	BIO *b = tls_read_file(path, true, err);
	bool encrypted = false;
	EVP_PKEY *key;

	if (b == NULL)
		return NULL;
	key = read_own_format(b);
	if (key == NULL)
		key = PEM_read_bio_PrivateKey(b, NULL, on_password, &encrypted);
	if (key == NULL && encrypted)
		(void)rfs_err_set(err, -EINVAL,
		                  "%s: the key is encrypted; use a key without a password", path);
	else if (key == NULL)
		(void)rfs_err_set(err, -EINVAL, "%s: the file contains no key in PEM format: %s",
		                  path, tls_reason());
	ERR_clear_error();
	BIO_free(b);
	return key;
}

/* ---- certificates ---- */

int64_t tls_time_s(const ASN1_TIME *t)
{
	struct tm tm;

	return t != NULL && ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

static bool is_raftfs_uri(const GENERAL_NAME *name)
{
	const char *text;

	if (name->type != GEN_URI)
		return false;
	text = (const char *)ASN1_STRING_get0_data(name->d.uniformResourceIdentifier);
	return strncmp(text, "raftfs:", 7) == 0; /* OpenSSL ends each string with a NUL */
}

bool tls_cert_uri(X509 *cert, char *uri, size_t size)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
	int found = 0;

	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
		const ASN1_STRING *s;
		size_t n;

		if (!is_raftfs_uri(name))
			continue;
		s = name->d.uniformResourceIdentifier;
		n = (size_t)ASN1_STRING_length(s);
		/* Reject a URI that contains a NUL, because this program would read only the part
		 * before it. */
		if (n >= size || memchr(ASN1_STRING_get0_data(s), '\0', n) != NULL) {
			found = 2;
			break;
		}
		memcpy(uri, ASN1_STRING_get0_data(s), n);
		uri[n] = '\0';
		found++;
	}
	GENERAL_NAMES_free(names);
	ERR_clear_error();
	return found == 1;
}

int tls_cert_name(X509 *cert, struct cert_name *name, struct rfs_err *err)
{
	char uri[CERT_URI_MAX];

	if (!tls_cert_uri(cert, uri, sizeof(uri)))
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "the certificate must have exactly one raftfs:// name");
	if (cert_name_parse(name, uri, err) == 0)
		return 0;
	(void)rfs_err_prefix(err, "the certificate's name");
	err->code = RFS_EIDENTITY;
	return RFS_EIDENTITY;
}
