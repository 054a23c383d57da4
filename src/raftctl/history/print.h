/* Writes long output piece by piece, and notices when standard output has failed. */
#ifndef RFS_RAFTCTL_HISTORY_PRINT_H
#define RFS_RAFTCTL_HISTORY_PRINT_H

#include "../core/output.h"

/* Write lines to standard output. With `escapes`, control characters except tabs become \xNN. Error:
 * -EPIPE, if the output has failed; main() reports why. */
int ctl_print_lines(struct ctl *ctl, const struct buf *text, bool escapes);
/* Write `item` as the element at index `number` of a JSON array, and free it. The first item also opens the array, and
 * the caller prints the closing bracket. Returns -EPIPE if the output has failed. */
int ctl_print_item(struct ctl *ctl, json_t *item, uint64_t number);

#endif
