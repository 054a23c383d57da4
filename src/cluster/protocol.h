/* The protocol version of a cluster, also of one without a client. */
#ifndef RFS_CLUSTER_PROTOCOL_H
#define RFS_CLUSTER_PROTOCOL_H

#include "../model/features.h"
#include "cluster.h"

/* Valid after the first reply. A cluster_of_answers() counts as the newest version. */
static inline uint32_t cluster_protocol_version(const struct cluster *c)
{
	return c->client != NULL ? client_protocol_version(c->client) : FS_VERSION_MAX;
}

#endif
