/* Passes each message from a node or a client to the part of the replica that handles it. */
#include "replica_priv.h"

#include <errno.h>
#include "../base/check.h"
#include "../model/etcd.h"
#include "core/witness.h"

/* ---- events in the middle of an entry ---- */

/* Whether a client's message may need records of the state machine, or must not overtake one that does. */
static bool needs_whole_entries(const struct wire_message *m)
{
	if (m->type == FRAME_REQUEST)
		return !reads_is_renewal(m->request);
	if (m->type == FRAME_WATCH)
		return m->watch->recent != 0;
	return m->type == FRAME_LEASE || m->type == FRAME_ADMIN || m->type == FRAME_BACKUP;
}

/* Returns the error with which to refuse the request `q` instead of postponing it, or 0. A client would wait for a
 * follower's refusal although the leader could make its change. */
static int find_early_refusal(const struct replica *r, const struct wire_request *q)
{
	if (fs_op_is_write(q->op.kind) && !core_leads(r->core))
		return RFS_ENOTLEADER;
	return postponed_is_full(r->postponed, q->op_len) ? RFS_EBUSYLIMIT : 0;
}

/* Each event that may need the state machine passes here first. Returns false if the caller must handle the event
 * now. Otherwise handle_postponed() gets it after the entry, unless it was refused. */
static bool postpone(struct replica *r, enum postponed_kind kind, struct replica_client *c,
                     const struct wire_message *m, struct replica_job *job)
{
	int refusal = 0;

	if (!core_is_mid_entry(r->core) || (kind == POSTPONED_REQUEST && !needs_whole_entries(m)))
		return false;
	if (m != NULL && m->type == FRAME_REQUEST)
		refusal = find_early_refusal(r, m->request);
	if (m == NULL) {
		postponed_add(r->postponed, (struct postponed_event){kind, c, .job = job});
	} else if (refusal != 0) {
		client_begin_request(c);
		client_refuse(c, m->request->id, refusal);
	} else {
		postponed_add(r->postponed, (struct postponed_event){kind, c, .message = *m});
	}
	return true;
}

/* ---- nodes ---- */

int replica_accept_node(struct replica *r, raft_id id, uint64_t incarnation, struct rfs_err *err)
{
	const int rc = incarnations_check(r->incarnations, incarnation,
	                          &(struct raft_msg){RAFT_MSG_APPEND, .from = id}, false, err);

	if (rc == RFS_EIDENTITY)
		peer_health_note_refusal(r->peer_health, id);
	return rc;
}

/* Check that a message of node `sender` is from that node and to this one. */
static int check_addresses(const struct replica *r, raft_id sender, raft_id from, raft_id to,
                           struct rfs_err *err)
{
	if (from == sender && to == core_id(r->core))
		return 0;
	return rfs_err_set(err, RFS_EPROTO,
	                   "node %llu sent a message from node %llu to node %llu, not from itself "
	                   "to this node",
	                   ull(sender), ull(from), ull(to));
}

static void handle_snapshot_message(struct replica *r, const struct wire_message *m)
{
	if (postpone(r, POSTPONED_SNAPSHOT, NULL, m, NULL))
		return;
	if (m->type == FRAME_SNAPSHOT)
		receiver_handle(r->receiver, m->snapshot);
	else if (m->snapshot_ack->is_damaged)
		repair_take_report(r->repair, m->snapshot_ack);
	else
		snapshots_handle_ack(r->snapshots, m->snapshot_ack);
}

