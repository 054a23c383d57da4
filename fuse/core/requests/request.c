/* Sends the requests of file operations to the cluster, and gives the kernel one reply to each,
 * even after a timeout or a signal. */
#include "request.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../open_files/bulk_commands.h"
#include "../open_files/commands.h"
#include "failures.h"
#include "../open_files/handle.h"
#include "../locks/locks.h"
#include "../state/lost_inodes.h"
#include "../locks/optimistic_locks.h"
#include "../open_files/owned.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../open_files/requester.h"
#include "timeouts.h"
#include "../locks/truncation.h"
#include "../open_files/writing.h"
#include "../../../src/base/mem.h"
#include "../../../src/client/handover.h"

#define CHECK_TICK_MS          10u
#define CHECK_SIGNALS_EVERY_MS 50u /* FUSE reports only the first signal; /proc shows the others */
#define ROOT_FROM_MEMORY_MS    25u
#define DEFAULT_AFTER_MS       250u  /* see request_args.has_default */
#define NO_SIGNALS_MS          3000u /* must be longer than an election */
#define NO_DEADLINE_MS         (1ull << 40)

fuse_req_t request_take(struct request *r)
{
	fuse_req_t req = r->req;

	rfs_check((req == NULL) == r->own); /* a request of the kernel is taken only once */
	r->mount->messages.taken_req = req;
	r->mount->messages.taken_unique = r->unique;
	r->req = NULL;
	return req;
}

void request_reply_code(struct request *r, int errnum)
{
	rfs_check(errnum >= 0);
	if (!r->own)
		(void)fuse_reply_err(request_take(r), errnum);
}

/* Returns the errno for `code`. If an inode does not exist, it is ESTALE, and the kernel looks the
 * path up again. If a name or a directory does not exist, it is ENOENT. */
static int errno_of(const struct request *r, int code)
{
	bool is_change = r->is_change || request_is_barrier(r);

	return r->parent != 0 || kernel_inodes_has_dir(&r->mount->kernel_inodes, r->args.op.ino)
	               ? reply_errno(code, is_change)
	               : reply_errno_ino(code, is_change);
}

static bool waits_for_lock(const struct request *r)
{
	return r->args.op.kind == FS_OP_LOCK && (r->args.op.flags & FS_F_LOCK_WAIT) != 0;
}

static bool has_no_deadline(const struct request *r)
{
	return waits_for_lock(r) || locks_is_own_unlock(r) || owned_is_removal(r);
}

/* Whether the kernel reports no signals to the caller of this request, so that raftfs must read
 * them in /proc. */
static bool has_no_signals(const struct request *r)
{
	return !r->own && (r->args.kind == REQUEST_CLOSE || r->args.kind == REQUEST_WRITE_BACK);
}

/* ---- waiting for other requests ---- */

static void send_or_wait(struct request *r, struct fs_op *op);
static void request_fail(struct request *r, int code);

/* `op` borrows from the kernel's message, so sending it later needs a copy. */
static void keep_op(struct request *r, const struct fs_op *op)
{
	if (r->waiting_op == NULL)
		r->waiting_op = fs_op_dup(op);
}

static void enter_queue(struct request *r, const struct fs_op *op, struct request **queue)
{
	rfs_check(r->waits_in == NULL);
	rfs_check(r->sent == NULL);
	keep_op(r, op);
	DL_APPEND2(*queue, r, wait_prev, wait_next);
	r->waits_in = queue;
}

static void leave_queue(struct request *r)
{
	if (r->waits_in != NULL)
		DL_DELETE2(*r->waits_in, r, wait_prev, wait_next);
	r->waits_in = NULL;
}

static void resume_request(struct request *r)
{
	rfs_check(r->waiting_op != NULL);
	leave_queue(r);
	send_or_wait(r, r->waiting_op);
}

/* A truncation of inode `i` has ended with `code`. Continue the requests that waited for it, until
 * one of them truncates the inode again. `was_alone`: the mount sent the truncation only because of
 * these requests, and if it failed, they fail with the same code. But a lost lock concerns only the
 * requests of the open file `f`, or only the change `lender` if the truncation has used its lock. An
 * UNLOCK of the mount itself must be sent in any case. So must every UNLOCK after a refusal. */
