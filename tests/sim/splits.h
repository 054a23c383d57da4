/* What a simulated machine does for a split (docs/internals/splits.md).
 *
 *   splits_reports.c  carries the reports of nodes and clients
 *   splits_hellos.c   what the answer to a hello reveals: a recovery, or a revocation
 *   splits_backups.c  the backups in which nodes save their changes */
#ifndef RFS_SIM_SPLITS_H
#define RFS_SIM_SPLITS_H

#include "../../src/datadir/fence_facts.h"
#include "node.h"

/* It stays on its host when the node gets a new data directory. */
struct sim_backup {
	const struct sim_node *host; /* NULL: the machine is lost */
	struct split_backup_name name;
	struct store *store;
	struct sim_backup *next;
};

/* splits_reports.c */
void splits_carry_for_node(void *node, const char *address, const struct wire_split *m);
void splits_carry_for_host(void *host, const char *address, const struct wire_split *m);
/* Whether the running node `v` has the present address of `other`: in its record, or there or among its members. */
bool splits_has_left_out(const struct sim_node *v, const struct sim_node *other);
bool splits_knows_address(const struct sim_node *v, const struct sim_node *other);
/* What raftctl reads from the data directory. */
struct fence_facts splits_read_fence(struct sim_node *v);

/* splits_hellos.c */
/* `to` answers a hello from the host of `from`. `side_term` is 0 if the mount has sent it. */
void splits_note_roster(const struct sim_node *from, const struct sim_node *to,
                        raft_term side_term);
/* The same for a hello of the node. Returns whether the node keeps the connection. */
bool splits_take_hello_reply(struct sim_node *from, const struct sim_node *to);
/* Whether the host of `v` has proof that its certificate is revoked. */
bool splits_is_revoked(const struct sim_node *v);

/* splits_backups.c */
int splits_save_changes(void *node, const char *name, raft_index newest, struct rfs_err *err);
/* A copy of the store on the disk of `v`, with the log applied up to `last`. NULL if that fails. The caller closes it. */
struct store *splits_copy_data(const struct sim_node *v, struct wal *wal, raft_index last,
                               struct rfs_err *err);
/* The backup on the host of `v` whose name occurs in `text`, or NULL. */
const struct sim_backup *splits_find_backup(const struct sim_node *v, const char *text);
void splits_free_backups(struct sim *s);

#endif
