/* Checks the requests that take long, and ends them after a signal or a timeout. */
#include "checks.h"

#include <errno.h>
#include <fcntl.h>
#include <utlist.h>
#include "detours.h"
#include "../open_files/handle.h"
#include "outage.h"
#include "request.h"
#include "stale_paths.h"
#include "timeouts.h"
#include "waiting.h"

#define CHECK_SIGNALS_EVERY_MS 50u /* FUSE reports only the first signal; /proc shows the others */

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

	if (waiting_is_for_lock(r) || (r->args.lock.flags & FS_F_LOCK_WAIT) != 0) {
		request_fail(r, -EINTR);
		return true;
	}
	switch (read_signals(r->mount, r->caller)) {
	case CALLER_HANDLES_STOP:
		if (r->is_change || outage_is_patient(r) || outage_read_serves_change(r))
			return false;
		request_fail(r, -EINTR);
		return true;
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

static bool is_caller_a_writer(const struct request *r)
{
	const struct file *f = r->inode->files;

	while (f != NULL && ((f->flags & O_ACCMODE) == O_RDONLY ||
	                     file_is_held_by(r->mount, f, r->caller) != PROCESS_YES))
		f = f->next;
	return f != NULL;
}

/* Any process can make the kernel write a page back, and a failure drops the changes of all writers. So the wait ends
 * early only if a signal ends the writer that has caused it, or all writers. An ordinary exit waits. */
static bool are_writers_stopping(const struct request *r)
{
	bool has_stopping = is_stopping(r->mount, r->caller);
	const struct file *f;

	if (has_stopping && is_caller_a_writer(r))
		return true;

	DL_FOREACH (r->inode->files, f) {
		if ((f->flags & O_ACCMODE) == O_RDONLY)
			continue;
		if (is_stopping(r->mount, f->pid))
			has_stopping = true;
		else if (read_signals(r->mount, f->pid) != CALLER_UNKNOWN)
			return false;
	}
	return has_stopping;
}

/* Whether the process that waits for `r` is about to end, although the kernel sends no interrupt. */
static bool is_caller_stopping(const struct request *r)
{
	const struct mount *m = r->mount;

	if (r->args.kind == REQUEST_WRITE_BACK && r->inode != NULL)
		return are_writers_stopping(r);
	return is_stopping(m, r->caller) || m->shell->processes->is_exiting(m, r->caller);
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
	if (stale_paths_end_wait(r)) {
		request_resume(r);
		return true;
	}
	if (r->waits_in != NULL && (timeouts_is_overdue(r) || detours_refuse(r))) {
		request_fail(r, RFS_ENOQUORUM);
		return true;
	}
	if (r->interrupted && end_if_interrupted(r))
		return true;
	if (!r->interrupted && waiting_has_no_signals(r) && is_caller_stopping(r)) {
		request_fail(r, RFS_EUNKNOWN);
		return true;
	}
	if (!r->interrupted && r->args.kind == REQUEST_ROOT && !r->args.awaits_quorum &&
	    answer_from_memory(r))
		return true;
	r->check_at_ms =
	        now + (r->interrupted || waiting_has_no_signals(r) ? CHECK_SIGNALS_EVERY_MS
	                                                           : REQUEST_CHECK_EVERY_MS);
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
		waiting_start_timer(m);
}
