/* Checks the logs of all nodes, and the committed entries. */
#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/crc.h"
#include "../../src/base/mem.h"
#include "old_state.h"
#include "rollbacks.h"
#include "secrets.h"
#include "availability.h"
#include "watch.h"
#include "watch_files.h"
#include "witness.h"

/* ---- all logs ---- */

static struct watch_entry *find(const struct sim_watch *w, raft_index index, raft_term term)
{
	struct raft_pos pos = {index, term};
	struct watch_entry *e;

	HASH_FIND(hh, w->entries, &pos, sizeof(pos), e);
	return e;
}

static struct watch_entry *find_appended(const struct sim_node *v, struct raft_pos pos)
{
	struct watch_entry *e = find(v->sim->watch, pos.index, pos.term);

	if (e == NULL)
		sim_fail(v->sim, "node %u: its log has an entry %llu that no node has appended",
		         v->at + 1, ull(pos.index));
	return e;
}

struct watch_entry *watch_find_committed(const struct sim_watch *w, struct raft_pos pos)
{
	struct watch_entry *e = find(w, pos.index, pos.term);

	return e != NULL && e->committed_in != 0 ? e : NULL;
}

struct watch_entry *watch_entry_at(const struct sim_node *v, raft_index index)
{
	return find_appended(v, (struct raft_pos){index, raft_term_at(v->raft, index)});
}

/* A message waits until the term is on disk, and the node may delete old entries meanwhile. */
struct watch_entry *watch_entry_of(const struct sim_node *v, struct raft_pos pos)
{
	return pos.index < raft_get_status(v->raft).base.index ? find_appended(v, pos)
	                                                       : watch_entry_at(v, pos.index);
}

/* Check that a leader appends a configuration only after the previous configuration is committed,
 * and after an entry of the leader's own term is committed. */
static void check_change(struct sim_node *v, const struct watch_entry *e)
{
	struct raft_status st = raft_get_status(v->raft);

	if (st.role != RAFT_LEADER || e->pos.term != st.term)
		return;
	if (e->before->conf > st.commit)
		sim_fail(v->sim,
		         "leader %u appends configuration %llu before configuration %llu is "
		         "committed",
		         v->at + 1, ull(e->pos.index), ull(e->before->conf));
	if (raft_term_at(v->raft, st.commit) != st.term)
		sim_fail(v->sim,
		         "leader %u appends configuration %llu before it has committed an entry of "
		         "its term %llu",
		         v->at + 1, ull(e->pos.index), ull(st.term));
}

static struct watch_entry *add_entry(struct sim *s, const struct raft_entry *e, const struct watch_entry *before)
{
	struct sim_watch *w = s->watch;
	struct watch_entry *k = mem_zalloc(sizeof(*k));

	*k = (struct watch_entry){.pos = e->pos, .before = before, .root = before->root, .crc = crc32c(0, e->data, e->len)};
	k->appended_us = sim_true_us(s);
	k->may_lack_room = disk_may_seem_full(s);
	k->conf = e->kind == RAFT_ENTRY_CONFIG ? e->pos.index : before->conf;
	watch_files_appended(e, k);
	if (k->expired_session != 0)
		availability_check_expiry(s, k->expired_session);
	if (e->len > w->entry_bytes_max)
		w->entry_bytes_max = e->len;
	HASH_ADD(hh, w->entries, pos, sizeof(k->pos), k);
	return k;
}

void watch_append(struct sim_node *v, const struct raft_entry *e)
{
	const struct watch_entry *before = watch_entry_at(v, e->pos.index - 1);
	uint32_t crc = crc32c(0, e->data, e->len);
	struct watch_entry *k = find(v->sim->watch, e->pos.index, e->pos.term);

	if (k == NULL) {
		old_state_check_append(v, e);
		k = add_entry(v->sim, e, before);
	}
	if (k->before != before || (k->crc != crc && !node_is_witness(v)))
		sim_fail(v->sim,
		         "log matching: node %u appends an entry %llu of term %llu that differs "
		         "from that of another node",
		         v->at + 1, ull(e->pos.index), ull(e->pos.term));
	if (e->kind == RAFT_ENTRY_CONFIG)
		check_change(v, k);
	if (!node_is_witness(v) && node_has_reference(v))
		secret_appended(v, e, k);
	if (e->pos.index <= v->seen.commit)
		sim_fail(v->sim, "node %u replaces the committed entry %llu", v->at + 1,
		         ull(e->pos.index));
}

/* ---- epochs ---- */

