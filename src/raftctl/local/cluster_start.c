/* cluster start: choose the nodes to start, start them, and wait until they are up. */
#include <inttypes.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../config/data_warning.h"
#include "../../datadir/founder_ids.h"
#include "../../datadir/paths.h"
#include "../../datadir/placement.h"
#include "../../process/process.h"
#include "../core/offer.h"
#include "../core/output.h"
#include "../core/survey.h"
#include "cluster.h"
#include "processes.h"

#define READY_MS   15000u
#define ROUND_MS   300u
#define PAUSE_MS   20u
#define TAIL_BYTES 700

struct start {
	const struct local_cluster *c;
	FILE *notes;                  /* where to print notes: stdout, or with --json stderr */
	struct local_choice choice; /* the nodes to start */
	size_t n_running;             /* further nodes that were chosen, but already run */
	bool incomplete;              /* a node was not started, because it is not yet a member */
};

/* ---- waiting ---- */

/* Whether all chosen nodes answer and, if they are a majority of the cluster, have a leader. */
static bool is_ready(struct ctl *ask, const struct local_choice *choice, size_t of,
                     struct survey_leader *leader, bool *up)
{
	struct survey *s = cluster_survey(ask->cluster, ROUND_MS, ROUND_MS);
	size_t n = 0;

	for (size_t i = 0; i < choice->n; i++) {
		up[i] = survey_answer_of(s, choice->nodes[i]->id) != NULL;
		n += up[i];
	}
	survey_get_leader(s, leader);
	cluster_surveys_end(ask->cluster);
	return n == choice->n && (leader->confirmed || n <= of / 2);
}

/* Print the last log lines of the nodes that do not answer. */
static void show_logs(const struct local_cluster *c, const struct local_choice *choice,
                      const bool *up)
{
	char path[CLUSTER_PATH_MAX], text[TAIL_BYTES + 1];

	for (size_t i = 0; i < choice->n; i++) {
		size_t n;
		FILE *f;

		if (up[i])
			continue;
		local_path(c, "raftd", choice->nodes[i]->id, "log", path);
		f = fopen(path, "re");
		if (f == NULL)
			continue;
		if (fseek(f, -TAIL_BYTES, SEEK_END) == 0)
			while (!feof(f) && !ferror(f) && fgetc(f) != '\n')
				continue; /* skip the incomplete first line */
		n = fread(text, 1, TAIL_BYTES, f);
		(void)fclose(f);
		(void)fprintf(stderr, "--- last lines of %s\n%.*s---\n", path, (int)n, text);
	}
}

/* Only waitpid() knows this for certain: /proc shows the arguments of a new process a little later. */
static bool has_child_ended(const pid_t *children, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (waitpid(children[i], NULL, WNOHANG) == children[i])
			return true;
	return false;
}

/* `started`: the nodes or their supervisor. The start has failed if one of them ends. */
static int wait_ready(const struct local_cluster *c, const struct local_choice *choice,
                      const pid_t *started, size_t n_started, struct survey_leader *leader)
{
	uint64_t give_up_ms = clock_mono_ms() + READY_MS;
	struct ctl *ask = local_client_open(c);
	bool ready = false, up[CONFIG_NODES_MAX] = {false};

	if (ask == NULL)
		return CTL_NO;
	while (!(ready = is_ready(ask, choice, c->cfg.n_nodes, leader, up)) &&
	       !has_child_ended(started, n_started) &&
	       cluster_await_event(ask->cluster, PAUSE_MS, give_up_ms))
		continue;
	ctl_free_second(c->ctl, ask);
	if (ready)
		return CTL_DONE;
	show_logs(c, choice, up);
	return ctl_error(c->ctl, CTL_NO_ANSWER,
	                 "the cluster is not ready: some nodes do not answer, or have no leader. "
	                 "The reason is in %s/raftd-*.log or supervisor.log. To stop the nodes: "
	                 "raftctl cluster stop",
	                 c->cfg.data_directory);
}

/* ---- which nodes ---- */

static int restart_changed(struct start *s, const struct config_node *node, const char *changed,
                           bool is_shared)
{
	const struct local_choice one = {.nodes = {node}, .n = 1};
	struct survey_leader leader;
	pid_t pid;
	int status;

	if (is_shared)
		return ctl_offer(
		        s->c->ctl, CTL_NO,
		        SHELL_LINE("raftctl", "--cluster", s->c->file, "cluster", "stop").text,
		        "node %" PRIu64
		        ": a setting in %s has changed that must be the same on all nodes: %s. "
		        "Stop all nodes, then start them again. To stop them",
		        node->id, s->c->file, changed);
	(void)fprintf(s->notes, "node %" PRIu64 " is restarted, because %s has changed: %s\n",
	              node->id, s->c->file, changed);
	(void)fflush(s->notes);
	status = local_restart_node(s->c, node, &pid);
	return status != CTL_DONE ? status : wait_ready(s->c, &one, &pid, 1, &leader);
}