int replica_receive(struct replica *r, raft_id from, uint64_t incarnation,
                    const struct wire_message *m, struct rfs_err *err)
{
	/* for incarnations_check(): messages that acknowledge nothing are treated like APPEND */
	struct raft_msg like = {RAFT_MSG_APPEND, .from = from};
	int rc;

	if (core_is_witness(r->core) ? !witness_may_get(m) : witness_is_only_receiver(m))
		return rfs_err_set(err, RFS_EPROTO,
		                   "node %llu is wrong about whether this node is a witness",
		                   ull(from));
	/* A suspended node takes a roster too, because the sender does not repeat it soon. */
	if (m->type == FRAME_ROSTER && r->trust != NULL)
		return trust_receive_roster(r->trust, from, m->roster, err);
	if (core_is_inactive(r->core))
		return 0;
	if (m->type == FRAME_ADDRESSES) {
		addresses_receive(r->addresses, from, incarnation, m->addresses);
		return 0;
	}
	if (m->type == FRAME_RAFT) {
		like = *m->raft;
		rc = check_addresses(r, from, m->raft->from, m->raft->to, err);
	} else if (m->type == FRAME_SNAPSHOT) {
		rc = check_addresses(r, from, m->snapshot->from, m->snapshot->to, err);
	} else if (m->type == FRAME_SNAPSHOT_ACK) {
		like.kind = RAFT_MSG_APPEND_RESP;
		rc = check_addresses(r, from, m->snapshot_ack->from, m->snapshot_ack->to, err);
	} else if (m->type == FRAME_COMPARISON) {
		rc = 0;
	} else if (m->type == FRAME_ROOM) {
		rc = check_addresses(r, from, m->room->node_id, core_id(r->core), err);
	} else {
		return rfs_err_set(err, RFS_EPROTO,
		                   "node %llu sent a message of type %u, which nodes do not send",
		                   ull(from), m->type);
	}
	if (rc == 0)
		rc = incarnations_check(r->incarnations, incarnation, &like,
		                        comparison_is_rolled_back(r->comparison), err);
	if (rc == 0 && m->type == FRAME_COMPARISON)
		rc = incarnations_learn(r->incarnations, from, incarnation, m->comparison, err);
	if (rc != 0)
		return rc;
	peer_health_receive(r->peer_health, from, m);
	if (m->type == FRAME_ROOM)
		slow_disk_receive(r->slow_disk, from, m->room);
	if (m->type == FRAME_COMPARISON)
		standby_lag_receive(r->standby_lag, from, &m->comparison->health);
	disk_health_receive(r->disk_health, from, m);
	if (m->type == FRAME_COMPARISON)
		comparison_receive(r->comparison, from, incarnation, m->comparison);
	else if (m->type == FRAME_ROOM)
		space_receive_room(r->space, from, m->room);
	else if (!comparison_admits(r->comparison, from))
		return 0;
	else if (m->type == FRAME_RAFT)
		(void)core_step(r->core, (struct raft_event){.kind = RAFT_EV_MSG, .msg = m->raft});
	else
		handle_snapshot_message(r, m);
	return 0;
}

/* `recover` and `restore` give up later members on purpose. But `init --restore` creates a certificate authority, which
 * has signed for none of them. */
static bool may_have_given_up_members(const struct replica *r)
{
	const struct roster *roster = r->trust != NULL ? trust_applied(r->trust) : NULL;

	if (roster != NULL && roster->restored.index != 0 && roster->split.n_epochs == 0)
		return false;
	return outline_epoch(core_outline(r->core)) != 0;
}

void replica_note_stranger(struct replica *r, raft_id id)
{
	if (!core_is_inactive(r->core) && !may_have_given_up_members(r))
		comparison_note_stranger(r->comparison, id);
}

void replica_note_lost_data(struct replica *r, raft_id id)
{
	if (!core_is_inactive(r->core))
		comparison_note_lost_data(r->comparison, id);
}

void replica_reached_node(struct replica *r, raft_id id)
{
	peer_links_reached(r->peer_links, id);
	peer_health_reached(r->peer_health, id);
	addresses_reached(r->addresses, id);
	comparison_reached_node(r->comparison, id);
	if (r->trust != NULL)
		trust_greet_node(r->trust, id);
}

void replica_lost_node(struct replica *r, raft_id id)
{
	addresses_lost(r->addresses, id);
	runs_lose(r->runs, id);
	(void)core_step(r->core, (struct raft_event){.kind = RAFT_EV_PEER_DOWN, .peer = id});
}

void replica_set_revoked(struct replica *r, bool revoked)
{
	members_set_revoked(r->members, revoked);
}

/* ---- splits ---- */

void replica_answer_split(struct replica *r, const struct wire_split *m, const char *caller_key, struct buf *out)
{
	envoy_answer(r->envoy, m, caller_key, out);
}

