/* Writes the data of a cluster that has stopped at an old protocol version, and checks how it leaves that version. */
#include "old_state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/base/units.h"
#include "../../src/model/command.h"
#include "../../src/store/older/operations.h"
#include "../../src/store/records/versions.h"
#include "../../src/wal/decision.h"
#include "../support/flush.h"
#include "watch.h"

#define ENTRIES   48u
#define SESSION   3u  /* the entry that opens the session of all commands */
#define TAIL_MIN  4u  /* entries after the committed ones */
#define DATE_S    900 /* the clocks of the nodes begin later */
#define LAST_TERM 2u
/* A leader repeats a refused proposal after a second. */
#define RISE_US 2000000u

struct old_entry {
	struct raft_entry entry;
	struct buf payload;
	struct watch_entry *watched;
};

struct old_cluster {
	struct sim *sim;
	struct rng rng;
	raft_index committed, common; /* the two logs are equal up to `common` */
	/* The logs of the leaders of the terms 1 and 2, by index. The second one has only the entries after `common`. */
	struct old_entry logs[LAST_TERM][ENTRIES + 1];
};

/* What one node has of them. */
struct old_node {
	struct old_cluster *cluster;
	raft_term term;
	raft_index base, applied, known_commit, last;
};

static struct old_entry *find_entry(struct old_cluster *c, raft_term term, raft_index index)
{
	return &c->logs[index <= c->common ? 0 : term - 1][index];
}

/* ---- the logs ---- */

static void put_command(struct old_cluster *c, struct old_entry *e)
{
	const raft_index index = e->entry.pos.index;
	const uint32_t version = (uint32_t)c->sim->plan.old_state;
	char path[16], data[200];
	struct fs_op op = {.kind = FS_OP_SESSION_OPEN, .timeout_ms = c->sim->plan.session_ms};
	struct store_cmd cmd = {.time_ns = DATE_S * NS_PER_S + index, .op = &op};

	if (index != SESSION) {
		(void)snprintf(path, sizeof(path), "+old/%u", (unsigned)rng_below(&c->rng, 4));
		memset(data, (int)rng_below(&c->rng, 256), sizeof(data));
		if (rng_permille(&c->rng, 300))
			op = (struct fs_op){FS_OP_DELETE, .path = fs_str_of(path)};
		else
			op = (struct fs_op){FS_OP_PUT,
			                    .put = {fs_str_of(path), data,
			                            (uint32_t)rng_below(&c->rng, sizeof(data))}};
		cmd.session = SESSION;
		cmd.seq = cmd.lowest = index;
	}
	rfs_check(older_op_fits(&op, version));
	wire_put_command(&e->payload, &cmd);
	if (version >= FS_VERSION_0_2)
		wire_put_stamp(&e->payload, cmd.time_ns, &cmd.origin);
}

static enum raft_entry_kind choose_kind(struct old_cluster *c, struct raft_pos pos,
                                        const struct raft_entry *before)
{
	const bool is_first_version = c->sim->plan.old_state < FS_VERSION_0_2;

	if (pos.term != before->pos.term)
		return RAFT_ENTRY_NOOP;
	if (pos.index < SESSION)
		return is_first_version ? RAFT_ENTRY_NOOP : RAFT_ENTRY_VERSION;
	if (before->kind == RAFT_ENTRY_TENTATIVE && rng_permille(&c->rng, 900))
		return RAFT_ENTRY_DECISION;
	if (pos.index > c->committed && !is_first_version && rng_permille(&c->rng, 150))
		return RAFT_ENTRY_TENTATIVE;
	return RAFT_ENTRY_COMMAND;
}

static void make_entry(struct old_cluster *c, struct raft_pos pos)
{
	const struct old_entry *before = find_entry(c, pos.term, pos.index - 1);
	struct old_entry *e = find_entry(c, pos.term, pos.index);

	e->entry = (struct raft_entry){.pos = pos, .kind = choose_kind(c, pos, &before->entry)};
	if (e->entry.kind == RAFT_ENTRY_VERSION)
		wire_put_version(&e->payload, (uint32_t)c->sim->plan.old_state);
	else if (e->entry.kind == RAFT_ENTRY_DECISION)
		decision_put(&e->payload, pos.index - 1,
		             rng_permille(&c->rng, 500) ? DECISION_VALID : DECISION_VOID);
	else if (e->entry.kind != RAFT_ENTRY_NOOP)
		put_command(c, e);
	e->entry.data = e->payload.data;
	e->entry.len = (uint32_t)e->payload.len;
	e->watched = watch_add_old_entry(c->sim, &e->entry, before->entry.pos,
	                                 pos.index <= c->committed);
}

/* Returns the command of `e`, or NULL. It is valid until the next call. */
static const struct store_cmd *decode_command(const struct raft_entry *e)
{
	static struct store_cmd cmd;
	static struct fs_op op;

	if (e->kind != RAFT_ENTRY_COMMAND)
		return NULL;
	rfs_check(wire_get_command(e->data, e->len, &cmd, &op, NULL) == 0);
	return &cmd;
}

/* ---- the nodes ---- */

