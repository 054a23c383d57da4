/* The mounts that have reported to this node, for `raftctl status`.
 *
 * Each mount reports to all nodes, and each node keeps the reports in its memory. So the list needs
 * neither a leader nor a quorum, and causes no log entries. A node that restarts forgets the mounts
 * that no longer report; the other nodes still know them.
 *
 * With a roster, a host is identified by its public key, because a new host can get the name of an old one.
 * Without a roster, it is identified by its author name. Mounts on clones of one host each have an entry while
 * they run. When one of them ends while another runs, its entry is removed and not shown as lost, because that
 * looks like a restart.
 *
 * Times are milliseconds of a monotonic clock. */
#ifndef RFS_REPLICA_MOUNT_TABLE_H
#define RFS_REPLICA_MOUNT_TABLE_H

#include "../../roster/roster.h"
#include "../../wire/codec.h"

#define MOUNT_TABLE_MAX      4096u
#define MOUNT_TABLE_HOST_MAX 1024u                      /* for one host */
#define MOUNT_LOST_MS        (3 * WIRE_MOUNT_REPORT_MS) /* a mount that is silent for longer is lost */
#define MOUNT_FORGET_MS      (24 * 3600 * 1000ull)

struct mount_table;

/* `began_ms` is the time from which this node can receive reports. */
struct mount_table *mount_table_new(uint64_t began_ms);
void mount_table_free(struct mount_table *t);

/* Record a report of a mount on `host`. `conn` only identifies its connection, which has
 * one entry at most. At a limit, the entry that has been without a connection for the longest time is
 * removed. Returns false if there is no such entry; the report is then dropped. */
bool mount_table_take_report(struct mount_table *t, const void *conn, const char *host,
                             const struct wire_mount *report, uint64_t now_ms);
void mount_table_conn_lost(struct mount_table *t, const void *conn);

/* Append the mounts to `out`, as a list of struct wire_mount. If `only_host` is not NULL, omit those of
 * other hosts. With a `roster`, omit hosts that have left, and add those without a report. */
void mount_table_put_list(const struct mount_table *t, const struct roster *roster,
                          const char *only_host, uint64_t now_ms, struct buf *out);

#endif
