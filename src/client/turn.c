/* The client's event handlers (shell.h). They pass connections and messages to the parts of the client. client_turn()
 * lets each part do its pending work, at most once in each iteration of the event loop. */
#include <errno.h>
#include <stdlib.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "client_priv.h"
#include "nodes/forward.h"
#include "seen.h"

/* ---- connections ---- */

/* Notify each part of the client that the connection to a node is lost, so that it can retry or fail the requests that
 * it has sent there. */
static void handle_lost_link(struct client *c, struct link *l, const struct rfs_err *why)
{
	route_link_lost(&c->route, l);
	leader_link_lost(&c->leader, l);
	surveys_link_lost(&c->surveys, l, why);
	admin_link_lost(&c->admins, l);
	watch_link_lost(&c->watches, l);
	backup_link_lost(&c->backups, l, why);
}

/* Close the connection to a node; the client connects again later. `why` is the error, or has the code 0 if there was
 * none. */
static void restart_link(struct client *c, struct link *l, const struct rfs_err *why)
{
	if (link_close(l, why))
		handle_lost_link(c, l, why);
}

void client_connected(struct client *c, struct client_conn *conn, raft_id node)
{
	struct link *l = link_of_conn(&c->links, conn);

	if (c->core.closing == CLOSE_SHUT)
		return;
	if (l == NULL) {
		scouts_connected(&c->scouts, conn, node);
		return;
	}
	link_connected(l, node);
	route_end_dial(&c->route, l);
	renewal_ask(&c->renewal, l);
	link_ask(l);
}

void client_disconnected(struct client *c, struct client_conn *conn, const struct rfs_err *err)
{
	struct link *l = link_of_conn(&c->links, conn);

	if (c->core.closing == CLOSE_SHUT)
		return;
	if (l == NULL) {
		surveys_disconnected(&c->surveys, conn, err);
		scouts_disconnected(&c->scouts, conn);
	} else if (link_disconnected(l, err)) {
		handle_lost_link(c, l, err);
	} else {
		route_end_dial(&c->route, l);
	}
	client_schedule(&c->core);
}

void client_set_revoked(struct client *c, const char *why)
{
	if (why == c->core.revoked)
		return;
	c->core.revoked = why;
	for (size_t i = 0; i < c->links.n && why == NULL; i++)
		link_dial_soon(c->links.nodes[i]);
	client_schedule(&c->core);
}

static void restart_all_links(struct client *c)
{
	const struct rfs_err none = {0};

	for (size_t i = 0; i < c->links.n; i++)
		if (c->links.nodes[i]->up)
			restart_link(c, c->links.nodes[i], &none);
	if (c->links.forward.up)
		restart_link(c, &c->links.forward, &none);
}

void client_go_back(struct client *c)
{
	restart_all_links(c);
	seen_go_back(c, &(struct wire_fingerprint){0});
}

/* ---- messages ---- */

static void take_status(struct client *c, struct link *l, const struct wire_status *st,
                        struct rfs_err *err)
{
	const bool had_reports = l->lists_mounts;

	if (link_take_status(l, st, err) != 0)
		return;
	if (st->seen.verdict == WIRE_SEEN_LOST && c->core.closing == CLOSE_NOT) {
		restart_all_links(c);
		seen_go_back(c, &st->seen.state);
		return;
	}
	if (st->seen.verdict == WIRE_SEEN_FITS &&
	    c->links.question.seen[WIRE_SEEN_OWN].pos.index != 0)
		link_note_data(l); /* the cluster may have been empty at the first reply */
	session_take_status(&c->session, &st->seen);
	if (c->nearest.link == NULL && c->requests.lists[REQ_OUTBOX] != NULL)
		/* No node is selected for local reads yet, and this node may now qualify. Try again to send the waiting
		 * requests. */
		client_schedule(&c->core);
	leader_take_status(&c->leader, l, st);
	nearest_take_status(&c->nearest, l);
	if (!had_reports)
		presence_report_to(&c->presence, l);
	surveys_take_status(&c->surveys, l, st);
	courier_take_status(&c->courier, l, st);
}

