/* Reads and writes the keys, the certificates and the roster that a host keeps on its disk. */
#include "host_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/crc.h"
#include "../base/files.h"
#include "../base/fsdir.h"
#include "../base/text.h"
#include "authority.h"
#include "policy.h"
#include "tls_priv.h"

#define CRC_BYTES    4u /* the file `roster` ends with the CRC32C of the bytes before */
#define DATE_DIGITS  11
#define LEADER_XATTR "user.raftfs.leader"

int host_files_path(const char *dir, const char *file, char path[TLS_PATH_MAX], struct rfs_err *err)
{
	if (snprintf(path, TLS_PATH_MAX, "%s/%s", dir, file) < TLS_PATH_MAX)
		return 0;
	return rfs_err_set(err, -ENAMETOOLONG, "%s: the path is too long", dir);
}

int host_files_check_writable(const char *dir, struct rfs_err *err)
{
	struct stat st;

	if (stat(dir, &st) != 0 || faccessat(AT_FDCWD, dir, W_OK, AT_EACCESS) != 0)
		return rfs_err_set(err, -errno, "cannot write in %s: %s", dir,
		                   rfs_strerror(-errno));
	if (geteuid() != 0 && geteuid() != st.st_uid)
		return rfs_err_set(err, -EACCES,
		                   "only root and the owner of %s may replace its files", dir);
	return 0;
}

/* Give the new file `fd` the owner of `dir`, so that root does not lock that user out. It keeps the
 * group and the mode of the file `path` that it replaces, if that belongs to the same user. */
static int keep_owner(int fd, const char *dir, const char *path, struct rfs_err *err)
{
	struct stat st, old;

	if (stat(dir, &st) != 0 ||
	    (geteuid() == 0 && st.st_uid != 0 && fchown(fd, st.st_uid, st.st_gid) != 0))
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	if (lstat(path, &old) == 0 && S_ISREG(old.st_mode) && old.st_uid == st.st_uid &&
	    fchown(fd, (uid_t)-1, old.st_gid) == 0)
		(void)fchmod(fd, old.st_mode & 0644);
	return 0;
}

static int replace_file(const char *dir, const char *file, const void *p, size_t n,
                        struct rfs_err *err)
{
	char path[TLS_PATH_MAX], temporary[PATH_MAX];
	bool is_key = strcmp(file, HOST_KEY_FILE) == 0 || strcmp(file, HOST_CA_KEY_FILE) == 0;
	FILE *f;

	if (host_files_path(dir, file, path, err) != 0 ||
	    (f = fsdir_new_file(path, temporary, err)) == NULL)
		return err->code;
	(void)fwrite(p, 1, n, f);
	return fsdir_finish_file(f, temporary, path,
	                         is_key ? 0 : keep_owner(fileno(f), dir, path, err), err);
}

int host_files_write(const char *dir, const char *file, const char *pem, struct rfs_err *err)
{
	return replace_file(dir, file, pem, strlen(pem), err);
}

/* ---- the proof and the date ---- */

static void read_text(const char *dir, const char *file, char *text, size_t size)
{
	char path[TLS_PATH_MAX];

	text[0] = '\0';
	if (host_files_path(dir, file, path, NULL) == 0)
		(void)files_read_start(path, text, size);
}

void host_files_read_proof(const char *dir, char proof[ROSTER_PROOF_BYTES])
{
	read_text(dir, HOST_PROOF_FILE, proof, ROSTER_PROOF_BYTES);
	proof[strspn(proof, "0123456789abcdefABCDEF")] = '\0';
}

int64_t host_files_read_date(const char *dir)
{
	char path[TLS_PATH_MAX], text[DATE_DIGITS + 2];

	if (host_files_path(dir, HOST_DATE_FILE, path, NULL) != 0 || access(path, F_OK) != 0)
		return 0;
	read_text(dir, HOST_DATE_FILE, text, sizeof(text));
	return strspn(text, "0123456789") == DATE_DIGITS ? strtoll(text, NULL, 10) : -1;
}

/* The text has a fixed length, so one write replaces it. */
void host_files_write_date(const char *dir, int64_t date_s)
{
	char path[TLS_PATH_MAX];
	int fd;

	if (host_files_path(dir, HOST_DATE_FILE, path, NULL) != 0)
		return;
	fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return;
	(void)dprintf(fd, "%0*lld\n", DATE_DIGITS, (long long)date_s);
	(void)close(fd);
}

/* ---- the rights ---- */

void host_files_read_rights(const char *dir, struct buf *out)
{
	char path[TLS_PATH_MAX];
	struct rfs_err ignored = {0};
	BIO *file;

	if (host_files_path(dir, HOST_RIGHTS_FILE, path, &ignored) != 0 ||
	    (file = tls_read_file(path, false, &ignored)) == NULL)
		return;
	(void)BIO_read_ex(file, buf_reserve(out, TLS_FILE_BYTES_MAX), TLS_FILE_BYTES_MAX, &out->len);
	BIO_free(file);
}

void host_files_write_rights(const char *dir, const void *p, size_t n)
{
	struct rfs_err ignored = {0};
	SCOPED(buf_free) struct buf old = {0};

	host_files_read_rights(dir, &old);
	if ((old.len != n || (n > 0 && memcmp(old.data, p, n) != 0)) &&
	    host_files_check_writable(dir, &ignored) == 0)
		(void)replace_file(dir, HOST_RIGHTS_FILE, p, n, &ignored);
}

/* ---- the roster ---- */

