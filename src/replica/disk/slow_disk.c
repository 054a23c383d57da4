/* Measures and compares the speed of the nodes' disks. See slow_disk.h. */
#include "slow_disk.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../raft/conf.h"
#include "space.h"

/* Time is divided into *rounds* of this length. The mean duration of a round's syncs is one sample. */
#define ROUND_MS 1000u
/* The typical time of a sync is the median of this many samples, so a stall of two seconds does not change it. */
#define SAMPLES 7u
/* A sample of at least this duration is recorded twice. Such slow syncs yield few samples, so the median would
 * otherwise react too late. */
#define LONG_SYNC_US    500000u
#define IDLE_ROUNDS     3u /* an idle disk is measured once in this many rounds of ROUND_MS */
#define REPORT_VALID_MS 2500u

/* A disk is much slower than another if its syncs take more than twice as long plus NOISE_US. If they take SLOW_US or
 * longer, the disk is slow whatever the others do. */
#define NOISE_US 4000u
#define SLOW_US  100000u
/* A disk counts as slow only after this many slow samples in a row. */
#define CONFIRM_ROUNDS 2u
#define RECOVER_ROUNDS 3u

/* The shortest and longest pause between two transfers of the leadership by this node. The pause doubles each time, so
 * the leadership settles even if leading is what makes a disk slow. After twice PAUSE_MS_MAX without a transfer, it is
 * PAUSE_MS_MIN again. */
#define PAUSE_MS_MIN 2000u
#define PAUSE_MS_MAX 600000u

/* Measures how long a voter takes to acknowledge an entry, for one entry at a time. Each measurement can at most
 * double `took_us`. Otherwise one stall would set a high value, which an idle leader would never correct. */
struct ack_timer {
	raft_id id;
	raft_index index; /* the entry whose acknowledgement is awaited; 0: none */
	uint64_t began_ns;
	uint64_t took_us; /* how long an acknowledgement takes; UINT32_MAX: not known yet */
};

struct slow_disk {
	struct core *core;
	struct space *space;

	uint64_t round_ms;        /* when to take the next sample */
	uint64_t sum_us, n_syncs; /* total time and number of the syncs since the last sample */
	uint64_t samples[SAMPLES], n_samples;
	uint64_t latest_us, typical_us;
	/* The total time of the recent syncs, and how much of it was spent waiting for a CPU. Both decay with each
	 * sample. */
	uint64_t recent_us, recent_cpu_wait_us;
	uint64_t logged_ms; /* when a single long sync was last logged */
	unsigned idle_rounds, renewed_samples;
	bool has_other_changed; /* another node's disk has slowed down, so measure this one */
	/* How long a sync takes on each other node, in microseconds. */
	struct node_report others[RAFT_MEMBERS_MAX];

	bool is_slow;
	/* For how many seconds in a row the measurements have suggested that `is_slow` should change. */
	unsigned contrary_rounds;
	/* For how many seconds in a row a quorum of the voters has had much faster disks than this node. */
	unsigned outpaced_rounds;

	raft_term timed_term;
	struct ack_timer timers[RAFT_MEMBERS_MAX]; /* indexed like raft_conf.voters */
	uint64_t handovers, handover_ms, pause_ms;
};

struct slow_disk *slow_disk_new(struct core *core, struct space *space)
{
	struct slow_disk *s = mem_zalloc(sizeof(*s));

	s->core = core;
	s->space = space;
	return s;
}

void slow_disk_free(struct slow_disk *s)
{
	free(s);
}

static bool is_much_slower(uint64_t us, uint64_t than_us)
{
	return us > 2 * than_us + NOISE_US;
}

/* Sort `us`, and return its median, or 0 if `n` is 0. Of two middle values, return the larger one. */
static uint64_t median_of(uint64_t *us, size_t n)
{
	qsort(us, n, sizeof(*us), compare_u64_items);
	return n > 0 ? us[n / 2] : 0;
}

/* ---- measuring ---- */

/* `cpu_wait_us` is the time for which a thread waited for a CPU, as Linux reports it. In a virtual machine, that does
 * not include all the time that the hypervisor gave to other guests. */
