/* The rules by which a node stops serving after a split, and serves again (docs/internals/splits.md).
 *
 * A node's *standing* is stored in its report (roster/split_report.h), and only standing_apply() changes it. These
 * functions have no clock and no I/O; fencing.h supplies the facts, and carries out the result. */
#ifndef RFS_REPLICA_STANDING_H
#define RFS_REPLICA_STANDING_H

#include "../../roster/split_report.h"

enum standing {
	STANDING_SERVES, /* this node knows of no side that has won against its own */
	/* This node could not serve anyway, and believes a winner that no trusted node has confirmed. It only saves its
	 * changes for that side. */
	STANDING_PRESUMES,
	STANDING_DEFEATED, /* a trusted node has reported a side that outranks this node's */
	STANDING_YIELDED,  /* an administrator has chosen the winner with `raftctl rejoin` */
	STANDING_COUNT,
};

enum standing_event {
	STANDING_NO_NEWS,
	/* These name a winner: */
	STANDING_ON_UPDATE, /* the accepted winner describes itself again */
	STANDING_ON_DEFEAT,
	STANDING_ON_CHOICE, /* of an administrator, on this host or on that of another member */
	STANDING_ON_RUMOUR,
	/* These withdraw the winner: */
	STANDING_ON_LAPSE, /* the voucher is no longer trusted, or the node could serve after all */
	STANDING_ON_COPY,  /* the winner is only a copy (cloned_sides.h) */
	STANDING_ON_NEW_SIDE, /* a snapshot or a recovery has moved this node to another side */
	STANDING_EVENT_COUNT,
};

/* What a node knows besides the two reports. */
struct standing_facts {
	bool is_trusted; /* both the sender of the report and its voucher */
	bool is_copy;    /* the claimed winner is a copy, or may be one (cloned_sides.h) */
	bool has_given_up; /* this node has missed a recovery or was removed, so a lie costs no outage */
	bool is_rejoining; /* `raftctl rejoin` has named the side to which this node must yield */
};

enum standing standing_of(const struct split_report *own);
/* Whether the winner is certain. Only then does the node stop for it, or follow it. */
bool standing_is_decided(const struct split_report *own);
/* Make a report from the disk valid for the functions here. */
void standing_normalize(struct split_report *own);

/* Returns the side that the sender of `r` takes for the winner, which is its own as long as it serves. */
const struct split_side *standing_claim_of(const struct split_report *r);
/* Whether `r` comes from a member of the side that `own` accepts as the winner. */
bool standing_is_from_winner(const struct split_report *own, const struct split_report *r);
/* Returns what the signed report `r` means for the node with the report `own`. */
enum standing_event standing_judge(const struct split_report *own, const struct split_report *r,
                                   const struct standing_facts *facts);
/* Change `own` by the table of transitions; `event` must be possible in its standing. An event that names a winner
 * needs `winner`. A defeat and a choice also need the key of the node that vouches for it. */
void standing_apply(struct split_report *own, enum standing_event event,
                    const struct split_side *winner, const char *voucher);

#endif
