/* cluster start|stop|restart ID|status: run the nodes of a cluster file on this machine */
#include <inttypes.h>
#include "../core/output.h"
#include "../core/survey.h"
#include "cluster.h"
#include "processes.h"

#define STATUS_MS 1000u

static int stop_cluster(const struct local_cluster *c)
{
	size_t n;
	int status = local_stop_all(c, &n);

	if (status != CTL_DONE)
		return status;
	if (c->ctl->args.json)
		ctl_json_print(
		        json_pack("{s:s, s:I}", "cluster", c->cfg.name, "stopped", (json_int_t)n));
	else if (n > 0)
		text_print(stdout, "stopped %s; the data stays in %s\n",
		           text_count(n, "node", "nodes").text,
		           c->cfg.data_directory);
	else
		(void)printf("no node of the cluster '%s' runs here\n", c->cfg.name);
	return CTL_DONE;
}

static int restart_node(const struct local_cluster *c)
{
	const struct ctl *ctl = c->ctl;
	struct local_choice choice;
	struct rfs_err err = {0};
	char why[CLUSTER_WHY_BYTES];
	raft_id id;
	pid_t pid;
	int status;

	if (ctl->args.n_operands != 2)
		return ctl_error(ctl, CTL_USAGE, "cluster restart: the ID of the node is missing");
	if (local_choose(c, ctl->args.operands[1], &choice, &err) != 0 || choice.n != 1)
		return ctl_error(ctl, CTL_USAGE, "cluster restart: %s has no node '%s'", c->file,
		                 ctl->args.operands[1]);
	id = choice.nodes[0]->id;
	if (!local_is_here(choice.nodes[0], why))
		return ctl_error(ctl, CTL_USAGE,
		                 "cluster restart: node %" PRIu64 " does not run here: %s", id,
		                 why);
	status = local_restart_node(c, choice.nodes[0], &pid);
	if (status != CTL_DONE)
		return status;
	if (ctl->args.json)
		ctl_json_print(
		        json_pack("{s:I, s:I}", "id", (json_int_t)id, "pid", (json_int_t)pid));
	else
		(void)printf("node %" PRIu64 " restarted, pid %ld\n", id, (long)pid);
	return CTL_DONE;
}

/* Print the state of a node, or add it to the list `json`. Returns whether the node answers. */
static bool show_node(const struct local_cluster *c, const struct survey *s,
                      const struct config_node *node, json_t *json)
{
	const struct survey_node *up = survey_answer_of(s, node->id);
	pid_t pid = local_node_pid(c, node->id);
	char address[CONFIG_HOST_MAX + 16], number[32] = "-";

	config_format_endpoint(node->host, node->port, address, sizeof(address));
	if (pid != 0)
		(void)snprintf(number, sizeof(number), "%ld", (long)pid);
	if (c->ctl->args.json)
		(void)json_array_append_new(
		        json,
		        json_pack("{s:I, s:s, s:o, s:b, s:s?}", "id", (json_int_t)node->id,
		                  "address", address, "pid", ctl_json_id((raft_id)pid), "reachable",
		                  up != NULL, "role", up != NULL ? up->status.role : NULL));
	else
		(void)printf("%-4" PRIu64 " %-22s %-8s %s\n", node->id, address, number,
		             up != NULL ? up->status.role
		             : pid != 0 ? "running, but does not respond"
		                        : "not running here");
	return up != NULL;
}

static int show_cluster_status(const struct local_cluster *c)
{
	pid_t supervisor = local_supervisor_pid(c);
	struct ctl *ask = local_client_open(c);
	struct survey *s;
	json_t *nodes = json_array();
	bool all = true;

	if (ask == NULL)
		return CTL_NO;
	s = cluster_survey(ask->cluster, STATUS_MS, STATUS_MS);
	if (!c->ctl->args.json)
		text_print(stdout, "cluster %s, data in %s\n%-4s %-22s %-8s %s\n", c->cfg.name,
		           c->cfg.data_directory, "id", "address", "pid", "role");
	for (size_t i = 0; i < c->cfg.n_nodes; i++)
		all = show_node(c, s, &c->cfg.nodes[i], nodes) && all;
	if (c->ctl->args.json)
		ctl_json_print(ctl_json_with_path(
		        "data_directory", c->cfg.data_directory,
		        json_pack("{s:s, s:o, s:O}", "cluster", c->cfg.name, "supervisor",
		                  ctl_json_id((raft_id)supervisor), "nodes", nodes)));
	else if (supervisor != 0)
		(void)printf("supervised by 'raftctl cluster start', pid %ld\n", (long)supervisor);
	json_decref(nodes);
	ctl_free_second(c->ctl, ask);
	return all ? CTL_DONE : CTL_NO;
}

