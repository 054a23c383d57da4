/* Checks that a witness (a voter that stores no files) gets no data or secrets, and that it lets the cluster survive
 * any one failure. */
#include "witness.h"

#include "../../src/base/check.h"
#include "../../src/raft/conf.h"
#include "../../src/wire/link/quality.h"
#include "certs.h"
#include "lines.h"
#include "watch.h"

/* Wait this long before the failure, so that every node has kept up with the leader for an election timeout. */
#define SETTLE_US    1000000u
#define FAILOVER_US  3000000u
#define RECONNECT_US 15000000u /* after a firewall has dropped the open connections */
#define REPLAY_US    5000000u

void witness_check_roster(struct sim *s, const struct wire_roster *m)
{
	struct roster r;

	if (m->authority_key[0] != '\0')
		sim_fail(s, "the witness gets the key of the authority");
	rfs_check(roster_decode(&r, m->roster, m->roster_len, NULL) == 0);
	if (r.n_tokens > 0)
		sim_fail(s, "the witness gets a token");
	for (size_t i = 0; i < r.n_hosts; i++)
		if (r.hosts[i].role != CERT_NODE)
			sim_fail(s, "the witness learns of %s, which has no node", r.hosts[i].name);
	roster_free(&r);
}

/* A leader that is being removed cannot be elected again. So a server that stays a voter must have each uncommitted
 * entry that the witness gets, or the witness might vote for nobody. */
static void check_entry_stays(const struct sim_node *leader, struct raft_pos pos)
{
	struct sim *s = leader->sim;
	const struct raft_conf *conf = raft_get_conf(leader->raft);
	const struct raft_status st = raft_get_status(leader->raft);

	if (st.role != RAFT_LEADER || raft_conf_stays_voter(conf, leader->id) ||
	    pos.index <= st.commit || pos.index < st.conf_index)
		return;
	for (unsigned i = 0; i < conf->n_voters; i++) {
		const struct sim_node *v = &s->nodes[conf->voters[i] - 1];

		/* In a later term, the server may have replaced the entry. */
		if (!node_is_witness(v) &&
		    (v->seen.term > st.term || watch_is_durable(v, watch_entry_of(leader, pos))))
			return;
	}
	sim_fail(s, "the witness gets entry %llu, which no remaining server has", ull(pos.index));
}

void witness_check_message(const struct sim_node *from, const struct sim_node *to,
                           const struct wire_message *m)
{
	if (node_is_witness(from) && !replica_may_witness_send(m))
		sim_fail(from->sim, "the witness sends a message of type %u", m->type);
	if (!node_is_witness(to))
		return;
	for (size_t i = 0;
	     m->type == FRAME_RAFT && m->raft->kind == RAFT_MSG_APPEND && i < m->raft->n; i++) {
		const struct raft_entry *e = &m->raft->entries[i];

		if (e->len > 0 && e->kind != RAFT_ENTRY_CONFIG && e->kind != RAFT_ENTRY_VERSION)
			sim_fail(from->sim, "the witness gets the payload of entry %llu",
			         ull(e->pos.index));
		if (node_has_reference(from))
			check_entry_stays(from, e->pos);
	}
	if (m->type == FRAME_COMPARISON && m->comparison->state.digest != 0)
		sim_fail(from->sim, "the witness gets a digest");
	if (m->type == FRAME_ROSTER)
		witness_check_roster(from->sim, m->roster);
}

void witness_check_store(const struct sim_node *v)
{
	struct store_counts counts;

	store_get_counts(v->store, &counts);
	if (counts.inodes > 1 || counts.bytes > 0)
		sim_fail(v->sim, "the witness has %llu inodes", ull(counts.inodes));
	if (v->role != RAFT_FOLLOWER)
		sim_fail(v->sim, "the witness is a %s", raft_role_name(v->role));
}

bool witness_is_full(const struct sim *s)
{
	return s->plan.full_witness != 0 && !s->calm && s->now_us > s->ends_us - s->plan.run_us / 2;
}

/* Report the size and free space of a simulated node's disk. While any disk is full, the history may use only 1/512 of
 * a disk's size. The servers get tiny disks, so that the history exceeds this limit and the leader must trim it. */
void witness_measure_disk(const struct sim_node *v, uint64_t *total_bytes, uint64_t *free_bytes)
{
	if (node_is_witness(v) && witness_is_full(v->sim))
		sim_note_fault(v->sim, &v->sim->plan.full_witness);
	*total_bytes = node_is_witness(v) ? 64u << 10 : SIM_SMALL_DISK_BYTES;
	*free_bytes = node_is_witness(v) && witness_is_full(v->sim) ? 0 : *total_bytes / 2;
}

