/* The command that has set up a host. All releases store it in host.json as one text: host.origin. */
#ifndef RFS_RAFTCTL_HOST_HOST_ORIGIN_H
#define RFS_RAFTCTL_HOST_HOST_ORIGIN_H

#include "host.h"

struct host_origin {
	enum { ORIGIN_INIT, ORIGIN_RESTORE, ORIGIN_JOIN } kind;
	const char *operand; /* the backup, or the address of the join; borrowed from the host */
};

struct host_origin host_origin_of(const struct host *h);

#endif