void watch_recovered(struct sim_node *v, struct store *store, struct wal *wal)
{
	struct watch_entry *root = mem_zalloc(sizeof(*root)), *first = mem_zalloc(sizeof(*first));
	const struct raft_pos start = store_applied(store);
	struct raft_pos members;
	struct raft_entry e;

	if (find(v->sim->watch, start.index, start.term) != NULL)
		sim_fail(v->sim, "node %u begins an epoch that another node has begun", v->at + 1);
	store_get_membership(store, &members, &(const void *){NULL}, &(size_t){0});
	*root = (struct watch_entry){start, .root = root, .last_committed = root, .conf = members.index, .committed_in = start.term};
	rfs_check(wal_read(wal, start.index + 1, 1, UINT64_MAX, &e, NULL) == 1);
	*first = (struct watch_entry){e.pos, root, root, .crc = crc32c(0, e.data, e.len), .conf = e.pos.index};
	if (e.len > v->sim->watch->entry_bytes_max)
		v->sim->watch->entry_bytes_max = e.len;
	HASH_ADD(hh, v->sim->watch->entries, pos, sizeof(root->pos), root);
	HASH_ADD(hh, v->sim->watch->entries, pos, sizeof(first->pos), first);
	v->seen = (struct sim_seen){.term = start.term, .durable = first, .lost = v->seen.durable, .flushed = start.index};
}

raft_index watch_epoch_of(const struct sim_node *v)
{
	return v->sim->n_splits > 0 && v->seen.durable != NULL ? v->seen.durable->root->pos.index : 0;
}

/* ---- what is durable ---- */

bool watch_is_durable(const struct sim_node *v, const struct watch_entry *e)
{
	/* When the copies of an entry are counted, those on disks that were lost later count, too.
	 * If a majority had the entry, it survives the loss of a minority of the disks. */
	return watch_contains(v->seen.durable, e) || (watch_contains(v->seen.lost, e) && EXCUSED(LOST_DISK_HAS_ACKNOWLEDGED));
}

void watch_written(struct sim_node *v, struct raft_pos pos)
{
	v->seen.written = find(v->sim->watch, pos.index, pos.term);
}

/* Entry `e` is the last one that node `v` considers durable. Check that its disk has reported this
 * entry as written. This can be an earlier report, if the latest one is about entries that the node
 * has replaced since. */
static void check_durable(struct sim_node *v, const struct watch_entry *e)
{
	if (!watch_contains(v->seen.durable, e) && !watch_contains(v->seen.written, e))
		sim_fail(v->sim,
		         "node %u considers entry %llu of term %llu durable, but has not written "
		         "it to disk",
		         v->at + 1, ull(e->pos.index), ull(e->pos.term));
	/* After a start without room, a node doubts entries that are on its disk. */
	if (!watch_contains(v->seen.durable, e) || v->seen.durable == NULL ||
	    raft_term_at(v->raft, v->seen.durable->pos.index) != v->seen.durable->pos.term)
		v->seen.durable = e;
}

/* Check the log of a node after a restart. It must contain every entry that the node had considered
 * durable. */
void watch_log_started(struct sim_node *v, const struct raft_status *st)
{
	const struct watch_entry *last = watch_entry_at(v, st->last.index), *e = last;
	const struct watch_entry *durable = v->seen.durable;

	for (; e->pos.index > st->base.index; e = e->before)
		if (raft_term_at(v->raft, e->pos.index) != e->pos.term)
			sim_fail(v->sim,
			         "node %u: entry %llu and the last entry of its log are from "
			         "different logs",
			         v->at + 1, ull(e->pos.index));
	if (durable != NULL && durable->pos.index > st->base.index &&
	    !watch_contains(last, durable))
		sim_fail(v->sim,
		         "node %u has lost entry %llu, which was on its disk before the restart",
		         v->at + 1, ull(durable->pos.index));
	if (st->durable == st->last.index || durable == NULL || durable->pos.index <= st->durable)
		v->seen.durable = watch_entry_at(v, st->durable);
	v->seen.commit = store_applied(v->store).index;
	if (v->seen.commit < st->base.index) /* the store was too damaged to open */
		v->seen.commit = st->base.index;
}

static const struct watch_entry *find_same(const struct sim_watch *w, const struct watch_entry *e)
{
	return e != NULL ? find(w, e->pos.index, e->pos.term) : NULL;
}

/* For the invariants, a rollback is the loss of a disk. */
void watch_restored(struct sim_node *v, const struct sim_seen *now)
{
	v->seen.written = find_same(v->sim->watch, v->seen.written);
	v->seen.durable = find_same(v->sim->watch, v->seen.durable);
	v->seen.lost = watch_find_lost(now);
	v->lost_before = true;
	watch_lead_restored(v);
}

