/* The load of the runs with `holds`. Some hosts take one lock as `raftctl lock run` does (src/client/holder.h).
 * None of them may lose the lock before its own clock has reached its deadline. */
#ifndef RFS_SIM_HOLDERS_H
#define RFS_SIM_HOLDERS_H

#include "host.h"

void holders_start(struct sim *s);
void holders_check(struct sim *s); /* after each new state of sim.newest */
void holders_end(struct sim *s);   /* when the faults end */
void holders_free(struct sim *s);

#endif
