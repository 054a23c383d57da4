/* Starts the simulated users, sends their requests and their forged messages, and injects the faults of their hosts. */
#include "users.h"

#include <errno.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/model/op_table.h"
#include "../../src/store/footprint.h"
#include "jobs.h"
#include "mount_limits.h"
#include "node.h"

#define PICK(s, array) (array)[rng_below(&(s)->rng, sizeof(array) / sizeof((array)[0]))]
#define TIMEOUT_MS     3000u
#define SLOW_US        400000u /* the longest time for which a user's host receives no replies */

static void work(void *ctx);

/* ---- starting and stopping the simulated users ---- */

static void boot_user(struct sim *s, struct sim_user *u)
{
	struct client_opts opts = {.session_timeout_ms = (uint32_t)s->plan.session_ms};

	for (unsigned i = 0; i < USER_READS; i++)
		free(u->reads[i]);
	*u = (struct sim_user){.host = u->host, .at = u->at};
	u->caches = u->at <= USER_READER && rng_permille(&s->rng, 700);
	opts.prefetches = true;
	opts.is_reader = u->at == USER_READER;
	opts.cache_bytes = u->caches ? 1u << 20 : 0;
	opts.read_local =
	        rng_permille(&s->rng, 400) && !(u->caches && EXCUSED(LOCAL_CACHE_IS_NOT_JUDGED));
	host_boot(u->host, &opts);
	host_after(u->host, 1, work, u);
}

static void prepare_users(struct sim *s)
{
	s->users = mem_zalloc(sizeof(*s->users));
	past_init(&s->users->history, s);
}

static void start_users(struct sim_load *load)
{
	struct sim *s = load->sim;

	for (unsigned i = 0; i < MODEL_USERS; i++) {
		struct sim_user *u = &s->users->all[i];
		struct sim_host *h =
		        load_add_host(load, model_subjects[i], i, mount_draw_clock_rate(s));

		*u = (struct sim_user){.host = h, .at = i};
		h->id = model_subject_id(i);
		h->right = i < USER_READER    ? FS_RIGHT_CHANGE
		           : i == USER_READER ? FS_RIGHT_READ
		           : i == USER_ADMIN  ? FS_RIGHT_ADMIN
		                              : FS_RIGHT_NODE;
		h->after_event = watch_rights_cache;
		h->ctx = u;
		boot_user(s, u);
	}
}

static void free_users(struct sim *s)
{
	for (unsigned i = 0; i < MODEL_USERS; i++)
		for (unsigned k = 0; k < USER_READS; k++)
			free(s->users->all[i].reads[k]);
	watch_rights_free(s->users);
	past_free(&s->users->history);
	buf_free(&s->users->steps);
	free(s->users);
}

/* ---- requests ---- */

static void on_result(void *ctx, const struct fs_result *res)
{
	struct user_request *r = ctx;

	/* watch_rights.c has checked EACCES when the node sent it. */
	if (res->err != 0 && res->err != -EACCES && !EXCUSED(USERS_ACCEPT_ANY_ERROR))
		sim_fail(r->sim, "a user's request fails: %s", rfs_strerror(res->err));
	r->is_busy = false;
}

/* Whether `op` looks up a name in a directory that may not exist yet. The answer must not be cached, because the leader
 * would not invalidate it when the directory is created. A real mount only asks about directories that it has seen. */
static bool is_in_future_dir(const struct sim_users *us, const struct fs_op *op)
{
	return op->kind == FS_OP_LOOKUP &&
	       model_file(past_state(&us->history, us->acknowledged), op->entry.parent).kind ==
	               MODEL_UNKNOWN;
}

static void act_for(struct client_req *req, unsigned user)
{
	client_act_for(req, (struct fs_caller){model_subject_id(user), user < USER_READER},
	               model_subjects[user]);
}

static void submit_op(struct sim_user *u, struct user_request *r, const struct fs_op *op)
{
	struct sim *s = u->host->sim;
	struct client_req *req = client_submit(u->host->client, op, TIMEOUT_MS, on_result, r);

	jobs_label(u->host, req);
	r->sim = s;
	r->is_busy = true;
	client_set_uid(req, 1000 + u->at);
	if (u->caches && !(is_in_future_dir(s->users, op) && EXCUSED(USERS_GUESS_INODES)))
		client_allow_caching(req);
	/* The user USER_API sends its requests on behalf of a restricted user, as a node does for clients of etcd's
	 * API. That API never sends an administrator's operations or FS_OP_IN_USE. */
	if (u->at == USER_API && fs_op_right(op->kind) < FS_RIGHT_ADMIN && op->kind != FS_OP_IN_USE)
		act_for(req, (unsigned)rng_below(&s->rng, USER_READER));
	else if (u->at != USER_API && rng_permille(&s->rng, 10))
		act_for(req, USER_API);
}

