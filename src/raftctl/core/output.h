/* Formats the output of commands: tables, sizes, dates, JSON and base64. */
#ifndef RFS_RAFTCTL_CORE_OUTPUT_H
#define RFS_RAFTCTL_CORE_OUTPUT_H

#include <jansson.h>
#include "../../cluster/local/value.h"
#include "../../model/shown.h"
#include "../../status/fact.h"
#include "ctl.h"

/* Format `cells` as a table, and append it to `out`. Tabs separate the cells of a row, and a
 * newline ends each row. Each column becomes as wide as its widest cell. */
void ctl_put_table(struct buf *out, const char *cells);

/* Print `object` if the command has --json, and otherwise print `cells` as a table. Frees both. */
void ctl_print_table(const struct ctl *ctl, json_t *object, struct buf *cells);
/* Write a value on standard output. An error of standard output is not returned: main() reports it. */
[[nodiscard]] int ctl_print_value(struct ctl *ctl, const struct cluster_value *v,
                                  struct rfs_err *err);
/* Print `text` on standard output, and free it. */
void ctl_print_buf(struct buf *text);

/* Returns a fact_output that adds each status field to the JSON object `object`. The caller keeps ownership of
 * `object`. */
struct fact_output ctl_fact_output(json_t *object);
/* Describe the state of the file history as JSON, for `raftctl status` and `raftctl history`. */
json_t *ctl_history_json(const struct past_status *st);

/* Add bytes to a JSON object as the member `name`, or as `name`_base64 if they are not UTF-8. */
void ctl_json_set_bytes(json_t *object, const char *name, const void *p, size_t n);
/* Create a JSON object whose first member is `path` under the key `name`, followed by the members of `rest`. A path
 * that is not UTF-8 is encoded, and gets the key `name`_base64. Takes ownership of `rest`, and returns NULL if `rest`
 * is NULL. */
json_t *ctl_json_with_path(const char *name, const char *path, json_t *rest);
/* Like ctl_json_set_bytes(), but for a C string. An empty string becomes null. */
void ctl_json_set_text(json_t *object, const char *name, const char *text);
/* Add a number to a JSON object, unless it is 0. */
void ctl_json_set_nonzero(json_t *object, const char *name, uint64_t n);
/* Print a JSON value and a newline, and free the value. */
void ctl_json_print(json_t *value);

#endif
