/* Finds out whether a host name or an address means this machine. */
#ifndef RFS_BASE_LOCAL_HOST_H
#define RFS_BASE_LOCAL_HOST_H

#include <stdbool.h>
#include "err.h"

/* Whether `host` has a loopback address, or the address of an interface of this machine. Blocks
 * while it looks up a name. If that fails, returns false and sets `err`, which may be NULL. */
bool local_host_is(const char *host, struct rfs_err *err);

#endif
