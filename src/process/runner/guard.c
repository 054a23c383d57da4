/* The code that runs in the guard process (guard.h), and in the command's process between fork(2) and exec. */
#include "guard.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/err.h"
#include "../../base/files.h"
#include "../../base/minmax.h"
#include "../../base/process/inherited.h"
#include "../../base/process/subprocess.h"
#include "../../base/text.h"
#include "../descendants.h"
#include "bystander.h"

/* How often the guard process (guard.h) checks whether the command's deadline has passed. One long sleep would end too
 * late after a system suspend, because the timeout of poll(2) does not advance while the host is suspended. */
#define TURN_MS 25
/* How long the command's children may keep running after the command has exited. For example, `tee` needs a moment to
 * write the last lines. */
#define LEFTOVER_MS 1000u
/* A signal may kill a background command while its children are still cleaning up. The guard process (guard.h) waits at
 * most this long for them to exit, because a child may be a daemon that never exits. */
#define CLEANUP_MS 30000u
#define NEVER      UINT64_MAX

/* The numbers of the file descriptors in the guard process (guard.h). That process closes all other descriptors. */
enum { CHANNEL_FD, STARTER_FD, SIGNALS_FD, N_FDS };

struct guard {
	const struct runner_command *command;
	/* The pids of the user's command and of the bystander (bystander.h). Each is reset to 0 when its process has
	 * exited. */
	pid_t pid, bystander;
	pid_t raftctl_group;
	pid_t group; /* the command's process group in the mode RUNNER_BACKGROUND; otherwise 0 */
	int signum;  /* the last signal that was sent to the command, or 0 */
	struct runner_result result;
	uint64_t stop_ms, kill_ms, ended_ms;
	bool has_raftctl, sees_descendants, is_stopping;
};

[[noreturn]] static void report_and_exit(int channel, struct runner_result result)
{
	const struct guard_report report = {.kind = GUARD_ENDED, .result = result};

	(void)send(channel, &report, sizeof(report), MSG_NOSIGNAL);
	_exit(0);
}

[[noreturn]] static void report_failure(int channel, int rc)
{
	report_and_exit(channel, (struct runner_result){.outcome = RUNNER_FAILED, .status = -rc});
}

/* ---- the command's process ---- */

static int prepare_command(const struct runner_command *c)
{
	int input = c->input;

	if (input == 0 && c->mode != RUNNER_FOREGROUND)
		input = open("/dev/null", O_RDONLY | O_CLOEXEC);
	if (input < 0 || dup2(input, STDIN_FILENO) < 0)
		return -errno;
	if (c->output > 0 &&
	    (dup2(c->output, STDOUT_FILENO) < 0 || dup2(c->output, STDERR_FILENO) < 0))
		return -errno;
	for (char *const *v = c->variables; v != NULL && *v != NULL; v++)
		if (putenv(*v) != 0) // NOLINT(concurrency-mt-unsafe)
			return -errno;
	return c->prepare != NULL ? c->prepare(c->ctx) : 0;
}

[[noreturn]] static void execute_command(const struct runner_command *c, int channel)
{
	int rc = prepare_command(c);

	if (rc != 0)
		report_failure(channel, rc);
	inherited_restore();
	rc = subprocess_exec(c->argv[0], c->argv, environ);
	text_print(stderr, "raftctl: cannot run %s: %s\n", c->argv[0], rfs_strerror(rc));
	_exit(rc == -ENOENT ? 127 : 126);
}

/* Fork the process for the user's command. The child executes the command only after its parent, the guard process,
 * writes a byte to the pipe *starter. */
static pid_t fork_command(const struct runner_command *c, int channel, int unused_fd, int *starter)
{
	int ends[2];
	pid_t pid;
	char byte;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return -errno;
	*starter = ends[1];
	if ((pid = subprocess_fork(c->grace_ms != 0 ? SIGKILL : SIGTERM)) != 0)
		return pid;
	if (c->mode != RUNNER_FOREGROUND)
		(void)setsid();
	(void)close(unused_fd);
	(void)close(ends[1]);
	if (read(ends[0], &byte, 1) != 1)
		_exit(1);
	execute_command(c, channel);
}

/* ---- signals ---- */

static void signal_command(const struct guard *g, int signum, bool with_its_group)
{
	if (g->pid != 0 && (!with_its_group || kill(-g->pid, signum) != 0))
		(void)kill(g->pid, signum);
}

static void signal_all(const struct guard *g, int signum)
{
	/* Kill the command itself first, because finding its descendants takes a moment. */
	if (signum == SIGKILL || !g->sees_descendants)
		signal_command(g, signum, true);
	if (g->sees_descendants)
		(void)descendants_signal(signum, NULL);
}

/* Whether the command is in a different cgroup than this process. The command then misses the signals that systemd
 * sends to raftctl's whole service. su(1) and `systemd-run --scope` can move a command to another cgroup. */
