/* Connects a simulated node to its surroundings, as src/node/ does for a real one. It passes time
 * and events to the node, and does what the node requests: send messages, open files, and run slow
 * work. */
#include "node.h"

#include <errno.h>
#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/model/object.h"
#include "../../src/raft/conf.h"
#include "../../src/replica/replica_priv.h"
#include "admin.h"
#include "api_clients.h"
#include "certs.h"
#include "clones.h"
#include "connections.h"
#include "lines.h"
#include "majority.h"
#include "moves.h"
#include "old_state.h"
#include "pool.h"
#include "programs.h"
#include "rollbacks.h"
#include "secrets.h"
#include "sites.h"
#include "slices.h"
#include "splits.h"
#include "watch.h"
#include "watch_past.h"
#include "witness.h"

#define SLOW_JOBS_US 3000000u  /* after the last other fault */
#define SLICE_US     3000u     /* between two turns in the middle of an entry */

struct sim_event *node_post(struct sim_node *v, uint64_t after_us, enum sim_event_kind kind)
{
	struct sim_event *e = sim_post(v->sim, after_us, kind, v->at);

	e->number = v->life;
	return e;
}

/* ---- its clock ---- */

uint64_t node_now_us(const struct sim_node *v)
{
	return v->clock.at_us + (v->sim->now_us - v->clock.since_us) * v->clock.rate / 1000;
}

uint64_t node_date_us(const struct sim_node *v)
{
	return node_now_us(v) + 1000000000u + (uint64_t)v->clock.date_us;
}

/* Make sure that the queue has a timer event (SIM_WAKE) for the node, at the time when its next
 * timer is due, or earlier. */
static void wake_in_time(struct sim_node *v)
{
	uint64_t now = node_now_us(v), wake_ms = replica_wake_ms(v->replica), after;

	if (wake_ms == UINT64_MAX)
		return;
	after = wake_ms * 1000 > now ? (wake_ms * 1000 - now) * 1000 / v->clock.rate + 1 : 1;
	if (replica_is_mid_entry(v->replica))
		after = SLICE_US;
	if (v->wake_at_us > v->sim->now_us && v->wake_at_us <= v->sim->now_us + after)
		return;
	v->wake_at_us = v->sim->now_us + after;
	node_post(v, after, SIM_WAKE);
}

void node_set_clock(struct sim_node *v, uint64_t jump_us, unsigned rate)
{
	if (jump_us != 0)
		majority_note_upset(v);
	v->clock.at_us = node_now_us(v) + jump_us;
	v->clock.since_us = v->sim->now_us;
	v->clock.rate = rate;
	v->wake_at_us = 0;
	if (v->up)
		wake_in_time(v);
}

/* ---- turns ---- */

void node_begin_turn(struct sim_node *v)
{
	replica_set_time(v->replica, node_now_us(v) * 1000, node_date_us(v) * 1000);
}

static void check_store(struct sim_node *v)
{
	if (node_is_witness(v)) {
		witness_check_store(v);
	} else if (node_has_reference(v) && !(replica_is_damaged(v->replica) && EXCUSED(DAMAGED_STORE_FORGETS))) {
		secret_check_node(v);
		watch_past_turn(v);
	}
}

