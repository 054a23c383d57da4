/* The directory with the keys of a host whose certificate the cluster manages. `tls.managed` in
 * cluster.toml names it. A service from `raftctl cert create` has the same files.
 *
 *   host.key   the host's private key; never changes, and never leaves the host
 *   host.pem   its certificate, which the node, the mount and raftctl on this host all use
 *   ca.pem     the certificate of the authority
 *   ca.key     the authority's private key; only on hosts with a voter or a standby
 *   proof      shows that the node has had that key (voter_proof.h)
 *   date       a recent date of the node (roster/known_date.h), in seconds since 1970
 *   roster     a copy of the cluster's roster (roster.h)
 *   contacts   addresses of nodes, one in each line, which the roster may still lack; `raftctl move`
 *              writes the file, and a roster with new addresses deletes it
 *   rights     the groups and rules of the certificate (model/access_view.h), as a mount has last seen
 *              them. The cluster forgets them when it revokes the certificate.
 *
 * On a host with a node, only the node writes these files. On other hosts the mount does. Each file
 * but `date` is replaced atomically and synced. All functions block. Errors: -errno, RFS_ECORRUPT. */
#ifndef RFS_TLS_HOST_FILES_H
#define RFS_TLS_HOST_FILES_H

#include "context.h"
#include "../roster/roster.h"

#define HOST_KEY_FILE     "host.key"
#define HOST_CERT_FILE    "host.pem"
#define HOST_CA_FILE      "ca.pem"
#define HOST_CA_KEY_FILE  "ca.key"
#define HOST_ROSTER_FILE  "roster"
#define HOST_REVOKED_FILE "revoked" /* see net/revocation.h */

#define HOST_CONTACTS_FILE "contacts"
#define HOST_RIGHTS_FILE   "rights"
#define HOST_PROOF_FILE    "proof"
#define HOST_DATE_FILE     "date"

/* Create `dir` and all its files for the first host of a new cluster. Of `first`, the function
 * reads only name, node_id and address. Further errors: -EEXIST, -EINVAL (a name is not valid). */
[[nodiscard]] int host_files_create_cluster(const char *dir, const char *cluster,
                                            const struct roster_host *first, struct rfs_err *err);
/* Create `dir` and host.key. Returns 1, or 0 if the key exists already, or an error. */
[[nodiscard]] int host_files_create_key(const char *dir, struct rfs_err *err);

[[nodiscard]] int host_files_path(const char *dir, const char *file, char path[TLS_PATH_MAX],
                                  struct rfs_err *err);
/* Check that this process may replace the files: it runs as root or as the owner of `dir`. */
[[nodiscard]] int host_files_check_writable(const char *dir, struct rfs_err *err);
/* Replace a file by the text `pem`. Only the owner can read a new file or a key. Other files keep
 * their mode, and belong to the owner of `dir` even if root writes them. */
[[nodiscard]] int host_files_write(const char *dir, const char *file, const char *pem,
                                   struct rfs_err *err);

/* The id of the node that raftctl last found as the leader; 0: unknown. It is only a hint, so errors
 * are ignored. It is an extended attribute of `dir`, which needs no temporary file and no sync. */
uint64_t host_files_read_leader(const char *dir);
void host_files_write_leader(const char *dir, uint64_t id);

[[nodiscard]] int host_files_read_ca_key(const char *dir, char pem[ROSTER_PEM_BYTES],
                                         struct rfs_err *err);
void host_files_read_proof(const char *dir, char proof[ROSTER_PROOF_BYTES]); /* "": there is none */

/* A running node must not wait for this file, so it is not synced, and errors are ignored. 0: missing; -1: damaged. */
int64_t host_files_read_date(const char *dir);
void host_files_write_date(const char *dir, int64_t date_s);

/* The file only serves for advice, so errors are ignored. `out` must be empty, and may stay so. */
void host_files_read_rights(const char *dir, struct buf *out);
void host_files_write_rights(const char *dir, const void *p, size_t n);

/* The caller frees `r` with roster_free(). */
[[nodiscard]] int host_files_read_roster(const char *dir, struct roster *r, struct rfs_err *err);
/* Put the contents of the file roster into the empty buffer `out`. */
void host_files_encode_roster(const struct roster *r, struct buf *out);
/* Replace the files roster and ca.pem. */
[[nodiscard]] int host_files_write_roster(const char *dir, const struct roster *r,
                                          struct rfs_err *err);

#endif
