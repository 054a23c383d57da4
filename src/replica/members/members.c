/* Adds, promotes and removes nodes of the cluster, and transfers the leadership on request. */
#include "members.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../raft/conf.h"
#include "../core/witness.h"

/* The new voters may store a probe this much later than the present ones, plus an election timeout. */
#define PROBE_LAG_MS 1000u
#define STAY_MS      250u /* longer than a client waits before it repeats a request */

/* A request that is answered when the new members are committed or a new leader is elected. */
struct waiting {
	struct replica_client *client;
	uint64_t request;
	raft_index conf_at;       /* answer when this entry is committed; 0: after a transfer */
	raft_id target;           /* of the transfer */
	char text[WIRE_TEXT_MAX]; /* the answer if the request succeeds */
	struct waiting *next;
};

/* A change of the voters that waits until a majority of the voters in `conf` has stored the entry `index`. */
struct probe {
	struct replica_client *client; /* NULL: the leader promotes a learner by itself */
	struct wire_admin ask;
	struct raft_conf conf;
	raft_index index;
	uint64_t deadline_ms; /* 0 until the entry is committed */
	struct probe *next;
};

struct members {
	struct core *core;
	struct incarnations *incarnations;
	bool removed;    /* according to the log, or to another node */
	bool revoked;    /* see replica_set_revoked() */
	bool fenced;     /* see splits/fencing.h */
	bool was_member; /* this node has been a member at some time since it started */
	struct waiting *waiting;
	struct probe *probes;
	uint64_t nonce_count;
};

struct members *members_new(struct core *core, struct incarnations *incarnations)
{
	struct members *ms = mem_zalloc(sizeof(*ms));

	ms->core = core;
	ms->incarnations = incarnations;
	return ms;
}

void members_free(struct members *ms)
{
	rfs_check(ms->waiting == NULL && ms->probes == NULL);
	free(ms);
}

/* ---- late copies of requests ---- */

/* The other requests change nothing, or are not for the leader. */
static bool needs_nonce(enum wire_admin_kind kind)
{
	return kind != WIRE_ADMIN_ROSTER && kind != WIRE_ADMIN_MOUNTS && kind != WIRE_ADMIN_SUSPEND &&
	       kind != WIRE_ADMIN_TAKE_OVER && kind != WIRE_ADMIN_TOP;
}

bool members_check_nonce(struct members *ms, struct replica_client *c, const struct wire_admin *ask)
{
	const struct wire_nonce now = {core_status(ms->core).term, ms->nonce_count};
	const struct wire_admin_reply r = {.id = ask->id, .code = RFS_EBUSYLIMIT, .nonce = now};

	if (!needs_nonce(ask->kind) || !core_leads(ms->core) || core_is_inactive(ms->core))
		return true;
	if (ask->nonce.term == now.term && ask->nonce.count == now.count)
		return true;
	client_send(c, &(struct wire_message){.type = FRAME_ADMIN_REPLY, .admin_reply = &r});
	return false;
}

void members_renew_nonce(struct members *ms)
{
	ms->nonce_count++;
}

/* ---- answers ---- */

void members_reply(struct members *ms, struct replica_client *c, uint64_t request, int code,
                   const char *fmt, ...)
{
	struct wire_admin_reply r = {
	        .id = request, .code = code, .leader_id = core_status(ms->core).leader};
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(r.text, sizeof(r.text), fmt, ap);
	va_end(ap);
	(void)snprintf(r.leader_address, sizeof(r.leader_address), "%s",
	               core_address_of(ms->core, r.leader_id));
	client_send(c, &(struct wire_message){.type = FRAME_ADMIN_REPLY, .admin_reply = &r});
	client_end_request(c);
	/* A client without the right must not be able to hold up the administrators. */
	if (code != RFS_EBUSYLIMIT && code != -EACCES)
		members_renew_nonce(ms);
}

/* Answer a request for which raft_step() has returned the error `rc`. */
static void reply_error(struct members *ms, struct replica_client *c, const struct wire_admin *ask,
                        int rc)
{
	if (rc == -EAGAIN)
		members_reply(ms, c, ask->id, RFS_EBUSYLIMIT,
		              "the leader has just been elected and is not ready yet");
	else if (rc == -EBUSY)
		members_reply(ms, c, ask->id, RFS_EBUSYLIMIT,
		              "another membership change or leadership transfer is in progress");
	else if (rc == -E2BIG)
		members_reply(ms, c, ask->id, rc, "a cluster has at most %d members",
		              RAFT_MEMBERS_MAX);
	else
		members_reply(ms, c, ask->id, rc, "%s", rfs_strerror(rc));
}

