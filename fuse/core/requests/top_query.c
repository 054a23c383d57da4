/* Asks the cluster for the top directory, and continues the requests that have waited for it. */
#include "top_query.h"

#include <errno.h>
#include <sys/stat.h>
#include <utlist.h>
#include "progress.h"
#include "request.h"
#include "top_directory.h"
#include "../../../src/base/log.h"

/* `code` is the error of the query. The next request then begins another one. */
static void end_waiters(struct mount *m, int code)
{
	struct request *r;
	unsigned n;

	if (code == 0)
		m->top.state = TOP_CURRENT;
	DL_COUNT2(m->top.waiters, r, n, wait_next);
	while (n-- > 0 && (r = m->top.waiters) != NULL && !m->closing) {
		if (code != 0 || top_directory_denies_waiter(r))
			request_fail(r, code != 0 ? code : -EACCES);
		else
			request_resume(r);
	}
	if (code == 0 && m->top.has_changed) {
		m->top.has_changed = false;
		m->top.changed_ms = mount_now_ms(m);
	}
}

static void start_query(struct mount *m, struct fs_op op, client_cb cb)
{
	op.at = m->at;
	m->top.query = client_submit(m->client, &op, UINT64_MAX, cb, m);
}

static void on_top_acl(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);

	m->top.query = NULL;
	top_directory_note_acl(m, res);
	end_waiters(m, res->err == -ENODATA ? 0 : res->err);
}

/* With read=available, raftfs mounts before it knows whether subdir= exists, and may still fail with its own message.
 * Until then, only its probe of the mount point waits. */
static bool has_waiter_for_contents(const struct mount *m)
{
	const struct request *r = m->top.waiters;

	while (r != NULL && r->args.kind == REQUEST_REMEMBERED)
		r = r->wait_next;
	return r != NULL;
}

/* ENOENT would look like an empty directory. */
static int explain_bad_top(const struct mount *m, int code)
{
	if (m->top.state != TOP_UNKNOWN || m->options->subdir == NULL ||
	    (code != -ENOENT && code != -ENOTDIR))
		return code;
	if (!mount_reads_available(m) || has_waiter_for_contents(m))
		log_error("cannot use -o subdir=%s: %s; calls fail with EIO until that directory "
		          "exists",
		          m->options->subdir, rfs_strerror(code));
	return -EIO;
}

static void on_top_attr(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);
	struct fs_attr attr = res->attr;

	m->top.query = NULL;
	if (res->err != 0 || !res->has_attr || !S_ISDIR(attr.mode)) {
		const int code = res->err != 0 ? res->err : -ENOTDIR;

		end_waiters(m, explain_bad_top(m, code));
		if (mount_reads_available(m))
			m->shell->available.note_lack_of_root(m->available, code);
		return;
	}
	m->view.root = attr.ino;
	progress_update_root(m);
	view_attr(&m->view, &attr);
	top_directory_note_attr(m, &attr);
	if (m->options->acl)
		start_query(m,
		            (struct fs_op){FS_OP_GETXATTR, .ino = m->view.root,
		                           .xattr = {.name = FS_STR(ACL_XATTR_ACCESS)}},
		            on_top_acl);
	else
		end_waiters(m, 0);
	if (mount_reads_available(m))
		m->shell->available.set_root(m->available, m->view.root);
}

/* With read=local, the nearest node may not have applied the creation of subdir= yet. */
static void on_local_top(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);

	if (res->err != -ENOENT) {
		on_top_attr(m, res);
		return;
	}
	start_query(m, *client_get_op(m->top.query), on_top_attr);
	client_ask_leader(m->top.query);
}

static void on_no_point(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);

	m->top.query = NULL;
	end_waiters(m, res->err != 0 ? res->err : -EIO);
}

static void resolve_top(struct mount *m)
{
	const char *subdir = m->options->subdir != NULL ? m->options->subdir : "";
	const struct fs_op op = {FS_OP_RESOLVE, .path = fs_str_of(subdir)};

	if (m->at == MOUNT_AT_MISSING) /* the answer shows whether the cluster refuses this host */
		m->top.query = client_submit(m->client, &(struct fs_op){.kind = FS_OP_STATFS},
		                             UINT64_MAX, on_no_point, m);
	else if (m->at != MOUNT_AT_UNKNOWN)
		start_query(m, op, m->options->read == READ_LOCAL ? on_local_top : on_top_attr);
}

void top_query_set_point(struct mount *m, uint64_t at)
{
	struct request *r;

	rfs_check(m->at == MOUNT_AT_UNKNOWN && m->top.query == NULL);
	m->at = at;
	DL_FOREACH (m->requests, r) {
		if (r->args.op.at != MOUNT_AT_UNKNOWN)
			continue;
		r->args.op.at = at;
		if (progress_of(r)->op != NULL)
			progress_of(r)->op->at = at;
	}
	resolve_top(m);
}

void top_query_ask_for_waiters(struct mount *m)
{
	if (m->top.waiters == NULL || m->top.query != NULL)
		return;
	if (m->top.state == TOP_UNKNOWN)
		resolve_top(m);
	else if (m->top.state == TOP_UNCHECKED)
		start_query(m, (struct fs_op){FS_OP_GETATTR, .ino = m->view.root}, on_top_attr);
}

static void on_first_space(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);

	m->top.space_query = NULL;
	(void)top_directory_note_space(m, res);
}

/* Without the free space, a program that checks it in an outage would find the disk full. With read=available, the
 * source knows the free space, but the saved copy needs the inode of subdir= even if no program uses the mount. */
void top_query_start(struct mount *m)
{
	if ((m->options->subdir != NULL && m->view.root == FS_ROOT_INO) ||
	    m->at == MOUNT_AT_UNKNOWN)
		m->top.state = TOP_UNKNOWN;
	if (!mount_reads_available(m))
		m->top.space_query = client_submit(m->client, &(struct fs_op){.kind = FS_OP_STATFS},
		                                   UINT64_MAX, on_first_space, m);
	else if (m->top.state == TOP_UNKNOWN)
		resolve_top(m);
}

void top_query_stop(struct mount *m)
{
	client_cancel_and_clear(&m->top.query);
	client_cancel_and_clear(&m->top.space_query);
}