void replica_take_split(struct replica *r, const char *address, const struct wire_split *m)
{
	envoy_take_answer(r->envoy, address, m);
}

void replica_hear_of_recovery(struct replica *r, raft_id id, const char *address, const struct wire_recovery *at)
{
	if (core_is_inactive(r->core) ||
	    (at->last.index != 0 && raft_has_recovery_between(at->last.term, core_status(r->core).last.term)))
		return;
	fencing_take_recovery(r->fencing, id, at);
	envoy_add_contact(r->envoy, address);
}

raft_term replica_side_term(const struct replica *r)
{
	const raft_term followed = core_is_inactive(r->core) ? 0 : fencing_term_to_follow(r->fencing);

	return followed != 0 ? followed : core_status(r->core).last.term;
}

/* ---- addresses ---- */

void replica_set_address(struct replica *r, const char *address, bool is_configured)
{
	addresses_set_own(r->addresses, address, is_configured);
}

void replica_add_listed_address(struct replica *r, raft_id id, const char *address)
{
	addresses_add_listed(r->addresses, id, address);
}

bool replica_take_hello(struct replica *r, raft_id id, uint64_t incarnation, const char *address)
{
	comparison_take_hello(r->comparison, id);
	return addresses_take_hello(r->addresses, id, incarnation, address);
}

const char *replica_next_address(struct replica *r, raft_id id)
{
	return addresses_next(r->addresses, id);
}

bool replica_has_untried_address(struct replica *r, raft_id id)
{
	return addresses_has_untried(r->addresses, id);
}

size_t replica_presume_members(const struct replica *r, raft_id ids[REPLICA_PRESUMED_MAX])
{
	return addresses_presume_members(r->addresses, ids);
}

/* ---- clones ---- */

int replica_check_run(struct replica *r, const struct replica_run *run, const char *from,
                      struct rfs_err *err)
{
	return runs_check(r->runs, run, from, err);
}

bool replica_accept_run(struct replica *r, const struct replica_run *run)
{
	return runs_accept(r->runs, run);
}

bool replica_hear_run(struct replica *r, const struct replica_run *run)
{
	return runs_hear(r->runs, run);
}

void replica_close_run(struct replica *r, const struct replica_run *run)
{
	if (runs_close(r->runs, run))
		peer_health_forget(r->peer_health, run->id);
}

void replica_reach_run(struct replica *r, const struct replica_run *run)
{
	if (runs_reach(r->runs, run))
		addresses_forget_announced(r->addresses, run->id);
}

void replica_note_refused_run(struct replica *r)
{
	runs_note_refusal(r->runs);
}

void replica_set_original_found(struct replica *r, bool is_found)
{
	runs_set_original_found(r->runs, is_found);
}

void replica_note_own_clone(struct replica *r, const char *from)
{
	runs_note_own_clone(r->runs, from);
}

bool replica_is_clone(const struct replica *r)
{
	return runs_is_clone(r->runs);
}

/* ---- clients ---- */

static void renew_session(struct replica *r, struct replica_client *c, uint64_t session)
{
	c->session = session;
	sessions_heard(r->sessions, session);
}

struct replica_client *replica_add_client(struct replica *r, void *link, enum fs_right right,
                                          uint64_t id, const char *name)
{
	return client_add(r->clients, r, link, right, id, name);
}

void replica_lost_client(struct replica_client *c)
{
	struct replica *r = c->replica;

	if (postpone(r, POSTPONED_LOST_CLIENT, c, NULL, NULL)) {
		c->link = NULL;
		return;
	}
	lock_waits_client_lost(r->lock_waits, c);
	events_client_lost(r->events, c);
	backups_client_lost(r->backups, c);
	mount_table_conn_lost(r->mounts, c);
	top_client_lost(r->top, c);
	client_lost(c);
}

bool replica_get_value(struct replica_client *c, uint64_t request, uint64_t ino, uint64_t offset,
                       uint64_t len, struct buf *out)
{
	return long_reads_get_value(c->replica->long_reads, c, request, ino, offset, len, out);
}

void replica_release_values(struct replica_client *c, uint64_t request)
{
	long_reads_release_values(c->replica->long_reads, c, request);
}

