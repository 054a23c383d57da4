/* Reads and checks the cluster file, cluster.toml. Errors name the file, the line and the key. */
#ifndef RFS_CONFIG_CONFIG_H
#define RFS_CONFIG_CONFIG_H

#include <stddef.h>
#include <stdint.h>
#include "../entry/entry.h"
#include "../base/err.h"
#include "../tls/context.h"
#include "endpoint.h"

#define CONFIG_PATH_MAX 4096

/* The section [tls] of the cluster file. Paths are absolute; "": not given. In `cert` and `key`,
 * "{id}" stands for the node's id. */
struct config_tls {
	bool on; /* TLS is used: [tls] exists, or an option or $RAFTFS_CA names an authority */
	bool optional;
	bool is_off; /* mode = "off": the nodes may serve a network without TLS */
	/* Not "": the cluster manages the certificate of this host, in this directory
	 * (src/tls/host_files.h). The next paths then name files in it. */
	char managed[CONFIG_PATH_MAX];
	char ca[CONFIG_PATH_MAX];
	char cert[CONFIG_PATH_MAX], key[CONFIG_PATH_MAX];               /* for nodes */
	char client_cert[CONFIG_PATH_MAX], client_key[CONFIG_PATH_MAX]; /* for raftctl and mounts */
};

#define CONFIG_NO_ID UINT32_MAX /* a user or group that the cluster file does not set */

struct config {
	char path[CONFIG_PATH_MAX]; /* path of the cluster file; "": none */
	char name[CONFIG_NAME_MAX + 1];
	/* Where nodes store their data, as an absolute path. In the cluster file, the path may be
	 * relative to the folder of that file. */
	char data_directory[CONFIG_PATH_MAX];
	char data_directory_text[CONFIG_PATH_MAX]; /* as the file has it, such as "~/data"; "": not set */
	/* User id of the owner of data_directory or, if that does not exist on this host, of the
	 * cluster file. Without TLS, the program at the other end of a connection on a loopback
	 * address must run as this user, as the user of this process, or as root. */
	uint32_t owner;
	/* The newest protocol version that this node may use. Default: the newest it supports. */
	uint32_t protocol_version_max;
	/* Limit for the sum of all file sizes, in bytes; 0: not set. The value in the leader's
	 * cluster file applies. */
	uint64_t quota_bytes;
	uint64_t memory_bytes; /* for the caches and unflushed changes of a node; 0: not set */
	uint32_t check_interval_s; /* between two checks of a node's store; 0: no checks */
	uint64_t events_bytes;     /* for watches and reads at a past revision; default 128 MiB */
	/* The default of the election timeout is 500 to 1000 ms. The default of the heartbeat
	 * interval is 100 ms or, if that is less, a third of election_min_ms. */
	uint32_t election_min_ms, election_max_ms, heartbeat_ms;
	uint32_t session_timeout_ms; /* default 10000 */
	/* How much of the log a node keeps for slow followers, although its store has these changes
	 * on disk: this many bytes or entries, whichever is less. Defaults: 32 MiB, 100000. */
	uint64_t keep_bytes, keep_entries;
	/* Of the files that etcd's API creates through this node. Defaults: 0600, CONFIG_NO_ID. */
	uint32_t key_mode, key_uid, key_gid;
	bool allow_suspend, core_dumps; /* default false */
	struct config_tls tls;
	struct config_node nodes[CONFIG_NODES_MAX];
	size_t n_nodes;
	/* With tls.managed, the file names only the node of this host, and `nodes` also contains
	 * the members in the roster. 0: this host has no node, or tls.managed is not set. */
	raft_id own_id;
	/* With tls.managed: further addresses of nodes, without ids (HOST_CONTACTS_FILE). */
	struct config_node contacts[CONFIG_NODES_MAX];
	size_t n_contacts;
};

/* Find the cluster file: `given` if it is not NULL, else $RAFTFS_CLUSTER, ./cluster.toml,
 * /etc/raftfs/cluster.toml or, if this user owns it, /var/lib/raftfs/cluster.toml. In a raftfs
 * mount, ./cluster.toml is not used, because the mount may hang, and any of its clients could have
 * written the file. Writes an absolute path to `path`.
 *
 * Errors: RFS_ECONFIG: the file named by `given` or $RAFTFS_CLUSTER does not exist. -ENOENT: there
 * is no cluster file; the message lists the places. */