static void resume_after_truncation(struct inode *i, const struct file *f, uint64_t lender,
                                    int code, bool was_alone)
{
	struct request *r;

	rfs_check(i->n_users > 0);
	while (i->truncation == NULL && (r = i->truncation_waiters) != NULL && !r->mount->closing) {
		r->has_failed_with_truncation =
		        was_alone && code != 0 && !locks_is_own_unlock(r) &&
		        (code != -ESTALE ||
		         (lender != 0 ? !r->own && r->unique == lender : r->args.file == f)) &&
		        (code != -EACCES || r->args.op.kind != FS_OP_UNLOCK);
		if (r->has_failed_with_truncation)
			request_fail(r, code);
		else
			resume_request(r);
	}
}

static void resume_waiters(struct inode *i)
{
	struct request *r;
	unsigned n;

	rfs_check(i->n_users > 0);
	/* Resume each request only once: one that must wait again is appended to the queue. */
	DL_COUNT2(i->waiters, r, n, wait_next);
	while (n-- > 0 && (r = i->waiters) != NULL && !r->mount->closing)
		resume_request(r);
}

/* ---- the end of a request ---- */

static void request_end(struct request *r, const struct fs_result *res);

/* End each fsync(2) that has no earlier change to wait for. The caller must have increased
 * i->n_users, because the inode could be freed otherwise. */
static void end_fsyncs(struct inode *i)
{
	const struct fs_result ok = {0};

	rfs_check(i->n_users > 0);
	while (i->changes != NULL && i->changes->args.kind == REQUEST_FSYNC &&
	       i->changes->waits_in == NULL)
		request_end(i->changes, &ok);
}

static void leave_lists(struct request *r)
{
	DL_DELETE(r->mount->requests, r);
	leave_queue(r);
	if (r->inode == NULL)
		return;
	if (r->listed_in != NULL)
		DL_DELETE2(*r->listed_in, r, list_prev, list_next);
	if (r->truncates)
		r->inode->truncation = NULL;
}

static void request_end(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct inode *i = r->inode;
	struct file *f = r->args.file;
	bool truncates = r->truncates, was_alone = r->args.kind == REQUEST_TRUNCATION;
	const uint64_t lender = r->token_lender;
	struct fs_result shown = *res;
	int code;

	if (res->err == -ESTALE && r->args.kind != REQUEST_QUIET && !r->is_stale)
		kernel_inodes_answer_removed(&m->kernel_inodes, &r->args.op,
		                             (int64_t)m->shell->date_ns(m), &shown);
	if (!optimistic_show_version(r, &shown)) {
		shown = (struct fs_result){.err = -ESTALE};
		failures_note_reason(r, fs_op_name(r->args.op.kind),
		                     "the file has changed under an optimistic shared lock, which "
		                     "keeps no writer away; unlock it and lock it again");
	}
	code = shown.err;
	if (code == 0 && fs_op_has(r->args.op.kind, FS_RETURNS_ATTR) && !shown.has_attr)
		code = shown.err = RFS_EPROTO;

	RFS_MAGIC_CHECK(r, REQUEST_MAGIC);
	leave_lists(r);
	failures_note_end(r, &shown);
	timeouts_note_end(r, code);
	commands_note_end(r);
	if (i != NULL && code == -ESTALE)
		locks_note_refused_token(r);
	if (i != NULL)
		truncation_note_end(r, &shown);
	if (f != NULL &&
	    (fs_op_changes_contents(&r->args.op) || (code == -EACCES && !r->is_change)))
		reading_end(m, &f->reading);
	if (shown.has_attr)
		view_attr(&m->view, &shown.attr);
	if (shown.has_attr && r->args.op.at != 0)
		past_convert_attr(r->args.past_base, &shown.attr);
	else if (shown.has_attr)
		lost_inodes_convert_attr(r, &shown.attr);
	if (r->args.done != NULL && (code == 0 || r->args.handles_errors))
		r->args.done(r, &shown);
	else
		request_reply_code(r, errno_of(r, code));
	rfs_check(r->req == NULL); /* exactly one reply */
	writing_note_end(r, res);
	bulk_commands_note_end(r, res);
	r->magic = 0;
	free(r->waiting_op);
	free(r);
	if (i != NULL) {
		if (truncates)
			resume_after_truncation(i, f, lender, code, was_alone);
		end_fsyncs(i);
		resume_waiters(i);
		rfs_check(i->n_users > 0);
		i->n_users--;
		inode_free_if_unused(&m->inodes, i);
	}
	if (mount_is_stopping(m))
		m->on_request_ended(m);
}

