/* Shows the risks of a plan (plan/plan.h) on the terminal, and asks for confirmation. A script gets the same warnings,
 * on standard error and in the JSON, and needs --yes or --force to continue. */
#ifndef RFS_RAFTCTL_HISTORY_REVIEW_H
#define RFS_RAFTCTL_HISTORY_REVIEW_H

#include "../../plan/plan.h"
#include "../core/output.h"

/* Returns the user of the running command. `progress` is borrowed, and may be NULL. */
struct plan_user ctl_plan_user(struct ctl *ctl, struct progress *progress);
/* Whether the command has --yes, --force or --dry-run. */
bool ctl_is_decided(const struct ctl *ctl);
/* Call this before a command replaces the top directory, which needs --force. Returns an exit code. */
[[nodiscard]] int ctl_check_replacing_top(const struct ctl *ctl);
/* Add the arrays "lost", "locked" and "warnings" to the command's JSON output `o`. */
void ctl_put_risks(json_t *o, const struct plan *plan);
/* Returns an array with an object {member: text} for each text of `list`. */
json_t *ctl_list_json(const char *member, const struct text_list *list);

#endif
