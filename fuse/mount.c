/* Mounts the shared directory, and unmounts it. */
#include "mount.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "available/available.h"
#include "core/core.h"
#include "core/ops.h"
#include "core/request.h"
#include "device.h"
#include "fuse_protocol.h"
#include "kernel_mount.h"
#include "mountpoint.h"
#include "notify/notify.h"
#include "shell.h"
#include "submounts.h"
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
	struct linux_mount *m = linux_mount_of(userdata);

	protocol_choose_features(&m->protocol, conn);
	if (m->core.options->acl)
		ops_learn_root_acl(&m->core);
}

/* ---- stopping ---- */

/* The mountpoint is already unmounted. fuse_session_unmount() must not unmount another file system
 * that may be mounted there now. It does nothing if poll(2) of the session's descriptor returns
 * POLLERR, so replace the descriptor by a pipe without a reader. */
static void end_fuse_session(struct linux_mount *m)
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

static void free_if_stopped(struct linux_mount *m)
{
	void (*stopped)(void *ctx) = m->stopped;
	void *ctx = m->stopped_ctx;

	if (m->n_handles > 0)
		return;
	end_fuse_session(m);
	mount_free(&m->core);
	buf_free(&m->submounts.paths);
	device_free(m);
	free(m);
	stopped(ctx);
}

static void on_handle_closed(uv_handle_t *h)
{
	struct linux_mount *m = linux_mount_of(h->data);

	m->n_handles--;
	free_if_stopped(m);
}

static void on_notify_stopped(struct mount *core)
{
	struct linux_mount *m = linux_mount_of(core);

	free(m->notify);
	m->notify = NULL;
	m->n_handles--;
	free_if_stopped(m);
}

static void close_mount(struct linux_mount *m)
{
	mount_close(&m->core);
	device_close(m, on_handle_closed);
	shell_close(m, on_handle_closed);
	uv_close((uv_handle_t *)&m->stop_timer, on_handle_closed);
	if (m->notify != NULL)
		notify_stop(m->notify, on_notify_stopped);
}

/* Close a stopping mount as soon as it has no unanswered request. */
static void close_if_idle(struct mount *core)
{
	struct linux_mount *m = linux_mount_of(core);

	if (!core->closing && !m->unmounting && core->requests == NULL && core->pages.removing == 0)
		close_mount(m);
}

static void on_stop_timer(uv_timer_t *t)
{
	close_mount(t->data);
}

/* Unmount in the thread pool, because the event loop must answer the kernel's last requests. */
static void unmount_work(uv_work_t *work)
{
	struct linux_mount *m = work->data;
	int rc = mountpoint_detach(m->core.mountpoint, m->mount_id);

	if (rc != 0)
		log_warn("cannot unmount %s: %s", m->core.mountpoint, rfs_strerror(rc));
}

static void unmount_done(uv_work_t *work, int status)
{
	struct linux_mount *m = linux_mount_of(work->data);

	(void)status;
	m->unmounting = false;
	(void)uv_timer_start(&m->stop_timer, on_stop_timer, STOP_GRACE_MS, 0);
	close_if_idle(&m->core);
}

void mount_stop(struct mount *core, void (*stopped)(void *ctx), void *ctx)
{
	struct linux_mount *m = linux_mount_of(core);

	m->stopped = stopped;
	m->stopped_ctx = ctx;
	core->on_request_ended = close_if_idle;
	if (m->session_ended) {
		close_mount(m);
		return;
	}
	m->unmounting = true;
	(void)uv_queue_work(m->loop, &m->unmount_work, unmount_work, unmount_done);
}

static void on_session_ended(struct linux_mount *m)
{
	if (m->stopped == NULL)
		m->on_ended(m->ctx);
	else
		close_if_idle(&m->core);
}

/* ---- read=available ---- */

void mount_update_available(struct mount *m)
{
	struct available_state state = available_state(linux_mount_of(m)->available);
	struct notify *notify = linux_mount_of(m)->notify;

	if (notify != NULL && state.stale && !m->stale)
		notify_pause(notify);
	if (notify != NULL && !state.stale && m->stale)
		notify_resume(notify, m->first_stale_index);
	if (!state.stale)
		m->first_stale_index = 0;
	m->stale = state.stale;
	m->stale_since_s = state.stale_since_s;
	/* Until the inode of subdir= is known, requests wait, with FS_ROOT_INO as a placeholder. */
	m->view.root = state.root != 0 ? state.root : FS_ROOT_INO;
	requests_reroute(m);
}

/* ---- starting ---- */

static int session_start(struct linux_mount *m, const struct mount_settings *s, struct rfs_err *err)
{
	const struct kernel_mount kernel = {s->options, s->cluster, s->mountpoint};
	char *options = kernel_mount_options(&kernel, kernel_has_selinux());
	struct fuse_lowlevel_ops ops = mount_operations;
	char *argv[] = {"raftfs", "-o", options, NULL};
	struct fuse_args args = FUSE_ARGS_INIT(3, argv);
	struct rfs_err why = {0};
	int rc = 0;

	fuse_set_log_func(on_libfuse_log);
	libfuse_message[0] = '\0';
	ops.init = op_init;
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

		(void)rfs_err_set(err, rc, "cannot mount at %s%s%s", s->mountpoint,
		                  reason[0] != '\0' ? ": " : "", reason);
		fuse_session_destroy(m->session);
		return rc;
	}
	m->mount_id = mountpoint_id(s->mountpoint);
	rc = protocol_install(m->session);
	if (rc == 0)
		rc = device_open(m, on_session_ended);
	if (rc != 0) {
		(void)mountpoint_detach(s->mountpoint, m->mount_id);
		end_fuse_session(m);
		return rfs_err_set(err, rc, "cannot use /dev/fuse: %s", rfs_strerror(rc));
	}
	return 0;
}

int mount_start(struct mount **out, uv_loop_t *loop, struct client *c,
                const struct mount_settings *s, struct rfs_err *err)
{
	struct linux_mount *m = mem_zalloc(sizeof(*m));
	const struct mount_setup setup = {.shell = &linux_shell,
	                                  .client = c,
	                                  .options = s->options,
	                                  .mountpoint = s->mountpoint,
	                                  .cluster = s->cluster,
	                                  .root = s->root,
	                                  .at = s->at,
	                                  .id = clock_random_u64(),
	                                  .pid = getpid(),
	                                  .uid = geteuid(),
	                                  .gid = getegid(),
	                                  .kernel_drops_names = submounts_kernel_drops_names()};
	int rc;

	m->loop = loop;
	m->available = s->available;
	m->protocol.acl = s->options->acl;
	m->on_ended = s->on_ended;
	m->ctx = s->ctx;
	rc = session_start(m, s, err);
	if (rc != 0) {
		free(m);
		return rc;
	}
	(void)uv_timer_init(loop, &m->stop_timer);
	m->stop_timer.data = m->unmount_work.data = m;
	m->n_handles = 1 + SHELL_HANDLES + DEVICE_HANDLES;
	shell_open(m);
	mount_init(&m->core, &setup);
	if (s->options->notify) {
		m->notify = notify_start(&m->core);
		m->n_handles++;
	}
	*out = &m->core;
	return 0;
}
