/* Simulated programs. Each has a real client on a host of its own, and one or two workers that share this client. A
 * worker sends one request at a time, to write, append to, read or lock one of a few files (the keys). */
#include "programs.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../src/base/mem.h"
#include "../../src/store/past.h"
#include "availability.h"
#include "client_errors.h"
#include "jobs.h"
#include "watch.h"

#define FORKED_LOCK_WAIT_US 20000000u
#define PATIENT_MS          4000u    /* the timeout of most requests */
#define FAULT_US            2000000u /* the longest fault of a host */

const char *const sim_key_paths[SIM_KEYS] = {SIM_KEY_DIR "/0", SIM_KEY_DIR "/1", SIM_KEY_DIR "/2"};

static void go_on(void *ctx);
static void on_result(void *ctx, const struct fs_result *r);

/* ---- starting and ending a program ---- */

static bool is_unjudged(const struct sim *s)
{
	return s->lacks_reference && EXCUSED(CHECKS_KNOW_ONE_HISTORY);
}

/* The clock of a node may run 10 % too fast. */
static bool may_end_early(const struct sim_program *p, uint64_t silent_ms)
{
	const struct sim *s = p->host->sim;

	if (s->plan.weights[FAULT_CLOCK_DRIFT] != 0 &&
	    silent_ms + silent_ms / 10 + 2 >= s->plan.session_ms &&
	    EXCUSED(FAST_CLOCK_SHORTENS_TIMES))
		return true;
	return p->woke_us > p->session_us &&
	       sim_true_us(s) - p->woke_us < s->plan.session_ms * 1000 &&
	       EXCUSED(CHANGE_PASSES_DECIDED_EXPIRY);
}

static void on_session_lost(void *ctx, uint64_t session)
{
	struct sim_program *p = ctx;
	struct sim *s = p->host->sim;
	uint64_t silent_ms = (sim_true_us(s) - p->heard_us) / 1000;

	if (session != p->host->expired_session && p->heard_session == session &&
	    silent_ms + 1 < s->plan.session_ms && !is_unjudged(s) && !may_end_early(p, silent_ms))
		sim_fail(s, "%s: its session has ended only %llu ms after one of its changes",
		         p->host->name, ull(silent_ms));
	p->workers[0].token = 0;
	p->session_us = sim_true_us(s);
}

static void boot_program(void *ctx)
{
	struct sim_program *p = ctx;
	struct sim *s = p->host->sim;
	struct client_opts opts = {.session_timeout_ms = (uint32_t)s->plan.session_ms,
	                           .read_local = rng_permille(&s->rng, 100),
	                           .on_session_lost = on_session_lost,
	                           .ctx = p};

	*p = (struct sim_program){.host = p->host, .at = p->at, .reads_local = opts.read_local};
	p->session_us = sim_true_us(s);
	p->n_working = rng_permille(&s->rng, 300) ? SIM_WORKERS_MAX : 1;
	host_boot(p->host, &opts);
	if (rng_permille(&s->rng, 70))
		(void)client_watch(p->host->client, &(struct client_watch_opts){0},
		                   history_check_events, p);
	for (unsigned i = 0; i < p->n_working; i++) {
		p->workers[i] =
		        (struct sim_worker){.program = p, .at = p->at * SIM_WORKERS_MAX + i};
		host_after(p->host, rng_below(&s->rng, 100000), go_on, &p->workers[i]);
	}
}

static void start_programs(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->programs = mem_calloc(SIM_CLIENTS_MAX, sizeof(*s->programs));
	for (unsigned i = 0; i < s->plan.clients; i++) {
		/* Often let the host's clock run up to five times too fast. The client's timeouts are long, and would
		 * otherwise rarely expire within a simulation. */
		uint64_t rate =
		        rng_permille(&s->rng, 600) ? rng_between(&s->rng, 1000, 5000) : 1000;

		s->programs[i] =
		        (struct sim_program){load_add_host(load, "client", i, rate), .at = i};
		boot_program(&s->programs[i]);
	}
}

bool programs_done(const struct sim *s)
{
	for (unsigned i = 0; i < s->plan.clients; i++)
		if (s->programs[i].host->client != NULL)
			return false;
	return true;
}

static const char *find_work(const struct sim *s)
{
	return programs_done(s) ? NULL : "a request has no answer";
}

