/* What a node says about its side of a split (split.h). Reports are signed, so any node or client can carry them, even
 * between sides that refuse each other's certificates. A node also keeps its own report in a file. */
#ifndef RFS_ROSTER_SPLIT_REPORT_H
#define RFS_ROSTER_SPLIT_REPORT_H

#include "roster.h"

#define SPLIT_MEMBERS_MAX 16u

struct split_side {
	struct split_rank rank;
	struct split_node members[SPLIT_MEMBERS_MAX];
	size_t n_members;
	struct split_record record;
};

struct split_report {
	/* SPLIT_UNHEARD: it has a winner, but is still counting. Id 0: a client has made the report from its roster. */
	struct split_node sender;
	struct split_side side;

	struct split_side winner; /* the side for which the sender has stopped; term 0: none */
	/* The key of the node that has vouched for the winner; "": none has. Without a roster, any other text. */
	char voucher[SPLIT_KEY_BYTES];
	bool will_follow; /* the winner has kept the sender, and can send it its data */
	bool has_yielded; /* an administrator has chosen the winner, whatever its rank */

	/* What the winner lacks of the sender; node 0: nothing. */
	struct split_changes own;
	bool is_saved;        /* `own` is in its backup, or is nothing */
	char save_error[256]; /* why it is not */
	/* Other changes that the continuing side may not know of: from earlier splits, or of other nodes. */
	struct split_changes pending[SPLIT_CHANGES_MAX];
	size_t n_pending;

	/* In an answer to a client: its part of the sender's roster. */
	const void *roster;
	uint32_t roster_len;
};

/* ---- split_codec.c ---- */

/* Returns NULL if the report is empty or not valid. It borrows `p` for its `roster`. The caller frees it. */
struct split_report *split_report_decode(const void *p, size_t n);
void split_report_encode(const struct split_report *r, struct buf *out);

/* ---- split_report.c ---- */

/* `roster` may be NULL. */
struct split_node split_describe_node(raft_id id, uint64_t incarnation, const char *address,
                                      const struct roster *roster);
bool split_has_member(const struct split_side *side, const struct split_node *node);
/* Whether the two sides name the same data directory, and so have once been one cluster. */
bool split_are_related(const struct split_side *a, const struct split_side *b);

static inline bool split_report_has_winner(const struct split_report *r)
{
	return r->winner.rank.term != 0;
}

void split_report_clear_winner(struct split_report *r);
/* Whether the sender may give up its data: its changes are saved, and the winner has recorded them. */
bool split_report_is_filed(const struct split_report *r);

/* Update the record of the side `own`. A report that is not `is_authentic` can open a split, but never close one. */
void split_take_report(struct split_record *record, const struct split_side *own,
                       const struct split_report *r, bool is_authentic, int64_t now_s);

/* For a client with the roster `own`: describe its side. The caller frees the result. */
struct split_report *split_report_of_roster(const struct roster *own);
/* Whether that client must change over to the side of the authentic report `r`. */
bool split_calls_back(const struct split_report *r, const struct roster *own, int64_t now_s);

#endif
