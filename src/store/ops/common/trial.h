/* A transaction makes all its changes or none. So it first runs as a trial, which is undone, to see whether all of them
 * succeed. */
#ifndef RFS_STORE_OPS_TRIAL_H
#define RFS_STORE_OPS_TRIAL_H

#include "../../records/state.h"

/* Call `run` as a dry run, and return its result. `run` may put and delete files, but these changes cause no events,
 * and are undone afterwards. */
int store_try(struct store *s, int (*run)(struct store *s, void *ctx), void *ctx);

#endif