static void answer_waiting(struct members *ms, struct waiting *w, int code, const char *text)
{
	LL_DELETE(ms->waiting, w);
	members_reply(ms, w->client, w->request, code, "%s", text);
	free(w);
}

/* Answer `ask` with `text` when entry `conf_at` is committed; 0: after a leadership transfer. */
static void add_waiting(struct members *ms, struct replica_client *c, const struct wire_admin *ask,
                        raft_index conf_at, const char *text)
{
	struct waiting *w = mem_zalloc(sizeof(*w));

	rfs_check(c->unanswered > 0);
	w->client = c;
	w->request = ask->id;
	w->conf_at = conf_at;
	w->target = core_status(ms->core).transfer;
	(void)snprintf(w->text, sizeof(w->text), "%s", text);
	LL_PREPEND(ms->waiting, w);
}

void members_transfer_failed(struct members *ms, const char *why)
{
	struct waiting *w, *next;

	LL_FOREACH_SAFE(ms->waiting, w, next)
	if (w->conf_at == 0)
		answer_waiting(ms, w, -ETIMEDOUT, why);
}

void members_leader_elected(struct members *ms, raft_id leader)
{
	struct waiting *w, *next;

	LL_FOREACH_SAFE(ms->waiting, w, next)
	if (w->conf_at == 0 && w->target == leader)
		answer_waiting(ms, w, 0, w->text);
	else if (w->conf_at == 0) /* the client repeats its request at the new leader */
		answer_waiting(ms, w, RFS_ENOTLEADER, "another node has won the election");
}

static void fail_probe(struct members *ms, struct probe *p, int code, const char *text)
{
	LL_DELETE(ms->probes, p);
	if (p->client != NULL)
		members_reply(ms, p->client, p->ask.id, code, "%s", text);
	free(p);
}

void members_fail_all(struct members *ms, int code)
{
	struct waiting *w, *next;

	rfs_check(code != 0);
	while (ms->probes != NULL)
		fail_probe(ms, ms->probes, code, rfs_strerror(code));
	LL_FOREACH_SAFE(ms->waiting, w, next)
	if (w->conf_at != 0 || code != RFS_ENOTLEADER)
		answer_waiting(ms, w, code, rfs_strerror(code));
}

/* ---- changes ---- */

static unsigned delete_id(raft_id *ids, unsigned n, raft_id id)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < n; i++)
		if (ids[i] != id)
			ids[kept++] = ids[i];
	return kept;
}

static void delete_member(struct raft_conf *conf, raft_id id)
{
	conf->n_voters = delete_id(conf->voters, conf->n_voters, id);
	conf->n_learners = delete_id(conf->learners, conf->n_learners, id);
}

int members_change(struct members *ms, const struct raft_conf *conf)
{
	struct raft_conf full = *conf;

	if (conf->n_old > 0) /* it was made from a configuration that is still changing */
		return -EBUSY;
	if (core_has_old_protocol(ms->core))
		return -EBUSY;
	incarnations_fill(ms->incarnations, &full);
	return core_step(ms->core, (struct raft_event){.kind = RAFT_EV_CHANGE, .conf = &full});
}

static void begin_probe(struct members *ms, struct replica_client *c, const struct wire_admin *ask,
                        const struct raft_conf *next)
{
	const struct raft_entry empty = {.kind = RAFT_ENTRY_NOOP};
	const struct raft_status st = core_status(ms->core);
	struct probe *p;

	if (next->n_old > 0 || st.conf_index > st.commit || core_has_old_protocol(ms->core) ||
	    core_step(ms->core, (struct raft_event){RAFT_EV_PROPOSE, .propose = {&empty, 1}}) != 0) {
		if (c != NULL)
			reply_error(ms, c, ask, -EBUSY);
		return;
	}
	p = mem_alloc(sizeof(*p));
	*p = (struct probe){c, *ask, *next, .index = st.last.index + 1};
	LL_APPEND(ms->probes, p);
}

static uint64_t get_stored_index(const void *core, raft_id id)
{
	struct raft_peer_status ps;

	if (id == core_id(core))
		return core_status(core).durable;
	return raft_get_peer(core_raft(core), id, &ps) ? ps.match : 0;
}

