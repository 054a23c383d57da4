/* Finds the age of each standby's data, and chooses the voters for a takeover or a switchover. */
#include "standbys.h"

#include <errno.h>
#include <string.h>
#include "../../base/log.h"
#include "../../wire/fitness.h"
#include "../backup_status.h"

bool standbys_include(const struct survey *s, raft_id id)
{
	return wire_member_is_standby(survey_member_of(view_members(s), id));
}

bool standbys_are_switching(const struct wire_status *st)
{
	if (st == NULL || !st->conf_joint)
		return false;
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++)
		if (!m->learner && !m->is_witness && !m->only_old && !m->only_new)
			return false;
	return true;
}

bool standbys_may_take_over(const struct wire_status *st, const struct wire_member *m)
{
	return wire_member_is_standby(m) ||
	       (m != NULL && m->only_new && !m->is_witness && standbys_are_switching(st));
}

/* ---- the age of the data ---- */

static bool is_better_bound(const struct wire_member *m, struct standby_age age)
{
	if (m->is_lag_unknown)
		return !age.is_known && m->behind_ms > age.ms;
	return m->behind_ms != 0 && (!age.is_known || m->behind_ms < age.ms);
}

/* Returns how far the standby `id` lags. The standby's own value is used if the standby responded. Otherwise, the
 * lowest value that another node reports for the standby is used. That value can be too high, because a node assumes
 * that the standby has received nothing since the two were last in contact. */
struct standby_age standbys_age_of(const struct survey *s, raft_id id)
{
	const struct survey_node *own = survey_answer_of(s, id);
	struct standby_age age = {0};

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_member *m = survey_member_of(&n->status, id);

		if (n->reachable && (own == NULL || n == own) &&
		    standbys_may_take_over(&n->status, m) && is_better_bound(m, age))
			age = (struct standby_age){m->behind_ms, !m->is_lag_unknown,
			                           m->is_lag_estimate};
	}
	return age;
}

/* A known lag is rounded up, so that the text never makes the standby's data seem newer than it is. */
void standbys_put_age(struct standby_age age, struct buf *out)
{
	const uint64_t tenths = (age.ms + 99) / 100;

	if (!age.is_known && age.ms < STANDBYS_LATE_MS) {
		buf_printf(out, "behind by an unknown time");
		return;
	}
	buf_printf(out, "%s", !age.is_known ? "at least " : age.is_estimate ? "an estimated " : "");
	if (tenths < 100) {
		buf_printf(out, "%llu.%llu s", ull(tenths / 10), ull(tenths % 10));
	} else {
		const uint64_t seconds = (age.ms + (age.is_known ? 999 : 0)) / 1000;

		buf_printf(out, "%llu s", ull(seconds));
		if (seconds >= 120) {
			buf_printf(out, " (");
			backup_status_put_age(out, seconds);
			buf_printf(out, ")");
		}
	}
	buf_printf(out, " behind");
}

bool standbys_put_late(const struct survey *s, struct buf *out)
{
	const struct wire_status *st = view_members(s);
	unsigned found = 0;

	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		const raft_id id = st->members[i].id;
		const struct standby_age age = standbys_age_of(s, id);

		if (!wire_member_is_standby(&st->members[i]) || age.ms < STANDBYS_LATE_MS)
			continue;
		buf_printf(out, "%s node %llu is ", found++ == 0 ? "standby" : ", and standby",
		           ull(id));
		standbys_put_age(age, out);
	}
	return found > 0;
}

/* ---- choosing the voters for a takeover or a switchover ---- */

int standbys_check_fitness(const struct view *v, raft_id id, struct rfs_err *err)
{
	struct fitness_group group = {0};

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if (wire_member_is_standby(n->member) && n->report.id != 0)
			group.reports[group.n++] = &n->report;
	return fitness_check(&group, id, err);
}

