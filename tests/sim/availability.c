/* Records the service that each host gets, and compares failed calls and expired sessions with that record. */
#include "availability.h"

#include <errno.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/client/links/core.h"
#include "majority.h"
#include "watch.h"
#include "watch_sessions.h"

#define TICKS 2048u /* the record is longer than any timeout */

/* What a call can take in a working cluster: it may open a session, revoke caches and wait behind other calls. */
#define CALL_US_MIN      300000u
#define CALL_ROUND_TRIPS 8u
#define SMALL_QUEUE_BYTES                                                                          \
	65536u /* a leader with less room for uncommitted entries is easily overloaded */

struct tick {
	uint64_t true_us;
	unsigned working;               /* a mask of nodes */
	uint8_t of_node[SIM_NODES_MAX]; /* enum service */
};

struct availability {
	struct majority_verdict verdict;
	uint64_t n_ticks, ticked_us;
	uint64_t unled_us;        /* when the cluster last had no leader, or another one */
	uint64_t leases_until_us; /* until then, changes may wait for a cache lease */
	struct tick ticks[TICKS];
};

struct host_record {
	uint64_t first_tick;
	uint64_t troubled_us; /* it may lie ahead */
	unsigned reached;     /* a mask of nodes */
	uint64_t busy_until_us;
	bool had_lease;
	uint64_t used_session; /* since the last tick */
	/* When it last used a session that was suspended, or had ended for good; on its own clock. */
	uint64_t suspended_us, ended_us;
	uint64_t clock_us[TICKS];
	uint8_t service[TICKS]; /* enum service */
};

struct availability *availability_new(void)
{
	return mem_zalloc(sizeof(struct availability));
}

void availability_free(struct sim *s)
{
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		free(h->record);
	free(s->availability);
	free(s->majority);
}

static uint64_t call_us(const struct sim *s)
{
	const struct sim_plan *p = &s->plan;

	return CALL_US_MIN + p->job_us +
	       CALL_ROUND_TRIPS * (4 * p->delay_max_us + 2 * p->disk_max_us);
}

/* ---- the record ---- */

static struct host_record *record_of(struct sim_host *h)
{
	if (h->record == NULL) {
		h->record = mem_zalloc(sizeof(*h->record));
		h->record->first_tick = h->sim->availability->n_ticks;
	}
	return h->record;
}

void availability_interrupt(struct sim_host *h, uint64_t us)
{
	struct host_record *r = record_of(h);

	r->troubled_us = max_u64(r->troubled_us, h->sim->now_us + us + AVAILABILITY_TICK_US);
}

void availability_forget(struct sim_host *h)
{
	record_of(h)->first_tick = h->sim->availability->n_ticks;
}

/* With full disks, a change waits while the leader expects space, or while another node may have a copy of it. */
void availability_note_reply(struct sim_host *h, int err)
{
	const struct sim *s = h->sim;

	if (err == -ENOSPC || (err == RFS_EBUSYLIMIT && s->now_us < s->seems_full_until_us)) {
		availability_interrupt(h, s->plan.delay_max_us);
	} else if (err == RFS_EBUSYLIMIT && s->plan.uncommitted_bytes < SMALL_QUEUE_BYTES) {
		record_of(h)->busy_until_us = s->now_us + call_us(s);
	}
}

void availability_note_session(struct sim_host *h, uint64_t session)
{
	if (session != 0)
		record_of(h)->used_session = session;
}

static void follow_session(const struct sim_host *h)
{
	struct host_record *r = h->record;
	const uint64_t present = h->client != NULL ? client_session(h->client) : 0;

	if (!watch_sessions_is_open(h->sim, r->used_session) ||
	    !watch_sessions_is_open(h->sim, present))
		r->suspended_us = host_now_us(h);
	if (watch_sessions_has_ended(h->sim, r->used_session) ||
	    watch_sessions_has_ended(h->sim, present))
		r->ended_us = host_now_us(h);
	r->used_session = present;
}

static bool has_found_leader(const struct sim_host *h, const struct sim_node *leader)
{
	struct client_info info;

	if (leader == NULL)
		return false;
	client_get_info(h->client, &info);
	return info.connected && info.leader == leader->id && info.leader_through == 0 &&
	       host_reaches(h, leader) && tcp_is_connected(h, leader);
}

static enum service judge_client(const struct sim_host *h)
{
	const struct sim *s = h->sim;
	const struct availability *a = s->availability;
	const uint64_t troubled_us = max_u64(h->record->troubled_us, a->unled_us);
	enum service service = a->verdict.service;

	if (s->now_us < troubled_us + AVAILABILITY_RECONNECT_US &&
	    !has_found_leader(h, a->verdict.leader))
		return SERVICE_NONE;
	if (service < SERVICE_OVERLOADED && s->now_us < h->record->busy_until_us)
		service = SERVICE_OVERLOADED;
	if (service < SERVICE_POOR_LINE &&
	    (majority_has_poor_line(s, h->line) || tcp_is_hindered(h, a->verdict.leader)))
		service = SERVICE_POOR_LINE;
	return service == SERVICE_FULL && s->now_us < a->leases_until_us ? SERVICE_DELAYED
	                                                                 : service;
}

