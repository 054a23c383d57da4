/* The format of the file `lineage`. In it, a node remembers its own recent terms and the progress of its peers, to
 * detect a node whose disk was rolled back to an old image. A node uses the file through
 * replica/agreement/lineage_file.h; the offline tools use these functions directly. */
#ifndef RFS_WAL_LINEAGE_FORMAT_H
#define RFS_WAL_LINEAGE_FORMAT_H

#include "../base/buf.h"
#include "../entry/entry.h"
#include "file.h"

#define LINEAGE_TERMS_MAX 256u
#define LINEAGE_PEERS_MAX 16u

/* The committed entries from `first` to `last` have this term. Entries outside this range may have it too. */
struct term_span {
	raft_term term;
	raft_index first, last;
	/* After a rollback, two different terms can have the same number. This id distinguishes them. It is made of the
	 * index and the checksum of the term's first command, or is 0 if these are not known. */
	uint64_t id;
	/* This node has applied every entry from the beginning of the term up to `last`. It is false if a Raft snapshot
	 * has replaced some of these entries. */
	bool is_whole;
};

/* The term and the log position that a node has reached. Both values only grow, unless the node's disk is rolled back
 * to an old image. */
struct node_progress {
	raft_term term;
	/* The node has the committed log entries up to this position on its disk. */
	struct raft_pos held;
};

struct peer_record {
	raft_id id;
	uint64_t incarnation;
	/* The term and the log position that this node has seen the peer reach. */
	struct node_progress theirs;
	/* Set only if the peer has proved that this node's disk was rolled back to an old image. This node must not
	 * vote until it has reached this term and log position. They are usually the last ones that the peer has seen
	 * this node reach. */
	struct node_progress ours;
	/* Set only for the latest leader that contacted this node after this node's disk was rolled back: the end of
	 * that leader's log at the time. */
	struct raft_pos led_to;
	/* Set only if the peer was leader although this node's log does not list it as a voter: the position of a
	 * committed entry that this node is missing. */
	struct raft_pos missed;
	/* The index of a log entry after which the peer's state differed from this node's; 0 if no difference is
	 * known. */
	raft_index differs_at;
	/* The peer has confirmed that its data matches this node's. If this node finds a mismatch with any peer, it
	 * clears this flag for all peers. */
	bool agrees;
	bool was_member; /* this node has seen the peer in a Raft configuration */
};

struct lineage_records {
	/* The random number that this node chose when it created its data directory. */
	uint64_t incarnation;
	struct term_span terms[LINEAGE_TERMS_MAX]; /* this node's latest terms, the oldest first */
	size_t n_terms;
	struct peer_record peers[LINEAGE_PEERS_MAX];
	size_t n_peers;
	/* The applied index after this node last replaced its damaged store by a Raft snapshot. */
	raft_index repaired;
	/* The id of a node that this node has forgotten, or 0. That happens if this node's disk is rolled back to a
	 * time when it was the only voter, before the other nodes joined. Only the first forgotten node that is noticed
	 * is stored. */
	raft_id forgotten;
	/* This node's data conflicts with a peer's, and no majority agrees with it. The flag is stored only for the
	 * tools, which read it with datadir_is_diverged(). */
	bool is_diverged;
};

/* Read the file into the empty buffer `saved`, and decode it. Errors: RFS_ECORRUPT, RFS_EPROTO, -errno. */
[[nodiscard]] int lineage_format_read(const struct file_ops *f, const char *path, struct buf *saved,
                                      struct lineage_records *out);
/* Encode the whole file into `out`, replacing what `out` contained. */
void lineage_format_encode(const struct lineage_records *rs, struct buf *out);

#endif
