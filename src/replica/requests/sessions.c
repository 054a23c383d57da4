/* Ends the sessions of clients that have sent nothing for too long. */
#include "sessions.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../model/etcd.h"
#include "../../store/footprint.h"
#include "ending_leases.h"
#include "session_table.h"
#include "suspensions.h"

/* If sessions_find_silent() was not called for longer than this, the process was suspended and may have
 * unread messages of clients. Then all timeouts begin again. */
#define LATE_MS 2000u
/* For this long after its election, a leader does not count the time in which clients wait to connect. The limit keeps
 * a flood of connections from holding the locks of dead hosts. */
#define CONNECTING_MS 300000u
/* The leader proposes the removal of this many expired files, and then waits until they are applied,
 * but not for longer than EXPIRING_MS. */
#define EXPIRING_MAX 256u
#define EXPIRING_MS  2000u

struct sessions {
	struct core *core;
	struct changes *changes;
	struct session_table table;
	struct buf sorted_leases; /* the last result of sort_leases() */
	bool complete;        /* the table contains all sessions */
	uint64_t expired_ms;  /* last call of sessions_find_silent() */
	/* A session was silent at `silent_ms`, and ends when `silent_round` is confirmed. A round of 0: none was. */
	uint64_t silent_ms, silent_round;
	uint64_t connecting_until_ms; /* until then, a silent client may still be waiting to connect */
	size_t expiring;      /* removals of expired files that are not applied yet */
	uint64_t expiring_ms; /* when they were proposed */
	struct log_limit log;
	struct ending_leases ending;
	struct suspensions suspensions;
};

struct sessions *sessions_new(struct core *core, struct changes *changes)
{
	struct sessions *ss = mem_zalloc(sizeof(*ss));

	ss->core = core;
	ss->changes = changes;
	ss->suspensions = (struct suspensions){core, .changes = changes};
	return ss;
}

void sessions_free(struct sessions *ss)
{
	session_table_clear(&ss->table);
	ending_leases_clear(&ss->ending);
	suspensions_clear(&ss->suspensions);
	buf_free(&ss->sorted_leases);
	free(ss);
}

void sessions_begin(struct sessions *ss)
{
	rfs_check(core_leads(ss->core));
	session_table_clear(&ss->table);
	suspensions_clear(&ss->suspensions);
	ss->complete = false;
	ss->silent_round = 0;
	ss->expired_ms = core_now_ms(ss->core);
}

static void add_session(void *ctx, uint64_t id, uint64_t timeout_ms)
{
	struct sessions *ss = ctx;

	session_table_add(&ss->table, id, timeout_ms, core_now_ms(ss->core));
}

/* Read the sessions from the state machine when it has applied all entries of earlier terms. */
static bool complete_table(struct sessions *ss)
{
	if (!ss->complete && core_is_up_to_date(ss->core)) {
		rfs_check(core_leads(ss->core));
		store_each_session(core_store(ss->core), add_session, ss);
		suspensions_load(&ss->suspensions);
		ss->complete = true;
	}
	return ss->complete;
}

void sessions_heard(struct sessions *ss, uint64_t id)
{
	session_table_heard(&ss->table, id, core_now_ms(ss->core));
}

/* The session that a change may have opened or ended; 0: none. */
static uint64_t changed_session(const struct store_cmd *cmd, const struct fs_result *res)
{
	enum fs_op_kind kind = cmd->op->kind;

	if (fs_op_has(kind, FS_RETURNS_SESSION))
		return res->value;
	return kind == FS_OP_SESSION_CLOSE ? cmd->session : cmd->op->session;
}

void sessions_applied(struct sessions *ss, const struct store_cmd *cmd, const struct fs_result *res)
{
	uint64_t id = changed_session(cmd, res), timeout_ms;

	if (cmd->op->kind == FS_OP_REMOVE_EXPIRED && ss->expiring > 0)
		ss->expiring--;
	if (!core_leads(ss->core) || res->err != 0 || id == 0)
		return;
	suspensions_note_applied(&ss->suspensions, cmd->op);
	timeout_ms = store_session_timeout_ms(core_store(ss->core), id);
	if (timeout_ms != 0)
		add_session(ss, id, timeout_ms);
	else
		session_table_remove(&ss->table, id);
}

