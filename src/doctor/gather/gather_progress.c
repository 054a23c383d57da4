/* Tracks the progress of each member while doctor repeatedly asks the nodes for their status. */
#include "../../client/health/tolerance.h"
#include "../../status/catch_up.h"
#include "gather.h"

static struct progress_facts *find_progress(struct facts *f, raft_id id)
{
	for (size_t i = 0; i < f->n_progress; i++)
		if (f->progress[i].id == id)
			return &f->progress[i];
	if (f->n_progress == WIRE_MEMBERS_MAX)
		return NULL;
	f->progress[f->n_progress] = (struct progress_facts){.id = id, .goal = UINT64_MAX};
	return &f->progress[f->n_progress++];
}

/* Record the progress of member `m`, and return whether it still lags. A member lags until it has applied the log up to
 * the index p->goal. It also lags while it waits to become a voter, or is marked as rolled back.
 *
 * For a follower, the goal is the leader's commit index at doctor's first request. For the leader, it is its own last
 * log index at that time. The goal never rises, but a new leader with a lower index lowers it. */
static bool follow_member(struct facts *f, const struct wire_status *leader,
                          const struct wire_member *m, uint64_t now_ms)
{
	const struct survey_node *n = facts_answer_of(f, m->id);
	const uint64_t goal = m->id == leader->node_id ? leader->last : leader->commit;
	const struct catch_up c = catch_up_of(f->survey, m->id);
	struct progress_facts *p = find_progress(f, m->id);
	uint64_t position;

	if (p == NULL)
		return false;
	p->stood_ms = 0;
	if (n == NULL)
		return false;
	position = n->status.applied + (c.is_snapshot ? c.done : 0);
	/* Appending entries also counts as progress, but only for a follower that has applied all entries that it knows
	 * to be committed. Otherwise a growing log would hide that applying is stuck. */
	if (n->status.applied >= n->status.commit && m->id != leader->node_id)
		position += n->status.durable;
	if (p->goal == UINT64_MAX || position != p->position || c.is_moving)
		p->moved_ms = now_ms;
	p->position = position;
	p->goal = goal < p->goal ? goal : p->goal;
	if (n->status.applied >= p->goal && !m->promote && !n->status.is_rolled_back)
		return false;
	p->stood_ms = now_ms - p->moved_ms;
	return true;
}

bool gather_progress(struct facts *f, uint64_t now_ms)
{
	const struct wire_status *st = view_members(f->survey);
	bool is_behind = false;

	if (!tolerance_of_survey(f->survey).has_quorum) {
		f->n_progress = 0;
		return false;
	}
	for (size_t i = 0; i < st->n_members; i++)
		is_behind |= follow_member(f, st, &st->members[i], now_ms);
	return is_behind;
}
