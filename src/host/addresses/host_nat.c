/* Builds the advice to use --advertise for a host that seems to be behind NAT. */
#include "host_nat.h"

#include <errno.h>
#include <string.h>
#include "../../base/network/listen.h"
#include "../../tls/host_files.h"
#include "../state/host_offer.h"

/* Whether the command line contains a token, which must not be printed. */
static bool has_token_operand(const struct ctl_args *args)
{
	return strcmp(args->command->name, "join") == 0 && args->n_operands > 1 &&
	       strcmp(args->operands[1], "-") != 0;
}

/* Append the user's original command line, changed to have `--advertise announced`. A join token is replaced by the
 * word TOKEN, because the output may go to a log. */
static void put_command(const struct host *h, const char *announced, bool keeps_listen,
                        struct shell_line *command)
{
	const struct ctl_args *args = &h->ctl->args;

	SHELL_ADD(command, "raftctl", args->command->name);
	for (size_t i = 0; i < args->n_operands; i++) {
		const char *word = args->operands[i];

		SHELL_ADD(command, i == 1 && has_token_operand(args) ? "TOKEN" : word);
	}
	SHELL_ADD(command, "--advertise", announced);
	for (const struct ctl_given *o = args->given; o < args->given + args->n_given; o++)
		if (o->option->id != OPT_ADVERTISE && (keeps_listen || o->option->id != OPT_LISTEN))
			SHELL_ADD(command, shell_format("--%s", option_name(o->option->id)).text,
			          o->value[0] != '\0' ? o->value : NULL);
	if (args->target.data_dir != NULL)
		SHELL_ADD(command, "--data-dir", args->target.data_dir);
}

static void add_advice(const struct host *h, const char *condition, const char *announced,
                       bool keeps_listen, struct rfs_err *err)
{
	const struct rfs_err cause = *err;
	struct shell_line command = {0};

	put_command(h, announced, keeps_listen, &command);
	(void)host_offer(h, command, err);
	(void)rfs_err_set(err, cause.code, "%s. %s, run%s:", cause.msg, condition,
	                  has_token_operand(&h->ctl->args) ? " this with the same token" : "");
}

void host_nat_explain_listen(const struct host *h, struct rfs_err *err)
{
	add_advice(h, "If NAT or port forwarding maps that address to this host", h->address, false,
	           err);
}

void host_nat_explain_silence(const struct host *h, const struct config_node *node,
                              const struct config_node *seen_at, struct rfs_err *err)
{
	const struct rfs_err cause = *err;
	char announced[CONNECTION_ADDRESS_BYTES];

	if (seen_at->port != 0 && listen_probe(seen_at->host) == -EADDRNOTAVAIL &&
	    strcmp(seen_at->host, node->host) != 0 &&
	    (node->listen_port == 0 || listen_is_numeric(node->host))) {
		config_format_endpoint(seen_at->host, node->port, announced, sizeof(announced));
		(void)rfs_err_set(err, cause.code,
		                  "the other nodes cannot connect to %s. They see this host at a "
		                  "different address, %s, so it may be behind NAT",
		                  h->address, seen_at->host);
		add_advice(h, "If connections to that address reach this host", announced, true,
		           err);
	} else if (node->listen_port != 0) {
		(void)rfs_err_set(err, cause.code,
		                  "%s. That address must be forwarded to port %u of this host",
		                  cause.msg, node->listen_port);
	} else if (seen_at->port == 0) {
		(void)rfs_err_set(err, cause.code,
		                  "%s. If this host is behind NAT, add --advertise with its public "
		                  "address",
		                  cause.msg);
	}
}

void host_nat_explain_contact(const struct host *h, const char *contact, struct rfs_err *err)
{
	const char *announced = NULL;
	bool is_listed = false;
	char dir[PATH_MAX];
	struct roster r;

	if (host_files_read_roster(host_data_path(h, HOST_TLS_DIR, dir), &r,
	                           &(struct rfs_err){0}) != 0)
		return;
	for (const struct roster_host *o = r.hosts; o < r.hosts + r.n_hosts; o++) {
		if (o->role != CERT_NODE || o->node_id == h->id)
			continue;
		is_listed |= strcmp(o->address, contact) == 0;
		announced = announced != NULL ? announced : o->address;
	}
	if (announced != NULL && !is_listed) {
		(void)rfs_err_set(
		        err, err->code,
		        "this host reached the cluster at %s, but the nodes announce other "
		        "addresses, such as %s, and do not respond there. If the host at %s is "
		        "behind NAT, run this command on that host, and then join again:",
		        contact, announced, contact);
		(void)host_offer(h, SHELL_LINE("raftctl", "move", "--advertise", contact), err);
	}
	roster_free(&r);
}