/* End a request with the error `code`, and ignore a later reply of the cluster. */
static void request_fail(struct request *r, int code)
{
	const struct fs_result res = {.err = code};

	if (r->sent != NULL && r->args.op.kind == FS_OP_LOCK)
		client_abandon_lock(r->sent);
	else if (r->sent != NULL)
		client_cancel(r->sent);
	request_end(r, &res);
}

void requests_abandon(struct mount *m)
{
	while (m->requests != NULL)
		request_fail(m->requests, RFS_ESHUTDOWN);
}

/* ---- checks of requests that take long: signals, an unreachable cluster ---- */

static void start_check_timer(struct mount *m)
{
	if (!m->timer_is_set[MOUNT_TIMER_REQUESTS])
		mount_set_timer(m, MOUNT_TIMER_REQUESTS, CHECK_TICK_MS);
}

/* Call check_request() in `ms`. */
static void schedule_check(struct request *r, uint64_t ms)
{
	start_check_timer(r->mount);
	r->check_at_ms = mount_now_ms(r->mount) + ms;
}

static enum caller_signals read_signals(const struct mount *m, pid_t tid)
{
	return m->shell->processes->signals(m, tid);
}

/* Answer a request about the root directory from memory, if no leader is connected. */
static bool answer_from_memory(struct request *r)
{
	struct mount *m = r->mount;
	bool is_acl = r->args.op.kind == FS_OP_GETXATTR;
	const struct fs_result attr = {.has_attr = true, .attr = m->root},
	                       acl = {.err = m->root_acl_len == 0 ? -ENODATA : 0,
	                              .data = m->root_acl,
	                              .data_len = m->root_acl_len};
	struct client_info info;

	client_get_info(m->client, &info);
	if (info.connected || r->is_stale || !(is_acl ? m->root_acl_known : m->root_known))
		return false;
	if (r->sent != NULL)
		client_cancel(r->sent);
	request_end(r, is_acl ? &acl : &attr);
	return true;
}

/* End a request if its caller has received a signal that requires this. Any signal ends the wait
 * for a lock, because programs limit this wait with alarm(2). */
static bool end_if_interrupted(struct request *r)
{
	bool sent = r->is_change && r->sent != NULL;

	if (waits_for_lock(r) || (r->args.lock.flags & FS_F_LOCK_WAIT) != 0) {
		request_fail(r, -EINTR);
		return true;
	}
	switch (read_signals(r->mount, r->caller)) {
	case CALLER_CONTINUES: return false;
	case CALLER_UNKNOWN: /* the signal may be harmless, so wait for the result */
		if (sent)
			return false;
		/* fall through */
	case CALLER_STOPS: request_fail(r, sent ? RFS_EUNKNOWN : -EINTR); return true;
	case CALLER_KILLED: request_fail(r, -EINTR); return true;
	}
	return false;
}

static bool is_stopping(const struct mount *m, pid_t tid)
{
	enum caller_signals signals = read_signals(m, tid);

	return signals == CALLER_STOPS || signals == CALLER_KILLED;
}

/* Whether a signal asks the process that waits for `r` to end. When the kernel writes back pages,
 * it does not say which process waits. So check every process that opened the file. */
static bool is_caller_stopping(const struct request *r)
{
	const struct mount *m = r->mount;
	const struct file *f;

	if (r->caller > 0 || r->inode == NULL)
		return is_stopping(m, r->caller) || m->shell->processes->is_exiting(m, r->caller);
	DL_FOREACH (r->inode->files, f) {
		if (is_stopping(m, f->pid))
			return true;
	}
	return false;
}

/* End a slow request if a signal or a timeout requires it, or if the mount can answer it without a
 * leader. Returns true if it has ended. */
