/* Runs the real recovery (src/datadir/survivor.h) on a simulated disk. As a fault, `raftctl recover --keep` runs on one
 * node, and keeps all other voters and standbys. These other nodes may be a majority with newer data.
 *
 * Until they hear from the recovered node, they may elect a leader among themselves, and acknowledge changes that are
 * lost later. The manual warns of that. This file checks two promises:
 *   - A node that has heard from the recovered one supports no candidate with the old data.
 *   - In the end, all nodes have the state of the recovered one. */
#include "../../src/datadir/survivor.h"
#include "../../src/datadir/survivor_priv.h"
#include "admin.h"
#include "programs.h"
#include "rollbacks.h"
#include "watch.h"
#include "witness.h"

/* ---- the shell of the real recovery ---- */

static void cancel_yield(void *node)
{
	((struct sim_node *)node)->yield_to[0] = '\0';
}

static int write_left_out(void *node, const struct left_out *list, struct rfs_err *)
{
	const struct sim_node *v = node;

	if (v->sim->admin != NULL)
		admin_host_of(v)->left_out = *list;
	return 0;
}

static int write_end_of_log(void *node, const struct wire_recovery *end, struct rfs_err *)
{
	((struct sim_node *)node)->recovery = *end;
	return 0;
}

struct command {
	struct survivor survivor;
	unsigned kept; /* a mask of the nodes to keep, if they are voters or standbys */
	const struct raft_conf *members; /* of a takeover, or NULL */
	raft_term term_step;
	uint64_t random;
	bool is_dry, is_planned;
};

static int plan_command(struct command *c, struct rfs_err *err)
{
	if (survivor_read(&c->survivor, err) != 0)
		return err->code;
	if (c->members != NULL) {
		survivor_plan_takeover(&c->survivor, c->members, c->term_step);
		return 0;
	}
	for (unsigned i = 0; i < SIM_NODES_MAX; i++)
		if ((c->kept >> i & 1) != 0)
			(void)survivor_keep(&c->survivor, i + 1);
	return survivor_find_addresses(&c->survivor, err);
}

static bool run_command(struct sim_node *v, struct store *store, struct wal *wal,
                        const struct wal_recovered *log, void *command)
{
	const struct survivor_shell shell = {node_shell.founders, cancel_yield, write_left_out,
	                                     write_end_of_log};
	struct command *c = command;
	struct rfs_err err = {0};

	c->survivor = (struct survivor){&shell, v,    memfs_ops(v->disk), NODE_DIR,
	                                wal,    *log, .store = store};
	c->is_planned = plan_command(c, &err) == 0;
	if (!c->is_planned)
		sim_trace(v->sim, "host %u: refuses: %s", v->at + 1, err.msg);
	if (!c->is_planned || c->is_dry)
		return false;
	if (survivor_rewrite(&c->survivor, node_date_us(v) * 1000, c->random, &err) != 0)
		sim_fail(v->sim, "node %u cannot be recovered: %s", v->at + 1, err.msg);
	sim_trace(v->sim, "node %u: begins epoch %llu in term %llu", v->at + 1,
	          ull(store_epoch(store)), ull(store_applied(store).term));
	if (v->is_clone)
		return true;
	v->sim->n_splits++;
	watch_recovered(v, store, wal);
	return true;
}

bool recoveries_plan(struct sim_node *v, unsigned kept, struct survivor *survivor)
{
	struct command c = {.kept = kept, .is_dry = true};

	(void)node_change_data(v, run_command, &c);
	*survivor = c.survivor;
	return c.is_planned;
}

bool recoveries_rewrite(struct sim_node *v, unsigned kept)
{
	struct command c = {.kept = kept, .random = rng_next(&v->sim->rng)};

	return node_change_data(v, run_command, &c);
}

bool recoveries_take_over(struct sim_node *v, const struct raft_conf *members, raft_term term_step)
{
	struct command c = {
	        .members = members, .term_step = term_step, .random = rng_next(&v->sim->rng)};

	return node_change_data(v, run_command, &c);
}

/* ---- a recovery as a fault ---- */

bool recoveries_recover(struct sim_node *chosen, bool is_late)
{
	struct sim *s = chosen->sim;
	struct sim_rollbacks *all = s->rollbacks;

	node_crash(chosen, END_KILL);
	sim_post(s, rng_between(&all->rng, 1, is_late ? 3000000 : 10000), SIM_RESTART, chosen->at);
	if (!recoveries_rewrite(chosen, ~0u))
		return false;
	all->epoch_term = chosen->seen.term;
	sim_trace(s, "node %u: is recovered", chosen->at + 1);
	rollbacks_begin_fork(s);
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (!v->up)
			continue;
		node_crash(v, END_KILL);
		sim_post(s, rng_between(&all->rng, 10000, 100000), SIM_RESTART, v->at);
	}
	return true;
}

bool recoveries_cause(struct sim *s)
{
	struct sim_rollbacks *all = s->rollbacks;
	struct sim_node *chosen = &s->nodes[rng_below(&all->rng, s->plan.nodes)];
	const bool is_late = rng_permille(&all->rng, 300);

	if (!chosen->up || node_is_witness(chosen) || (s->is_forked && EXCUSED(ONE_RECOVERY)) ||
	    ((chosen->dying || chosen->disk_faulty || chosen->full) &&
	     EXCUSED(RECOVERY_NEEDS_SOUND_DISK)))
		return false;
	return recoveries_recover(chosen, is_late);
}

/* ---- checks ---- */

static bool is_in_epoch(const struct sim_node *v)
{
	return raft_get_status(v->raft).last.term >= v->sim->rollbacks->epoch_term;
}

void recoveries_watch_received(const struct sim_node *v, const struct wire_comparison *m)
{
	struct sim_rollbacks *all = v->sim->rollbacks;
	struct rollback_node *n = &all->nodes[v->at];

	if (all->epoch_term == 0 || m->state.pos.term < all->epoch_term)
		return;
	n->heard_life = v->life;
}

void recoveries_watch_turn(struct sim_node *v)
{
	struct rollback_node *n = &v->sim->rollbacks->nodes[v->at];
	const struct raft_status st = raft_get_status(v->raft);
	const bool campaigns = st.role == RAFT_CANDIDATE && st.term > n->campaign_term;

	if (campaigns)
		n->campaign_term = st.term;
	if (campaigns && !is_in_epoch(v) &&
	    (n->heard_life == v->life || st.term >= v->sim->rollbacks->epoch_term))
		sim_fail(v->sim, "node %u campaigns, although it has heard the recovered node",
		         v->at + 1);
}

void recoveries_judge(struct sim *s)
{
	s->rollbacks->is_judged = true;
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		s->rollbacks->is_judged &=
		        v->up && store_applied(v->store).term >= s->rollbacks->epoch_term;
}
