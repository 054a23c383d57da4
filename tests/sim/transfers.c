/* Transfers large files over degraded links, and checks that raftfs may be slow, but never stalls.
 *
 * One host writes a file, reads it, and makes a backup. Meanwhile the host makes small reads, and a second program on
 * the same line (lines.h) holds a lock. Any line may be slow or lossy. In addition, the run may have one of these
 * faults:
 *   - A node that the majority does not need gets an unusable line.
 *   - Such a node is down for a while, and then needs a Raft snapshot.
 *   - A firewall drops the open connections of one machine. */
#include <errno.h>
#include "../../src/base/minmax.h"
#include "../../src/client/holder.h"
#include "../../src/replica/replica_priv.h"
#include "host.h"
#include "lines.h"
#include "witness.h"

#define TIMEOUT_MS     10000u /* the default timeout of raftctl and of a mount */
#define FILE_BYTES_MAX 500000u
#define STEP_US        (HOLDER_WORK_MS * 1000ull)
#define SMALL_EVERY_US 500000u
/* An operation may take MULTIPLE times as long as the transfer of its bytes over the slowest usable line, plus SPARE_US
 * for round trips. After a fault, that limit is doubled, and FAULT_US is added for the failover. */
#define MULTIPLE        4u
#define SPARE_US        8000000u
#define FAULT_US        15000000u
#define ANSWER_US       6000000u /* how long the holder of a lock waits for one renewal */
#define ELECTION_MIN_MS 500u     /* the default */
#define CROWD_NODES     7u

enum trouble { TROUBLE_NONE, TROUBLE_LINE, TROUBLE_FIREWALL, TROUBLE_LATE_NODE, TROUBLES };

struct call {
	bool is_open;
	uint64_t began_us;
	int err;
	uint64_t ino, bytes;
};

struct transfers {
	struct sim *sim;
	struct sim_host *mover, *locker;
	struct holder holder;
	uint64_t file_bytes, kbit_s;
	enum trouble trouble;
	/* A fault has begun that may cause a change of leader, or break connections. */
	bool has_failover;
	/* When the failover must be over; 0 if the fault hit only a follower's line. */
	uint64_t failover_ends_us;
	uint64_t uncommitted_us; /* when a leader last waited for the first commit of its term */
	uint64_t leaderless_us;  /* when no node last led */
	bool has_short_timeouts;
	uint64_t
	        starved_us; /* when a leader of CROWD_NODES last had less than the lowest usable bandwidth */
	struct call large, small;
};

static void on_result(void *call, const struct fs_result *res)
{
	struct call *c = call;

	*c = (struct call){false, c->began_us, res->err, res->attr.ino, res->data_len};
}

static void begin_call(struct transfers *t, struct call *c, struct fs_op op)
{
	const bool has_fault = t->trouble == TROUBLE_LINE || t->trouble == TROUBLE_FIREWALL;
	const uint64_t timeout_ms =
	        TIMEOUT_MS + (has_fault && EXCUSED(FAILOVER_DELAYS_TRANSFER) ? FAULT_US / 1000 : 0);

	*c = (struct call){.is_open = true, .began_us = t->sim->now_us};
	client_allow_passing(client_submit(t->mover->client, &op, timeout_ms, on_result, c));
}

/* ---- the checks ---- */

static bool had_new_leader(const struct transfers *t)
{
	return t->uncommitted_us != 0 && t->sim->now_us - t->uncommitted_us < ANSWER_US;
}

static bool repeats_elections(const struct transfers *t)
{
	const bool was_leaderless =
	        t->leaderless_us != 0 && t->sim->now_us - t->leaderless_us < ANSWER_US;

	return t->has_short_timeouts && (was_leaderless || had_new_leader(t)) &&
	       EXCUSED(SHORT_TIMEOUT_REPEATS_ELECTIONS);
}

static bool awaits_first_commit(const struct transfers *t)
{
	return had_new_leader(t) && EXCUSED(NEW_LEADER_DELAYS_READS);
}

static void check_call(const struct transfers *t, const struct call *c, uint64_t bytes,
                       const char *what)
{
	const uint64_t need_us = bytes * 8000 / t->kbit_s, took_us = t->sim->now_us - c->began_us;
	const uint64_t limit_us = SPARE_US + MULTIPLE * need_us;

	if (c->err != 0)
		sim_fail(t->sim, "%s fails: %s", what, rfs_strerror(c->err));
	if (c->is_open && took_us > limit_us &&
	    !(took_us <= 2 * limit_us + FAULT_US && t->has_failover &&
	      EXCUSED(FAILOVER_DELAYS_TRANSFER)) &&
	    !(c == &t->small && t->large.is_open &&
	      (awaits_first_commit(t) || repeats_elections(t))))
		sim_fail(t->sim, "%s has taken %llu ms, although its bytes need %llu", what,
		         ull(took_us / 1000), ull(need_us / 1000));
}