[[nodiscard]] int config_find(const char *given, char path[CONFIG_PATH_MAX], struct rfs_err *err);

/* Make a path absolute, without resolving symbolic links. Errors: -ENAMETOOLONG, -errno. */
[[nodiscard]] int config_absolute(const char *file, char path[CONFIG_PATH_MAX],
                                  struct rfs_err *err);

/* Read and check the cluster file `path`. On error, `cfg` is not changed. Errors: RFS_ECONFIG,
 * -errno. */
[[nodiscard]] int config_load(struct config *cfg, const char *path, struct rfs_err *err);

/* Make the configuration of the single node that runs inside raftfs: cluster "local", node 1 at
 * 127.0.0.1:port, data in `dir`. `port` 0: any free port. */
void config_single(struct config *cfg, const char *dir, uint16_t port);

/* Get the data directory of the single node that runs inside raftfs: $XDG_DATA_HOME/raftfs if that
 * is set, else /var/lib/raftfs for root, else ~/.local/share/raftfs. Errors: -ENOENT (no home
 * directory), -ENAMETOOLONG. */
[[nodiscard]] int config_embedded_dir(char path[CONFIG_PATH_MAX], struct rfs_err *err);

/* ---- tls.c ---- */

/* TLS files given by command-line or mount options; NULL: not given. */
struct config_tls_given {
	const char *ca, *cert, *key;
};

/* Use the TLS files in `given` instead of those in the cluster file. An authority in `given` turns
 * TLS on. Files that `given` does not name are taken from $RAFTFS_CA, $RAFTFS_CERT and $RAFTFS_KEY.
 * These variables are ignored if there is a cluster file without [tls], and given->ca is NULL.
 *
 * Errors: RFS_ECONFIG: a certificate without a key, a key without a certificate, or a certificate
 * without an authority. */
[[nodiscard]] int config_tls_override(struct config *cfg, const struct config_tls_given *given,
                                      struct rfs_err *err);

/* Whether any node of the file has another address than loopback. */
bool config_spans_network(const struct config *cfg);
/* Get the path of the directory "tls" beside the cluster file. Returns false if it is too long. */
bool config_tls_default_dir(const struct config *cfg, char dir[CONFIG_PATH_MAX]);
/* For config_load(): a file without [tls] that spans a network uses the certificates in that directory, if it has any. */
void config_tls_load_default(struct config *cfg);
/* Refuse to let `node` serve files on a network without TLS, unless the cluster file asks for that. Error:
 * RFS_ECONFIG. */
[[nodiscard]] int config_tls_check_node(const struct config *cfg, const struct config_node *node,
                                        struct rfs_err *err);

/* For config_load(): set the TLS files and add the nodes that follow from cfg->tls.managed. */
[[nodiscard]] int config_tls_load_managed(struct config *cfg, struct rfs_err *err);

/* Get the paths of the TLS files of node `id`, or of a client if `id` is 0. Returns false if a path
 * is too long. */
bool config_tls_files(const struct config *cfg, raft_id id, struct tls_files *files);

/* Load the TLS settings of node `id`, or of a client. If TLS is not used, *out is NULL and the
 * result is 0. Errors: RFS_ECONFIG. The caller frees *out with tls_context_free(). */
[[nodiscard]] int config_tls_node(const struct config *cfg, raft_id id, struct tls_context **out,
                                  struct rfs_err *err);
[[nodiscard]] int config_tls_client(const struct config *cfg, struct tls_context **out,
                                    struct rfs_err *err);

/* Copy the nodes and then the contacts to `out`, but at most `max`. Returns their number. */
size_t config_get_all_nodes(const struct config *cfg, struct config_node *out, size_t max);

/* Whether the file limits the protocol version to an older one than this program's. False if `cfg` is all zeros. */
bool config_pins_version(const struct config *cfg);

/* Find the node with this id in the cluster file, or NULL. The result is a part of `cfg`. */
const struct config_node *config_node_by_id(const struct config *cfg, raft_id id);

#endif
