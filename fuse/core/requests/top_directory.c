/* Remembers the top directory for outages, and checks its permissions again afterwards. */
#include "top_directory.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utlist.h>
#include "../open_files/requester.h"
#include "../state/local_user.h"
#include "progress.h"
#include "request.h"
#include "../../../src/base/log.h"

/* ---- remembering ---- */

/* Everybody can reach .raft/ with these, and nobody gets further before the real mode is known. */
static struct fs_attr remembered_attr(const struct mount *m)
{
	if (m->top.has_attr)
		return m->top.attr;
	return (struct fs_attr){
	        .ino = FS_ROOT_INO, .mode = S_IFDIR | 0755, .nlink = 2, .uid = m->uid, .gid = m->gid};
}

void top_directory_note_attr(struct mount *m, const struct fs_attr *attr)
{
	const struct fs_attr before = remembered_attr(m);

	if (m->top.state != TOP_CURRENT)
		m->top.has_changed |= attr->mode != before.mode || attr->uid != before.uid ||
		                      attr->gid != before.gid;
	m->top.attr = *attr;
	m->top.has_attr = true;
}

void top_directory_note_acl(struct mount *m, const struct fs_result *res)
{
	struct top_directory *top = &m->top;
	const uint32_t len = res->err == 0 ? res->data_len : 0;

	if ((res->err != 0 && res->err != -ENODATA) || len > sizeof(top->acl))
		return;
	if (len == top->acl_len && (len == 0 || memcmp(top->acl, res->data, len) == 0))
		return;
	top->has_changed |= top->state != TOP_CURRENT;
	top->acl_len = len;
	if (len > 0)
		memcpy(top->acl, res->data, len);
}

bool top_directory_note_space(struct mount *m, const struct fs_result *res)
{
	struct reader in = reader_of(res->data, res->data_len);
	struct fs_statfs space;

	if (res->err != 0 || !fs_statfs_get(&in, &space))
		return false;
	m->top.space = space;
	return true;
}

struct fs_attr top_directory_recall(struct mount *m)
{
	struct fs_attr attr = remembered_attr(m);

	/* The stale reads of read=available do not wait for the real mode. */
	if (mount_reads_available(m) && !m->top.has_attr)
		attr.mode = S_IFDIR | 0700;
	if (m->top.state == TOP_CURRENT && m->options->check_permission && !mount_reads_available(m))
		m->top.state = TOP_UNCHECKED;
	return attr;
}

/* ---- repeating the kernel's check ---- */

/* Returns the permission that the kernel has checked for `r` in the top directory, or 0. */
static unsigned permission_of(const struct request *r)
{
	if (r->own || r->args.kind == REQUEST_REMEMBERED)
		return 0;
	if (r->parent == FS_ROOT_INO)
		return r->is_change ? W_OK | X_OK : X_OK;
	return r->args.op.kind == FS_OP_READDIR && r->args.op.ino == FS_ROOT_INO ? R_OK : 0;
}

static bool is_denied(const struct request *r, unsigned permission)
{
	const struct mount *m = r->mount;
	const struct mount_processes *ask = m->shell->processes;
	struct local_user user;
	struct requester who;
	struct acl acl;
	bool has_acl, may;

	if (!m->options->check_permission || permission == 0)
		return false;
	who = requester_of(r->req);
	if (who.uid == 0)
		return false;
	user = (struct local_user){.uid = who.uid, .gid = who.gid};
	user.has_groups = ask->get_groups != NULL && ask->get_groups(m, r->caller, &user.groups);
	has_acl = m->options->acl && m->top.acl_len > 0 && acl_get(&acl, m->top.acl, m->top.acl_len) == 0;
	may = local_user_may(&user, &m->top.attr, has_acl ? &acl : NULL, permission);
	buf_free(&user.groups);
	return !may;
}

bool top_directory_denies_search(const struct request *r)
{
	const struct top_directory *top = &r->mount->top;

	return progress_of(r)->has_its_place && (top->has_changed || r->began_ms <= top->changed_ms) &&
	       is_denied(r, X_OK);
}

/* `code` is the error of the query. The next request then begins another one. */
static void end_waiters(struct mount *m, int code)
{
	struct request *r;
	unsigned n;

	if (code == 0)
		m->top.state = TOP_CURRENT;
	DL_COUNT2(m->top.waiters, r, n, wait_next);
	while (n-- > 0 && (r = m->top.waiters) != NULL && !m->closing) {
		if (code != 0 || (m->top.has_changed && is_denied(r, permission_of(r))))
			request_fail(r, code != 0 ? code : -EACCES);
		else
			request_resume(r);
	}
	if (code == 0 && m->top.has_changed) {
		m->top.has_changed = false;
		m->top.changed_ms = mount_now_ms(m);
	}
}

/* ---- asking the cluster ---- */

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

/* ENOENT would look like an empty directory. */
static int explain_bad_top(const struct mount *m, int code)
{
	if (m->top.state != TOP_UNKNOWN || m->options->subdir == NULL || (code != -ENOENT && code != -ENOTDIR))
		return code;
	log_error("cannot use -o subdir=%s: %s; calls fail with EIO until that directory exists",
	          m->options->subdir, rfs_strerror(code));
	return -EIO;
}

static void on_top_attr(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);
	struct fs_attr attr = res->attr;

	m->top.query = NULL;
	if (res->err != 0 || !res->has_attr || !S_ISDIR(attr.mode)) {
		end_waiters(m, explain_bad_top(m, res->err != 0 ? res->err : -ENOTDIR));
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
		m->shell->available.set_root(m, m->view.root);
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
		start_query(m, op, on_top_attr);
}

void top_directory_set_point(struct mount *m, uint64_t at)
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

bool top_directory_holds_back(const struct request *r)
{
	struct mount *m = r->mount;

	if (m->top.state == TOP_CURRENT || (m->top.state == TOP_UNCHECKED && permission_of(r) == 0))
		return false;
	if (m->top.query == NULL && m->top.state == TOP_UNKNOWN)
		resolve_top(m);
	else if (m->top.query == NULL)
		start_query(m, (struct fs_op){FS_OP_GETATTR, .ino = m->view.root}, on_top_attr);
	return true;
}

static void on_first_space(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);

	m->top.space_query = NULL;
	(void)top_directory_note_space(m, res);
}

/* Without the free space, a program that checks it in an outage would find the disk full. */
void top_directory_start(struct mount *m)
{
	if (mount_reads_available(m)) /* available/ knows both */
		return;
	if ((m->options->subdir != NULL && m->view.root == FS_ROOT_INO) || m->at == MOUNT_AT_UNKNOWN)
		m->top.state = TOP_UNKNOWN;
	m->top.space_query = client_submit(m->client, &(struct fs_op){.kind = FS_OP_STATFS}, UINT64_MAX,
	                                   on_first_space, m);
}

void top_directory_stop(struct mount *m)
{
	if (m->top.query != NULL)
		client_cancel(m->top.query);
	if (m->top.space_query != NULL)
		client_cancel(m->top.space_query);
	m->top.query = m->top.space_query = NULL;
}
