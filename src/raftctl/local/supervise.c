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
#include <sys/wait.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../process/process.h"
#include "cluster.h"

#define BACKOFF_MIN_MS 250u
#define BACKOFF_MAX_MS 10000u
#define STEADY_MS      10000u /* a node that ran this long is restarted after BACKOFF_MIN_MS */
#define LINE_BYTES_MAX 65536u
#define READ_BYTES     16384u
#define TICK_MS        50 /* how often to check whether to start or kill a node */

struct child {
	const struct config_node *node;
	pid_t pid;         /* 0: the node does not run */
	int output;        /* pipe from which to read what the node prints; -1: none */
	struct buf line;   /* output that does not yet end with a newline */
	uint64_t start_ms; /* when the node was or will be started; 0: it is not started again */
	uint64_t backoff_ms;
	int status; /* exit code, or 128 plus the signal */
};

struct supervisor {
	const struct cluster *cluster;
	struct child children[CONFIG_NODES_MAX]; /* all nodes of the cluster file */
	size_t n;
	uint64_t kill_ms; /* when to kill nodes that have not stopped; 0: not stopping them */
};

/* ---- output ---- */

static void print_line(const struct child *c, size_t place, size_t n)
{
	static const char *const colours[] = {"36", "33", "35", "32", "34", "31"};

	if (isatty(STDOUT_FILENO) && getenv("NO_COLOR") == NULL)
		(void)printf("\033[%sm%" PRIu64 " |\033[0m ",
		             colours[place % (sizeof(colours) / sizeof(colours[0]))], c->node->id);
	else
		(void)printf("%" PRIu64 " | ", c->node->id);
	(void)fwrite(c->line.data, 1, n, stdout);
	(void)putchar('\n');
	(void)fflush(stdout);
}

/* Read what a node has printed, and copy the complete lines to the standard output. */
static void copy_output(struct child *c, size_t place)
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

static bool is_waiting(const struct child *c)
{
	return c->pid == 0 && c->start_ms != 0;
}

static void start_child(const struct supervisor *s, struct child *c)
{
	int pipe_ends[2] = {-1, -1}, rc = 0;
	struct rfs_err err = {0};

	if (ctl_args_option(&s->cluster->ctl->args, "to-logs") == NULL &&
	    pipe2(pipe_ends, O_CLOEXEC) != 0)
		rc = rfs_err_set(&err, -errno, "cannot create a pipe: %s", rfs_strerror(-errno));
	if (rc == 0)
		rc = cluster_spawn_node(s->cluster, c->node->id, pipe_ends[1], &c->pid, &err);
	if (pipe_ends[1] >= 0)
		(void)close(pipe_ends[1]);
	c->output = pipe_ends[0];
	c->start_ms = rc == 0 ? clock_mono_ms() : 0;
	if (rc == 0) {
		log_info("node %" PRIu64 ": started, pid %ld", c->node->id, (long)c->pid);
		return;
	}
	log_error("%s", err.msg);
	c->pid = 0;
	c->status = CTL_NO;
}

static void signal_all(struct supervisor *s, int signum)
{
	for (struct child *c = s->children; c < s->children + s->n; c++) {
		c->start_ms = 0;
		if (c->pid == 0)
			continue;
		(void)kill(c->pid, signum);
		(void)kill(c->pid, SIGCONT); /* so that suspended processes handle signum */
	}
}

static void report_end(const struct child *c)
{
	if (c->status >= 128)
		log_warn("node %" PRIu64 ": ended by signal %d (%s)", c->node->id, c->status - 128,
		         strsignal(c->status - 128)); // NOLINT(concurrency-mt-unsafe): one thread
	else if (c->status == CTL_DONE)
		log_info("node %" PRIu64 ": stopped", c->node->id);
	else
		log_warn("node %" PRIu64 ": ended with exit code %d", c->node->id, c->status);
}

/* After a crash, start the node again, except with --no-auto-restart or if it would fail again. */
static void restart_or_give_up(const struct supervisor *s, struct child *c)
{
	uint64_t now = clock_mono_ms();
	bool steady = now - c->start_ms >= STEADY_MS;

	c->start_ms = 0;
	if (s->kill_ms != 0 || c->status == CTL_DONE)
		return;
	if (c->status == CTL_USAGE || c->status == CTL_REFUSED) {
		log_error("node %" PRIu64 ": the node is not started again, because it would fail "
		          "again. Its last messages say why",
		          c->node->id);
		return;
	}
	if (ctl_args_option(&s->cluster->ctl->args, "no-auto-restart") != NULL) {
		log_info("node %" PRIu64 " is not started again (--no-auto-restart). To start it: "
		         "raftctl cluster restart %" PRIu64,
		         c->node->id, c->node->id);
		return;
	}
	c->backoff_ms = steady || c->backoff_ms == 0         ? BACKOFF_MIN_MS
	                : c->backoff_ms * 2 < BACKOFF_MAX_MS ? c->backoff_ms * 2
	                                                     : BACKOFF_MAX_MS;
	log_info("node %" PRIu64 " is started again in %g s", c->node->id,
	         (double)c->backoff_ms / 1000);
	c->start_ms = now + c->backoff_ms;
}

