/* Implements service.h. */
#include "service.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include "successor.h"
#include "../memory_file.h"
#include "../../src/base/log.h"
#include "../../src/base/service_manager.h"

/* The names of the stored descriptors. Later releases must find them; raftfs@.service names one. */
#define DEVICE_NAME "device"
#define STATE_NAME  "state"

#define INVOCATION "INVOCATION_ID" /* the same in all processes of one start of a service */

/* What the earlier process has left. */
static struct {
	int device;
	struct memory_map map;
	struct saved_mount saved;
} left;

static int covered_id = -1; /* of the dead mount below this one; -1: none */
static uv_signal_t restart_signal;
static bool is_restarting;

/* ---- storing ---- */

/* Returns another device for the connection of `device`, or -errno. */
static int clone_device(int device)
{
	uint32_t original = (uint32_t)device;
	int fd = open("/dev/fuse", O_RDWR | O_CLOEXEC), rc;

	if (fd >= 0 && ioctl(fd, FUSE_DEV_IOC_CLONE, &original) == 0)
		return fd;
	rc = -errno;
	if (fd >= 0)
		(void)close(fd);
	return rc;
}

/* The state goes first. If this process dies in between, the whole state with a clone is harmless. But
 * the device itself without the whole state would leave the unanswered requests waiting for ever. */
static int store_mount(const struct buf *state, int device)
{
	int fd = memory_file_write(state);
	bool ok;

	if (fd < 0)
		return fd;
	ok = service_manager_store(STATE_NAME, fd) && service_manager_store(DEVICE_NAME, device);
	(void)close(fd);
	return ok ? 0 : -EIO;
}

static void store_for_crash(const struct program *p)
{
	int clone = clone_device(mount_device(p->mount)), rc = clone;
	struct buf state = {0};

	if (clone >= 0) {
		rc = mount_save_connection(p->mount, &state) ? store_mount(&state, clone) : -EAGAIN;
		(void)close(clone);
	}
	buf_free(&state);
	if (rc != 0)
		log_warn(
		        "after a crash, %s would be mounted again, because raftfs cannot store its "
		        "connection: %s",
		        p->mountpoint, rfs_strerror(rc));
}

static void discard_mount(void)
{
	service_manager_discard(DEVICE_NAME);
	service_manager_discard(STATE_NAME);
}

/* ---- a restart ---- */

/* The next process then continues as after a crash. */
static _Noreturn void exit_without_state(const struct program *p, const char *why)
{
	log_error("the open files and locks in %s are lost in this restart: %s", p->mountpoint,
	          why);
	_exit(EXIT_MOUNT);
}

/* Cleaning up would answer requests and close the session, which belong to the next process. */
static void store_and_exit(void *ctx)
{
	const struct program *p = ctx;
	struct buf state = {0};
	int rc;

	mount_save(p->mount, &state);
	rc = store_mount(&state, mount_device(p->mount));
	if (rc != 0)
		exit_without_state(p, rfs_strerror(rc));
	_exit(0);
}

static void on_mount_prepared(void *ctx, bool ok)
{
	if (!ok)
		exit_without_state(ctx, "the notifier of -o notify has not ended in time");
	program_stop_node(ctx, store_and_exit, ctx);
}

static void on_restart_signal(uv_signal_t *s, int number)
{
	struct program *p = s->data;

	if (p->ending || is_restarting)
		return;
	is_restarting = true;
	log_info("received %s; calls in %s wait for the next raftfs",
	         number == SIGTERM ? "SIGTERM" : "SIGUSR1", p->mountpoint);
	if (p->candidate != NULL)
		exit_without_state(p, "another process is taking the mount over");
	mount_prepare_save(p->mount, on_mount_prepared, p);
}

