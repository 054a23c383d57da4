/* The file `lineage` in a node's directory: what the node remembers of its own past (lineage.h) and of
 * the other nodes (comparison.h, rollback.h).
 *
 * The file is a struct lineage_records as a protobuf message, and then its CRC32C. A job replaces it at
 * most once a second. It is only evidence: if it is missing, old or damaged, the node may overlook a
 * rollback, but never reports a false one. */
#ifndef RFS_REPLICA_LINEAGE_FILE_H
#define RFS_REPLICA_LINEAGE_FILE_H

#include "core.h"

#define LINEAGE_TERMS_MAX 256u
#define LINEAGE_PEERS_MAX (RAFT_MEMBERS_MAX + 1) /* a leader need not be a known member */

/* The committed entries from `first` to `last` have this term. Others may have it, too. */
struct term_span {
	raft_term term;
	raft_index first, last;
	uint64_t id;   /* index and checksum of the term's first command; 0: not known */
	bool is_whole; /* this node has applied each entry of the term up to `last` */
};

/* How far a node has come. Both values only grow, unless the node is rolled back. */
struct progress {
	raft_term term;
	struct raft_pos held; /* a committed entry on the node's disk */
};

struct peer_record {
	raft_id id;
	uint64_t incarnation;
	struct progress theirs; /* what this node remembers of the peer */
	struct progress ours;   /* what the peer remembers of this node, if that shows a rollback */
	raft_index differs_at;  /* not 0: the states of the two nodes differ after this entry */
	bool agrees;            /* the peer has agreed since the latest difference was found */
};

struct lineage_records {
	uint64_t incarnation;                      /* of this node */
	struct term_span terms[LINEAGE_TERMS_MAX]; /* the oldest first */
	size_t n_terms;
	struct peer_record peers[LINEAGE_PEERS_MAX];
	size_t n_peers;
	raft_index repaired; /* the entry with which the copy for a damaged store has ended */
	bool is_diverged;    /* only for tools: see datadir_is_diverged() */
};

struct lineage_file;

/* Borrows `name`. */
struct lineage_file *lineage_file_new(struct core *core, const struct file_ops *files,
                                      const char *name);
void lineage_file_free(struct lineage_file *lf); /* after the end of its job */
/* The other parts change the records in place. */
struct lineage_records *lineage_file_records(struct lineage_file *lf);

/* Read the file. The records stay empty if it is not valid, or is from another incarnation. */
void lineage_file_load(struct lineage_file *lf, uint64_t incarnation);
/* Call this regularly: it begins to write the file if the records have changed. */
void lineage_file_work(struct lineage_file *lf, bool is_urgent);
void lineage_file_save_now(struct lineage_file *lf); /* when the node stops; blocks */

#endif