static bool is_mostly_cpu_wait(uint64_t us, uint64_t cpu_wait_us)
{
	return cpu_wait_us > us / 2;
}

static bool lacks_cpu(const struct slow_disk *s)
{
	return is_mostly_cpu_wait(s->recent_us, s->recent_cpu_wait_us);
}

static const char *name_cause(bool is_cpu)
{
	return is_cpu ? "not enough CPU time" : "slow disk";
}

void slow_disk_note_sync(struct slow_disk *s, const struct wal_done *done)
{
	const uint64_t us = done->sync_us_max, now = core_now_ms(s->core);

	s->sum_us += us;
	s->n_syncs += us != 0;
	s->recent_us += us;
	s->recent_cpu_wait_us += done->cpu_wait_us;
	if (us < LONG_SYNC_US || now - s->logged_ms <= ROUND_MS)
		return;
	s->logged_ms = now;
	log_warn("%s: a sync of the log took %llu ms (%s)",
	         name_cause(is_mostly_cpu_wait(us, done->cpu_wait_us)), ull(us / 1000),
	         core_dir(s->core));
}

static void take_sample(struct slow_disk *s)
{
	uint64_t sorted[SAMPLES];

	if (s->n_syncs == 0) {
		s->idle_rounds++;
		return;
	}
	s->latest_us = s->sum_us / s->n_syncs;
	s->sum_us = s->n_syncs = s->idle_rounds = 0;
	s->recent_us -= s->recent_us / SAMPLES;
	s->recent_cpu_wait_us -= s->recent_cpu_wait_us / SAMPLES;
	s->samples[s->n_samples++ % SAMPLES] = s->latest_us;
	if (s->latest_us >= LONG_SYNC_US)
		s->samples[s->n_samples++ % SAMPLES] = s->latest_us;
	for (unsigned i = 0; i < SAMPLES; i++)
		sorted[i] = s->samples[i];
	s->typical_us = median_of(sorted, SAMPLES);
}

/* ---- reports ---- */

/* Returns the duration of a sync that this node reports to the others. It rises with the first slow sample, before the
 * median does. So if all disks slow down together, each node learns that about the others before it judges its own
 * disk. */
static uint32_t reported_us(const struct slow_disk *s)
{
	return (uint32_t)min_u64(max_u64(s->latest_us, s->typical_us), UINT32_MAX);
}

void slow_disk_receive(struct slow_disk *s, raft_id from, const struct wire_room *report)
{
	struct node_report *known = core_find_report(s->others, from);

	if (report->sync_us == 0)
		return;
	s->has_other_changed |= known->id == from && is_much_slower(report->sync_us, known->value);
	*known = (struct node_report){from, report->sync_us, core_now_ms(s->core)};
}

/* How long a sync takes on node `id`; 0: not known. */
static uint64_t sync_us_of(const struct slow_disk *s, raft_id id)
{
	if (id == core_id(s->core))
		return s->typical_us;
	for (size_t i = 0; i < RAFT_MEMBERS_MAX; i++)
		if (s->others[i].id == id &&
		    core_now_ms(s->core) - s->others[i].heard_ms <= REPORT_VALID_MS)
			return s->others[i].value;
	return 0;
}

/* Returns the median duration of a sync on the voters other than `id`, or 0 if none is known. */
static uint64_t sync_us_without(const struct slow_disk *s, raft_id id)
{
	const struct raft_conf *conf = core_conf(s->core);
	uint64_t us[RAFT_MEMBERS_MAX];
	size_t n = 0;

	for (unsigned i = 0; i < conf->n_voters; i++) {
		us[n] = sync_us_of(s, conf->voters[i]);
		n += conf->voters[i] != id && us[n] != 0;
	}
	return median_of(us, n);
}

/* ---- probing ---- */

/* Whether to probe the disk in this round to refresh its samples. That is needed if the leader's disk looks much slower
 * than this one. The leader may then transfer the leadership here, although this node's samples may predate a slowdown
 * that affects both disks. */
