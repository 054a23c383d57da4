/* What certificates and changes of the roster mean for the rights of directories (model/access.h). */
#ifndef RFS_ROSTER_CALLERS_H
#define RFS_ROSTER_CALLERS_H

#include "../model/access.h"
#include "roster.h"

/* `key`: the certificate's public key if the cluster has a roster, otherwise "". Certificates that
 * were made by hand are the same caller if they have the same NAME. */
struct fs_caller cert_caller(const struct cert_name *name, const char *key);

/* Append a list of struct access_change to `out`: a host that has just used a token joins the token's
 * groups, and a host that `next` does not list any more loses its groups and rules in `rights`. */
void roster_put_group_changes(const struct roster *old, const struct roster *next,
                              const struct access_table *rights, struct buf *out);

#endif