static enum service judge_host(struct sim_host *h)
{
	const struct sim *s = h->sim;
	struct host_record *r = h->record;
	unsigned reached = 0;

	for (unsigned i = 0; i < s->plan.nodes; i++)
		reached |= (unsigned)host_reaches(h, &s->nodes[i]) << i;
	if (s->now_us < h->frozen_until_us || reached != r->reached ||
	    (reached & s->availability->verdict.working) == 0)
		availability_interrupt(h, 0);
	r->reached = reached;
	if (s->now_us <= r->troubled_us)
		return SERVICE_NONE;
	return h->client != NULL ? judge_client(h) : s->availability->verdict.service;
}

/* A new leader, or a mount that stops answering, holds changes back until the leases have expired. */
static void await_leases(struct sim *s)
{
	s->availability->leases_until_us = s->now_us + 1500 * s->plan.lease_ms;
}

static void record_host(struct sim_host *h, size_t at)
{
	struct host_record *r = h->record;
	const enum service service = judge_host(h);
	const bool has_lease = service != SERVICE_NONE && h->client != NULL &&
	                       client_get_opts(h->client)->cache_bytes != 0;

	if (r->had_lease && !has_lease)
		await_leases(h->sim);
	r->had_lease = has_lease;
	r->clock_us[at] = host_now_us(h);
	r->service[at] = (uint8_t)service;
	follow_session(h);
}

void availability_tick(struct sim *s)
{
	struct availability *a = s->availability;
	const struct sim_node *leader = a->verdict.leader;
	const size_t at = a->n_ticks % TICKS;

	if (s->now_us < a->ticked_us + AVAILABILITY_TICK_US)
		return;
	a->ticked_us = s->now_us - s->now_us % AVAILABILITY_TICK_US;
	a->verdict = majority_judge(s);
	if (a->verdict.service == SERVICE_NONE || a->verdict.leader != leader)
		a->unled_us = s->now_us;
	if (a->verdict.leader != leader)
		await_leases(s);
	if (s->verbose && a->verdict.leader != leader)
		sim_trace(s, "model: the leader with a working majority is node %llu",
		          ull(a->verdict.leader != NULL ? a->verdict.leader->id : 0));
	a->ticks[at].true_us = sim_true_us(s);
	a->ticks[at].working = a->verdict.working;
	for (unsigned i = 0; i < s->plan.nodes; i++)
		a->ticks[at].of_node[i] = (uint8_t)a->verdict.of_node[i];
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		if (h->record != NULL)
			record_host(h, at);
	a->n_ticks++;
}

/* ---- judging ---- */

static enum service service_of_host(const struct sim_host *h, uint64_t tick)
{
	if (h->record == NULL || tick < h->record->first_tick)
		return SERVICE_NONE;
	return (enum service)h->record->service[tick % TICKS];
}

static enum service service_at(const struct failed_call *call, uint64_t tick)
{
	const struct sim *s = call->host->sim;
	uint64_t worst = service_of_host(call->host, tick);

	if (call->server != NULL)
		worst = max_u64(worst, service_of_host(call->server, tick));
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if ((call->nodes >> i & 1) != 0)
			worst = max_u64(worst, s->availability->ticks[tick % TICKS].of_node[i]);
	return (enum service)worst;
}

static bool is_within_call(const struct failed_call *call, uint64_t tick)
{
	const struct sim_host *h = call->host;
	const struct availability *a = h->sim->availability;

	if (h->record == NULL || tick < h->record->first_tick || a->n_ticks - tick >= TICKS)
		return false;
	if (call->since_us != 0)
		return a->ticks[tick % TICKS].true_us >= call->since_us;
	return h->record->clock_us[tick % TICKS] + 1000 * call->stated_ms >= host_now_us(h);
}

/* What the record says about the stated time of a call. */
struct finding {
	uint64_t served_us; /* the longest full service without an interruption */
	uint64_t
	        maybe_served_us; /* the same, if the service was full whenever the model cannot tell */
	enum service doubt;      /* the worst of those cases; otherwise SERVICE_FULL */
	bool has_fault;          /* the service was not always full */
};

static struct finding examine_call(const struct failed_call *call)
{
	const struct sim *s = call->host->sim;
	struct finding f = {.has_fault = call->host->record == NULL ||
	                                 s->now_us <= call->host->record->troubled_us};
	uint64_t served_us = 0, maybe_served_us = 0;

	for (uint64_t tick = s->availability->n_ticks; tick-- > 0 && is_within_call(call, tick);) {
		const enum service service = service_at(call, tick);

		f.has_fault |= service != SERVICE_FULL;
		if (service == SERVICE_DELAYED)
			continue;
		served_us = service == SERVICE_FULL ? served_us + AVAILABILITY_TICK_US : 0;
		maybe_served_us =
		        service != SERVICE_NONE ? maybe_served_us + AVAILABILITY_TICK_US : 0;
		f.served_us = max_u64(f.served_us, served_us);
		f.maybe_served_us = max_u64(f.maybe_served_us, maybe_served_us);
		if (service != SERVICE_NONE && service > f.doubt)
			f.doubt = service;
	}
	return f;
}