static void pass_probe(struct members *ms, struct probe *p)
{
	LL_DELETE(ms->probes, p);
	if (p->client != NULL) {
		members_propose(ms, p->client, &p->ask, &p->conf, "node %llu %s", ull(p->ask.member),
		                p->ask.kind == WIRE_ADMIN_REMOVE ? "removed" : "is a voter now");
	} else if (core_status(ms->core).transfer == 0) {
		log_info("node %llu has caught up: making it a voter", ull(p->ask.member));
		(void)members_change(ms, &p->conf);
	}
	free(p);
}

static void check_probe(struct members *ms, struct probe *p)
{
	const struct raft_status st = core_status(ms->core);
	const uint64_t now_ms = core_raft_ms(ms->core);

	if (st.commit < p->index)
		return;
	if (p->deadline_ms == 0)
		p->deadline_ms = now_ms + PROBE_LAG_MS + core_opts(ms->core)->raft.election_max_ms;
	if (st.conf_index > p->index) {
		fail_probe(ms, p, RFS_EBUSYLIMIT, "another membership change came first");
	} else if (now_ms >= p->deadline_ms) {
		fail_probe(ms, p, RFS_EBUSYLIMIT,
		           "the change would leave no majority of voters that are up and have the data");
	} else if (raft_conf_quorum(&p->conf, get_stored_index, ms->core) >= p->index) {
		pass_probe(ms, p);
	}
}

void members_check_probes(struct members *ms)
{
	/* If this node stops leading, members_fail_all() frees the probes. */
	for (struct probe *p = ms->probes, *next; p != NULL && core_leads(ms->core); p = next) {
		next = p->next;
		check_probe(ms, p);
	}
}

const struct raft_conf *members_get_probe(const struct members *ms, size_t i, raft_index *index)
{
	for (const struct probe *p = ms->probes; p != NULL; p = p->next) {
		*index = p->index;
		if (i-- == 0)
			return &p->conf;
	}
	return NULL;
}

static raft_id learner_to_promote(const struct members *ms, const struct raft_conf *conf)
{
	for (unsigned i = 0; i < conf->n_learners; i++) {
		const struct raft_member *m = raft_conf_member(conf, conf->learners[i]);
		struct raft_peer_status ps;

		if (m != NULL && m->promote && raft_get_peer(core_raft(ms->core), m->id, &ps) &&
		    ps.caught_up)
			return m->id;
	}
	return 0;
}

void members_promote(struct members *ms)
{
	const struct raft_conf *conf = core_conf(ms->core);
	struct raft_status st;
	struct raft_conf next;
	const struct probe *own;
	raft_id id;

	if (!core_leads(ms->core) || conf->n_learners == 0 || conf->n_old > 0)
		return;
	st = core_status(ms->core);
	id = st.conf_index <= st.commit && st.transfer == 0 ? learner_to_promote(ms, conf) : 0;
	LL_SEARCH_SCALAR(ms->probes, own, client, NULL);
	if (id == 0 || own != NULL)
		return;
	next = *conf;
	delete_member(&next, id);
	next.voters[next.n_voters++] = id;
	begin_probe(ms, NULL, &(struct wire_admin){.kind = WIRE_ADMIN_PROMOTE, .member = id}, &next);
}

/* ---- the present configuration ---- */

void members_conf_changed(struct members *ms)
{
	const struct replica_shell *sh = core_shell(ms->core);
	const struct raft_conf *conf = core_conf(ms->core);

	members_renew_nonce(ms);
	sh->members_changed(sh->ctx, conf);
	if (raft_conf_is_member(conf, core_id(ms->core))) {
		ms->removed = false;
		ms->was_member = true;
	}
}

void members_note_removed(struct members *ms)
{
	ms->removed = true;
}

void members_set_revoked(struct members *ms, bool revoked)
{
	ms->revoked = revoked;
}

void members_set_fenced(struct members *ms, bool fenced)
{
	ms->fenced = fenced;
}

bool members_is_revoked(const struct members *ms)
{
	return ms->revoked;
}

bool members_is_removed(const struct members *ms)
{
	return ms->removed || ms->revoked || ms->fenced;
}

