/* Sends the requests of file operations to the cluster, and gives the kernel one reply to each. */
#include "request.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "acknowledged.h"
#include "../open_files/commands.h"
#include "../locks/directory_locks.h"
#include "failures.h"
#include "../open_files/handle.h"
#include "../locks/fencing.h"
#include "../locks/local_ranges.h"
#include "../locks/locks.h"
#include "../state/lost_inodes.h"
#include "../locks/optimistic_locks.h"
#include "outage.h"
#include "../open_files/owned.h"
#include "../open_files/past_inodes.h"
#include "progress.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../open_files/requester.h"
#include "stale_reads.h"
#include "timeouts.h"
#include "top_directory.h"
#include "../locks/truncation.h"
#include "../locks/truncation_order.h"
#include "usage.h"
#include "../open_files/writing.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"
#include "../../../src/client/handover.h"
#include "../../../src/model/object.h"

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

/* A change that has been ready to be sent before has its place among the others. Only a
 * request for a lock may have to follow an UNLOCK that has begun meanwhile. */
static void send_again(struct request *r)
{
	if (r->is_change && !fs_op_has(r->args.op.kind, FS_SETS_LOCK))
		send_request(r, progress_of(r)->op);
	else
		send_or_wait(r, progress_of(r)->op);
}

void request_resume(struct request *r)
{
	const bool has_its_turn = r->waits_for == WAIT_SESSION || r->waits_for == WAIT_TOP_DIRECTORY;

	progress_note_ready(r);
	if (has_its_turn)
		send_again(r);
	else
		send_or_wait(r, progress_of(r)->op);
}

/* Each request is resumed only once, because one that must wait again is appended to the queue. */
void requests_resume_queue(struct mount *m, struct request **queue)
{
	struct request *r;
	unsigned n;

	DL_COUNT2(*queue, r, n, wait_next);
	while (n-- > 0 && (r = *queue) != NULL && !m->closing)
		request_resume(r);
}

/* The truncation of the open file `handle`, which was sent alone, has failed. */
static void fail_waiters_of_truncation(struct mount *m, uint64_t handle, int code)
{
	struct request *r = m->truncations.waiters;
	const struct file *f;

	while (r != NULL && (f = file_find(m, handle)) != NULL) {
		if (truncation_order_shares_failure(r, f)) {
			r->loss = LOSS_OF_TRUNCATION;
			request_fail(r, code);
			r = m->truncations.waiters;
		} else {
			r = r->wait_next;
		}
	}
}

void requests_resume_waiters(struct mount *m)
{
	struct inode *i, *next;

	HASH_ITER (hh, m->inodes.by_ino, i, next) {
		i->n_users++;
		requests_resume_queue(m, &i->waiters);
		i->n_users--;
		inode_free_if_unused(&m->inodes, i);
	}
}

/* ---- the end of a request ---- */

/* End each fsync(2) that has no earlier change to wait for. The caller must have increased
 * i->n_users, because the inode could be freed otherwise. */
static void end_fsyncs(struct inode *i)
{
	const struct fs_result ok = {0};

	rfs_check(i->n_users > 0);
	while (i->changes != NULL && i->changes->waits_for == WAIT_CHANGES)
		request_end(i->changes, &ok);
}

static void leave_lists(struct request *r)
{
	DL_DELETE(r->mount->requests, r);
	progress_note_end(r);
	r->mount->pages.n_acknowledged -= r->args.is_acknowledged;
	if (r->inode == NULL)
		return;
	if (r->listed_in != NULL)
		DL_DELETE2(*r->listed_in, r, list_prev, list_next);
	if (r->truncates)
		r->inode->truncation = NULL;
}

static void request_free(struct request *r)
{
	struct progress *p = progress_of(r);

	p->magic = 0;
	free(p->op);
	free(p);
}

