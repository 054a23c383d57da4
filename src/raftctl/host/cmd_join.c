/* The command 'raftctl join': adds this host to a cluster. */
#include <errno.h>
#include <string.h>
#include "../../host/addresses/host_address.h"
#include "../../host/setup/host_setup.h"
#include "on_host.h"

#define TOKEN_LINE_BYTES   4096
#define UNATTENDED_WAIT_MS (600 * 1000ull)

struct join_command {
	struct join_request request; /* first, so that read_token() finds the rest */
	const char *token_file;      /* NULL: an unread token comes from standard input */
	char line[TOKEN_LINE_BYTES];
};

/* Read up to the byte `end`, or to the end of the file. A token is ASCII, so all other bytes are dropped. That decodes
 * UTF-16, which PowerShell writes, and removes a byte order mark. */
static void read_ascii(FILE *f, int end, char text[TOKEN_LINE_BYTES])
{
	size_t n = 0;
	int c;

	for (size_t i = 1; i < TOKEN_LINE_BYTES && (c = getc(f)) != EOF && c != end; i++)
		if (c != 0 && c < 0x80)
			text[n++] = (char)c;
	text[n] = '\0';
}

static int read_token(struct join_request *r, struct rfs_err *err)
{
	struct join_command *j = (struct join_command *)r;
	const char *source = j->token_file != NULL ? j->token_file : "standard input";
	char *found = NULL, *rest;
	FILE *f;
	int rc = 0;

	if (strcmp(r->token, "-") != 0)
		return 0;
	f = j->token_file != NULL ? fopen(j->token_file, "re") : stdin;
	if (f != NULL && j->token_file == NULL) {
		read_ascii(f, '\n', j->line);
		found = j->line;
	} else if (f != NULL) { /* the file may have the whole command of `raftctl token` */
		read_ascii(f, EOF, j->line);
		found = strstr(j->line, "raftfs1-");
	}
	if (f == NULL || ferror(f))
		rc = rfs_err_set(err, RFS_ECONFIG, "cannot read the token from %s: %s", source,
		                 rfs_strerror(-errno));
	if (f != NULL && f != stdin)
		(void)fclose(f);
	if (rc != 0)
		return rc;
	if (found == NULL || (found = strtok_r(found, " \t\r\n\"'", &rest)) == NULL)
		return rfs_err_set(err, RFS_ECONFIG, "%s contains no token", source);
	r->token = found;
	return 0;
}

/* Get the name of a given option that asks for something that only a node has; NULL: there is none. */
static const char *find_node_option(const struct ctl_args *args)
{
	static const struct {
		enum option_id id;
		const char *off; /* a value that asks for nothing, or NULL */
	} of_node[] = {{OPT_LISTEN, NULL},      {OPT_ID, NULL},         {OPT_REPLACE, NULL},
	               {OPT_API_PORT, "0"},     {OPT_METRICS, "off"},   {OPT_BACKUP_DIR, NULL},
	               {OPT_BACKUP_KEEP, NULL}, {OPT_ENCRYPT_TO, NULL}, {OPT_ADVERTISE, NULL}};

	for (size_t i = 0; i < sizeof(of_node) / sizeof(of_node[0]); i++) {
		const char *value = ctl_args_option(args, of_node[i].id);

		if (value != NULL && (of_node[i].off == NULL || strcmp(value, of_node[i].off) != 0))
			return option_name(of_node[i].id);
	}
	return NULL;
}

