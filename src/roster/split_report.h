/* A *report* describes a node and its side of a split (split.h). Reports are signed, so any node or client can relay
 * them, even between sides that refuse each other's certificates. A node also stores its own report in a file. */
#ifndef RFS_ROSTER_SPLIT_REPORT_H
#define RFS_ROSTER_SPLIT_REPORT_H

#include "roster.h"

#define SPLIT_MEMBERS_MAX 16u
#define SPLIT_COPIES_MAX  8u

struct split_side {
	struct split_rank rank;
	struct split_node members[SPLIT_MEMBERS_MAX];
	size_t n_members;
	struct split_record record;
};

struct split_report {
	/* The node that made the report. Here, the state SPLIT_UNHEARD means that the node's side lost the split, and
	 * the node is still counting its unmerged changes. The id is 0 if a client made the report. */
	struct split_node sender;
	struct split_side side;

	/* The side that won the split, and so made the sender stop serving. winner.term is 0 if there is no such
	 * side. */
	struct split_side winner;
	/* The public key of the trusted node whose signed report told the sender about `winner`, or "" if no trusted
	 * node did. A cluster without managed certificates has no keys, and stores any non-empty text here instead. */
	char voucher[SPLIT_KEY_BYTES];
	/* The side that won the split still lists the sender as a member, so the sender can copy that side's data. */
	bool will_follow;
	/* An administrator chose the winning side with `raftctl rejoin`. That choice overrides split_outranks(). */
	bool has_yielded;

	/* The sender's changes that the winning side does not have. own.node is 0 if there are none. */
	struct split_changes own;
	bool is_saved; /* the changes in `own` are saved in a backup file, or there are none */
	char save_error[256]; /* why the backup could not be written */
	/* Unmerged changes besides `own` that the winning side may not know about. They come from earlier splits, or
	 * from other nodes. */
	struct split_changes pending[SPLIT_CHANGES_MAX];
	size_t n_pending;

	/* The first epochs of sides that were recovered from a copy of a node that kept running on the sender's side. */
	struct split_epoch copies[SPLIT_COPIES_MAX];
	size_t n_copies;

	/* Only in a reply: the part of the sender's roster (roster.h) that the requesting host may see. */
	const void *roster;
	uint32_t roster_len;
};

/* ---- split_codec.c ---- */

/* Returns NULL if the report is empty or invalid. The caller frees the result, whose `roster` points into `p`. */
struct split_report *split_report_decode(const void *p, size_t n);
void split_report_encode(const struct split_report *r, struct buf *out);

/* ---- split_report.c ---- */

/* Returns a struct split_node for node `id`. The node's key and name are taken from `roster`, which may be NULL. */
struct split_node split_describe_node(raft_id id, uint64_t incarnation, const char *address,
                                      const struct roster *roster);
bool split_has_member(const struct split_side *side, const struct split_node *node);
/* Whether both sides list a node with the same id and data directory, which shows that they were once one cluster. */
bool split_are_related(const struct split_side *a, const struct split_side *b);

static inline bool split_report_has_winner(const struct split_report *r)
{
	return r->winner.rank.term != 0;
}

/* Returns the entry of r->copies from which `side` descends, or NULL. */
const struct split_epoch *split_report_find_copy(const struct split_report *r,
                                                 const struct split_side *side);
void split_report_clear_winner(struct split_report *r);
/* Whether the data of the node that made the report `r` may be replaced. That requires that the node has saved its
 * unmerged changes in a backup, and that the winning side lists them in its split record. */
bool split_report_is_filed(const struct split_report *r);

/* Apply the report `r` to `record`, the split record of the side `own`. If `is_authentic` is false (the origin of `r`
 * is not verified), `r` can mark a node as serving another side, but cannot mark a node as stopped. */
void split_take_report(struct split_record *record, const struct split_side *own,
                       const struct split_report *r, bool is_authentic, int64_t now_s);

/* Make a split report for a client. It describes the side of the split that the client's roster `own` comes from. The
 * caller frees the result. */
struct split_report *split_report_of_roster(const struct roster *own);
/* Whether a client must leave its side of a split, and switch to the side that sent the report `r`. `own` is the
 * client's roster. The caller must have verified the signature of `r`. */
bool split_calls_back(const struct split_report *r, const struct roster *own, int64_t now_s);

#endif