bool replica_take_result(struct replica *r, raft_index index, struct buf *out)
{
	return kept_results_take(r->kept_results, index, out);
}

bool replica_counts_activity(struct replica *r)
{
	return top_is_counting(r->top);
}

void replica_count_activity(struct replica *r, const struct activity_program *program,
                            const struct activity_file *file, const struct activity_counts *counts)
{
	top_count(r->top, program, file, counts);
}

/* Whether the request names a session if its operation needs one, and none if it must not. */
static bool fits_session(const struct wire_request *q)
{
	switch (fs_op_by(q->op.kind)) {
	case FS_BY_STRANGER: return q->session == 0;
	case FS_BY_SESSION: return q->session != 0 && q->seq != 0;
	case FS_BY_ANYONE: return true;
	case FS_BY_SERVER: break;
	}
	return false;
}

static int check_request(const struct replica *r, const struct wire_request *q)
{
	if (replica_refuses_reads(r) ||
	    (fs_op_has(q->op.kind, FS_NEEDS_LEADER) && !core_leads(r->core)))
		return RFS_ENOTLEADER;
	if (core_has_old_protocol(r->core))
		return core_leads(r->core) ? RFS_EBUSYLIMIT : RFS_ENOTLEADER;
	if (!fits_session(q) || (q->local && fs_op_has(q->op.kind, FS_RETURNS_TIME_LEFT)) ||
	    (q->op.etcd.bytes_max > ETCD_RESULT_BYTES_MAX && !q->in_process))
		return -EINVAL;
	return fs_op_check_lengths(&q->op);
}

static bool is_foreign_session(const struct replica *r, const struct replica_client *c,
                               uint64_t session)
{
	if (is_reader(c))
		return session != 0 && !readers_owns_session(r->readers, c, session);
	return outline_session_is_foreign(core_outline(r->core), session, client_caller(c));
}

/* Whether a change of rules may leave a directory in which not everyone may write. */
static bool may_restrict(const struct fs_op *op)
{
	return op->kind == FS_OP_ACCESS_SET && op->access.how != FS_ACCESS_RESET &&
	       op->access.how != FS_ACCESS_HISTORY &&
	       !(op->access.how == FS_ACCESS_GRANT && op->access.level == ACCESS_WRITE &&
	         op->access.subject == access_id_of_name(FS_STR(ACCESS_EVERYONE)));
}

static bool history_makes_room(void *trimming)
{
	return trimming_makes_room(trimming);
}

/* While the log cannot grow, a new session would time out and name no cause. A mount that caches keeps waiting, because
 * it also needs the session for reads. The result has an index, because clients expect ENOSPC without one only for a
 * change within a session. */
static bool refuse_session_without_room(struct replica *r, struct replica_client *c, const struct wire_request *q)
{
	if (q->op.kind != FS_OP_SESSION_OPEN || (q->op.flags & FS_F_LEASED) != 0 ||
	    !core_is_up_to_date(r->core) || !space_blocks_the_log(r->space))
		return false;
	client_reply_with(c, &(struct wire_reply){.id = q->id, .result = {.err = -ENOSPC, .index = core_applied(r->core)}});
	return true;
}

/* Propose a client's change. Returns 0, or the reason why it was not proposed. */
static int propose_change(struct replica *r, struct replica_client *c, const struct wire_request *q)
{
	int rc;

	if (!core_leads(r->core))
		return RFS_ENOTLEADER;
	rc = fs_op_fits(&q->op, store_version(core_store(r->core)))
	             ? 0
	             : settings_check_version(r->settings, fs_op_version(&q->op));
	if (rc == -EOPNOTSUPP &&
	    log_limit_allows(&r->unknown_ops, "messages about unknown operations"))
		log_warn("%s: refused operation %u with flags %x, which the cluster's protocol "
		         "version "
		         "%u does not have; the client is newer than a node, or "
		         "protocol_version_max is set",
		         c->name, (unsigned)q->op.kind, q->op.flags,
		         store_version(core_store(r->core)));
	if (rc != 0)
		return rc;
	if (is_foreign_session(r, c, q->session))
		return RFS_ESESSION;
	if (r->opts.accepts_plain && may_restrict(&q->op))
		return -EPERM;
	if (refuse_session_without_room(r, c, q))
		return 0;
	/* A change that is rejected because of full disks also keeps the session open. */
	renew_session(r, c, q->session);
	rc = space_check_change(r->space, q, history_makes_room, r->trimming);
	if (rc == -ENOSPC)
		trimming_explain_refusal(r->trimming);
	if (rc == 0)
		rc = changes_add(r->changes, c, q);
	if (rc != 0)
		return rc;
	sessions_note_proposed(r->sessions, q->session, q->seq);
	return 0;
}

