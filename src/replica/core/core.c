/* Passes events to the Raft algorithm, and then writes the log and sends messages as it
 * requests. */
#include "core.h"

#include <stdio.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/fiber.h"
#include "../../base/mem.h"
#include "../../base/no_room.h"
#include "../../raft/clock.h"
#include "../../store/check.h"
#include "../../wire/link/backlog.h"
#include "../../wire/link/quality.h"
#include "witness.h"

struct core {
	const struct replica_opts *opts;
	struct replica_shell shell;
	core_step_fn on_step;
	void *ctx; /* for on_step() */
	const struct store_opts *store_opts;
	struct store *store;
	struct outline *outline;
	unsigned store_users;
	bool is_mid_entry;
	struct rfs_err damage; /* of the store; code 0: none */
	char address[RAFT_ADDRESS_MAX + 1];
	char dir[CORE_DIR_MAX];

	struct raft *raft;
	struct raft_out out;
	struct wal *wal;
	uint64_t appended_bytes;
	raft_index noted_commit; /* see note_commit() */
	struct replica_counts counts;
	enum raft_role role;
	raft_index term_start; /* the first entry of this leader */
	uint64_t led_since_ms;

	uint64_t mono_ns, date_ns;
	struct
	{ /* the steady clock showed `ns` at the time `mono_ns`; `ns` 0: it does not run yet */
		uint64_t ns, mono_ns;
	} steady;
	struct raft_clock clock; /* the time for raft_step() */
	bool failed, suspended, stopped, is_diverged;

	struct raft_entry *entries; /* of the AppendEntries being sent */
	size_t cap_entries;
};

struct core *core_new(const struct replica_opts *opts, const struct replica_shell *shell,
                      const struct store_opts *store_opts, core_step_fn on_step, void *ctx)
{
	struct core *c = mem_zalloc(sizeof(*c));

	c->opts = opts;
	c->shell = *shell;
	c->on_step = on_step;
	c->ctx = ctx;
	c->store_opts = store_opts;
	c->outline = outline_new(&c->store, &c->is_mid_entry);
	(void)snprintf(c->dir, sizeof(c->dir), "%s", opts->dir);
	return c;
}

void core_free(struct core *c, struct store **store)
{
	rfs_check(c->stopped && !c->is_mid_entry);
	rfs_check(c->store_users == 0);
	if (store != NULL)
		*store = c->store;
	else
		store_close(c->store);
	outline_free(c->outline);
	raft_free(c->raft);
	free(c->entries);
	free(c);
}

/* ---- start ---- */

int core_open_log(struct core *c, struct wal_recovered *rec, struct rfs_err *err)
{
	char dir[CORE_DIR_MAX + 64];

	rfs_check(c->wal == NULL && !c->stopped);
	(void)snprintf(dir, sizeof(dir), "%s/%s", c->dir, c->opts->log_name);
	return wal_open(&c->wal, dir, &c->opts->log, rec, err);
}

/* Read the configurations in the log after entry `after`. raft_new() needs them. */
static int read_confs(struct core *c, struct raft_entry *entries, size_t n, raft_index after,
                      struct rfs_err *err)
{
	for (size_t i = 0; i < n; i++) {
		struct raft_entry e;

		if (entries[i].kind != RAFT_ENTRY_CONFIG || entries[i].pos.index <= after)
			continue;
		if (wal_read(c->wal, entries[i].pos.index, 1, UINT64_MAX, &e, err) != 1)
			return err->code != 0 ? err->code : RFS_ECORRUPT;
		entries[i].data = mem_dup(e.data, e.len);
	}
	return 0;
}

int core_start(struct core *c, const struct wal_recovered *rec, struct raft_recovered *state,
               struct rfs_err *err)
{
	size_t n = rec->last.index - rec->base.index;
	struct raft_entry *entries = mem_calloc(n, sizeof(*entries));
	int rc;