static bool has_left_cgroup(const struct guard *g)
{
	char path[32], own[2048], other[2048];

	(void)snprintf(path, sizeof(path), "/proc/%d/cgroup", g->pid);
	return g->sees_descendants &&
	       files_read_start("/proc/self/cgroup", own, sizeof(own)) >= 0 &&
	       files_read_start(path, other, sizeof(other)) >= 0 && strcmp(own, other) != 0;
}

static bool ignores_signal(pid_t pid, int signum)
{
	static const char label[] = "\nSigIgn:";
	char path[32], text[4096];
	const char *line;

	(void)snprintf(path, sizeof(path), "/proc/%d/status", pid);
	return files_read_start(path, text, sizeof(text)) >= 0 &&
	       (line = strstr(text, label)) != NULL &&
	       (strtoull(line + strlen(label), NULL, 16) >> (signum - 1) & 1) != 0;
}

/* Whether children of a background command may still be handling the signal that was sent to the command. For example,
 * `sh -c` dies immediately, while the program that it started is still cleaning up.
 *
 * A child that ignores the signal, as nohup(1) ignores SIGHUP, does not count. But if the signal is SIGTERM, even such
 * a child counts. */
static bool is_cleaning_up(const struct guard *g)
{
	struct descendants all;
	bool is_busy = false;

	if (g->group == 0 || g->signum == 0 || !g->has_raftctl ||
	    clock_mono_ms() >= g->ended_ms + CLEANUP_MS ||
	    (kill(-g->group, 0) != 0 && errno == ESRCH))
		return false;
	if (g->signum == SIGTERM || !g->sees_descendants)
		return true;
	all = descendants_find(NULL);
	for (size_t i = 0; !is_busy && i < all.n; i++)
		is_busy = getpgid(all.at[i].pid) == g->group &&
		          !ignores_signal(all.at[i].pid, g->signum);
	free(all.at);
	return is_busy;
}

static void forward_signal(struct guard *g, int signum, enum relay_reach reach)
{
	if (g->pid == 0 && reach != RELAY_CGROUP && is_cleaning_up(g))
		(void)kill(-g->group, signum);
	if (g->pid != 0)
		g->signum = signum;
	if ((reach == RELAY_GROUP && getpgid(g->pid) == g->raftctl_group) ||
	    (reach == RELAY_CGROUP && !has_left_cgroup(g)))
		return;
	signal_command(g, signum, reach != RELAY_ALONE || g->command->mode != RUNNER_FOREGROUND);
}

static void send_report(struct guard_report report)
{
	(void)send(CHANNEL_FD, &report, sizeof(report), MSG_NOSIGNAL | MSG_DONTWAIT);
}

static void report_signals(struct guard *g)
{
	struct signalfd_siginfo info;

	while (read(SIGNALS_FD, &info, sizeof(info)) == sizeof(info)) {
		/* SIGTERM probably means that raftctl's whole service is being stopped. So assume that the command has
		 * received that signal too. */
		if (info.ssi_signo == SIGTERM)
			g->signum = SIGTERM;
		if (info.ssi_signo != SIGCHLD)
			send_report(
			        (struct guard_report){.kind = GUARD_SIGNALED,
			                              .signal = {.signum = (int)info.ssi_signo,
			                                         .sender = (pid_t)info.ssi_pid}});
	}
}

/* ---- the main loop ---- */

static void receive_orders(struct guard *g)
{
	struct guard_order order;
	ssize_t n;

	while ((n = recv(CHANNEL_FD, &order, sizeof(order), MSG_DONTWAIT)) == sizeof(order)) {
		if (order.signum != 0) {
			forward_signal(g, order.signum, order.reach);
		} else if (!g->is_stopping || order.kill_ms < g->kill_ms) {
			g->stop_ms = order.stop_ms;
			g->kill_ms = order.kill_ms;
		}
	}
	if (n == 0 || errno == ECONNRESET)
		g->has_raftctl = false;
}

static void collect_children(struct guard *g)
{
	pid_t pid;
	int how;

	while ((pid = waitpid(-1, &how, WNOHANG)) > 0) {
		if (pid == g->bystander)
			g->bystander = 0;
		if (pid != g->pid)
			continue;
		g->pid = 0;
		g->ended_ms = clock_mono_ms();
		g->result.status = subprocess_exit_code(how);
		g->result.signum = WIFSIGNALED(how) ? WTERMSIG(how) : 0;
		if (g->bystander != 0)
			(void)kill(g->bystander, SIGKILL);
	}
}

static uint64_t end_of_grace(const struct guard *g, uint64_t stop_ms)
{
	return stop_ms == NEVER || g->command->grace_ms == 0 ? NEVER
	                                                     : stop_ms + g->command->grace_ms;
}