/* The nodes must refuse a forbidden chmod, even if it alters nothing. */
static void check_chmod(struct sim *s, const struct sim_user *u, const struct fs_attr *attr)
{
	const struct fs_op op = {FS_OP_SETATTR, .ino = attr->ino,
	                         .attr = {.valid = FS_SET_MODE, .mode = attr->mode}};

	if (client_alters_nothing(u->host->client, &op) &&
	    model_judge(past_newest(&s->users->history), u->at, &op) == MODEL_FORBIDDEN)
		sim_fail(s, "%s would not send a chmod that is forbidden", u->host->name);
}

static void read_something(struct sim *s, struct sim_user *u)
{
	const struct config_node node = host_node(s, (unsigned)rng_below(&s->rng, s->plan.nodes));
	struct fs_op **op = &PICK(s, u->reads);
	struct fs_result res;

	if (*op == NULL || !u->caches ||
	    !(object_read_is_cacheable(*op) || object_read_is_of_past(*op)) ||
	    rng_permille(&s->rng, 300)) {
		const struct fs_op next = user_choose_op(s, u->at, false);

		free(*op);
		*op = fs_op_dup(&next);
	}
	if (!u->caches && rng_permille(&s->rng, 20))
		client_choose(u->host->client, rng_permille(&s->rng, 500) ? &node : NULL);
	if (!client_answer_cached(u->host->client, *op, &res)) {
		submit_op(u, &u->read, *op);
		return;
	}
	s->totals.cached++;
	if (res.has_attr && (*op)->at == 0)
		check_chmod(s, u, &res.attr);
}

/* Lock a file, or unlock it again. A user mostly locks the same file as before, so that its client gets to keep the
 * lock cached between an unlock and the next lock. */
static void lock_or_unlock(struct sim *s, struct sim_user *u)
{
	struct fs_op op = user_make_op(s, u->at, u->is_locking ? FS_OP_UNLOCK : FS_OP_LOCK);
	struct fs_result res;

	if (u->is_locking || (u->locked != 0 && rng_permille(&s->rng, 700)))
		op.ino = u->locked;
	u->locked = op.ino;
	u->is_locking = !u->is_locking;
	if (!client_answer_cached(u->host->client, &op, &res))
		submit_op(u, &u->change, &op);
	else if (model_judge(past_newest(&s->users->history), u->at, &op) == MODEL_FORBIDDEN)
		sim_fail(s, "%s takes a lock from its cache that is forbidden", u->host->name);
}

static void change_something(struct sim *s, struct sim_user *u)
{
	const struct fs_op op = user_choose_op(s, u->at, true);

	if (op.kind == FS_OP_LOCK || rng_permille(&s->rng, 120))
		lock_or_unlock(s, u);
	else
		submit_op(u, &u->change, &op);
	/* Sometimes lose the reply. The client then resends the change, perhaps after the user has lost the right to
	 * make it. */
	if (sim_strikes(s, &s->plan.host_fault))
		host_lose_replies(u->host, rng_below(&s->rng, SLOW_US));
}

static void change_rights(struct sim *s, struct sim_user *admin)
{
	static const enum fs_op_kind kinds[] = {
	        FS_OP_ACCESS_SET, FS_OP_ACCESS_SET, FS_OP_ACCESS_SET, FS_OP_ACCESS_SET,
	        FS_OP_ACCESS_SET, FS_OP_GROUPS_SET, FS_OP_GROUPS_SET, FS_OP_ROSTER_SET};
	const struct fs_op op = user_make_op(s, admin->at, PICK(s, kinds));

	if (op.kind != FS_OP_ROSTER_SET)
		submit_op(admin, &admin->rules, &op);
	/* If the cluster manages its certificates, only its leader writes rosters. */
	for (unsigned i = 0; op.kind == FS_OP_ROSTER_SET && s->certs == NULL && i < s->plan.nodes;
	     i++)
		if (node_leads(&s->nodes[i]))
			node_propose(&s->nodes[i], &op);
}

/* ---- watches ---- */

static void on_events(void *, const struct wire_events *ev)
{
	(void)ev; /* watch_leaks.c has checked the events when the node sent them */
}

static void restart_watch(struct sim *s, struct sim_user *u)
{
	const struct client_watch_opts opts = {
	        .from_index = rng_below(&s->rng, s->users->history.n_entries),
	        .with_silent = rng_permille(&s->rng, 700)};

	if (u->watch != NULL)
		client_watch_end(u->watch);
	u->watch = client_watch(u->host->client, &opts, on_events, u);
}

/* ---- messages that the real client never sends ---- */

static void forge_request(struct sim_user *u, uint64_t session, struct fs_op op)
{
	const uint64_t number = USER_FORGED + u->host->sim->users->n_forged++;

	tcp_forge(u->host, true, FRAME_REQUEST,
	          &(struct wire_request){number, session, session != 0 ? number : 0, .op = op});
}