void request_end(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct inode *i = r->inode;
	struct file *f = r->args.file;
	const bool may_end_truncation = r->loss != LOSS_OF_TRUNCATION &&
	                                (fs_op_changes_contents(&r->args.op) || request_is_barrier(r));
	const uint64_t truncated = r->args.kind == REQUEST_TRUNCATION && f != NULL ? f->handle : 0;
	const bool was_acknowledged = r->args.is_acknowledged;
	struct fs_result shown = *res;
	int code;

	stale_reads_note_end(r, res);
	if (res->err == -ESTALE && r->args.kind != REQUEST_QUIET && !request_is_stale(r))
		kernel_inodes_answer_removed(&m->kernel_inodes, &r->args.op,
		                             (int64_t)m->shell->date_ns(m), &shown);
	if (!optimistic_show_version(r, &shown)) {
		shown = (struct fs_result){.err = -ESTALE};
		failures_note_reason(r, fs_op_name(r->args.op.kind),
		                     "the file has changed under an optimistic shared lock, which "
		                     "keeps no writer away; unlock it and lock it again");
	}
	if (fs_op_has(r->args.op.kind, FS_READS_CONTENTS) && fencing_stops_read(r)) {
		shown = (struct fs_result){.err = -ESTALE};
		failures_note_lost_lock(r);
	}
	code = shown.err;
	if (code == 0 && fs_op_has(r->args.op.kind, FS_RETURNS_ATTR) && !shown.has_attr)
		code = shown.err = RFS_EPROTO;

	leave_lists(r);
	failures_note_end(r, &shown);
	timeouts_note_end(r, code);
	outage_note_end(r, code);
	commands_note_end(r);
	if (m->usage != NULL)
		usage_note_end(r, &shown);
	if (i != NULL)
		truncation_note_end(r, &shown);
	if (f != NULL && code == -EACCES && !r->is_change)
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
	request_free(r);
	if (i != NULL) {
		if (truncated != 0 && code != 0)
			fail_waiters_of_truncation(m, truncated, code);
		if (may_end_truncation)
			requests_resume_queue(m, &m->truncations.waiters);
		end_fsyncs(i);
		requests_resume_queue(m, &i->waiters);
		rfs_check(i->n_users > 0);
		i->n_users--;
		inode_free_if_unused(&m->inodes, i);
	}
	if (was_acknowledged)
		requests_resume_queue(m, &m->pages.waiters);
	if (mount_is_stopping(m))
		m->on_request_ended(m);
}

void request_fail(struct request *r, int code)
{
	const struct fs_result res = {.err = code};
	struct client_req *sent = progress_of(r)->sent;

	if (sent != NULL && r->args.op.kind == FS_OP_LOCK)
		client_abandon_lock(sent);
	else if (sent != NULL)
		client_cancel(sent);
	request_end(r, &res);
}

void requests_abandon(struct mount *m)
{
	while (m->requests != NULL)
		request_fail(m->requests, RFS_ESHUTDOWN);
}

/* ---- stale reads ---- */

static void on_result(void *ctx, const struct fs_result *res);

static void end_stale_read(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct fs_result answer;

	m->shell->available.note_stale_answer(m->available);
	m->source_is_silent = res->err == RFS_ENOQUORUM;
	if (m->first_stale_index == 0)
		m->first_stale_index = res->index;
	answer = stale_reads_answer(r, res);
	request_end(r, &answer);
}

static void read_stale(struct request *r, const struct fs_op *op)
{
	struct mount *m = r->mount;
	struct client_req *sent;
	struct fs_result res;

	r->source = SOURCE_STALE;
	progress_keep_op(r, op);
	sent = m->shell->available.read(m->available, op, stale_reads_timeout_ms(r), &res, on_result, r);
	if (sent != NULL)
		progress_note_sent(r, sent);
	else
		end_stale_read(r, &res);
}

/* ---- sending ---- */

static bool can_need_name(const struct request *r)
{
	return (fs_op_row(r->args.op.kind)->flags & FS_F_NAMED) != 0;
}

