#include "cloned_sides.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../raft/conf.h"
#include "standing.h"

#define FORGET_MS 10000u /* the nodes of a copy send a report every 2 s */

struct cloned_sides {
	struct core *core;
	const struct peer_health *peer_health;
	struct wire_copy seen;
	uint64_t seen_ms;
};

struct cloned_sides *cloned_sides_new(struct core *core, const struct peer_health *peer_health)
{
	struct cloned_sides *cs = mem_alloc(sizeof(*cs));

	*cs = (struct cloned_sides){core, .peer_health = peer_health};
	return cs;
}

void cloned_sides_free(struct cloned_sides *cs)
{
	free(cs);
}

/* ---- suspicion ---- */

static const struct split_node *find_member(const struct split_side *side, raft_id id)
{
	return split_find_node(side->members, side->n_members, &(struct split_node){.id = id});
}

/* Whether node `id` is the same host here and on `side`. A rebuilt node keeps only its key. */
static bool is_on_both_sides(const struct split_report *own, const struct split_side *side,
                             raft_id id)
{
	const struct split_node *here =
	        id == own->sender.id ? &own->sender : find_member(&own->side, id);
	const struct split_node *there = find_member(side, id);

	if (here == NULL || there == NULL)
		return false;
	return split_has_member(side, here) ||
	       (here->key[0] != '\0' && strcmp(here->key, there->key) == 0);
}

/* Whether this node, which has never made the recovery `fork` that names it, is the original. It may instead have been
 * rolled back after a real recovery, and must then follow the other members of `side`. */
static bool is_original(const struct cloned_sides *cs, const struct split_side *side,
                        const struct split_epoch *fork)
{
	const struct raft_status st = core_status(cs->core);
	const bool has_newer_log = fork->end.index != 0 && raft_pos_is_older(fork->end, st.last);

	return side->n_members == 1 || st.leader != 0 || has_newer_log;
}

/* Whether node `id` sends messages, and has not left this node's side. */
static bool answers_on_this_side(const struct cloned_sides *cs, raft_id id)
{
	const struct wire_health *health = peer_health_of(cs->peer_health, id);

	return health != NULL &&
	       !raft_has_recovery_between(core_status(cs->core).last.term, health->term);
}

/* Returns the epoch with which `side` began, if its founder still runs on this node's side. Otherwise returns NULL. */
static const struct split_epoch *find_suspect(const struct cloned_sides *cs,
                                              const struct split_report *own,
                                              const struct split_side *side)
{
	const struct raft_status st = core_status(cs->core);
	const struct split_epoch *fork = split_find_fork(&side->record, own->side.rank);

	/* A node that no longer serves has nothing to protect. */
	if (standing_of(own) != STANDING_SERVES || raft_has_recovery_between(st.last.term, st.term))
		return NULL;
	if (fork == NULL || !is_on_both_sides(own, side, fork->founder))
		return NULL;
	if (fork->founder == core_id(cs->core))
		return is_original(cs, side, fork) ? fork : NULL;
	return answers_on_this_side(cs, fork->founder) ? fork : NULL;
}

raft_id cloned_sides_find_original(const struct cloned_sides *cs, const struct split_report *own,
                                   const struct split_side *side)
{
	const struct split_epoch *copy = split_report_find_copy(own, side);

	if (copy == NULL)
		copy = find_suspect(cs, own, side);
	return copy != NULL ? copy->founder : 0;
}

/* ---- proof ---- */

static bool add_copy(struct split_report *own, const struct split_epoch *copy)
{
	for (size_t i = 0; i < own->n_copies; i++)
		if (own->copies[i].index == copy->index)
			return false;
	if (own->n_copies < SPLIT_COPIES_MAX) {
		own->copies[own->n_copies++] = *copy;
	} else {
		struct split_epoch *oldest = own->copies;

		for (size_t i = 1; i < own->n_copies; i++)
			if (own->copies[i].index < oldest->index)
				oldest = &own->copies[i];
		/* All nodes keep the same newest copies, so their lists settle. */
		if (copy->index < oldest->index)
			return false;
		*oldest = *copy;
	}
	log_warn(
	        "a takeover or recovery ran on a copy of node %llu, which still runs. This cluster "
	        "ignores that copy, and keeps serving",
	        ull(copy->founder));
	return true;
}

bool cloned_sides_learn(const struct cloned_sides *cs, struct split_report *own,
                        const struct split_report *r)
{
	const struct split_epoch *suspect = find_suspect(cs, own, standing_claim_of(r));
	bool has_changed = false;

	if (standing_of(own) == STANDING_YIELDED)
		return false;
	if (suspect != NULL && suspect->founder == core_id(cs->core))
		has_changed = add_copy(own, suspect);
	if (!split_is_same_side(r->side.rank, own->side.rank))
		return has_changed;
	for (size_t i = 0; i < r->n_copies; i++)
		if (split_find_epoch(&own->side.record, r->copies[i].index) == NULL)
			has_changed |= add_copy(own, &r->copies[i]);
	return has_changed;
}

/* ---- the warning ---- */

void cloned_sides_note_report(struct cloned_sides *cs, const struct split_report *own,
                              const struct split_report *r)
{
	const struct split_epoch *theirs = split_report_find_copy(own, &r->side);
	const struct split_epoch *ours = split_report_find_copy(r, &own->side);
	const struct split_epoch *copy = theirs != NULL ? theirs : ours;

	if (copy == NULL || standing_of(own) != STANDING_SERVES ||
	    standing_of(r) != STANDING_SERVES)
		return;
	cs->seen = (struct wire_copy){copy->founder, .is_own_side = theirs == NULL};
	memcpy(cs->seen.address, r->sender.address, sizeof(r->sender.address));
	cs->seen_ms = core_raft_ms(cs->core);
}

bool cloned_sides_is_seen(const struct cloned_sides *cs)
{
	return cs->seen.original != 0 && core_raft_ms(cs->core) - cs->seen_ms < FORGET_MS;
}

void cloned_sides_get_status(const struct cloned_sides *cs, struct wire_copy *st)
{
	if (cloned_sides_is_seen(cs))
		*st = cs->seen;
}