/* Try to misuse a lock that the victim's client still has cached after an unlock: send a request with that lock's
 * fencing token. */
static void forge_token(struct sim *s, struct sim_user *u, const struct sim_user *victim)
{
	struct fs_op op = user_make_op(s, u->at, FS_OP_SETATTR);
	const uint64_t session = client_session(u->host->client);
	struct store_staying_lock lock;

	if (session == 0 || victim->locked == 0 ||
	    !store_get_staying_lock(s->newest, victim->locked, &lock) || lock.keeper == session)
		return;
	op.flags = FS_F_FENCED;
	if (rng_permille(&s->rng, 500))
		op = (struct fs_op){FS_OP_LOCK, .flags = FS_F_LEASED};
	op.ino = victim->locked;
	op.lock_owner = USER_NO_LOCK;
	op.lock_token = lock.token;
	forge_request(u, session, op);
}

/* Send requests in sessions that another user may be about to open. A session's id is the index of the entry that opens
 * it, so guess the leader's last index and the next three. The leader does not know a session's owner before it has
 * applied that entry, so only the state machine can refuse such a request. The request is FS_OP_RELEASE, because that
 * needs no right and revokes no cached data. */
static void forge_new_sessions(struct sim *s, struct sim_user *u)
{
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		const struct sim_node *v = &s->nodes[i];

		for (uint64_t ahead = 0; node_leads(v) && ahead < 4; ahead++)
			forge_request(u, raft_get_status(v->raft).last.index + ahead,
			              user_make_op(s, u->at, FS_OP_RELEASE));
	}
}

/* Forge a message in the name of another user's `session`, saying that its client has emptied its cache. If the leader
 * believed this, it would stop revoking the data that the client still has cached. */
static void forge_report(struct sim *s, struct sim_user *u, uint64_t session)
{
	const struct wire_lease report = {session, store_applied(s->newest).term,
	                                  .epoch = UINT64_MAX};

	tcp_forge(u->host, true, FRAME_LEASE, &report);
}

static void forge_something(struct sim *s, struct sim_user *u)
{
	const struct sim_user *victim = &PICK(s, s->users->all);
	const uint64_t kind = rng_below(&s->rng, 7);
	uint64_t session;

	if (kind == 0)
		tcp_forge(u->host, false, FRAME_WATCH,
		          &(struct wire_watch){.id = USER_FORGED, .recent = 20});
	if (victim == u || victim->host->client == NULL)
		return;
	session = client_session(victim->host->client);
	if (session != 0 && kind == 1 && u->at == USER_READER)
		forge_request(u, session, (struct fs_op){.kind = FS_OP_SESSION_CLOSE});
	else if (session == 0 && victim->at != USER_READER)
		forge_new_sessions(s, u);
	else if (session == 0)
		forge_request(u, 0, user_make_op(s, u->at, FS_OP_TRIM));
	else if (kind == 1)
		forge_request(u, session, user_choose_op(s, u->at, true));
	else if (kind == 2)
		forge_request(u, 0,
		              (struct fs_op){FS_OP_LOCK_AWAIT, .ino = victim->locked,
		                             .lock_token = 1, .lock_session = session});
	else if (kind == 3)
		tcp_forge(u->host, true, FRAME_KEEP_ALIVE, &session);
	else if (kind == 4)
		forge_report(s, u, session);
	else
		forge_token(s, u, victim);
}

/* ---- a user's main loop ---- */

static void work(void *ctx)
{
	struct sim_user *u = ctx;
	struct sim *s = u->host->sim;
	const uint64_t step_us = rng_between(&s->rng, 1000, 30000);

	host_after(u->host, step_us, work, u);
	if (u->at == USER_ADMIN && !u->rules.is_busy &&
	    rng_below(&s->rng, s->plan.rights_every_us) < step_us)
		change_rights(s, u);
	if (u->at != USER_ADMIN && !u->read.is_busy)
		read_something(s, u);
	if (!u->change.is_busy && rng_permille(&s->rng, u->at == USER_ADMIN    ? 800
	                                                : u->at == USER_READER ? 50
	                                                                       : 350))
		change_something(s, u);
	if (u->at <= USER_READER && rng_permille(&s->rng, 10))
		restart_watch(s, u);
	if (u->at <= USER_READER && rng_permille(&s->rng, 200))
		forge_something(s, u);
	if (!sim_chance(s, s->plan.mount_fault / 3))
		return;
	if (rng_permille(&s->rng, 700)) {
		host_cause_fault(u->host, 3000 * s->plan.lease_ms);
		return;
	}
	host_kill(u->host);
	boot_user(s, u);
}

const struct load_kind users_load = {
        .setting = PLAN_FIELD(rights_every_us),
        .may_use_root = true,
        .prepare = prepare_users,
        .start = start_users,
        .check = watch_rights_applied,
        .free = free_users,
};
