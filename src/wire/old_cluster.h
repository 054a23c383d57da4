/* Nodes of the release before this one still serve a cluster that an old or pinned member holds below FS_VERSION_MIN. A
 * client of this release refuses such a cluster. */
#ifndef RFS_WIRE_OLD_CLUSTER_H
#define RFS_WIRE_OLD_CLUSTER_H

#include "../model/op.h"

/* Takes the cluster's protocol version, and FS_VERSION_MIN. */
#define OLD_CLUSTER_FORMAT                                                                         \
	"the cluster still uses protocol version %u, but this release needs %u. The version "      \
	"rises when every member runs raftfs " FS_RELEASE_MIN " without protocol_version_max, so " \
	"also start or remove absent members. See guide/upgrades.md"

#endif
