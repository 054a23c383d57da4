/* Mounts the shared directory, lists its operations for libfuse, and unmounts the directory. */
#include "mount.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "available/available.h"
#include "device.h"
#include "fuse_protocol.h"
#include "core/in_use.h"
#include "kernel_mount.h"
#include "mountpoint.h"
#include "notify/notify.h"
#include "core/ops.h"
#include "core/pages.h"
#include "core/request.h"
#include "submounts.h"
#include "core/virtual.h"
#include "../src/base/clock.h"
#include "../src/base/log.h"
#include "../src/base/mem.h"

#define STOP_GRACE_MS 2000u /* when the mount stops, unanswered requests get this time */

/* The last warning or error of libfuse. If mounting fails, only this message says why. */
static char libfuse_message[256];

__attribute__((format(printf, 2, 0))) static void on_libfuse_log(enum fuse_log_level level,
                                                                 const char *fmt, va_list args)
{
	static struct log_limit limit;
	char line[sizeof(libfuse_message)];
	size_t len;

	(void)vsnprintf(line, sizeof(line), fmt, args);
	len = strcspn(line, "\n");
	line[len] = '\0';
	if (level <= FUSE_LOG_WARNING)
		(void)snprintf(libfuse_message, sizeof(libfuse_message), "%s", line);
	if (level <= FUSE_LOG_WARNING) {
		if (log_limit_allows(&limit, "warnings of libfuse"))
			log_warn("%s", line);
	} else if (len > 0) {
		log_debug("%s", line);
	}
}

static void op_init(void *userdata, struct fuse_conn_info *conn)
{
	struct mount *m = mount_of_session(userdata);

	protocol_choose_features(&m->protocol, conn);
	if (m->options->acl)
		ops_learn_root_acl(m);
}

static const struct fuse_lowlevel_ops operations = {
        .init = op_init,
        .lookup = op_lookup,
        .forget = op_forget,
        .forget_multi = op_forget_multi,
        .getattr = op_getattr,
        .setattr = op_setattr,
        .readlink = op_readlink,
        .statfs = op_statfs,
        .access = op_access,
        .mknod = op_mknod,
        .mkdir = op_mkdir,
        .symlink = op_symlink,
        .create = op_create,
        .link = op_link,
        .unlink = op_unlink,
        .rmdir = op_rmdir,
        .rename = op_rename,
        .open = op_open,
        .read = op_read,
        .write = op_write,
        .flush = op_flush,
        .fsync = op_fsync,
        .release = op_release,
        .flock = op_flock,
        .setlk = op_setlk,
        .getlk = op_getlk,
        .opendir = op_opendir,
        .readdir = op_readdir,
        .releasedir = op_releasedir,
        .fsyncdir = op_fsyncdir,
        .fallocate = op_fallocate,
        .lseek = op_lseek,
        .copy_file_range = op_copy_file_range,
        .setxattr = op_setxattr,
        .getxattr = op_getxattr,
        .listxattr = op_listxattr,
        .removexattr = op_removexattr,
};

/* ---- stopping ---- */

/* The mountpoint is already unmounted. fuse_session_unmount() must not unmount another file system
 * that may be mounted there now. It does nothing if poll(2) of the session's descriptor returns
 * POLLERR, so replace the descriptor by a pipe without a reader. */
static void end_fuse_session(struct mount *m)
{
	int fd = fuse_session_fd(m->session), ends[2];

	if (pipe2(ends, O_CLOEXEC) == 0) {
		(void)close(ends[0]);
		(void)dup2(ends[1], fd);
		(void)close(ends[1]);
	}
	fuse_session_unmount(m->session);
	fuse_session_destroy(m->session);
}

static void free_if_stopped(struct mount *m)
{
	void (*stopped)(void *ctx) = m->stopped;
	void *ctx = m->stopped_ctx;

	if (m->n_handles > 0)
		return;
	files_drop_all(m);
	inode_table_free(&m->inodes);
	kernel_inodes_free(&m->kernel_inodes);
	end_fuse_session(m);
	m->magic = 0;
	buf_free(&m->last_error);
	buf_free(&m->submounts.paths);
	device_free(m);
	free(m);
	stopped(ctx);
}

static void on_handle_closed(uv_handle_t *h)
{
	struct mount *m = h->data;

	RFS_MAGIC_CHECK(m, MOUNT_MAGIC);
	m->n_handles--;
	free_if_stopped(m);
}

static void on_notify_stopped(struct mount *m)
{
	free(m->notify);
	m->notify = NULL;
	m->n_handles--;
	free_if_stopped(m);
}

static void close_mount(struct mount *m)
{
	m->closing = true;
	requests_abandon(m);
	virtual_abandon(m);
	device_close(m, on_handle_closed);
	in_use_close(m, on_handle_closed);
	pages_stop(m, on_handle_closed);
	uv_close((uv_handle_t *)&m->check_timer, on_handle_closed);
	uv_close((uv_handle_t *)&m->stop_timer, on_handle_closed);
	if (m->notify != NULL)
		notify_stop(m->notify, on_notify_stopped);
}

/* Close a stopping mount as soon as it has no unanswered request. */
static void close_if_idle(struct mount *m)
{
	if (!m->closing && !m->unmounting && m->requests == NULL && m->pages.removing == 0)
		close_mount(m);
}