static bool has_invalid_inode(const struct request *r)
{
	return r->loss == LOSS_OF_STATE || lost_inodes_has_op(r->mount, &r->args.op) ||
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

/* Whether later messages may overtake `r` and its reply on a slow link. Through an open file that can also write, the
 * reply to a later write could arrive before that to a read. */
static bool is_bulk(const struct request *r, const struct fs_op *op)
{
	if (r->args.kind != REQUEST_ORDINARY || r->args.file == NULL || r->inode == NULL ||
	    r->inode->locks != NULL)
		return false;
	return op->kind == FS_OP_WRITE ||
	       (op->kind == FS_OP_READ && (r->args.file->flags & O_ACCMODE) == O_RDONLY);
}

/* The other requests of the mount itself only release what programs have given up. */
static bool needs_fence(const struct request *r)
{
	return r->is_change && r->args.op.kind != FS_OP_UNLOCK && (!r->own || r->args.kind == REQUEST_TRUNCATION);
}

static void submit_request(struct request *r, struct fs_op *op)
{
	struct mount *m = r->mount;
	struct change_source source;
	SCOPED(buf_free) struct buf fence = {};
	struct client_req *sent;

	m->n_sent[op->kind % FS_OP_KINDS_END]++;
	if (progress_of(r)->needs_name)
		op->flags |= FS_F_NAMED;
	/* The source of stale reads may lack a recent change, so the cache must keep what programs have read. */
	if (mount_reads_available(m) && op->kind == FS_OP_READ && op->flags == 0 && op->at == 0)
		op->flags = FS_F_LEASED;
	local_ranges_ask_for_right(r, op);
	if (needs_fence(r) && client_protocol_version(m->client) >= FS_VERSION_2_0)
		fencing_put_fence(m, &fence);
	op->fence = fs_str_of_buf(&fence);
	sent = client_submit(m->client, op, timeouts_left_ms(r, mount_now_ms(m)), on_result, r);
	progress_note_sent(r, sent);
	if (needs_fence(r))
		client_bind_to_session(sent);
	client_allow_caching(sent);
	if (is_bulk(r, op))
		client_allow_passing(sent);
	if (object_op_is_about_ranges(op) && local_ranges_owner_is_new(r))
		client_set_has_no_locks(sent);
	if (r->args.kind == REQUEST_OPTIMISTIC || op->kind == FS_OP_LOCK_TEST) /* even with read=local */
		client_ask_leader(sent);
	if (r->is_change && r->uid != REQUESTER_UNKNOWN)
		client_set_uid(sent, r->uid);
	if (commands_get_source(r, &source))
		client_set_source(sent, &source);
}

static bool depends_on_locks(const struct request *r, const struct fs_op *op)
{
	return r->is_change || op->kind == FS_OP_LOCK_TEST || (op->flags & FS_F_FENCED) != 0;
}

/* Returns false if the program may make the change `r`. */
static bool stop_at_fence(struct request *r)
{
	if (!r->is_change || !fencing_stops_change(r))
		return false;
	failures_note_lost_lock(r);
	request_fail(r, -ESTALE);
	return true;
}

static void send_to_cluster(struct request *r, const struct fs_op *op)
{
	struct fs_op copy = *op;
	struct fs_result cached;

	if (top_directory_holds_back(r)) {
		progress_wait(r, op, WAIT_TOP_DIRECTORY);
		progress_start_timer(r->mount); /* see top_query_ask_for_waiters() */
	} else if (depends_on_locks(r, op) && client_is_resuming(r->mount->client)) {
		progress_wait(r, op, WAIT_SESSION);
	} else if (r->is_change && r->args.ino != 0 && optimistic_is_holder(r)) {
		request_fail(r, -ESTALE);
	} else if (!r->args.skips_cache && answer_without_leader(r, op, &cached)) {
		r->source = SOURCE_CACHE;
		request_end(r, &cached);
	} else {
		submit_request(r, &copy);
	}
}

static void send_request(struct request *r, const struct fs_op *op)
{
	rfs_check(op->kind != FS_OP_NONE);
	if (stop_at_fence(r))
		return;
	if (has_invalid_inode(r) || timeouts_is_overdue(r)) {
		request_fail(r, has_invalid_inode(r) ? -ESTALE : RFS_ENOQUORUM);
		return;
	}
	r->source = SOURCE_CLUSTER;
	switch (stale_reads_route(r)) {
	case AVAILABLE_CLUSTER: send_to_cluster(r, op); break;
	case AVAILABLE_SOURCE: read_stale(r, op); break;
	case AVAILABLE_WAIT: progress_wait(r, op, WAIT_TOP_DIRECTORY); break;
	case AVAILABLE_REFUSE: request_fail(r, RFS_ENOQUORUM); break;
	}
}

/* ---- results ---- */

/* What submit_request() has added to a change depends on the time of sending. A process of 1.3.0 has added a token. */
static void retry_request(struct request *r, const struct fs_op *sent)
{
	struct fs_op op = *sent;

	if (r->is_change && !fs_op_has(op.kind, FS_SETS_LOCK)) {
		op.flags &= ~(uint32_t)(FS_F_FENCED | FS_F_LOCK_BYTES | FS_F_NAMED);
		op.lock_owner = op.lock_token = op.lock_session = 0;
	}
	op.fence = FS_STR("");
	progress_keep_op(r, &op);
	send_again(r); /* fails the request if its time is over */
}

/* A program may write to a removed file, as on a local disk. But one that has waited through an outage had no chance to
 * notice that another host has rotated its log, and must learn that its data would be lost. */
static void handle_nameless_file(struct request *r, const struct fs_op *sent)
{
	struct inode *i = r->inode;

	progress_of(r)->needs_name = false;
	if (!outage_has_delayed(r) || (i != NULL && i->kept)) {
		if (i != NULL)
			i->has_no_name = true;
		retry_request(r, sent);
		return;
	}
	if (i != NULL)
		i->has_lost_name_in_outage = true;
	failures_note_reason(r, fs_op_name(r->args.op.kind),
	                     "another host has removed or replaced the file while this call waited; the "
	                     "change was not made; open the file again");
	request_fail(r, -ESTALE);
}

/* Whether the source has answered, or will not. requests_reroute() may also have ended the read early. */
static bool is_final_stale_result(struct request *r, const struct fs_result *res)
{
	return res->err != RFS_ENOQUORUM ||
	       (r->mount->stale && (stale_reads_has_own_answer(r) || timeouts_is_overdue(r)));
}

static bool can_be_repeated(const struct request *r, int code)
{
	/* A truncation that is repeated finds nothing left to do. */
	if (r->args.kind == REQUEST_TRUNCATION && options_waits_for_ever(r->mount->options) &&
	    (code == RFS_EUNKNOWN || code == RFS_ESESSION))
		return true;
	if (r->is_change)
		return code == RFS_ENOQUORUM || code == RFS_ELOCKLOST || (code == RFS_ESESSION && locks_can_retry(r));
	return code == RFS_ENOQUORUM && mount_reads_available(r->mount);
}

static void on_result(void *ctx, const struct fs_result *res)
{
	struct request *r = ctx;
	const struct fs_op *sent = client_get_op(progress_of(r)->sent);

	progress_note_ready(r);
	if (res->err == RFS_ELOCKLOST)
		locks_note_breaks(r->mount, res);
	else if (res->err == 0 && sent->fence.len > 0 && r->inode != NULL && !fs_op_has(sent->kind, FS_SETS_LOCK))
		locks_confirm(r->inode, res->index);
	/* A read's reply does not prove a quorum. */
	if (mount_reads_available(r->mount) && r->is_change && res->index != 0)
		r->mount->shell->available.note_answer(r->mount->available);
	if (request_is_stale(r) && is_final_stale_result(r, res))
		end_stale_read(r, res);
	else if (res->err == RFS_EPRECONDITION && (sent->flags & FS_F_NAMED) != 0)
		handle_nameless_file(r, sent);
	else if (can_be_repeated(r, res->err))
		retry_request(r, sent);
	else if (res->err == RFS_ESESSION && r->interrupted && progress_is_blocking_lock(r))
		request_fail(r, -EINTR);
	else
		request_end(r, res);
}

/* ---- the order of requests ---- */

/* Send the pending truncation of `f` alone. */
static void start_truncation(struct mount *m, struct file *f)
{
	const struct request_args a = {
	        .kind = REQUEST_TRUNCATION,
	        .op = truncation_op(m, f),
	        .file = f,
	        .ino = f->inode->ino,
	};

	fencing_mark_file(m, f);
	request_start(m, NULL, &a);
}

void requests_send_due_truncations(struct mount *m)
{
	struct file *f;

	truncation_order_check(m);
	while (!m->closing && (f = truncation_order_take_due(m)) != NULL)
		start_truncation(m, f);
}

static bool waits_for_probe(const struct request *r)
{
	return r->args.kind == REQUEST_PAGES && r->mount->pages.all_revoked_ms != 0;
}

/* Returns false if no lock of a directory keeps `r` from being sent. */
static bool stop_at_directory_lock(struct request *r, const struct fs_op *op)
{
	switch (directory_locks_judge(r, &progress_of(r)->deadline_ms)) {
	case DIRECTORY_GO: return false;
	case DIRECTORY_WAIT: progress_wait(r, op, WAIT_DIRECTORY_LOCK); break;
	case DIRECTORY_TAKEN:
		failures_note_reason(r, fs_op_name(op->kind),
		                     "the program has locked the directory, but another host holds that lock");
		request_fail(r, -ENOLCK);
		break;
	}
	return true;
}

/* Send `op`, or let `r` wait for other requests first. End `r` if there is nothing to send. */
static void send_or_wait(struct request *r, struct fs_op *op)
{
	const struct fs_result ok = {0};
	struct file *truncate_first;

	if (acknowledged_holds_back(r)) {
		progress_wait(r, op, WAIT_WRITE_BACK);
		return;
	}
	if (stop_at_directory_lock(r, op))
		return;
	/* A fenced program must not make another file's truncation happen. */
	if (r->inode != NULL && !r->own && stop_at_fence(r))
		return;
	if ((locks_must_wait(r) || owned_must_wait(r) || waits_for_probe(r)) &&
	    (op->kind == FS_OP_NONE || stale_reads_route(r) != AVAILABLE_REFUSE)) {
		progress_wait(r, op, WAIT_INODE);
	} else if (truncation_order_holds_back(r, &truncate_first)) {
		progress_wait(r, op, WAIT_TRUNCATION);
		if (truncate_first != NULL)
			start_truncation(r->mount, truncate_first);
	} else if (op->kind != FS_OP_NONE) {
		truncation_add_to_op(r, op);
		send_request(r, op);
	} else if (r->args.kind == REQUEST_FSYNC && r->inode != NULL && r->inode->changes != r) {
		progress_wait(r, op, WAIT_CHANGES);
	} else {
		request_end(r, &ok);
	}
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
	struct progress *p = mem_zalloc(sizeof(*p));
	struct request *r = &p->request;

	RFS_MAGIC_SET(p, PROGRESS_MAGIC);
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
	if (places[0].name.len > 0 && places[0].name.len <= FS_NAME_BYTES_MAX)
		memcpy(r->name, places[0].name.p, places[0].name.len);
	timeouts_set_deadline(r);
	DL_APPEND(m->requests, r);
	m->pages.n_acknowledged += a->is_acknowledged;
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

struct saved_request request_describe(const struct request *r)
{
	const struct repeated_call *call = repeated_calls_find(&r->mount->repeated_calls, r->caller);
	const uint64_t now = mount_now_ms(r->mount);
	const struct fs_op *op = &r->args.op;

	return (struct saved_request){
	        .op_kind = op->kind,
	        .handle = r->own && r->args.file != NULL ? r->args.file->handle : 0,
	        .left_ms = timeouts_left_ms(r, now),
	        .waited_ms = now - r->began_ms,
	        .close_errno = (uint32_t)r->args.close_errno,
	        .write_offset = op->kind == FS_OP_WRITE ? op->write.offset : 0,
	        .change = progress_has_sent_change(r) ? client_change_number(progress_of(r)->sent) : 0,
	        .uid = r->uid,
	        .interrupted = r->interrupted,
	        .truncates = r->truncates,
	        .unlocked_at = r->unlocked_at,
	        .command = r->command,
	        .extends_command = r->extends_command,
	        .needs_name = progress_of(r)->needs_name,
	        .is_acknowledged = r->args.is_acknowledged,
	        .follows_grant = r->args.follows_grant,
	        .is_repetition = call != NULL && call->awaits_step,
	};
}

/* The previous process of the mount had started `r`. If it had sent the change, wait for the result
 * of that change, and return true. */
static bool continue_saved_request(struct request *r, const struct saved_request *s)
{
	struct mount *m = r->mount;
	struct progress *p = progress_of(r);
	struct client_req *sent;

	if (s->op_kind != r->args.op.kind)
		return false;
	/* The options of the two processes may differ. */
	if (p->deadline_ms != PROGRESS_NO_DEADLINE)
		p->deadline_ms = min_u64(p->deadline_ms, mount_now_ms(m) + s->left_ms);
	r->began_ms -= min_u64(s->waited_ms, r->began_ms);
	p->needs_name |= s->needs_name; /* the file may have lost its name since the call began */
	if (s->is_repetition && r->caller > 0)
		repeated_calls_add(&m->repeated_calls, r->caller, mount_now_ms(m))->awaits_step = true;
	sent = s->change != 0 ? client_adopt_change(m->client, s->change, on_result, r) : NULL;
	if (sent == NULL)
		return false;
	progress_note_sent(r, sent);
	if (options_waits_for_ever(m->options) && !progress_never_times_out(r))
		client_take_over(sent, timeouts_left_ms(r, mount_now_ms(m)), r);
	if (needs_fence(r))
		client_bind_to_session(sent);
	r->unlocked_at = s->unlocked_at;
	if (s->truncates && r->inode != NULL && !r->truncates)
		truncation_note_sending(r);
	return true;
}

static void find_command(struct request *r, const struct saved_request *s)
{
	if (s != NULL && s->op_kind == r->args.op.kind && s->command.owner != 0) {
		r->command = s->command;
		r->extends_command = s->extends_command;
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
			truncation_fail(m, a->file);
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
	if (a->kind == REQUEST_TRUNCATION)
		truncation_note_sending(r);
	if (r->inode != NULL && req != NULL && op.kind == FS_OP_LOCK)
		requester_adopt_files(req, r->inode);
	progress_of(r)->needs_name = can_need_name(r) && (r->inode == NULL || !(r->inode->kept || r->inode->has_no_name));
	find_command(r, saved);
	r->listed_in = find_list(r);
	if (r->listed_in != NULL)
		DL_APPEND2(*r->listed_in, r, list_prev, list_next);
	progress_watch_signals(r);
	if (refusal != 0)
		request_fail(r, refusal);
	else if (a->pause_ms != 0)
		progress_wait(r, &op, WAIT_PAUSE);
	else if (saved == NULL || !continue_saved_request(r, saved))
		send_or_wait(r, &op);
	if (req != NULL && fs_op_changes_contents(&op)) /* it may be the write that others wait for */
		requests_resume_queue(m, &m->truncations.waiters);
}
