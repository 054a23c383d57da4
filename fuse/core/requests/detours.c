/* Handles the requests that cannot go to the cluster now (docs/internals/outages.md). Without a quorum, a read goes to
 * this host's own data, a patient request waits (outage.h), and any other request fails. */
#include "request_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "failures.h"
#include "../locks/locks.h"
#include "outage.h"
#include "../open_files/requester.h"
#include "stale_reads.h"
#include "timeouts.h"
#include "../../../src/model/features.h"

#define DEFAULT_AFTER_MS 250u /* see request_args.has_default */

/* ---- waiting for the end of an outage ---- */

bool detours_is_outage(const struct mount *m)
{
	return m->stale || client_is_resuming(m->client);
}

void detours_await_quorum(struct request *r, const struct fs_op *op)
{
	r->is_stale = false;
	request_enter_queue(r, op, &r->mount->outage_waiters);
	if (!request_has_no_deadline(r))
		checks_schedule(r, 0);
}

/* Each request is resumed only once, because one that must wait again is appended to the queue. */
static void resume_outage_waiters(struct mount *m)
{
	struct request *r;
	unsigned n;

	DL_COUNT2(m->outage_waiters, r, n, wait_next);
	while (n-- > 0 && (r = m->outage_waiters) != NULL && !m->closing && !client_is_resuming(m->client))
		request_send_again(r);
}

void requests_fail_under_lost_locks(struct mount *m)
{
	struct request *r = m->outage_waiters;

	while (r != NULL) {
		if (!r->has_lost_lock) {
			r = r->wait_next;
			continue;
		}
		/* Only the locked file gets ESTALE. After that error, the kernel repeats a call that names a path. */
		failures_note_reason(r, fs_op_name(r->args.op.kind),
		                     "the program has lost a lock while this call waited; no change was made");
		request_fail(r, r->has_token ? -ESTALE : RFS_ENOQUORUM);
		r = m->outage_waiters;
	}
}

/* ---- files that were read without a quorum: see stale_bases.h ---- */

static void base_checked_done(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct stale_base *base = stale_bases_find(&m->stale_bases, view_cluster_ino(&m->view, r->args.op.ino));

	if (base != NULL && res->err == 0 && res->attr.version == base->version)
		stale_bases_remove(&m->stale_bases, base->ino);
	else if (base != NULL)
		base->state = res->err == RFS_ENOQUORUM ? STALE_BASE_UNCHECKED : STALE_BASE_OUTDATED;
	resume_outage_waiters(m);
}

static bool has_sent_change(const struct inode *i)
{
	const struct request *r = i != NULL ? i->changes : NULL;

	while (r != NULL && r->sent == NULL)
		r = r->list_next;
	return r != NULL;
}

/* Returns the kernel's number of the file that the change `r` would alter or replace; 0: none. */
static uint64_t find_target(const struct request *r, const struct fs_op *op)
{
	if (op->kind == FS_OP_RENAME)
		return inode_number_of(&r->mount->inodes, r->args.op.entry.new_parent, op->entry.new_name);
	return (fs_op_row(op->kind)->flags & FS_F_NAMED) != 0 ? r->args.op.ino : 0;
}

static bool overwrites(const struct fs_op *op)
{
	return op->kind == FS_OP_RENAME ||
	       (fs_op_changes_contents(op) && (op->flags & (FS_F_APPEND | FS_F_TRUNC)) != FS_F_APPEND);
}

/* Every change of the file waits for the check, because it would make the version differ. Returns false if `r` can be
 * sent. */
static bool check_base(struct request *r, const struct fs_op *op)
{
	struct mount *m = r->mount;
	struct stale_base *base;
	uint64_t target;

	if (m->stale_bases.by_ino == NULL)
		return false;
	stale_bases_expire(&m->stale_bases, m->stale, mount_now_ms(m));
	target = find_target(r, op);
	base = stale_bases_find(&m->stale_bases, view_cluster_ino(&m->view, target));
	if (base == NULL || (base->state == STALE_BASE_OUTDATED && !overwrites(op)))
		return false;
	if (base->state == STALE_BASE_OUTDATED) {
		failures_note_reason(r, fs_op_name(op->kind),
		                     "the file was read during an outage, and another host has changed it meanwhile; "
		                     "the change was not made; read the file again");
		request_fail(r, -ESTALE);
		return true;
	}
	if (base->state == STALE_BASE_UNCHECKED && has_sent_change(inode_find(&m->inodes, target))) {
		stale_bases_remove(&m->stale_bases, base->ino);
		return false;
	}
	detours_await_quorum(r, op);
	if (base->state == STALE_BASE_UNCHECKED) {
		base->state = STALE_BASE_CHECKING;
		request_start(m, NULL,
		              &(struct request_args){.kind = REQUEST_QUIET,
		                                     .op = {.kind = FS_OP_GETATTR, .ino = target},
		                                     .done = base_checked_done,
		                                     .handles_errors = true,
		                                     .skips_cache = true,
		                                     .awaits_quorum = true});
	}
	return true;
}

