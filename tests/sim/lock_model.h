/* A model of Linux's locks on one file: a request waits exactly while another owner holds a conflicting lock.
 * Linux wakes the waiting requests in any order; the model demands that of their arrival.
 * An OFD lock is a lock of bytes with an owner of its own. */
#ifndef RFS_SIM_LOCK_MODEL_H
#define RFS_SIM_LOCK_MODEL_H

#include "sim.h"

#define LOCK_MODEL_BYTES 4u /* all ranges lie within these */

struct lock_model {
	struct model_lock *held, *waiting;
};

/* Run a command that sim.newest has just executed. Fail the run if the result or the locks differ. */
void lock_model_follow(struct sim *s, struct lock_model *m, const struct store_cmd *cmd,
                       const struct fs_result *res);
void lock_model_free(struct lock_model *m);

#endif
