/* Finds out whether a host name or an address means this machine. */
#ifndef RFS_BASE_LOCAL_HOST_H
#define RFS_BASE_LOCAL_HOST_H

#include <stddef.h>
#include "../err.h"

/* Whether `host` has a loopback address, or the address of an interface of this machine. Blocks
 * while it looks up a name. If that fails, returns false and sets `err`, which may be NULL. */
bool local_host_is(const char *host, struct rfs_err *err);
/* The same for `n` hosts, whose names are looked up at the same time. */
void local_hosts_find(const char *const *hosts, size_t n, bool *here, struct rfs_err *err);

#endif