int host_files_read_roster(const char *dir, struct roster *r, struct rfs_err *err)
{
	char path[TLS_PATH_MAX];
	SCOPED(buf_free) struct buf b = {0};
	size_t n = 0;
	BIO *file;
	int rc;

	*r = (struct roster){0};
	if (host_files_path(dir, HOST_ROSTER_FILE, path, err) != 0 ||
	    (file = tls_read_file(path, false, err)) == NULL)
		return err->code;
	(void)BIO_read_ex(file, buf_reserve(&b, TLS_FILE_BYTES_MAX), TLS_FILE_BYTES_MAX, &n);
	BIO_free(file);
	if (n > CRC_BYTES && get_le32(b.data + n - CRC_BYTES) == crc32c(0, b.data, n - CRC_BYTES))
		rc = roster_decode(r, b.data, n - CRC_BYTES, err);
	else
		rc = rfs_err_set(err, RFS_ECORRUPT,
		                 "this list of the cluster's hosts is damaged. Copy it from "
		                 "another host that runs a node");
	return rc == 0 ? 0 : rfs_err_prefix(err, "%s", path);
}

void host_files_encode_roster(const struct roster *r, struct buf *out)
{
	roster_encode(r, out);
	buf_put_u32(out, crc32c(0, out->data, out->len));
}

int host_files_write_roster(const char *dir, const struct roster *r, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf b = {0};
	int rc = host_files_write(dir, HOST_CA_FILE, r->authority, err);

	host_files_encode_roster(r, &b);
	if (rc != 0)
		return rc;
	return replace_file(dir, HOST_ROSTER_FILE, b.data, b.len, err);
}

/* ---- the last leader ---- */

uint64_t host_files_read_leader(const char *dir)
{
	char text[24] = "";
	uint64_t id;

	(void)getxattr(dir, LEADER_XATTR, text, sizeof(text) - 1);
	return text_to_number(text, &id) ? id : 0;
}

void host_files_write_leader(const char *dir, uint64_t id)
{
	char text[24];
	const int n = snprintf(text, sizeof(text), "%" PRIu64, id);

	(void)setxattr(dir, LEADER_XATTR, text, (size_t)n, 0);
}

/* ---- keys ---- */

EVP_PKEY *tls_read_host_key(const char *dir, const char *file, struct rfs_err *err)
{
	char path[TLS_PATH_MAX];

	return host_files_path(dir, file, path, err) == 0 ? tls_read_key(path, err) : NULL;
}

int host_files_read_ca_key(const char *dir, char pem[ROSTER_PEM_BYTES], struct rfs_err *err)
{
	EVP_PKEY *key = tls_read_host_key(dir, HOST_CA_KEY_FILE, err);
	int rc = key != NULL ? 0 : err->code;

	(void)tls_key_to_pem(key, pem);
	EVP_PKEY_free(key);
	return rc;
}

int host_files_create_key(const char *dir, struct rfs_err *err)
{
	char path[TLS_PATH_MAX], pem[ROSTER_PEM_BYTES], key[ROSTER_KEY_BYTES];

	if (host_files_path(dir, HOST_PROOF_FILE, path, NULL) == 0)
		(void)unlink(path); /* it is from an earlier membership */
	if (host_files_path(dir, HOST_KEY_FILE, path, err) != 0 || fsdir_make(dir, err) != 0)
		return err->code;
	if (access(path, F_OK) == 0)
		return 0;
	if (authority_create_key(pem, key, err) != 0 ||
	    host_files_write(dir, HOST_KEY_FILE, pem, err) != 0)
		return err->code;
	return 1;
}

/* ---- a new cluster ---- */

static int write_first_files(const char *dir, const char *cluster, struct roster_host *host,
                             struct rfs_err *err)
{
	struct roster r = {.generation = clock_real_ns(),
	                   .last_node_id = host->node_id,
	                   .hosts = host,
	                   .n_hosts = 1};
	char cert[ROSTER_PEM_BYTES];
	struct authority a;

	if (authority_create(&a, cluster, time(NULL), err) != 0 ||
	    authority_sign(&a, cluster, time(NULL), host, cert, err) != 0 ||
	    host_files_write(dir, HOST_CA_KEY_FILE, a.key, err) != 0 ||
	    host_files_write(dir, HOST_CERT_FILE, cert, err) != 0)
		return err->code;
	memcpy(r.authority, a.cert, sizeof(r.authority));
	return host_files_write_roster(dir, &r, err);
}

int host_files_create_cluster(const char *dir, const char *cluster, const struct roster_host *first,
                              struct rfs_err *err)
{
	struct roster_host host = {.role = CERT_NODE, .node_id = first->node_id, .has_voted = true};
	char path[TLS_PATH_MAX];
	EVP_PKEY *key;

	if (cert_word_check(cluster, "cluster name", err) != 0 ||
	    cert_word_check(first->name, "name for a host", err) != 0 ||
	    host_files_path(dir, HOST_ROSTER_FILE, path, err) != 0)
		return err->code;
	if (access(path, F_OK) == 0)
		return rfs_err_set(err, -EEXIST, "%s already has the keys of a cluster", dir);
	if (tls_policy_try_handshake(err) != 0 || host_files_create_key(dir, err) < 0 ||
	    (key = tls_read_host_key(dir, HOST_KEY_FILE, err)) == NULL)
		return err->code;
	tls_public_key_to_text(key, host.key);
	EVP_PKEY_free(key);
	memcpy(host.name, first->name, sizeof(host.name));
	memcpy(host.address, first->address, sizeof(host.address));
	return write_first_files(dir, cluster, &host, err);
}
