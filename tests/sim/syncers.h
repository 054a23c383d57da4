/* Hosts that run the agent of `raftctl sync` (src/sync/), and a person who changes their directory.
 *
 *   syncers_service.h   a host's service, and the flaws of versions
 *   syncers_model.h     the versions that the directory has had, and the turns on the board
 *   syncers_machine.h   a host's disk and agent, and its crashes
 *   syncers_promises.h  how many hosts are damaged, and what people are shown
 *   syncers.c           the person, and the state that all hosts must reach */
#ifndef RFS_SIM_SYNCERS_H
#define RFS_SIM_SYNCERS_H

#include "loads.h"

extern const struct load_kind syncers_load;

#endif