static void check_lock(const struct transfers *t)
{
	const uint64_t lost_us = t->sim->lines->lost_twice_us;
	const bool is_paused = lost_us != 0 && t->sim->now_us - lost_us < SPARE_US;

	if (t->holder.state == HOLDER_ENDED)
		sim_fail(t->sim, "the lock is lost: %s", rfs_strerror(t->holder.err));
	if (t->holder.state != HOLDER_HOLDING ||
	    host_now_us(t->locker) / 1000 < t->holder.deadlines.stop_ms)
		return;
	if ((t->sim->now_us < t->failover_ends_us || is_paused) &&
	    EXCUSED(SILENT_LINK_STOPS_LOCK_RUN))
		return;
	if (repeats_elections(t))
		return;
	if (t->starved_us != 0 && t->sim->now_us - t->starved_us < ANSWER_US &&
	    EXCUSED(SEVEN_NODES_OVERLOAD_SLOWEST_LINK))
		return;
	/* `lock run` would have ended by now. This holder goes on, and needs an ordinary read like a new one. */
	if (host_now_us(t->locker) / 1000 >= t->holder.deadlines.kill_ms && awaits_first_commit(t))
		return;
	sim_fail(t->sim, "the lock is not renewed in time");
}

static void note_leader(struct transfers *t, const struct sim_node *v)
{
	const struct raft_status st = raft_get_status(v->raft);
	const uint64_t kbit_s = t->sim->lines->at[v->at].kbit_s;

	if (kbit_s != 0 && kbit_s < LINE_KBIT_S_MIN && t->sim->plan.nodes >= CROWD_NODES)
		t->starved_us = t->sim->now_us;
	t->has_short_timeouts = core_opts(v->replica->core)->raft.election_min_ms < ELECTION_MIN_MS;
	if (raft_term_at(v->raft, st.commit) != st.term)
		t->uncommitted_us = t->sim->now_us;
}

static void run_step(struct transfers *t)
{
	bool has_leader = false;

	sim_run_until(t->sim, t->sim->now_us + STEP_US);
	for (unsigned i = 0; i < t->sim->plan.nodes; i++) {
		if (!node_leads(&t->sim->nodes[i]))
			continue;
		note_leader(t, &t->sim->nodes[i]);
		has_leader = true;
	}
	if (!has_leader && t->holder.state == HOLDER_HOLDING)
		t->leaderless_us = t->sim->now_us;
	holder_work(&t->holder);
	check_lock(t);
	check_call(t, &t->small, 0, "a small read");
	if (!t->small.is_open && t->sim->now_us - t->small.began_us >= SMALL_EVERY_US)
		begin_call(t, &t->small, (struct fs_op){.kind = FS_OP_STATFS});
}

static void await_large(struct transfers *t, uint64_t bytes, const char *what)
{
	while (t->large.is_open) {
		run_step(t);
		check_call(t, &t->large, bytes, what);
	}
	t->sim->totals.transferred++;
	sim_trace(t->sim, "%s has taken %llu ms", what,
	          ull((t->sim->now_us - t->large.began_us) / 1000));
}

/* ---- the faults ---- */

static void weaken_lines(struct transfers *t)
{
	struct sim_lines *ls = t->sim->lines;
	const unsigned odds = (unsigned)rng_between(&ls->rng, 300, 1000);

	t->kbit_s = 100000;
	for (unsigned at = 0; at < LINES; at++) {
		if ((at >= t->sim->plan.nodes && at != t->mover->line) ||
		    !rng_permille(&ls->rng, odds))
			continue;
		line_weaken(t->sim, at);
		t->kbit_s = min_u64(t->kbit_s, ls->at[at].kbit_s);
	}
}

static struct sim_node *choose_spare_node(struct sim *s)
{
	for (;;) {
		struct sim_node *v = &s->nodes[rng_below(&s->lines->rng, s->plan.nodes)];

		if (node_leads(v) ? !(s->plan.witness != 0 && EXCUSED(WITNESS_HAS_NO_COPY))
		                  : rng_permille(&s->lines->rng, 400))
			return v;
	}
}

static void cause_trouble(void *transfers)
{
	struct transfers *t = transfers;
	struct sim *s = t->sim;
	struct rng *r = &s->lines->rng;
	const unsigned at = (unsigned)rng_below(r, s->plan.nodes + 1);

	t->has_failover = true;
	t->failover_ends_us = s->now_us + FAULT_US;
	if (t->trouble == TROUBLE_FIREWALL) {
		line_drop_connections(s, at < s->plan.nodes ? at : t->mover->line);
	} else {
		const uint64_t fault = rng_between(r, 1, WIRE_LINK_FAULTS - 1);
		const struct sim_node *v = choose_spare_node(s);

		if (!node_leads(v))
			t->failover_ends_us = 0;
		line_spoil(s, v->at, (enum wire_link_fault)fault);
	}
}

