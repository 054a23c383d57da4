/* Sends administrative requests to the cluster, such as adding a member or revoking a certificate, and prints the answers. */
#ifndef RFS_RAFTCTL_ADMIN_ADMIN_H
#define RFS_RAFTCTL_ADMIN_ADMIN_H

#include "../../cluster/admin.h"
#include "../core/ctl.h"

/* Send a request to `node`, or to the leader if `node` is NULL. Wait for the reply and print it. Returns an exit
 * code. */
[[nodiscard]] int ctl_admin(struct ctl *ctl, const struct config_node *node,
                            const struct wire_admin *what);

/* Like cluster_admin_roster(), but prints its failure, and returns an exit code. */
[[nodiscard]] int ctl_admin_roster(struct ctl *ctl, const struct wire_admin *what,
                                   struct roster *r);
/* Revoke a token or the certificate of a host, and print the outcome. Returns an exit code. */
[[nodiscard]] int ctl_revoke(struct ctl *ctl, enum wire_admin_kind kind, const char *name);

/* Append an access rule to `list`, a text for the user such as "read in /web, write in /spool". */
void ctl_list_rule(struct buf *list, const struct access_rule *rule);
/* Call this before a command deletes the access rules of `subject`, which is a certificate or a group. If `t` has such
 * rules, print a warning and call ctl_confirm(). The warning begins with `action` and `name`, as in "revoking web1". */
[[nodiscard]] int ctl_confirm_lost_rules(struct ctl *ctl, const struct access_table *t,
                                         uint64_t subject, const char *action, const char *name);

#endif