bool members_conf_committed(struct members *ms, raft_index index)
{
	struct waiting *w, *next;
	const struct raft_conf *conf = raft_get_conf_at(core_raft(ms->core), index, NULL);
	raft_id id = core_id(ms->core);

	if (conf == NULL || conf->n_old > 0)
		return false;
	incarnations_update(ms->incarnations, conf);
	/* While this node catches up, it commits configurations that are older than its membership.
	 * So the configuration in force decides whether it has been removed. */
	if (!ms->removed && !raft_conf_is_member(core_conf(ms->core), id)) {
		ms->removed = true;
		/* A new node logs nothing: the entry that adds it may still arrive. */
		if (ms->was_member)
			log_info("this node (%llu) has been removed from the cluster. You can stop "
			         "it and "
			         "delete its data directory",
			         ull(id));
	}
	LL_FOREACH_SAFE(ms->waiting, w, next)
	if (w->conf_at != 0 && w->conf_at <= index)
		answer_waiting(ms, w, 0, w->text);
	return true;
}

/* ---- requests ---- */

void members_propose(struct members *ms, struct replica_client *c, const struct wire_admin *ask,
                     const struct raft_conf *next, const char *fmt, ...)
{
	char text[WIRE_TEXT_MAX];
	va_list ap;
	int rc;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	rfs_check(core_leads(ms->core));
	rc = members_change(ms, next);
	if (rc == 0)
		add_waiting(ms, c, ask, core_out(ms->core)->append[0].pos.index, text);
	else if (rc == -EALREADY) /* no change: perhaps the client has repeated its request */
		members_reply(ms, c, ask->id, 0, "%s", text);
	else
		reply_error(ms, c, ask, rc);
}

static raft_id member_at(const struct raft_conf *conf, const char *address)
{
	for (unsigned i = 0; i < conf->n_members; i++)
		if (strcmp(conf->members[i].address, address) == 0)
			return conf->members[i].id;
	return 0;
}

static void add_member(struct members *ms, struct replica_client *c, const struct wire_admin *ask)
{
	const struct raft_conf *conf = core_conf(ms->core);
	const char *address = core_address_of(ms->core, ask->member);
	struct raft_conf next = *conf;
	raft_id other = member_at(conf, ask->address);

	if (raft_conf_is_member(conf, ask->member)) {
		bool same = strcmp(address, ask->address) == 0;

		members_reply(ms, c, ask->id, same ? 0 : -EEXIST,
		              "node %llu is a member already%s%s", ull(ask->member),
		              same ? "" : ", at ", same ? "" : address);
	} else if (other != 0) {
		members_reply(ms, c, ask->id, -EADDRINUSE, "%s is already the address of node %llu",
		              ask->address, ull(other));
	} else if (ask->is_witness && raft_conf_witness(conf) != 0) {
		members_reply(ms, c, ask->id, -EEXIST,
		              "node %llu is already the witness, and a cluster has only one. "
		              "Remove it first",
		              ull(raft_conf_witness(conf)));
	} else if (ask->is_witness && conf->n_voters < 2) {
		members_reply(ms, c, ask->id, -EINVAL, WITNESS_NEEDS_TWO);
	} else if (next.n_learners == RAFT_MEMBERS_MAX ||
	           !raft_conf_set_member(&next, ask->member, ask->address, !ask->learner)) {
		reply_error(ms, c, ask, -E2BIG);
	} else {
		next.learners[next.n_learners++] = ask->member;
		if (ask->is_witness)
			(void)raft_conf_set_witness(&next, ask->member);
		members_propose(
		        ms, c, ask, &next, "node %llu at %s added as a learner%s", ull(ask->member),
		        ask->address,
		        ask->learner ? "" : "; the learner becomes a voter once it has caught up");
	}
}

static void promote_member(struct members *ms, struct replica_client *c,
                           const struct wire_admin *ask)
{
	const struct raft_conf *conf = core_conf(ms->core);
	struct raft_conf next = *conf;
	struct raft_peer_status ps;

	if (!raft_conf_is_learner(conf, ask->member)) {
		members_reply(ms, c, ask->id, 0, "node %llu is a voter already", ull(ask->member));
	} else if (raft_get_peer(core_raft(ms->core), ask->member, &ps) && ps.caught_up) {
		delete_member(&next, ask->member);
		next.voters[next.n_voters++] = ask->member;
		begin_probe(ms, c, ask, &next);
	} else if (raft_conf_set_member(&next, ask->member, core_address_of(ms->core, ask->member),
	                                true)) {
		members_propose(ms, c, ask, &next, "node %llu becomes a voter once it has caught up",
		               ull(ask->member));
	} else {
		members_reply(ms, c, ask->id, -EINVAL, "node %llu has no address",
		              ull(ask->member));
	}
}