/* ---- the load ---- */

static struct sim_host *boot_host(struct sim *s, const char *kind)
{
	struct sim_host *h = host_new(s, kind, 0, 1000);

	h->right = FS_RIGHT_ADMIN; /* the backup needs admin access */
	host_boot(h, &(struct client_opts){.session_timeout_ms = TIMEOUT_MS});
	return h;
}

static void take_lock(struct transfers *t)
{
	begin_call(t, &t->large, (struct fs_op){FS_OP_PUT, .put.path = FS_STR("lock")});
	await_large(t, 0, "the first write");
	t->holder =
	        (struct holder){t->locker->client, "lock", t->large.ino, .timeout_ms = TIMEOUT_MS};
	(void)holder_begin(&t->holder);
	while (t->holder.state != HOLDER_HOLDING)
		run_step(t);
}

/* Write a large file, and read it back. The time limit of the write allows for the data crossing the leader's line once
 * for each node. */
static void write_and_read(struct transfers *t)
{
	static char bytes[FILE_BYTES_MAX];
	const uint64_t all_bytes = t->file_bytes * t->sim->plan.nodes;

	memset(bytes, 'x', sizeof(bytes));
	begin_call(t, &t->large,
	           (struct fs_op){FS_OP_PUT, .put = {.path = FS_STR("large"),
	                                             .data = bytes,
	                                             .data_len = (uint32_t)t->file_bytes}});
	await_large(t, all_bytes, "the write");
	begin_call(t, &t->large,
	           (struct fs_op){FS_OP_READ, .ino = t->large.ino, .range.size = FILE_BYTES_MAX});
	await_large(t, t->file_bytes, "the read");
	if (t->large.bytes != t->file_bytes)
		sim_fail(t->sim, "the read has returned %llu bytes", ull(t->large.bytes));
}

static void on_chunk(void *transfers, const void *p, size_t, const struct rfs_err *err)
{
	struct transfers *t = transfers;

	if (p != NULL ||
	    (err->code == -EAGAIN && t->has_failover && EXCUSED(FAILOVER_DELAYS_TRANSFER)))
		return;
	t->large.is_open = false;
	t->large.err = err->code;
}

static void make_backup(struct transfers *t)
{
	struct client_backup *b = client_backup(t->mover->client, 0, TIMEOUT_MS, on_chunk, t);

	t->large = (struct call){.is_open = true, .began_us = t->sim->now_us};
	await_large(t, t->file_bytes, "the backup");
	client_backup_end(b);
}

static void catch_up(struct transfers *t, struct sim_node *late)
{
	const struct call c = {.is_open = true, .began_us = t->sim->now_us};
	const raft_index goal = store_applied(t->sim->newest).index;

	node_start(late);
	while (store_applied(late->store).index < goal) {
		run_step(t);
		check_call(t, &c, t->file_bytes, "catching up");
	}
}

void transfers_run(struct sim *s)
{
	struct rng *r = &s->lines->rng;
	struct transfers t = {.sim = s, .kbit_s = LINE_KBIT_S_MIN};
	struct sim_node *late = NULL;

	t.mover = boot_host(s, "mover");
	t.locker = boot_host(s, "locker");
	t.file_bytes = rng_between(r, 20000, rng_permille(r, 300) ? FILE_BYTES_MAX : 100000);
	t.trouble = (enum trouble)rng_below(r, TROUBLES);
	if (s->plan.nodes < 3 && (t.trouble == TROUBLE_LINE || t.trouble == TROUBLE_LATE_NODE) &&
	    (s->plan.nodes == 1 || EXCUSED(TWO_VOTERS_NEED_EACH_OTHER)))
		t.trouble = TROUBLE_NONE;
	take_lock(&t);
	if (t.trouble == TROUBLE_LATE_NODE)
		node_crash(late = choose_spare_node(s), END_KILL);
	else if (t.trouble != TROUBLE_NONE)
		sim_after(s, rng_below(r, rng_permille(r, 500) ? 1000 : 5000000), cause_trouble,
		          &t);
	weaken_lines(&t);
	write_and_read(&t);
	if (late != NULL)
		catch_up(&t, late);
	else
		make_backup(&t);
	while (late == NULL && t.trouble != TROUBLE_NONE && !t.has_failover)
		run_step(&t); /* cause_trouble() still needs `t` */
	hosts_kill_all(s);
}
