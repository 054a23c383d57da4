/* Sends the requests of file operations to the cluster, and gives the kernel one reply to each. */
#include "request.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../open_files/commands.h"
#include "detours.h"
#include "../locks/directory_locks.h"
#include "failures.h"
#include "../open_files/handle.h"
#include "../locks/local_ranges.h"
#include "../locks/locks.h"
#include "../state/lost_inodes.h"
#include "../locks/optimistic_locks.h"
#include "outage.h"
#include "../open_files/owned.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../open_files/requester.h"
#include "stale_paths.h"
#include "stale_reads.h"
#include "timeouts.h"
#include "../locks/truncation.h"
#include "usage.h"
#include "waiting.h"
#include "../open_files/writing.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"
#include "../../../src/client/handover.h"
#include "../../../src/model/object.h"

#define NO_DEADLINE_MS (1ull << 40)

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
		(void)send_reply_err(request_take(r), errnum);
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

/* ---- waiting for other requests ---- */

static void send_request(struct request *r, const struct fs_op *op);
static void send_or_wait(struct request *r, struct fs_op *op);

void request_resume(struct request *r)
{
	rfs_check(r->waiting_op != NULL);
	waiting_leave_queue(r);
	send_or_wait(r, r->waiting_op);
}

/* Like request_resume(), for a request that has been ready to be sent before, and so has its place among the others. */
static void send_again(struct request *r)
{
	/* A request for a lock may have to follow an UNLOCK that has begun meanwhile. */
	if (!r->is_change || fs_op_has(r->args.op.kind, FS_SETS_LOCK)) {
		request_resume(r);
		return;
	}
	waiting_leave_queue(r);
	send_request(r, r->waiting_op);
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
			request_resume(r);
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
		request_resume(r);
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

/* Each request is resumed only once, because one that must wait again is appended to the queue. */
void requests_resume_outage_waiters(struct mount *m)
{
	struct request *r;
	unsigned n;

	DL_COUNT2(m->outage_waiters, r, n, wait_next);
	while (n-- > 0 && (r = m->outage_waiters) != NULL && !m->closing && !client_is_resuming(m->client))
		send_again(r);
}

/* ---- the end of a request ---- */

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
	waiting_leave_queue(r);
	if (r->inode == NULL)
		return;
	if (r->listed_in != NULL)
		DL_DELETE2(*r->listed_in, r, list_prev, list_next);
	if (r->truncates)
		r->inode->truncation = NULL;
}

