/* Finds the hosts that run an older release than this raftctl, and so still need an upgrade. Does no I/O.
 *
 * The nodes report their own releases, and those of the mounts (mount_list.h). A host with neither a node nor a mount
 * is not found. */
#ifndef RFS_CLUSTER_OLD_HOSTS_H
#define RFS_CLUSTER_OLD_HOSTS_H

#include "mount_list.h"

#define OLD_HOSTS_NAMED_MAX 10u

/* A list of hosts for a message, such as "beta (node 2, 1.3.0), web1 (/mnt/raft, 1.3.0)". The text is escaped for
 * printing. It names up to OLD_HOSTS_NAMED_MAX hosts, and only counts the others. */
struct host_names {
	struct buf text;
	size_t n;
	size_t named_bytes; /* the length of `text` before the suffix ", and N more" */
};

/* The hosts that were found. Initialize this struct with zeros. */
struct old_hosts {
	struct host_names older;
	struct host_names unknown; /* hosts that do not respond, so their release is unknown */
};

/* Add each member, except `own_id`, that runs an older release or does not respond. */
void old_hosts_add_nodes(struct old_hosts *o, const struct survey *s, raft_id own_id);
/* Add the hosts whose mounts run an older release. Skips the mounts for which `is_own` returns true. Also skips a host
 * whose node runs an older release, because old_hosts_add_nodes() adds that host. */
void old_hosts_add_mounts(struct old_hosts *o, const struct survey *s,
                          const struct mount_list *mounts,
                          bool (*is_own)(const struct wire_mount *m, const void *ctx),
                          const void *ctx);
void old_hosts_free(struct old_hosts *o);

/* Check that this release can talk to the cluster's nodes, or to the mounts that are running. Hosts that do not respond
 * pass. Error: RFS_EVERSION, with a message that names the hosts. */
[[nodiscard]] int old_hosts_check_nodes(const struct survey *s, struct rfs_err *err);
[[nodiscard]] int old_hosts_check_mounts(const struct mount_list *mounts, struct rfs_err *err);

#endif