void node_end_turn(struct sim_node *v)
{
	struct sim *s = v->sim;
	uint64_t busy_us = v->disk_since_us != 0 ? s->now_us - v->disk_since_us : 0;
	bool more = true;

	if (s->certs != NULL)
		replica_set_revoked(v->replica, splits_is_revoked(v));
	replica_check_log_stall(v->replica, busy_us / 1000);
	replica_propose(v->replica);
	/* Sometimes end the turn before all committed entries are applied, as a busy node does. */
	while (more && !slices_must_wait(v) && !rng_permille(&s->rng, 20))
		more = replica_apply(v->replica);
	while (s->admin != NULL && s->admin->is_alone && replica_is_mid_entry(v->replica) &&
	       EXCUSED(ADMIN_SEES_NO_HALF_DEAD_NODE))
		more = replica_apply(v->replica);
	replica_end_turn(v->replica);
	api_node_work(v);
	if (v->failed) {
		node_crash(v, v->dying ? END_POWER : END_KILL);
		sim_post(s, rng_between(&s->rng, 1000, 1000000), SIM_RESTART, v->at);
		return;
	}
	/* The log's thread deletes the files that a snapshot has replaced. Only a scrub waits for that. */
	if (s->plan.secret_bytes != 0 && !v->disk_busy && wal_has_removed_files(v->wal))
		disk_start(v);
	if (!v->disk_busy && wal_has_queued_probe(v->wal))
		disk_start(v);
	disk_prolong_shortage(s);
	slices_check_turn(v);
	if (replica_is_damaged(v->replica) && !v->spoiled)
		sim_fail(s, "node %u takes its intact store for damaged", v->at + 1);
	if (replica_is_mid_entry(v->replica))
		more = false; /* nothing can read the store now; wake_in_time() posts the next turn */
	else
		check_store(v);
	old_state_check_rise(v);
	watch_rollbacks_turn(v);
	watch_ages_turn(v);
	pool_check_turn(v);
	if (more)
		node_post(v, 1, SIM_WAKE);
	wake_in_time(v);
}

bool node_is_watched(const struct sim_node *v)
{
	return !v->sim->is_unwatched && !(v->is_clone && EXCUSED(CLONE_IS_UNWATCHED));
}

bool node_has_reference(const struct sim_node *v)
{
	return node_is_watched(v) && !v->sim->lacks_reference && (watch_epoch_of(v) == 0 || !EXCUSED(CHECKS_KNOW_ONE_HISTORY));
}

bool node_has_sound_data(const struct sim_node *v)
{
	return v->has_started && !v->lost && v->rot == 0 && !v->rotten && !v->broken && !v->spoiled;
}

bool node_is_held_up(const struct sim_node *v)
{
	for (unsigned i = 0; i < v->sim->plan.nodes; i++)
		if (v->sim->blocked[v->at][i] || v->sim->blocked[i][v->at])
			return true;
	return v->life > 0 && (!node_takes_part(v) || v->lost || v->spoiled || v->hung_until > v->sim->now_us);
}

bool node_takes_part(const struct sim_node *v)
{
	return v->up && !v->paused;
}

bool node_leads(const struct sim_node *v)
{
	return node_takes_part(v) && v->role == RAFT_LEADER;
}

int node_take_packet(const struct sim_node *v, uint64_t life)
{
	if (!v->up)
		return v->end == END_KILL ? -ECONNREFUSED : -ETIMEDOUT;
	return v->life == life ? 0 : -ECONNRESET;
}

void node_propose(struct sim_node *v, const struct fs_op *op)
{
	node_begin_turn(v);
	if (!core_is_inactive(v->replica->core) && core_leads(v->replica->core) &&
	    !replica_is_mid_entry(v->replica) && !core_has_old_protocol(v->replica->core))
		changes_add_own(v->replica->changes, op);
	node_end_turn(v);
}

/* ---- what the replica asks for ---- */

static void send(void *ctx, raft_id to, const struct wire_message *m)
{
	net_send(((struct sim_node *)ctx)->sim, ctx, to, m);
}

static void members_changed(void *, const struct raft_conf *)
{
	/* connections.c looks for new members by itself */
}

static uint32_t version_of(void *ctx, raft_id id)
{
	const struct sim_node *v = ctx;
	const struct sim *s = v->sim;

	if (s->lines != NULL && id <= s->plan.nodes)
		return peers_are_connected(v, id) ? node_version(&s->nodes[id - 1]) : 0;
	if (id > s->plan.nodes || !s->nodes[id - 1].up || s->blocked[v->at][id - 1] ||
	    !connection_is_up(v, &s->nodes[id - 1]))
		return 0;
	return node_version(&s->nodes[id - 1]);
}

static bool is_witness(void *ctx, raft_id id)
{
	return node_is_witness(&((struct sim_node *)ctx)->sim->nodes[id - 1]);
}

/* Slow jobs are a fault too: two snapshots in tiny chunks would take half a minute. */
static uint64_t shorten_late(const struct sim *s, uint64_t us)
{
	return s->calm && s->now_us - s->ends_us > SLOW_JOBS_US && EXCUSED(TINY_CHUNKS_OUTLAST_RUN) ? us / 10 : us;
}