/* A report in the name of another mount could make that mount read stale data. A new leader may not
 * know yet to whom a session belongs. */
static bool may_report_for(const struct replica *r, const struct replica_client *c,
                           uint64_t session)
{
	if (session == 0 || is_foreign_session(r, c, session))
		return false;
	return !client_caller(c).is_limited || outline_session_known(core_outline(r->core), session) ||
	       core_is_up_to_date(r->core);
}

/* Returns the part of the report that the reply needs; it is empty if this node has ignored the report. */
static struct wire_lease take_lease_report(struct replica *r, const struct replica_client *c,
                                           const struct wire_lease *report)
{
	struct wire_lease kept = *report;

	if (!may_report_for(r, c, report->session) || !leases_take_report(r->leases, report))
		return (struct wire_lease){0};
	kept.dropped = NULL;
	kept.dropped_len = 0;
	return kept;
}

/* A reader may open and close the session for its lease, although these are changes. */
static int check_role(struct replica *r, struct replica_client *c, struct wire_request *q)
{
	if (!is_reader(c) || !readers_may_send(&q->op))
		return client_check_right(c, fs_op_right(q->op.kind), fs_op_name(q->op.kind));
	if (!core_leads(r->core))
		return RFS_ENOTLEADER;
	q->origin.caller = readers_session_owner(c);
	return readers_check_change(r->readers, c, q);
}

/* The result has no index, because a client with local reads would refuse older states. */
static void answer_about_writers(struct replica *r, struct replica_client *c,
                                 const struct wire_request *q)
{
	const struct writers_context context = {
	        .store = core_store(r->core),
	        .now_ms = core_now_ms(r->core),
	        .caller = client_caller(c),
	        .may_change = client_has_right(c, FS_RIGHT_CHANGE),
	};
	SCOPED(buf_free) struct buf out = {0};
	int rc;

	if (!core_is_up_to_date(r->core))
		rc = RFS_EBUSYLIMIT;
	else
		rc = writers_handle(r->writers, &context, &q->op, &out);
	if (rc != 0)
		client_refuse(c, q->id, rc);
	else
		client_answer(c, q->id,
		              &(struct fs_result){.value = core_applied(r->core),
		                                  .data = out.data,
		                                  .data_len = (uint32_t)out.len});
}

static void handle_request(struct replica *r, struct replica_client *c,
                           const struct wire_request *received)
{
	struct wire_request request = *received, *q = &request;
	int rc = check_request(r, q);

	q->lease = take_lease_report(r, c, &received->lease);
	if (rc == 0 && q->caches_local)
		client_list_changes_after(c, q->min_index);
	client_begin_request(c);
	if (rc == 0)
		rc = client_complete_origin(c, &q->origin);
	if (rc == 0)
		rc = check_role(r, c, q);
	if (rc == 0 && !q->local && settings_delays_request(r->settings, &q->op))
		rc = RFS_EBUSYLIMIT;
	if (rc == 0)
		top_count_request(r->top, c, q);
	if (rc == 0 && q->op.kind == FS_OP_LOCK_AWAIT) {
		lock_waits_await(r->lock_waits, c, q);
	} else if (rc == 0 && writers_is_message(&q->op)) {
		answer_about_writers(r, c, q);
	} else if (rc == 0 && q->op.kind == FS_OP_IN_USE) {
		lingering_handle_report(r->lingering, c, q);
	} else if (rc == 0 && !fs_op_is_write(q->op.kind)) {
		if (!q->local)
			reads_add(r->reads, c, q);
		else if (members_is_removed(r->members) || /* it receives no changes any more */
		         seen_check_differs(&c->seen))
			client_refuse(c, q->id, RFS_ENOTLEADER);
		else
			reads_answer_local(r->reads, c, q);
	} else {
		if (rc == 0)
			rc = q->local ? -EINVAL : propose_change(r, c, q);
		if (rc != 0)
			client_refuse(c, q->id, rc);
	}
}

