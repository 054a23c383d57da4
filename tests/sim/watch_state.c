/* Checks state machines, snapshots, and the answers to clients. */
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "certs.h"
#include "programs.h"
#include "excuses.h"
#include "old_state.h"
#include "pool.h"
#include "watch.h"
#include "witness.h"

struct watch_reply {
	struct {
		uint64_t session, seq;
	} key;
	int err;
	uint64_t value;
	UT_hash_handle hh;
};

struct sim_watch *watch_new(void)
{
	struct sim_watch *w = mem_zalloc(sizeof(*w));
	struct watch_entry *root = mem_zalloc(sizeof(*root));

	root->last_committed = root->root = root;
	HASH_ADD(hh, w->entries, pos, sizeof(root->pos), root);
	return w;
}

void watch_free(struct sim_watch *w)
{
	struct watch_entry *e, *next_entry;
	struct watch_reply *r, *next_reply;
	struct watch_term *t, *next_term;

	HASH_ITER (hh, w->entries, e, next_entry) {
		HASH_DEL(w->entries, e);
		free(e);
	}
	HASH_ITER (hh, w->replies, r, next_reply) {
		HASH_DEL(w->replies, r);
		free(r);
	}
	HASH_ITER (hh, w->terms, t, next_term) {
		HASH_DEL(w->terms, t);
		free(t);
	}
	free(w->committed);
	free(w);
}

/* ---- states ---- */

/* Check the state machine of a node. Its last applied entry must be committed, and all nodes must
 * have the same state after this entry. */
static void check_state(struct sim_node *v)
{
	struct sim_watch *w = v->sim->watch;
	struct store_digest d;
	struct watch_entry *e;

	store_get_digest(v->store, &d);
	if (d.pos.index == 0)
		return;
	e = watch_find_committed(w, d.pos);
	if (e == NULL)
		sim_fail(v->sim,
		         "node %u has applied entry %llu of term %llu, which is not committed",
		         v->at + 1, ull(d.pos.index), ull(d.pos.term));
	if (node_is_witness(v))
		return;
	if (v->spoiled && replica_is_damaged(v->replica) && e->digest != d.value && EXCUSED(DAMAGED_STORE_FORGETS))
		return;
	if (e->digest != 0 && e->digest != d.value)
		sim_fail(v->sim,
		         "node %u: its state machine after entry %llu differs from that of other "
		         "nodes",
		         v->at + 1, ull(d.pos.index));
	e->digest = d.value;
}

void watch_applied(struct sim_node *v)
{
	raft_index index = store_applied(v->store).index;
	struct sim_seen *seen = &v->seen;

	if (index != seen->applied + 1 || index > seen->commit || index > seen->durable->pos.index)
		sim_fail(v->sim,
		         "node %u has applied entry %llu after entry %llu (committed up to %llu, "
		         "on disk up to %llu)",
		         v->at + 1, ull(index), ull(seen->applied), ull(seen->commit),
		         ull(seen->durable->pos.index));
	seen->applied = index;
	check_state(v);
}

void watch_installed(struct sim_node *v)
{
	struct raft_pos pos = store_applied(v->store);
	struct sim_seen *seen = &v->seen;

	check_state(v);
	if (v->up && raft_term_at(v->raft, pos.index) == pos.term && raft_get_status(v->raft).durable < pos.index)
		sim_fail(v->sim, "node %u installs the snapshot of entry %llu, but keeps a log that lacks this entry on disk", v->at + 1, ull(pos.index));
	seen->flushed = seen->applied = pos.index;
	if (seen->commit < pos.index)
		seen->commit = pos.index;
	/* If the node's log does not contain the last entry of the snapshot, the node begins a new
	 * log after this entry, and considers the entry durable. */
	if (!watch_contains(seen->durable, watch_find_committed(v->sim->watch, pos))) {
		seen->before_snapshot = seen->durable;
		seen->durable = watch_find_committed(v->sim->watch, pos);
	}
}

/* Check the state machine of a node after a restart. It must be as it was at the last flush, or
 * equal to a snapshot that the node was installing. */
