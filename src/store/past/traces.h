/* Finds the records that may have the values of a key, and removes these values from the images. Both
 * functions append a cursor to s->out, and return 1 at the end, 0 before it, or a negative outcome. */
#ifndef RFS_STORE_PAST_TRACES_H
#define RFS_STORE_PAST_TRACES_H

#include "../records/state.h"

int store_past_trace(struct store *s, const struct fs_op *op);  /* FS_OP_PAST_TRACE */
int store_past_forget(struct store *s, const struct fs_op *op); /* FS_OP_PAST_FORGET */

/* Whether op->forget.numbers is a valid list. */
bool store_numbers_are_valid(const struct fs_op *op);

#endif