/* systemd starts raftfs again after a SIGTERM from anybody else, so its unit stops with SIGINT. */
static void catch_restart_signals(struct program *p)
{
	(void)uv_signal_init(&p->loop, &restart_signal);
	restart_signal.data = p;
	(void)uv_signal_start(&restart_signal, on_restart_signal, SIGUSR1);
	uv_unref((uv_handle_t *)&restart_signal);
	if (getenv("RAFTFS_SIGTERM_RESTARTS") != NULL)
		(void)uv_signal_start(&p->term, on_restart_signal, SIGTERM);
}

/* ---- the next process ---- */

static int check_left_mount(struct program *p, int state, struct rfs_err *err)
{
	struct pollfd device = {.fd = left.device};
	int rc = memory_file_map(state, &left.map);

	if (rc != 0)
		return rfs_err_set(err, rc, "cannot read its state: %s", rfs_strerror(rc));
	if (saved_mount_read(&left.saved, left.map.p, left.map.len, err) != 0 ||
	    saved_mount_check_options(&left.saved, &p->options, p->config.name, err) != 0)
		return err->code;
	if (poll(&device, 1, 0) != 0 || realpath(p->options.mountpoint, p->mountpoint) == NULL ||
	    mountpoint_id(p->mountpoint) != left.saved.mount_id)
		return rfs_err_set(err, -ENOTCONN, "it was unmounted or aborted");
	return 0;
}

bool service_find_mount(struct program *p)
{
	const int state = service_manager_inherit(STATE_NAME);
	struct rfs_err err = {0};

	left.device = service_manager_inherit(DEVICE_NAME);
	if (left.device >= 0) {
		discard_mount();
		(void)check_left_mount(p, state, &err);
	}
	if (state >= 0)
		(void)close(state);
	if (left.device < 0)
		return false;
	if (err.code == 0) {
		p->inherited = &left.saved;
		return true;
	}
	log_warn(
	        "cannot continue the earlier mount at %s, so its open files and locks are lost: %s",
	        p->options.mountpoint, err.msg);
	memory_file_unmap(&left.map);
	(void)close(left.device);
	return false;
}

int service_resume(struct program *p)
{
	const bool has_crashed = left.saved.core == NULL;
	struct rfs_err err = {0};

	if (program_adopt_mount(p, left.device, &left.saved, &err) != 0)
		return print_error(&err, EXIT_MOUNT);
	if (has_crashed)
		log_warn("the earlier raftfs of %s has died; its open files and locks are lost",
		         p->mountpoint);
	successor_serve(p);
	memory_file_unmap(&left.map);
	return 0;
}

/* ---- serving ---- */

void service_become_ready(struct program *p)
{
	covered_id = mountpoint_covered_id(p->mountpoint);
	if (service_manager_can_store()) {
		store_for_crash(p);
		catch_restart_signals(p);
	}
	service_manager_notify("READY=1");
	service_manager_start_watchdog(&p->loop);
}

bool service_includes(pid_t pid)
{
	const char *own = getenv(INVOCATION);
	char path[64], *variable = NULL;
	bool found = false;
	size_t size = 0;
	FILE *f;

	if (own == NULL || !service_manager_can_store())
		return true;
	(void)snprintf(path, sizeof(path), "/proc/%d/environ", (int)pid);
	f = fopen(path, "re");
	while (!found && f != NULL && getdelim(&variable, &size, '\0', f) > 0)
		found = strncmp(variable, INVOCATION "=", sizeof(INVOCATION)) == 0 &&
		        strcmp(variable + sizeof(INVOCATION), own) == 0;
	free(variable);
	if (f != NULL)
		(void)fclose(f);
	return found;
}

/* ---- the end ---- */

/* A successor that fails must leave the descriptors of its predecessor alone. */
void service_stop(const struct program *p)
{
	if (p->ready && service_manager_can_store())
		discard_mount();
}

void service_end(const struct program *p)
{
	struct rfs_err err = {0};

	if (covered_id >= 0 && mountpoint_id(p->mountpoint) == covered_id &&
	    mountpoint_unmount_dead(p->mountpoint, false, &err) < 0)
		log_warn("%s", err.msg);
}
