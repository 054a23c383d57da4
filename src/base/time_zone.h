/* The C library takes a time zone that it does not know for UTC. */
#ifndef RFS_BASE_TIME_ZONE_H
#define RFS_BASE_TIME_ZONE_H

#include "err.h"

/* RFS_ECONFIG: $TZ is neither an installed zone, nor a rule of POSIX such as CET-1CEST. */
int time_zone_check(struct rfs_err *err);

#endif