static void handle_keep_alive(struct replica *r, struct replica_client *c, uint64_t session)
{
	struct wire_keep_alive_reply reply = {.session = session};

	if (!core_leads(r->core)) {
		client_send_result(c, 0, &(struct fs_result){.err = RFS_ENOTLEADER}, true);
		return;
	}
	/* Do not answer yet: an entry that this new leader has not applied may open the session. */
	if (!core_is_up_to_date(r->core))
		return;
	reply.expired = is_foreign_session(r, c, session) ||
	                !outline_session_has_client(core_outline(r->core), session);
	if (!reply.expired)
		renew_session(r, c, session);
	if (!reply.expired && client_caller(c).id != 0 && !core_is_mid_entry(r->core) &&
	    outline_session_caller(core_outline(r->core), session) == 0)
		changes_add_session_owner(r->changes, session, client_caller(c));
	client_send(c, &(struct wire_message){.type = FRAME_KEEP_ALIVE_REPLY,
	                                      .keep_alive_reply = &reply});
}

static struct wire_seen_answer check_seen(struct replica *r, struct seen_check *s,
                                          const struct wire_status_request *q)
{
	const struct wire_seen_answer a =
	        seen_check_answer(s, r->core, r->lineage, q, reads_passed_round(r->reads));

	if (core_leads(r->core) && a.verdict != WIRE_SEEN_FITS) {
		const uint64_t round = reads_request_round(r->reads);

		s->round = s->round != 0 ? s->round : round;
	}
	return a;
}

static void send_status(struct replica *r, struct replica_client *c,
                        const struct wire_status_request *q)
{
	const struct replica_shell *sh = core_shell(r->core);
	struct wire_status st = {.id = q->id, .seen = check_seen(r, &c->seen, q)};

	replica_get_status(r, &st);
	last_change_get_status(r->last_change, client_has_right(c, FS_RIGHT_ADMIN), &st);
	if (sh->backup_report != NULL)
		sh->backup_report(sh->ctx, &st.backup);
	client_send(c, &(struct wire_message){.type = FRAME_STATUS, .status = &st});
}

/* Answer a request about certificates, even while this node is suspended. Returns false if `m` is
 * another message. */
static bool answer_about_certs(struct replica *r, struct replica_client *c,
                               const struct wire_message *m)
{
	if (m->type == FRAME_ADMIN)
		return roster_requests_answer_admin(r->roster_requests, r->members, c, m->admin);
	if (m->type != FRAME_RENEWAL || r->trust == NULL)
		return false;
	trust_answer_renewal(r->trust, c, m->renewal);
	return true;
}

/* Handle a message that comes with the certificate of a witness. Returns false if the witness only wants
 * to join or to leave. */
static bool answer_witness(struct replica *r, struct replica_client *c,
                           const struct wire_message *m)
{
	if (m->type == FRAME_ADMIN && m->admin->member == c->witness &&
	    (m->admin->kind == WIRE_ADMIN_ADD || m->admin->kind == WIRE_ADMIN_REMOVE ||
	     m->admin->kind == WIRE_ADMIN_EXPECT))
		return false;
	if (core_is_inactive(r->core))
		return true;
	if (m->type == FRAME_STATUS_REQUEST) {
		send_status(r, c, &(struct wire_status_request){.id = m->status_request->id});
	} else if (m->type == FRAME_REQUEST) {
		client_begin_request(c);
		client_refuse(c, m->request->id, -EACCES);
	} else if (m->type == FRAME_ADMIN) {
		client_begin_request(c);
		members_reply(r->members, c, m->admin->id, -EACCES,
		              "permission denied: " CERT_WITNESS_REFUSAL);
	}
	return true;
}

