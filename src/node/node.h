/* A node: one member of a cluster, which runs in the caller's libuv loop. raftd runs one; raftfs
 * runs one too if it is started with --id or without a cluster. The Raft algorithm and the data are
 * in src/replica/; this folder connects them to the network and the disk (see node_priv.h).
 *
 * Thread: all functions must be called from the loop's thread. */
#ifndef RFS_NODE_NODE_H
#define RFS_NODE_NODE_H

#include <stdint.h>
#include <uv.h>
#include "../base/err.h"
#include "../config/config.h"

struct node;
struct raft_conf;

struct node_opts {
	const struct config *config; /* copied */
	raft_id id;
	const char *data_dir; /* data directory; NULL: <data_directory>/<id> of `config` */
	/* "HOST:PORT" to listen on; NULL: this node's address in `config`, or else in the log. */
	const char *listen;
	/* "HOST" or "HOST:PORT" to which other hosts connect; NULL: as in `config`, or else `listen`. */
	const char *advertise;
	/* "HOST:PORT" for metrics and the web page; NULL: as in `config`. */
	const char *metrics;
	const char *api; /* the same for etcd's API */
	/* If not NULL: room for CONFIG_HOST_MAX + 1 bytes. If this host does not have the node's address,
	 * node_start() writes the missing address or host name there, and starts the node *isolated*: it
	 * talks to no other node, and listens only on its spare address. `err` then says why. To end that, restart the node. */
	char *missing_host;
	/* Certificates and keys; borrowed until the node has stopped. NULL: no encryption. */
	struct tls_context *tls;
	bool is_witness; /* even if the cluster file does not say so */
	/* Wait until another node adds this one to the cluster, even if `config` lists it. */
	bool join;
	bool is_added; /* with `join`: the cluster has added this node already */
	/* Called when the node has failed, because the disk does not work or data is damaged. The
	 * process must end. Before that, it may only call node_stop(). */
	void (*on_fatal)(void *ctx, const struct rfs_err *err);
	/* Called when the leader has changed; 0: it is unknown. May be NULL. It must not call the
	 * node. */
	void (*on_leader)(void *ctx, raft_id leader);
	/* Called when an administrator lets this standby take over. In a later turn, the caller must stop the node, call
	 * survivor_take_over() on `dir`, and start the node again. It must not call the node. NULL: refuse a takeover. */
	void (*on_takeover)(void *ctx, const char *dir, const struct raft_conf *conf, raft_term term_step);
	void *ctx;
};

/* Open the data directory, recover, and start to listen. Blocks until that is done. Errors:
 * RFS_ECONFIG: neither `config` nor the membership contains the id; RFS_EIDENTITY; RFS_ECORRUPT;
 * -EBUSY: another process uses the data directory; -EADDRINUSE; -EADDRNOTAVAIL and
 * -EHOSTUNREACH: without `missing_host`; -errno. */
[[nodiscard]] int node_start(struct node **out, uv_loop_t *loop, const struct node_opts *opts,
                             struct rfs_err *err);

/* Stop: transfer the leadership if the node leads, and write everything to disk. Calls stopped()
 * when the node has been freed. A failed node begins to stop only in the next turn of the event loop, so
 * on_fatal() may call this. */
void node_stop(struct node *n, void (*stopped)(void *ctx), void *ctx);

uint16_t node_port(const struct node *n); /* the port it listens on */

#endif
