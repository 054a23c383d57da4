/* The mounts that have reported to this node, for `raftctl status`.
 *
 * Each mount reports to all nodes, and each node keeps the reports in its memory. So the list needs neither a leader
 * nor a quorum, and causes no log entries. A node that restarts forgets the mounts that no longer report; the other
 * nodes still know them.
 *
 * If the cluster has a roster (a list of its hosts), a host is identified by its public key, because a new host can get
 * the name of an old one. Otherwise it is identified by the name under which its changes are recorded.
 *
 * Mounts on cloned machines differ only in a random id of their process. Each has its own entry while it runs. If one
 * ends while another runs, that looks like a restart, so its entry is removed instead of being shown as lost.
 *
 * Times are milliseconds of a monotonic clock. */
#ifndef RFS_REPLICA_MOUNT_TABLE_H
#define RFS_REPLICA_MOUNT_TABLE_H

#include "../../roster/roster.h"
#include "../../wire/codec.h"

#define MOUNT_TABLE_MAX      8192u
#define MOUNT_TABLE_HOST_MAX 6144u /* the most mounts that are listed for one host */
/* A mount that has not reported for longer than this is shown as lost. */
#define MOUNT_LOST_MS   (3 * WIRE_MOUNT_REPORT_MS)
#define MOUNT_FORGET_MS (24 * 3600 * 1000ull)

struct mount_table;

/* `began_ms` is the time from which this node can receive reports. */
struct mount_table *mount_table_new(uint64_t began_ms);
void mount_table_free(struct mount_table *t);

/* Record a report of a mount on `host`. `conn` only identifies the mount's connection, and each connection has at most
 * one entry. If the table is full, or the host has too many entries, the entry that has been disconnected longest is
 * evicted. If all are connected, the report is dropped and false is returned. */
bool mount_table_take_report(struct mount_table *t, const void *conn, const char *host,
                             const struct wire_mount *report, uint64_t now_ms);
void mount_table_conn_lost(struct mount_table *t, const void *conn);

/* Append the mounts to `out`, as a list of struct wire_mount. If `only_host` is not NULL, omit the mounts of other
 * hosts. If the list of hosts `roster` is given, omit hosts that are not in it, and add its hosts that have sent no
 * report. */
void mount_table_put_list(const struct mount_table *t, const struct roster *roster,
                          const char *only_host, uint64_t now_ms, struct buf *out);

#endif
