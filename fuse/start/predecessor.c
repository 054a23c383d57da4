/* Hands the mount over to a new raftfs process, and keeps serving it if that fails (docs/internals/mount-design.md). */
#include "predecessor.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "../../src/base/shell_line.h"
#include "handover_socket.h"
#include "service.h"
#include "guardian.h"
#include "../memory_file.h"
#include "../../src/base/network/accept_pause.h"
#include "../../src/base/check.h"
#include "../../src/base/log.h"
#include "../../src/base/mem.h"
#include "../../src/base/process/service_manager.h"

/* How long the new process may take from HANDOVER_PREPARED to HANDOVER_PAUSE. The old process keeps serving the mount
 * during that time. The second limit applies if the new process must start a node. */
#define PREPARED_MS           1000u
#define PREPARED_WITH_NODE_MS 8000u
/* How long the successor may take from HANDOVER_STATE to HANDOVER_TAKEN. System calls wait during that
 * time. A large state gets more time. */
#define PAUSE_MS           700u
#define PAUSE_BYTES_PER_MS 5000u
#define PAUSE_MS_MAX       20000
/* The leader is treated as unreachable if it has not responded for this long. A mount sends it a request every second
 * (in_use.h), so a reachable leader responds more often. */
#define LEADER_SILENT_MS 1500u
/* How long to wait for a killed successor to exit, so that its node's port and files are free. */
#define KILLED_MS 2000

/* A new raftfs process that has connected, and may become the successor. */
struct candidate {
	struct program *program;
	int channel;
	pid_t pid;
	int pidfd; /* refers to the new process, or is -1 */
	/* Whether this candidate has sent HANDOVER_PREPARE. Until then, any other process that connects replaces it. */
	bool has_asked;
	bool stops_node;
	uv_poll_t readable;
	uv_timer_t timer;
	unsigned n_handles;
};

static void on_handle_closed(uv_handle_t *h)
{
	struct candidate *c = h->data;

	if (--c->n_handles > 0)
		return;
	(void)close(c->channel);
	if (c->pidfd >= 0)
		(void)close(c->pidfd);
	free(c);
}

static void drop_candidate(struct candidate *c)
{
	c->program->candidate = NULL;
	uv_close((uv_handle_t *)&c->readable, on_handle_closed);
	uv_close((uv_handle_t *)&c->timer, on_handle_closed);
}

/* ---- a failed handover ---- */

/* Start this process's node again after a failed handover. Kill the successor first, because it may hold
 * the node's port and data directory. No other failed handover kills the successor. */
static void restart_node(struct candidate *c)
{
	if (c->pidfd >= 0 && syscall(SYS_pidfd_send_signal, c->pidfd, SIGKILL, NULL, 0) == 0)
		(void)poll(&(struct pollfd){.fd = c->pidfd, .events = POLLIN}, 1, KILLED_MS);
	if (program_start_node(c->program) != 0)
		log_error("the mount continues without its node; to start the node, run: %s",
		          SHELL_LINE("raftfs", c->program->mountpoint, "--take-over").text);
}

static void continue_serving(struct candidate *c, const char *why)
{
	struct program *p = c->program;

	handover_refuse(c->channel, why);
	if (c->has_asked && !p->ending) {
		log_warn("the handover to process %d failed for %s: %s; this process keeps serving "
		         "the mount",
		         (int)c->pid, p->mountpoint, why);
		mount_continue(p->mount);
		if (c->stops_node)
			restart_node(c);
	}
	drop_candidate(c);
}

static void on_timeout(uv_timer_t *t)
{
	continue_serving(t->data, "the new process was too slow");
}

/* ---- pausing the mount and sending its state ---- */

/* Send the mount's state and /dev/fuse to the new process. Returns how many milliseconds that process may take to load
 * the state, or -errno. */
static int64_t send_state(const struct candidate *c)
{
	struct mount *m = c->program->mount;
	int fds[HANDOVER_FDS] = {-1, mount_device(m)}, rc;
	SCOPED(buf_free) struct buf state = {0};
	int64_t time_ms;

	mount_save(m, &state);
	time_ms = (int64_t)(PAUSE_MS + state.len / PAUSE_BYTES_PER_MS);
	if (time_ms > PAUSE_MS_MAX)
		time_ms = PAUSE_MS_MAX;
	fds[0] = memory_file_write(&state);
	rc = fds[0] >= 0 ? handover_send(c->channel, HANDOVER_STATE, fds, HANDOVER_FDS) : fds[0];
	if (fds[0] >= 0)
		(void)close(fds[0]);
	return rc == 0 ? time_ms : rc;
}