static void free_programs(struct sim *s)
{
	free(s->programs);
}

static void restart_program(void *program)
{
	struct sim_program *p = program;

	host_kill(p->host);
	boot_program(p);
}

/* Nodes that go back to before the first command found another cluster. A client refuses it, and asks for a restart. */
static bool has_second_cluster(const struct sim *s)
{
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		struct wire_status st;

		if (!v->up)
			continue;
		replica_get_status(v->replica, &st);
		if (st.cluster_id != 0 && st.cluster_id != store_cluster_id(s->newest) &&
		    (st.cluster_id != FS_CLUSTER_EMPTY || node_leads(v)))
			return true;
	}
	return false;
}

static void cause_fault(struct sim *s, struct sim_program *p)
{
	uint64_t kind = rng_below(&s->rng, 10);

	if (kind == 0) {
		restart_program(p);
	} else if (kind == 1) {
		p->is_closing = true;
		client_close(p->host->client, boot_program, p);
	} else {
		host_cause_fault(p->host, FAULT_US);
	}
}

/* ---- choosing the next request ---- */

/* Make a request that replaces a whole file. Sometimes add the condition that nobody has changed
 * the file since this worker read or wrote it last. */
static struct fs_op put(struct sim *s, struct sim_worker *c)
{
	uint64_t version = rng_permille(&s->rng, 400) ? c->known[c->key].version : 0;

	history_asked(s, c, version != 0 ? LINEAR_SWAP : LINEAR_REPLACE, s->next_value, 0);
	return (struct fs_op){
	        .kind = FS_OP_PUT,
	        .put = {.path = fs_str_of(sim_key_paths[c->key]), .data = c->bytes, .data_len = 8},
	        .flags = version != 0 ? FS_F_IF_VERSION : 0,
	        .version = version};
}

/* Make a request that appends numbers to a file, or replaces its contents. With `many`, the data is too large to be
 * stored in the inode. If the worker has locked the file, the request contains the token of the lock. */
static struct fs_op write_numbers(struct sim *s, struct sim_worker *c, bool many)
{
	bool append = !many || rng_permille(&s->rng, 800);
	struct fs_op op = {.kind = FS_OP_WRITE,
	                   .ino = s->keys[c->key].ino,
	                   .flags = append ? FS_F_APPEND : FS_F_TRUNC,
	                   .write = {.data = c->bytes, .data_len = many ? sizeof(c->bytes) : 8}};

	for (unsigned i = 1; i < op.write.data_len / 8; i++)
		put_le64(c->bytes + (size_t)8 * i, linear_number(s->next_value, i));
	history_asked(s, c, append ? LINEAR_APPEND : LINEAR_REPLACE, s->next_value,
	              op.write.data_len / 8 - 1);
	if (c->token != 0 && c->locked_key == c->key) {
		op.flags |= FS_F_FENCED;
		op.lock_owner = c->at;
		op.lock_token = c->token;
	}
	return op;
}

/* Direct the requests of both workers to the node `at`, or sometimes to no node. */
static void choose_node(struct sim *s, struct sim_program *p, unsigned at)
{
	const struct config_node node = host_node(s, at);
	const bool has_choice = rng_permille(&s->rng, 700);

	client_choose(p->host->client, has_choice ? &node : NULL);
	p->has_chosen = true;
	p->chosen_node = (unsigned)has_choice << at;
	for (unsigned i = 0; i < SIM_WORKERS_MAX; i++)
		p->workers[i].chosen_nodes |= p->chosen_node;
}

/* Make a request that reads a key. Sometimes direct the client to a random node, because followers answer
 * reads too. */
static struct fs_op read_key(struct sim *s, struct sim_worker *c)
{
	const unsigned at = (unsigned)rng_below(&s->rng, s->plan.nodes);

	if (!(c->program->reads_local && EXCUSED(STALE_READ_IS_OLD)))
		history_asked(s, c, LINEAR_READ, 0, 0);
	if (rng_permille(&s->rng, 300))
		choose_node(s, c->program, at);
	return (struct fs_op){.kind = FS_OP_READ,
	                      .ino = s->keys[c->key].ino,
	                      .range = {.size = FS_READ_BYTES_MAX}};
}

