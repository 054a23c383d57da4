/* Simulates `raftctl recover --keep` on one node, with all other nodes kept as members. These other nodes may be a
 * majority with newer data.
 *
 * Until they hear from the recovered node, they may elect a leader among themselves, and acknowledge changes that are
 * lost later. The manual warns of that. This file checks two promises:
 *   - A node that has heard from the recovered one supports no candidate with the old data.
 *   - In the end, all nodes have the state of the recovered one. */
#include "../../src/base/check.h"
#include "../../src/datadir/paths.h"
#include "../../src/datadir/recovery.h"
#include "../../src/raft/conf.h"
#include "../../src/wal/lineage_format.h"
#include "programs.h"
#include "rollbacks.h"
#include "watch.h"
#include "witness.h"

/* Whether the Raft log matches the store's last applied entry, so that it can be replayed. It may not match if the node
 * has crashed while installing a Raft snapshot. The real `raftctl recover` refuses such a node, too. */
static bool continues_state(struct wal *wal, const struct wal_recovered *log,
                            struct raft_pos applied)
{
	struct raft_entry e = {.pos = log->base};

	return (applied.index == e.pos.index || wal_entry_at(wal, applied.index, &e)) &&
	       e.pos.term == applied.term;
}

static bool was_diverged(const struct sim_node *v)
{
	struct lineage_records records = {0};
	struct buf bytes = {0};
	const int rc = lineage_format_read(memfs_ops(v->disk), NODE_DIR "/" DATADIR_LINEAGE, &bytes,
	                                   &records);

	buf_free(&bytes);
	return rc == 0 && records.is_diverged;
}

static bool begin_epoch(struct sim_node *v, struct store *store, struct wal *wal,
                        const struct wal_recovered *log, void *recovery)
{
	struct recovery *r = recovery;
	struct rfs_err err = {0};

	if (!continues_state(wal, log, store_applied(store)))
		return false;
	r->log = log;
	r->is_diverged = was_diverged(v);
	v->recovery = r->is_diverged
	                      ? (struct wire_recovery){0}
	                      : (struct wire_recovery){log->last, store_applied(store).index};
	v->yield_to[0] = '\0';
	if (recovery_write(store, wal, r, &err) != 0)
		sim_fail(v->sim, "node %u cannot be recovered: %s", v->at + 1, err.msg);
	sim_trace(v->sim, "node %u: begins epoch %llu in term %llu", v->at + 1,
	          ull(store_epoch(store)), ull(store_applied(store).term));
	v->sim->n_splits++;
	watch_recovered(v, store, wal);
	return true;
}

bool recoveries_rewrite(struct sim_node *v, const struct raft_conf *members,
                        raft_term takeover_step)
{
	struct recovery r = {.files = memfs_ops(v->disk),
	                     .dir = NODE_DIR,
	                     .before = &v->conf_now,
	                     .after = members,
	                     .term_step =
	                             takeover_step != 0 ? takeover_step : RAFT_RECOVERY_TERM_STEP,
	                     .is_takeover = takeover_step != 0,
	                     .date_ns = node_date_us(v) * 1000,
	                     .random = rng_next(&v->sim->rng)};

	return node_change_data(v, begin_epoch, &r);
}

bool recoveries_recover(struct sim_node *chosen, bool is_late)
{
	struct sim *s = chosen->sim;
	struct sim_rollbacks *all = s->rollbacks;

	node_crash(chosen, END_KILL);
	sim_post(s, rng_between(&all->rng, 1, is_late ? 3000000 : 10000), SIM_RESTART, chosen->at);
	if (!recoveries_rewrite(chosen, &chosen->conf_now, 0))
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
