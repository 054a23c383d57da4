/* If a removed host may know the key of the certificate authority, the cluster replaces the authority. */
#ifndef RFS_RAFTCTL_ADMIN_CERT_REMOVAL_H
#define RFS_RAFTCTL_ADMIN_CERT_REMOVAL_H

#include "../../roster/roster.h"
#include "../core/ctl.h"

/* Print a warning that lists the certificates which were signed by a certificate authority that the cluster has since
 * replaced. */
void cert_warn_of_old(const struct ctl *ctl, const struct roster *r);

#endif