/* ---- files that lose their name while a change waits ---- */

/* The nodes must check the name, because a change can also wait on its way to them. */
void detours_add_flags(const struct request *r, struct fs_op *op)
{
	if (r->needs_name && client_protocol_version(r->mount->client) >= FEATURE_NAMED_CHANGES)
		op->flags |= FS_F_NAMED;
}

/* Without an outage, a program may write to a removed file, as on a local disk. Returns true if `r` has ended. */
static bool take_nameless_refusal(struct request *r)
{
	struct inode *i = r->inode;

	r->needs_name = false;
	if (!outage_has_delayed(r) || (i != NULL && i->kept)) {
		if (i != NULL)
			i->has_no_name = true;
		return false;
	}
	if (i != NULL)
		i->has_lost_name_in_outage = true;
	failures_note_reason(r, fs_op_name(r->args.op.kind),
	                     "another host has removed or replaced the file while this call waited; the change was not "
	                     "made; open the file again");
	request_fail(r, -ESTALE);
	return true;
}

/* ---- read=available ---- */

/* Requests without a deadline wait for a quorum in every read mode, unless an optimistic lock can
 * answer them. */
static bool waits_for_quorum(const struct request *r)
{
	return request_has_no_deadline(r) && ((r->args.op.flags & FS_F_LOCK_SHARED) == 0 ||
	                                      locks_owner_has_exclusive(r->inode, &r->args.op));
}

/* AVAILABLE_REFUSE does not apply to a patient request that has time left. */
static enum available_route route_of(const struct request *r)
{
	if (!mount_reads_available(r->mount) || waits_for_quorum(r))
		return AVAILABLE_CLUSTER;
	if (r->mount->stale && (r->args.awaits_quorum || request_is_barrier(r) ||
	                        (r->args.op.kind == FS_OP_LOCK_TEST && r->args.kind != REQUEST_OPTIMISTIC)))
		return AVAILABLE_REFUSE;
	return r->mount->shell->available.route(r->mount, &r->args.op);
}

bool detours_refuse(struct request *r)
{
	return route_of(r) == AVAILABLE_REFUSE && outage_request_left_ms(r) == 0;
}

static void end_stale_read(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct fs_result answer = *res;

	rfs_check(r->is_stale && r->sent == NULL);
	m->shell->available.note_stale_answer(m);
	if (m->first_stale_index == 0)
		m->first_stale_index = res->index;
	if ((res->err == RFS_ENOQUORUM && outage_is_refusal(m)) || stale_reads_answer(r, &answer)) {
		request_end(r, &answer);
		return;
	}
	r->args.awaits_quorum = true;
	r->is_stale = false;
	request_send_again(r);
}

static void read_source(struct request *r, const struct fs_op *op)
{
	struct mount *m = r->mount;
	const uint64_t now = mount_now_ms(m);
	struct fs_result res;

	request_keep_op(r, op);
	r->sent = m->shell->available.read(m, op, r->deadline_ms > now ? r->deadline_ms - now : 1, &res,
	                                   request_on_result, r);
	if (r->sent == NULL)
		end_stale_read(r, &res);
}

/* Finding the user can need a read of /proc, so that waits until the mount is stale. */
static void shorten_for_default(struct request *r)
{
	const uint64_t now = mount_now_ms(r->mount);

	if (r->args.default_needs_owner && !mount_is_run_by(r->mount, requester_uid(r)))
		r->args.has_default = false;
	if (r->args.has_default && r->deadline_ms > now + DEFAULT_AFTER_MS)
		r->deadline_ms = now + DEFAULT_AFTER_MS;
}