static bool excuse_doubt(enum service doubt)
{
	switch (doubt) {
	case SERVICE_SLOW_ENTRY: return EXCUSED(SLOW_ENTRY_DELAYS_OTHER_LOADS);
	case SERVICE_OVERLOADED: return EXCUSED(SMALL_QUEUE_STARVES_CALLS);
	case SERVICE_CATCHING_UP: return EXCUSED(CATCHING_UP_DELAYS_CALLS);
	case SERVICE_POOR_LINE: return EXCUSED(POOR_LINE_DELAYS_CALLS);
	case SERVICE_FORKED: return EXCUSED(FORK_DELAYS_CALLS);
	case SERVICE_FULL:
	case SERVICE_DELAYED:
	case SERVICE_NONE: break;
	}
	return false;
}

/* Whether the host has lacked `needed_us` of service. */
static bool was_unserved(const struct failed_call *call, uint64_t needed_us)
{
	const struct finding f = examine_call(call);
	struct sim_totals *totals = &call->host->sim->totals;

	if (f.served_us >= needed_us) {
		sim_trace(call->host->sim, "model: %s was served for %llu ms, and needs %llu ms",
		          call->host->name, ull(f.served_us / 1000), ull(needed_us / 1000));
		return false;
	}
	if (f.maybe_served_us >= needed_us) {
		totals->doubted_timeouts = totals->excused_timeouts = 1;
		return excuse_doubt(f.doubt);
	}
	totals->excused_timeouts |= !f.has_fault;
	return f.has_fault || EXCUSED(TIMEOUT_IS_SHORTER_THAN_CALL);
}

bool availability_was_served(const struct sim_host *h, uint64_t since_true_us)
{
	const struct failed_call call = {h, .since_us = since_true_us};

	return examine_call(&call).served_us >= call_us(h->sim);
}

/* Whether the next committed entry ends `session`. A node ends the session's waits for locks in the middle of that entry,
 * but the reference store applies the entry only when a node has finished it. */
static bool is_ending(const struct sim *s, uint64_t session)
{
	const raft_index next = store_applied(s->newest).index + 1;

	return session != 0 && !s->lacks_reference && next <= s->watch->n_committed &&
	       s->watch->committed[next]->expired_session == session;
}

static bool has_lost_session(const struct failed_call *call, const struct sim_host *h)
{
	const uint64_t waited_us =
	        call->since_us != 0 ? sim_true_us(h->sim) - call->since_us : 1000 * call->stated_ms;
	uint64_t lost_us;

	if (h->record == NULL)
		return false;
	if (!call->is_of_mount && is_ending(h->sim, h->record->used_session))
		return true;
	follow_session(h);
	lost_us = call->is_of_mount ? h->record->ended_us : h->record->suspended_us;
	return lost_us != 0 &&
	       host_now_us(h) - lost_us <= waited_us + AVAILABILITY_TICK_US * h->rate / 1000;
}

bool availability_session_has_ended(const struct sim_host *h, uint64_t since_host_us)
{
	if (h->record == NULL)
		return false;
	follow_session(h);
	return h->record->ended_us >= since_host_us;
}

/* The time that a call can lose at a chosen node that does not work. The client waits CLIENT_DOUBT_MS before it asks
 * for the node's status, and as long again before it sends the call to the leader. */
static uint64_t find_detour_us(const struct failed_call *call)
{
	const struct availability *a = call->host->sim->availability;

	for (uint64_t tick = a->n_ticks; tick-- > 0 && is_within_call(call, tick);)
		if ((call->tried_first & ~a->ticks[tick % TICKS].working) != 0)
			return 2000ull * CLIENT_DOUBT_MS;
	return 0;
}

bool availability_explains(const struct failed_call *call)
{
	struct sim *s = call->host->sim;

	s->totals.failed_calls++;
	/* availability_check_expiry() has judged the end of the session. */
	if (has_lost_session(call, call->server != NULL ? call->server : call->host))
		return true;
	return was_unserved(call, call_us(s) + find_detour_us(call));
}

void availability_check_expiry(struct sim *s, uint64_t session)
{
	struct sim_host *h = s->hosts;
	uint64_t timeout_us, counted_us;

	while (h != NULL && (h->client == NULL || client_session(h->client) != session))
		h = h->next;
	if (h == NULL || session == h->expired_session || !watch_sessions_is_open(s, session))
		return;
	timeout_us = 1000ull * client_get_opts(h->client)->session_timeout_ms;
	counted_us =
	        min_u64(timeout_us * 10 / 11, sim_true_us(s) - 1); /* a clock can be 10 % fast */
	/* The client sends three keep-alives within the timeout. */
	if (!was_unserved(&(struct failed_call){h, .since_us = sim_true_us(s) - counted_us},
	                  timeout_us * 1000 / h->rate / 3 + call_us(s)))
		sim_fail(s, "the leader ends the session %llu of %s, which has reached a majority",
		         ull(session), h->name);
}