void watch_started(struct sim_node *v)
{
	raft_index applied = store_applied(v->store).index;
	struct sim_seen *seen = &v->seen;
	struct rfs_err err = {0};
	struct raft_status st;

	if (seen->switching && applied != seen->flushed && applied != 0)
		watch_installed(v);
	seen->switching = false;
	if (v->spoiled && !replica_is_damaged(v->replica))
		sim_fail(v->sim, "node %u starts without noticing its damaged store", v->at + 1);
	if (applied != seen->flushed && !(v->spoiled && applied == 0 && EXCUSED(DAMAGED_STORE_FORGETS)))
		sim_fail(v->sim,
		         "node %u restarts with the state machine at entry %llu, but flushed it "
		         "last at entry %llu",
		         v->at + 1, ull(applied), ull(seen->flushed));
	/* A snapshot whose installation has failed was never acknowledged, and only the store had it. */
	if (seen->before_snapshot != NULL && v->spoiled && applied == 0 && EXCUSED(DAMAGED_STORE_FORGETS))
		seen->durable = seen->before_snapshot;
	seen->before_snapshot = NULL;
	check_state(v);
	if (!v->spoiled && store_verify(v->store, NULL, NULL, &err) != 0)
		sim_fail(v->sim, "node %u: its store is damaged: %s", v->at + 1, err.msg);
	seen->applied = applied;
	st = raft_get_status(v->raft);
	watch_lead_started(v, &st);
	watch_log_started(v, &st);
}

void watch_verify_store(const struct sim_node *v)
{
	struct rfs_err err = {0};

	if (store_verify(v->store, NULL, NULL, &err) != 0)
		sim_fail(v->sim, "node %u: its store is damaged: %s", v->at + 1, err.msg);
}

void watch_end(struct sim *s)
{
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		if (certs_is_outside(&s->nodes[i]) || old_state_is_missing(&s->nodes[i]))
			continue;
		check_state(&s->nodes[i]);
		watch_verify_store(&s->nodes[i]);
	}
}

/* ---- answers ---- */

/* Check that a request is executed only once: if the log contains several copies, all must get the
 * same answer on every node. Returns whether this is the first copy. */
static bool check_reply(struct sim *s, uint64_t session, uint64_t seq, const struct fs_result *r)
{
	struct watch_reply *k, probe = {.key = {session, seq}};

	/* Ignore copies of the request that were refused, because other copies can get another
	 * answer: the client has given the request up, its session has ended, or it must send the
	 * request again. */
	if (r->err == RFS_EUNKNOWN || r->err == RFS_ESESSION || r->err == RFS_EBUSYLIMIT)
		return false;
	HASH_FIND(hh, s->watch->replies, &probe.key, sizeof(probe.key), k);
	if (k != NULL && (k->err != r->err || k->value != r->value))
		sim_fail(s,
		         "request %llu of session %llu got two answers: error %d with value %llu, "
		         "then error %d with value %llu",
		         ull(seq), ull(session), k->err, ull(k->value), r->err, ull(r->value));
	if (k != NULL)
		return false;
	k = mem_zalloc(sizeof(*k));
	*k = (struct watch_reply){.key = probe.key, .err = r->err, .value = r->value};
	HASH_ADD(hh, s->watch->replies, key, sizeof(k->key), k);
	return true;
}

void watch_command(struct sim *s, raft_index index, const struct store_cmd *cmd,
                   const struct fs_result *r)
{
	if (cmd->origin.lacks_room && !s->watch->committed[index]->may_lack_room &&
	    !(pool_may_be_filled_by_history(s) && EXCUSED(HISTORY_WITHOUT_SPACE)))
		sim_fail(s, "entry %llu keeps no contents for the history, although all servers have room",
		         ull(index));
	if (cmd->session != 0 && !check_reply(s, cmd->session, cmd->seq, r))
		return;
	if (cmd->session != 0)
		history_executed(s, index, cmd->op, r);
	watch_locks(s, index, cmd, r);
}