static bool check_request(struct request *r, uint64_t now)
{
	if (r->check_at_ms == 0 || now < r->check_at_ms)
		return false;
	if (r->args.pause_ms != 0) {
		rfs_check(r->sent == NULL);
		request_end(r, &(struct fs_result){0});
		return true;
	}
	timeouts_skip_standstill(r);
	if (r->waits_in != NULL && timeouts_is_overdue(r)) {
		request_fail(r, RFS_ENOQUORUM);
		return true;
	}
	if (r->interrupted && end_if_interrupted(r))
		return true;
	if (!r->interrupted && has_no_signals(r) && is_caller_stopping(r)) {
		request_fail(r, RFS_EUNKNOWN);
		return true;
	}
	if (!r->interrupted && r->args.kind == REQUEST_ROOT && answer_from_memory(r))
		return true;
	r->check_at_ms = now + (r->interrupted || has_no_signals(r) ? CHECK_SIGNALS_EVERY_MS
	                                                            : ROOT_FROM_MEMORY_MS);
	return false;
}

void requests_check(struct mount *m)
{
	uint64_t now = mount_now_ms(m);
	bool ended, needed;
	struct request *r;

	do { /* Ending a request can end other requests, so restart the scan each time. */
		ended = needed = false;
		DL_FOREACH (m->requests, r) {
			ended = check_request(r, now);
			if (ended)
				break;
			needed = needed || r->check_at_ms != 0;
		}
	} while (ended);
	if (needed)
		start_check_timer(m);
}

/* Must not reply: libfuse holds the request's mutex. */
static void on_interrupt(fuse_req_t req, void *data)
{
	struct request *r = data;

	(void)req;
	RFS_MAGIC_CHECK(r, REQUEST_MAGIC);
	if (r->interrupted)
		return;
	r->interrupted = true;
	if (waits_for_lock(r) && r->sent != NULL)
		client_interrupt_lock(r->sent);
	schedule_check(r, read_signals(r->mount, r->caller) == CALLER_KILLED
	                          ? 0
	                          : REQUEST_INTERRUPT_GRACE_MS);
}

/* ---- read=available ---- */

static void on_result(void *ctx, const struct fs_result *res);

/* Requests without a deadline wait for a quorum in every read mode, unless an optimistic lock can
 * answer them. */
static bool waits_for_quorum(const struct request *r)
{
	return has_no_deadline(r) && ((r->args.op.flags & FS_F_LOCK_SHARED) == 0 ||
	                              locks_owner_has_exclusive(r->inode, &r->args.op));
}

static enum available_route route_of(const struct request *r)
{
	if (!mount_reads_available(r->mount) || waits_for_quorum(r))
		return AVAILABLE_CLUSTER;
	if (r->mount->stale && r->args.op.kind == FS_OP_LOCK_TEST &&
	    r->args.kind != REQUEST_OPTIMISTIC)
		return AVAILABLE_REFUSE;
	return r->mount->shell->available.route(r->mount, &r->args.op);
}

/* A program that holds a lock relies on current data, and may write it back when the quorum has
 * returned. So a locked file is not read from a state before this mount's latest lock or change.
 * The holder of an optimistic lock can write nothing back. */
static void end_stale_read(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;

	rfs_check(r->is_stale && r->sent == NULL);
	m->shell->available.note_stale_answer(m);
	if (m->first_stale_index == 0)
		m->first_stale_index = res->index;
	if (r->inode != NULL && locks_has_any(r->inode) && res->index < m->changed_index &&
	    r->args.kind != REQUEST_OPTIMISTIC && !optimistic_is_holder(r))
		request_fail(r, RFS_ENOQUORUM);
	else
		request_end(r, res);
}

/* Handle a request that cannot go to the cluster now. Returns false for all other requests. */
static bool divert_request(struct request *r, const struct fs_op *op, uint64_t now)
{
	enum available_route route = route_of(r);
	struct mount *m = r->mount;
	struct fs_result res;

	/* Finding the user can need a read of /proc, so that waits until the mount is stale. */
	if (m->stale && r->args.default_needs_owner && !mount_is_run_by(m, requester_uid(r)))
		r->args.has_default = false;
	if (m->stale && r->args.has_default && r->deadline_ms > now + DEFAULT_AFTER_MS)
		r->deadline_ms = now + DEFAULT_AFTER_MS;
	r->is_stale = route == AVAILABLE_SOURCE;
	switch (route) {
	case AVAILABLE_CLUSTER: return false;
	case AVAILABLE_REFUSE: request_fail(r, RFS_ENOQUORUM); break;
	case AVAILABLE_WAIT:
		enter_queue(r, op, &m->root_waiters);
		schedule_check(r, 0);
		break;
	case AVAILABLE_SOURCE:
		keep_op(r, op);
		r->sent = m->shell->available.read(m, op, r->deadline_ms - now, &res, on_result, r);
		if (r->sent == NULL)
			end_stale_read(r, &res);
		break;
	}
	return true;
}

