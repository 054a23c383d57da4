/* Destroys the values of a key in the state machine, with the operations PAST_TRACE, PAST_DRAIN,
 * PAST_FORGET and SCRUB (docs/internals/past.md, "Destroying"). Nothing here does I/O. All steps may be
 * repeated after a failure. The functions return 0, or the error of an operation. */
#ifndef RFS_RAFTCTL_PAST_FORGET_H
#define RFS_RAFTCTL_PAST_FORGET_H

#include "forget_state.h"

int forget_find(struct forget *f); /* only reads */
int forget_destroy(struct forget *f);
void forget_free(struct forget *f);

#endif
