/* Run nodes as child processes: start them, copy their output, start them again after a crash,
 * and stop them together. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../base/process/subprocess.h"
#include "../../base/shell_line.h"
#include "../../process/process.h"
#include "../../process/supervisor.h"
#include "cluster.h"
#include "processes.h"

#define LINE_BYTES_MAX 65536u
#define READ_BYTES     16384u
#define TICK_MS        50 /* how often to check whether to start or kill a node */

struct local_node {
	raft_id id;
	int output;      /* pipe from which to read what the node prints; -1: none */
	struct buf line; /* output that does not yet end with a newline */
	int status;      /* exit code, or 128 plus the signal */
};

struct local_nodes {
	const struct local_cluster *cluster;
	struct local_node nodes[CONFIG_NODES_MAX]; /* all nodes of the cluster file */
	size_t n;
	struct supervisor supervisor; /* its child i is nodes[i] */
	uint64_t kill_ms; /* when to kill nodes that have not stopped; 0: not stopping them */
};

static_assert(CONFIG_NODES_MAX <= SUPERVISOR_CHILDREN_MAX, "each node is a child");

static const struct restart_rule backoff = {
        .pause_min_ms = 250, .pause_max_ms = 10000, .steady_ms = 10000};

/* ---- output ---- */

static void print_line(const struct local_node *c, size_t place, size_t n)
{
	static const char *const colours[] = {"36", "33", "35", "32", "34", "31"};

	if (isatty(STDOUT_FILENO) && getenv("NO_COLOR") == NULL)
		(void)printf("\033[%sm%" PRIu64 " |\033[0m ",
		             colours[place % (sizeof(colours) / sizeof(colours[0]))], c->id);
	else
		(void)printf("%" PRIu64 " | ", c->id);
	(void)fwrite(c->line.data, 1, n, stdout);
	(void)putchar('\n');
	(void)fflush(stdout);
}

/* Read what a node has printed, and copy the complete lines to the standard output. */
static void copy_output(struct local_node *c, size_t place)
{
	ssize_t n = read(c->output, buf_reserve(&c->line, READ_BYTES), READ_BYTES);
	const uint8_t *end;

	c->line.len += n > 0 ? (size_t)n : 0;
	while (c->line.len > 0 && (end = memchr(c->line.data, '\n', c->line.len)) != NULL) {
		size_t len = (size_t)(end - c->line.data);

		print_line(c, place, len);
		buf_consume(&c->line, len + 1);
	}
	if (c->line.len > (n > 0 ? LINE_BYTES_MAX : 0)) {
		print_line(c, place, c->line.len);
		buf_clear(&c->line);
	}
	if (n == 0 || (n < 0 && errno != EINTR)) {
		(void)close(c->output);
		c->output = -1;
	}
}

/* ---- nodes ---- */

static void start_child(struct local_nodes *s, size_t i)
{
	struct local_node *c = &s->nodes[i];
	int pipe_ends[2] = {-1, -1}, rc = 0;
	struct rfs_err err = {0};
	pid_t pid = 0;

	if (!ctl_has_option(s->cluster->ctl, OPT_TO_LOGS) && pipe2(pipe_ends, O_CLOEXEC) != 0)
		rc = rfs_err_set(&err, -errno, "cannot create a pipe: %s", rfs_strerror(-errno));
	if (rc == 0)
		rc = local_spawn_node(s->cluster, c->id, pipe_ends[1], &pid, &err);
	if (pipe_ends[1] >= 0)
		(void)close(pipe_ends[1]);
	c->output = pipe_ends[0];
	supervisor_note_start(&s->supervisor, i, rc == 0 ? pid : 0);
	if (rc == 0) {
		log_info("node %" PRIu64 ": started, pid %ld", c->id, (long)pid);
		return;
	}
	log_error("%s", err.msg);
	c->status = CTL_NO;
}

static void signal_all(struct local_nodes *s, int signum)
{
	for (size_t i = 0; i < s->n; i++)
		supervisor_signal(&s->supervisor, i, signum);
}

static void report_end(const struct local_node *c)
{
	if (c->status >= 128)
		log_warn("node %" PRIu64 ": ended by signal %d (%s)", c->id, c->status - 128,
		         strsignal(c->status - 128)); // NOLINT(concurrency-mt-unsafe): one thread
	else if (c->status == CTL_DONE)
		log_info("node %" PRIu64 ": stopped", c->id);
	else
		log_warn("node %" PRIu64 ": exited with status %d", c->id, c->status);
}

/* After a crash, start the node again, except with --no-auto-restart or if it would fail again. */
static void restart_or_give_up(struct local_nodes *s, size_t i)
{
	const struct local_node *c = &s->nodes[i];

	if (s->kill_ms != 0 || c->status == CTL_DONE)
		return;
	if (c->status == CTL_USAGE || c->status == CTL_REFUSED) {
		log_error("node %" PRIu64 ": the node is not started again, because it would fail "
		          "again. Its last messages say why",
		          c->id);
		return;
	}
	if (ctl_has_option(s->cluster->ctl, OPT_NO_AUTO_RESTART)) {
		log_info(
		        "node %" PRIu64
		        " is not started again (--no-auto-restart). To start it: %s",
		        c->id,
		        SHELL_LINE("raftctl", "cluster", "restart", shell_number(c->id).text).text);
		return;
	}
	supervisor_plan_restart(&s->supervisor, i);
	log_info("node %" PRIu64 " is started again in %g s", c->id,
	         (double)s->supervisor.children[i].pause_ms / 1000);
}