	rfs_check(c->raft == NULL && c->wal != NULL && c->store != NULL);
	for (size_t i = 0; i < n; i++)
		rfs_check(wal_entry_at(c->wal, rec->base.index + 1 + i, &entries[i]));
	state->base = rec->base;
	state->entries = entries;
	state->n = n;
	state->term = rec->term;
	state->vote = rec->vote;
	state->n_unsynced = rec->n_unsynced;
	state->is_state_unsynced = rec->is_state_unsynced;
	rc = read_confs(c, entries, n, state->conf_index, err);
	raft_clock_init(&c->clock, core_now_ms(c), c->opts->raft.heartbeat_ms);
	if (rc == 0)
		c->raft = raft_new(&c->opts->raft, state, c->clock.turn_ms);
	for (size_t i = 0; i < n; i++)
		free((void *)(uintptr_t)entries[i].data);
	free(entries);
	if (rc == 0 && c->raft == NULL)
		rc = rfs_err_set(err, RFS_ECORRUPT,
		                 "%s: a membership configuration in the log is not valid", c->dir);
	return rc;
}

/* ---- the state machine ---- */

static void read_steady_clock(struct core *c)
{
	c->steady.ns = store_steady_ns(core_store(c));
	c->steady.mono_ns = c->mono_ns;
}

int core_open_store(struct core *c, struct rfs_err *err)
{
	int rc;

	rfs_check(c->store == NULL);
	rc = c->shell.store_open(c->shell.ctx, c->store_opts, &c->store, err);
	if (rc == 0)
		read_steady_clock(c);
	return rc;
}

int core_open_placeholder(struct core *c, struct rfs_err *err)
{
	struct store_opts opts = *c->store_opts;

	rfs_check(c->raft == NULL && c->store_users == 0);
	store_close(c->store);
	c->store = NULL;
	opts.is_placeholder = true;
	return c->shell.store_open(c->shell.ctx, &opts, &c->store, err);
}

int core_replace_store(struct core *c, struct rfs_err *err)
{
	struct store *old = core_store(c);
	/* The mark decides whether the old store is kept. A full disk may have prevented it before. */
	int rc = store_set_damage_mark(old, c->damage.code != 0, err);

	rfs_check(c->store_users == 0);
	if (rc != 0)
		return rc;
	rc = c->shell.store_replace(c->shell.ctx, old, err);
	if (is_no_room(rc))
		return rc;
	c->store = NULL;
	c->damage.code = 0;
	return rc == 0 ? core_open_store(c, err) : rc;
}

void core_fail_store(struct core *c, const struct rfs_err *err)
{
	struct rfs_err unmarked;

	if (c->damage.code != 0)
		return;
	if (err->code != RFS_ECORRUPT) {
		core_fail(c, err);
		return;
	}
	c->damage = *err;
	log_error("%s", err->msg);
	log_error("this node has a damaged store, and answers nothing from it");
	if (store_set_damage_mark(c->store, true, &unmarked) != 0)
		log_warn("%s", unmarked.msg);
}

const char *core_damage(const struct core *c)
{
	return c->damage.code != 0 ? c->damage.msg : NULL;
}

void core_set_diverged(struct core *c, bool is_diverged)
{
	c->is_diverged = is_diverged;
}

bool core_is_diverged(const struct core *c)
{
	return c->is_diverged;
}

struct store *core_store(const struct core *c)
{
	rfs_check(!c->is_mid_entry);
	return c->store;
}

const struct outline *core_outline(const struct core *c)
{
	return c->outline;
}

raft_index core_applied(const struct core *c)
{
	return store_applied(c->store).index;
}

bool core_is_mid_entry(const struct core *c)
{
	return c->is_mid_entry;
}

void core_freeze_outline(struct core *c)
{
	outline_freeze(c->outline);
}

void core_pause_entry(struct core *c, struct fiber *fiber)
{
	c->is_mid_entry = true;
	fiber_pause(fiber);
	c->is_mid_entry = false;
}

void core_hold_store(struct core *c)
{
	rfs_check(c->store != NULL);
	c->store_users++;
}

void core_release_store(struct core *c)
{
	rfs_check(c->store_users > 0);
	c->store_users--;
}

bool core_store_is_held(const struct core *c)
{
	return c->store_users > 0;
}

