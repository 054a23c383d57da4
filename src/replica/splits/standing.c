#include "standing.h"

#include <stdio.h>
#include <string.h>
#include "../../base/check.h"

#define SERVES   STANDING_SERVES
#define PRESUMES STANDING_PRESUMES
#define DEFEATED STANDING_DEFEATED
#define YIELDED  STANDING_YIELDED
#define NEVER    STANDING_COUNT

/* A rumour never overrides a decision, and no fact about a copy overrides an administrator. */
/* clang-format off */
static const enum standing transitions[STANDING_EVENT_COUNT][STANDING_COUNT] = {
	/* before:                SERVES    PRESUMES  DEFEATED  YIELDED */
	[STANDING_NO_NEWS]     = {NEVER,    NEVER,    NEVER,    NEVER},
	[STANDING_ON_UPDATE]   = {NEVER,    NEVER,    DEFEATED, YIELDED},
	[STANDING_ON_DEFEAT]   = {DEFEATED, DEFEATED, DEFEATED, DEFEATED},
	[STANDING_ON_CHOICE]   = {YIELDED,  YIELDED,  YIELDED,  YIELDED},
	[STANDING_ON_RUMOUR]   = {PRESUMES, PRESUMES, NEVER,    NEVER},
	[STANDING_ON_LAPSE]    = {NEVER,    SERVES,   SERVES,   SERVES},
	[STANDING_ON_COPY]     = {NEVER,    SERVES,   SERVES,   NEVER},
	[STANDING_ON_NEW_SIDE] = {NEVER,    SERVES,   SERVES,   SERVES},
};
/* clang-format on */

/* ---- the stored form ---- */

enum standing standing_of(const struct split_report *own)
{
	if (!split_report_has_winner(own))
		return SERVES;
	if (own->has_yielded)
		return YIELDED;
	return own->voucher[0] != '\0' ? DEFEATED : PRESUMES;
}

bool standing_is_decided(const struct split_report *own)
{
	return standing_of(own) == DEFEATED || standing_of(own) == YIELDED;
}

void standing_normalize(struct split_report *own)
{
	const uint64_t serial = own->sender.serial;

	if (standing_of(own) != SERVES)
		return;
	split_report_clear_winner(own);
	own->sender.serial = serial;
}

/* ---- the meaning of a report ---- */

const struct split_side *standing_claim_of(const struct split_report *r)
{
	return split_report_has_winner(r) ? &r->winner : &r->side;
}

bool standing_is_from_winner(const struct split_report *own, const struct split_report *r)
{
	const struct split_node *member =
	        split_find_node(own->winner.members, own->winner.n_members, &r->sender);

	return member != NULL && strcmp(member->key, r->sender.key) == 0 &&
	       split_is_same_side(own->winner.rank, r->side.rank);
}

/* A witness and a node with a damaged store do not know their epoch. */
static bool is_complete(const struct split_side *side)
{
	const bool is_first_epoch = !raft_has_recovery_between(0, side->rank.term);

	return side->n_members > 0 && side->rank.term != 0 &&
	       (side->rank.epoch != 0 || is_first_epoch);
}

static bool describes_winner(const struct split_report *own, const struct split_report *r,
                             bool is_trusted)
{
	if (split_report_has_winner(r))
		return false;
	return standing_is_from_winner(own, r) ||
	       (is_trusted && split_is_same_side(r->side.rank, own->winner.rank));
}

/* Whether an administrator has given up this node's side on the sender's host. */
static bool passes_on_choice(const struct split_report *own, const struct split_report *r)
{
	return r->has_yielded && split_report_has_winner(r) &&
	       split_is_same_side(r->side.rank, own->side.rank) &&
	       !split_is_same_side(r->winner.rank, own->side.rank);
}

/* The first rule that applies decides. */
enum standing_event standing_judge(const struct split_report *own, const struct split_report *r,
                                   const struct standing_facts *facts)
{
	const struct split_side *claim = standing_claim_of(r);
	const bool is_first_hand = !split_report_has_winner(r);

	if (!is_complete(claim))
		return STANDING_NO_NEWS;
	/* Only a higher side replaces a decided winner. */
	if (standing_is_decided(own) && !split_outranks(claim->rank, own->winner.rank))
		return describes_winner(own, r, facts->is_trusted) ? STANDING_ON_UPDATE
		                                                   : STANDING_NO_NEWS;
	/* An administrator's choice counts more than the ranks, and the one on this host counts most. */
	if (standing_of(own) == YIELDED && facts->is_rejoining)
		return STANDING_NO_NEWS;
	if (facts->is_trusted && passes_on_choice(own, r))
		return STANDING_ON_CHOICE;
	if (facts->is_copy || !split_outranks(claim->rank, own->side.rank))
		return STANDING_NO_NEWS;
	if (facts->is_trusted)
		return STANDING_ON_DEFEAT;
	if (is_first_hand && facts->has_given_up && !standing_is_decided(own) &&
	    !split_outranks(own->winner.rank, claim->rank))
		return STANDING_ON_RUMOUR;
	return STANDING_NO_NEWS;
}

/* ---- transitions ---- */

static void check_invariants(const struct split_report *own)
{
	const enum standing standing = standing_of(own);

	/* A node serves exactly as long as it says so, and then has no changes to hand over. */
	rfs_check((standing == SERVES) == (own->sender.state == SPLIT_SERVES));
	rfs_check(standing != SERVES ||
	          (own->voucher[0] == '\0' && !own->has_yielded && own->own.node == 0));
}

void standing_apply(struct split_report *own, enum standing_event event,
                    const struct split_side *winner, const char *voucher)
{
	const enum standing next = transitions[event][standing_of(own)];

	rfs_check(next != NEVER);
	rfs_check((next == SERVES) == (winner == NULL));
	/* Only an administrator can contradict the ranks, and no known copy ever wins by them. */
	if (event == STANDING_ON_DEFEAT)
		rfs_check(split_outranks(winner->rank, own->side.rank) &&
		          split_report_find_copy(own, winner) == NULL);
	if (next == SERVES) {
		split_report_clear_winner(own);
	} else {
		own->winner = *winner;
		own->has_yielded = next == YIELDED;
		if (event != STANDING_ON_UPDATE)
			(void)snprintf(own->voucher, sizeof(own->voucher), "%s", voucher);
		if (own->sender.state == SPLIT_SERVES)
			own->sender.state = SPLIT_UNHEARD;
	}
	rfs_check(standing_of(own) == next);
	check_invariants(own);
}