static int join_host(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	const struct ctl_args *args = &ctl->args;
	const struct host_choices *chosen = &h->choices;
	struct join_command j = {.token_file = ctl_args_option(args, OPT_TOKEN_FILE)};
	struct join_request *r = &j.request;

	*r = (struct join_request){.token = j.token_file != NULL ? "-" : args->operands[1],
	                           .is_token_in_file = j.token_file != NULL,
	                           .read_token = read_token,
	                           .replaced = ctl_args_option(args, OPT_REPLACE),
	                           .node_option = find_node_option(args),
	                           .wait_ms = h->timeout_ms};
	if (r->is_token_in_file && args->target.timeout_ms == 0)
		r->wait_ms = UNATTENDED_WAIT_MS;
	if (chosen->mount_only && (r->replaced != NULL || chosen->id != NULL ||
	                           chosen->listen != NULL || chosen->advertise != NULL))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--mount-only runs no node, so it cannot be used with --listen, "
		                   "--advertise, --id or --replace");
	if (chosen->mount_only && chosen->api_port != NULL && strcmp(chosen->api_port, "0") != 0)
		(void)puts(
		        "warning: --api-port has no effect, because only a node serves etcd's API");
	if (r->replaced != NULL && r->replaced[0] == '\0')
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--replace needs the id, host name or address of a node");
	if (ctl_args_number(args, OPT_WAIT, &r->wait_ms, err) != 0 ||
	    host_parse_address(args->operands[0], r->contact, err) != 0)
		return err->code;
	return host_join(h, r, err);
}

static int join_run(struct ctl *ctl)
{
	const bool has_file = ctl_has_option(ctl, OPT_TOKEN_FILE);

	if (!has_file && ctl->args.n_operands < 2)
		return ctl_usage_error(ctl, "too few arguments: give TOKEN or --token-file", NULL);
	if (has_file && ctl->args.n_operands == 2)
		return ctl_usage_error(ctl, "give TOKEN or --token-file, but not both", NULL);
	return ctl_run_on_host(ctl, join_host);
}

static const struct ctl_option options[] = {
        HOST_SETUP_OPTIONS,
        OPTION_FLAG(OPT_MOUNT_ONLY, "mount the directory, but run no node"),
        OPTION_OF(OPERAND_NODE, OPT_REPLACE, "NODE",
                  "first remove this dead node: its id, host name or address"),
        OPTION_PATH(OPT_TOKEN_FILE, "FILE", "read the token from this file"),
        OPTION_TIME(OPT_WAIT, "TIME", 1, OPTION_DAY_MS,
                    "how long to wait for a cluster that is not up yet, such as 1h"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl join 10.0.0.1 TOKEN\n"
        "  raftctl join 10.0.0.1 --token-file /run/raftfs-token\n"
        "  raftctl join 10.0.0.1 TOKEN --advertise 192.0.2.7\n"
        "\n"
        "ADDRESS is any node with data; the default port is 7001. 'raftctl token' on that\n"
        "node's host prints the whole command. Other users of this host can see command-line\n"
        "arguments. To hide the token, give - and pass it on standard input.\n"
        "\n"
        "Without --wait, the command waits for the cluster for up to --timeout. With\n"
        "--token-file and neither of these options, it waits for 10 minutes.\n"
        "\n"
        "Gets a certificate, and starts a node and a mount as systemd services. Returns when\n"
        "the node is a voter and the mount responds. The node listens on the address from\n"
        "which this host reaches ADDRESS. The data is in " HOST_DEFAULT_DATA_DIR ".\n"
        "'raftctl init --help' explains the options that both commands have.\n"
        "\n"
        "With a token of the role client, reader or admin, the host only mounts, as with\n"
        "--mount-only. Options for a node, such as --listen, are then refused. With the role\n"
        "witness, the host only votes: it gets no data, and mounts nothing. With the role\n"
        "standby, the node gets all data, but never votes.\n"
        "\n"
        "--replace removes the dead node before it adds the new one. This removal is never\n"
        "undone, and invalidates all tokens, so it needs confirmation. It fails if the node is\n"
        "unknown or still runs. The new host may have the name and the address of the old one.\n"
        "\n"
        "If a step fails, the steps before it are undone. Repeating the command is safe: on a\n"
        "host that is set up, it only starts the node and the mount. But a host without a node\n"
        "switches to the token's cluster if its own cluster does not respond, for example after\n"
        "a restore.\n"
        "\n"
        "Exit codes: 0 done; 1 failed; 2 wrong usage; 3 no response in time; 4 the token was\n"
        "refused, or permission denied.\n";

const struct ctl_command cmd_join = {
        .name = "join",
        .operands = "ADDRESS [TOKEN|-]",
        .summary = "add this host to a cluster",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .operands_min = 1,
        .operands_max = 2,
        .options = options,
        .offline = true,
        .run = join_run,
};
