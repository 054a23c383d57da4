/* Commands that the user is told to type on this host. */
#ifndef RFS_RAFTCTL_HOST_HOST_OFFER_H
#define RFS_RAFTCTL_HOST_HOST_OFFER_H

#include "../../core/offer.h"
#include "leave_plan.h"

/* Add --data-dir, unless the host uses the default directory. */
void host_add_data_dir(struct shell_line *command, const struct host *h);
/* Let the running command print `command` below its error, which is `err`. Returns err->code. */
int host_offer(const struct host *h, struct shell_line command, const struct rfs_err *err);
/* Like host_offer(), for `raftctl leave OPTION` on the host `leaving`. `option` may be NULL. A line before the command
 * says what happens to the data. */
int host_offer_leave(const struct host *h, const struct host *leaving, const char *option,
                     const struct rfs_err *err);

/* Examine the host's directory, for a leave with or without --clone. */
struct leave_facts host_get_leave_facts(const struct host *h, bool is_clone);
/* See leave_facts.may_have_only_copy. */
bool host_may_have_only_copy(const char *node_dir);

#endif