/* ---- time ---- */

/* The steady clock begins at the leader's date. The leader starts it without waiting for a command to be applied, because
 * the date may jump between its first commands. */
static void start_steady_clock(struct core *c)
{
	if (c->steady.ns != 0 || c->store == NULL || c->is_mid_entry || !core_leads(c))
		return;
	c->steady.ns = c->date_ns;
	c->steady.mono_ns = c->mono_ns;
}

void core_set_time(struct core *c, uint64_t mono_ns, uint64_t date_ns)
{
	rfs_check(mono_ns >= c->mono_ns);
	start_steady_clock(c);
	c->mono_ns = mono_ns;
	c->date_ns = date_ns;
}

uint64_t core_now_ms(const struct core *c)
{
	return c->mono_ns / 1000000;
}

uint64_t core_raft_ms(const struct core *c)
{
	return raft_clock_now(&c->clock, core_now_ms(c));
}

uint64_t core_now_ns(const struct core *c)
{
	return c->mono_ns;
}

uint64_t core_date_ns(const struct core *c)
{
	return c->date_ns;
}

int64_t core_date_s(const struct core *c)
{
	return (int64_t)(c->date_ns / 1000000000u);
}

uint64_t core_steady_ns(const struct core *c)
{
	return c->steady.ns != 0 ? c->steady.ns + (c->mono_ns - c->steady.mono_ns) : c->date_ns;
}

/* A node applies a command later than the leader has proposed it. So this node's steady clock is
 * never ahead of the leader's, and no file expires early if this node becomes the leader. The
 * leader ignores its own commands, because it would lose the duration of each commit. */
void core_follow_steady_clock(struct core *c)
{
	if (c->steady.ns == 0 || !core_leads(c) || !core_is_up_to_date(c) ||
	    store_steady_ns(core_store(c)) > core_steady_ns(c))
		read_steady_clock(c);
}

/* Call this when all input has been read. RAFT_EV_TICK is sent only if it was due before the turn
 * began: then all messages that had arrived by that time are processed. Otherwise a node that was
 * stopped for a while could start an election although the leader has sent messages. */
void core_tick(struct core *c)
{
	if (c->out.deadline_ms <= c->clock.turn_ms)
		(void)core_step(c, (struct raft_event){.kind = RAFT_EV_TICK});
}

/* The clock of the Raft algorithm counts at most `turn_max_ms` for each turn. So while an election
 * timeout is running, no turn may be longer than that. */
uint64_t core_end_turn(struct core *c)
{
	uint64_t due = c->out.deadline_ms, longest_ms = c->opts->raft.election_max_ms, wait;

	raft_clock_next_turn(&c->clock, core_now_ms(c));
	wait = due > c->clock.turn_ms ? due - c->clock.turn_ms : 0;
	if (c->shell.links != NULL)
		longest_ms += 2 * QUALITY_SLACK_MS_MAX;
	if (wait <= longest_ms && wait > c->clock.turn_max_ms)
		wait = c->clock.turn_max_ms;
	return core_now_ms(c) + wait;
}

/* ---- effects ---- */

static bool reaches_witness(const struct core *c, raft_id to)
{
	return c->shell.is_witness != NULL && c->shell.is_witness(c->shell.ctx, to);
}

void core_send(const struct core *c, raft_id to, const struct wire_message *m)
{
	struct wire_comparison comparison;
	struct wire_message sent = *m;

	if ((c->opts->raft.is_witness && !replica_may_witness_send(m)) ||
	    (reaches_witness(c, to) && !witness_may_get(m)))
		return;
	if (m->type == FRAME_COMPARISON && reaches_witness(c, to)) {
		comparison = *m->comparison;
		witness_redact_comparison(&comparison);
		sent.comparison = &comparison;
	}
	c->shell.send(c->shell.ctx, to, &sent);
}

bool core_has_backlog(const struct core *c, raft_id id)
{
	const struct replica_links *links = c->shell.links;
	const struct backlog *b = links != NULL ? links->backlog(c->shell.ctx, id) : NULL;

	return b != NULL && b->bytes > 0;
}

