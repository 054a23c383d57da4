/* Decides whether the faults and settings of a run justify an error that a simulated program or etcd client has
 * received. */
#ifndef RFS_SIM_CLIENT_ERRORS_H
#define RFS_SIM_CLIENT_ERRORS_H

#include "sim.h"

/* Whether a request may fail with ENOSPC or EDQUOT. */
bool client_errors_allow_no_space(const struct sim *s);

#endif
