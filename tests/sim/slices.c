/* Decides how long a node needs to apply each log entry, and checks that slow entries cause no election, timeout or
 * lost lock. */
#include "slices.h"

#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/client/client_priv.h"
#include "../../src/client/holder.h"
#include "mount.h"

/* The longest time that applying one entry takes. It is several times as long as an election timeout, a cache lease, or
 * SESSION_MS. */
#define SLOW_US_MAX 2500000u
#define SESSION_MS  600u /* the session timeout of the client that holds a lock */
#define TIMEOUT_MS  1500u
#define PAUSE_US    100000u /* the pause between two writes of that client */
#define LOCK_PATH   "+slices/lock"

struct sim_slices {
	struct sim_host *host;
	struct holder holder;
	raft_term term; /* the Raft term in which the client got its lock; 0: it has none yet */
	bool has_transferred;
	bool must_keep_lease[SIM_MOUNTS_MAX];
};

/* ---- slow entries ---- */

uint32_t slices_choose_records(const struct sim *s)
{
	if (s->plan.slow_entries != 0)
		return (uint32_t)(1 + s->seed % 7);
	return s->plan.slices != 0 ? (uint32_t)s->plan.slices : UINT32_MAX;
}

/* Choose how long applying an entry takes. The time depends only on the seed and the index, so an entry is slow on all
 * nodes, as a large one is. Some other entries take a few milliseconds, so that the event loop also runs in the middle
 * of small entries. */
static uint64_t choose_entry_us(const struct sim *s, raft_index index)
{
	struct rng r = {s->seed << 24 ^ index};
	const bool is_only_fault = s->plan.slow_entries != 0;

	if (!sim_has_faults(s) || (is_only_fault && (s->slices == NULL || s->slices->term == 0) &&
	                           EXCUSED(SLOW_ENTRIES_AWAIT_HOLDER)))
		return 0;
	if (rng_permille(&r, is_only_fault ? 20 : 3))
		return rng_below(&r, is_only_fault ? SLOW_US_MAX : SLOW_US_MAX / 4);
	return rng_permille(&r, 200) ? rng_below(&r, 5000) : 0;
}

/* A node applies an entry in several slices. Simulate the entry's whole duration as a single pause, before a random one
 * of its first slices. */
bool slices_must_wait(struct sim_node *v)
{
	struct sim *s = v->sim;
	const raft_index next =
	        replica_is_mid_entry(v->replica) ? store_applied(v->store).index + 1 : 0;

	if (next == 0)
		return false;
	if (v->slow_entry.index != next && rng_permille(&s->rng, 300)) {
		v->slow_entry.index = next;
		v->slow_entry.until_us = s->now_us + choose_entry_us(s, next);
		if (v->slow_entry.until_us > s->now_us && s->plan.slices != 0)
			sim_note_fault(s, &s->plan.slices);
		s->totals.sliced += v->slow_entry.until_us > s->now_us;
	}
	return v->slow_entry.index == next && s->now_us < v->slow_entry.until_us;
}

/* ---- a client that holds a lock and keeps writing ---- */

static raft_term find_newest_term(const struct sim *s)
{
	raft_term term = 0;

	for (unsigned i = 0; i < s->plan.nodes; i++)
		term = s->nodes[i].seen.term > term ? s->nodes[i].seen.term : term;
	return term;
}

static void continue_holding(void *ctx)
{
	struct sim_slices *sl = ctx;
	struct sim *s = sl->host->sim;

	holder_work(&sl->holder);
	if (sl->term == 0 && sl->holder.state == HOLDER_HOLDING)
		sl->term = find_newest_term(s);
	if (sl->term != 0 && (sl->holder.state != HOLDER_HOLDING ||
	                      host_now_us(sl->host) / 1000 >= sl->holder.deadlines.kill_ms))
		sim_fail(s, "a slow entry has made a holder give up its lock");
	host_after(sl->host, HOLDER_WORK_MS * 1000ull, continue_holding, sl);
}

static void write_again(void *ctx);

static void on_written(void *ctx, const struct fs_result *res)
{
	struct sim_slices *sl = ctx;

	if (res->err != 0)
		sim_fail(sl->host->sim, "a slow entry has made a write fail with %d", res->err);
	host_after(sl->host, PAUSE_US, write_again, sl);
}

static void write_again(void *ctx)
{
	struct sim_slices *sl = ctx;

	(void)client_submit(sl->host->client,
	                    &(struct fs_op){FS_OP_PUT, .put.path = FS_STR("+slices/written")},
	                    TIMEOUT_MS, on_written, sl);
}

static void on_created(void *ctx, const struct fs_result *res)
{
	struct sim_slices *sl = ctx;

	if (res->err != 0)
		sim_fail(sl->host->sim, "the holder cannot create its file: %d", res->err);
	sl->holder.ino = res->attr.ino;
	(void)holder_begin(&sl->holder);
	continue_holding(sl);
	write_again(sl);
}