/* Find out whether the node runs. If its settings are outdated, restart it or print an error. */
static int update_running(struct start *s, const struct config_node *node, bool *runs)
{
	pid_t pid = local_node_pid(s->c, node->id);
	SCOPED(buf_free) struct buf changed = {0};
	bool is_shared;
	bool elsewhere = false;
	int status = CTL_DONE;

	if (pid == 0)
		pid = local_find_node(s->c, node->id, &elsewhere);
	*runs = pid != 0;
	if (pid == 0)
		return CTL_DONE;
	if (elsewhere)
		return ctl_error(s->c->ctl, CTL_NO,
		                 "node %" PRIu64
		                 ": the node still runs (pid %ld) with its old data directory, "
		                 "because data_directory in %s was changed. Change that setting "
		                 "back, or stop the node: kill %ld",
		                 node->id, (long)pid, s->c->file, (long)pid);
	is_shared = settings_changed(s->c, node->id, &changed);
	if (changed.len > 0)
		status = restart_changed(s, node, (const char *)changed.data, is_shared);
	else
		(void)fprintf(s->notes, "node %" PRIu64 " already runs, pid %ld\n", node->id,
		              (long)pid);
	return status;
}

/* Remove nodes from s->choice that already run, belong to other machines, or are not yet members.
 * `named`: the user gave --nodes, so a node of another machine is an error. */
static int select_nodes(struct start *s, bool named)
{
	size_t n = 0, here = 0;
	int status = CTL_DONE;

	for (size_t i = 0; i < s->choice.n && status == CTL_DONE; i++) {
		const struct config_node *node = s->choice.nodes[i];
		char why[CLUSTER_WHY_BYTES];
		bool runs;

		if (!local_is_here(node, why)) {
			if (named)
				return ctl_error(s->c->ctl, CTL_USAGE,
				                 "cluster start: node %" PRIu64
				                 " cannot run here: %s",
				                 node->id, why);
			(void)fprintf(s->notes, "node %" PRIu64 " is not started here: %s\n",
			              node->id, why);
			continue;
		}
		here++;
		status = update_running(s, node, &runs);
		s->n_running += runs;
		if (runs)
			continue;
		/* Several nodes that were added to the file later could form a second cluster. */
		if (!founder_ids_is_stranger(&s->c->cfg, node->id)) {
			s->choice.nodes[n++] = node;
			continue;
		}
		s->incomplete = true;
		(void)ctl_offer(s->c->ctl, CTL_NO,
		                SHELL_LINE("raftd", "--cluster", s->c->file, "--id",
		                           shell_number(node->id).text, "--rebuild")
		                        .text,
		                "node %" PRIu64 " is new in %s, and not yet a member of the "
		                "cluster. To add it while the other nodes run",
		                node->id, s->c->file);
	}
	s->choice.n = n;
	return here > 0 ? status
	                : ctl_error(s->c->ctl, CTL_NO,
	                            "cluster file %s lists no node of this machine", s->c->file);
}

/* Check all nodes before anything is created. A later error would also end up in the supervisor's log. */
static int settle_placements(const struct start *s)
{
	struct rfs_err err = {0};

	if (config_data_directory_has_warning(&s->c->cfg, &err))
		ctl_warn(s->c->ctl, "warning: %s", err.msg);
	for (size_t i = 0; i < s->choice.n; i++)
		if (datadir_settle_placement(&s->c->cfg, s->choice.nodes[i]->id, &err) != 0)
			return ctl_error(s->c->ctl, CTL_USAGE, "%s", err.msg);
	return CTL_DONE;
}

/* ---- the command ---- */

/* Start the supervisor: another raftctl, which runs the nodes and restarts them after a crash. */
static int spawn_supervisor(const struct start *s, pid_t *pid, struct rfs_err *err)
{
	char raftctl[PROCESS_PATH_MAX], ids[CONFIG_NODES_MAX * 12] = "";
	char *argv[] = {raftctl,   "--cluster", (char *)s->c->file,
	                "cluster", "start",     "--to-logs",
	                "--nodes", ids,         NULL};
	int log = local_open_log(s->c, "supervisor", 0, err), rc;

	if (log < 0)
		return log;
	for (size_t i = 0, n = 0; i < s->choice.n; i++)
		n += (size_t)snprintf(ids + n, sizeof(ids) - n, "%s%" PRIu64, i > 0 ? "," : "",
		                      s->choice.nodes[i]->id);
	process_find_program("raftctl", raftctl);
	rc = process_spawn(argv, log, pid, err);
	(void)close(log);
	return rc;
}

