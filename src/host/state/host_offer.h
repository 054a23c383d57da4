/* Builds the command that raftctl prints below an error message, as a suggestion of what to run next on this host. */
#ifndef RFS_HOST_STATE_HOST_OFFER_H
#define RFS_HOST_STATE_HOST_OFFER_H

#include "../../base/shell_line.h"
#include "leave_plan.h"

/* Append the option --data-dir to `command`, unless the host uses the default data directory. */
void host_add_data_dir(struct shell_line *command, const struct host *h);
/* Report the explanation `fmt`, and below it a command that the user can paste. The user may paste both lines, so `fmt`
 * must begin with a fixed word that is not a command, and is escaped as by failure_offer(). */
void host_suggest(const struct host *h, const char *command, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Store `command` as the next step that the caller shows below the error `err`. Returns err->code. */
int host_offer(const struct host *h, struct shell_line command, const struct rfs_err *err);
/* Like host_offer(), but suggest `raftctl leave OPTION` for the host `leaving`. `option` may be NULL. The suggestion
 * begins with a shell comment that says whether `raftctl leave` would delete or rename that host's data. */
int host_offer_leave(const struct host *h, const struct host *leaving, const char *option,
                     const struct rfs_err *err);

/* Inspect the host's data directory for the facts that decide what `raftctl leave` does with the data. `is_clone` says
 * whether that command has --clone. */
struct leave_facts host_get_leave_facts(const struct host *h, bool is_clone);
/* Whether the node directory may hold changes that no other node has. See leave_facts.may_have_only_copy. */
bool host_may_have_only_copy(const char *node_dir);

#endif
