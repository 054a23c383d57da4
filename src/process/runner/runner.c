/* The part of runner.h that runs in the raftctl process. It catches signals, and exchanges messages with the two helper
 * processes (guard.h and bystander.h). */
#include "runner.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>
#include "../../base/clock.h"
#include "../../base/files.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/process/subprocess.h"
#include "../../cluster/local/connection.h"
#include "../descendants.h"
#include "bystander.h"
#include "guard.h"

#define TURN_MS_MAX   100u
#define RELAY_TURN_MS 20u /* the event loop's timeout while a signal waits to be forwarded */

/* The state of the signal handler. It is global because a signal handler has no context argument. */
static struct caught {
	struct sigaction old_actions[RELAY_N_SIGNUMS];
	bool ignores_hangup, has_run_foreground;
	int fatal_signal; /* the signal that killed the foreground command, or 0 */
	atomic_int stop_signal;
	atomic_bool has_received[NSIG];
	/* Until clock_mono_ms() reaches this value, signals are meant for the foreground command, and do not interrupt
	 * raftctl. */
	_Atomic uint64_t foreground_until_ms;
	/* The socket through which the signal handler passes each signal to the event loop, or 0 if no command is
	 * running. */
	atomic_int fd;
} caught;

/* The socket pairs that exist while a command is running. raftctl's event loop reads end 0 of each pair. */
enum { GUARD_PAIR, BYSTANDER_PAIR, HANDLER_PAIR, N_PAIRS };

static struct run {
	enum runner_mode mode;
	bool stops_leftovers;
	/* The pids of the user's command and of the two helper processes (guard.h, bystander.h). `guard` is reset to 0
	 * when that process has exited. */
	pid_t guard, command, bystander;
	int ends[N_PAIRS][2];
	/* Runs in each iteration of the event loop, so that signals are forwarded to the command even while raftctl
	 * waits for a reply from the cluster. */
	uv_check_t *check;
	struct relay relay;
	struct guard_order deadlines;
	bool must_send_deadlines;
	/* The processes that raftctl had already started before this command. They do not belong to the command, so
	 * they are not killed with it. */
	struct descendants earlier;
	struct runner_result result;
} run;

/* ---- signals to raftctl ---- */

static void accept_signal(int signum)
{
	caught.has_received[signum] = true;
	if (clock_mono_ms() < caught.foreground_until_ms ||
	    (signum == SIGHUP && caught.ignores_hangup))
		return;
	caught.stop_signal = signum;
	interrupts_raise();
}

static void on_signal(int signum, siginfo_t *info, void *)
{
	const bool is_key = info->si_code == SI_KERNEL && (signum == SIGINT || signum == SIGQUIT);
	const struct relay_signal received = {signum, info->si_pid, is_key};
	const int old_errno = errno, fd = caught.fd;

	accept_signal(signum);
	if (fd != 0)
		(void)send(fd, &received, sizeof(received), MSG_DONTWAIT | MSG_NOSIGNAL);
	errno = old_errno;
}

static bool is_ignored(int signum)
{
	struct sigaction action;

	return sigaction(signum, NULL, &action) == 0 && action.sa_handler == SIG_IGN;
}

void runner_catch_signals(void)
{
	struct sigaction action = {.sa_sigaction = on_signal};

	caught = (struct caught){.ignores_hangup = is_ignored(SIGHUP)};
	(void)sigfillset(&action.sa_mask);
	for (size_t i = 0; i < RELAY_N_SIGNUMS; i++) {
		const bool restarts = relay_signums[i] == SIGHUP && caught.ignores_hangup;

		action.sa_flags = SA_SIGINFO | (restarts ? SA_RESTART : 0);
		(void)sigaction(relay_signums[i], &action, &caught.old_actions[i]);
	}
}

int runner_stop_signal(void)
{
	return caught.stop_signal;
}

int runner_release_signals(void)
{
	for (size_t i = 0; i < RELAY_N_SIGNUMS; i++)
		(void)sigaction(relay_signums[i], &caught.old_actions[i], NULL);
	if (!caught.has_run_foreground)
		return caught.stop_signal;
	return caught.has_received[caught.fatal_signal] ? caught.fatal_signal : 0;
}

void runner_die_of(struct connection *c, int signum)
{
	if (signum == 0 || is_ignored(signum) || getpid() == 1)
		return;
	(void)signal(signum, SIG_DFL);
	(void)prctl(PR_SET_DUMPABLE, 0); /* a core dump of raftctl would be useless */
	connection_close(c);
	(void)fflush(stdout);
	(void)raise(signum);
	_exit(128 + signum);
}

/* ---- messages ---- */

