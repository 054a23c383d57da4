/* Simulates the network between nodes. Messages can be lost, repeated, late, out of order, or
 * damaged. */
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/replica/replica_priv.h"
#include "connections.h"
#include "lines.h"
#include "majority.h"
#include "rollbacks.h"
#include "witness.h"

/* Copy the entries of an AppendEntries message, with their data, into one block of memory. */
static void *copy_entries(struct raft_msg *m)
{
	size_t bytes = m->n * sizeof(struct raft_entry);
	struct raft_entry *entries;
	char *tail;

	for (size_t i = 0; i < m->n; i++)
		bytes += m->entries[i].len;
	entries = mem_alloc(bytes);
	tail = (char *)(entries + m->n);
	for (size_t i = 0; i < m->n; i++) {
		entries[i] = m->entries[i];
		if (entries[i].len > 0)
			memcpy(tail, entries[i].data, entries[i].len);
		entries[i].data = tail;
		tail += entries[i].len;
	}
	m->entries = entries;
	return entries;
}

static void *copy_chunk(struct sim *s, struct wire_snapshot *m)
{
	uint8_t *data = mem_dup(m->data, m->len);

	if (sim_strikes(s, &s->plan.damage))
		data[rng_below(&s->rng, m->len)] ^= (uint8_t)(1u << rng_below(&s->rng, 8));
	m->data = data;
	return data;
}

static void copy_message(struct sim *s, struct sim_event *e, const struct wire_message *m)
{
	struct sim_message *copy = e->message = mem_zalloc(sizeof(*copy));

	copy->wire = *m;
	if (m->type == FRAME_RAFT) {
		copy->raft = *m->raft;
		copy->wire.raft = &copy->raft;
		if (m->raft->kind != RAFT_MSG_APPEND)
			copy->raft.n = 0;
		if (copy->raft.n > 0)
			e->bytes = copy_entries(&copy->raft);
	} else if (m->type == FRAME_SNAPSHOT) {
		copy->snapshot = *m->snapshot;
		copy->wire.snapshot = &copy->snapshot;
		if (m->snapshot->data != NULL)
			e->bytes = copy_chunk(s, &copy->snapshot);
	} else if (m->type == FRAME_SNAPSHOT_ACK) {
		copy->ack = *m->snapshot_ack;
		copy->wire.snapshot_ack = &copy->ack;
	} else if (m->type == FRAME_ADDRESSES) {
		copy->wire.addresses = e->bytes = mem_dup(m->addresses, sizeof(*m->addresses));
	} else if (m->type == FRAME_COMPARISON) {
		copy->wire.comparison = e->bytes = mem_dup(m->comparison, sizeof(*m->comparison));
	} else {
		copy->room = *m->room;
		copy->wire.room = &copy->room;
	}
}

/* Choose how long a message takes, in µs. At the end of a run, without faults, all messages take
 * the same time, so they arrive in order. */
uint64_t net_delay(struct sim *s)
{
	if (s->calm)
		return s->plan.delay_max_us;
	return rng_between(&s->rng, s->plan.delay_min_us, s->plan.delay_max_us);
}

unsigned net_copies(struct sim *s)
{
	if (sim_strikes(s, &s->plan.drop))
		return 0;
	return sim_strikes(s, &s->plan.duplicate) ? 2 : 1;
}

void net_post(const struct sim_node *from, raft_id to, const struct wire_message *m, uint64_t us)
{
	struct sim_event *e = sim_post(from->sim, us, SIM_MESSAGE, (unsigned)to - 1);

	copy_message(from->sim, e, m);
	e->message->from = from->id;
	e->message->from_at = from->at;
	e->message->incarnation = from->incarnation;
	e->message->connection = from->dialed[to - 1];
}

/* Whether to delay `m`, so that a replaced leader gets other messages before it learns of its successor. */
static bool delays_later_term(struct sim *s, const struct sim_node *to,
                              const struct wire_message *m)
{
	return s->plan.lose_decision != 0 && s->plan.old_message != 0 && sim_has_faults(s) &&
	       node_leads(to) && m->type == FRAME_RAFT && m->raft->term > to->seen.term;
}

void net_send(struct sim *s, const struct sim_node *from, raft_id to, const struct wire_message *m)
{
	unsigned copies = s->lines == NULL ? net_copies(s) : 1; /* a line loses packets instead */

	if (to == 0 || to > s->plan.nodes || to == from->id)
		sim_fail(s,
		         "node %u sends a message to node %llu, which is itself or does not exist",
		         from->at + 1, ull(to));
	/* The receiver would wait for this snapshot, and refuse that of the winning side. */
	if (m->type == FRAME_SNAPSHOT && fencing_is_fenced(from->replica->fencing))
		sim_fail(s, "node %u sends a snapshot, although a split has stopped it", from->at + 1);
	witness_check_message(from, &s->nodes[to - 1], m);
	watch_rollbacks_sent(from, to, m);
	if (rollbacks_cuts_off(s, from->at, (unsigned)to - 1) || (from->is_clone && from->up && replica_is_clone(from->replica)))
		return;
	if (s->lines != NULL) {
		peers_put(from, to, m);
		return;
	}
	if (copies == 0)
		majority_note_late_message(from, &s->nodes[to - 1]);
	while (!s->blocked[from->at][to - 1] && connection_is_up(from, &s->nodes[to - 1]) &&
	       copies-- > 0) {
		uint64_t us = net_delay(s);

		if (sim_strikes(s, &s->plan.slow_message))
			us += rng_below(&s->rng, 500000);
		if (sim_strikes(s, &s->plan.old_message) ||
		    delays_later_term(s, &s->nodes[to - 1], m))
			us += rng_below(&s->rng, 5000000);
		if (us > s->plan.delay_max_us)
			majority_note_late_message(from, &s->nodes[to - 1]);
		net_post(from, to, m, us);
	}
}
