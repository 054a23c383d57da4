/* Cuts the main site off, runs `raftctl takeover`, and checks that the old site stops. Its hosts then run
 * `raftctl rejoin`. */

#include "../../src/base/minmax.h"
#include "../../src/raft/conf.h"
#include "admin.h"
#include "certs.h"
#include "rollbacks.h"
#include "sites.h"
#include "splits.h"

/* `raftctl takeover` waits for the silent nodes until their connections time out, which takes 2 s. */
#define ABSENCE_US_MIN 3200000u
#define ABSENCE_US_MAX 13700000u
/* How long the old site may keep a leader once it can reach the new site. */
#define TOLD_US 3000000u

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

/* Disconnect node `v` of the main site until `until_us`. With `loses_power`, the node also crashes and stays off. */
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

bool takeovers_cause(struct sim *s)
{
	struct sim_sites *all = s->sites;
	const struct raft_conf *conf = &s->nodes[0].conf_now;
	const uint64_t until_us =
	        s->now_us + rng_between(&all->rng, ABSENCE_US_MIN, ABSENCE_US_MAX);
	const unsigned loss_permille = rng_permille(&all->rng, 500) ? 0 : 700;
	unsigned old_site = 0;

	if (all->takeover.state != TAKEOVER_NONE && EXCUSED(ONE_RECOVERY))
		return false;
	if ((all->unadded != 0 || all->switching.kind != 0 || conf->n_old > 0) &&
	    EXCUSED(TAKEOVER_NEEDS_KNOWN_SITES))
		return false;
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if ((!raft_conf_same(&v->conf_now, conf) || !raft_conf_is_member(conf, v->id) ||
		     !node_has_sound_data(v) || v->absent) &&
		    EXCUSED(TAKEOVER_NEEDS_KNOWN_SITES))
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

/* Let the hosts of the loads reach only the old site, so that their checks still hold. Two loads are stopped instead,
 * because they have no connections that could be cut: the clients of etcd's API, and the raftctl commands of
 * certs.h. */
static void leave_loads_at_old_site(struct sim *s)
{
	sim_note_fault(s, &s->plan.takeover);
	s->is_forked = true;
	if (!EXCUSED(CHECKS_KNOW_ONE_HISTORY))
		return;
	load_stop(&s->loads[LOAD_API]);
	load_stop(&s->loads[LOAD_ERRANDS]);
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		if (h->load != NULL) {
			h->firewall = ~s->sites->takeover.old_site;
			tcp_break_all(h);
		}
	for (struct sim_load *load = s->loads; load < s->loads + SIM_LOADS; load++)
		if (load->state == LOAD_WAITS && load != &s->loads[LOAD_PROGRAMS])
			load_stop(load);
}

static void let_programs_follow(struct sim *s)
{
	rollbacks_begin_fork(s);
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		h->firewall = 0;
}

static void rewrite_data(void *node)
{
	struct sim_node *v = node;
	struct sim *s = v->sim;
	struct sim_takeover *t = &s->sites->takeover;

	if (!v->up || t->state != TAKEOVER_WANTED ||
	    ((v->dying || v->disk_faulty || v->full) && EXCUSED(RECOVERY_NEEDS_SOUND_DISK)))
		return;
	watch_ages_check(v, t->safe_us[v->at], "in a takeover");
	node_crash(v, END_KILL);
	sim_post(s, rng_between(&s->sites->rng, 1, 100000), SIM_RESTART, v->at);
	if (!recoveries_take_over(v, &t->members, t->term_step))
		return;
	t->epoch_term = v->seen.term;
	sim_trace(s, "node %u: takes over", v->at + 1);
	s->totals.takeovers++;
	t->state = TAKEOVER_DONE;
	leave_loads_at_old_site(s);
}

void takeovers_begin(void *node, const struct raft_conf *members, raft_term term_step)
{
	struct sim_node *v = node;

	if (v->sim->admin != NULL) {
		admin_begin_takeover(v, members, term_step);
		return;
	}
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

/* Note what the age of the chosen standby promises. The command has begun at `began_us`. */
static void note_age(struct sim_sites *all, const struct takeover *plan, uint64_t began_us)
{
	const raft_id id = plan->chosen->at.id;
	const struct standby_age age = standbys_age_of(plan->survey, id);
	struct sim *s = all->sim;
	/* This is too long if the clocks have jumped during the survey. */
	const uint64_t survey_us = host_now_us(all->host) - plan->survey->began_ms * 1000;
	const uint64_t asked_us = s->now_us - min_u64(survey_us, s->now_us - began_us);

	if (!age.is_known && !EXCUSED(AGE_MAY_BE_UNKNOWN))
		sim_fail(s, "the standby %llu takes over with an unknown age", ull(id));
	all->takeover.safe_us[id - 1] = 0;
	if (age.is_known && !(age.is_estimate && EXCUSED(AGE_NEEDS_RIGHT_CLOCK)))
		all->takeover.safe_us[id - 1] = watch_ages_promise_us(s, asked_us, age.ms);
}

void takeovers_run(struct sim_sites *all)
{
	struct cluster *c = &all->raftctl.cluster;
	const uint64_t began_us = all->sim->now_us;
	struct takeover plan = {0};
	struct sim *s = all->sim;
	struct failure f = {0};

	if (!is_site_away(s)) {
		if (!EXCUSED(COMMANDS_MAY_BE_REFUSED))
			sim_fail(s, "the main site has returned before a takeover");
		all->takeover.state = TAKEOVER_OVER;
		return;
	}
	if (takeover_plan(c, &plan, &f) != 0) {
		sim_trace(s, "sites: no takeover: %s", f.text);
		if (!EXCUSED(COMMANDS_MAY_BE_REFUSED))
			sim_fail(s, "the takeover is refused: %s", f.text);
		failure_free(&f);
	} else if (takeovers_have_cut(s)) {
		note_age(all, &plan, began_us);
		if (takeover_start(c, &plan, NULL) == 0)
			(void)takeover_finish(c, &plan, NULL);
	}
}

/* ---- the return of the old site ---- */

static raft_term last_term_of(const struct sim_node *v)
{
	return raft_get_status(v->raft).last.term;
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

		if (m != NULL && (m->promote || !v->up ||
		                  store_applied(v->store).term < s->sites->takeover.epoch_term))
			return false;
	}
	return conf->n_old == 0;
}

/* A witness can rejoin only two voters. So it leaves, and sites.c lets it join again. */
static void leave_with_witness(struct sim_node *v)
{
	if (!admin_leave(v, true))
		sim_fail(v->sim, "the witness cannot leave after the takeover");
	node_wipe(v);
	v->joins = true;
	v->lost = false;
	v->absent = v->sim->certs != NULL;
	node_start(v);
}

static void bring_back(struct sim_node *v)
{
	struct sim *s = v->sim;

	if (s->certs != NULL) {
		cert_host_of(v)->step = NULL;
		cert_host_of(v)->request = 0;
		cert_host_of(v)->must_vote = cert_host_of(v)->stands_by = false;
	}
	if (node_is_witness(v))
		leave_with_witness(v);
	else if (!admin_rejoin(v, true))
		sim_fail(s, "host %u cannot rejoin after the takeover", v->at + 1);
	s->sites->unadded |= 1u << v->at;
}

void takeovers_rejoin(struct sim *s)
{
	struct sim_node *leader = find_new_leader(s);
	struct raft_conf members;

	if (leader == NULL || s->now_us <= s->rollbacks->quiet_since_us + TOLD_US + 1000000 ||
	    !have_standbys_followed(s, leader))
		return;
	/* Only runs with `disaster` merge the old site's changes. */
	if (!EXCUSED(RECOVERY_LOSES_CHANGES))
		sim_fail(s, "the old site gives up its changes");
	if (s->certs != NULL)
		watch_roster_follow(leader);
	members = leader->conf_now;
	admin_begin_beside_loads(s);
	s->admin->favorite = leader;
	FOR_EACH_NODE (s, v)
		if (!raft_conf_is_member(&members, v->id))
			bring_back(v);
	admin_free(s);
	sim_trace(s, "sites: the old site has given up its data");
	s->sites->takeover.state = TAKEOVER_OVER;
	s->rollbacks->is_judged = true;
}

/* Whether the node `old` of the old site has revoked all standbys. A revoked standby must not be able to stop the old
 * site, so `old` then only warns. */
static bool may_only_warn(const struct sim_node *old)
{
	const struct sim *s = old->sim;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (!is_of_old_site(v) &&
		    (s->certs == NULL || links_trusts(cert_host_of(old), cert_host_of(v))))
			return false;
	return true;
}

/* Whether some running node knows the address of a running node at the other site. That may not be so, because hosts of
 * both sites can change their addresses during the split. */
static bool can_sites_meet(struct sim *s)
{
	FOR_EACH_NODE (s, a)
		FOR_EACH_NODE (s, b)
			if (a->up && b->up && is_of_old_site(a) != is_of_old_site(b) &&
			    splits_knows_address(a, b))
				return true;
	return false;
}

static void check_old_leader(struct sim_node *v)
{
	static struct wire_status st;

	st = (struct wire_status){0};
	replica_get_status(v->replica, &st);
	if (!may_only_warn(v) || st.split.n_items == 0 || !EXCUSED(OLD_SITE_CANNOT_KNOW))
		sim_fail(v->sim,
		         "node %u of the old site still leads, although it reaches the new one",
		         v->at + 1);
}

void takeovers_work(struct sim *s)
{
	struct sim_takeover *t = &s->sites->takeover;

	if (t->state != TAKEOVER_DONE)
		return;
	if (!s->lacks_reference && (s->calm || !is_site_away(s)))
		let_programs_follow(s);
	if (s->now_us < s->rollbacks->quiet_since_us + TOLD_US)
		return;
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (node_leads(v) && last_term_of(v) < t->epoch_term &&
		    (can_sites_meet(s) || !EXCUSED(OLD_SITE_CANNOT_KNOW)))
			check_old_leader(v);
}