/* Stop waiting for a lock, as after a signal. */
static void stop_waiting(void *ctx)
{
	struct sim_worker *c = ctx;
	struct sim *s = c->program->host->sim;

	if (c->req == NULL || c->op.kind != FS_OP_LOCK || c->program->is_closing)
		return;
	if (rng_permille(&s->rng, 700)) {
		c->was_interrupted = true;
		client_interrupt_lock(c->req);
		return;
	}
	client_abandon_lock(c->req);
	c->req = NULL;
	c->may_hold = false;
	host_after(c->program->host, 1, go_on, c);
}

/* Make a request that locks a file, or releases the worker's lock. Only the first worker of a program locks, and it has
 * one lock at a time. */
static struct fs_op lock_or_unlock(struct sim *s, struct sim_worker *c)
{
	bool unlock = c->may_hold, waits = !unlock && rng_permille(&s->rng, 700);

	c->was_interrupted = false;
	if (unlock)
		c->key = c->locked_key;
	c->locked_key = c->key;
	c->may_hold = true; /* assume so until an answer shows that the worker has no lock */
	c->token = 0;
	if (waits && rng_permille(&s->rng, 400))
		host_after(c->program->host, rng_below(&s->rng, 5 * s->plan.client_think_us),
		           stop_waiting, c);
	/* A fork of the Raft logs can lose an unlock. The lock would then stay held for ever, so limit the wait. */
	else if (waits && s->plan.fork + s->plan.recover > 0 && EXCUSED(CHECKS_KNOW_ONE_HISTORY))
		host_after(c->program->host, FORKED_LOCK_WAIT_US, stop_waiting, c);
	return (struct fs_op){.kind = unlock ? FS_OP_UNLOCK : FS_OP_LOCK,
	                      .ino = s->keys[c->key].ino,
	                      .flags = waits ? FS_F_LOCK_WAIT : 0,
	                      .lock_owner = c->at};
}

/* Make the next request for creating the test file number c->key. The request creates the test files' directory if that
 * is missing, and otherwise the file. */
static struct fs_op create_key(const struct sim *s, const struct sim_worker *c)
{
	const char *name = sim_key_paths[c->key] + sizeof(SIM_KEY_DIR);

	if (s->key_dir == 0)
		return (struct fs_op){FS_OP_MKNOD,
		                      .create = {FS_ROOT_INO, FS_STR(SIM_KEY_DIR), S_IFDIR | 0755}};
	return (struct fs_op){FS_OP_MKNOD, .create = {s->key_dir, fs_str_of(name), S_IFREG | 0644}};
}

static struct fs_op choose_operation(struct sim *s, struct sim_worker *c)
{
	uint64_t kind = rng_below(&s->rng, 100);

	c->key = (unsigned)rng_below(&s->rng, SIM_KEYS);
	put_le64(c->bytes, ++s->next_value);
	/* A fork of the logs may have lost the usual test files, so the final write goes to a new file. */
	if (s->calm && is_unjudged(s))
		return (struct fs_op){
		        FS_OP_PUT,
		        .put = {.path = FS_STR("last"), .data = c->bytes, .data_len = 8}};
	if (s->calm && c->may_hold)
		return lock_or_unlock(s, c);
	if (s->keys[c->key].ino == 0)
		return create_key(s, c);
	if (kind < 12 && !s->calm && c == c->program->workers)
		return lock_or_unlock(s, c);
	if (kind < 35 || s->calm)
		return put(s, c);
	if (kind < 65)
		return write_numbers(s, c, rng_below(&s->rng, 1000) < s->plan.large);
	return read_key(s, c);
}

/* Send the worker's next request. After the last fault, a worker releases its lock, makes one more change, and stops.
 * The last worker to stop closes the client. */
static void go_on(void *ctx)
{
	struct sim_worker *c = ctx;
	struct sim_program *p = c->program;
	struct sim *s = p->host->sim;
	uint64_t timeout_ms = PATIENT_MS;

	if (p->is_closing)
		return;
	if (c->is_done && (!c->may_hold || is_unjudged(s))) {
		if (--p->n_working == 0)
			client_close(p->host->client, NULL, NULL);
		return;
	}
	if (sim_chance(s, 200))
		timeout_ms = rng_below(&s->rng, s->plan.client_timeout_ms);
	c->op = choose_operation(s, c);
	c->timeout_ms = timeout_ms;
	c->chosen_nodes = p->chosen_node;
	c->asked_us = sim_true_us(s);
	c->asked_session = client_session(p->host->client);
	c->least_index = p->reads_local && EXCUSED(STALE_READ_IS_OLD) ? p->index_seen
	                                                              : s->watch->n_committed;
	sim_trace(s, "%s: worker %u: %s of key %u, value %llu", p->host->name, c->at,
	          fs_op_name(c->op.kind), c->key, ull(s->next_value));
	c->req = client_submit(p->host->client, &c->op, timeout_ms, on_result, c);
	jobs_label(p->host, c->req);
	if (sim_strikes(s, &s->plan.host_fault))
		cause_fault(s, p);
}