/* Wait for HANDOVER_TAKEN. After a timeout, shut the socket down and check once more. The new process has then either
 * sent the message or can never send it, so both processes agree on which of them serves the mount. */
static bool is_taken(const struct candidate *c, uint64_t time_ms, struct rfs_err *err)
{
	if (handover_receive(c->channel, HANDOVER_TAKEN, NULL, 0, time_ms, err) == 0)
		return true;
	(void)shutdown(c->channel, SHUT_RD);
	return handover_receive(c->channel, HANDOVER_TAKEN, NULL, 0, 0, NULL) == 0;
}

/* Send the state to the successor, and exit if it takes the mount. This blocks the event loop, so the
 * mount and the client stay exactly as they were saved. The process exits without cleaning up, because
 * that would answer requests and close the session, which now belong to the successor. */
static void hand_over(struct candidate *c)
{
	struct rfs_err err = {0};
	char main_pid[32];
	int64_t time_ms;

	/* Stop the guardian process first. Otherwise it would start a second raftfs when this one exits. */
	guardian_stop();
	time_ms = send_state(c);
	if (time_ms < 0) {
		(void)rfs_err_set(&err, (int)time_ms, "cannot send the mount's state: %s",
		                  rfs_strerror((int)time_ms));
	} else if (is_taken(c, (uint64_t)time_ms, &err)) {
		(void)close(c->program->listener_fd);
		(void)snprintf(main_pid, sizeof(main_pid), "MAINPID=%d", (int)c->pid);
		service_manager_notify(main_pid);
		service_manager_flush();
		log_info("handover complete: process %d now serves %s", (int)c->pid,
		         c->program->mountpoint);
		_exit(0);
	}
	if (guardian_is_wanted() && c->program->ready)
		service_store_for_crash();
	uv_update_time(&c->program->loop);
	continue_serving(c, err.msg);
}

/* ---- preparing the handover ---- */

static void on_message(uv_poll_t *readable, int status, int events);

static void on_prepared(void *ctx)
{
	struct candidate *c = ctx;

	if (handover_send(c->channel, HANDOVER_PREPARED, NULL, 0) != 0) {
		continue_serving(c, "the other process has exited");
		return;
	}
	uv_update_time(&c->program->loop);
	(void)uv_poll_start(&c->readable, UV_READABLE, on_message);
	(void)uv_timer_start(&c->timer, on_timeout,
	                     c->program->runs_node ? PREPARED_WITH_NODE_MS : PREPARED_MS, 0);
}

static void on_mount_prepared(void *ctx, bool ok)
{
	struct candidate *c = ctx;

	if (!ok) {
		continue_serving(c, "the helper process of -o notify did not exit in time");
		return;
	}
	c->stops_node = c->program->runs_node;
	program_stop_node(c->program, on_prepared, c);
}

static int check_successor(const struct candidate *c, struct rfs_err *err)
{
	if (c->program->ending)
		return rfs_err_set(err, -ESHUTDOWN, "the mount is being unmounted");
	if (!service_includes(c->pid))
		return rfs_err_set(err, -EPERM,
		                   "a service runs this mount. Run 'raftctl upgrade' or 'systemctl "
		                   "reload' instead");
	return 0;
}

static void on_message(uv_poll_t *readable, int status, int)
{
	struct candidate *c = readable->data;
	const enum handover_kind next = c->has_asked ? HANDOVER_PAUSE : HANDOVER_PREPARE;
	struct rfs_err err = {0};

	(void)status; /* ignored, because handover_receive() gets the same error */
	(void)uv_poll_stop(readable);
	if (handover_receive(c->channel, next, NULL, 0, 0, &err) != 0 ||
	    check_successor(c, &err) != 0) {
		continue_serving(c, err.msg);
	} else if (next == HANDOVER_PAUSE) {
		hand_over(c);
	} else {
		c->has_asked = true;
		mount_prepare_save(c->program->mount, on_mount_prepared, c);
	}
}

