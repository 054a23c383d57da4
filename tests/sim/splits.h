/* Simulates the network and disk operations that nodes and clients need to handle a split (docs/internals/splits.md).
 *
 *   splits_reports.c  delivers the split reports that nodes and clients send
 *   splits_hellos.c   detects a recovery or a revoked certificate from the reply to a hello
 *   splits_backups.c  the backups in which the nodes of a losing side save their changes */
#ifndef RFS_SIM_SPLITS_H
#define RFS_SIM_SPLITS_H

#include "../../src/datadir/fence_facts.h"
#include "node.h"

/* A backup of the changes that a node on a losing side saved. The backup stays on its host even if the node gets a new
 * data directory. */
struct sim_backup {
	const struct sim_node *host; /* NULL: the machine is lost */
	char path[sizeof(NODE_DIR) + sizeof(struct split_backup_name)];
	struct store *store;
	struct sim_backup *next;
};

/* splits_reports.c */
void splits_carry_for_node(void *node, const char *address, const struct wire_split *m);
void splits_carry_for_host(void *host, const char *address, const struct wire_split *m);
/* Whether the running node `v` knows the current address of `other`. The first function searches only the split record
 * of `v`. The second also searches its list of members. */
bool splits_has_left_out(const struct sim_node *v, const struct sim_node *other);
bool splits_knows_address(const struct sim_node *v, const struct sim_node *other);
/* Read the split report from the data directory of `v`, as raftctl does, and return what it says about the node's
 * fencing. */
struct fence_facts splits_read_fence(struct sim_node *v);

/* splits_hellos.c */
/* Update what the host of `from` knows about its own revocation, after `to` replied to its hello. `side_term` is the
 * term of the sender's side, or 0 if the host's mount sent the hello. */
void splits_note_roster(const struct sim_node *from, const struct sim_node *to,
                        raft_term side_term);
/* Handle the reply of `to` to a hello that the node `from` sent. Returns whether `from` keeps the connection. */
bool splits_take_hello_reply(struct sim_node *from, const struct sim_node *to);
/* Whether the host of `v` has proof that its certificate is revoked. */
bool splits_is_revoked(const struct sim_node *v);

/* splits_backups.c */
int splits_save_changes(void *node, const char *name, raft_index newest, struct rfs_err *err);
/* Returns a copy of the store on the disk of `v`, with the log applied up to `last`, or NULL on failure. The caller
 * closes the copy. */
struct store *splits_copy_data(const struct sim_node *v, struct wal *wal, raft_index last,
                               struct rfs_err *err);
/* The backup at `path` on the host of `v`, or NULL. */
const struct sim_backup *splits_find_backup(const struct sim_node *v, const char *path);
void splits_free_backups(struct sim *s);

#endif
