/* Gathers the facts for `raftctl doctor`, by examining this host and asking the nodes. The functions block, but each
 * step takes about `timeout_ms` at most. No step changes the host or the cluster, and each step works even if the
 * others have failed.
 *
 * This is the shared header of gather.c and the files gather_*.c, which contain the steps. */
#ifndef RFS_DOCTOR_GATHER_GATHER_H
#define RFS_DOCTOR_GATHER_GATHER_H

#include "../../cluster/local/connection.h"
#include "../facts/facts.h"

#define GATHER_AGAIN_MS 100u /* the pause between two rounds of polling */

/* Gather all facts into `f`, which must be zeroed. `connection` must be closed, and is opened to `target`. f->survey
 * belongs to `connection`, and is freed with it. */
void gather_facts(struct facts *f, struct connection *connection,
                  const struct connection_target *target, uint64_t timeout_ms);

/* ---- gather_host.c ---- */

/* Read host.json and the cluster file. */
void gather_host(struct facts *f, const struct connection_target *target);
/* Ask systemd for the state of the unit whose name the caller has put into unit->name. */
void gather_unit(struct unit_facts *unit);

/* ---- gather_file_system.c ---- */

void gather_file_system(struct node_facts *node, uint64_t timeout_ms);

/* ---- gather_node.c ---- */

void gather_own_nodes(struct facts *f);
/* Read the lock file of the node's data directory. Call this repeatedly, to notice restarts and failures. */
void gather_lock(struct node_facts *node, uint64_t timeout_ms);
void gather_node(const struct facts *f, struct node_facts *node, uint64_t timeout_ms);

/* ---- gather_addresses.c ---- */

/* Set f->answers_instead. */
void gather_wrong_addresses(struct facts *f, const struct config_tls_given *tls,
                            uint64_t timeout_ms);

/* ---- gather_clocks.c ---- */

/* Set f->clocks. Needs f->survey. */
void gather_clocks(struct facts *f, struct cluster *c, uint64_t timeout_ms);

/* ---- gather_split.c ---- */

void gather_split(struct facts *f, const struct dialog *dialog, uint64_t timeout_ms);

/* ---- gather_sync.c ---- */

void gather_sync(struct facts *f, struct connection *connection);

/* ---- gather_progress.c ---- */

/* Update f->progress. Call this each time the nodes have been asked for their status. Returns whether some member still
 * lags behind. */
bool gather_progress(struct facts *f, uint64_t now_ms);

/* ---- gather_senders.c, gather_certificates.c and gather_mount.c ---- */

/* Find a node that sends to this host, although this host cannot connect to it. Sets f->heard_node. */
void gather_senders(struct facts *f, uint64_t timeout_ms);
void gather_certificates(struct facts *f, uint64_t timeout_ms);
void gather_mounts(struct facts *f, uint64_t timeout_ms);

#endif
