/* The files and systemd units of a host that `raftctl init` or `raftctl join` has set up. */
#ifndef RFS_HOST_STATE_HOST_LAYOUT_H
#define RFS_HOST_STATE_HOST_LAYOUT_H

#define HOST_DEFAULT_DATA_DIR "/var/lib/raftfs"
#define HOST_DEFAULT_MOUNT    "/mnt/raft"
#define HOST_DEFAULT_PORT     7001
#define HOST_DEFAULT_API_PORT 2379

/* In the data directory: */
#define HOST_TLS_DIR        "tls"     /* keys and certificates (src/tls/host_files.h) */
#define HOST_NODES_DIR      "nodes"   /* nodes/ID has the log and the state of the node */
#define HOST_SAVED_DIR      "saved"   /* the saved copies of the mounts (host_saved_copies.h) */
#define HOST_CONTROL_SOCKET "control" /* exists while `--foreground` runs */
#define HOST_NEW_TLS_DIR    "tls.new" /* from `raftctl rejoin`, until it replaces HOST_TLS_DIR */
#define HOST_REJOIN_MARK    ".rejoin" /* an empty directory: `raftctl rejoin` has not finished */
/* In nodes.left-TIME: the host has rejoined a cluster that was restored from a backup with this log index. */
#define HOST_RESTORED_FILE  "restored-index"
/* In nodes.left-TIME: the backup that contains the unmerged changes of the node. Scripts rely on this name. */
#define HOST_CHANGES_FILE   "changes.backup"
#define HOST_COPY_SUFFIX    ".copy"   /* of the copies of the settings (host_lost_settings.h) */

/* With --foreground, this file and HOST_RECORD_FILE are in the data directory. With services they are in
 * HOST_ETC_DIR, because root relies on them, and HOST_USER can replace everything in the data
 * directory. The data directory then has a symbolic link to the cluster file. */
#define HOST_CLUSTER_FILE "cluster.toml"

/* Only with services: */
#define HOST_ETC_DIR    "/etc/raftfs"
#define HOST_USER       "raftfs"  /* runs the node, and owns the data directory */
#define HOST_NODE_UNIT  "raftd@"  /* prefix of a unit name such as raftd@1.service */
#define HOST_MOUNT_UNIT "raftfs@" /* prefix of a unit name such as raftfs@mnt-raft.service */
#define HOST_UNITS_DIR  "/etc/systemd/system"
#define HOST_DROP_IN    "10-raftctl.conf" /* in HOST_UNITS_DIR/UNIT.d */
/* Only in the HOST_DROP_IN of a further mount. The user's options follow on the same line. */
#define HOST_FURTHER_MARK "# raftctl mount add: "

#define HOST_BACKUP_TIMER   "raftfs-backup.timer"
#define HOST_BACKUP_SERVICE "raftfs-backup.service"

#endif