/* Skip standbys whose health is not NODE_WORKS, because warnings_of_node() already warns about them. */
bool standbys_put_unfit(const struct survey *s, struct buf *out)
{
	unsigned found = 0;
	struct view v;

	view_init(&v, s);
	for (const struct view_node *n = v.nodes; n < v.nodes + v.n; n++) {
		struct rfs_err why = {0};

		if (wire_member_is_standby(n->member) && n->health == NODE_WORKS &&
		    n->report.id != 0 && standbys_check_fitness(&v, n->id, &why) != 0)
			buf_printf(out, "%s node %llu %s",
			           found++ == 0 ? "the standbys are not ready for a switchover:"
			                        : ", and",
			           ull(n->id), why.msg);
	}
	return found > 0;
}

/* Whether the node `n` is a standby with intact data that could take over. This function uses the node's own list of
 * members, not the leader's, because the node checks its own list when it is asked to take over. */
static bool can_take_over(const struct survey_node *n)
{
	const struct wire_status *st = &n->status;

	return n->reachable && !n->hidden && st->last != 0 && !st->is_damaged && !st->is_diverged &&
	       standbys_may_take_over(st, survey_member_of(st, st->node_id));
}

/* Whether the log of `a` is newer than that of `b`. The lower node id breaks a tie, so that all hosts choose the same
 * node. */
static bool is_newer(const struct wire_status *a, const struct wire_status *b)
{
	if (a->last_term != b->last_term)
		return a->last_term > b->last_term;
	return a->last != b->last ? a->last > b->last : a->node_id < b->node_id;
}

const struct survey_node *standbys_find_newest(const struct survey *s)
{
	const struct survey_node *newest = NULL;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (can_take_over(n) && (newest == NULL || is_newer(&n->status, &newest->status)))
			newest = n;
	return newest;
}

static int explain_missing_standby(const struct survey *s, struct rfs_err *err)
{
	const struct wire_status *st = view_members(s);

	if (st == NULL)
		return rfs_err_set(err, RFS_ENOQUORUM, "no node responds");
	if (strcmp(st->role, "removed") == 0)
		return rfs_err_set(err, -EBUSY,
		                   "the nodes that respond were removed from the cluster, for "
		                   "example by an earlier takeover");
	for (size_t i = 0; i < st->n_members; i++)
		if (standbys_may_take_over(st, &st->members[i]))
			return rfs_err_set(err, RFS_ENOQUORUM,
			                   "no standby with intact data responds");
	return rfs_err_set(err, -ENOENT, "the cluster has no standby");
}

const struct survey_node *standbys_plan_takeover(const struct survey *s, struct wire_admin *ask,
                                                 struct rfs_err *err)
{
	const struct survey_node *newest = standbys_find_newest(s);

	if (newest == NULL) {
		(void)explain_missing_standby(s, err);
		return NULL;
	}
	*ask = (struct wire_admin){.kind = WIRE_ADMIN_TAKE_OVER, .term = newest->status.last_term};
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && !n->hidden && ask->n_members < WIRE_MEMBERS_MAX &&
		    standbys_may_take_over(&newest->status,
		                           survey_member_of(&newest->status, n->at.id)))
			ask->members[ask->n_members++] = n->at.id;
	return newest;
}

void standbys_plan_switchover(const struct survey *s, const raft_id *without, size_t n,
                              struct wire_admin *ask)
{
	const struct wire_status *st = view_members(s);

	*ask = (struct wire_admin){.kind = WIRE_ADMIN_SWITCH};
	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		bool is_chosen = wire_member_is_standby(&st->members[i]);

		for (size_t k = 0; k < n; k++)
			is_chosen &= without[k] != st->members[i].id;
		if (is_chosen)
			ask->members[ask->n_members++] = st->members[i].id;
	}
}

bool standbys_have_votes(const struct survey *s, const struct wire_admin *ask)
{
	const struct wire_status *st = view_members(s);
	const struct wire_member *leader = st != NULL ? survey_member_of(st, st->leader_id) : NULL;

	if (leader == NULL || leader->learner || st->leader_id != st->node_id || st->conf_joint ||
	    st->conf_index > st->commit)
		return false;
	for (size_t i = 0; i < ask->n_members; i++) {
		const struct wire_member *m = survey_member_of(st, ask->members[i]);

		if (m == NULL || m->learner)
			return false;
	}
	return true;
}
