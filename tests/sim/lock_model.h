/* A model of Linux's locks on one file: a request waits exactly while another owner holds a conflicting
 * lock. Linux wakes the waiting requests in any order, but the model grants them in the order of their
 * arrival. The model treats an OFD lock as a byte-range lock with an owner of its own. */
#ifndef RFS_SIM_LOCK_MODEL_H
#define RFS_SIM_LOCK_MODEL_H

#include "sim.h"

#define LOCK_MODEL_BYTES 4u /* all locked ranges lie within this many bytes */

struct lock_model {
	uint64_t ino;
	struct model_lock *held, *waiting;
};

/* Apply to the model of Linux's locks a command that the reference store (sim.newest) has just executed. Fail the
 * simulation if the two differ in the result or in their locks. */
void lock_model_follow(struct sim *s, struct lock_model *m, const struct store_cmd *cmd,
                       const struct fs_result *res);
void lock_model_free(struct lock_model *m);

#endif