/* A change must not be sent before the mount knows which locks have survived. */
bool detours_divert(struct request *r, const struct fs_op *op)
{
	const enum available_route route = route_of(r);
	struct mount *m = r->mount;

	if (m->stale)
		shorten_for_default(r);
	r->is_stale = route == AVAILABLE_SOURCE;
	switch (route) {
	case AVAILABLE_CLUSTER:
		if (!r->is_change || !client_is_resuming(m->client))
			return r->is_change && check_base(r, op);
		detours_await_quorum(r, op);
		break;
	case AVAILABLE_REFUSE:
		if (outage_request_left_ms(r) > 0)
			detours_await_quorum(r, op);
		else
			request_fail(r, RFS_ENOQUORUM);
		break;
	case AVAILABLE_WAIT:
		request_enter_queue(r, op, &m->root_waiters);
		checks_schedule(r, 0);
		break;
	case AVAILABLE_SOURCE: read_source(r, op); break;
	}
	return true;
}

/* ---- results ---- */

/* What request.c and detours_add_flags() have added depends on the time of sending. */
static void keep_sent_op(struct request *r, const struct fs_op *sent)
{
	struct fs_op op = *sent;

	if (!fs_op_has(op.kind, FS_SETS_LOCK)) {
		op.flags &= ~(uint32_t)(FS_F_FENCED | FS_F_LOCK_BYTES | FS_F_NAMED);
		op.lock_owner = op.lock_token = op.lock_session = 0;
	}
	request_keep_op(r, &op);
}

/* Whether the change was certainly not made, and can be sent again. That fails it if its time is over. */
static bool is_repeatable(struct request *r, const struct fs_result *res)
{
	return res->err == RFS_ENOQUORUM || (res->err == RFS_ESESSION && locks_can_retry(r));
}

static bool take_change_result(struct request *r, const struct fs_op *sent, const struct fs_result *res)
{
	const bool is_nameless = res->err == RFS_EPRECONDITION && (sent->flags & FS_F_NAMED) != 0;

	if (res->index != 0 && mount_reads_available(r->mount)) /* a read's reply does not prove a quorum */
		r->mount->shell->available.note_answer(r->mount);
	if (is_nameless && take_nameless_refusal(r))
		return true;
	if (!is_nameless && !is_repeatable(r, res))
		return false;
	keep_sent_op(r, sent);
	request_send_again(r);
	return true;
}

bool detours_take_result(struct request *r, const struct fs_op *sent, const struct fs_result *res)
{
	if (r->is_change)
		return take_change_result(r, sent, res);
	if (!mount_reads_available(r->mount))
		return false;
	if (r->is_stale && (res->err != RFS_ENOQUORUM || (r->mount->stale && timeouts_is_overdue(r)))) {
		end_stale_read(r, res);
		return true;
	}
	if (res->err != RFS_ENOQUORUM)
		return false;
	/* requests_reroute() may have ended the read early, so send the read again. If its deadline has
	 * passed, that fails the read instead. */
	request_resume(r);
	return true;
}

/* ---- the beginning and the end of an outage ---- */

void requests_reroute(struct mount *m)
{
	struct request *r;
	unsigned n;

	stale_bases_expire(&m->stale_bases, m->stale, mount_now_ms(m));
	DL_FOREACH (m->requests, r) {
		const enum available_route route = route_of(r);
		const enum available_route was = r->is_stale ? AVAILABLE_SOURCE : AVAILABLE_CLUSTER;

		if (r->sent != NULL && route != was && (route != AVAILABLE_REFUSE || detours_refuse(r)))
			client_expire(r->sent);
		else if (r->waits_in != NULL && route == AVAILABLE_REFUSE)
			checks_schedule(r, 0);
	}
	/* Resume each request only once: one that must wait again is appended to the queue. */
	DL_COUNT2(m->root_waiters, r, n, wait_next);
	while (n-- > 0 && (r = m->root_waiters) != NULL) {
		view_op(&m->view, r->waiting_op);
		request_resume(r);
	}
	resume_outage_waiters(m);
	/* Reads that waited for the removal of an owned file can continue once the mount is stale. */
	requests_resume_waiters(m);
	if (!detours_is_outage(m) && !m->closing) /* optimistic locks can become real ones */
		mount_set_timer(m, MOUNT_TIMER_LOCKS, 0);
}
