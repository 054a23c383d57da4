/* Leaves the mount to the next process in a restart, and continues a mount that an earlier process
 * has left (service.h). */
#include "restart.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "service.h"
#include "successor.h"
#include "../crash_journal.h"
#include "../memory_file.h"
#include "../../src/base/log.h"

/* ---- the old process ---- */

static bool is_restarting;

/* Exit without saving the open files and locks. The next process then continues the mount in the same way as after a
 * crash. */
[[noreturn]] static void exit_without_state(const struct program *p, const char *why)
{
	log_error("the open files and locks in %s are lost in this restart: %s", p->mountpoint,
	          why);
	_exit(EXIT_MOUNT);
}

/* Save the state for the next process, and exit without cleaning up. Cleaning up would answer requests
 * and close the session, which belong to the next process. */
static void store_and_exit(void *ctx)
{
	const struct program *p = ctx;
	struct buf state = {0};
	int rc;

	mount_save(p->mount, &state);
	rc = service_store(&state, mount_device(p->mount));
	if (rc != 0)
		exit_without_state(p, rfs_strerror(rc));
	_exit(0);
}

static void on_mount_prepared(void *ctx, bool ok)
{
	if (!ok)
		exit_without_state(ctx, "the helper process of -o notify did not exit in time");
	program_stop_node(ctx, store_and_exit, ctx);
}

/* SIGUSR1 asks for a restart. SIGTERM does too if $RAFTFS_SIGTERM_RESTARTS is set, as in the systemd unit. The reason
 * is that systemd starts raftfs again after a SIGTERM from another process. To stop raftfs permanently, the unit sends
 * SIGINT. */
bool restart_handle_signal(struct program *p, int number)
{
	if (!p->ready || number == SIGINT ||
	    (number == SIGTERM && getenv("RAFTFS_SIGTERM_RESTARTS") == NULL))
		return false;
	if (is_restarting)
		return true;
	is_restarting = true;
	log_info("received SIG%s; system calls in %s wait for the next raftfs",
	         sigabbrev_np(number), p->mountpoint);
	if (p->candidate != NULL)
		exit_without_state(p, "a handover is in progress");
	mount_prepare_save(p->mount, on_mount_prepared, p);
	return true;
}

/* ---- the next process ---- */

/* The descriptors and the saved state that the previous raftfs process has left for this one. */
static struct {
	int fds[SERVICE_FDS];
	struct memory_map map;
	struct saved_mount saved;
} left;

static int check_left_mount(struct program *p, struct rfs_err *err)
{
	struct pollfd device = {.fd = left.fds[SERVICE_DEVICE]};
	int rc = memory_file_map(left.fds[SERVICE_STATE], &left.map);

	if (rc != 0)
		return rfs_err_set(err, rc, "cannot read its state: %s", rfs_strerror(rc));
	if (saved_mount_read(&left.saved, left.map.p, left.map.len, err) != 0)
		return err->code;
	if (poll(&device, 1, 0) != 0 || realpath(p->options.mountpoint, p->mountpoint) == NULL ||
	    mountpoint_id(p->mountpoint) != left.saved.mount_id)
		return rfs_err_set(err, -ENOTCONN, "it was unmounted or aborted");
	return program_adapt_options(p, &left.saved, err);
}

bool restart_find_mount(struct program *p)
{
	struct rfs_err err = {0};

	if (!service_take_stored(p->options.mountpoint, left.fds))
		return false;
	if (check_left_mount(p, &err) == 0) {
		(void)close(left.fds[SERVICE_STATE]);
		p->inherited = &left.saved;
		return true;
	}
	log_warn("the open files and locks in %s are lost, because the mount cannot continue: %s",
	         p->options.mountpoint, err.msg);
	memory_file_unmap(&left.map);
	service_close_taken(left.fds);
	return false;
}

int restart_resume(struct program *p)
{
	const bool has_crashed = left.saved.core == NULL;
	struct rfs_err err = {0};

	if (program_adopt_mount(p, left.fds[SERVICE_DEVICE], &left.saved, &err) != 0)
		return print_error(&err, EXIT_MOUNT);
	if (has_crashed) {
		log_warn("the previous raftfs process for %s died; its open files and locks are "
		         "lost",
		         p->mountpoint);
		p->mount->notify_counts.last_index =
		        crash_journal_notified(left.fds[SERVICE_JOURNAL]);
	}
	successor_serve(p);
	if (left.fds[SERVICE_OLD_DEVICE] >= 0)
		crash_journal_resume(p->mount, left.fds[SERVICE_JOURNAL],
		                     left.fds[SERVICE_OLD_DEVICE]);
	memory_file_unmap(&left.map);
	return 0;
}