/* ---- the command ---- */

enum action { START, STOP, RESTART, STATUS };

static int run_action(struct ctl *ctl)
{
	static int (*const actions[])(const struct local_cluster *c) = {
	        [START] = local_start,
	        [STOP] = stop_cluster,
	        [RESTART] = restart_node,
	        [STATUS] = show_cluster_status};
	const struct ctl_subcommand *sub = ctl_find_subcommand(&ctl->args);
	struct local_cluster c = {.ctl = ctl};
	struct rfs_err err = {0};

	if (ctl->args.target.n_endpoints > 0)
		return ctl_error(
		        ctl, CTL_USAGE,
		        "cluster %s: needs a cluster file (--cluster FILE), not --endpoint",
		        sub->name);
	if (local_load(&c, ctl->args.target.file, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	return actions[sub->variant](&c);
}

static int print_mistake(const struct ctl *ctl, enum ctl_mistake mistake, enum option_id)
{
	const char *const *words = ctl->args.operands;

	if (mistake == CTL_WRONG_COUNT)
		return ctl_error(ctl, CTL_USAGE, "cluster %s: unexpected argument '%s'", words[0],
		                 words[1]);
	return ctl_error(ctl, CTL_USAGE,
	                 "cluster %s: unknown subcommand. Use start, stop, restart ID or status",
	                 words[0]);
}

static const struct ctl_subcommand rows[] = {
        {"start", run_action, .variant = START},
        {"stop", run_action, .variant = STOP},
        {"restart", run_action, 0, 1, .variant = RESTART},
        {"status", run_action, .variant = STATUS},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .print_mistake = print_mistake,
};

static const struct ctl_option options[] = {
        OPTION_TEXT(OPT_NODES, "LIST", "start: nodes to start, such as 1,2,3 (default: all of this machine)"),
        OPTION_FLAG(OPT_NO_AUTO_RESTART, "start: do not restart crashed nodes"),
        OPTION_FLAG(OPT_D, "start: run the nodes in the background; return when they are up"),
        OPTION_FLAG(OPT_TO_LOGS, "start: write the messages of the nodes to their log files"),
        {0},
};

static const char details[] =
        "  raftctl cluster start --cluster examples/five-nodes.toml --nodes 1,2,3 -d\n"
        "  raftctl cluster restart 2\n"
        "\n"
        "Runs nodes of the cluster file on this machine, for tests and development. In\n"
        "production, let systemd run one node on each host.\n"
        "\n"
        "  start       starts the nodes and prints their messages until Ctrl-C, which stops\n"
        "              them. A node that crashes is started again after 0.25 s, then after twice\n"
        "              as long each time, up to 10 s. A node whose configuration or data is\n"
        "              invalid is not started again. Nodes that run with outdated settings are\n"
        "              restarted\n"
        "  stop        stops the nodes, including those that 'make up' started\n"
        "  restart ID  stops one node and starts it again\n"
        "  status      shows which nodes run, and their roles\n"
        "\n"
        "The process ids and logs are in data_directory: raftd-N.pid, raftd-N.log,\n"
        "supervisor.log.\n"
        "\n"
        "Exit codes: 0 done, or status: every node responds; 1 failed, or status: some nodes do\n"
        "not respond; 2 wrong usage or configuration; 3 the nodes did not start in time;\n"
        "4 permission denied.\n";

const struct ctl_command cmd_cluster = {
        .name = "cluster",
        .operands = "start|stop|restart ID|status",
        .summary = "run the nodes of a cluster on this machine",
        .details = details,
        .ignores = CTL_OPTION_ENDPOINT | CTL_OPTION_TIMEOUT,
        .operands_min = 1,
        .operands_max = 2,
        .options = options,
        .offline = true,
        .subcommands = &subcommands,
};
