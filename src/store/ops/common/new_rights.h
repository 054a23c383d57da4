/* Checks and installs a new table of access rules. Each operation that changes the table ends with these steps. */
#ifndef RFS_STORE_OPS_NEW_RIGHTS_H
#define RFS_STORE_OPS_NEW_RIGHTS_H

#include "../../../model/access.h"
#include "../../records/state.h"

/* Check the size of a planned table of access rules. Returns -EUSERS if it has too many directories with rules, or too
 * many bytes. Sorts the lists in `draft`. */
[[nodiscard]] int store_rights_check_limits(struct access_table *draft);
/* Replace the table of access rules by an encoded one, and report the change to opts.on_change and the watch
 * backlog. */
void store_rights_install(struct store *s, const struct buf *encoded);

#endif
