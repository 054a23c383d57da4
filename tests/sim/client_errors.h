/* Whether the run explains an error that a program or a client of etcd's API has got. */
#ifndef RFS_SIM_CLIENT_ERRORS_H
#define RFS_SIM_CLIENT_ERRORS_H

#include "sim.h"

/* For a timeout, or a missing majority. `has_cause`: the caller knows a reason other than a fault. */
bool client_errors_allow_outage(const struct sim *s, bool has_cause);
bool client_errors_allow_no_space(const struct sim *s); /* for ENOSPC and EDQUOT */

#endif
