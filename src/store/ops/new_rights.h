/* The last steps of each change of the table of rights. */
#ifndef RFS_STORE_OPS_NEW_RIGHTS_H
#define RFS_STORE_OPS_NEW_RIGHTS_H

#include "../../model/access.h"
#include "../records/state.h"

/* -EUSERS if the draft exceeds a limit. This sorts its lists. */
int store_rights_check_limits(struct access_table *draft);
/* Replace the table by an encoded one, and report that. */
void store_rights_install(struct store *s, const struct buf *encoded);

#endif
