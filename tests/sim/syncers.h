/* Hosts that run the agent of `raftctl sync` (src/sync/), and a person who changes their directory.
 *
 *   syncers_model.h    the versions that the directory has had, and the promises about them
 *   syncers_machine.h  a host's disk and service, and its crashes
 *   syncers.c          the person, and the state that all hosts must reach */
#ifndef RFS_SIM_SYNCERS_H
#define RFS_SIM_SYNCERS_H

#include "loads.h"

extern const struct load_kind syncers_load;

#endif
