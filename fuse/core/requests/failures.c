/* Decides which failed requests are reported to the user, and finds the file names for the report. */
#include "failures.h"

#include <errno.h>
#include "../locks/fencing.h"
#include "../state/last_error.h"
#include "../open_files/owned.h"
#include "../state/lost_inodes.h"
#include "../open_files/past_inodes.h"
#include "../open_files/requester.h"
#include "../../../src/base/log.h"

#define LOG_EVERY_MS 1000u /* log failed requests at most once in this time */

#define LOST_LOCK_REASON                                                                           \
	"the program has lost a lock, and must release it first; see lost_lock in .raft/status"

/* Returns the file name in the request, or else a known name of its inode, or NULL. */
static const char *find_request_name(const struct request *r)
{
	const struct known_name *n;

	if (r->name[0] != '\0')
		return r->name;
	n = inode_latest_name(&r->mount->inodes, r->inode != NULL ? r->inode->ino : r->args.op.ino);
	return n != NULL ? n->name : NULL;
}

/* The time for which `r` has had no answer, as the user has configured it. */
static uint64_t find_limit_ms(const struct request *r)
{
	const struct mount *m = r->mount;

	if (options_waits_for_ever(m->options))
		return mount_now_ms(m) - r->began_ms;
	return m->stale ? m->options->patience_ms : m->options->timeout_ms;
}

/* Write a failure to .raft/last_error and to the log. The log is skipped while the mount serves stale reads, because
 * the loss of the quorum was already logged. */
static void write_report(struct mount *m, struct failed_request f, uid_t uid)
{
	struct client_info info;

	client_get_info(m->client, &info);
	m->last_error_ns = m->shell->date_ns(m);
	m->last_error_uid = uid;
	last_error_format(&m->last_error, &f, &info);
	f.name = NULL;
	f.where.len = 0;
	last_error_format(&m->last_error_nameless, &f, &info);
	if (!m->stale && mount_now_ms(m) - m->last_error_logged_ms >= LOG_EVERY_MS) {
		m->last_error_logged_ms = mount_now_ms(m);
		log_warn("%.*s", (int)m->last_error.len, (const char *)m->last_error.data);
	}
}

/* Report the failure of `r`. If an access rule denied the request, `why` names the missing access; otherwise `why` is
 * NULL. If `reason` is not NULL, it replaces the usual description of `code`. */
static void report_failure(const struct request *r, const char *op, int code,
                           const struct access_refusal *why, const char *reason)
{
	struct mount *m = r->mount;
	struct failed_request f = {
	        .op = op,
	        .name = find_request_name(r),
	        .ino = without_alias(request_is_barrier(r)
	                                     ? r->args.ino
	                                     : past_own_ino(r->args.past_base, r->args.op.ino)),
	        .pid = r->caller,
	        .is_change = r->is_change || request_is_barrier(r),
	        .code = code,
	        .point = r->args.op.at,
	        .reason = reason,
	        .timeout_ms = find_limit_ms(r),
	};
	SCOPED(buf_free) struct buf where = {0};

	rfs_check(code != 0 && (why == NULL || code == -EACCES));
	if (why != NULL) {
		inode_put_path(&m->inodes, m->options->subdir, lost_inodes_kernel_ino(m, why->ino),
		               &where);
		if (why->path.len > 0 || where.len == 0)
			buf_put_u8(&where, '/');
		buf_put(&where, why->path.p, why->path.len);
		f.right = why->needed == ACCESS_WRITE ? "write" : "read";
		f.where = fs_str_of_buf(&where);
	}
	write_report(m, f, requester_uid(r));
}

static bool must_report(const struct request *r, int code)
{
	/* A RELEASE that finds no inode is not a failure, because its purpose was to free the inode. */
	if (r->args.op.kind == FS_OP_RELEASE && code == -ENOENT)
		return false;
	/* The mount tried to remove a file that its session owns (owned.h). It is not a failure if the file is already
	 * gone, or now belongs to another session. */
	if (owned_is_removal(r) && (code == -ENOENT || code == RFS_ESESSION))
		return false;
	if (r->own && code == -ESTALE &&
	    fencing_stops_change(r)) /* failures_note_lost_lock() has reported it */
		return false;
	if (r->args.kind == REQUEST_REMEMBERED &&
	    code == RFS_ENOQUORUM) /* the caller gets an answer */
		return false;
	if (r->args.op.at != 0 && last_error_is_for_past(code))
		return r->args.kind != REQUEST_QUIET;
	return r->args.kind != REQUEST_QUIET && (last_error_is_for(code) || code == -EACCES ||
	                                         (r->own && code != 0 && code != RFS_ESHUTDOWN));
}

static const char *name_of_operation(const struct request *r)
{
	if (!request_is_barrier(r))
		return fs_op_name(r->args.op.kind);
	return r->args.kind == REQUEST_FSYNC ? "fsync" : "close";
}

void failures_note_end(const struct request *r, const struct fs_result *res)
{
	struct access_refusal why;
	bool has_reason;

	if (!must_report(r, res->err))
		return;
	has_reason = res->err == -EACCES && res->data_len > 0 &&
	             access_refusal_get(res->data, res->data_len, &why);
	/* `r` may fail with EACCES only because it waited for a truncation that was refused. Do not overwrite the
	 * report of that truncation, which names the missing access. */
	if (res->err != -EACCES || r->loss != LOSS_OF_TRUNCATION)
		report_failure(r, name_of_operation(r), res->err, has_reason ? &why : NULL, NULL);
}

void failures_note_lost_lock(const struct request *r)
{
	failures_note_reason(r, fs_op_name(r->args.op.kind), LOST_LOCK_REASON);
}

void failures_note_refusal(const struct request *r, const char *call, enum access_level needed)
{
	struct fs_op op = r->args.op;

	view_op(&r->mount->view, &op);
	report_failure(r, call, -EACCES, &(struct access_refusal){needed, op.ino, FS_STR("")},
	               NULL);
}

void failures_note_reason(const struct request *r, const char *call, const char *reason)
{
	report_failure(r, call, RFS_ENOTKEPT, NULL, reason);
}

void failures_note_refused_open(fuse_req_t req, uint64_t ino)
{
	struct mount *m = mount_of(req);
	const struct known_name *n = inode_latest_name(&m->inodes, ino);
	const struct failed_request f = {
	        .op = "open",
	        .name = n != NULL ? n->name : NULL,
	        .ino = without_alias(ino),
	        .pid = fuse_req_ctx(req)->pid,
	        .is_change = true,
	        .code = RFS_ENOQUORUM,
	        .reason = LOST_LOCK_REASON,
	};

	write_report(m, f, requester_of(req).uid);
}