static bool must_renew_samples(struct slow_disk *s)
{
	const raft_id leader = core_status(s->core).leader;

	if (leader == 0 || !is_much_slower(sync_us_of(s, leader), reported_us(s))) {
		s->renewed_samples = 0;
		return false;
	}
	return s->renewed_samples++ < SAMPLES;
}

/* Write a block, only to have a sync to measure. An idle node does that every IDLE_ROUNDS seconds, but only if it leads
 * other voters or its disk is slow. Every node does it each second while its own disk seems to change speed, or when
 * another node's disk has slowed down. */
static void probe_disk(struct slow_disk *s)
{
	const bool matters =
	        (core_leads(s->core) && core_conf(s->core)->n_voters > 1) || s->is_slow;
	const bool is_due = must_renew_samples(s) ||
	                    (matters && s->idle_rounds + 1 >= IDLE_ROUNDS) ||
	                    s->has_other_changed || is_much_slower(s->latest_us, s->typical_us) ||
	                    is_much_slower(s->typical_us, s->latest_us);

	s->has_other_changed = false;
	if (is_due)
		wal_probe(core_wal(s->core), WAL_PROBE_WRITE);
}

/* ---- judging ---- */

/* Returns the lower of the median and the latest sample, so that this disk seems slow only if both are high. */
static uint64_t confirmed_us(const struct slow_disk *s)
{
	return s->latest_us < s->typical_us ? s->latest_us : s->typical_us;
}

static bool is_slower_than_others(const struct slow_disk *s, raft_id id, uint64_t us)
{
	const uint64_t others_us = sync_us_without(s, id);

	return others_us != 0 && is_much_slower(us, others_us);
}

static void judge_own_disk(struct slow_disk *s)
{
	/* Hysteresis: a disk stops counting as slow only when the duration of its syncs is a third below the limit. */
	const uint64_t us = s->is_slow ? s->typical_us + s->typical_us / 2 : confirmed_us(s);
	const bool seems_slow = us >= SLOW_US || is_slower_than_others(s, core_id(s->core), us);

	s->contrary_rounds = seems_slow != s->is_slow ? s->contrary_rounds + 1 : 0;
	if (s->contrary_rounds < (s->is_slow ? RECOVER_ROUNDS : CONFIRM_ROUNDS))
		return;
	s->contrary_rounds = 0;
	s->is_slow = seems_slow;
	if (s->is_slow)
		log_warn("%s: a sync of the log takes %.1f ms (%s). To find the cause, run: "
		         "raftctl doctor",
		         name_cause(lacks_cpu(s)), (double)s->typical_us / 1000, core_dir(s->core));
	else
		log_info("%s no longer slow: a sync of the log takes %.1f ms",
		         lacks_cpu(s) ? "the node is" : "the disk is",
		         (double)s->typical_us / 1000);
}

/* `raftctl transfer` without a node, and a leader that stops, avoid the voters that are marked as slow. */
static void mark_slow_voters(const struct slow_disk *s)
{
	const struct raft_conf *conf = core_conf(s->core);
	raft_id slow[RAFT_MEMBERS_MAX];
	size_t n = 0;

	for (unsigned i = 0; i < conf->n_voters; i++)
		if (is_slower_than_others(s, conf->voters[i], sync_us_of(s, conf->voters[i])))
			slow[n++] = conf->voters[i];
	raft_set_slow_voters(core_raft(s->core), slow, n);
}

/* A raft_value_fn: 1 if node `id` can store changes much faster than this node. */
static uint64_t outpaces(const void *ctx, raft_id id)
{
	const struct slow_disk *s = ctx;
	const uint64_t us = sync_us_of(s, id);

	return us != 0 && is_much_slower(confirmed_us(s), us) && !space_is_full_at(s->space, id);
}

bool slow_disk_would_keep_lead(const struct slow_disk *s, raft_id id)
{
	return !is_slower_than_others(s, id, sync_us_of(s, id));
}

/* ---- handing over ---- */

