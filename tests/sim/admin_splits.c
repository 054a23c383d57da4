/* Runs the real procedures that open and close a split: `takeover`, `rejoin` and `split close`. */
#include <stdlib.h>
#include "../../src/cluster/admin.h"
#include "../../src/raft/conf.h"
#include "../../src/sites/sites.h"
#include "../../src/tls/token.h"
#include "machines.h"
#include "rollbacks.h"
#include "splits.h"

/* ---- takeover ---- */

bool admin_take_over(struct sim_node *on)
{
	struct raftctl_run run;
	struct cluster *c = machines_begin_connected(&run, on);
	struct sim_admin *a = on->sim->admin;
	struct takeover t = {0};

	a->has_begun_takeover = false;
	if (a->is_impatient)
		run.blocking.interruption = &a->has_begun_takeover;
	if (takeover_plan(c, &t, &run.failure) == 0 &&
	    (t.has_begun || takeover_start(c, &t, &run.failure) == 0))
		(void)takeover_finish(c, &t, &run.failure);
	return machines_end(&run, cluster_is_interrupted(c) ? 0 : run.failure.code);
}

static void rewrite_standby(void *node)
{
	struct sim_node *v = node;
	struct sim *s = v->sim;

	if (!v->up || ((v->dying || v->full) && EXCUSED(RECOVERY_NEEDS_SOUND_DISK)))
		return;
	node_crash(v, END_KILL);
	s->totals.takeovers +=
	        recoveries_take_over(v, &s->admin->recovered, s->admin->takeover_step);
	s->admin->has_begun_takeover = true;
	node_start(v);
}

void admin_begin_takeover(struct sim_node *v, const struct raft_conf *members, raft_term term_step)
{
	sim_trace(v->sim, "node %u is taking over", v->at + 1);
	v->sim->admin->recovered = *members;
	v->sim->admin->takeover_step = term_step;
	sim_after(v->sim, 1, rewrite_standby, v);
}

/* ---- rejoin ---- */

#define ZEROS "00000000000000000000000000000000"

static int run_rejoin(struct raftctl_run *run)
{
	const struct token witness = {ZEROS ZEROS, "0000000f"
	                                           "000000000000000000000000" ZEROS};
	char token[TOKEN_TEXT_BYTES] = "";
	const struct rejoin r = {
	        .contact = node_address(run->contact),
	        .token = token,
	        .stays_learner = run->has_standby_token && run->host.has_no_roster,
	        /* If the node cannot start, the command's error advises --force. */
	        .is_forced = run->on->broken};

	if (run->host.is_witness) /* only the mark in the token matters here */
		token_format(&witness, token);
	return rejoin_host(&run->host, &r, &run->err);
}

bool admin_rejoin(struct sim_node *v, bool is_standby)
{
	struct sim_node *contact = admin_find_leader(v->sim);
	struct raftctl_run run;
	int rc;

	if (contact == NULL)
		return false;
	/* If several sides lead, the advice means the one that has left this node out. */
	FOR_EACH_NODE (v->sim, other)
		if (raft_conf_is_member(&contact->conf_now, v->id) && node_leads(other) &&
		    !raft_conf_is_member(&other->conf_now, v->id))
			contact = other;
	sim_trace(v->sim, "host %u: rejoins at node %u", v->at + 1, contact->at + 1);
	if (!admin_open_way(v, contact))
		return false;
	machines_begin(&run, v);
	run.contact = contact;
	run.has_standby_token = is_standby;
	rc = machines_run_with_kills(&run, run_rejoin);
	v->sim->totals.rejoins += run.has_wiped;
	return machines_end(&run, rc);
}

/* ---- split close ---- */

bool admin_close_split(struct sim_node *on, unsigned nodes, bool discards)
{
	struct wire_admin lost = {.kind = WIRE_ADMIN_SPLIT_LOST};
	struct raftctl_run run;
	struct cluster *c = machines_begin_connected(&run, on);
	struct wire_split_status split;

	FOR_EACH_NODE (on->sim, v)
		if ((nodes >> v->at & 1) != 0)
			lost.members[lost.n_members++] = v->id;
	if (split_fetch(c, &split, &run.failure) == 0 &&
	    split_close(c, run.host.dialog, &lost, discards, &split, &run.failure) == 0) {
		on->sim->totals.closed++;
		(void)split_check_closed(&split, &lost, &run.failure);
	}
	return machines_end(&run, run.failure.code);
}