/* Keep a message from waiting behind entries on a slow link. Those entries are useless unless this node still
 * replicates to the receiver. If it does, a heartbeat names no entry, so that it can pass them. */
static void avoid_backlog(struct core *c, struct raft_msg *m)
{
	struct raft_peer_status peer;

	if (!raft_get_peer(c->raft, m->to, &peer) || !peer.replicating)
		backlog_drop_appends(c->shell.links->backlog(c->shell.ctx, m->to));
	else if (m->kind == RAFT_MSG_APPEND && m->n == 0)
		m->pos = (struct raft_pos){0};
}

static void send_message(struct core *c, struct raft_msg m)
{
	struct rfs_err err = {0};

	if (core_has_backlog(c, m.to))
		avoid_backlog(c, &m);
	if (m.kind == RAFT_MSG_APPEND && m.n > 0) {
		ssize_t got;

		/* Do not read log entries for a node that is not connected. */
		if (core_version_of(c, m.to) == 0)
			return;
		c->entries = mem_grow(c->entries, &c->cap_entries, m.n, sizeof(*c->entries));
		got = wal_read(c->wal, m.first, m.n, UINT64_MAX, c->entries, &err);
		if (got < 0) {
			core_fail(c, &err);
			return;
		}
		rfs_check((size_t)got == m.n);
		for (size_t i = reaches_witness(c, m.to) ? m.n : 0; i-- > 0;)
			witness_redact_entry(&c->entries[i]);
		m.entries = c->entries;
	}
	core_send(c, m.to, &(struct wire_message){.type = FRAME_RAFT, .raft = &m});
}

static void update_role(struct core *c)
{
	struct raft_status st = core_status(c);

	if (st.role == RAFT_LEADER && c->role != RAFT_LEADER) {
		c->led_since_ms = core_now_ms(c);
		c->term_start = st.last.index;
	}
	c->role = st.role;
}

/* Let the commit index ride on the new log records, so that a crash does not undo it. A restarted node applies its log up
 * to there without a leader. So the index stops before a tentative entry, until that is applied. */
static void note_commit(struct core *c, const struct raft_entry *appended)
{
	const raft_index commit = core_status(c).commit;

	if (!outline_has_store(c->outline))
		return;
	if (c->noted_commit < core_applied(c))
		c->noted_commit = core_applied(c);
	for (; c->noted_commit < commit; c->noted_commit++) {
		const raft_index next = c->noted_commit + 1;
		struct raft_entry e;

		if (next >= appended->pos.index)
			e = appended[next - appended->pos.index];
		else if (!wal_entry_at(c->wal, next, &e))
			break;
		if (e.kind == RAFT_ENTRY_TENTATIVE)
			break;
	}
	wal_note_commit(c->wal, c->noted_commit);
}

static void carry_out(struct core *c)
{
	const struct raft_out *out = &c->out;
	enum raft_role was = c->role;

	if (out->state_changed)
		wal_set_state(c->wal, out->term, out->vote, out->state_epoch);
	if (out->n_append > 0) {
		note_commit(c, out->append);
		wal_append(c->wal, out->append, out->n_append, out->log_epoch);
	}
	for (size_t i = 0; i < out->n_append; i++)
		c->appended_bytes += out->append[i].len;
	for (size_t i = 0; i < out->n_msgs; i++)
		send_message(c, out->msgs[i]);
	update_role(c);
	c->on_step(c->ctx, out, was);
}

int core_step(struct core *c, struct raft_event ev)
{
	if (core_is_inactive(c))
		return RFS_ESHUTDOWN;
	ev.now_ms = core_raft_ms(c);
	raft_step(c->raft, &ev, &c->out);
	if (c->shell.stepped != NULL)
		c->shell.stepped(c->shell.ctx, &ev, &c->out);
	carry_out(c);
	return c->out.error;
}

const struct raft_out *core_out(const struct core *c)
{
	return &c->out;
}

