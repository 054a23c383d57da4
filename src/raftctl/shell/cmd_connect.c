/* The command 'connect' of raftctl's shell: chooses the node that receives the next commands. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../core/output.h"
#include "../core/survey.h"
#include "shell.h"

#define CONNECT_MS 2000u

/* Parse "HOST PORT" or "HOST:PORT". */
static int parse_node(const struct ctl_args *a, struct config_node *at)
{
	const char *host = a->operands[0];
	char text[CONFIG_HOST_MAX + 32];
	bool v6 = strchr(host, ':') != NULL && host[0] != '[';

	if (a->n_operands == 1)
		return config_parse_endpoint(host, at->host, &at->port);
	if (snprintf(text, sizeof(text), v6 ? "[%s]:%s" : "%s:%s", host, a->operands[1]) >=
	    (int)sizeof(text))
		return -EINVAL;
	return config_parse_endpoint(text, at->host, &at->port);
}

/* Set the TLS files of the client `trial`: those of the shell, else those of the cluster file. */
static void copy_tls_files(struct ctl *trial, const struct ctl *ctl)
{
	char path[CONFIG_PATH_MAX];
	static struct config cfg;
	struct rfs_err none;

	trial->args.target.tls = ctl->args.target.tls;
	trial->connection->tls_files = ctl->connection->tls_files;
	trial->connection->tls_settled = ctl->connection->tls_settled;
	if (ctl->connection->tls_settled || config_find(ctl->args.target.file, path, &none) != 0 ||
	    config_load(&cfg, path, &none) != 0 ||
	    config_tls_override(&cfg, &ctl->args.target.tls, &none) != 0)
		return;
	trial->connection->tls_files = cfg.tls;
	trial->connection->tls_settled = true;
}

/* Ask a node for its status. This uses a second client: if the node does not answer, the shell
 * continues with its first client. */
static int request_status(struct ctl *ctl, struct config_node *at, struct wire_status *st,
                          struct rfs_err *err)
{
	struct ctl *trial = ctl_new_second(ctl);
	char text[CONFIG_HOST_MAX + 16];
	uint64_t given_ms = ctl->args.target.timeout_ms;
	struct survey *s;
	int rc;

	config_format_endpoint(at->host, at->port, text, sizeof(text));
	trial->args.target.endpoints[0] = *at;
	trial->args.target.n_endpoints = 1;
	copy_tls_files(trial, ctl);
	rc = ctl_open(trial, err);
	if (rc == 0) {
		s = cluster_survey_start(trial->cluster, given_ms != 0 ? given_ms : CONNECT_MS, 0);
		while (!s->nodes[0].done &&
		       cluster_await_event(trial->cluster, CONNECT_MS, CLUSTER_NO_DEADLINE))
			continue;
		if (!s->nodes[0].done)
			(void)rfs_err_set(&s->nodes[0].err, -EINTR, "%s: interrupted", text);
		*st = s->nodes[0].status;
		*err = s->nodes[0].err;
		at->id = st->node_id;
		rc = err->code;
	}
	/* Keep the TLS settings: after 'connect', raftctl's shell does not use the cluster file. */
	if (rc == 0 && trial->connection->tls != NULL) {
		ctl->connection->tls_files = trial->connection->tls_files;
		ctl->connection->tls_settled = true;
	}
	ctl_free_second(ctl, trial);
	return rc;
}

static void print_connected(const struct ctl *ctl, const struct config_node *at,
                            const struct wire_status *st)
{
	char text[CONFIG_HOST_MAX + 16];

	config_format_endpoint(at->host, at->port, text, sizeof(text));
	if (ctl->args.json)
		ctl_json_print(json_pack("{s:I, s:s, s:s, s:s}", "id", (json_int_t)st->node_id,
		                         "address", text, "cluster", st->cluster, "role",
		                         st->role));
	else
		(void)printf("connected to node %" PRIu64 " at %s. Its role in cluster %s: %s\n",
		             st->node_id, text, st->cluster, st->role);
}

static int connect_run(struct ctl *ctl)
{
	struct wire_status st = {0};
	struct config_node at = {0};
	struct rfs_err err = {0};
	int rc;

	if (parse_node(&ctl->args, &at) != 0)
		return ctl_error(ctl, CTL_USAGE,
		                 "connect: invalid address. Use HOST PORT, for example: connect "
		                 "127.0.0.1 7001");
	rc = request_status(ctl, &at, &st, &err);
	if (rc == 0 && ctl->shell != NULL)
		rc = shell_choose(ctl->shell, &at, &err);
	if (rc == 0)
		print_connected(ctl, &at, &st);
	if (rc == RFS_ECONFIG)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	if (rc == RFS_EIDENTITY || rc == RFS_EVERSION)
		return ctl_error(ctl, CTL_REFUSED, "%s", err.msg);
	if (rc != 0)
		return ctl_error(
		        ctl, CTL_NO_ANSWER,
		        "%s\nIs a raftd running there? 'raftctl status' shows which nodes of "
		        "a cluster are up.",
		        err.msg);
	return CTL_DONE;
}

static const char details[] =
        "  connect 127.0.0.1 7001\n"
        "  connect db1.example.com:7001\n"
        "\n"
        "In the shell, subsequent commands go to this node. The node serves reads itself, and\n"
        "its replies are as current as the leader's. Changes, and other requests that only the\n"
        "leader can execute, go to the leader. If the node does not respond, commands go to the\n"
        "other nodes again, and the shell says so.\n"
        "\n"
        "Outside the shell, the command only shows which node responds at this address.\n"
        "\n"
        "Exit codes: 0 connected; 2 wrong usage; 3 no response; 4 permission denied.\n";

const struct ctl_command cmd_connect = {
        .name = "connect",
        .operands = "HOST PORT",
        .summary = "choose the node that receives the commands of the shell",
        .details = details,
        .ignores = CTL_OPTION_ENDPOINT,
        .operands_min = 1,
        .operands_max = 2,
        .offline = true,
        .run = connect_run,
        .kinds = {OPERAND_ENDPOINT},
};
