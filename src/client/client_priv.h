/* A client consists of these parts. Each part knows only the parts that follow it in this list.
 *
 *   holder.h       hold a lock, and know until when it is safe
 *   quorum_signs.h what the cache lease shows about the quorum
 *   calls.c        create and close a client; the functions of client.h and batch.h
 *   handover.h     move the session to a client in another process
 *   turn.c         passes the shell's events to the parts, and does the work of each turn
 *   seen.h         notice that the cluster has gone back, and reset the other parts
 *   route.h        send requests, and handle their replies
 *
 * services/: what a program can ask for, besides operations
 *   admin.h, watch.h, backup.h, surveys.h  the functions of client.h and survey.h with these names
 *   renewal.h      renew the certificate of a host without a node
 *   courier.h      carry reports between the sides of a split
 *   presence.h     report the state of a mount to the nodes
 *
 * caches/: answers without a request
 *   lease.h        keep a lease, so that the cache (cache.h, prefetch.h) can answer reads
 *   kept_ranges.h  grant fcntl(2) locks within that lease (range_table.h)
 *   local_cache.h  the cache of client_opts.read_local, which needs no lease
 *
 * sessions/: the session and its locks
 *   lock.h         requests that wait for a lock
 *   session.h      open the session and keep it alive
 *
 * nodes/: which node gets a request
 *   gathering.h    let the changes of many writers share one message
 *   forward.h      reach the leader through another node
 *   crowd.h        spare a leader that has many clients
 *   leader.h       find the leader
 *   chosen_node.h  client_choose()
 *   nearest.h      client_opts.read_local
 *
 * links/: connections and requests
 *   scouts.h       find nodes that have moved
 *   request.h      requests: their lists, deadlines, and how they end
 *   silence.h      how long the leader has not answered
 *   link.h         the connection to one node
 *   core.h         the shell (shell.h) and the options
 *
 * Most parts have two functions for the turns of the client: PART_work() does the work of a turn.
 * PART_due() returns the time of the next turn that this part needs, or CLIENT_NEVER. */
#ifndef RFS_CLIENT_CLIENT_PRIV_H
#define RFS_CLIENT_CLIENT_PRIV_H

#include "services/admin.h"
#include "services/backup.h"
#include "services/courier.h"
#include "services/presence.h"
#include "services/renewal.h"
#include "route.h"
#include "links/scouts.h"
#include "services/surveys.h"
#include "services/watch.h"

#define CLIENT_MAGIC 0x636c6e74u

struct client {
	uint32_t magic;
	struct client_core core;
	struct links links;
	struct requests requests;
	struct nearest nearest;
	struct chosen chosen;
	struct leader leader;
	struct crowd crowd;
	struct session session;
	struct client_lease lease;
	struct local_cache local_cache;
	struct renewal renewal;
	struct courier courier;
	struct presence presence;
	struct admins admins;
	struct client_watches watches;
	struct client_backups backups;
	struct surveys surveys;
	struct scouts scouts;
	struct route route;
	uint64_t first_loaded_id;  /* client_load() has added this to the ids of its changes */
	bool has_reported_revoked; /* the state at the last call of on_revocation */
	void (*closed)(void *ctx);
	void *closed_ctx;
};

#endif