static void on_stop_timer(uv_timer_t *t)
{
	close_mount(t->data);
}

/* Unmount in the thread pool, because the event loop must answer the kernel's last requests. */
static void unmount_work(uv_work_t *work)
{
	struct mount *m = work->data;
	int rc = mountpoint_detach(m->mountpoint, m->mount_id);

	if (rc != 0)
		log_warn("cannot unmount %s: %s", m->mountpoint, rfs_strerror(rc));
}

static void unmount_done(uv_work_t *work, int status)
{
	struct mount *m = work->data;

	(void)status;
	RFS_MAGIC_CHECK(m, MOUNT_MAGIC);
	m->unmounting = false;
	(void)uv_timer_start(&m->stop_timer, on_stop_timer, STOP_GRACE_MS, 0);
	close_if_idle(m);
}

void mount_stop(struct mount *m, void (*stopped)(void *ctx), void *ctx)
{
	RFS_MAGIC_CHECK(m, MOUNT_MAGIC);
	m->stopped = stopped;
	m->stopped_ctx = ctx;
	m->on_request_ended = close_if_idle;
	if (m->session_ended) {
		close_mount(m);
		return;
	}
	m->unmounting = true;
	(void)uv_queue_work(m->loop, &m->unmount_work, unmount_work, unmount_done);
}

static void on_session_ended(struct mount *m)
{
	if (m->stopped == NULL)
		m->on_ended(m->ctx);
	else
		close_if_idle(m);
}

/* ---- read=available ---- */

void mount_update_available(struct mount *m)
{
	struct available_state state = available_state(m->available);

	if (m->notify != NULL && state.stale && !m->stale)
		notify_pause(m->notify);
	if (m->notify != NULL && !state.stale && m->stale)
		notify_resume(m->notify, m->first_stale_index);
	if (!state.stale)
		m->first_stale_index = 0;
	m->stale = state.stale;
	m->stale_since_s = state.stale_since_s;
	/* Until the inode of subdir= is known, requests wait, with FS_ROOT_INO as a placeholder. */
	m->view.root = state.root != 0 ? state.root : FS_ROOT_INO;
	requests_reroute(m);
}

/* ---- starting ---- */

static int session_start(struct mount *m, const struct mount_settings *s, struct rfs_err *err)
{
	const struct kernel_mount kernel = {s->options, s->cluster, s->mountpoint};
	char *options = kernel_mount_options(&kernel, kernel_has_selinux());
	struct fuse_lowlevel_ops ops = operations;
	char *argv[] = {"raftfs", "-o", options, NULL};
	struct fuse_args args = FUSE_ARGS_INIT(3, argv);
	struct rfs_err why = {0};
	int rc = 0;

	fuse_set_log_func(on_libfuse_log);
	libfuse_message[0] = '\0';
	if (s->options->notify)
		notify_wrap_operations(&ops);
	m->session = fuse_session_new(&args, &ops, sizeof(ops), m);
	fuse_opt_free_args(&args);
	if (m->session == NULL)
		rc = rfs_err_set(err, -EINVAL, "libfuse rejects the mount options %s: %s", options,
		                 libfuse_message);
	free(options);
	if (rc != 0)
		return rc;
	protocol_raise_page_limit(&m->protocol);
	rc = kernel_mount(m->session, &kernel, &why);
	if (rc != 0) {
		const char *reason = why.code != 0 ? why.msg : libfuse_message;

		(void)rfs_err_set(err, rc, "cannot mount at %s%s%s", m->mountpoint,
		                  reason[0] != '\0' ? ": " : "", reason);
		fuse_session_destroy(m->session);
		return rc;
	}
	m->mount_id = mountpoint_id(m->mountpoint);
	rc = protocol_install(m->session);
	if (rc == 0)
		rc = device_open(m, on_session_ended);
	if (rc != 0) {
		(void)mountpoint_detach(m->mountpoint, m->mount_id);
		end_fuse_session(m);
		return rfs_err_set(err, rc, "cannot use /dev/fuse: %s", rfs_strerror(rc));
	}
	return 0;
}

int mount_start(struct mount **out, uv_loop_t *loop, struct client *c,
                const struct mount_settings *s, struct rfs_err *err)
{
	struct mount *m = mem_zalloc(sizeof(*m));
	int rc;

	RFS_MAGIC_SET(m, MOUNT_MAGIC);
	m->loop = loop;
	m->client = c;
	m->available = s->available;
	m->options = s->options;
	m->kernel_drops_names = submounts_kernel_drops_names();
	m->protocol.acl = s->options->acl;
	m->view = s->options->view;
	m->view.root = s->root;
	m->mountpoint = s->mountpoint;
	m->cluster = s->cluster;
	m->started_s = (time_t)(clock_real_ns() / 1000000000u);
	m->on_ended = s->on_ended;
	m->ctx = s->ctx;
	rc = session_start(m, s, err);
	if (rc != 0) {
		free(m);
		return rc;
	}
	(void)uv_timer_init(loop, &m->check_timer);
	(void)uv_timer_init(loop, &m->stop_timer);
	m->check_timer.data = m->stop_timer.data = m->unmount_work.data = m;
	m->n_handles = 4 + DEVICE_HANDLES;
	in_use_start(m);
	pages_start(m);
	if (m->options->notify) {
		m->notify = notify_start(m);
		m->n_handles++;
	}
	*out = m;
	return 0;
}