bool witness_is_covered_without(const struct sim_node *v)
{
	const struct sim *s = v->sim;
	const struct sim_node *newest = NULL;
	raft_term term = 0;
	struct raft_status st;

	for (const struct sim_node *a = s->nodes; a < s->nodes + s->plan.nodes; a++)
		term = a->seen.term > term ? a->seen.term : term;
	for (const struct sim_node *a = s->nodes; a < s->nodes + s->plan.nodes; a++)
		if (a != v && node_leads(a) && a->seen.term == term)
			newest = a;
	if (newest == NULL || newest->conf_now.n_voters != 3)
		return false;
	st = raft_get_status(newest->raft);
	/* The witness may have entries that only `v` has stored. A power cut of the leader would then be a second failure. */
	if (v->seen.durable != NULL && v->seen.durable->pos.index > st.durable)
		return false;
	return raft_term_at(newest->raft, st.durable) == term && st.conf_index <= st.commit &&
	       newest->conf_now.n_old == 0 && raft_conf_is_voter(&newest->conf_now, newest->id);
}

bool witness_misses(const struct sim_node *v, const struct sim_message *m)
{
	const struct sim *s = v->sim;

	if (s->plan.admin != 0 && s->calm) /* the administrator must cope with two failures */
		return false;
	return node_is_witness(v) && s->nodes[m->from_at].spoiled && m->wire.type == FRAME_RAFT &&
	       m->wire.raft->kind == RAFT_MSG_APPEND && m->wire.raft->n > 0 &&
	       EXCUSED(WITNESS_HAS_NO_COPY);
}

static void write_and_wait(struct sim *s, uint64_t us)
{
	propose_at_leaders(s, &(struct fs_op){FS_OP_LOCK_BREAK, .path = FS_STR("nothing")});
	sim_run_until(s, s->now_us + us);
}

/* Cut the power of `v` while writes are in progress. Returns the highest log index of any running node at
 * that moment. */
static raft_index cut_power_during_writes(struct sim_node *v)
{
	struct sim *s = v->sim;
	raft_index last = 0;

	for (uint64_t n = rng_between(&s->rng, 1, 8); n > 0; n--)
		write_and_wait(s, rng_below(&s->rng, 2 * s->plan.delay_max_us));
	for (const struct sim_node *a = s->nodes; a < s->nodes + s->plan.nodes; a++)
		if (a->up && raft_get_status(a->raft).last.index > last)
			last = raft_get_status(a->raft).last.index;
	if (v->up)
		node_crash(v, END_POWER_ALL);
	return last;
}

static void await_commit(struct sim *s, raft_index after, const char *what)
{
	/* A line that was poor just now lengthens the election timeouts. */
	const uint64_t slack_us = s->lines != NULL && EXCUSED(POOR_LINE_DELAYS_FAILOVER)
	                                  ? 2000ull * QUALITY_SLACK_POOR_MS
	                                  : 0;
	const uint64_t deadline_us = s->now_us + FAILOVER_US + slack_us;

	for (; s->watch->n_committed <= after; write_and_wait(s, 50000))
		if (s->now_us > deadline_us)
			sim_fail(s, "no leader commits after %s", what);
}

/* A restarted node joins elections when it has applied its log again, or after REPLAY_US at the latest. In the simulator
 * that can take seconds, because the tiny store needs dozens of slow flushes. */
static void await_replay(const struct sim_node *v)
{
	struct sim *s = v->sim;
	const uint64_t until_us = s->now_us + REPLAY_US;
	const raft_index commit = raft_get_status(v->raft).commit;

	while (v->up && store_applied(v->store).index < commit && s->now_us < until_us &&
	       EXCUSED(REPLAY_DELAYS_FAILOVER))
		write_and_wait(s, 50000);
}

static struct sim_node *find_leader(struct sim *s)
{
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (node_leads(v))
			return v;
	return NULL;
}

/* The time after which both servers receive new entries again. */
static uint64_t choose_settle_us(const struct sim *s)
{
	if (s->plan.transfers != 0)
		return RECONNECT_US;
	return s->plan.old_message != 0 ? sim_news_us(s) : SETTLE_US;
}

void witness_try_failure(struct sim *s)
{
	struct sim_node *v = &s->nodes[rng_below(&s->rng, s->plan.nodes)];
	raft_index last;

	if (EXCUSED(WITNESS_HAS_NO_COPY))
		sim_run_until(s, s->now_us + choose_settle_us(s));
	if (s->certs != NULL && s->certs->conf.n_voters < 3) /* no majority would remain */
		return;
	last = cut_power_during_writes(v);
	v->absent = true;
	await_commit(s, last, "a single failure");
	while ((v = find_leader(s)) == NULL)
		await_commit(s, s->watch->n_committed, "a single failure");
	last = cut_power_during_writes(v);
	node_start(v);
	if (v->up)
		await_replay(v);
	await_commit(s, last, "a failure, and a restart of the leader");
}
