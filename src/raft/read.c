/* Linearizable reads with a read index (thesis 6.4). For a read, the leader notes its commit
 * index, and a quorum confirms that it still leads. The read sees all entries up to this index.
 *
 * The leader gives all reads of one turn of the event loop the next round number. Each APPEND
 * carries this number, and each answer contains the highest number received. In a term, numbers are
 * not reused, so an answer to an older message cannot confirm a newer read. A leader does not know
 * the commit index before an entry of its own term is committed, so reads wait until then. Their
 * round does not wait, because that commit can take long (raft_confirmed_read()). */
#include "raft_priv.h"

#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"

static void add_ready_read(struct raft *r, uint64_t ctx, raft_index index, bool failed)
{
	r->ready = mem_grow(r->ready, &r->cap_ready, r->n_ready + 1, sizeof(*r->ready));
	r->ready[r->n_ready++] = (struct raft_read_ready){ctx, index, failed};
}

static void answer_reads(struct raft *r, raft_id to, uint64_t ctx, raft_index index, bool failed)
{
	struct raft_msg *m;

	if (to == r->opts.id) {
		add_ready_read(r, ctx, index, failed);
		return;
	}
	m = raft_send(r, RAFT_MSG_READ_RESP, to);
	m->read_ctx = ctx;
	m->read_index = index;
	m->reject = failed;
}

static void add_read(struct raft *r, raft_id from, uint64_t ctx)
{
	if (r->n_reads >= RAFT_READS_MAX) {
		answer_reads(r, from, ctx, 0, true);
		return;
	}
	r->reads = mem_grow(r->reads, &r->cap_reads, r->n_reads + 1, sizeof(*r->reads));
	r->reads[r->n_reads++] =
	        (struct raft_read){.from = from, .ctx = ctx, .since_ms = r->now_ms};
}

static void drop_first_reads(struct raft *r, size_t n)
{
	r->n_reads -= n;
	if (n > 0 && r->n_reads > 0)
		memmove(r->reads, r->reads + n, r->n_reads * sizeof(*r->reads));
}

void raft_read_local(struct raft *r, uint64_t ctx)
{
	if (r->leader == 0) {
		add_ready_read(r, ctx, 0, true);
		return;
	}
	add_read(r, r->opts.id, ctx);
	if (r->role != RAFT_LEADER)
		raft_send(r, RAFT_MSG_READ, r->leader)->read_ctx = ctx;
}

/* ---- leader ---- */

/* The term in a follower's READ message does not matter: the answer is valid if this node leads. */
void raft_recv_read(struct raft *r, const struct raft_msg *m)
{
	if (r->role == RAFT_LEADER)
		add_read(r, m->from, m->read_ctx);
	else
		answer_reads(r, m->from, m->read_ctx, 0, true);
}

bool raft_reads_want_round(const struct raft *r)
{
	return r->n_reads > 0 && r->reads[r->n_reads - 1].round == 0;
}

void raft_reads_start_round(struct raft *r)
{
	if (!raft_reads_want_round(r))
		return;
	r->round++;
	for (size_t i = r->n_reads; i > 0 && r->reads[i - 1].round == 0; i--) {
		r->reads[i - 1].round = r->round;
		r->reads[i - 1].index = r->commit < r->term_start ? r->term_start : r->commit;
	}
}

static uint64_t peer_round(const void *ctx, raft_id id)
{
	const struct raft *r = ctx;
	const struct raft_peer *p = raft_peer_find(r, id);

	if (id == r->opts.id)
		return r->round;
	return p != NULL ? p->round : 0;
}

static bool is_confirmed(const struct raft_read *read, uint64_t round)
{
	return read->round != 0 && read->round <= round;
}

static void note_confirmed_read(struct raft *r, uint64_t round)
{
	for (size_t i = r->n_reads; i-- > 0;) {
		if (r->reads[i].from == r->opts.id && is_confirmed(&r->reads[i], round)) {
			r->confirmed_ctx = r->reads[i].ctx;
			return;
		}
	}
}

uint64_t raft_confirmed_read(const struct raft *r)
{
	return r->confirmed_ctx;
}

void raft_reads_release(struct raft *r)
{
	uint64_t round;
	size_t n;

	if (r->n_reads == 0)
		return;
	round = raft_conf_quorum(&r->conf, peer_round, r);
	note_confirmed_read(r, round);
	for (n = 0; n < r->n_reads && is_confirmed(&r->reads[n], round) && r->reads[n].index <= r->commit; n++)
		answer_reads(r, r->reads[n].from, r->reads[n].ctx, r->reads[n].index, false);
	drop_first_reads(r, n);
}

/* ---- follower ---- */

void raft_recv_read_resp(struct raft *r, const struct raft_msg *m)
{
	if (r->role == RAFT_LEADER || m->from != r->leader)
		return;
	for (size_t i = 0; i < r->n_reads; i++) {
		if (r->reads[i].ctx != m->read_ctx)
			continue;
		add_ready_read(r, m->read_ctx, m->reject ? 0 : m->read_index, m->reject);
		r->n_reads--;
		memmove(r->reads + i, r->reads + i + 1, (r->n_reads - i) * sizeof(*r->reads));
		return;
	}
}

void raft_reads_fail(struct raft *r)
{
	for (size_t i = 0; i < r->n_reads; i++)
		answer_reads(r, r->reads[i].from, r->reads[i].ctx, 0, true);
	r->n_reads = 0;
}

void raft_reads_expire(struct raft *r)
{
	size_t n = 0;

	while (n < r->n_reads && r->now_ms - r->reads[n].since_ms >= r->opts.election_max_ms) {
		add_ready_read(r, r->reads[n].ctx, 0, true);
		n++;
	}
	drop_first_reads(r, n);
}
