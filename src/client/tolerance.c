/* Computes how many more failures the cluster survives. The status page does the same in
 * survivedFailures() of metrics/page.html. */
#include "tolerance.h"

/* Returns the number of working voters minus the number that a majority needs. */
static int count_spare_voters(const struct tolerance *t)
{
	return (int)t->working - (int)(t->voters / 2 + 1);
}

/* Whether a voter works, if the leader has not answered. */
static bool seems_to_work(const struct survey *s, const struct survey_leader *leader, raft_id id)
{
	const struct survey_node *n = survey_answer_of(s, id);

	if (!leader->known)
		return n != NULL;
	return id == leader->id || (n != NULL && n->status.leader_id == leader->id);
}

struct tolerance tolerance_of_survey(const struct survey *s)
{
	struct tolerance old_group = {0}, new_group = {0}, t;
	const struct wire_status *st;
	struct survey_leader leader;

	survey_get_leader(s, &leader);
	/* The leader uses its latest configuration, even if that is not committed. */
	st = leader.claims ? &survey_answer_of(s, leader.id)->status : survey_membership(s);
	if (st == NULL)
		return (struct tolerance){0};
	for (size_t i = 0; i < st->n_members; i++) {
		const struct wire_member *m = &st->members[i];
		bool works = leader.claims ? m->up : seems_to_work(s, &leader, m->id);

		if (!m->learner && !m->only_new) {
			old_group.voters++;
			old_group.working += works;
		}
		if (!m->learner && !m->only_old) {
			new_group.voters++;
			new_group.working += works;
		}
	}
	t = count_spare_voters(&old_group) < count_spare_voters(&new_group) ? old_group : new_group;
	t.joint = st->conf_joint;
	t.has_quorum = leader.known && count_spare_voters(&t) >= 0;
	t.failures = t.has_quorum ? (unsigned)count_spare_voters(&t) : 0;
	return t;
}

void tolerance_describe(const struct tolerance *t, struct buf *out)
{
	if (t->voters == 0) {
		buf_printf(out, "no quorum: no member of the cluster answers");
		return;
	}
	if (!t->has_quorum)
		buf_printf(out, "no quorum");
	else if (t->failures == 0)
		buf_printf(out, "the cluster survives no more failures");
	else
		buf_printf(out, "the cluster survives %u more failure%s", t->failures,
		           t->failures == 1 ? "" : "s");
	buf_printf(out, ": %u of %u voters work%s", t->working, t->voters,
	           t->working == 1 ? "s" : "");
	if (count_spare_voters(t) < 0)
		buf_printf(out, ", but a quorum needs %u", t->voters / 2 + 1);
	else if (!t->has_quorum)
		buf_printf(out, ", but there is no leader");
	if (t->joint)
		buf_printf(out, " (the voters are being changed)");
}