/* Whether the command has exited, and its remaining descendants are allowed to keep running. */
static bool spares_leftovers(const struct guard *g)
{
	return g->pid == 0 && !g->command->stops_leftovers &&
	       !(g->is_stopping && g->sees_descendants);
}

static void enforce_deadlines(struct guard *g)
{
	const uint64_t now_ms = clock_mono_ms();
	const bool is_over = g->pid == 0 && now_ms >= g->ended_ms + LEFTOVER_MS;

	if (spares_leftovers(g))
		return;
	if (!g->is_stopping && (now_ms >= g->stop_ms || is_over || !g->has_raftctl)) {
		g->is_stopping = true;
		if (g->pid != 0 || now_ms >= g->kill_ms)
			g->result.outcome = RUNNER_EXPIRED;
		g->kill_ms = min_u64(g->kill_ms, end_of_grace(g, now_ms));
		if (now_ms < g->kill_ms)
			signal_all(g, SIGTERM);
	}
	if (now_ms >= g->kill_ms)
		signal_all(g, SIGKILL);
}

static void wait_for_event(const struct guard *g)
{
	struct pollfd fds[] = {{.fd = SIGNALS_FD, .events = POLLIN},
	                       {.fd = CHANNEL_FD, .events = POLLIN}};
	const bool has_deadline = g->stop_ms != NEVER || g->kill_ms != NEVER || g->pid == 0;

	(void)poll(fds, g->has_raftctl ? 2 : 1, has_deadline ? TURN_MS : -1);
}

/* ---- startup ---- */

/* Replace the name and command line of this process, the guard (guard.h), so that `killall raftctl` and `pkill -f
 * raftctl` do not kill it. */
static void rename_process(const char *name)
{
	char words[4096] = "", *own = program_invocation_name;
	size_t n = 0;

	(void)prctl(PR_SET_NAME, name);
	(void)files_read_start("/proc/self/cmdline", words, sizeof(words) - 1);
	while (words[n] != '\0' && strcmp(words + n, own + n) == 0)
		n += strlen(words + n) + 1;
	memset(own, 0, n);
	(void)snprintf(own, n, "%s", name);
}

static int open_signals(void)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	for (size_t i = 0; i < RELAY_N_SIGNUMS; i++)
		(void)sigaddset(&set, relay_signums[i]);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Fork the command's process and the bystander (bystander.h). Then close the files inherited from raftctl, before the
 * command is allowed to start. The order matters: close(2) can block on a raftfs mount, and while this process is
 * blocked, it cannot stop a running command. */
static void start_children(struct guard *g, int channel, const int bystander_ends[2])
{
	const int signals = open_signals();
	int starter = -1;

	if (signals < 0 || (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 && g->command->stops_leftovers))
		report_failure(channel, -errno);
	/* Fork the command before the bystander (bystander.h). raftctl assumes that a signal that reached the bystander
	 * also reached the command, and does not forward it. A command that was forked later could miss such a
	 * signal. */
	if ((g->pid = fork_command(g->command, channel, bystander_ends[1], &starter)) < 0)
		report_failure(channel, g->pid);
	if (g->command->mode == RUNNER_BACKGROUND)
		g->group = g->pid;
	if (g->command->mode != RUNNER_UNDISTURBED)
		g->bystander = bystander_start(bystander_ends);
	(void)setsid();
	rename_process(g->command->guard_name != NULL ? g->command->guard_name : "command-guard");
	(void)dup2(channel, CHANNEL_FD);
	(void)dup2(starter, STARTER_FD);
	(void)dup2(signals, SIGNALS_FD);
	closefrom(N_FDS);
	send_report((struct guard_report){
	        .kind = GUARD_STARTED, .command = g->pid, .bystander = g->bystander});
}

[[noreturn]] void guard_run(const struct runner_command *command, int channel,
                            const int bystander_ends[2])
{
	struct guard g = {.command = command,
	                  .raftctl_group = getpgrp(),
	                  .result.outcome = RUNNER_FINISHED,
	                  .stop_ms = command->stop_ms != 0 ? command->stop_ms : NEVER,
	                  .has_raftctl = true,
	                  .sees_descendants = descendants_are_visible()};

	g.kill_ms = end_of_grace(&g, g.stop_ms);
	start_children(&g, channel, bystander_ends);
	receive_orders(&g);
	enforce_deadlines(&g);
	if (g.is_stopping || write(STARTER_FD, "", 1) != 1)
		(void)kill(g.pid, SIGKILL);
	while (spares_leftovers(&g) ? g.bystander != 0 || is_cleaning_up(&g)
	                            : descendants_exist()) {
		wait_for_event(&g);
		report_signals(&g);
		collect_children(&g);
		receive_orders(&g);
		enforce_deadlines(&g);
	}
	report_signals(&g);
	report_and_exit(CHANNEL_FD, g.result);
}
