#include "rescue.h"

#include <errno.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../../base/inherited.h"
#include "../../base/subprocess.h"
#include "../run/runner.h"
#include "disk.h"
#include "steps.h"
#include "view.h"

#define SOCKETS_MAX 256

static void send_byte(int channel)
{
	(void)send(channel, "", 1, MSG_NOSIGNAL);
}

/* Returns false if the other process has ended. */
static bool receive_byte(int channel)
{
	char byte;
	ssize_t n;

	while ((n = read(channel, &byte, 1)) < 0 && errno == EINTR)
		continue;
	return n == 1;
}

static void bring_back_good(const struct state_dir *state, const struct sync_options *options)
{
	static struct ctl offline;
	struct steps steps = {.ctl = &offline, .options = options, .state = state};
	struct sync_report stored;
	struct rfs_err err = {0};
	int rc;

	if (!state_load_report(state, &stored))
		return;
	rc = state_explain(state, view_show(state, stored.good_copy), "restore", &err);
	(void)state_lock(state, STATE_READY);
	if (rc == 0 && stored.testing.id != 0)
		rc = steps_reload_good(&steps, stored.good.number, &err);
	(void)ctl_error(&offline, CTL_DONE, "%s: sync was killed in a test; %s", options->key,
	                rc == 0 ? "the good files are back" : err.msg);
}

/* The connections must end with sync. libuv's pipes stay open, because libuv closes them after each fork(2). */
static void close_sockets(int except)
{
	struct stat st;

	for (int fd = STDERR_FILENO + 1; fd < except + SOCKETS_MAX; fd++)
		if (fd != except && fstat(fd, &st) == 0 && S_ISSOCK(st.st_mode))
			(void)close(fd);
}

static _Noreturn void run_rescuer(int channel, const struct state_dir *state,
                                  const struct sync_options *options)
{
	(void)setsid();
	(void)prctl(PR_SET_NAME, "sync-rescuer");
	runner_catch_signals();
	disk_set_tick(NULL, NULL);
	inherited_close();
	close_sockets(channel);
	if (state_lock(state, STATE_RESCUE) != 0)
		_exit(1);
	send_byte(channel);
	if (!receive_byte(channel))
		bring_back_good(state, options);
	_exit(0);
}

int rescuer_start(struct rescuer *r, const struct state_dir *state,
                  const struct sync_options *options)
{
	int ends[2];
	pid_t pid;

	if (r->pid != 0)
		return 0;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return -errno;
	(void)fflush(stdout);
	if ((pid = subprocess_fork(0)) == 0)
		run_rescuer(ends[1], state, options);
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
