/* The table of rights (model/access.h) as far as the certificate of raftctl may see it. */
#ifndef RFS_RAFTCTL_KEYS_OWN_RIGHTS_H
#define RFS_RAFTCTL_KEYS_OWN_RIGHTS_H

#include "../../model/access_view.h"
#include "../core/ctl.h"

struct own_rights {
	struct access_table *table; /* complete only for admins and nodes */
	struct access_view *view;   /* NULL: rules do not limit the certificate */
	uint64_t id;                /* of the certificate; 0: there is none */
};

/* Get the present rights. A cluster whose version has no rights lets everyone write everywhere.
 * Errors: those of ctl_wait(), and RFS_EPROTO; then `r` is all zero. */
int own_rights_get(struct ctl *ctl, struct own_rights *r);
void own_rights_free(struct own_rights *r);

#endif