static void start_job(void *ctx, struct replica_job *job)
{
	struct sim_node *v = ctx;
	struct sim *s = v->sim;
	uint64_t us = rng_below(&s->rng, s->plan.job_us);
	unsigned i = 0;

	if (sim_strikes(s, &s->plan.slow_disk)) {
		us += rng_below(&s->rng, 2000000);
		majority_note_slow_disk(v, us);
	}
	us = shorten_late(s, us);
	while (v->jobs[i].job != NULL)
		rfs_check(++i < NODE_JOBS_MAX);
	v->jobs[i] = (struct sim_job){.job = job};
	node_post(v, us, SIM_JOB)->job = &v->jobs[i];
}

static int open_store(void *ctx, const struct store_opts *opts, struct store **out,
                      struct rfs_err *err)
{
	struct sim_node *v = ctx;
	int rc = place_open(v->place, opts, out, err);

	v->store = *out;
	v->seen.is_store_new = true;
	if (rc == 0)
		place_set_key_limits(*out, &v->sim->plan);
	if (rc == 0 && v->up && node_is_watched(v))
		watch_installed(v);
	if (rc == 0 && v->up)
		watch_forks_installed(v);
	return rc;
}

static int import_store(void *ctx, const struct store_opts *opts, struct store_import **out,
                        struct rfs_err *err)
{
	return place_import(((struct sim_node *)ctx)->place, opts, out, err);
}

/* Replace the node's store by the snapshot that it has received. Sometimes the power fails before
 * this, right after it, or while the node resets its log. */
static int replace_store(void *ctx, struct store *old, struct rfs_err *err)
{
	struct sim_node *v = ctx;
	struct sim *s = v->sim;
	uint64_t when = sim_strikes(s, &s->plan.install_crash) ? rng_below(&s->rng, 4) : 4;

	if (v->full && pool_is_used(&s->plan) && rng_permille(&s->rng, 500))
		return rfs_err_set(err, -ENOSPC, "the disk has no room to rename the store");
	v->store = NULL;
	v->seen.switching = true;
	v->dying = v->dying || when < 4;
	if (when == 0) {
		place_crash(v->place, old);
	} else {
		place_switch(v->place, old);
		s->totals.repairs += v->spoiled;
		v->spoiled = false;
		s->totals.snapshots++;
		s->totals.former += s->nodes[v->snapshot_from - 1].role != RAFT_LEADER;
	}
	if (when < 2)
		return rfs_err_set(err, -EIO, "the power fails during the switch");
	if (when < 4)
		memfs_power_off_at(v->disk, rng_between(&s->rng, 1, 20));
	return 0;
}

static int founders(void *ctx, struct raft_conf *conf, struct rfs_err *)
{
	const struct sim_node *v = ctx;
	const uint64_t n = v->sim->certs != NULL ? 1 : v->sim->plan.founders;

	for (unsigned i = 0; i < n && !v->joins && v->id <= n; i++) {
		conf->voters[conf->n_voters++] = i + 1;
		(void)raft_conf_set_member(conf, i + 1, moves_listed_address(v, i), false);
		if (is_witness(ctx, i + 1))
			(void)raft_conf_set_witness(conf, i + 1);
	}
	return 0;
}

static bool disk_room(void *ctx, uint64_t *total_bytes, uint64_t *free_bytes)
{
	const struct sim_node *v = ctx;
	struct sim *s = v->sim;
	bool is_short = s->plan.short_us != 0 && sim_has_faults(s) && s->now_us / s->plan.short_us % 2 == 1;

	*total_bytes = SIM_DISK_BYTES;
	*free_bytes = 32u << 20;
	if (pool_is_used(&s->plan))
		pool_measure_disk(v, total_bytes, free_bytes);
	if (s->plan.full_witness != 0)
		witness_measure_disk(v, total_bytes, free_bytes);
	if (is_short)
		sim_note_fault(s, &s->plan.short_us);
	if (v->full || is_short)
		*free_bytes = 0;
	if (*free_bytes == 0)
		disk_note_shortage(ctx);
	return true;
}

static void version_raised(void *, uint32_t)
{
}

