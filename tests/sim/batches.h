/* The workload of simulations with the setting `batches`. A *batch* is one run of a program such as `flock FILE COMMAND`.
 * It locks a file or a directory, and changes other files: itself, or in a child. It ignores errors, and may convert its
 * lock. Meanwhile its host is cut off, or an administrator breaks the lock. Other batches of that host have another lock,
 * or none.
 *
 *   batches.c        runs the mounts, and injects their faults
 *   batch_run.h      chooses and executes the system calls of one batch
 *   batches_model.h  checks that a lost lock fences its holder, and no other program */
#ifndef RFS_SIM_BATCHES_H
#define RFS_SIM_BATCHES_H

#include "loads.h"

extern const struct load_kind batches_load;

#endif