void client_take_split(struct client *c, const char *address, const struct wire_split *m)
{
	if (c->core.closing == CLOSE_NOT)
		courier_take_answer(&c->courier, address, m);
}

static int dispatch(struct client *c, struct link *l, const struct frame *f, struct rfs_err *err)
{
	void *m = wire_get(f, err);

	if (m == NULL)
		return err->code;
	switch (f->type) {
	case FRAME_REPLY:
		seen_note_state(&c->links, &((const struct wire_reply *)m)->state);
		if (((const struct wire_reply *)m)->result.index != 0)
			link_note_data(l);
		route_take_reply(&c->route, l, m);
		break;
	case FRAME_KEEP_ALIVE_REPLY: session_take_keep_alive(&c->session, m); break;
	case FRAME_STATUS: take_status(c, l, m, err); break;
	case FRAME_ADMIN_REPLY: admin_take_reply(&c->admins, l, m); break;
	case FRAME_ROSTER: renewal_take_roster(&c->renewal, m, err); break;
	case FRAME_REVOKE: lease_take_revoke(&c->lease, m); break;
	case FRAME_EVENTS:
		seen_note_state(&c->links, &((const struct wire_events *)m)->state);
		link_note_data(l);
		local_cache_note_events(&c->local_cache, m);
		watch_take_events(&c->watches, l, m);
		break;
	case FRAME_TOP: presence_answer_top(&c->presence, l, m); break;
	case FRAME_BACKUP_PART: backup_take_part(&c->backups, l, m); break;
	default:
		(void)rfs_err_set(err, RFS_EPROTO,
		                  "received a frame of type %u, which is not for clients", f->type);
	}
	free(m);
	return err->code;
}

void client_receive(struct client *c, struct client_conn *conn, const struct frame *f)
{
	struct link *l = link_of_conn(&c->links, conn);
	struct rfs_err err = {0};

	if (l == NULL) {
		surveys_receive(&c->surveys, conn, f);
		return;
	}
	if (!l->up || c->core.closing == CLOSE_SHUT)
		return;
	l->heard_ms = client_now(&c->core);
	if (l == c->leader.target)
		c->leader.heard_ms = l->heard_ms;
	if (dispatch(c, l, f, &err) != 0)
		restart_link(c, l, &err);
}

/* ---- client_turn() ---- */

static struct leader_need need_of_leader(const struct client *c)
{
	return (struct leader_need){.is_waiting =
	                                    c->session.keep_alive_open || c->admins.list != NULL,
	                            .in_doubt = session_in_doubt(&c->session)};
}

static uint64_t next_turn_ms(const struct client *c, bool reports_wait)
{
	uint64_t due = req_due(&c->requests);

	due = min_u64(due, links_due(&c->links));
	due = min_u64(due, scouts_due(&c->scouts));
	due = min_u64(due, nearest_due(&c->nearest));
	due = min_u64(due, chosen_due(&c->chosen));
	due = min_u64(due, leader_due(&c->leader, need_of_leader(c)));
	due = min_u64(due, route_due(&c->route));
	due = min_u64(due, forward_due(&c->leader));
	due = min_u64(due, session_due(&c->session));
	due = min_u64(due, lease_due(&c->lease));
	due = min_u64(due, surveys_due(&c->surveys));
	due = min_u64(due, admin_due(&c->admins));
	due = min_u64(due, watch_due(&c->watches));
	due = min_u64(due, backup_due(&c->backups));
	due = min_u64(due, courier_due(&c->courier));
	if (reports_wait)
		return due;
	due = min_u64(due, presence_due(&c->presence));
	return min_u64(due, renewal_due(&c->renewal));
}

/* End all requests if every node refuses this client and client_opts.fails_refused is set. */
static void end_requests_if_refused(struct client *c)
{
	bool may_fail = c->core.opts.fails_refused && c->core.closing == CLOSE_NOT;
	int code = may_fail ? links_refused(&c->links) : 0;

	if (code == 0)
		return;
	req_end_all(&c->requests, code);
	admin_end_all(&c->admins, code);
}