void request_end(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct inode *i = r->inode;
	struct file *f = r->args.file;
	bool truncates = r->truncates, was_alone = r->args.kind == REQUEST_TRUNCATION;
	const uint64_t lender = r->token_lender;
	struct fs_result shown = *res;
	int code;

	stale_reads_note_end(r, res);
	if (res->err == -ESTALE && r->args.kind != REQUEST_QUIET && !r->is_stale)
		kernel_inodes_answer_removed(&m->kernel_inodes, &r->args.op,
		                             (int64_t)m->shell->date_ns(m), &shown);
	if (!optimistic_show_version(r, &shown)) {
		shown = (struct fs_result){.err = -ESTALE};
		failures_note_reason(r, fs_op_name(r->args.op.kind),
		                     "the file has changed under an optimistic shared lock, which "
		                     "keeps no writer away; unlock it and lock it again");
	}
	if (local_ranges_hide(r, &shown)) {
		shown = (struct fs_result){.err = -ESTALE};
		failures_note_reason(r, fs_op_name(r->args.op.kind),
		                     "the shared lock was taken as an outage began, and another host has "
		                     "changed the file since; unlock it and lock it again");
	}
	code = shown.err;
	if (code == 0 && fs_op_has(r->args.op.kind, FS_RETURNS_ATTR) && !shown.has_attr)
		code = shown.err = RFS_EPROTO;

	RFS_MAGIC_CHECK(r, REQUEST_MAGIC);
	leave_lists(r);
	failures_note_end(r, &shown);
	timeouts_note_end(r, code);
	outage_note_end(r, code);
	commands_note_end(r);
	if (m->usage != NULL)
		usage_note_end(r, &shown);
	if (i != NULL)
		locks_note_token_result(r, &shown);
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
	r->magic = 0;
	free(r->new_name);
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

void request_fail(struct request *r, int code)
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

/* ---- requests that cannot go to the cluster now: see detours.h ---- */

static void on_result(void *ctx, const struct fs_result *res);

static void end_stale_read(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct fs_result answer = *res;

	rfs_check(r->is_stale && r->sent == NULL);
	m->shell->available.note_stale_answer(m);
	m->source_is_silent = res->err == RFS_ENOQUORUM;
	if (m->first_stale_index == 0)
		m->first_stale_index = res->index;
	if ((res->err == RFS_ENOQUORUM && outage_is_refusal(m)) || stale_reads_answer(r, &answer)) {
		request_end(r, &answer);
		return;
	}
	r->args.awaits_quorum = true;
	r->is_stale = false;
	send_again(r);
}

static void read_source(struct request *r, const struct fs_op *op)
{
	struct mount *m = r->mount;
	struct fs_result res;

	waiting_keep_op(r, op);
	r->sent = m->shell->available.read(m, op, detours_source_timeout_ms(r), &res, on_result, r);
	if (r->sent == NULL)
		end_stale_read(r, &res);
}

static void await_quorum(struct request *r, const struct fs_op *op)
{
	r->has_awaited_quorum = true;
	waiting_enter_queue(r, op, &r->mount->outage_waiters);
	if (!waiting_has_no_deadline(r))
		waiting_schedule_check(r, 0);
}

static void base_checked_done(struct request *r, const struct fs_result *res)
{
	detours_note_base(r->mount, r->args.op.ino, res);
	requests_resume_outage_waiters(r->mount);
}

static void check_base(struct request *r, const struct fs_op *op)
{
	const struct request_args a = {
	        .kind = REQUEST_QUIET,
	        .op = {.kind = FS_OP_GETATTR, .ino = detours_find_target(r, op)},
	        .done = base_checked_done,
	        .handles_errors = true,
	        .skips_cache = true,
	        .awaits_quorum = true,
	};

	await_quorum(r, op);
	request_start(r->mount, NULL, &a);
}

/* Returns false if the caller must handle `r` as usual. */
static bool take_detour(struct request *r, const struct fs_op *op, enum detour detour)
{
	r->is_stale = detour == DETOUR_SOURCE;
	switch (detour) {
	case DETOUR_NONE: return false;
	case DETOUR_SOURCE: read_source(r, op); break;
	case DETOUR_AWAIT_ROOT:
		waiting_enter_queue(r, op, &r->mount->root_waiters);
		waiting_schedule_check(r, 0);
		break;
	case DETOUR_AWAIT_QUORUM: await_quorum(r, op); break;
	case DETOUR_CHECK_BASE: check_base(r, op); break;
	case DETOUR_SEND_AGAIN: send_again(r); break;
	case DETOUR_NO_QUORUM: request_fail(r, RFS_ENOQUORUM); break;
	case DETOUR_FILE_IS_STALE: request_fail(r, -ESTALE); break;
	case DETOUR_WALK_AGAIN: request_fail(r, -ERESTART); break;
	}
	return true;
}

/* ---- sending ---- */

static uint64_t extend_deadline(void *request)
{
	struct request *r = request;
	const uint64_t more_ms = outage_request_left_ms(r);

	if (more_ms != 0)
		r->deadline_ms = mount_now_ms(r->mount) + more_ms;
	return more_ms;
}

static bool can_need_name(const struct request *r)
{
	return (fs_op_row(r->args.op.kind)->flags & FS_F_NAMED) != 0;
}

static bool has_invalid_inode(const struct request *r)
{
	return r->is_lost || lost_inodes_has_op(r->mount, &r->args.op) ||
	       (r->inode != NULL && r->inode->has_lost_name_in_outage && can_need_name(r));
}

static bool answer_without_leader(const struct request *r, const struct fs_op *op, struct fs_result *res)
{
	struct client *c = r->mount->client;
	struct client_locker who = {.origin = {.has_uid = r->uid != REQUESTER_UNKNOWN}};

	if (!object_op_is_about_ranges(op) && !client_answer_cached(c, op, res))
		return false;
	if (op->kind == FS_OP_LOCK && who.origin.has_uid) {
		who.origin.uid = r->uid;
		(void)commands_get_source(r, &who.origin.source);
	}
	if (object_op_is_about_ranges(op)) {
		who.has_no_locks = local_ranges_owner_is_new(r);
		return client_answer_ranges(c, op, &who, res);
	}
	if (op->kind == FS_OP_LOCK && who.origin.has_uid)
		client_set_lock_origin(c, op->ino, r->uid, &who.origin.source);
	return true;
}

static void send_request(struct request *r, const struct fs_op *op)
{
	uint64_t now = mount_now_ms(r->mount);
	struct fs_op with_token = *op;
	struct change_source source;
	struct fs_result cached;
	int rc = timeouts_is_overdue(r) ? RFS_ENOQUORUM : locks_add_token(r, &with_token);

	rfs_check(r->sent == NULL && r->waits_in == NULL);
	rfs_check(op->kind != FS_OP_NONE);
	if (has_invalid_inode(r))
		rc = -ESTALE;
	if (rc != 0) {
		request_fail(r, rc);
		return;
	}
	if (take_detour(r, op, detours_choose(r, op)))
		return;
	if (r->is_change && r->args.ino != 0 && optimistic_is_holder(r)) {
		request_fail(r, -ESTALE);
		return;
	}
	r->is_cached = !r->args.skips_cache && answer_without_leader(r, op, &cached);
	if (r->is_cached) {
		request_end(r, &cached);
		return;
	}
	if (mount_reads_available(r->mount) && !r->is_change)
		waiting_keep_op(r, op); /* for requests_reroute() */
	r->mount->n_sent[op->kind % FS_OP_KINDS_END]++;
	detours_add_flags(r, &with_token);
	local_ranges_ask_for_right(r, &with_token);
	r->sent = client_submit(r->mount->client, &with_token, r->deadline_ms - now, on_result, r);
	client_allow_extending(r->sent, extend_deadline);
	client_allow_caching(r->sent);
	if (r->args.is_bulk && (with_token.flags & FS_F_FENCED) == 0)
		client_allow_passing(r->sent);
	if (object_op_is_about_ranges(op) && local_ranges_owner_is_new(r))
		client_set_has_no_locks(r->sent);
	if (r->args.needs_leader)
		client_ask_leader(r->sent);
	if (r->is_change && r->uid != REQUESTER_UNKNOWN)
		client_set_uid(r->sent, r->uid);
	if (commands_get_source(r, &source))
		client_set_source(r->sent, &source);
	if (r->args.kind == REQUEST_ROOT)
		waiting_schedule_check(r, REQUEST_CHECK_EVERY_MS);
	else if (mount_reads_available(r->mount) && !r->is_change && r->check_at_ms == 0)
		waiting_schedule_check(r, TIMEOUTS_STANDSTILL_MS);
}

static void on_result(void *ctx, const struct fs_result *res)
{
	struct request *r = ctx;
	const struct fs_op *sent;
	enum detour detour;

	RFS_MAGIC_CHECK(r, REQUEST_MAGIC);
	rfs_check(r->sent != NULL && r->waits_in == NULL);
	sent = client_get_op(r->sent);
	r->sent = NULL;
	/* A read's reply does not prove a quorum. */
	if (mount_reads_available(r->mount) && r->is_change && res->index != 0)
		r->mount->shell->available.note_answer(r->mount);
	detour = detours_judge_result(r, sent, res);
	if (detour == DETOUR_SOURCE)
		end_stale_read(r, res);
	else if (!take_detour(r, sent, detour))
		request_end(r, res);
}

/* Send the pending truncation of `f` alone. */
static void start_truncation(struct mount *m, struct file *f)
{
	const struct request_args a = {
	        .kind = REQUEST_TRUNCATION,
	        .op = truncation_op(f),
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
	waiting_enter_queue(r, op, &r->inode->waiters);
	if (!waiting_has_no_deadline(r) && r->check_at_ms == 0)
		waiting_schedule_check(r, r->deadline_ms > now && !r->mount->stale ? r->deadline_ms - now : 0);
}

static bool waits_for_probe(const struct request *r)
{
	return r->args.kind == REQUEST_PAGES && r->mount->pages.all_revoked_ms != 0;
}

/* Returns false if no lock of a directory keeps `r` from being sent. */
static bool stop_at_directory_lock(struct request *r, const struct fs_op *op)
{
	switch (directory_locks_judge(r)) {
	case DIRECTORY_GO: return false;
	case DIRECTORY_WAIT:
		waiting_enter_queue(r, op, &r->mount->directories.waiters);
		waiting_schedule_check(r, 0);
		break;
	case DIRECTORY_TAKEN:
		failures_note_reason(r, fs_op_name(op->kind),
		                     "the program has locked the directory, but another host holds that lock");
		request_fail(r, -ENOLCK);
		break;
	case DIRECTORY_LOST:
		failures_note_reason(r, fs_op_name(op->kind),
		                     "the program has lost its lock of the directory; restart the program");
		request_fail(r, -ESTALE);
		break;
	}
	return true;
}

/* Send `op`, or let `r` wait for other requests first. End `r` if there is nothing to send. */
static void send_or_wait(struct request *r, struct fs_op *op)
{
	const struct fs_result ok = {0};
	struct file *truncate_first;

	if (stop_at_directory_lock(r, op))
		return;
	if ((locks_must_wait(r) || optimistic_awaits_upgrade(r) || owned_must_wait(r) || waits_for_probe(r)) &&
	    !detours_refuse(r)) {
		wait_for_others(r, op);
	} else if (r->inode != NULL && truncation_must_wait(r, op, &truncate_first)) {
		waiting_enter_queue(r, op, &r->inode->truncation_waiters);
		if (truncate_first != NULL)
			start_truncation(r->mount, truncate_first);
	} else if (op->kind != FS_OP_NONE) {
		send_request(r, op);
	} else if (r->args.awaits_quorum && detours_is_outage(r->mount)) {
		(void)take_detour(r, op, detours_choose(r, op));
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
	r->began_ms = mount_now_ms(m);
	r->deadline_ms = r->began_ms + (waiting_has_no_deadline(r) ? NO_DEADLINE_MS : timeout_ms);
	if (places[0].name.len > 0 && places[0].name.len <= FS_NAME_BYTES_MAX)
		memcpy(r->name, places[0].name.p, places[0].name.len);
	if (a->op.kind == FS_OP_RENAME && mount_reads_available(m))
		r->new_name = mem_printf("%.*s", (int)places[1].name.len, places[1].name.p);
	if (!waiting_has_no_deadline(r))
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
	r->began_ms -= min_u64(s->waited_ms, r->began_ms);
	r->is_repetition |= s->r.is_repetition;
	r->needs_name |= s->r.needs_name; /* the file may have lost its name since the call began */
	if (s->change != 0)
		r->sent = client_adopt_change(r->mount->client, s->change, on_result, r);
	if (r->sent == NULL)
		return false;
	client_allow_extending(r->sent, extend_deadline);
	r->truncates = s->r.truncates && r->inode != NULL;
	r->needs_truncation = s->r.needs_truncation;
	r->has_token = r->had_token = s->r.has_token;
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
		(void)send_reply_err(req, ENOTCONN);
		return;
	}
	refusal = past_has_op(m, &op) ? past_convert_op(m, req, &op, &past_base) : 0;
	if (refusal != 0 && req != NULL) {
		(void)send_reply_err(req, reply_errno(refusal, false));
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
	r->needs_name = can_need_name(r) && (r->inode == NULL || !(r->inode->kept || r->inode->has_no_name));
	if (!r->own)
		stale_paths_note_start(r);
	find_command(r, saved);
	r->listed_in = find_list(r);
	if (r->listed_in != NULL)
		DL_APPEND2(*r->listed_in, r, list_prev, list_next);
	waiting_watch_signals(r);
	if (refusal != 0)
		request_fail(r, refusal);
	else if (a->pause_ms != 0)
		waiting_schedule_check(r, a->pause_ms);
	else if (saved == NULL || !continue_saved_request(r, saved))
		send_or_wait(r, &op);
}
