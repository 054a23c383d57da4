/* The record of a *split*. A split begins when `raftctl takeover` or `recover` restarts the cluster on some nodes, in a
 * new *epoch*, while other nodes may still be serving the old epoch. The nodes of one epoch are a *side*. The split is
 * *open* until each node of the other side has stopped or is declared lost, and its changes are merged or discarded
 * (docs/internals/splits.md).
 *
 * The split record is stored in the roster (the list of hosts that may connect; roster.h). So it needs no new protocol
 * version, and each host has a copy. In a cluster without managed certificates, the roster contains only the split
 * record. */
#ifndef RFS_ROSTER_SPLIT_H
#define RFS_ROSTER_SPLIT_H

#include "../base/buf.h"
#include "../entry/entry.h"
#include "name.h"

#define SPLIT_EPOCHS_MAX    8u
#define SPLIT_NODES_MAX     32u
#define SPLIT_CHANGES_MAX   32u
#define SPLIT_KEY_BYTES     128u
#define SPLIT_ADDRESS_BYTES 129u
/* The cluster polls each node that a takeover or recovery excluded, until that node has stopped or is declared lost.
 * The polling lasts at least this long, even if the node stops sooner. The minimum does not apply if a current member
 * uses the address of that node. */
#define SPLIT_WATCH_S ((int64_t)30 * 86400)

/* How an epoch began. Each takeover or recovery begins a new *epoch*, which is identified by its first log index. The
 * epoch of a new cluster is 0. The *founder* is the node on which the takeover or recovery ran, and the *parent* is the
 * epoch that the founder was in before. */
struct split_epoch {
	raft_index index, parent;
	raft_term term;
	struct raft_pos end; /* the founder's last log entry in the parent epoch; zeros: unknown */
	raft_index commit;   /* the founder's log was known to be committed up to this index */
	raft_id founder;
	bool is_takeover;
	/* A hash of the access rules and groups as they were at log position `end`. `raftctl merge` uses it. */
	uint64_t access_hash;
};

/* The values that decide which side of a split wins; see split_outranks(). */
struct split_rank {
	/* A Raft term from this side's epoch. Any such term will do: a recovery raises the term by
	 * RAFT_RECOVERY_TERM_STEP, and the comparison ignores the small differences that elections cause. */
	raft_term term;
	raft_index epoch;
	uint64_t generation; /* roster.generation (roster.h) on this side */
};

/* The last known state of a node that a takeover or recovery left out. The numbers are part of the protocol. */
enum split_state : uint32_t {
	SPLIT_UNHEARD = 0,
	SPLIT_SERVES = 1,  /* the node is still serving the other side */
	SPLIT_STOPPED = 2, /* the node has stopped serving, and has counted its unmerged changes */
	SPLIT_LOST = 3,    /* an administrator declared the node lost */
};

/* The role of a node. The numbers are part of the protocol. Release 1.2.0 records none. */
enum split_role { SPLIT_NO_ROLE = 0, SPLIT_VOTER = 1, SPLIT_STANDBY = 2, SPLIT_WITNESS = 3 };

struct split_node {
	raft_id id;
	uint64_t incarnation;      /* random id of the node's data directory; 0: unknown */
	char key[SPLIT_KEY_BYTES]; /* the node's public key; "": unknown */
	char name[CERT_WORD_MAX + 1], address[SPLIT_ADDRESS_BYTES];
	enum split_state state;
	uint64_t serial; /* the node increments this each time its state changes */
	/* Until this time (seconds since 1970), the cluster polls the node for its state, even if the node has stopped
	 * or is lost. 0 means that the node's host has rejoined the cluster. */
	int64_t until_s;
	/* The node is no longer a member, but the cluster still trusts it until `until_s`. If `raftctl recover` runs on
	 * the node before then, the cluster that holds this record stops serving. */
	bool may_continue;
	/* enum split_role. In a record, this is the role in which the node's host should rejoin. */
	uint32_t role;
	/* The node was heard from, but its host has not rejoined, and was not given up. This keeps no split open. */
	bool is_awaited;
};

/* Changes that a node of the losing side has, and the winning side does not. */
struct split_changes {
	/* The node that has the changes. An entry of split_record.changes can have 0 here. Such an entry was not
	 * reported by a node, but describes the changes that `raftctl merge` merged from a backup. */
	raft_id node;
	char name[CERT_WORD_MAX + 1];
	raft_index epoch;
	struct raft_pos newest;
	raft_index common; /* the last log index that both sides have; 0: unknown */
	uint64_t count;
	bool is_partial; /* there may be more changes than `count` */
	bool is_merged, is_discarded;
};

struct split_record {
	struct split_epoch epochs[SPLIT_EPOCHS_MAX]; /* the oldest first */
	struct split_node nodes[SPLIT_NODES_MAX];
	struct split_changes changes[SPLIT_CHANGES_MAX];
	size_t n_epochs, n_nodes, n_changes;
	/* The highest term, epoch and roster generation that any other side of the split reported. */
	struct split_rank rival;
	/* The roster generation (roster.h) of the side that lost the split. The winning side raises its own generation
	 * above this number, because the losing side's clients accept only a roster that is newer than their own. */
	uint64_t defeated_generation;
};

