/* The mounts of the cluster, as reported by all nodes that respond (replica/clients/mount_table.h). */
#ifndef RFS_CLUSTER_MOUNT_LIST_H
#define RFS_CLUSTER_MOUNT_LIST_H

#include "../status/verdict.h"
#include "nodes.h"

/* A running mount sends its status to the nodes at least once within this time. */
#define MOUNT_HEARD_MS (WIRE_MOUNT_REPORT_MS + 500u)

/* The strings in a struct wire_mount come from other hosts. Escape them before printing them. */
struct mount_list {
	struct wire_mount *at; /* sorted by host */
	size_t n, cap;
	bool is_known;  /* at least one node has sent its list of mounts */
	bool has_error; /* a request failed with an error other than -EACCES */
};

#define MOUNT_LIST_UNREAD "cannot read the state of the mounts: no node sent its list of mounts"

static inline bool mount_list_is_unread(const struct mount_list *list)
{
	return list->has_error && !list->is_known;
}

/* Fetch the lists of mounts from the nodes that responded to the survey `s`, and merge them into `list`. The caller
 * frees list->at. */
void mount_list_fetch(struct cluster *c, const struct survey *s, struct mount_list *list);
/* Like mount_list_fetch(), but asks only node `id`. If `id` is 0, all nodes are asked. */
void mount_list_fetch_from(struct cluster *c, const struct survey *s, raft_id id,
                           struct mount_list *list);
/* Whether this host reaches only a part of the cluster. A mount that seems lost may then still be working with the
 * nodes that this host cannot reach. */
bool mount_list_may_miss_reports(const struct survey *s);
/* Several nodes may list the same mount. Keep only the most recent entry for each mount.
 *
 * Also remove the entries in the state "unmounted" or "unknown". If `has_roster` is set, the cluster has a list of its
 * hosts, each of which should have a mount. An entry in one of these states is then kept if its host has no other
 * mount. */
void mount_list_merge(struct mount_list *list, bool has_roster);

/* Whether the mount is running, and has sent its status to the nodes within the last MOUNT_HEARD_MS. */
bool mount_is_heard(const struct wire_mount *m);

#endif