static bool is_planned_error(const struct sim_node *v, int code)
{
	return (v->disk_faulty || v->dying) && code == -EIO;
}

/* Whether `v` runs an old release, and has failed at a rise of the protocol version from before it was added. */
static bool is_added_too_late(const struct sim_node *v, int code)
{
	struct raft_conf conf;
	struct raft_pos pos;
	const void *bytes;
	size_t len;

	if (!v->is_old || code != RFS_EVERSION || v->store == NULL)
		return false;
	store_get_membership(v->store, &pos, &bytes, &len);
	if (len == 0) /* with managed certificates, the first node founds the cluster alone */
		return v->sim->certs != NULL && v->at != 0;
	return raft_conf_decode(&conf, bytes, len) && !raft_conf_is_member(&conf, v->id);
}

/* Whether `v` has failed at a rise of the protocol version, because a rollback has brought back its old program. */
static bool has_lost_upgrade(const struct sim_node *v, int code)
{
	return v->is_old && code == RFS_EVERSION && v->sim->rollbacks != NULL &&
	       v->sim->rollbacks->nodes[v->at].is_downgraded;
}

static void failed(void *ctx, const struct rfs_err *err)
{
	struct sim_node *v = ctx;

	/* A damaged node stops if it has had no healthy leader for long, and clocks can jump that far. */
	if (!((is_planned_error(v, err->code) || (v->spoiled && err->code == RFS_ECORRUPT)) &&
	      EXCUSED(FAULTY_DISK_STOPS_NODE)) &&
	    !((is_added_too_late(v, err->code) || has_lost_upgrade(v, err->code)) &&
	      EXCUSED(OLD_RELEASE_CANNOT_JOIN)))
		sim_fail(v->sim,
		         "node %u reports a fatal error, although its disk has no fault: %s",
		         v->at + 1, err->msg);
	sim_trace(v->sim, "node %u: %s", v->at + 1, err->msg);
	v->failed = true;
}

/* ---- what the invariants see ---- */

static void take_notice(struct sim_node *v, const struct raft_notice *n)
{
	struct sim_totals *t = &v->sim->totals;
	const struct raft_conf *conf;

	if (n->kind == RAFT_NOTE_PROTOCOL && !v->sim->is_unwatched)
		sim_fail(v->sim, "node %u reports that node %llu has violated the protocol: %s",
		         v->at + 1, ull(n->peer), n->text != NULL ? n->text : "");
	t->elections += n->kind == RAFT_NOTE_ROLE && n->role == RAFT_LEADER;
	t->transfers += n->kind == RAFT_NOTE_TRANSFER_END && n->text == NULL;
	if (n->kind == RAFT_NOTE_ROLE)
		sim_trace(v->sim, "node %u: %s in term %llu", v->at + 1, raft_role_name(n->role),
		          ull(n->term));
	if (n->kind == RAFT_NOTE_TRUNCATE)
		sim_trace(v->sim, "node %u: truncates its log at %llu", v->at + 1, ull(n->index));
	if (n->kind != RAFT_NOTE_CONF && n->kind != RAFT_NOTE_CONF_COMMITTED &&
	    n->kind != RAFT_NOTE_INSTALLED)
		return;
	v->conf_changed = true;
	conf = raft_get_conf_at(v->raft, n->index, NULL);
	if (n->kind == RAFT_NOTE_CONF_COMMITTED && conf != NULL && !v->is_clone)
		operator_committed(v->sim, n->index, conf);
}

/* With a repeated number, a late answer of the leader could give a read an old index. */
static void check_read_number(struct sim_node *v, uint64_t number)
{
	if (number >= v->first_read && number <= v->last_read)
		sim_fail(v->sim, "node %llu has used the number %llu for two batches of reads",
		         ull(v->id), ull(number));
	if (v->read_life != v->life)
		v->first_read = number;
	v->read_life = v->life;
	v->last_read = number;
}

/* A mount's claim of a lock must be able to precede the change that has revoked the lock. */
static void check_tentative(struct sim_node *v, const struct raft_entry *e)
{
	struct store_cmd cmd;
	struct fs_op op;

	if (e->kind == RAFT_ENTRY_TENTATIVE &&
	    wire_get_command(e->data, e->len, &cmd, &op, NULL) == 0 && object_op_is_flock(&op))
		sim_fail(v->sim, "the tentative entry %llu changes a lock", ull(e->pos.index));
}