static void time_acknowledgements(struct slow_disk *s)
{
	const struct raft_conf *conf = core_conf(s->core);
	const struct raft_status own = core_status(s->core);
	const uint64_t now_ns = core_now_ns(s->core);

	for (unsigned i = 0; i < conf->n_voters; i++) {
		struct ack_timer *t = &s->timers[i];
		struct raft_peer_status peer;

		if (t->id != conf->voters[i] || s->timed_term != own.term)
			*t = (struct ack_timer){.id = conf->voters[i], .took_us = UINT32_MAX};
		if (t->id == own.id || !raft_get_peer(core_raft(s->core), t->id, &peer))
			continue;
		if (t->index != 0 && peer.match >= t->index) {
			t->took_us = min_u64((now_ns - t->began_ns) / 1000, 2 * t->took_us + 1);
			t->index = 0;
		}
		if (t->index == 0 && peer.match < own.last.index) {
			t->index = own.last.index;
			t->began_ns = now_ns;
		}
	}
	s->timed_term = own.term;
}

/* Choose the next leader: among the voters with a much faster disk, the one that acknowledges entries soonest. Returns
 * 0 if there is none, or if its acknowledgements take longer than a sync of this node's disk.
 *
 * If a slow node becomes the leader again, by an election or a transfer, it hands the leadership over again. */
static raft_id choose_successor(const struct slow_disk *s)
{
	const uint64_t now_ns = core_now_ns(s->core);
	uint64_t best_us = s->typical_us;
	raft_id best = 0;

	for (unsigned i = 0; i < core_conf(s->core)->n_voters; i++) {
		const struct ack_timer *t = &s->timers[i];
		const uint64_t waited_us = t->index != 0 ? (now_ns - t->began_ns) / 1000 : 0;
		const uint64_t us = t->took_us > waited_us ? t->took_us : waited_us;

		if (us < best_us && outpaces(s, t->id)) {
			best_us = us;
			best = t->id;
		}
	}
	return best;
}

static void hand_over(struct slow_disk *s)
{
	const uint64_t now = core_now_ms(s->core), since_ms = now - s->handover_ms;
	const raft_id to = choose_successor(s);

	rfs_check(core_leads(s->core));
	if (to == 0 || since_ms < s->pause_ms || now - core_led_since_ms(s->core) < ROUND_MS ||
	    core_step(s->core, (struct raft_event){.kind = RAFT_EV_TRANSFER, .peer = to}) != 0)
		return;
	log_warn("%s: an fsync takes %.1f ms here and %.1f ms on node %llu: transferring the "
	         "leadership to that node",
	         name_cause(lacks_cpu(s)), (double)s->typical_us / 1000,
	         (double)sync_us_of(s, to) / 1000, ull(to));
	if (s->pause_ms == 0 || since_ms > 2ull * PAUSE_MS_MAX)
		s->pause_ms = PAUSE_MS_MIN;
	else
		s->pause_ms = 2 * s->pause_ms < PAUSE_MS_MAX ? 2 * s->pause_ms : PAUSE_MS_MAX;
	s->handover_ms = now;
	s->handovers++;
}

void slow_disk_work(struct slow_disk *s, bool fit)
{
	if (core_leads(s->core))
		time_acknowledgements(s);
	if (core_now_ms(s->core) < s->round_ms)
		return;
	s->round_ms = core_now_ms(s->core) + ROUND_MS;
	take_sample(s);
	if (s->n_samples == 0)
		return;
	probe_disk(s);
	if (fit)
		space_send_report(s->space, (struct wire_room){.sync_us = reported_us(s)});
	judge_own_disk(s);
	mark_slow_voters(s);
	s->outpaced_rounds =
	        raft_conf_quorum(core_conf(s->core), outpaces, s) != 0 ? s->outpaced_rounds + 1 : 0;
	if (s->outpaced_rounds >= CONFIRM_ROUNDS && core_leads(s->core))
		hand_over(s);
}

void slow_disk_get_status(const struct slow_disk *s, struct wire_status *st)
{
	st->is_disk_slow = s->is_slow;
	st->lacks_cpu = s->is_slow && lacks_cpu(s);
	st->sync_us = s->typical_us;
	st->others_sync_us = sync_us_without(s, core_id(s->core));
	st->slow_handovers = s->handovers;
}