static void create_lock_file(void *ctx)
{
	struct sim_slices *sl = ctx;

	sl->holder = (struct holder){sl->host->client, LOCK_PATH, .flags = FS_F_LOCK_WAIT,
	                             .timeout_ms = TIMEOUT_MS};
	(void)client_submit(sl->host->client,
	                    &(struct fs_op){FS_OP_PUT, .put.path = FS_STR(LOCK_PATH)}, TIMEOUT_MS,
	                    on_created, sl);
}

static void start_slices(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->slices = mem_zalloc(sizeof(*s->slices));
	s->slices->host = load_add_host(load, "holder", 0, 1000);
	host_boot(s->slices->host, &(struct client_opts){.session_timeout_ms = SESSION_MS});
	host_after(s->slices->host, 1000, create_lock_file, s->slices);
}

static const char *find_work(const struct sim *s)
{
	return s->slices->term == 0 ? "the holder has never got its lock" : NULL;
}

static void free_slices(struct sim *s)
{
	free(s->slices);
}

/* ---- checks ---- */

static bool is_checked(const struct sim *s)
{
	return s->slices != NULL && s->slices->term != 0 && !s->calm;
}

/* Check that no mount loses its cache lease while the nodes apply a slow log entry.
 *
 * Mounts that have granted a lock from their cache are exempt. When the leader revokes such a lock, the mount must
 * record the lock in the log before it renews its lease. That request has to wait for the slow entry. */
static void check_cache_leases(struct sim *s, bool is_mid_entry)
{
	/* A lease must last for two renewals, and each needs four messages, two of them for the leader's read. */
	const bool is_lease_short = s->plan.lease_ms * 1000 < 8 * s->plan.delay_max_us;

	for (unsigned i = 0; s->mounts != NULL && i < s->plan.mounts; i++) {
		const struct sim_host *h = s->mounts[i].host;
		const uint64_t now_ms = host_now_us(h) / 1000;
		bool *is_due = &s->slices->must_keep_lease[i];

		if (h->client == NULL ||
		    (is_lease_short && EXCUSED(LEASE_IS_SHORTER_THAN_RENEWALS)) ||
		    (h->client->lease.locks != NULL && EXCUSED(SLOW_ENTRY_ENDS_LEASE)))
			*is_due = false;
		else if (client_lease_until_ms(h->client) > now_ms + s->plan.lease_ms / 2)
			*is_due = true;
		else if (*is_due && is_mid_entry && client_lease_until_ms(h->client) <= now_ms)
			sim_fail(s, "%s has lost its cache lease during a slow entry", h->name);
	}
}

/* Whether to transfer the leadership now, in the middle of a slow entry. */
static bool is_time_to_transfer(const struct sim_node *v)
{
	const struct sim *s = v->sim;

	return node_leads(v) && replica_is_mid_entry(v->replica) &&
	       v->slow_entry.until_us > s->now_us + SLOW_US_MAX / 2;
}

static void transfer_leadership(void *sim)
{
	struct sim *s = sim;

	for (unsigned i = 0; i < s->plan.nodes; i++) {
		if (!node_leads(&s->nodes[i]))
			continue;
		node_begin_turn(&s->nodes[i]);
		(void)replica_transfer(s->nodes[i].replica, 0);
		node_end_turn(&s->nodes[i]);
	}
}

void slices_check_turn(struct sim_node *v)
{
	struct sim *s = v->sim;

	if (!is_checked(s))
		return;
	if (v->seen.term > s->slices->term + s->slices->has_transferred)
		sim_fail(s, "a slow entry has made node %u begin an election", v->at + 1);
	if (s->seed % 2 == 0 && !s->slices->has_transferred && is_time_to_transfer(v)) {
		s->slices->has_transferred = true;
		host_after(s->slices->host, 1, transfer_leadership, s);
	}
	if (node_leads(v) && !(s->slices->has_transferred && EXCUSED(SLOW_ENTRY_ENDS_LEASE)))
		check_cache_leases(s, replica_is_mid_entry(v->replica));
}

/* The holders cut themselves off from the nodes. */
static void check_sessions(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	if (!is_checked(s) || cmd == NULL || cmd->op->kind != FS_OP_SESSION_EXPIRE || res->err != 0)
		return;
	for (const struct sim_host *h = s->hosts; h != NULL; h = h->next)
		if (h->client != NULL && client_session(h->client) == cmd->op->session &&
		    !(h->load == &s->loads[LOAD_HOLDERS] && EXCUSED(SLOW_ENTRIES_RUN_ALONE)))
			sim_fail(s, "a slow entry has ended the session of %s", h->name);
}

const struct load_kind slow_entries_load = {
        .setting = PLAN_FIELD(slow_entries),
        .start = start_slices,
        .check = check_sessions,
        .find_work = find_work,
        .free = free_slices,
};