/* A new leader first lets the previous one ask for its removal. Two nodes that leave at once would otherwise keep
 * passing the leadership to each other. */
static bool must_stay_leader(const struct members *ms)
{
	return ms->probes != NULL || core_now_ms(ms->core) - core_led_since_ms(ms->core) < STAY_MS;
}

static void remove_member(struct members *ms, struct replica_client *c,
                          const struct wire_admin *ask)
{
	struct raft_conf next = *core_conf(ms->core);
	int rc;

	delete_member(&next, ask->member);
	if (next.n_voters == (raft_conf_is_voter(&next, raft_conf_witness(&next)) ? 1 : 0)) {
		members_reply(ms, c, ask->id, -EINVAL,
		              "node %llu is the last voter%s, and a cluster needs at least one",
		              ull(ask->member), next.n_voters > 0 ? " with data" : "");
		return;
	}
	if (!raft_conf_is_voter(core_conf(ms->core), ask->member)) {
		members_propose(ms, c, ask, &next, "node %llu removed", ull(ask->member));
		return;
	}
	if (ask->member != core_id(ms->core)) {
		begin_probe(ms, c, ask, &next);
		return;
	}
	/* A leader does not remove itself. It transfers the leadership, and the client sends the
	 * request again to the new leader. */
	rc = must_stay_leader(ms)
	             ? -EBUSY
	             : core_step(ms->core, (struct raft_event){.kind = RAFT_EV_TRANSFER});
	if (rc == 0 || rc == -EBUSY)
		members_reply(ms, c, ask->id, RFS_EBUSYLIMIT,
		              "the leader transfers the leadership before it is removed");
	else
		reply_error(ms, c, ask, rc);
}

static void transfer_leadership(struct members *ms, struct replica_client *c,
                                const struct wire_admin *ask)
{
	char text[WIRE_TEXT_MAX];
	int rc = core_step(ms->core,
	                   (struct raft_event){.kind = RAFT_EV_TRANSFER, .peer = ask->member});

	(void)snprintf(text, sizeof(text), "node %llu leads now",
	               ull(core_status(ms->core).transfer));
	if (rc == 0 && ask->member == core_id(ms->core))
		members_reply(ms, c, ask->id, 0, "node %llu leads already", ull(ask->member));
	else if (rc == 0)
		add_waiting(ms, c, ask, 0, text);
	else if (rc == -ENOENT)
		members_reply(ms, c, ask->id, rc, "there is no other voter");
	else if (rc == -EINVAL && ask->member == raft_conf_witness(core_conf(ms->core)))
		members_reply(ms, c, ask->id, rc,
		              "node %llu is a witness, which has no data and cannot lead",
		              ull(ask->member));
	else if (rc == -EINVAL)
		members_reply(ms, c, ask->id, rc, "node %llu is not a voter", ull(ask->member));
	else
		reply_error(ms, c, ask, rc);
}

void members_handle(struct members *ms, struct replica_client *c, const struct wire_admin *ask)
{
	rfs_check(c->unanswered > 0);
	if (!core_leads(ms->core)) {
		members_reply(ms, c, ask->id, RFS_ENOTLEADER, "node %llu is not the leader",
		              ull(core_id(ms->core)));
		return;
	}
	if (ask->kind == WIRE_ADMIN_ADD)
		add_member(ms, c, ask);
	else if (ask->kind == WIRE_ADMIN_TRANSFER && ask->member == 0)
		transfer_leadership(ms, c, ask);
	else if (!raft_conf_is_member(core_conf(ms->core), ask->member))
		members_reply(ms, c, ask->id, -ENOENT, "node %llu is not a member",
		              ull(ask->member));
	else if (ask->kind == WIRE_ADMIN_PROMOTE)
		promote_member(ms, c, ask);
	else if (ask->kind == WIRE_ADMIN_REMOVE)
		remove_member(ms, c, ask);
	else if (ask->kind == WIRE_ADMIN_TRANSFER)
		transfer_leadership(ms, c, ask);
	else
		members_reply(ms, c, ask->id, -EOPNOTSUPP,
		              "node %llu does not support administration request %u",
		              ull(core_id(ms->core)), (unsigned)ask->kind);
}
