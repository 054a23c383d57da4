/* Waits for a change of the voters to complete. */
#include "votes.h"

#include "../status/catch_up.h"

#define POLL_MS           100u
#define TIMEOUTS_PER_STEP 3u

static bool is_any_catching_up(const struct survey *s, const struct wire_admin *ask)
{
	for (size_t i = 0; i < ask->n_members; i++) {
		const struct catch_up p = catch_up_of(s, ask->members[i]);

		if (view_node_runs(s, ask->members[i]) && (p.is_snapshot || p.is_moving))
			return true;
	}
	return false;
}

static bool is_rejected_by(const struct survey *s, raft_id id)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (id != 0 && n->at.id == id && n->err.code == RFS_EIDENTITY)
			return survey_answer_of(s, id) == NULL;
	return false;
}

const struct survey *votes_wait(struct cluster *c, const struct wire_admin *ask)
{
	return votes_wait_unless_locked_out(c, ask, 0, &(bool){false});
}

const struct survey *votes_wait_unless_locked_out(struct cluster *c, const struct wire_admin *ask,
                                                  raft_id id, bool *is_locked_out)
{
	uint64_t progress_ms = cluster_now_ms(c);

	do {
		struct survey *s = cluster_survey(c, c->timeout_ms, SITES_GRACE_MS);

		if (standbys_have_votes(s, ask))
			return s;
		if (is_any_catching_up(s, ask))
			progress_ms = cluster_now_ms(c);
		*is_locked_out = is_rejected_by(s, id);
		survey_end(s);
	} while (!*is_locked_out &&
	         cluster_pause(c, POLL_MS, progress_ms + TIMEOUTS_PER_STEP * c->timeout_ms));
	return NULL;
}
