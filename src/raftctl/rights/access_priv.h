/* What the files of the command 'raftctl access' share. Each access_run_*() executes a subcommand, and
 * returns an exit code. */
#ifndef RFS_RAFTCTL_RIGHTS_ACCESS_PRIV_H
#define RFS_RAFTCTL_RIGHTS_ACCESS_PRIV_H

#include "subject.h"

/* access_change.c */
[[nodiscard]] int access_run_grant(struct rights *r);
[[nodiscard]] int access_run_revoke(struct rights *r);
[[nodiscard]] int access_run_reset(struct rights *r);

/* access_show.c */
[[nodiscard]] int access_run_list(struct rights *r);
[[nodiscard]] int access_run_check(struct rights *r);

/* Get the rules that apply in the directory `path`, and all rules below it. Appends them to `cells` as a table, and
 * returns them as a JSON array. */
json_t *access_list_rules(const struct access_table *t, const char *path, struct buf *cells);
/* Print a line such as "web may read /app", with the text `why` at its end. */
void access_print_level(const struct subject *s, enum access_level level, const char *path,
                        const char *why);
/* Returns a JSON object which says that `s` has the access level `level` for `path`. `path_name` is the name of the
 * JSON field for `path`, such as "key" or "directory". */
json_t *access_level_json(const struct subject *s, enum access_level level, const char *path_name,
                          const char *path);

/* cmd_access.c: these parse an operand as a directory, or as "read" or "write". They print errors, and return an exit
 * code. */
[[nodiscard]] int access_take_path(struct ctl *ctl, size_t operand,
                                   char path[FS_PATH_BYTES_MAX + 1]);
[[nodiscard]] int access_take_level(const struct ctl *ctl, size_t operand,
                                    enum access_level *level);

#endif
