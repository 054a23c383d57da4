/* The part of 'raftctl token' that other commands use. */
#ifndef RFS_RAFTCTL_ADMIN_CMD_TOKEN_H
#define RFS_RAFTCTL_ADMIN_CMD_TOKEN_H

#include "../../model/access.h"
#include "../../tls/token.h"
#include "../core/output.h"

#define CTL_JOIN_COMMAND_BYTES 1024

/* Create a token for a node, and write "raftctl join ADDRESS TOKEN" to `command`. Prints
 * only errors, and returns an exit code. */
[[nodiscard]] int ctl_create_join_command(const struct ctl *ctl, struct cluster *c,
                                          char command[CTL_JOIN_COMMAND_BYTES]);

/* Validate the values of all --group options, and join them with commas. Returns an exit code. */
[[nodiscard]] int ctl_get_groups(const struct ctl *ctl, char groups[ROSTER_GROUPS_BYTES]);
/* Warn that `groups` will have no effect because `role` is exempt from the access rules. Does nothing for other roles,
 * or if `groups` is empty. */
void ctl_warn_of_unlimited_role(const struct ctl *ctl, enum cert_role role, const char *groups);
/* A new certificate of a service, or of a host with groups, gets nothing from the rules for everyone. Refuse to create it
 * while the cluster cannot enforce that. Sets *has_grant to whether one of its `groups` has access to anything. Returns
 * an exit code. */
[[nodiscard]] int ctl_check_new_outsider(struct ctl *ctl, const char *groups, bool *has_grant);
/* Print the command that gives access to the first of `groups`, or else to the certificate `subject`. */
void ctl_offer_grant(const struct ctl *ctl, FILE *to, const char *subject, const char *groups,
                     enum cert_role role);
/* Append the names of the access groups that host `h` belongs to, separated by commas and followed by a NUL. `rights`
 * may be NULL. */
void ctl_put_groups(const struct access_table *rights, const struct roster_host *h,
                    struct buf *out);
/* Convert group names that are separated by commas to a JSON array. */
json_t *ctl_json_groups(const char *groups);

#endif