static void report_revocation(struct client *c)
{
	if (c->has_reported_revoked == (c->core.revoked != NULL))
		return;
	c->has_reported_revoked = !c->has_reported_revoked;
	if (c->core.opts.on_revocation != NULL && c->core.closing == CLOSE_NOT)
		c->core.opts.on_revocation(c->core.opts.ctx);
}

/* If the client's certificate is revoked, close all connections and fail all requests. Otherwise a node that is not yet
 * aware of the revocation would still answer local reads and send events. */
static void stop_work_if_revoked(struct client *c)
{
	if (c->core.revoked == NULL)
		return;
	restart_all_links(c);
	req_end_all(&c->requests, -EACCES);
}

static void maintain_links(struct client *c)
{
	struct rfs_err err = {0};

	for (size_t i = 0; i < c->links.n && c->core.closing == CLOSE_NOT; i++)
		if (link_work(c->links.nodes[i], &err) != 0)
			restart_link(c, c->links.nodes[i], &err);
	err.code = 0;
	if (forward_work(&c->leader, &err))
		restart_link(c, &c->links.forward, &err);
}

static void client_shut(struct client *c)
{
	const struct rfs_err none = {0};

	c->core.closing = CLOSE_SHUT;
	for (size_t i = 0; i < c->links.n; i++)
		(void)link_close(c->links.nodes[i], &none);
	(void)link_close(&c->links.forward, &none);
	c->core.shell.stopped(c->core.shell.ctx);
}

void client_turn(struct client *c)
{
	struct client_core *core = &c->core;
	uint64_t due_ms;
	bool renews, reports_wait;

	RFS_MAGIC_CHECK(c, CLIENT_MAGIC);
	if (core->closing == CLOSE_SHUT)
		return;
	core->scheduled = false;
	silence_note_turn(&c->requests.silence, client_now(core), CLIENT_NEVER);
	links_sample(&c->links);
	report_revocation(c);
	stop_work_if_revoked(c);
	end_requests_if_refused(c);
	route_expire(&c->route);
	req_call_done(&c->requests);
	surveys_work(&c->surveys);
	if (core->closing != CLOSE_NOT)
		admin_end_all(&c->admins, RFS_ESHUTDOWN);
	maintain_links(c);
	scouts_work(&c->scouts);
	session_work(&c->session);
	renews = lease_work(&c->lease);
	if (!lease_has_local_locks(&c->lease))
		session_resume_if_settled(&c->session);
	/* For the leader, receiving a packet costs more than processing the messages in it. So if the leader has many
	 * clients, send the periodic messages (keep-alives, mount reports and roster requests) in the same packet as
	 * the next renewal of the cache lease. */
	reports_wait = !renews && crowd_surrounds(&c->leader) && lease_is_undisturbed(&c->lease);
	if (renews && crowd_surrounds(&c->leader))
		session_keep_alive_early(&c->session);
	nearest_work(&c->nearest);
	chosen_work(&c->chosen);
	leader_work(&c->leader, need_of_leader(c));
	crowd_work(&c->crowd, watch_has_background(&c->watches));
	route_work(&c->route);
	session_leave_early(&c->session);
	admin_work(&c->admins);
	watch_work(&c->watches);
	backup_work(&c->backups);
	courier_work(&c->courier);
	if (!reports_wait) {
		renewal_work(&c->renewal);
		presence_work(&c->presence);
	}
	if (core->closing == CLOSE_ASKED && c->requests.by_id == NULL && !core->scheduled) {
		client_shut(c);
		return;
	}
	due_ms = next_turn_ms(c, reports_wait);
	silence_note_turn(&c->requests.silence, client_now(core), due_ms);
	if (due_ms != CLIENT_NEVER)
		core->shell.wake(core->shell.ctx, due_ms);
}