static void collect_ended(struct local_nodes *s)
{
	size_t i;

	while (supervisor_collect(&s->supervisor, &i)) {
		struct local_node *c = &s->nodes[i];
		char path[CLUSTER_PATH_MAX];

		while (c->output >= 0)
			copy_output(c, i);
		c->status = subprocess_exit_code(s->supervisor.children[i].status);
		local_path(s->cluster, "raftd", c->id, "pid", path);
		(void)unlink(path);
		report_end(c);
		restart_or_give_up(s, i);
	}
}

/* ---- events ---- */

static void handle_signal(struct local_nodes *s, const struct signalfd_siginfo *info)
{
	collect_ended(s);
	if (info->ssi_signo == SIGCHLD)
		return;
	if (info->ssi_signo == (uint32_t)SUPERVISE_START) {
		for (size_t i = 0; i < s->n && s->kill_ms == 0; i++)
			if (s->nodes[i].id == (raft_id)info->ssi_int &&
			    s->supervisor.children[i].pid == 0)
				supervisor_plan_start_now(&s->supervisor, i);
	} else if (s->kill_ms == 0) {
		log_info("stopping the nodes (press Ctrl-C again to kill them)");
		signal_all(s, SIGTERM);
		s->kill_ms = clock_mono_ms() + PROCESS_STOP_MS;
	} else {
		s->kill_ms = clock_mono_ms();
	}
}

/* Start the nodes whose time to start has come, and kill those that have not stopped in time. */
static void handle_time(struct local_nodes *s)
{
	for (size_t i = 0; i < s->n; i++)
		if (supervisor_is_due(&s->supervisor, i))
			start_child(s, i);
	if (s->kill_ms != 0 && s->kill_ms <= clock_mono_ms()) {
		log_warn("killing the nodes that have not stopped");
		signal_all(s, SIGKILL);
		s->kill_ms = UINT64_MAX;
	}
}

/* Wait for output of the nodes and for signals, and handle them. Returns false if no node runs
 * and none will be started again. */
static bool handle_events(struct local_nodes *s, int signals)
{
	struct pollfd fds[CONFIG_NODES_MAX + 1] = {{.fd = signals, .events = POLLIN}};
	struct signalfd_siginfo info;
	bool busy = false, timed = s->kill_ms != 0;

	for (size_t i = 0; i < s->n; i++) {
		const struct child *c = &s->supervisor.children[i];

		fds[i + 1] = (struct pollfd){.fd = s->nodes[i].output, .events = POLLIN};
		busy |= c->pid != 0 || c->waits;
		timed |= c->waits;
	}
	if (!busy)
		return false;
	(void)poll(fds, s->n + 1, timed ? TICK_MS : -1);
	for (size_t i = 0; i < s->n; i++)
		if (fds[i + 1].revents != 0)
			copy_output(&s->nodes[i], i);
	while (read(signals, &info, sizeof(info)) == sizeof(info))
		handle_signal(s, &info);
	handle_time(s);
	return true;
}

int supervise(const struct local_cluster *c, const struct local_choice *choice, int lock)
{
	struct local_nodes s = {.cluster = c, .n = c->cfg.n_nodes, .supervisor.rule = backoff};
	const int signums[] = {SIGINT, SIGTERM, SIGHUP, SIGCHLD, SUPERVISE_START};
	char path[CLUSTER_PATH_MAX];
	struct rfs_err err = {0};
	sigset_t handled;
	int signals, status = CTL_DONE;

	/* Block these signals, so that they arrive through signalfd(). */
	(void)sigemptyset(&handled);
	for (size_t i = 0; i < sizeof(signums) / sizeof(signums[0]); i++)
		(void)sigaddset(&handled, signums[i]);
	(void)sigprocmask(SIG_BLOCK, &handled, NULL);
	signals = signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK);
	local_path(c, "supervisor", 0, "pid", path);
	if (signals < 0)
		(void)rfs_err_set(&err, -errno, "cannot receive signals: %s", rfs_strerror(-errno));
	else
		(void)local_write_pid(path, getpid(), &err);
	if (lock >= 0)
		(void)close(lock);
	if (err.code != 0)
		return ctl_error(c->ctl, CTL_NO, "%s", err.msg);
	log_set_level(LOG_LEVEL_INFO);
	for (size_t i = 0; i < s.n; i++)
		s.nodes[i] = (struct local_node){.id = c->cfg.nodes[i].id, .output = -1};
	for (size_t i = 0; i < choice->n; i++)
		start_child(&s, (size_t)(choice->nodes[i] - c->cfg.nodes));
	while (handle_events(&s, signals))
		continue;
	for (size_t i = 0; i < s.n; i++) {
		if (s.nodes[i].status != CTL_DONE && s.kill_ms == 0)
			status = CTL_NO;
		buf_free(&s.nodes[i].line);
	}
	(void)close(signals);
	(void)unlink(path);
	log_info("all nodes have stopped; the data stays in %s", c->cfg.data_directory);
	return status;
}