static void stepped(void *ctx, const struct raft_event *ev, const struct raft_out *out)
{
	struct sim_node *v = ctx;
	const bool is_watched = node_is_watched(v);
	struct raft_status st;

	v->sim->totals.steps++;
	v->sim->totals.cuts += ev->kind == RAFT_EV_LOG_CUT;
	if (ev->kind == RAFT_EV_READ)
		check_read_number(v, ev->read_ctx);
	if (ev->kind == RAFT_EV_LOG_DURABLE)
		watch_written(v, ev->durable.pos);
	if (v->conf_changed)
		v->conf_before = v->conf_now;
	v->conf_changed = false;
	for (size_t i = 0; i < out->n_append && is_watched; i++) {
		watch_append(v, &out->append[i]);
		check_tentative(v, &out->append[i]);
	}
	if (out->state_changed || out->n_append > 0 || ev->kind == RAFT_EV_LOG_CUT)
		disk_start(v);
	/* The reset of the log may have written a new term, or what had waited for room. */
	if (ev->kind == RAFT_EV_SNAPSHOT_INSTALLED)
		node_post(v, 1, SIM_POLL);
	for (size_t i = 0; i < out->n_notices; i++)
		take_notice(v, &out->notices[i]);
	if (v->conf_changed)
		v->conf_now = *raft_get_conf(v->raft);
	st = raft_get_status(v->raft);
	v->role = st.role;
	if (v->up && !replica_is_diverged(v->replica))
		v->seen.sound_term = st.term;
	if (!is_watched)
		return;
	watch_step(v, &st);
	for (size_t i = 0; i < out->n_msgs; i++)
		watch_message(v, &out->msgs[i]);
}

static void applied(void *ctx, const struct raft_entry *e, const struct store_cmd *cmd,
                    const struct fs_result *res)
{
	struct sim_node *v = ctx;

	watch_forks_applied(v, e);
	if (v->sim->lacks_reference)
		history_note_created(v->sim, cmd, res);
	if (!node_is_watched(v))
		return;
	if (cmd != NULL && node_has_reference(v))
		watch_command(v->sim, e->pos.index, cmd, res);
	v->sim->totals.decisions += e->kind == RAFT_ENTRY_DECISION;
	v->sim->totals.voided += e->kind == RAFT_ENTRY_TENTATIVE;
	watch_applied(v);
	if (!node_is_witness(v) && node_has_reference(v))
		reference_apply(v->sim, e, cmd);
}

const struct replica_shell node_shell = {
        .send = send,
        .members_changed = members_changed,
        .version_of = version_of,
        .is_witness = is_witness,
        .answer = tcp_answer,
        .unsent_bytes = tcp_unsent_bytes,
        .start_job = start_job,
        .take_over = takeovers_begin,
        .carry_split = splits_carry_for_node,
        .save_changes = splits_save_changes,
        .store_open = open_store,
        .store_import = import_store,
        .store_replace = replace_store,
        .founders = founders,
        .disk_room = disk_room,
        .version_raised = version_raised,
        .failed = failed,
        .stepped = stepped,
        .applied = applied,
};

/* ---- jobs ---- */

void node_work(struct sim_node *v, struct sim_job *job)
{
	job->worked = true;
	job->job->work(job->job);
	if (job->job->kind == REPLICA_JOB_FLUSH && !v->full)
		v->seen.flushed = place_written(v->place);
}

void node_end_job(struct sim_node *v, struct sim_job *job)
{
	struct replica_job *done = job->job;

	job->job = NULL;
	replica_end_job(v->replica, done);
}

/* ---- events ---- */

/* Whether node `v` accepts a message that node `from` has sent in this incarnation. Each real
 * connection begins with a hello from a running node. So if the sender has lost its disk since it
 * sent the message, its old incarnation cannot begin a connection any more. */
static bool accepts(struct sim_node *v, raft_id from, uint64_t incarnation)
{
	struct rfs_err err = {0};

	if (v->connected[from - 1] == incarnation)
		return true;
	if (v->sim->nodes[from - 1].incarnation != incarnation ||
	    replica_accept_node(v->replica, from, incarnation, &err) != 0)
		return false;
	v->connected[from - 1] = incarnation;
	return true;
}