/* ---- split_codec.c ---- */

/* Decode a split record from `p`. `p` may also be a whole encoded roster: a roster contains the record's fields, and
 * its other fields are skipped. If the data is damaged, returns false and leaves `r` empty. */
bool split_record_decode(struct split_record *r, const void *p, size_t n);
void split_record_encode(const struct split_record *r, struct buf *out);
bool split_record_equal(const struct split_record *a, const struct split_record *b);

/* Whether side `a` of a split wins against side `b`. Each takeover or recovery raises the Raft term by a large step
 * (RAFT_RECOVERY_TERM_STEP). If one side's term is ahead by such a step, that side wins. Otherwise the side with the
 * later epoch wins. If neither outranks the other, `a` and `b` are the same side. */
bool split_outranks(struct split_rank a, struct split_rank b);
bool split_is_same_side(struct split_rank a, struct split_rank b);
void split_raise_rank(struct split_rank *rank, struct split_rank to);

/* Returns the newest epoch in `r`, or zeros if `r` lists none. */
struct split_epoch split_last_epoch(const struct split_record *r);
struct split_rank split_rank_of(const struct split_record *r); /* leaves `generation` at 0 */
const struct split_epoch *split_find_epoch(const struct split_record *r, raft_index index);
const struct split_epoch *split_find_child(const struct split_record *r, raft_index parent);
/* Returns the first epoch of `r` that outranks the side `rank`, or NULL. */
const struct split_epoch *split_find_fork(const struct split_record *r, struct split_rank rank);
void split_add_epoch(struct split_record *r, const struct split_epoch *e);

/* ---- nodes ---- */

/* Find the node with the same id and the same data directory as `like`, or return NULL. The data directories are
 * compared by `incarnation`. If an incarnation is unknown, they are compared by `key`. If a key is unknown too, the id
 * alone decides. */
struct split_node *split_find_node(const struct split_node *nodes, size_t n,
                                   const struct split_node *like);
/* Returns the entry for `node` in r->nodes, and adds the entry if it is missing. If r->nodes is full, this function
 * evicts a node that has stopped or is lost. Returns NULL if no node can be evicted. */
struct split_node *split_add_node(struct split_record *r, const struct split_node *node,
                                  int64_t now_s);
bool split_node_is_open(const struct split_node *node);
/* Returns the role in which the host of `node` should rejoin. `own` is the record of the node's side, and `winner` that
 * of the side that it rejoins. The host keeps its role, but a takeover by either side makes a voter a standby. */
enum split_role split_role_to_rejoin(const struct split_node *node, const struct split_record *own,
                                     const struct split_record *winner);
/* Make the cluster keep polling `node` for its state, although that node was removed from the cluster. If `r` does not
 * list the node yet, this function adds it with the state SPLIT_LOST, so that the node does not keep the split open. */
void split_watch_node(struct split_record *r, const struct split_node *node, int64_t now_s);
bool split_node_is_watched(const struct split_node *node, int64_t now_s);
/* Whether the node may be serving another side of the split. Normally that is possible only until the node has stopped
 * or been declared lost. But a former member that the cluster still trusts (node->may_continue) may also serve after
 * that, until node->until_s. */
bool split_node_may_serve(const struct split_node *node, int64_t now_s);
/* Whether `key` is the public key of a former member that the cluster still trusts (split_node.may_continue). */
bool split_may_continue(const struct split_record *r, const char *key, int64_t now_s);
void split_declare_lost(struct split_record *r, raft_id id);

/* ---- unmerged changes ---- */

bool split_changes_are_open(const struct split_changes *c);
/* Whether the changes `c` need not be added to `r`: either `r` already lists them, or the cluster that holds `r`
 * already has them in its data. */
bool split_knows_changes(const struct split_record *r, const struct split_changes *c);
/* Whether the split still waits for node `id`: the node has neither stopped nor been declared lost, or it has changes
 * that are neither merged nor discarded. */
bool split_awaits_node(const struct split_record *r, raft_id id);
void split_add_changes(struct split_record *r, const struct split_changes *c);
/* Record that `raftctl merge` merged a backup that holds the changes from backup->common up to backup->newest. Each
 * entry of r->changes that the backup covers is marked as merged, whichever node reported the entry. */
void split_note_merged(struct split_record *r, const struct split_changes *backup);
void split_discard(struct split_record *r, const struct split_changes *c);

/* Returns the name of the backup file, in a node's data directory, that holds the unmerged changes up to `newest`. */
struct split_backup_name {
	char text[64];
} split_backup_name(struct raft_pos newest);
#define SPLIT_BACKUP_PATTERN "left-out-*.backup"

#endif
