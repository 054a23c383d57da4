/* A transaction makes either all of its changes or none. So it is first executed as a *trial*, a dry run that is rolled
 * back, to find out whether all changes succeed. */
#ifndef RFS_STORE_OPS_TRIAL_H
#define RFS_STORE_OPS_TRIAL_H

#include "../../records/state.h"

/* Call `run` as a dry run, and return its result. `run` may put and delete files, but these changes cause no events,
 * and are undone afterwards. */
[[nodiscard]] int store_try(struct store *s, int (*run)(struct store *s, void *ctx), void *ctx);

#endif
