/* The TLS settings of a program: its certificate, its key and the authorities that it trusts. They
 * are read from files and checked. Both ends must show a certificate. raftfs's own protocol uses only
 * TLS 1.3; etcd's API also accepts 1.2.
 *
 * All errors are RFS_ECONFIG, and the message names the file. Thread: the loop's thread. */
#ifndef RFS_TLS_CONTEXT_H
#define RFS_TLS_CONTEXT_H

#include <stdint.h>
#include "../roster/name.h"

#define TLS_PATH_MAX 4096

struct tls_context;

/* Paths of PEM files. */
struct tls_files {
	char ca[TLS_PATH_MAX];   /* certificates of trusted authorities */
	char cert[TLS_PATH_MAX]; /* this program's certificate, then any intermediate ones */
	char key[TLS_PATH_MAX];  /* its private key, which other users must not read */
};

struct tls_opts {
	struct tls_files files;
	char cluster[CERT_WORD_MAX + 1]; /* the certificate must be for this cluster; "": any */
	uint64_t node_id;                /* the certificate must be this node's; 0: anyone's */
	/* Also allow connections without TLS: accept them, and if a server does not use TLS,
	 * connect again without it. This gives no protection. It is meant for the time in which a
	 * running cluster is changed to TLS. */
	bool optional;
	/* Not "": the cluster manages this certificate (managed.h), and the directory has the
	 * roster. Then the certificate need not be valid now, because the cluster renews it. */
	char managed_dir[TLS_PATH_MAX];
	bool writes_files; /* this process updates the files in `managed_dir` */
};

/* Read the files and create the TLS settings. The certificate must be valid now, be issued by an
 * authority in `ca`, and belong to the key. */
[[nodiscard]] int tls_context_new(struct tls_context **out, const struct tls_opts *opts,
                                  struct rfs_err *err);
/* Read the files of certificates and keys again, and use them for new connections. On error, the
 * old ones stay in use. */
[[nodiscard]] int tls_context_reload(struct tls_context *t, struct rfs_err *err);
/* Free the TLS settings, which may be NULL. Existing connections continue to work. */
void tls_context_free(struct tls_context *t);

/* The name in this program's certificate. */
const struct cert_name *tls_context_name(const struct tls_context *t);
bool tls_context_is_optional(const struct tls_context *t);
/* Of this program's certificate and those of the authorities that it depends on, get the one that
 * expires first. Returns when, in seconds since 1970. `*file` is its path; `file` may be NULL. */
int64_t tls_context_expiry_s(const struct tls_context *t, const char **file);

#endif
