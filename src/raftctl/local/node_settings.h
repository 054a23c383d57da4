/* The settings with which a node was started. */
#ifndef RFS_RAFTCTL_LOCAL_NODE_SETTINGS_H
#define RFS_RAFTCTL_LOCAL_NODE_SETTINGS_H

#include "cluster.h"

/* Write the settings with which a node is started to a file. */
void settings_record(const struct cluster *c, raft_id id);
/* List the settings of the cluster file that have changed since the node was started: "a = 1". */
void settings_changed(const struct cluster *c, raft_id id, struct buf *changed);

#endif