/* Handle a result for read=available. Returns false if the caller must still end the request. */
static bool handle_available_result(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;

	if (res->err == RFS_ENOQUORUM && !r->is_change) {
		/* requests_reroute() may have ended the read early, so send the read again. If
		 * its deadline has passed, resume_request() fails the read instead. */
		resume_request(r);
		return true;
	}
	if (r->is_stale) {
		end_stale_read(r, res);
		return true;
	}
	if (res->index != 0 && r->is_change) /* a read's reply does not prove a quorum */
		m->shell->available.note_answer(m);
	if (r->is_change && res->index > m->changed_index)
		m->changed_index = res->index;
	return false;
}

void requests_resume_waiters(struct mount *m)
{
	struct inode *i, *next;

	HASH_ITER (hh, m->inodes.by_ino, i, next) {
		i->n_users++;
		resume_waiters(i);
		i->n_users--;
		inode_free_if_unused(&m->inodes, i);
	}
}

void requests_reroute(struct mount *m)
{
	struct request *r;
	unsigned n;

	DL_FOREACH (m->requests, r) {
		enum available_route was = r->is_stale ? AVAILABLE_SOURCE : AVAILABLE_CLUSTER;

		if (r->sent != NULL && route_of(r) != was) {
			client_expire(r->sent);
		} else if (r->waits_in != NULL && route_of(r) == AVAILABLE_REFUSE) {
			r->deadline_ms = 0;
			schedule_check(r, 0);
		}
	}
	/* Resume each request only once: one that must wait again is appended to the queue. */
	DL_COUNT2(m->root_waiters, r, n, wait_next);
	while (n-- > 0 && (r = m->root_waiters) != NULL) {
		view_op(&m->view, r->waiting_op);
		resume_request(r);
	}
	/* Reads that waited for the removal of an owned file can continue once the mount is stale. */
	requests_resume_waiters(m);
}

/* ---- sending ---- */

static void send_request(struct request *r, const struct fs_op *op)
{
	uint64_t now = mount_now_ms(r->mount);
	struct fs_op with_token = *op;
	struct change_source source;
	struct fs_result cached;
	int rc = timeouts_is_overdue(r) ? RFS_ENOQUORUM : locks_add_token(r, &with_token);

	rfs_check(r->sent == NULL && r->waits_in == NULL);
	rfs_check(op->kind != FS_OP_NONE);
	if (r->is_lost || lost_inodes_has_op(r->mount, &r->args.op))
		rc = -ESTALE;
	if (rc != 0) {
		request_fail(r, rc);
		return;
	}
	if (mount_reads_available(r->mount) && divert_request(r, op, now))
		return;
	if (r->is_change && r->args.ino != 0 && optimistic_is_holder(r)) {
		request_fail(r, -ESTALE);
		return;
	}
	r->is_cached = !r->args.skips_cache && client_answer_cached(r->mount->client, op, &cached);
	if (r->is_cached) {
		if (op->kind == FS_OP_LOCK && r->uid != REQUESTER_UNKNOWN &&
		    commands_get_source(r, &source))
			client_set_lock_origin(r->mount->client, op->ino, r->uid, &source);
		request_end(r, &cached);
		return;
	}
	if (mount_reads_available(r->mount) && !r->is_change)
		keep_op(r, op); /* for requests_reroute() */
	r->mount->n_sent[op->kind % FS_OP_KINDS_END]++;
	r->sent = client_submit(r->mount->client, &with_token, r->deadline_ms - now, on_result, r);
	client_allow_caching(r->sent);
	if (r->args.is_bulk && (with_token.flags & FS_F_FENCED) == 0)
		client_allow_passing(r->sent);
	if (r->args.needs_leader)
		client_ask_leader(r->sent);
	if (r->is_change && r->uid != REQUESTER_UNKNOWN)
		client_set_uid(r->sent, r->uid);
	if (commands_get_source(r, &source))
		client_set_source(r->sent, &source);
	if (r->args.kind == REQUEST_ROOT)
		schedule_check(r, ROOT_FROM_MEMORY_MS);
	else if (mount_reads_available(r->mount) && !r->is_change && r->check_at_ms == 0)
		schedule_check(r, TIMEOUTS_STANDSTILL_MS);
}

