/* The workload of simulations with the setting `shares`. Two mounts rewrite a file in two steps under an exclusive
 * lock. A mount with the role reader reads it under a shared lock, and must see neither a change nor unfinished
 * work. */
#ifndef RFS_SIM_SHARERS_H
#define RFS_SIM_SHARERS_H

#include "host.h"

void sharers_start(struct sim *s);
void sharers_end(struct sim *s); /* call this when the simulator stops injecting faults */
void sharers_free(struct sim *s);

#endif