static void take_message(struct sim_node *v, const struct sim_message *m)
{
	const struct sim_node *from = &v->sim->nodes[m->from_at];
	struct rfs_err err = {0};
	int rc;

	if (rollbacks_has_dropped(v, m) || witness_misses(v, m))
		return;
	if (!accepts(v, m->from, m->incarnation) || (v->sim->clones != NULL && !clones_admit(v, m))) {
		if (from->dialed[v->at] == m->connection)
			connection_cut(from, v);
		return;
	}
	watch_rollbacks_received(v, m);
	if (m->wire.type == FRAME_SNAPSHOT)
		v->snapshot_from = m->from;
	rc = replica_receive(v->replica, m->from, m->incarnation, &m->wire, &err);
	if (rc == RFS_EIDENTITY)
		v->connected[m->from - 1] = 0;
	else if (rc != 0 && !((is_planned_error(v, rc) || (v->full && rc == -ENOSPC)) &&
	                      EXCUSED(FAULTY_DISK_STOPS_NODE)))
		sim_fail(v->sim, "node %u refuses a message of node %llu: %s", v->at + 1,
		         ull(m->from), err.msg);
	if (rc != 0 && m->wire.type == FRAME_COMPARISON && v->sim->rollbacks != NULL)
		fork_memory_refused(v, m->from);
}

/* Do work that a real node does in another thread. The simulated node learns later that it is
 * done. */
static void take_job(struct sim_node *v, struct sim_job *job)
{
	struct sim *s = v->sim;

	node_work(v, job);
	node_post(v, shorten_late(s, rng_below(&s->rng, s->plan.disk_max_us)), SIM_JOB_DONE)->job =
	        job;
}

static void give(struct sim_node *v, const struct sim_event *e)
{
	node_begin_turn(v);
	if (e->kind == SIM_DISK)
		disk_work(v);
	else if (e->kind == SIM_POLL)
		replica_poll_log(v->replica);
	else if (e->kind == SIM_JOB)
		take_job(v, e->job);
	else if (e->kind == SIM_JOB_DONE)
		node_end_job(v, e->job);
	else if (e->kind == SIM_MESSAGE)
		take_message(v, e->message);
	else if (e->kind == SIM_CERTS_TO_NODE)
		links_deliver(v, e->bytes);
	else if (e->kind == SIM_FROM_HOST)
		tcp_take(v, e);
}

/* Pass events to a node, all in the same turn of its event loop, and free them. */
static void give_all(struct sim_node *v, struct sim_event **events, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (v->up)
			give(v, events[i]);
		sim_event_free(events[i]);
	}
	if (v->up)
		node_end_turn(v);
}

void node_take(struct sim_node *v, struct sim_event *e)
{
	bool is_void = !v->up || (e->kind <= SIM_JOB_DONE && e->number != v->life);

	if (e->kind == SIM_FROM_HOST && !tcp_reaches_node(e))
		is_void = true;
	if (e->kind < SIM_RESTART && !is_void && !v->paused) {
		give_all(v, &e, 1);
		return;
	}
	if (e->kind < SIM_RESTART && !is_void) {
		v->held = mem_grow(v->held, &v->cap_held, v->n_held + 1, sizeof(*v->held));
		v->held[v->n_held++] = e;
		return;
	}
	if (e->kind == SIM_RESTART && !v->up)
		node_start(v);
	if (e->kind == SIM_RESUME)
		node_resume(v);
	if (e->kind == SIM_ROOM)
		disk_empty(v);
	sim_event_free(e);
}

/* Continue a node after a pause. Like a real process, it reads all messages that have arrived
 * before it checks its timeouts. */
void node_resume(struct sim_node *v)
{
	struct sim_event **held = v->held;
	size_t n = v->n_held;

	if (!v->paused)
		return;
	sim_trace(v->sim, "node %u: continues after its pause", v->at + 1);
	v->paused = false;
	v->held = NULL;
	v->n_held = v->cap_held = 0;
	give_all(v, held, n);
	free(held);
}
