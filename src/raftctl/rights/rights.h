/* What the commands `access`, `group` and `whoami` know: the rules, the groups, and the certificates
 * that names on the command line stand for. */
#ifndef RFS_RAFTCTL_RIGHTS_RIGHTS_H
#define RFS_RAFTCTL_RIGHTS_RIGHTS_H

#include <jansson.h>
#include "../../roster/roster.h"
#include "../keys/own_rights.h"

struct rights {
	struct ctl *ctl;
	struct own_rights own;
	/* Certificates are identified by their keys. False: the cluster was set up by hand, and a
	 * certificate is the same subject as the group with its name. */
	bool has_roster;
	struct roster roster; /* empty unless the user is an admin or a node */
	json_t *warnings;     /* the texts that rights_warn() has printed */
};

/* Get the rights from the cluster, call `run`, and return its exit code. */
int rights_run(struct ctl *ctl, int (*run)(struct rights *r));
/* Make a change, and get the rights again. `what` begins the messages. Prints errors, and returns an
 * exit code. *changed: the rights were different before. */
int rights_change(struct rights *r, const struct fs_op *op, const char *what, bool *changed);

/* ---- subjects ---- */

struct subject {
	uint64_t id;
	char name[CERT_WORD_MAX + 1];
	enum cert_role role; /* of a certificate, if it is known; otherwise 0 */
	bool is_unknown;     /* no rule, member or token names this group */
};

/* Find the subject for "everyone", "group:NAME", "cert:NAME" or NAME. A group wins over a certificate
 * of the same name, because a host chooses its own name. Both print errors, and return an exit code. */
int rights_find_subject(struct rights *r, const char *who, struct subject *s);
/* Find the certificate for "cert:NAME" or NAME. */
int rights_find_cert(const struct rights *r, const char *who, struct subject *s);
/* The same for "group:NAME" or NAME. */
int rights_find_group(const struct rights *r, const char *who, struct subject *s);

/* The role of the certificate `id`; 0: unknown, or `id` is a group. */
enum cert_role rights_role_of(const struct rights *r, uint64_t id);
bool rights_token_names_group(const struct rights *r, const char *group); /* an unused one */
bool rights_has_members(const struct access_table *t, const char *group);
bool subject_is_everyone(uint64_t id);
/* A subject as the user must type it: "everyone", "web" or "cert:web1". */
struct subject_text {
	char text[CERT_WORD_MAX + 8];
};
struct subject_text subject_text(uint64_t id, struct fs_str name);

/* ---- levels ---- */

/* The rule that gives the subject `id` its highest level in `dir`. It may be a rule of a group or of
 * everyone. NULL: there is none. */
const struct access_rule *rights_best_rule(const struct access_table *t, uint64_t id,
                                           const struct access_dir *dir);
/* The level that a certificate with this role (0: unknown) has by `rule`, which may be NULL. */
enum access_level rights_level_for_role(const struct access_rule *rule, enum cert_role role);

/* ---- output ---- */

/* Print a warning on standard error, and keep it for rights_print_json(). */
void rights_warn(struct rights *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Print the object with the additional member "warnings", and free it. */
void rights_print_json(const struct rights *r, json_t *object);
/* Append a directory's path for people: with a slash in front, and escaped. */
void rights_put_path(struct buf *b, struct fs_str path);
void rights_json_set_path(json_t *object, const char *name, struct fs_str path);

/* ---- the subcommands of 'raftctl access'; each returns an exit code ---- */

/* access_change.c */
int access_run_grant(struct rights *r);
int access_run_revoke(struct rights *r);
int access_run_reset(struct rights *r);

/* access_show.c */
int access_run_list(struct rights *r);
int access_run_check(struct rights *r);

/* Get the rules that count in the directory `path`, and all rules below it. Appends them to `cells`
 * as a table, and returns them as a JSON array. */
json_t *access_list_rules(const struct access_table *t, const char *path, struct buf *cells);
/* Print a line such as "web may read /app". `why` follows it. */
void access_print_level(const struct subject *s, enum access_level level, const char *path,
                        const char *why);
/* The same as a JSON object. The path becomes its member `path_name`. */
json_t *access_level_json(const struct subject *s, enum access_level level, const char *path_name,
                          const char *path);

/* cmd_access.c: get an operand of the command. These print errors. */
int access_take_path(struct ctl *ctl, size_t operand, char path[FS_PATH_BYTES_MAX + 1]);
int access_take_level(const struct ctl *ctl, size_t operand, enum access_level *level);

#endif
