/* A transaction makes all its changes or none, so it tries them first. */
#ifndef RFS_STORE_OPS_TRIAL_H
#define RFS_STORE_OPS_TRIAL_H

#include "../records/state.h"

/* Call `run` as a trial: it may put and delete files, but this causes no events and is undone. */
int store_try(struct store *s, int (*run)(struct store *s, void *ctx), void *ctx);

#endif
