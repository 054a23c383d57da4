/* The record of a *split*: `raftctl takeover` or `recover` has begun a new epoch, and other nodes may continue the old
 * one. The split is *open* until each of these nodes has stopped or is declared lost, and its changes are merged or
 * discarded (docs/internals/splits.md).
 *
 * The record is part of the roster, so it is replicated with every protocol version, and each host has a copy. In a
 * cluster without managed certificates, the roster consists of the record alone. */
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
#define SPLIT_WATCH_S       ((int64_t)30 * 86400) /* see split_node.until_s */

/* How an epoch began. An epoch is named by its first log index; that of a new cluster is 0. */
struct split_epoch {
	raft_index index, parent;
	raft_term term;
	struct raft_pos end; /* of the founder's log in the parent; zeros: not known */
	raft_index commit;   /* up to here, that log was certainly committed */
	raft_id founder;
	bool is_takeover;
	uint64_t access_hash; /* of the access rules and groups at `end`, for `raftctl merge` */
};

/* Orders the sides of a split. */
struct split_rank {
	raft_term term; /* any term of the epoch */
	raft_index epoch;
	uint64_t generation; /* of the side's roster */
};

/* The numbers are part of the protocol. */
enum split_state {
	SPLIT_UNHEARD = 0,
	SPLIT_SERVES = 1,  /* the other side */
	SPLIT_STOPPED = 2, /* and has counted its changes */
	SPLIT_LOST = 3,    /* says the administrator */
};

struct split_node {
	raft_id id;
	uint64_t incarnation;      /* 0: not known */
	char key[SPLIT_KEY_BYTES]; /* "": not known */
	char name[CERT_WORD_MAX + 1], address[SPLIT_ADDRESS_BYTES];
	uint32_t state;  /* enum split_state */
	uint64_t serial; /* the node raises it with each new state */
	/* Until this date, the node is asked for its state even if it has stopped or is lost. 0: its host has come back. */
	int64_t until_s;
	bool may_continue; /* until then, a recovery of that node stops this side */
};

/* Changes that a node has, and the continuing side lacks. */
struct split_changes {
	raft_id node; /* 0: this only records a merge */
	char name[CERT_WORD_MAX + 1];
	raft_index epoch;
	struct raft_pos newest;
	raft_index common; /* the last entry that both sides have; 0: not known */
	uint64_t count;
	bool is_partial; /* there may be more than `count` */
	bool is_merged, is_discarded;
};

struct split_record {
	struct split_epoch epochs[SPLIT_EPOCHS_MAX]; /* the oldest first */
	struct split_node nodes[SPLIT_NODES_MAX];
	struct split_changes changes[SPLIT_CHANGES_MAX];
	size_t n_epochs, n_nodes, n_changes;
	struct split_rank rival; /* the highest values that another side has reported */
	/* The roster needs a higher generation than this, so that the clients of the other side accept it. */
	uint64_t defeated_generation;
};

/* ---- split_codec.c ---- */

/* The record's fields follow those of the roster, so `p` may be a whole roster. false: it is damaged; `r` is then empty. */
bool split_record_decode(struct split_record *r, const void *p, size_t n);
void split_record_encode(const struct split_record *r, struct buf *out);
bool split_record_equal(const struct split_record *a, const struct split_record *b);

/* ---- ranks and epochs ---- */

/* The side with more recoveries wins, and then the later one. If neither outranks the other, they are the same side. */
bool split_outranks(struct split_rank a, struct split_rank b);
bool split_is_same_side(struct split_rank a, struct split_rank b);
void split_raise_rank(struct split_rank *rank, struct split_rank to);

struct split_epoch split_last_epoch(const struct split_record *r); /* or zeros */
struct split_rank split_rank_of(const struct split_record *r);     /* without a generation */
const struct split_epoch *split_find_epoch(const struct split_record *r, raft_index index);
const struct split_epoch *split_find_child(const struct split_record *r, raft_index parent);
void split_add_epoch(struct split_record *r, const struct split_epoch *e);

/* ---- nodes ---- */

/* Find the node with the same id and, as far as is known, the same data. */
struct split_node *split_find_node(const struct split_node *nodes, size_t n,
                                   const struct split_node *like);
/* Returns the entry that the node has or gets; NULL if all entries are open. */
struct split_node *split_add_node(struct split_record *r, const struct split_node *node,
                                  int64_t now_s);
bool split_node_is_open(const struct split_node *node);
/* Keep asking a removed node for its state, without opening a split. */
void split_watch_node(struct split_record *r, const struct split_node *node, int64_t now_s);
bool split_node_is_watched(const struct split_node *node, int64_t now_s);
/* Whether the node is open, or may continue. */
bool split_node_may_serve(const struct split_node *node, int64_t now_s);
/* Whether a left-out node with this key may still continue the cluster instead. */
bool split_may_continue(const struct split_record *r, const char *key, int64_t now_s);
void split_declare_lost(struct split_record *r, raft_id id);

/* ---- changes ---- */

bool split_changes_are_open(const struct split_changes *c);
/* Whether the record lists these changes, or its side has them. */
bool split_knows_changes(const struct split_record *r, const struct split_changes *c);
/* Whether a node with this id is open, or has open changes. */
bool split_awaits_node(const struct split_record *r, raft_id id);
void split_add_changes(struct split_record *r, const struct split_changes *c);
/* A backup of `epoch` that ends at `newest` was merged from `common` on. That settles the changes of each node with the
 * same or an older log. */
void split_note_merged(struct split_record *r, const struct split_changes *backup);
void split_discard(struct split_record *r, const struct split_changes *c);

/* The file in the node's data directory that has these changes. */
struct split_backup_name {
	char text[64];
} split_backup_name(struct raft_pos newest);
#define SPLIT_BACKUP_PATTERN "left-out-*.backup"

#endif