int replica_receive_request(struct replica_client *c, const struct wire_message *m,
                            struct rfs_err *err)
{
	struct replica *r = c->replica;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	if (postpone(r, POSTPONED_REQUEST, c, m, NULL))
		return 0;
	if (c->witness != 0 && answer_witness(r, c, m))
		return 0;
	if (m->type == FRAME_ADMIN && !members_check_nonce(r->members, c, m->admin))
		return 0;
	if (answer_about_certs(r, c, m) || core_is_inactive(r->core))
		return 0;
	switch (m->type) {
	case FRAME_REQUEST: handle_request(r, c, m->request); return 0;
	case FRAME_LEASE: (void)take_lease_report(r, c, m->lease); return 0;
	case FRAME_KEEP_ALIVE: handle_keep_alive(r, c, *m->keep_alive); return 0;
	case FRAME_STATUS_REQUEST: send_status(r, c, m->status_request); return 0;
	case FRAME_ADMIN: replica_handle_admin(r, c, m->admin); return 0;
	case FRAME_MOUNT: replica_take_mount_report(r, c, m->mount); return 0;
	case FRAME_TOP: top_take_sample(r->top, c, m->top); return 0;
	case FRAME_WATCH: /* a client that gets no events asks another node */
		if (replica_refuses_reads(r) && !m->watch->stop)
			return 0;
		if (seen_check_differs(&c->seen) && !m->watch->stop)
			return 0;
		return events_handle(r->events, c, m->watch, reads_was_current(r->reads), err);
	case FRAME_BACKUP:
		backups_handle(r->backups, c, m->backup,
		               receiver_is_busy(r->receiver) || core_is_witness(r->core));
		return 0;
	case FRAME_RAFT:
	case FRAME_SNAPSHOT:
	case FRAME_SNAPSHOT_ACK:
	case FRAME_ROOM:
	case FRAME_ADDRESSES:
	case FRAME_COMPARISON:
		return rfs_err_set(err, RFS_EPROTO, "a client sent a message that only nodes send");
	case FRAME_HELLO:
	case FRAME_HELLO_REPLY:
	case FRAME_REPLY:
	case FRAME_KEEP_ALIVE_REPLY:
	case FRAME_STATUS:
	case FRAME_ADMIN_REPLY:
	case FRAME_REVOKE:
	case FRAME_EVENTS:
	case FRAME_ENROLLMENT:
	case FRAME_SPLIT:
	case FRAME_RENEWAL:
	case FRAME_ROSTER:
	case FRAME_PIECE:
	case FRAME_MARK:
	case FRAME_RECEIPT:
	case FRAME_PROGRESS:
	case FRAME_BACKUP_PART: break;
	}
	return rfs_err_set(err, RFS_EPROTO,
	                   "a client sent a message of type %u, which nodes do not accept",
	                   m->type);
}

void replica_enroll(struct replica *r, const struct replica_enrollment *e, struct buf *out)
{
	rfs_check(r->trust != NULL);
	roster_requests_enroll(r->roster_requests, e, out);
}

/* ---- jobs, and postponed events ---- */

void replica_end_job(struct replica *r, struct replica_job *job)
{
	if (!postpone(r, POSTPONED_JOB, NULL, NULL, job))
		job->done(job);
}

static void handle_postponed(void *replica, const struct postponed_event *e)
{
	struct replica *r = replica;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	switch (e->kind) {
	case POSTPONED_REQUEST: /* no message that is postponed can be an error */
		rfs_check(replica_receive_request(e->client, &e->message, NULL) == 0);
		break;
	case POSTPONED_LOST_CLIENT: replica_lost_client(e->client); break;
	case POSTPONED_SNAPSHOT:
		if (!core_is_inactive(r->core))
			handle_snapshot_message(r, &e->message);
		break;
	case POSTPONED_JOB: e->job->done(e->job); break;
	}
}

void replica_run_postponed(struct replica *r)
{
	postponed_run(r->postponed, handle_postponed, r);
}

/* ---- administration ---- */

int replica_transfer(struct replica *r, raft_id to)
{
	return core_step(r->core, (struct raft_event){.kind = RAFT_EV_TRANSFER, .peer = to});
}

uint64_t replica_reclaim(struct replica *r)
{
	return reclaiming_request(r->reclaiming);
}

uint64_t replica_reclaims_ended(const struct replica *r)
{
	return reclaiming_count_ended(r->reclaiming);
}