void core_poll_log(struct core *c, struct wal_done *done)
{
	struct rfs_err err = {0};

	wal_poll(c->wal, done, &err);
	if (done->error != 0) {
		core_fail(c, &err);
		return;
	}
	if (done->state)
		(void)core_step(c, (struct raft_event){.kind = RAFT_EV_STATE_DURABLE,
		                                       .durable = {.epoch = done->state_epoch}});
	if (done->log)
		(void)core_step(c,
		                (struct raft_event){.kind = RAFT_EV_LOG_DURABLE,
		                                    .durable = {done->log_epoch, done->log_pos}});
}

/* ---- inactive cores ---- */

void core_fail(struct core *c, const struct rfs_err *err)
{
	if (c->failed)
		return;
	c->failed = true;
	log_error("%s", err->msg);
	c->shell.failed(c->shell.ctx, err);
}

void core_suspend(struct core *c, bool suspended)
{
	c->suspended = suspended;
}

void core_stop(struct core *c)
{
	c->stopped = true;
	wal_close(c->wal);
	c->wal = NULL;
}

bool core_is_inactive(const struct core *c)
{
	return c->failed || c->stopped || c->suspended;
}

/* ---- the shell ---- */

void core_start_job(const struct core *c, struct replica_job *job, enum replica_job_kind kind,
                    void (*work)(struct replica_job *job), void (*done)(struct replica_job *job))
{
	*job = (struct replica_job){kind, work, done};
	c->shell.start_job(c->shell.ctx, job);
}

uint32_t core_version_of(const struct core *c, raft_id id)
{
	return c->shell.version_of(c->shell.ctx, id);
}

/* ---- status ---- */

const struct replica_opts *core_opts(const struct core *c)
{
	return c->opts;
}

const struct replica_shell *core_shell(const struct core *c)
{
	return &c->shell;
}

struct raft *core_raft(const struct core *c)
{
	return c->raft;
}

struct wal *core_wal(const struct core *c)
{
	return c->wal;
}

raft_id core_id(const struct core *c)
{
	return c->opts->raft.id;
}

bool core_is_witness(const struct core *c)
{
	return c->opts->raft.is_witness;
}

void core_set_address(struct core *c, const char *address)
{
	(void)snprintf(c->address, sizeof(c->address), "%s", address);
}

const char *core_dir(const struct core *c)
{
	return c->dir;
}

struct replica_counts *core_counts(struct core *c)
{
	return &c->counts;
}

uint64_t core_appended_bytes(const struct core *c)
{
	return c->appended_bytes;
}

bool core_leads(const struct core *c)
{
	return c->role == RAFT_LEADER && c->damage.code == 0;
}

bool core_has_old_protocol(const struct core *c)
{
	return outline_version(c->outline) < FS_VERSION_MIN;
}

bool core_has_applied_earlier_terms(const struct core *c)
{
	return core_applied(c) >= c->term_start;
}

bool core_is_up_to_date(const struct core *c)
{
	return core_has_applied_earlier_terms(c) && !core_has_old_protocol(c);
}

uint64_t core_led_since_ms(const struct core *c)
{
	return c->led_since_ms;
}

struct raft_status core_status(const struct core *c)
{
	return raft_get_status(c->raft);
}

const struct raft_conf *core_conf(const struct core *c)
{
	return raft_get_conf(c->raft);
}

raft_index core_may_apply(const struct core *c)
{
	raft_index durable = core_status(c).durable;

	return c->out.commit < durable ? c->out.commit : durable;
}

const char *core_address_of(const struct core *c, raft_id id)
{
	const struct raft_member *m = raft_conf_member(core_conf(c), id);

	if (id == c->opts->raft.id)
		return c->address;
	return m != NULL ? m->address : "";
}

struct node_report *core_find_report(struct node_report reports[RAFT_MEMBERS_MAX], raft_id id)
{
	struct node_report *oldest = &reports[0];

	for (size_t i = 0; i < RAFT_MEMBERS_MAX; i++) {
		if (reports[i].id == id)
			return &reports[i];
		if (reports[i].heard_ms < oldest->heard_ms)
			oldest = &reports[i];
	}
	return oldest;
}