static void on_result(void *ctx, const struct fs_result *res)
{
	struct request *r = ctx;
	struct fs_op again;

	RFS_MAGIC_CHECK(r, REQUEST_MAGIC);
	rfs_check(r->sent != NULL && r->waits_in == NULL);
	r->sent = NULL;
	if (mount_reads_available(r->mount) && handle_available_result(r, res))
		return;
	if (res->err != RFS_ESESSION || !locks_can_retry(r)) {
		request_end(r, res);
		return;
	}
	again = r->args.op;
	view_op(&r->mount->view, &again);
	send_request(r, &again);
}

/* Send the pending truncation of `f` alone. */
static void start_truncation(struct mount *m, struct file *f)
{
	const struct request_args a = {
	        .kind = REQUEST_TRUNCATION,
	        .op = truncation_op(m, f),
	        .file = f,
	        .ino = f->inode->ino,
	};

	rfs_check(f->inode->truncation == NULL); /* an inode has one truncation under way at a time */
	request_start(m, NULL, &a);
}

/* Let request `r` wait for other requests. If its deadline passes, requests_check() ends it. */
static void wait_for_others(struct request *r, const struct fs_op *op)
{
	uint64_t now = mount_now_ms(r->mount);

	rfs_check(r->inode != NULL);
	enter_queue(r, op, &r->inode->waiters);
	if (!has_no_deadline(r) && r->check_at_ms == 0)
		schedule_check(r, r->deadline_ms > now ? r->deadline_ms - now : 0);
}

static bool waits_for_probe(const struct request *r)
{
	return r->args.kind == REQUEST_PAGES && r->mount->pages.all_revoked_ms != 0;
}

/* Send `op`, or let `r` wait for other requests first. End `r` if there is nothing to send. */
static void send_or_wait(struct request *r, struct fs_op *op)
{
	const struct fs_result ok = {0};
	struct file *truncate_first;

	if ((locks_must_wait(r) || owned_must_wait(r) || waits_for_probe(r)) &&
	    route_of(r) != AVAILABLE_REFUSE) {
		wait_for_others(r, op);
	} else if (r->inode != NULL && truncation_must_wait(r, op, &truncate_first)) {
		enter_queue(r, op, &r->inode->truncation_waiters);
		if (truncate_first != NULL)
			start_truncation(r->mount, truncate_first);
	} else if (op->kind != FS_OP_NONE) {
		send_request(r, op);
	} else if (r->args.kind != REQUEST_FSYNC || r->inode == NULL || r->inode->changes == r) {
		request_end(r, &ok);
	} /* end_fsyncs() ends an fsync(2) that must wait for earlier changes */
}

/* ---- the start of a request ---- */

/* The kernel names no user when it writes back pages. */
static uid_t find_user(fuse_req_t req, const struct request_args *a)
{
	if (req != NULL && a->kind != REQUEST_WRITE_BACK)
		return fs_op_is_write(a->op.kind) ? requester_of(req).uid : fuse_req_ctx(req)->uid;
	return a->file != NULL ? a->file->uid : a->uid;
}

static struct request *request_new(struct mount *m, fuse_req_t req, const struct request_args *a)
{
	struct fs_place places[FS_OP_PLACES_MAX] = {0};
	struct request *r = mem_zalloc(sizeof(*r));
	uint64_t timeout_ms = a->timeout_ms != 0 ? a->timeout_ms : m->options->timeout_ms;

	RFS_MAGIC_SET(r, REQUEST_MAGIC);
	r->mount = m;
	r->req = req;
	r->unique = req == m->messages.taken_req ? m->messages.taken_unique : m->messages.current;
	r->own = req == NULL;
	r->caller = req != NULL ? fuse_req_ctx(req)->pid : 0;
	r->uid = find_user(req, a);
	r->args = *a;
	(void)fs_op_places(&a->op, places);
	if (a->name.len > 0)
		places[0].name = a->name;
	r->parent = places[0].dir;
	r->is_change = fs_op_is_write(a->op.kind);
	r->deadline_ms = mount_now_ms(m) + (has_no_deadline(r) ? NO_DEADLINE_MS : timeout_ms);
	if (places[0].name.len > 0 && places[0].name.len <= FS_NAME_BYTES_MAX)
		memcpy(r->name, places[0].name.p, places[0].name.len);
	if (!has_no_deadline(r))
		timeouts_shorten_deadline(r);
	DL_APPEND(m->requests, r);
	return r;
}

