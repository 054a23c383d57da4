/* Code that the commands `access`, `group` and `whoami` share: it fetches, changes and prints the cluster's access
 * rules and groups. subject.h resolves the names that are given on the command line. */
#ifndef RFS_RAFTCTL_RIGHTS_RIGHTS_H
#define RFS_RAFTCTL_RIGHTS_RIGHTS_H

#include <jansson.h>
#include "../../base/shell_line.h"
#include "../../roster/roster.h"
#include "../../cluster/own_rights.h"

struct rights {
	struct ctl *ctl;
	struct own_rights own;
	/* Whether the cluster has a roster, a list of the certificates that may connect. Rules then identify a
	 * certificate by its public key. Without a roster, they identify it by its name, so it has the same id as a
	 * group of that name. */
	bool has_roster;
	struct roster roster; /* empty unless the user is an admin or a node */
	json_t *warnings;     /* the texts that rights_warn() has printed */
};

/* Fetch the access rules and groups from the cluster, call `run`, and return its exit code. */
[[nodiscard]] int rights_run(struct ctl *ctl, int (*run)(struct rights *r));
/* Like rights_run(), for a change, which only an admin or a node may make. */
[[nodiscard]] int rights_run_change(struct ctl *ctl, int (*run)(struct rights *r));
/* Send the change `op`, and then reload the access rules and groups. Error messages begin with `what`. Sets *changed to
 * whether the operation changed anything. Prints errors, and returns an exit code. */
[[nodiscard]] int rights_change(struct rights *r, const struct fs_op *op, const char *what,
                                bool *changed);

/* ---- what access the rules give ---- */

/* Whether the rules for everyone apply to the certificate `id`, or to a member of the group `id`. They also apply to a
 * name that the table does not know. */
bool rights_everyone_includes(const struct access_table *t, uint64_t id);
/* Returns the rule that gives the group or certificate `id` its highest access level in `dir`, or NULL if no rule
 * applies. That may be a rule for one of its groups, or for everyone. */
const struct access_rule *rights_best_rule(const struct access_table *t, uint64_t id,
                                           const struct access_dir *dir);
/* Returns the access level that `rule` gives to a certificate with this role. Admins and nodes may always write, and
 * readers never. `rule` may be NULL, and `role` is 0 if it is unknown. */
enum access_level rights_level_for_role(const struct access_rule *rule, enum cert_role role);

/* ---- output ---- */

/* Print a warning on standard error, and keep it for rights_print_json(). */
void rights_warn(struct rights *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Like rights_warn(), but also print `command`, which the user can run next. */
void rights_offer(struct rights *r, struct shell_line command, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Print the object with the additional member "warnings", and free it. */
void rights_print_json(const struct rights *r, json_t *object);
/* Append a directory's path for display: with a slash in front, and with special characters escaped. */
void rights_put_path(struct buf *b, struct fs_str path);
void rights_json_set_path(json_t *object, const char *name, struct fs_str path);

#endif