/* ---- the order of LOCK and UNLOCK ---- */

/* A LOCK without an answer may still be on its way. The next UNLOCK must make the nodes ignore it, or nobody would
 * release that lock. */
void programs_check_sent(const struct sim_host *h, const struct wire_request *q)
{
	struct sim *s = h->sim;
	struct sent_lock *l;

	if (h->load != &s->loads[LOAD_PROGRAMS] ||
	    (q->op.kind != FS_OP_LOCK && q->op.kind != FS_OP_UNLOCK))
		return;
	l = &s->programs[q->op.lock_owner / SIM_WORKERS_MAX].workers[0].sent_lock;
	if (q->session == l->session && q->seq <= l->seq)
		return;
	if (q->op.kind == FS_OP_LOCK)
		*l = (struct sent_lock){.session = q->session, .seq = q->seq};
	else if (q->session == l->session && l->is_unanswered && !l->is_executed &&
	         q->lowest <= l->seq && !is_unjudged(s))
		sim_fail(s, "%s: its UNLOCK can overtake a LOCK that has ended without an answer",
		         h->name);
}

static void note_executed_lock(struct sim *s, const struct store_cmd *cmd, const struct fs_result *)
{
	for (unsigned i = 0; cmd != NULL && i < s->plan.clients; i++) {
		struct sent_lock *l = &s->programs[i].workers[0].sent_lock;

		l->is_executed |= cmd->session == l->session && cmd->seq == l->seq;
	}
}

/* ---- answers ---- */

/* Whether an error guarantees that the request was not executed, and never will be. (A mount reports RFS_ENOQUORUM as
 * EROFS.) */
static bool is_refusal(const struct sim_worker *c, int err)
{
	return err == RFS_ENOQUORUM || err == -ENOSPC || err == -EDQUOT ||
	       (c->op.kind == FS_OP_LOCK && err == -EAGAIN &&
	        (c->op.flags & FS_F_LOCK_WAIT) == 0) ||
	       (c->op.kind == FS_OP_LOCK && err == -EINTR && c->was_interrupted) ||
	       (err == -ESTALE && (c->op.flags & FS_F_FENCED) != 0);
}

static bool is_unknown(int err)
{
	return err == RFS_EUNKNOWN || err == RFS_ESESSION || err == RFS_ESHUTDOWN;
}

static bool lacks_cause(const struct sim *s, const struct sim_worker *c, int err)
{
	const bool needs_one_node =
	        c->op.kind == FS_OP_READ && (c->program->has_chosen || c->program->reads_local);
	const struct failed_call call = {
	        c->program->host, c->timeout_ms, .nodes = needs_one_node ? ~0U : 0,
	        .tried_first = c->op.kind != FS_OP_LOCK ? c->chosen_nodes : 0};

	if (err == -ENOSPC || err == -EDQUOT)
		return !client_errors_allow_no_space(s);
	/* client_close() ends the calls of the other worker. */
	if (err == RFS_ESHUTDOWN)
		return !c->program->is_closing;
	return (err == RFS_ENOQUORUM || is_unknown(err)) && !availability_explains(&call);
}

static void take_lock_answer(struct sim_worker *c, const struct fs_result *r)
{
	if (r->err == -ESTALE)
		c->token = 0;
	if (c->op.kind == FS_OP_UNLOCK)
		c->may_hold = r->err != 0;
	if (c->op.kind != FS_OP_LOCK)
		return;
	c->sent_lock.is_unanswered = r->err == RFS_EUNKNOWN;
	c->token = r->err == 0 ? r->value : 0;
	c->may_hold = !is_refusal(c, r->err);
}