/* Returns the list in `r->inode` to which `r` must be added; NULL: none. */
static struct request **find_list(const struct request *r)
{
	if (r->inode == NULL)
		return NULL;
	if (fs_op_has(r->args.op.kind, FS_SETS_LOCK))
		return &r->inode->lock_requests;
	return r->args.ino != 0 && (r->is_change || r->args.kind == REQUEST_FSYNC)
	               ? &r->inode->changes
	               : NULL;
}

/* The previous process of the mount had started `r`. If it had sent the change, wait for the result
 * of that change, and return true. */
static bool continue_saved_request(struct request *r, const struct saved_request *s)
{
	rfs_check(r->sent == NULL && !r->truncates);
	if (s->op_kind != r->args.op.kind)
		return false;
	r->deadline_ms = mount_now_ms(r->mount) + s->left_ms;
	if (s->change != 0)
		r->sent = client_adopt_change(r->mount->client, s->change, on_result, r);
	if (r->sent == NULL)
		return false;
	r->truncates = s->r.truncates && r->inode != NULL;
	r->needs_truncation = s->r.needs_truncation;
	r->has_token = s->r.has_token;
	r->token_of_bytes = s->r.token_of_bytes;
	r->token_owner = s->r.token_owner;
	r->token_lender = s->r.token_lender;
	r->unlocked_at = s->r.unlocked_at;
	if (r->truncates)
		r->inode->truncation = r;
	return true;
}

static void find_command(struct request *r, const struct saved_request *s)
{
	if (s != NULL && s->op_kind == r->args.op.kind && s->r.command.owner != 0) {
		r->command = s->r.command;
		r->extends_command = s->r.extends_command;
	} else {
		commands_note_start(r);
	}
}

void request_start(struct mount *m, fuse_req_t req, const struct request_args *a)
{
	const struct saved_request *saved = m->resumed;
	uint64_t past_base = a->past_base;
	struct fs_op op = a->op;
	struct request *r;
	int refusal;

	rfs_check(a->file == NULL || a->file->magic == FILE_MAGIC);
	rfs_check(a->done != NULL || !a->handles_errors);
	rfs_check(a->op.kind == FS_OP_NONE || (a->kind != REQUEST_FSYNC && a->pause_ms == 0));
	rfs_check(req == NULL || a->kind != REQUEST_TRUNCATION);
	m->resumed = NULL;
	if (req != NULL && m->closing) {
		if (a->file != NULL && fs_op_changes_contents(&op))
			truncation_fail(a->file);
		(void)fuse_reply_err(req, ENOTCONN);
		return;
	}
	refusal = past_has_op(m, &op) ? past_convert_op(m, req, &op, &past_base) : 0;
	if (refusal != 0 && req != NULL) {
		(void)fuse_reply_err(req, reply_errno(refusal, false));
		return;
	}
	view_op(&m->view, &op);
	r = request_new(m, req, a);
	r->args.op.at = op.at;
	r->args.past_base = past_base;
	if (a->file != NULL)
		r->inode = a->file->inode;
	else if (a->ino != 0 || fs_op_has(op.kind, FS_SETS_LOCK))
		r->inode = inode_find(&m->inodes, a->ino != 0 ? a->ino : a->op.ino);
	if (r->inode != NULL)
		r->inode->n_users++; /* until the request has ended */
	if (r->inode != NULL && req != NULL && op.kind == FS_OP_LOCK)
		requester_adopt_files(req, r->inode);
	find_command(r, saved);
	r->listed_in = find_list(r);
	if (r->listed_in != NULL)
		DL_APPEND2(*r->listed_in, r, list_prev, list_next);
	if (has_no_signals(r))
		schedule_check(r, NO_SIGNALS_MS);
	if (req != NULL) /* calls on_interrupt() at once if an earlier step was interrupted */
		fuse_req_interrupt_func(req, on_interrupt, r);
	if (refusal != 0)
		request_fail(r, refusal);
	else if (a->pause_ms != 0)
		schedule_check(r, a->pause_ms);
	else if (saved == NULL || !continue_saved_request(r, saved))
		send_or_wait(r, &op);
}
