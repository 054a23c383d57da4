/* Creates a certificate authority for a cluster, and issues certificates. The authority consists of
 * two files in a directory. All keys are EC P-256. Existing files are never overwritten, and only
 * the owner can read a key file. */
#ifndef RFS_TLS_ISSUE_H
#define RFS_TLS_ISSUE_H

#include <stdint.h>
#include "../roster/roster.h"
#include "context.h"

#define ISSUE_CA_DAYS   3653 /* ten years */
#define ISSUE_CERT_DAYS 730

/* Create ca.pem and ca.key for `cluster` in `dir`, which is created if needed. Errors: -EEXIST,
 * -EINVAL (not a valid cluster name), -errno. */
[[nodiscard]] int issue_ca(const char *dir, const char *cluster, struct rfs_err *err);

/* Issue a certificate: create NAME.pem and NAME.key in `dir`, for example "node-1" or
 * "client-alice". The function sets who->cluster, and the paths in `made`. The certificate is valid
 * from one hour ago, in case clocks differ, until `days` days from now. If `days` is negative, it
 * has already expired, for tests.
 * Errors: -EEXIST, -ENOENT (no authority in `dir`), -EINVAL (not a valid name), -errno. */
[[nodiscard]] int issue_cert(const char *dir, struct cert_name *who, int days,
                             struct tls_files *made, struct rfs_err *err);

/* Like issue_cert(), for a private key that the caller keeps. `pem` returns the certificate. A copy
 * stays in `dir` to mark the name as used, and `copy` returns its path. -EEXIST: `dir` has a
 * certificate with this name, of any role. */
[[nodiscard]] int issue_for_key(const char *dir, struct cert_name *who, int days,
                                const char *key_pem, char pem[ROSTER_PEM_BYTES],
                                char copy[TLS_PATH_MAX], struct rfs_err *err);
/* Check that the file `trusted` contains the authority in `dir`. Error: -EINVAL, -errno. */
[[nodiscard]] int issue_check_trusted(const char *dir, const char *trusted, struct rfs_err *err);
/* Issue a certificate with the name and the key of the one in `file`, which may have expired.
 * -EINVAL: the authority in `dir` has not signed that one. */
[[nodiscard]] int issue_again(const char *dir, const char *file, int days,
                              char pem[ROSTER_PEM_BYTES], struct rfs_err *err);

/* Properties of the first certificate in a file. */
struct issue_facts {
	char subject[256], issuer[256], serial[64];
	bool is_ca;
	bool named; /* `name` is valid */
	struct cert_name name;
	int64_t begins_s, ends_s; /* seconds since the epoch */
};
[[nodiscard]] int issue_show(const char *file, struct issue_facts *facts, struct rfs_err *err);

#endif