void sessions_note_proposed(struct sessions *ss, uint64_t id, uint64_t seq)
{
	if (id == 0)
		return;
	/* Until the table is complete, it may lack this session. */
	if (!complete_table(ss))
		add_session(ss, id, core_opts(ss->core)->session_timeout_ms);
	session_table_set_proposed(&ss->table, id, seq);
}

uint64_t sessions_last_proposed(const struct sessions *ss, uint64_t id)
{
	return session_table_proposed(&ss->table, id);
}

/* Only the files without a name of a mount are worth keeping. Those of other clients are staged uploads. */
static void propose_expiry(const struct sessions *ss, uint64_t id)
{
	const struct store *s = core_store(ss->core);
	struct fs_op op = {.kind = FS_OP_SESSION_EXPIRE, .session = id};

	if (store_session_has_client(s, id))
		op.flags = store_session_caches(s, id) ? FS_F_SUSPEND | FS_F_TMPFILE : FS_F_SUSPEND;
	changes_add_own(ss->changes, &op);
}

static void propose_session_end(void *ctx, uint64_t id)
{
	struct sessions *ss = ctx;

	if (!store_session_known(core_store(ss->core), id)) {
		session_table_remove(&ss->table, id);
		return;
	}
	if (store_session_has_client(core_store(ss->core), id) &&
	    log_limit_allows(&ss->log, "messages about silent sessions"))
		log_info("session %llu has been silent for too long: ending it", ull(id));
	propose_expiry(ss, id);
}

/* Without this retry, an overloaded leader would keep a dead host's locks for a whole further timeout. */
static void propose_session_end_again(void *ctx, uint64_t id)
{
	propose_expiry(ctx, id);
}

/* The clients that were turned away may pause before they try again.
 *
 * The simulator has no handshakes, so tests/e2e/caching/test_crowds.py checks this rule. */
void sessions_note_waiting_clients(struct sessions *ss)
{
	const uint64_t now = core_now_ms(ss->core);

	if (core_leads(ss->core) && now - core_led_since_ms(ss->core) < CONNECTING_MS)
		ss->connecting_until_ms = now + LATE_MS + WIRE_CROWD_PAUSE_MS * min_u64(ss->table.n, WIRE_CROWD_MAX);
}

bool sessions_find_silent(struct sessions *ss)
{
	uint64_t now = core_now_ms(ss->core), since = now - ss->expired_ms;

	if (!core_leads(ss->core) || !complete_table(ss))
		return false;
	ss->expired_ms = now;
	if (since > LATE_MS || now < ss->connecting_until_ms) {
		session_table_heard_all(&ss->table, now);
		return false;
	}
	if (changes_take_refused_session_end(ss->changes))
		session_table_each_still_silent(&ss->table, propose_session_end_again, ss);
	suspensions_expire(&ss->suspensions);
	return session_table_has_silent(&ss->table, now);
}

void sessions_expire_after(struct sessions *ss, uint64_t round)
{
	if (ss->silent_round != 0) /* a round can take longer than the time between two calls */
		return;
	ss->silent_round = round;
	ss->silent_ms = core_now_ms(ss->core);
}

bool sessions_can_expire(const struct sessions *ss, uint64_t confirmed_round)
{
	return core_leads(ss->core) && ss->silent_round != 0 && ss->silent_round <= confirmed_round;
}

void sessions_expire(struct sessions *ss, uint64_t confirmed_round)
{
	if (!sessions_can_expire(ss, confirmed_round))
		return;
	ss->silent_round = 0;
	session_table_each_silent(&ss->table, ss->silent_ms, propose_session_end, ss);
}

void sessions_expire_files(struct sessions *ss)
{
	uint64_t inos[EXPIRING_MAX], now = core_now_ms(ss->core);

	if (!core_leads(ss->core) || !ss->complete ||
	    (ss->expiring > 0 && now - ss->expiring_ms < EXPIRING_MS))
		return;
	ss->expiring = store_get_expired(core_store(ss->core), core_steady_ns(ss->core), inos,
	                                 EXPIRING_MAX);
	ss->expiring_ms = now;
	for (size_t i = 0; i < ss->expiring; i++)
		changes_add_own(ss->changes, &(struct fs_op){FS_OP_REMOVE_EXPIRED, .ino = inos[i]});
}

/* ---- leases of etcd's API ---- */

struct listed_lease {
	uint64_t left_ms, session, id;
};

static int compare_expiry(const void *left, const void *right)
{
	const struct listed_lease *a = left, *b = right;

	if (a->left_ms != b->left_ms)
		return a->left_ms > b->left_ms ? 1 : -1;
	return (a->session > b->session) - (a->session < b->session);
}

