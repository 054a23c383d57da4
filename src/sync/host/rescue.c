#include "rescue.h"

#include <errno.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../../base/process/inherited.h"
#include "../../base/process/subprocess.h"
#include "../../process/runner/runner.h"

#define SOCKETS_MAX 256

static void send_byte(int channel)
{
	(void)send(channel, "", 1, MSG_NOSIGNAL);
}

/* Wait for one byte from the other process. Returns false if that process has exited. */
static bool receive_byte(int channel)
{
	char byte;
	ssize_t n;

	while ((n = read(channel, &byte, 1)) < 0 && errno == EINTR)
		continue;
	return n == 1;
}

static void bring_back_good(struct view *view, const struct steps *killed)
{
	const struct sync_caller offline = {connection_new(0, NULL), .dialog = killed->caller->log,
	                                    .show_output = killed->caller->show_output};
	const struct state_dir *state = view->state;
	struct steps steps = {&offline, killed->request, .state = state};
	struct sync_report stored;
	struct rfs_err err = {0};
	int rc;

	view_close(view);
	if (view_open(view) != 0 ||
	    !sync_report_parse(fs_str_of_buf(&view->copies.report), &stored))
		return;
	rc = view_show(view, stored.good_copy, VIEW_LASTING, &err);
	(void)state_lock(state, STATE_READY);
	if (rc == 0 && stored.testing.id != 0)
		rc = steps_reload_good(&steps, stored.good.number, stored.health == SYNC_HEALTHY,
		                       &err);
	unit_lock_close(&steps.lock);
	state_log(state, "sync was killed while it was testing a version on this host; %s",
	          rc == 0 ? "restored the previous files" : err.msg);
}

/* Close the sockets that this process inherited from sync, so that sync's connections to the cluster close when sync
 * dies. libuv's pipes must stay open, because libuv itself closes them after each fork(2). */
static void close_sockets(int except)
{
	struct stat st;

	for (int fd = STDERR_FILENO + 1; fd < except + SOCKETS_MAX; fd++)
		if (fd != except && fstat(fd, &st) == 0 && S_ISSOCK(st.st_mode))
			(void)close(fd);
}

[[noreturn]] static void run_rescuer(int channel, struct view *view, const struct steps *steps)
{
	(void)setsid();
	(void)prctl(PR_SET_NAME, "sync-rescuer");
	runner_catch_signals();
	disk_set_tick(NULL, NULL);
	inherited_close();
	close_sockets(channel);
	/* Close this process's descriptor of the local directory. Otherwise sync would find that another process has
	 * the directory open, and would not swap the directory for a new one (holders.h). */
	disk_close(view->state->dir_fd);
	view->state->dir_fd = -1;
	if (state_lock(view->state, STATE_RESCUE) != 0)
		_exit(1);
	send_byte(channel);
	if (!receive_byte(channel))
		bring_back_good(view, steps);
	_exit(0);
}

int rescuer_start(struct rescuer *r, struct view *view, const struct steps *steps)
{
	int ends[2];
	pid_t pid;

	if (r->pid != 0)
		return 0;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return -errno;
	(void)fflush(stdout);
	if ((pid = subprocess_fork(0)) == 0)
		run_rescuer(ends[1], view, steps);
	(void)close(ends[1]);
	*r = (struct rescuer){pid, ends[0]};
	if (receive_byte(r->channel))
		return 0;
	rescuer_dismiss(r);
	return pid < 0 ? pid : -ECHILD;
}

void rescuer_dismiss(struct rescuer *r)
{
	if (r->pid == 0)
		return;
	send_byte(r->channel);
	(void)close(r->channel);
	(void)subprocess_wait(r->pid);
	r->pid = 0;
}
