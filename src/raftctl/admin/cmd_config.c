/* The command 'raftctl config': checks a cluster file, or makes one from that of another system. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "../../config/data_warning.h"
#include "../core/output.h"
#include "../core/survey.h"
#include "foreign_config.h"

static void print_config(const struct ctl *ctl, const struct config *cfg)
{
	json_t *o = json_object(), *nodes = json_array();
	raft_id witness = 0;

	if (!ctl->args.json)
		text_print(stdout, "cluster %s\ndata_directory %s\n", cfg->name,
		           cfg->data_directory);
	for (size_t i = 0; i < cfg->n_nodes; i++) {
		const struct config_node *n = &cfg->nodes[i];
		char address[CONNECTION_ADDRESS_BYTES], listen[CONNECTION_ADDRESS_BYTES];

		config_format_endpoint(n->host, n->port, address, sizeof(address));
		config_format_endpoint(config_listen_host(n), config_listen_port(n), listen,
		                       sizeof(listen));
		if (!ctl->args.json)
			(void)printf("node %" PRIu64 " %s%s%s\n", n->id, address,
			             n->listen_port != 0 ? " listens on " : "",
			             n->listen_port != 0 ? listen : "");
		(void)json_array_append_new(
		        nodes, json_pack("{s:I, s:s, s:s*}", "id", (json_int_t)n->id, "address",
		                         address, "listen", n->listen_port != 0 ? listen : NULL));
		if (n->is_witness)
			witness = n->id;
	}
	if (!ctl->args.json && witness != 0)
		(void)printf("witness %" PRIu64 "\n", witness);
	ctl_json_set_bytes(o, "file", cfg->path, strlen(cfg->path));
	(void)json_object_set_new(o, "cluster", json_string(cfg->name));
	ctl_json_set_bytes(o, "data_directory", cfg->data_directory, strlen(cfg->data_directory));
	(void)json_object_set_new(o, "nodes", nodes);
	(void)json_object_set_new(o, "witness", ctl_json_id(witness));
	if (ctl->args.json)
		ctl_json_print(o);
	else
		json_decref(o);
}

static int check_config(struct ctl *ctl)
{
	static struct config cfg;
	const char *given =
	        ctl->args.n_operands > 1 ? ctl->args.operands[1] : ctl->args.target.file;
	char path[CONFIG_PATH_MAX];
	struct rfs_err err = {0};

	if (config_find(given, path, &err) != 0 || config_load(&cfg, path, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	if (config_data_directory_has_warning(&cfg, &err))
		ctl_warn(ctl, "warning: %s", err.msg);
	for (size_t i = 0; i < cfg.n_nodes; i++) {
		if (config_tls_check_node(&cfg, &cfg.nodes[i], &err) != 0) {
			ctl_warn(ctl, "warning: node %" PRIu64 " will not start: %s", cfg.nodes[i].id,
			         err.msg);
			break;
		}
	}
	print_config(ctl, &cfg);
	return CTL_DONE;
}

/* Never replaces a file, because a running cluster may use it. */
static int write_new_file(const struct ctl *ctl, const char *path, const struct buf *text)
{
	FILE *f = fopen(path, "wxe");
	int rc = 0;

	if (f == NULL && errno == EEXIST)
		return ctl_error(ctl, CTL_NO,
		                 "%s is there already. Remove it, or name another file", path);
	if (f == NULL)
		return ctl_error(ctl, CTL_NO, "%s: %s", path, rfs_strerror(-errno));
	if (fwrite(text->data, 1, text->len, f) != text->len || fflush(f) != 0 ||
	    fsync(fileno(f)) != 0)
		rc = -errno;
	if (fclose(f) != 0 && rc == 0)
		rc = -errno;
	if (rc == 0)
		return CTL_DONE;
	(void)unlink(path);
	return ctl_error(ctl, CTL_NO, "%s: %s", path, rfs_strerror(rc));
}

static void print_import(const struct ctl *ctl, const char *out, const struct buf *toml, size_t n)
{
	if (ctl->args.json) {
		json_t *o = json_pack("{s:n, s:I}", "file", "nodes", (json_int_t)n);

		if (out != NULL)
			ctl_json_set_bytes(o, "file", out, strlen(out));
		else
			ctl_json_set_bytes(o, "toml", toml->data, toml->len);
		ctl_json_print(o);
	} else if (out != NULL) {
		text_print(stdout, "%s: %zu nodes\n", out, n);
	} else {
		(void)fwrite(toml->data, 1, toml->len, stdout);
	}
}

static int import_config(struct ctl *ctl)
{
	const char *out = ctl_args_option(&ctl->args, OPT_OUT);
	struct rfs_err err = {0};
	struct buf toml = {0};
	size_t n_nodes = 0;
	int status;

	if (foreign_config_convert(ctl->args.operands[1], &toml, &n_nodes, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	status = out != NULL ? write_new_file(ctl, out, &toml) : CTL_DONE;
	if (status == CTL_DONE)
		print_import(ctl, out, &toml, n_nodes);
	buf_free(&toml);
	return status;
}

static int print_mistake(const struct ctl *ctl, enum ctl_mistake mistake, enum option_id)
{
	if (mistake != CTL_UNKNOWN_SUBCOMMAND)
		return CTL_DONE;
	return ctl_error(ctl, CTL_USAGE,
	                 "config %s: unknown subcommand. Use 'config check' or 'config import'",
	                 ctl->args.operands[0]);
}

static const struct ctl_subcommand rows[] = {
        {"check", check_config, 0, 1, .kinds = {OPERAND_FILE}},
        {"import",
         import_config,
         1,
         1,
         {OPERAND_FILE},
         .too_few = "config import: say which FILE to import"},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .print_mistake = print_mistake,
};

static const struct ctl_option options[] = {
        OPTION_PATH(OPT_OUT, "FILE", "import: create FILE instead of printing; it must not exist"),
        {0},
};

static const char details[] =
        "check reads the cluster file as raftd does, and reports the first error with its line\n"
        "and key. If the file is correct, it prints the cluster's name, data directory and nodes:\n"
        "\n"
        "  cluster demo\n"
        "  data_directory /srv/raftfs/data\n"
        "  node 1 127.0.0.1:7001\n"
        "\n"
        "If one of the nodes is a witness, the line \"witness ID\" follows.\n"
        "\n"
        "import converts the cluster file of another Raft system to a cluster.toml:\n"
        "\n"
        "  raftctl config import servers.conf --out cluster.toml\n"
        "\n"
        "That file has lines of ID HOST PORT or ID HOST:PORT, or is a JSON object with nodes\n"
        "(id, host and port, or id and address). The object may also have election_timeout_ms\n"
        "(a number, [min, max] or {\"min\": N, \"max\": N}; default: 150 to 300),\n"
        "heartbeat_interval_ms (default: 50), data_directory and name. If a node has the id 0,\n"
        "all ids are raised by one.\n"
        "\n"
        "Exit codes: 0 the file is correct; 1 the --out file exists or cannot be written; 2 the\n"
        "file has an error, or there is no file.\n";

const struct ctl_command cmd_config = {
        .name = "config",
        .operands = "check [FILE] | import FILE",
        .summary = "check cluster.toml, or convert another Raft system's file",
        .details = details,
        .ignores = CTL_OPTIONS_CONNECTION,
        .operands_min = 1,
        .operands_max = 2,
        .options = options,
        .offline = true,
        .subcommands = &subcommands,
};
