/* What the removal of a node means for certificates. The node's host can no longer connect. If that host may know the
 * key of the certificate authority, the cluster also replaces the authority. */
#ifndef RFS_RAFTCTL_ADMIN_CERT_REMOVAL_H
#define RFS_RAFTCTL_ADMIN_CERT_REMOVAL_H

#include "../../roster/roster.h"
#include "../core/ctl.h"

/* Print a warning that names the certificates which an old authority has signed. */
void cert_warn_of_old(const struct ctl *ctl, const struct roster *r);
/* Call this before node `id` is removed, because afterwards this host may be unable to ask. Gets the
 * roster, and raises r->generation if the removal will replace the certificate authority. `r` is empty if
 * the leader does not answer soon. Free it with roster_free(). */
void cert_foresee_removal(struct ctl *ctl, raft_id id, struct roster *r);
/* Warn that removing node `id` also locks out its host, and may make unused tokens invalid. Ask as
 * ctl_confirm() does. */
int cert_confirm_removal(struct ctl *ctl, const struct roster *r, raft_id id);

#endif
