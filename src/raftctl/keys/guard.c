/* The guard process kills the user's program when the lock of `raftctl lock run` expires. This file has the code of
 * that process, and the functions with which raftctl controls it. */
#include "guard.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/minmax.h"
#include "../../base/subprocess.h"
#include "program.h"

/* How often the guard polls its socket and the clock. It cannot sleep until the deadline, because timeouts do not
 * advance while the host is suspended. */
#define TURN_NS 25000000
/* How long the program's children may run on after it has ended. A `tee` needs a moment to write the last lines. */
#define LEFTOVER_MS 1000u

/* ---- in the guard process, which has all signals blocked ---- */

struct watched {
	pid_t raftctl, program; /* `program` becomes 0 when the program has ended */
	int status;
	uint64_t ended_ms;
	struct holder_deadlines deadlines;
	uint64_t grace_ms; /* the time from SIGTERM to SIGKILL */
	bool is_stopping, has_expired;
};

static _Noreturn void report_and_exit(int channel, enum guard_outcome outcome, int status)
{
	(void)send(channel, &outcome, sizeof(outcome), MSG_NOSIGNAL);
	_exit(status);
}

/* Read the new deadlines that raftctl has sent. Returns false if raftctl has ended. */
static bool receive_deadlines(struct watched *w)
{
	struct holder_deadlines d;
	ssize_t n;

	while ((n = recv(STDIN_FILENO, &d, sizeof(d), 0)) == sizeof(d))
		if (!w->is_stopping || d.kill_ms < w->deadlines.kill_ms)
			w->deadlines = d;
	return n != 0;
}

static void collect_children(struct watched *w)
{
	pid_t pid;
	int how;

	while ((pid = waitpid(-1, &how, WNOHANG)) > 0) {
		if (pid == w->program) {
			w->program = 0;
			w->ended_ms = clock_mono_ms();
			w->status = subprocess_exit_code(how);
		}
	}
}

static void enforce_deadlines(struct watched *w)
{
	const bool has_raftctl = receive_deadlines(w);
	const uint64_t now_ms = clock_mono_ms();
	const bool is_over = w->program == 0 && now_ms >= w->ended_ms + LEFTOVER_MS;

	if (!w->is_stopping && (now_ms >= w->deadlines.stop_ms || is_over || !has_raftctl)) {
		w->is_stopping = true;
		w->has_expired = w->program != 0 || now_ms >= w->deadlines.kill_ms;
		w->deadlines.kill_ms = min_u64(w->deadlines.kill_ms, now_ms + w->grace_ms);
		if (now_ms < w->deadlines.kill_ms)
			(void)descendants_signal(SIGTERM, NULL);
	}
	if (now_ms < w->deadlines.kill_ms)
		return;
	/* Kill the program itself first, because finding its descendants takes a moment. */
	if (w->program != 0)
		(void)kill(w->program, SIGKILL);
	(void)descendants_signal(SIGKILL, NULL);
}

/* Wait briefly for a signal to the guard process, and forward it to the user's program if raftctl has sent it.
 *
 * Also forward a Ctrl-C from the terminal. The guard receives Ctrl-C only before the program's process exists, so the
 * program has not received it. */
static void wait_for_signal(const struct watched *w)
{
	siginfo_t info;
	sigset_t all;

	(void)sigfillset(&all);
	if (sigtimedwait(&all, &info, &(struct timespec){.tv_nsec = TURN_NS}) < 0 ||
	    w->program == 0)
		return;
	if (info.si_pid == w->raftctl || (info.si_code == SI_KERNEL && info.si_signo == SIGINT))
		(void)kill(w->program, info.si_signo);
}

/* Fork the process for the user's program. It waits until a byte is written to the pipe *starter, and then executes the
 * program. */
static pid_t fork_program(char *const argv[], int *starter)
{
	int ends[2];
	pid_t pid;
	char byte;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return -errno;
	*starter = ends[1];
	if ((pid = subprocess_fork(SIGKILL)) != 0)
		return pid;
	if (read(ends[0], &byte, 1) != 1)
		_exit(CTL_NO);
	program_execute(argv);
}

/* The main function of the guard process. It closes its inherited files before it lets the program begin. Closing a
 * file in a raftfs mount can block, and a blocked guard would miss the deadline. */
static _Noreturn void run_guard(int channel, char *const argv[], char *variable,
                                struct holder_deadlines d)
{
	struct watched w = {
	        .raftctl = getppid(), .deadlines = d, .grace_ms = d.kill_ms - d.stop_ms};
	int starter = -1;

	/* Rename the process, so that `killall raftctl` does not kill the guard. */
	(void)prctl(PR_SET_NAME, "lock-guard");
	if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
	    putenv(variable) != 0) // NOLINT(concurrency-mt-unsafe)
		report_and_exit(channel, GUARD_FAILED, errno);
	if ((w.program = fork_program(argv, &starter)) < 0)
		report_and_exit(channel, GUARD_FAILED, -w.program);
	(void)setsid();
	(void)dup2(channel, STDIN_FILENO);
	(void)dup2(starter, STDOUT_FILENO);
	closefrom(STDERR_FILENO);
	enforce_deadlines(&w);
	if (w.is_stopping || write(STDOUT_FILENO, "", 1) != 1)
		(void)kill(w.program, SIGKILL);
	while (descendants_exist()) {
		wait_for_signal(&w);
		collect_children(&w);
		enforce_deadlines(&w);
	}
	report_and_exit(STDIN_FILENO, w.has_expired ? GUARD_EXPIRED : GUARD_FINISHED, w.status);
}

/* ---- in raftctl ---- */

static void stop_adopting(struct guard *g)
{
	(void)prctl(PR_SET_CHILD_SUBREAPER, 0);
	free(g->earlier.at);
}

int guard_start(struct guard *g, char *const argv[], char *variable, struct holder_deadlines d)
{
	int ends[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0)
		return -errno;
	*g = (struct guard){.channel = ends[0], .sent = d, .earlier = descendants_find(NULL)};
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	if ((pid = program_fork(PROGRAM_FOREGROUND, STDIN_FILENO, 0)) == 0) {
		(void)close(ends[0]);
		run_guard(ends[1], argv, variable, d);
	}
	(void)close(ends[1]);
	if (pid > 0)
		return 0;
	(void)close(ends[0]);
	stop_adopting(g);
	return pid;
}

void guard_set_deadlines(struct guard *g, struct holder_deadlines d)
{
	if (g->channel >= 0 && d.kill_ms != g->sent.kill_ms &&
	    send(g->channel, &d, sizeof(d), MSG_NOSIGNAL) > 0)
		g->sent = d;
}

static void receive_report(struct guard *g)
{
	/* If the guard has exited with unread messages in its socket, the first recv(2) fails with ECONNRESET. The
	 * second one returns the guard's report. */
	if (recv(g->channel, &g->outcome, sizeof(g->outcome), 0) < 0 && errno == ECONNRESET)
		(void)recv(g->channel, &g->outcome, sizeof(g->outcome), 0);
	(void)close(g->channel);
	g->channel = -1;
}

bool guard_has_ended(struct guard *g)
{
	if (program_has_ended(&g->status))
		receive_report(g);
	if (g->channel >= 0 ||
	    (g->outcome == GUARD_KILLED && descendants_signal(SIGKILL, &g->earlier) > 0))
		return false;
	stop_adopting(g);
	return true;
}
