/* Divides the process's file descriptors among the log, the state machine, other nodes and clients.
 * Without these limits, clients could open so many connections that the node stops working. */
#include "node_priv.h"

#include <errno.h>
#include "../base/check.h"
#include "../base/files.h"
#include "../base/minmax.h"
#include "../metrics/http.h"

/* Files that the log, the event loop, TLS, sent snapshots and clients in this process may open. */
#define OWN_FILES 48u
/* Files that RocksDB has open besides its tables. */
#define STORE_OTHER_FILES 8u
/* While a snapshot is received, two state machines are open. */
#define STORES 2u
/* Accepted connections from other nodes. There may be more than members, because a node can connect
 * again before its old connection has timed out. */
#define NODES_ACCEPTED (RAFT_MEMBERS_MAX + 5u)
/* The limit for connections without a first message (hello) yet is between these two numbers. */
#define STRANGERS_MIN 16u
#define STRANGERS_MAX 256u
/* File descriptors reserved for mounts and raftctl. etcd's API gets half of the remaining ones. */
#define CLIENTS_FIRST 256u
#define API_FILES_MIN 6u
#define API_FILES_MAX 8192u
/* The lowest limit of open files with which a node starts. It is enough for about 15 clients. */
#define FILES_MIN 224u

static unsigned share_of_api(unsigned files)
{
	unsigned spare = files > CLIENTS_FIRST ? files - CLIENTS_FIRST : 0;

	return (unsigned)clamp_u64(API_FILES_MIN, spare / 2, API_FILES_MAX);
}

int node_share_files(struct node *n, struct rfs_err *err)
{
	unsigned limit = files_raise_limit();
	unsigned strangers = (unsigned)clamp_u64(STRANGERS_MIN, limit / 16, STRANGERS_MAX);
	unsigned others = OWN_FILES + STORES * (files_of_store() + STORE_OTHER_FILES) +
	                  NODES_ACCEPTED + RAFT_MEMBERS_MAX + HTTP_CONNECTIONS_MAX + strangers;

	if (limit < FILES_MIN)
		return rfs_err_set(
		        err, -EMFILE,
		        "this process may open at most %u files, and a node needs %u: raise "
		        "the hard limit (ulimit -Hn, LimitNOFILE= of systemd)",
		        limit, FILES_MIN);
	rfs_check(others < limit);
	/* The node opens a connection to the leader for each client whose messages it forwards. */
	n->forwards_max = (unsigned)clamp_u64(1, (limit - others) / 8, NODE_FORWARDS_MAX);
	others += n->forwards_max;
	rfs_check(others < limit);
	n->api_files_max = share_of_api(limit - others);
	others += n->api_files_max;
	rfs_check(others < limit);
	n->limits.nodes_max = NODES_ACCEPTED;
	n->limits.strangers_max = strangers;
	n->limits.clients_max = (unsigned)clamp_u64(1, limit - others, WIRE_CROWD_MAX);
	return 0;
}
