/* Cuts the main site off, takes over as `raftctl takeover` does, and brings the old site back as `raftctl rejoin`
 * does. */
#include "../../src/client/health/refusals.h"
#include "../../src/entry/split.h"
#include "../../src/raft/conf.h"
#include "certs.h"
#include "connections.h"
#include "rollbacks.h"
#include "sites.h"

#define ABSENCE_US_MAX 12000000u
#define TOLD_US        3000000u /* how long the old site may lead once it reaches the new one */

static bool is_of_old_site(const struct sim_node *v)
{
	return (v->sim->sites->takeover.old_site >> v->at & 1) != 0;
}

bool takeovers_have_cut(const struct sim *s)
{
	return s->sites != NULL && s->sites->takeover.state == TAKEOVER_WANTED;
}

bool takeovers_have_split(const struct sim *s)
{
	return s->sites != NULL && s->sites->takeover.state == TAKEOVER_DONE;
}

/* ---- the disaster ---- */

/* Some hosts of the site lose power, and the others only the link. */
static void cut_off(struct sim_node *v, uint64_t until_us, bool loses_power)
{
	struct sim *s = v->sim;

	s->rollbacks->nodes[v->at].away_until_us = until_us;
	for (unsigned way = 0; way < HOST_DIRECTIONS; way++)
		s->sites->host->cut_until_us[way][v->at] = until_us;
	v->absent = loses_power;
	if (loses_power && v->up)
		node_crash(v, END_POWER);
}

/* The old site learns of a takeover only if it knows the address of a standby. */
static bool may_forget_a_move(const struct sim_node *v)
{
	return v->sim->moves != NULL &&
	       (!v->up || raft_get_status(v->raft).durable < raft_get_status(v->raft).conf_index);
}

bool takeovers_cause(struct sim *s)
{
	struct sim_sites *all = s->sites;
	const struct raft_conf *conf = &s->nodes[0].conf_now;
	const uint64_t until_us =
	        s->now_us + rng_between(&all->rng, ABSENCE_US_MAX / 8, ABSENCE_US_MAX);
	const unsigned loss_permille = rng_permille(&all->rng, 500) ? 0 : 700;
	unsigned old_site = 0;

	if (all->takeover.state != TAKEOVER_NONE || all->unadded != 0 || all->switching.kind != 0 ||
	    conf->n_old > 0)
		return false;
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (!raft_conf_same(&v->conf_now, conf) || !raft_conf_is_member(conf, v->id) ||
		    !node_has_sound_data(v) || v->absent || may_forget_a_move(v))
			return false;
		old_site |= raft_conf_is_standby(conf, v->id) ? 0 : 1u << v->at;
	}
	if (old_site == (1u << s->plan.nodes) - 1)
		return false;
	sim_trace(s, "sites: the main site is cut off until %.3f", (double)until_us / 1000);
	all->takeover.state = TAKEOVER_WANTED;
	all->takeover.old_site = old_site;
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (is_of_old_site(v))
			cut_off(v, until_us, rng_permille(&all->rng, loss_permille));
	return true;
}

/* ---- the takeover ---- */

static bool begin_epoch(struct sim_node *v, struct store *store, struct wal *wal,
                        const struct wal_recovered *log)
{
	struct sim_takeover *t = &v->sim->sites->takeover;

	if (!recoveries_write_epoch(v, store, wal, log, &t->members, t->term_step))
		return false;
	t->epoch_term = log->term + t->term_step;
	return true;
}

static void rewrite_data(void *node)
{
	struct sim_node *v = node;
	struct sim *s = v->sim;
	struct sim_takeover *t = &s->sites->takeover;

	if (!v->up || v->dying || v->disk_faulty || v->full || t->state != TAKEOVER_WANTED)
		return;
	watch_ages_check(v, t->safe_us[v->at], "in a takeover");
	node_crash(v, END_KILL);
	sim_post(s, rng_between(&s->sites->rng, 1, 100000), SIM_RESTART, v->at);
	if (!node_change_data(v, begin_epoch))
		return;
	sim_trace(s, "node %u: takes over", v->at + 1);
	s->totals.takeovers++;
	t->state = TAKEOVER_DONE;
	rollbacks_begin_fork(s);
}