static bool send_order(const struct guard_order *order)
{
	return send(run.ends[GUARD_PAIR][0], order, sizeof(*order), MSG_DONTWAIT | MSG_NOSIGNAL) >
	       0;
}

static void receive_own_signals(void)
{
	struct relay_signal own;

	while (recv(run.ends[HANDLER_PAIR][0], &own, sizeof(own), MSG_DONTWAIT) > 0) {
		/* If Ctrl-C was pressed before the command's process was forked, the terminal did not send the signal
		 * to the command. */
		own.is_from_keyboard &= run.command != 0;
		(void)relay_add(&run.relay, own, RELAY_RAFTCTL, clock_mono_ms());
	}
}

static bool add_signal(struct relay_signal received, enum relay_receiver receiver)
{
	/* A helper process has received a signal, and raftctl may have caught the same one. First queue the signals
	 * that raftctl has caught, so that relay_add() can recognize the helper's signal as a duplicate. */
	receive_own_signals();
	return relay_add(&run.relay, received, receiver, clock_mono_ms());
}

static void handle_report(const struct guard_report *report)
{
	switch (report->kind) {
	case GUARD_STARTED:
		run.command = report->command;
		run.bystander = report->bystander;
		break;
	case GUARD_SIGNALED:
		if (add_signal(report->signal, RELAY_GUARD))
			accept_signal(report->signal.signum);
		break;
	case GUARD_ENDED:
		if (run.result.outcome == RUNNER_GUARD_KILLED)
			run.result = report->result;
		break;
	}
}

static void receive_reports(void)
{
	struct guard_report report;
	ssize_t n;
	int signum;

	receive_own_signals();
	/* If the guard process exited with unread messages in its socket, one recv(2) here fails with ECONNRESET.
	 * Continue after that error, because the last messages that the guard sent can still be read. */
	do {
		if ((n = recv(run.ends[GUARD_PAIR][0], &report, sizeof(report), MSG_DONTWAIT)) > 0)
			handle_report(&report);
	} while (n > 0 || (n < 0 && errno == ECONNRESET));
	if (n == 0 && run.guard != 0) {
		(void)subprocess_wait(run.guard);
		run.guard = 0;
	}
	while (run.bystander != 0 &&
	       (signum = bystander_next_signal(run.ends[BYSTANDER_PAIR][0])) != 0)
		(void)add_signal((struct relay_signal){.signum = signum}, RELAY_BYSTANDER);
}

/* Whether a process is runnable or in uninterruptible sleep (state R or D). */
static bool is_busy(pid_t pid)
{
	char path[32], text[256];

	(void)snprintf(path, sizeof(path), "/proc/%d/status", pid);
	return files_read_start(path, text, sizeof(text)) >= 0 &&
	       (strstr(text, "\nState:\tR") != NULL || strstr(text, "\nState:\tD") != NULL);
}

/* Whether raftctl has waited long enough to know which processes received the queued signal `w` (relay.h). raftctl
 * waits at least RELAY_WAIT_MS. It waits longer, up to RELAY_WAIT_MS_MAX, in two cases:
 * - The signal's sender is busy, and may still signal other processes.
 * - The guard process (guard.h) or the bystander process (bystander.h) is busy, and may still report the signal. */
static bool has_settled(const struct relay_waiting *w)
{
	const uint64_t age_ms = clock_mono_ms() - w->since_ms;

	if (age_ms < RELAY_WAIT_MS) {
		if (run.bystander != 0)
			bystander_wake(run.ends[BYSTANDER_PAIR][0]);
		return false;
	}
	return age_ms >= RELAY_WAIT_MS_MAX ||
	       !(is_busy(w->signal.sender) || is_busy(run.bystander) || is_busy(run.guard));
}

static bool should_forward(int signum)
{
	return run.mode == RUNNER_FOREGROUND ||
	       (run.mode == RUNNER_BACKGROUND && !(signum == SIGHUP && caught.ignores_hangup));
}

static void exchange_messages(void)
{
	receive_reports();
	while (run.relay.n > 0 && has_settled(&run.relay.waiting[0])) {
		struct guard_order order = {0};

		receive_reports();
		order.reach = relay_take(&run.relay, &order.signum);
		if (order.reach != RELAY_NONE && should_forward(order.signum))
			(void)send_order(&order);
	}
	if (run.must_send_deadlines)
		run.must_send_deadlines = !send_order(&run.deadlines);
}

void runner_set_deadlines(uint64_t stop_ms, uint64_t kill_ms)
{
	if (run.guard == 0 ||
	    (kill_ms != 0 && stop_ms == run.deadlines.stop_ms && kill_ms == run.deadlines.kill_ms))
		return;
	run.deadlines = (struct guard_order){.stop_ms = stop_ms, .kill_ms = kill_ms};
	run.must_send_deadlines = !send_order(&run.deadlines);
}

