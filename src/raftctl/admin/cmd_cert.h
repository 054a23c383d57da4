/* The shared header of 'raftctl cert'. cmd_cert.c parses the command, and calls the subcommands that have a file of
 * their own. An int result is an exit code. */
#ifndef RFS_RAFTCTL_ADMIN_CMD_CERT_H
#define RFS_RAFTCTL_ADMIN_CMD_CERT_H

#include "../../roster/roster.h"
#include "../core/ctl.h"

/* The name of the cluster file that `cert create` writes next to the new certificate. */
#define CERT_CLUSTER_FILE "cluster.toml"

/* ---- cert_create.c and cert_renew.c ---- */

/* `days` is the lifetime of the certificate. It applies only to a cluster that was set up by hand. In a cluster set up
 * by `raftctl init`, the cluster chooses the lifetime. */
[[nodiscard]] int cert_create_run(struct ctl *ctl, const char *name, int days);
[[nodiscard]] int cert_renew_run(struct ctl *ctl, const char *dir, int days);

/* ---- cert_list.c and cert_revoke.c; the caller must have called ctl_open() ---- */

[[nodiscard]] int cert_list_run(struct ctl *ctl);
[[nodiscard]] int cert_revoke_run(struct ctl *ctl, const char *name);

/* ---- cert_common.c ---- */

/* Find the directory with the key of the certificate authority: --authority, or else the directory of the
 * cluster's ca.pem. */
[[nodiscard]] int cert_find_authority(const struct ctl *ctl, const struct config *cfg,
                                      char dir[CONFIG_PATH_MAX]);

[[nodiscard]] int cert_report_error(const struct ctl *ctl, const struct rfs_err *err);
/* Refuse --days and --authority, which apply only to clusters that are set up by hand. */
[[nodiscard]] int cert_check_managed_options(const struct ctl *ctl);
/* Send an operation to the cluster, wait for its result, and print the error if it fails. Unless `out` is NULL, the
 * reply's data is appended to it. */
[[nodiscard]] int cert_call(struct ctl *ctl, const struct fs_op *op, struct buf *out);
/* Fetch the cluster's access rules and groups. *rights stays NULL if the cluster's protocol version does not support
 * them. */
[[nodiscard]] int cert_get_rights(struct ctl *ctl, struct access_table **rights);

/* Warn of the certificates that a replaced certificate authority has signed. The cluster replaces its authority if a
 * removed host may know the key. */
void cert_warn_of_old(const struct ctl *ctl, const struct roster *r);

#endif
