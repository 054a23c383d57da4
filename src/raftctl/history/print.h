/* Prints changes of files. Long output is written piece by piece, and stops when standard output has failed. */
#ifndef RFS_RAFTCTL_HISTORY_PRINT_H
#define RFS_RAFTCTL_HISTORY_PRINT_H

#include "../../history/history.h"
#include "../core/output.h"
#include "../core/terminal.h"

/* Write lines to standard output. With `escapes`, control characters except tabs become \xNN. Error:
 * -EPIPE, if the output has failed; main() reports why. */
[[nodiscard]] int ctl_print_lines(struct ctl *ctl, const struct buf *text, bool escapes);
/* Like ctl_print_lines() with escapes, for the text of a struct history_patch. Colours it as git does. */
[[nodiscard]] int ctl_print_patch(struct ctl *ctl, const struct terminal *t,
                                  const struct buf *patch);
enum tone ctl_tone_of_verb(enum history_verb verb);
/* Write `item` as the element at index `number` of a JSON array, and free it. The first item also opens the array, and
 * the caller prints the closing bracket. Returns -EPIPE if the output has failed. */
[[nodiscard]] int ctl_print_item(struct ctl *ctl, json_t *item, uint64_t number);
/* Returns a JSON object with the members "action", "key" and "type", and "old_key" for a rename. */
json_t *ctl_line_json(const struct history_line *line);
/* Print on standard error in which directories at, above or below `key` the history is off. Sets *is_off to whether it is
 * off for all of `key`. Returns an exit code. */
int ctl_warn_of_off_dirs(struct ctl *ctl, const char *key, bool *is_off);
/* Fail if `key` is the same symbolic link as at `point`, because the user must then mean its target. Returns an exit
 * code. */
[[nodiscard]] int ctl_refuse_unchanged_link(struct ctl *ctl, const char *key, uint64_t point);
/* Print on standard error that the history was off in `paths`, except for those in which it still is. */
void ctl_warn_of_former_off_paths(struct ctl *ctl, const struct text_list *paths);

#endif