/* ---- commit ---- */

static bool most_have(const raft_id *ids, unsigned n, bool (*has)(const void *ctx, raft_id id),
                      const void *ctx)
{
	unsigned have = 0;

	for (unsigned i = 0; i < n; i++)
		have += has(ctx, ids[i]);
	return have > n / 2;
}

bool watch_quorum(const struct raft_conf *c, bool (*has)(const void *ctx, raft_id id),
                  const void *ctx)
{
	return most_have(c->voters, c->n_voters, has, ctx) &&
	       (c->n_old == 0 || most_have(c->old, c->n_old, has, ctx));
}

struct copies {
	const struct sim *sim;
	const struct watch_entry *of;
	raft_term term; /* of the leader that counts them */
};

static bool has_copy(const void *ctx, raft_id id)
{
	const struct copies *c = ctx;
	const struct sim_node *v = &c->sim->nodes[id - 1];

	if (watch_rollbacks_is_loss_known(v, c->term, c->of->pos.index))
		return watch_contains(v->seen.durable, c->of);
	return watch_is_durable(v, c->of);
}

static void note_committed(struct sim *s, struct watch_entry *e, raft_term term)
{
	struct sim_watch *w = s->watch;

	e->root->last_committed = e;
	e->committed_in = term;
	s->totals.committed++;
	if (e->root->pos.index != 0)
		return;
	w->committed = mem_grow(w->committed, &w->cap_committed, e->pos.index + 1,
	                        sizeof(struct watch_entry *));
	w->committed[e->pos.index] = e;
	w->n_committed = e->pos.index;
}

struct watch_entry *watch_add_old_entry(struct sim *s, const struct raft_entry *e, struct raft_pos before, bool is_committed)
{
	struct watch_entry *k = add_entry(s, e, find(s->watch, before.index, before.term));

	if (is_committed)
		note_committed(s, k, e->pos.term);
	return k;
}

/* Node `v` is the first one that commits entry `e`. Check that a quorum has the entry on disk. The
 * quorum is that of the configuration from before this step, because the node has used that one. */
static void commit(struct sim_node *v, struct watch_entry *e, raft_term term)
{
	const struct copies copies = {v->sim, e, term};

	if (!watch_quorum(&v->conf_before, has_copy, &copies))
		sim_fail(v->sim, "node %u commits entry %llu, which no quorum has on disk",
		         v->at + 1, ull(e->pos.index));
	note_committed(v->sim, e, term);
}

static void check_commit(struct sim_node *v, const struct raft_status *st)
{
	raft_index was = v->seen.commit;

	if (st->commit == was)
		return;
	if (st->commit < was || st->commit > st->last.index)
		sim_fail(v->sim,
		         "node %u: committed index went from %llu to %llu, log ends at %llu",
		         v->at + 1, ull(was), ull(st->commit), ull(st->last.index));
	if (st->role == RAFT_LEADER && raft_term_at(v->raft, st->commit) != st->term)
		sim_fail(v->sim,
		         "leader %u of term %llu commits up to an entry of term %llu (Raft paper, "
		         "figure 8)",
		         v->at + 1, ull(st->term), ull(raft_term_at(v->raft, st->commit)));
	for (raft_index i = was + 1; i <= st->commit; i++) {
		struct watch_entry *e = watch_entry_at(v, i);

		if (e->before == e->root->last_committed)
			commit(v, e, st->term);
		if (e->committed_in == 0)
			sim_fail(v->sim,
			         "state machine safety: node %u commits an entry %llu that differs "
			         "from that of another node",
			         v->at + 1, ull(i));
	}
	v->seen.commit = st->commit;
}

void watch_log_step(struct sim_node *v, const struct raft_status *st)
{
	const struct watch_entry *last = watch_entry_at(v, st->last.index);

	if (wal_base(v->wal).index > v->seen.flushed)
		sim_fail(v->sim,
		         "node %u: its log begins after entry %llu, but its state machine on disk "
		         "ends at entry %llu",
		         v->at + 1, ull(wal_base(v->wal).index), ull(v->seen.flushed));
	if (st->conf_index != last->conf && !(v->spoiled && raft_get_conf(v->raft)->n_voters == 0 && EXCUSED(DAMAGED_STORE_FORGETS)))
		sim_fail(v->sim,
		         "node %u uses configuration %llu, but the latest one in its log is %llu",
		         v->at + 1, ull(st->conf_index), ull(last->conf));
	check_durable(v, watch_entry_at(v, st->durable));
	if (!v->failed)
		v->seen.before_snapshot = NULL;
	check_commit(v, st);
}