/* ---- offering the mount to a process that connects ---- */

static void encode_offer(const struct program *p, const struct buf *mount, struct buf *out)
{
	struct handover_offer offer = {.mount = mount->data,
	                               .mount_len = (uint32_t)mount->len,
	                               .args = p->args.data,
	                               .args_len = (uint32_t)p->args.len,
	                               .runs_node = p->runs_node,
	                               .watchdog_ms = guardian_watchdog_ms()};
	struct client_info info;

	client_get_info(p->client, &info);
	offer.has_leader = info.connected && info.leader_seen_ms < LEADER_SILENT_MS;
	(void)snprintf(offer.mountpoint, sizeof(offer.mountpoint), "%s", p->mountpoint);
	(void)snprintf(offer.directory, sizeof(offer.directory), "%s", p->directory);
	(void)snprintf(offer.cluster_file, sizeof(offer.cluster_file), "%s", p->cluster_file);
	if (p->client_keeper.tls != NULL)
		memcpy(offer.cert_name, tls_context_name(p->client_keeper.tls)->name,
		       sizeof(offer.cert_name));
	fields_put(out, &handover_offer_fields, &offer);
}

/* Describe the mount to a process that has connected. Returns NULL, or a text that says why the mount cannot be handed
 * over now. */
static const char *send_offer(const struct program *p, int channel)
{
	struct buf mount = {0}, offer = {0};
	int fd, rc;

	if (p->candidate != NULL && p->candidate->has_asked)
		return "another handover is in progress";
	if (p->ending || !mount_save_connection(p->mount, &mount))
		return "it is being mounted or unmounted";
	encode_offer(p, &mount, &offer);
	fd = memory_file_write(&offer);
	rc = fd >= 0 ? handover_send(channel, HANDOVER_OFFER, &fd, 1) : fd;
	if (fd >= 0)
		(void)close(fd);
	buf_free(&offer);
	buf_free(&mount);
	return rc == 0 ? NULL : rfs_strerror(rc);
}

static void add_candidate(struct program *p, int channel, pid_t pid)
{
	struct candidate *c = mem_alloc(sizeof(*c));

	*c = (struct candidate){.program = p,
	                        .channel = channel,
	                        .pid = pid,
	                        .pidfd = (int)syscall(SYS_pidfd_open, pid, 0),
	                        .n_handles = 2};
	rfs_check(uv_poll_init(&p->loop, &c->readable, channel) == 0);
	(void)uv_timer_init(&p->loop, &c->timer);
	c->readable.data = c->timer.data = c;
	uv_unref((uv_handle_t *)&c->readable);
	uv_unref((uv_handle_t *)&c->timer);
	(void)uv_poll_start(&c->readable, UV_READABLE, on_message);
	if (p->candidate != NULL)
		continue_serving(p->candidate, "another handover is in progress");
	p->candidate = c;
}

static struct accept_pause listener_pause;

static void on_connection(uv_poll_t *listener, int, int)
{
	struct program *p = listener->data;
	const char *refusal;
	pid_t pid = 0;
	int channel = handover_accept(p->listener_fd, &pid);

	if (accept_must_pause(channel))
		accept_pause_start(&listener_pause);
	if (channel < 0)
		return;
	refusal = send_offer(p, channel);
	if (refusal == NULL) {
		add_candidate(p, channel, pid);
		return;
	}
	handover_refuse(channel, refusal);
	(void)close(channel);
}

void predecessor_listen(struct program *p)
{
	p->listener_fd = handover_listen(p->mountpoint, HANDOVER_SERVER);
	if (p->listener_fd < 0) {
		log_warn("a handover of %s will not be possible, because raftfs cannot listen for "
		         "a new process: %s",
		         p->mountpoint, rfs_strerror(p->listener_fd));
		return;
	}
	rfs_check(uv_poll_init(&p->loop, &p->listener, p->listener_fd) == 0);
	p->listener.data = p;
	accept_pause_init(&listener_pause, &p->listener, on_connection);
	uv_unref((uv_handle_t *)&p->listener);
	(void)uv_poll_start(&p->listener, UV_READABLE, on_connection);
}