/* Record that the answered change of worker `c` has renewed the client's session, as every change does that reaches a
 * leader. on_session_lost() checks that the session does not end too soon after its last renewal. */
static void note_heard(const struct sim_worker *c)
{
	struct sim_program *p = c->program;
	uint64_t session = client_session(p->host->client);

	if (c->asked_session == 0 || c->asked_session != session) {
		if (p->heard_session != session)
			p->heard_us = c->asked_us;
		p->heard_session = session;
	} else if (c->asked_us > p->heard_us) {
		/* The change may have reached the leader only just now. */
		if (sim_true_us(p->host->sim) - p->heard_us >= p->host->sim->plan.session_ms * 1000)
			p->woke_us = c->asked_us;
		p->heard_us = c->asked_us;
	}
}

static void take_answer(struct sim *s, struct sim_worker *c, const struct fs_result *r)
{
	struct sim_program *p = c->program;

	if (r->err == -ESTALE && c->op.kind == FS_OP_READ && p->reads_local &&
	    (r->index == 0 || r->index >= c->least_index) && EXCUSED(STALE_READ_IS_OLD))
		return; /* the node has not applied the file's creation yet */
	if (r->err == 0 && c->op.kind == FS_OP_READ && r->index < c->least_index)
		sim_fail(s, "%s: a read shows the state after entry %llu, but must show entry %llu",
		         p->host->name, ull(r->index), ull(c->least_index));
	if (r->err != 0 && (r->err != RFS_EPRECONDITION || (c->op.flags & FS_F_IF_VERSION) == 0) &&
	    (r->err != -EEXIST || c->op.kind != FS_OP_MKNOD))
		sim_fail(s, "%s: the operation %s on key %u failed with the unexpected error %d",
		         p->host->name, fs_op_name(c->op.kind), c->key, r->err);
	if (r->err == 0 && c->op.kind == FS_OP_READ && p->reads_local && !c->recorded &&
	    !EXCUSED(OLD_RESULTS_ARE_FORGOTTEN))
		sim_fail(s, "%s: no model knows the contents after entry %llu", p->host->name,
		         ull(r->index));
	history_answered(s, c, r);
	load_note_success(p->host->load);
	if (r->index > p->index_seen)
		p->index_seen = r->index;
	if (fs_op_is_write(c->op.kind))
		note_heard(c);
	c->is_done |= s->calm && c->op.kind == FS_OP_PUT;
}

static void on_result(void *ctx, const struct fs_result *r)
{
	struct sim_worker *c = ctx;
	struct sim_host *h = c->program->host;
	struct sim *s = h->sim;
	/* Rarely, a worker is idle for so long that only keep-alives preserve its session. */
	uint64_t think_us = sim_chance(s, 3) ? 3000000 : s->plan.client_think_us;

	/* After ENOSPC, often pause for long, to test that a delayed duplicate of the refused change is not applied.
	 * Without the pause, the client's next change would make the nodes ignore the duplicate anyway, and so hide a
	 * bug. */
	if (r->err == -ENOSPC && sim_chance(s, 500))
		think_us = 2000000;
	sim_trace(s, "%s: worker %u: result %d", h->name, c->at, r->err);
	c->req = NULL;
	take_lock_answer(c, r);
	if (is_unjudged(s))
		c->is_done |= s->calm && c->op.kind == FS_OP_PUT && r->err == 0;
	else if (lacks_cause(s, c, r->err))
		sim_fail(s, "%s: its %s fails without a reason: %s", h->name,
		         fs_op_name(c->op.kind), rfs_strerror(r->err));
	else if (is_refusal(c, r->err))
		history_refused(s, c, r->err);
	else if (!is_unknown(r->err))
		take_answer(s, c, r);
	c->recorded = false;
	if (s->is_forked && s->calm && (r->err == RFS_ENOQUORUM || is_unknown(r->err)) &&
	    has_second_cluster(s))
		host_after(h, 0, restart_program, c->program);
	host_after(h, rng_below(&s->rng, think_us), go_on, c);
}

const struct load_kind programs_load = {
        .setting = PLAN_FIELD(clients),
        .dir = SIM_KEY_DIR,
        .locked = sim_key_paths,
        .n_locked = SIM_KEYS,
        .start = start_programs,
        .check = note_executed_lock,
        .find_work = find_work,
        .free = free_programs,
};