static void collect_ended(struct supervisor *s)
{
	for (struct child *c = s->children; c < s->children + s->n; c++) {
		char path[CLUSTER_PATH_MAX];
		int status;

		if (c->pid == 0 || waitpid(c->pid, &status, WNOHANG) != c->pid)
			continue;
		while (c->output >= 0)
			copy_output(c, (size_t)(c - s->children));
		c->pid = 0;
		c->status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
		cluster_path(s->cluster, "raftd", c->node->id, "pid", path);
		(void)unlink(path);
		report_end(c);
		restart_or_give_up(s, c);
	}
}

/* ---- events ---- */

static void handle_signal(struct supervisor *s, const struct signalfd_siginfo *info)
{
	collect_ended(s);
	if (info->ssi_signo == SIGCHLD)
		return;
	if (info->ssi_signo == (uint32_t)SUPERVISE_START) {
		for (struct child *c = s->children; c < s->children + s->n; c++)
			if (c->node->id == (raft_id)info->ssi_int && c->pid == 0 && s->kill_ms == 0)
				c->start_ms = clock_mono_ms();
	} else if (s->kill_ms == 0) {
		log_info("stopping the nodes (press Ctrl-C again to kill them)");
		signal_all(s, SIGTERM);
		s->kill_ms = clock_mono_ms() + PROCESS_STOP_MS;
	} else {
		s->kill_ms = clock_mono_ms();
	}
}

/* Start the nodes whose time to start has come, and kill those that have not stopped in time. */
static void handle_time(struct supervisor *s)
{
	uint64_t now = clock_mono_ms();

	for (struct child *c = s->children; c < s->children + s->n; c++)
		if (is_waiting(c) && c->start_ms <= now)
			start_child(s, c);
	if (s->kill_ms != 0 && s->kill_ms <= now) {
		log_warn("killing the nodes that have not stopped");
		signal_all(s, SIGKILL);
		s->kill_ms = UINT64_MAX;
	}
}

/* Wait for output of the nodes and for signals, and handle them. Returns false if no node runs
 * and none will be started again. */
static bool handle_events(struct supervisor *s, int signals)
{
	struct pollfd fds[CONFIG_NODES_MAX + 1] = {{.fd = signals, .events = POLLIN}};
	struct signalfd_siginfo info;
	bool busy = false, timed = s->kill_ms != 0;

	for (size_t i = 0; i < s->n; i++) {
		fds[i + 1] = (struct pollfd){.fd = s->children[i].output, .events = POLLIN};
		busy |= s->children[i].pid != 0 || is_waiting(&s->children[i]);
		timed |= is_waiting(&s->children[i]);
	}
	if (!busy)
		return false;
	(void)poll(fds, s->n + 1, timed ? TICK_MS : -1);
	for (size_t i = 0; i < s->n; i++)
		if (fds[i + 1].revents != 0)
			copy_output(&s->children[i], i);
	while (read(signals, &info, sizeof(info)) == sizeof(info))
		handle_signal(s, &info);
	handle_time(s);
	return true;
}

int supervise(const struct cluster *c, const struct cluster_choice *choice, int lock)
{
	struct supervisor s = {.cluster = c, .n = c->cfg.n_nodes};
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
	cluster_path(c, "supervisor", 0, "pid", path);
	if (signals < 0)
		(void)rfs_err_set(&err, -errno, "cannot receive signals: %s", rfs_strerror(-errno));
	else
		(void)cluster_write_pid(path, getpid(), &err);
	if (lock >= 0)
		(void)close(lock);
	if (err.code != 0)
		return ctl_error(c->ctl, CTL_NO, "%s", err.msg);
	log_set_level(LOG_LEVEL_INFO);
	for (size_t i = 0; i < s.n; i++)
		s.children[i] = (struct child){.node = &c->cfg.nodes[i], .output = -1};
	for (size_t i = 0; i < choice->n; i++)
		start_child(&s, &s.children[choice->nodes[i] - c->cfg.nodes]);
	while (handle_events(&s, signals))
		continue;
	for (size_t i = 0; i < s.n; i++) {
		if (s.children[i].status != CTL_DONE && s.kill_ms == 0)
			status = CTL_NO;
		buf_free(&s.children[i].line);
	}
	(void)close(signals);
	(void)unlink(path);
	log_info("all nodes have stopped; the data stays in %s", c->cfg.data_directory);
	return status;
}