void runner_turn(struct connection *c, uint64_t ms)
{
	(void)connection_poll(c, run.guard != 0 ? run.ends[GUARD_PAIR][0] : -1,
	                      (int)min_u64(ms, run.relay.n > 0 ? RELAY_TURN_MS : TURN_MS_MAX));
}

/* ---- starting and finishing a command ---- */

static void runner_on_check(uv_check_t *)
{
	exchange_messages();
}

static void runner_on_close(uv_handle_t *check)
{
	free(check);
}

static void close_end(int *fd)
{
	if (*fd > 0)
		(void)close(*fd);
	*fd = 0;
}

static void end_run(void)
{
	caught.fd = 0;
	for (size_t i = 0; i < N_PAIRS; i++) {
		close_end(&run.ends[i][0]);
		close_end(&run.ends[i][1]);
	}
	if (run.check != NULL)
		uv_close((uv_handle_t *)run.check, runner_on_close);
	if (run.stops_leftovers)
		(void)prctl(PR_SET_CHILD_SUBREAPER, 0);
	free(run.earlier.at);
	run = (struct run){0};
}

/* Fork the guard process (guard.h), which starts the command. The caller must have blocked all signals. */
static int start_guard(struct connection *c, const struct runner_command *command)
{
	for (size_t i = 0; i < N_PAIRS; i++) {
		const int type = i == BYSTANDER_PAIR ? SOCK_STREAM : SOCK_SEQPACKET;
		int ends[2];

		if (socketpair(AF_UNIX, type | SOCK_CLOEXEC, 0, ends) != 0)
			return -errno;
		memcpy(run.ends[i], ends, sizeof(ends));
	}
	if (run.stops_leftovers) {
		run.earlier = descendants_find(NULL);
		(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	}
	if ((run.guard = subprocess_fork(0)) < 0)
		return run.guard;
	if (run.guard == 0) {
		close_end(&run.ends[GUARD_PAIR][0]);
		guard_run(command, run.ends[GUARD_PAIR][1], run.ends[BYSTANDER_PAIR]);
	}
	close_end(&run.ends[GUARD_PAIR][1]);
	close_end(&run.ends[BYSTANDER_PAIR][1]);
	caught.fd = run.ends[HANDLER_PAIR][1];
	if (run.mode == RUNNER_FOREGROUND)
		caught.foreground_until_ms = UINT64_MAX;
	if (c->loop != NULL) {
		run.check = mem_zalloc(sizeof(*run.check));
		(void)uv_check_init(c->loop, run.check);
		(void)uv_check_start(run.check, runner_on_check);
	}
	return 0;
}

int runner_start(struct connection *c, const struct runner_command *command)
{
	sigset_t all, old;
	int rc = 0;

	run = (struct run){.mode = command->mode,
	                   .stops_leftovers = command->stops_leftovers,
	                   .result = {RUNNER_GUARD_KILLED, 128 + SIGKILL, SIGKILL}};
	(void)fflush(stdout);
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_BLOCK, &all, &old);
	if (caught.stop_signal != 0 && run.mode != RUNNER_UNDISTURBED)
		run.result = (struct runner_result){RUNNER_FINISHED, 128 + caught.stop_signal,
		                                    caught.stop_signal};
	else if ((rc = start_guard(c, command)) != 0)
		end_run();
	(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
	return rc;
}

/* Kill the command and the processes that it started. The guard process (guard.h) normally stops them, so call this
 * only if the guard itself was killed. Returns false if raftctl must still wait for some of these processes to exit. */
static bool kill_unguarded(void)
{
	if (run.stops_leftovers)
		return descendants_signal(SIGKILL, &run.earlier) == 0;
	if (run.command != 0 && kill(-run.command, SIGKILL) != 0)
		(void)kill(run.command, SIGKILL);
	return true;
}

bool runner_has_ended(struct runner_result *result)
{
	if (run.guard != 0)
		exchange_messages();
	/* If raftctl is pid 1 of a container, it must also reap orphans. */
	while (waitpid(-1, NULL, WNOHANG) > 0)
		continue;
	if (run.guard != 0 || (run.result.outcome == RUNNER_GUARD_KILLED && !kill_unguarded()))
		return false;
	*result = run.result;
	if (run.mode == RUNNER_FOREGROUND) {
		caught.has_run_foreground = true;
		caught.fatal_signal = result->signum;
		/* A signal to the whole process group can kill the command before raftctl receives that signal. Keep
		 * ignoring signals for a moment, so that the same signal does not interrupt raftctl's cleanup, such as
		 * releasing a lock. */
		caught.foreground_until_ms = clock_mono_ms() + RELAY_WAIT_MS;
	}
	end_run();
	return true;
}