static bool write_data(struct sim_node *v, struct store *store, struct wal *wal,
                       const struct wal_recovered *, void *node)
{
	const struct old_node *n = node;
	struct raft_pos flushed;

	wal_set_state(wal, LAST_TERM, 0, 1);
	if (n->base > 0)
		rfs_check(wal_reset(wal, find_entry(n->cluster, n->term, n->base)->entry.pos,
		                    NULL) == 0);
	for (raft_index i = n->base + 1; i <= n->last; i++)
		wal_append(wal, &find_entry(n->cluster, n->term, i)->entry, 1, 1);
	rfs_check(wal_write_queue(wal, NULL) == 0);
	wal_set_commit(wal, n->known_commit);
	rfs_check(wal_write_queue(wal, NULL) == 0);
	for (raft_index i = 1; i <= n->applied; i++) {
		const struct raft_entry *e = &find_entry(n->cluster, n->term, i)->entry;

		rfs_check(store_apply_entry(store, e, decode_command(e), &(struct fs_result){0},
		                            NULL) == 0);
	}
	rfs_check(store_commit(store, NULL) == 0 && flush_store(store, &flushed, NULL) == 0);
	v->seen = (struct sim_seen){.durable = find_entry(n->cluster, n->term, n->last)->watched,
	                            .flushed = n->applied};
	return true;
}

static void write_node(struct old_cluster *c, struct sim_node *v, bool has_all_committed)
{
	struct old_node n = {.cluster = c, .term = rng_between(&c->rng, 1, LAST_TERM)};

	n.last = rng_between(&c->rng, has_all_committed ? c->committed : 1, ENTRIES);
	n.known_commit = rng_between(&c->rng, 0, MIN(n.last, c->committed));
	n.applied = rng_between(&c->rng, 0, n.known_commit);
	n.base = rng_permille(&c->rng, 500) ? 0 : rng_between(&c->rng, 0, n.applied);
	sim_trace(c->sim,
	          "node %u: has the old entries %llu to %llu of leader %llu, and has applied %llu",
	          v->at + 1, ull(n.base + 1), ull(n.last), ull(n.term), ull(n.applied));
	(void)node_change_data(v, write_data, &n);
	v->absent = old_state_is_missing(v);
}

void old_state_write(struct sim *s)
{
	const uint64_t founders = s->plan.founders;
	struct old_cluster *c;
	uint64_t first;

	if (s->plan.old_state == 0)
		return;
	c = mem_zalloc(sizeof(*c));
	c->sim = s;
	c->rng.s = rng_next(&s->rng);
	c->committed = rng_between(&c->rng, SESSION, ENTRIES - TAIL_MIN);
	c->common = rng_between(&c->rng, c->committed, ENTRIES - 1);
	for (raft_term term = 1; term <= LAST_TERM; term++)
		for (raft_index i = term == 1 ? 1 : c->common + 1; i <= ENTRIES; i++)
			make_entry(c, (struct raft_pos){i, term});
	for (raft_index i = 1; i <= c->committed; i++)
		reference_apply(s, &c->logs[0][i].entry, decode_command(&c->logs[0][i].entry));
	first = rng_below(&c->rng, founders);
	for (uint64_t i = 0; i < founders; i++)
		write_node(c, &s->nodes[(first + i) % founders], i <= founders / 2);
	for (raft_term term = 1; term <= LAST_TERM; term++)
		for (raft_index i = 1; i <= ENTRIES; i++)
			buf_free(&c->logs[term - 1][i].payload);
	free(c);
	s->totals.old_states++;
}

void old_state_introduce_founders(struct sim *s)
{
	const struct sim_node *end = s->nodes + s->plan.founders;

	for (struct sim_node *v = s->nodes; s->plan.old_state != 0 && v < end; v++)
		for (const struct sim_node *other = s->nodes; v->up && other < end; other++)
			if (other != v)
				rfs_check(replica_accept_node(v->replica, other->id,
				                              other->incarnation, NULL) == 0);
}

bool old_state_is_missing(const struct sim_node *v)
{
	const struct sim *s = v->sim;

	return s->plan.missing_founder != 0 && v->at == s->seed % s->plan.founders;
}

/* ---- the checks ---- */

static bool leads_below_minimum(const struct sim_node *v)
{
	return raft_get_status(v->raft).role == RAFT_LEADER &&
	       store_version(v->store) < FS_VERSION_MIN;
}

void old_state_check_append(const struct sim_node *v, const struct raft_entry *e)
{
	/* Raft itself finishes a change of members that an earlier leader has begun. */
	const bool ends_change = e->kind == RAFT_ENTRY_CONFIG && v->conf_now.n_old > 0;
	const bool is_allowed = e->kind == RAFT_ENTRY_NOOP || e->kind == RAFT_ENTRY_DECISION ||
	                        e->kind == RAFT_ENTRY_VERSION || ends_change;

	if (leads_below_minimum(v) && !is_allowed)
		sim_fail(v->sim, "leader %u appends entry %llu of kind %d at protocol version %u",
		         v->at + 1, ull(e->pos.index), e->kind, store_version(v->store));
}

/* A leader that has applied its whole log was confirmed by a majority, and has no version entry under way. */
void old_state_check_rise(struct sim_node *v)
{
	const struct raft_status st = raft_get_status(v->raft);
	struct sim_seen *seen = &v->seen;

	if (!leads_below_minimum(v) || store_applied(v->store).index != st.last.index ||
	    st.transfer != 0 || v->full)
		seen->rise_by_us = 0;
	else if (seen->rise_by_us == 0)
		seen->rise_by_us = v->sim->now_us + RISE_US;
	else if (v->sim->now_us > seen->rise_by_us)
		sim_fail(v->sim, "leader %u has a majority, but stays at protocol version %u",
		         v->at + 1, store_version(v->store));
}

const char *old_state_find_work(const struct sim_node *v)
{
	const struct sim *s = v->sim;
	const bool may_have_old_member = s->plan.missing_founder + s->plan.upgrade_us != 0;

	if (s->plan.old_state == 0 ||
	    store_version(v->store) >=
	            (may_have_old_member ? FS_VERSION_MIN : plan_version(&s->plan)))
		return NULL;
	return "has not reached the protocol version that all members support";
}