static void print_cluster_up(const struct start *s, const struct survey_leader *leader)
{
	const struct local_cluster *c = s->c;
	const size_t n = s->choice.n + s->n_running;

	if (c->ctl->args.json) {
		ctl_json_print(ctl_json_with_path(
		        "logs", c->cfg.data_directory,
		        json_pack("{s:s, s:I, s:o}", "cluster", c->cfg.name, "nodes", (json_int_t)n,
		                  "leader", ctl_json_id(leader->id))));
		return;
	}
	(void)printf("the cluster '%s' is up: %zu nodes", c->cfg.name, n);
	if (leader->id != 0)
		(void)printf(", node %" PRIu64 " at %s leads", leader->id, leader->address);
	text_print(stdout, "\nlogs: %s; to stop all: raftctl cluster stop\n",
	           c->cfg.data_directory);
	if (!c->cfg.tls.on)
		text_print(stdout, "etcd's API: %s/ID/" DATADIR_API_SOCKET "\n",
		           c->cfg.data_directory);
}

static int start_in_background(const struct start *s, bool supervised)
{
	struct survey_leader leader = {0};
	struct rfs_err err = {0};
	pid_t started[CONFIG_NODES_MAX];
	int rc = supervised ? spawn_supervisor(s, &started[0], &err) : 0, status;

	for (size_t i = 0; i < s->choice.n && !supervised && rc == 0; i++)
		rc = local_spawn_node(s->c, s->choice.nodes[i]->id, -1, &started[i], &err);
	if (rc != 0)
		return ctl_error(s->c->ctl, CTL_NO, "%s", err.msg);
	status = wait_ready(s->c, &s->choice, started, supervised ? 1 : s->choice.n, &leader);
	if (status == CTL_DONE)
		print_cluster_up(s, &leader);
	return status;
}

int local_start(const struct local_cluster *c)
{
	const struct ctl *ctl = c->ctl;
	const char *nodes = ctl_args_option(&ctl->args, OPT_NODES);
	bool in_background = ctl_has_option(ctl, OPT_D);
	bool supervised = !in_background || !ctl_has_option(ctl, OPT_NO_AUTO_RESTART);
	struct start s = {.c = c, .notes = ctl->args.json ? stderr : stdout};
	struct rfs_err err = {0};
	int status = CTL_DONE, lock = -1;
	pid_t pid = 0;

	if (ctl->shell != NULL && !in_background)
		return ctl_error(ctl, CTL_USAGE,
		                 "cluster start: in the shell, this command needs the option -d. "
		                 "Without -d, it would run until Ctrl-C");
	if (local_choose(c, nodes != NULL ? nodes : "all", &s.choice, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	if (settle_placements(&s) != CTL_DONE)
		return CTL_USAGE;
	/* With --to-logs, the `raftctl cluster start` that started this process holds the lock. */
	if (!ctl_has_option(ctl, OPT_TO_LOGS) && local_take_turn(c, &lock, &err) != 0)
		return ctl_error(ctl, CTL_NO, "%s", err.msg);
	if (supervised && (pid = local_supervisor_pid(c)) != 0)
		status = ctl_error(ctl, CTL_NO,
		                   "'raftctl cluster start' already runs for this cluster, pid "
		                   "%ld. To restart one node: raftctl cluster restart ID. To stop "
		                   "all nodes: raftctl cluster stop",
		                   (long)pid);
	if (status == CTL_DONE)
		status = select_nodes(&s, nodes != NULL);
	(void)fflush(s.notes);
	if (status == CTL_DONE && s.choice.n > 0 && in_background) {
		status = start_in_background(&s, supervised);
	} else if (status == CTL_DONE && s.choice.n > 0) {
		(void)printf("starting %zu nodes of the cluster '%s'; Ctrl-C stops them\n",
		             s.choice.n, c->cfg.name);
		(void)fflush(stdout);
		status = supervise(c, &s.choice, lock);
		lock = -1;
	}
	if (lock >= 0)
		(void)close(lock);
	return status == CTL_DONE && s.incomplete ? CTL_NO : status;
}
