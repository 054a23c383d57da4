/* Mounts the shared directory or continues the mount of another process, and unmounts it. */
#include "mount.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>
#include "available/available.h"
#include "proc/processes.h"
#include "core/core.h"
#include "core/caches/kernel_cache.h"
#include "core/requests/request.h"
#include "core/requests/reroute.h"
#include "core/requests/top_query.h"
#include "core/handover/messages.h"
#include "core/handover/resume.h"
#include "core/handover/saved_core.h"
#include "crash_journal.h"
#include "device.h"
#include "fuse_protocol.h"
#include "kernel_mount.h"
#include "mountpoint.h"
#include "notify/notify.h"
#include "shell.h"
#include "status_name.h"
#include "proc/submounts.h"
#include "../src/base/clock.h"
#include "../src/base/log.h"
#include "../src/base/mem.h"
#include "../src/client/handover.h"
#include "../src/model/object.h"

#define STOP_GRACE_MS      2000u /* when the mount stops, unanswered requests get this time */
#define FUSE_DEVICE_NUMBER makedev(10, 229)

/* The last warning or error of libfuse. If mounting fails, only this message says why. */
static char libfuse_message[256];

__attribute__((format(printf, 2, 0))) static void on_libfuse_log(enum fuse_log_level level,
                                                                 const char *fmt, va_list args)
{
	static struct log_limit limit;
	char line[sizeof(libfuse_message)];

	(void)vsnprintf(line, sizeof(line), fmt, args);
	line[strcspn(line, "\n")] = '\0';
	if (level <= FUSE_LOG_WARNING) {
		(void)snprintf(libfuse_message, sizeof(libfuse_message), "%s", line);
		if (log_limit_allows(&limit, "warnings of libfuse"))
			log_warn("%s", line);
	} else if (line[0] != '\0') {
		log_debug("%s", line);
	}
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

static void release_handle(struct linux_mount *m)
{
	void (*stopped)(void *ctx) = m->stopped;
	void *ctx = m->stopped_ctx;

	if (--m->n_handles > 0)
		return;
	end_fuse_session(m);
	mount_free(&m->core);
	buf_free(&m->submounts.paths);
	crash_journal_free(&m->journal);
	device_free(m);
	free(m);
	stopped(ctx);
}

static void on_handle_closed(uv_handle_t *h)
{
	release_handle(linux_mount_of(h->data));
}

static void on_notify_stopped(struct mount *core)
{
	struct linux_mount *m = linux_mount_of(core);

	free(m->notify);
	m->notify = NULL;
	release_handle(m);
}

static void close_mount(struct linux_mount *m)
{
	if (m->notify != NULL) /* first, because it may hold requests */
		notify_stop(m->notify, on_notify_stopped);
	mount_close(&m->core);
	device_close(m, on_handle_closed);
	shell_close(m, on_handle_closed);
	status_name_close(m, on_handle_closed);
	uv_close((uv_handle_t *)&m->stop_timer, on_handle_closed);
}

static void on_stop_timer(uv_timer_t *t)
{
	close_mount(t->data);
}

/* Close a stopping mount as soon as it has no unanswered request. A request can end inside a
 * function that still uses the mount, so the event loop closes it, and not this call. */
static void close_if_idle(struct mount *core)
{
	struct linux_mount *m = linux_mount_of(core);

	if (!core->closing && !m->unmounting && core->requests == NULL &&
	    core->pages.removing == 0 && core->kernel_cache.hold_until_ms == 0) {
		m->is_drained = true;
		(void)uv_timer_start(&m->stop_timer, on_stop_timer, 0, 0);
	}
}

/* Unmount in the thread pool, because the event loop must answer the kernel's last requests. */
static void unmount_work(uv_work_t *work)
{
	struct linux_mount *m = work->data;
	int rc = mountpoint_detach(m->core.mountpoint, m->mount_id);

	if (rc != 0)
		log_warn("cannot unmount %s: %s", m->core.mountpoint, rfs_strerror(rc));
}

static void unmount_done(uv_work_t *work, int)
{
	struct linux_mount *m = linux_mount_of(work->data);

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
	kernel_cache_drop(core, OBJECT_ALL); /* the lease ends with the client */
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
	struct available_state state = available_state(m->available);
	struct notify *notify = linux_mount_of(m)->notify;

	if (notify != NULL && state.stale && !m->stale)
		notify_pause(notify);
	if (notify != NULL && !state.stale && m->stale)
		notify_resume(notify, m->first_stale_index);
	if (!state.stale)
		m->first_stale_index = 0;
	m->stale = state.stale;
	m->stale_since_s = state.stale_since_s;
	/* Until a quorum has named the inode of subdir=, the source's stands in, or the placeholder FS_ROOT_INO. */
	if (m->top.state == TOP_UNKNOWN)
		m->view.root = state.root != 0 ? state.root : FS_ROOT_INO;
	requests_reroute(m);
}

/* ---- at= ---- */

void mount_set_point(struct mount *m, uint64_t at)
{
	top_query_set_point(m, at != 0 ? at : MOUNT_AT_MISSING);
}

/* ---- starting ---- */

static struct linux_mount *mount_new(uv_loop_t *loop, struct client *c,
                                     const struct mount_settings *s)
{
	struct linux_mount *m = mem_zalloc(sizeof(*m));
	const bool lacks_point = s->options->at != NULL && s->at == 0;
	const struct mount_setup setup = {.shell = &linux_shell,
	                                  .client = c,
	                                  .options = s->options,
	                                  .mountpoint = s->mountpoint,
	                                  .cluster = s->cluster,
	                                  .root = s->root,
	                                  .at = lacks_point ? MOUNT_AT_UNKNOWN : s->at,
	                                  .id = clock_random_u64(),
	                                  .pid = getpid(),
	                                  .uid = geteuid(),
	                                  .gid = getegid(),
	                                  .tick_ms = shell_tick_ms(),
	                                  .kernel_drops_names = submounts_kernel_drops_names()};

	m->loop = loop;
	m->protocol.acl = s->options->acl;
	m->protocol.idmap = s->options->idmap == IDMAP_ON ||
	                    (s->options->idmap == IDMAP_DEFAULT && s->options->allow_other &&
	                     caller_is_always_visible());
	m->on_ended = s->on_ended;
	m->ctx = s->ctx;
	mount_init(&m->core, &setup);
	m->core.available = s->available;
	return m;
}

static int create_session(struct linux_mount *m, const struct kernel_mount *kernel,
                          struct rfs_err *err)
{
	char *options = kernel_mount_options(kernel, kernel_has_selinux());
	struct fuse_lowlevel_ops ops = mount_operations;
	char *argv[] = {"raftfs", "-o", options, NULL};
	struct fuse_args args = FUSE_ARGS_INIT(3, argv);
	int rc = 0;

	fuse_set_log_func(on_libfuse_log);
	libfuse_message[0] = '\0';
	ops.init = protocol_on_init;
	status_name_wrap_operations(&ops);
	if (kernel->options->notify)
		notify_wrap_operations(&ops);
	m->session = fuse_session_new(&args, &ops, sizeof(ops), m);
	fuse_opt_free_args(&args);
	if (m->session == NULL)
		rc = rfs_err_set(err, -EINVAL, "libfuse rejects the mount options %s: %s", options,
		                 libfuse_message);
	free(options);
	return rc;
}

static int open_device(struct linux_mount *m)
{
	return messages_start_session(m->session) ? device_open(m, on_session_ended) : -EPROTO;
}

/* After an error, m->session is destroyed. */
static int mount_session(struct linux_mount *m, const struct kernel_mount *kernel,
                         struct rfs_err *err)
{
	struct rfs_err why = {0};
	int rc;

	protocol_raise_page_limit(&m->protocol);
	rc = kernel_mount(m->session, kernel, &why);
	if (rc != 0) {
		const char *reason = why.code != 0 ? why.msg : libfuse_message;

		(void)rfs_err_set(err, rc, "cannot mount at %s%s%s", kernel->mountpoint,
		                  reason[0] != '\0' ? ": " : "", reason);
		fuse_session_destroy(m->session);
		return rc;
	}
	m->mount_id = mountpoint_id(kernel->mountpoint);
	rc = open_device(m);
	if (rc != 0) {
		(void)mountpoint_detach(kernel->mountpoint, m->mount_id);
		end_fuse_session(m);
		return rfs_err_set(err, rc, "cannot use /dev/fuse: %s", rfs_strerror(rc));
	}
	return 0;
}

static void begin_core(struct linux_mount *m)
{
	(void)uv_timer_init(m->loop, &m->stop_timer);
	m->stop_timer.data = m->unmount_work.data = m;
	m->n_handles = 1 + SHELL_HANDLES + DEVICE_HANDLES + STATUS_NAME_HANDLES;
	shell_open(m);
	status_name_open(m);
	mount_begin(&m->core);
}

static void start_notify(struct linux_mount *m)
{
	if (!m->core.options->notify) {
		m->core.notify_counts = (struct notify_counts){0};
		m->core.notify_closes = (struct fs_str){0};
		return;
	}
	m->notify = notify_start(&m->core);
	m->n_handles++;
}

int mount_start(struct mount **out, uv_loop_t *loop, struct client *c,
                const struct mount_settings *s, struct rfs_err *err)
{
	const struct kernel_mount kernel = {s->options, s->cluster, s->mountpoint};
	struct linux_mount *m = mount_new(loop, c, s);
	int rc = create_session(m, &kernel, err);

	if (rc == 0)
		rc = mount_session(m, &kernel, err);
	if (rc != 0) {
		free(m);
		return rc;
	}
	begin_core(m);
	start_notify(m);
	*out = &m->core;
	return 0;
}

/* ---- continuing the mount of another process ---- */

static bool is_fuse_device(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && S_ISCHR(st.st_mode) && st.st_rdev == FUSE_DEVICE_NUMBER;
}

/* After an error, m->session does not exist. */
static int load_mount(struct linux_mount *m, const struct kernel_mount *kernel,
                      const struct saved_mount *saved, struct rfs_err *err)
{
	int rc = saved_mount_check_options(saved, kernel->options, kernel->cluster, err);

	m->protocol.idmap = saved->idmap;
	if (rc == 0 && !protocol_inherit_init(&m->protocol, saved->init, saved->init_len))
		rc = rfs_err_set(err, RFS_ECORRUPT, "the state has no valid INIT request");
	if (rc == 0)
		rc = create_session(m, kernel, err);
	if (rc != 0 || saved->core == NULL)
		return rc;
	rc = saved_core_load(&m->core, saved->core, saved->core_len, &m->saved_requests, err);
	if (rc != 0)
		fuse_session_destroy(m->session);
	return rc;
}

int mount_adopt(struct mount **out, uv_loop_t *loop, struct client *c,
                const struct mount_settings *s, int device, const struct saved_mount *saved,
                struct rfs_err *err)
{
	const struct kernel_mount kernel = {s->options, s->cluster, s->mountpoint};
	struct linux_mount *m = mount_new(loop, c, s);
	int rc = is_fuse_device(device)
	                 ? load_mount(m, &kernel, saved, err)
	                 : rfs_err_set(err, -EBADF, "the descriptor is not one of /dev/fuse");

	if (rc != 0) {
		mount_free(&m->core);
		free(m);
		return rc;
	}
	m->mount_id = (int)saved->mount_id;
	m->core.view.root = s->root; /* the saved core may have an inode that no quorum has confirmed */
	rfs_check(kernel_mount_adopt(m->session, device) && open_device(m) == 0);
	begin_core(m);
	protocol_begin(m);
	if (s->available != NULL && s->options->subdir != NULL && saved->root != 0)
		available_set_root(s->available, saved->root);
	if (s->available != NULL && saved->stale)
		available_assume_stale(s->available, (time_t)saved->stale_since_s);
	*out = &m->core;
	return 0;
}

void mount_serve(struct mount *core)
{
	struct linux_mount *m = linux_mount_of(core);

	uv_update_time(m->loop);
	client_await_session(core->client, false);
	start_notify(m);
	if (core->available != NULL)
		mount_update_available(core);
	resume_requests(core, m->session, m->saved_requests);
	m->saved_requests = (struct reader){0};
	status_name_refresh(m);
}

/* ---- saving ---- */

int mount_device(const struct mount *m)
{
	return fuse_session_fd(linux_mount_of(m)->session);
}

static bool is_remounted(const struct linux_mount *m)
{
	uint64_t flags;

	return kernel_mount_read_flags(m->mount_id, &flags) &&
	       ((flags ^ options_kernel_flags(m->core.options)) & MS_RDONLY) != 0;
}

static void begin_saving(const struct linux_mount *m, struct buf *state)
{
	struct saved_mount s = {.init = (const uint8_t *)m->protocol.init,
	                        .init_len = m->protocol.init_len,
	                        .mount_id = m->mount_id,
	                        .root = m->core.view.root,
	                        .at = m->core.at < MOUNT_AT_MISSING ? m->core.at : 0,
	                        .idmap = m->protocol.idmap,
	                        .is_remounted = is_remounted(m),
	                        .stale = m->core.stale,
	                        .stale_since_s = m->core.stale_since_s};

	if (m->core.top.state == TOP_UNKNOWN || m->core.lost.has_root)
		s.root = 0;
	saved_mount_begin(state, &s, m->core.options, m->core.cluster);
}

bool mount_save_connection(const struct mount *core, struct buf *state)
{
	const struct linux_mount *m = linux_mount_of(core);

	if (m->protocol.init_len == 0)
		return false;
	begin_saving(m, state);
	saved_mount_finish(state);
	return true;
}

void mount_save(const struct mount *m, struct buf *state)
{
	begin_saving(linux_mount_of(m), state);
	saved_core_write(m, state);
	saved_mount_finish(state);
}

void mount_prepare_save(struct mount *m, void (*done)(void *ctx, bool ok), void *ctx)
{
	if (linux_mount_of(m)->notify != NULL)
		notify_suspend(linux_mount_of(m)->notify, done, ctx);
	else
		done(ctx, true);
}

void mount_continue(struct mount *m)
{
	if (linux_mount_of(m)->notify != NULL)
		notify_continue(linux_mount_of(m)->notify);
}