void takeovers_begin(void *node, const struct raft_conf *members, raft_term term_step)
{
	struct sim_node *v = node;

	v->sim->sites->takeover.members = *members;
	v->sim->sites->takeover.term_step = term_step;
	sim_after(v->sim, 1, rewrite_data, v);
}

static bool is_site_away(const struct sim *s)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (s->rollbacks->nodes[i].away_until_us != 0)
			return true;
	return false;
}

bool takeovers_decide(struct sim_sites *all)
{
	struct sim_takeover *t = &all->takeover;
	struct sim *s = all->sim;
	const struct survey_node *chosen;
	struct rfs_err why = {0};
	struct standby_age age;
	struct wire_admin ask;

	if (t->state != TAKEOVER_WANTED)
		return false;
	if (!is_site_away(s)) {
		t->state = TAKEOVER_OVER;
		return false;
	}
	chosen = standbys_plan_takeover(all->survey, &ask, &why);
	if (chosen == NULL || refusal_of_recovery(all->survey, chosen->at.id, &why) != 0) {
		sim_trace(s, "sites: no takeover, because %s", why.msg);
		return false;
	}
	age = standbys_age_of(all->survey, chosen->at.id);
	t->safe_us[chosen->at.id - 1] = age.is_known && !age.is_estimate
	                                        ? watch_ages_promise_us(s, t->asked_us, age.ms)
	                                        : 0;
	sites_send(all, &s->nodes[chosen->at.id - 1], &ask);
	return true;
}

/* ---- the return ---- */

static raft_term last_term_of(const struct sim_node *v)
{
	return raft_get_status(v->raft).last.term;
}

/* With managed certificates, the new site refuses the hello, and its reply has its term (src/net/revocation.c). */
static void hear_refusals(struct sim_node *old)
{
	const struct sim *s = old->sim;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (!v->up || is_of_old_site(v) || !connection_was_refused(old, v) ||
		    !split_leaves_out(last_term_of(old), last_term_of(v)))
			continue;
		node_begin_turn(old);
		replica_set_revoked(old->replica, true);
		node_end_turn(old);
		return;
	}
}

static struct sim_node *find_new_leader(const struct sim *s)
{
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (node_leads(v) && last_term_of(v) >= s->sites->takeover.epoch_term)
			return v;
	return NULL;
}

static bool have_standbys_followed(const struct sim *s, const struct sim_node *leader)
{
	const struct raft_conf *conf = raft_get_conf(leader->raft);

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		const struct raft_member *m = raft_conf_member(conf, v->id);

		if (!is_of_old_site(v) &&
		    (m == NULL || m->promote || !v->up ||
		     store_applied(v->store).term < s->sites->takeover.epoch_term))
			return false;
	}
	return conf->n_old == 0;
}

/* The model of the rosters ends at a fork, so with managed certificates the old hosts stay away. */
static void rejoin_old_site(struct sim *s, const struct sim_node *leader)
{
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (!is_of_old_site(v))
			continue;
		if (v->up)
			node_crash(v, END_KILL);
		v->absent = s->certs != NULL;
		if (s->certs != NULL)
			continue;
		node_wipe(v);
		v->joins = true;
		v->lost = false;
		node_start(v);
		s->sites->unadded |= 1u << v->at;
	}
	if (s->certs != NULL)
		s->certs->conf = *raft_get_conf(leader->raft);
	sim_trace(s, "sites: the old site has given up its data");
	s->sites->takeover.state = TAKEOVER_OVER;
	s->rollbacks->is_judged = true;
}

void takeovers_work(struct sim *s)
{
	struct sim_takeover *t = &s->sites->takeover;
	const struct sim_node *leader = find_new_leader(s);

	if (t->state != TAKEOVER_DONE)
		return;
	for (struct sim_node *v = s->nodes; s->certs != NULL && v < s->nodes + s->plan.nodes; v++)
		if (is_of_old_site(v) && node_takes_part(v) && !replica_has_given_up(v->replica))
			hear_refusals(v);
	if (s->now_us < s->rollbacks->quiet_since_us + TOLD_US)
		return;
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (node_leads(v) && last_term_of(v) < t->epoch_term)
			sim_fail(s,
			         "node %u of the old site still leads, although it reaches the new "
			         "one",
			         v->at + 1);
	if (s->now_us > s->rollbacks->quiet_since_us + TOLD_US + 1000000 && leader != NULL &&
	    have_standbys_followed(s, leader))
		rejoin_old_site(s, leader);
}