/* Replace the data of `res`, which are the ids of leases, by the same ids in the order of their expiry. */
static void sort_leases(struct sessions *ss, struct fs_result *res)
{
	const size_t n = res->data_len / sizeof(uint64_t);
	struct listed_lease *leases = mem_calloc(n, sizeof(*leases));
	struct reader ids = reader_of(res->data, res->data_len);

	for (struct listed_lease *l = leases; l < leases + n; l++) {
		l->id = reader_u64(&ids);
		l->session = store_session_of_lease(core_store(ss->core), l->id);
		if (!session_table_is_ending(&ss->table, l->session))
			l->left_ms = session_table_left_ms(&ss->table, l->session, core_now_ms(ss->core));
	}
	qsort(leases, n, sizeof(*leases), compare_expiry);
	buf_clear(&ss->sorted_leases);
	for (size_t i = 0; i < n; i++)
		buf_put_u64(&ss->sorted_leases, leases[i].id);
	res->data = ss->sorted_leases.data;
	free(leases);
}

void sessions_finish_read(struct sessions *ss, const struct fs_op *op, struct fs_result *res)
{
	uint64_t id = res->value;

	if (op->kind == FS_OP_ETCD_LEASES && res->err == 0 && res->data_len > 0 &&
	    core_leads(ss->core) && complete_table(ss))
		sort_leases(ss, res);
	if (!fs_op_has(op->kind, FS_RETURNS_TIME_LEFT) || res->err != 0)
		return;
	if (!core_leads(ss->core) || !complete_table(ss)) {
		*res = (struct fs_result){.err = RFS_ENOTLEADER};
	} else if (!session_table_is_ending(&ss->table, id)) {
		if (op->kind == FS_OP_ETCD_KEEP_ALIVE)
			sessions_heard(ss, id);
		res->value = session_table_left_ms(&ss->table, id, core_now_ms(ss->core));
	} else if (op->kind == FS_OP_ETCD_KEEP_ALIVE) {
		*res = (struct fs_result){.err = -ESRCH, .index = res->index};
	} else {
		res->value = 0;
	}
}

/* The timeout of the session that the unapplied entry `id` opens for `caller`; 0: it opens no such session. */
static uint64_t find_unapplied_timeout_ms(const struct sessions *ss, struct fs_caller caller, uint64_t id)
{
	struct raft_entry e;
	struct store_cmd cmd;
	struct fs_op op;

	if (id <= core_applied(ss->core) || id > core_status(ss->core).last.index ||
	    wal_read(core_wal(ss->core), id, 1, UINT64_MAX, &e, &(struct rfs_err){0}) != 1 ||
	    !ending_leases_decode(&e, &cmd, &op) || op.kind != FS_OP_SESSION_OPEN)
		return 0;
	return !caller.is_limited || cmd.origin.caller.id == caller.id ? op.timeout_ms : 0;
}

/* A leader that has not applied the entries of earlier terms begins all timeouts when it has. */
bool sessions_answer_early(struct sessions *ss, struct fs_caller caller, const struct fs_op *op,
                           struct buf *data, struct fs_result *res)
{
	const struct outline *outline = core_outline(ss->core);
	uint64_t id = outline_find_permitted_lease(outline, caller, op);
	uint64_t timeout_ms = outline_session_timeout_ms(outline, id);

	rfs_check(fs_op_has(op->kind, FS_RETURNS_TIME_LEFT));
	if (id == 0 && !ss->complete && fs_op_is_held_renewal(op)) {
		id = op->lease.id - ETCD_SESSION_LEASES;
		timeout_ms = find_unapplied_timeout_ms(ss, caller, id);
	}
	if (timeout_ms == 0 || (op->flags & FS_F_NAMES) != 0 || session_table_is_ending(&ss->table, id) ||
	    ending_leases_may_have(&ss->ending, ss->core, op->lease.id, id))
		return false;
	if (op->kind == FS_OP_ETCD_KEEP_ALIVE)
		sessions_heard(ss, id);
	buf_put_u64(data, timeout_ms);
	*res = (struct fs_result){
	        .index = core_applied(ss->core),
	        .value = ss->complete ? session_table_left_ms(&ss->table, id, core_now_ms(ss->core))
	                              : timeout_ms,
	        .data = data->data,
	        .data_len = (uint32_t)data->len};
	return true;
}
