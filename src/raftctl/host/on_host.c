/* Runs a command for this host, and shows what its procedure reports. */
#include "on_host.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../host/programs/host_lost_settings.h"
#include "../../host/setup/host_local.h"
#include "../../host/state/host_cluster.h"
#include "../../host/state/host_origin.h"
#include "../../host/state/old_data.h"
#include "../../status/verdict.h"
#include "../admin/cmd_token.h"
#include "../core/catch_up.h"

#define ADD_WITNESS "to add a witness, which only votes and gets no data"
#define ADD_NODE    "to add another host as a full node, which gets all data"

/* ---- the end of init and join ---- */

static int find_broken_links(const struct survey *s, raft_id, struct rfs_err *err)
{
	const struct tolerance t = tolerance_of_survey(s);

	return t.is_healthy || t.working < t.voters ? 0
	                                            : rfs_err_set(err, -EAGAIN, "a link is broken");
}

static void print_verdict(const struct host *h)
{
	struct cluster *c = host_connect(h, NULL);
	struct verdict v;

	if (c == NULL)
		return;
	/* A node that has just joined may still be connecting to the followers. */
	(void)cluster_check_refusal(c, find_broken_links, h->id, HOST_SETTLE_MS,
	                            &(struct rfs_err){0});
	verdict_begin(&v, host_survey(c));
	verdict_print(&v);
	verdict_end(&v);
	host_disconnect(h, c);
}

/* The files of an existing cluster or of a backup keep their owners. */
static void explain_foreign_top(const struct host *h)
{
	if (geteuid() != 0 && access(h->mount, W_OK) != 0 && errno == EACCES)
		dialog_report(h->dialog,
		              "user %u may not create files in the top directory. To get a "
		              "directory of this user, run: raftctl set DIR/KEY VALUE",
		              (unsigned)geteuid());
}

/* Whether the cluster has two voters, and would accept a witness as the third. */
static bool lacks_witness(struct cluster *c)
{
	const struct wire_status *st = survey_membership(host_survey(c));
	unsigned voters = 0;

	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		if (st->members[i].is_witness)
			return false;
		voters += !st->members[i].learner;
	}
	return voters == 2;
}

/* Print the join command for the next host. An error here does not fail the setup. Scripts rely on that command
 * being the last line. A witness's join command looks the same, so it is not printed. */
static void print_next_commands(const struct ctl *ctl, const struct host *h)
{
	const char *wanted = getenv("RAFTFS_PRINT_TOKEN"); // NOLINT(concurrency-mt-unsafe)
	struct cluster *c = host_connect(h, NULL);
	const bool prints_tokens = c != NULL && (wanted == NULL || strcmp(wanted, "1") == 0);
	char command[CTL_JOIN_COMMAND_BYTES];

	if (c != NULL && lacks_witness(c))
		dialog_report(h->dialog, ADD_WITNESS ", run: raftctl token create --role witness");
	if (prints_tokens && ctl_create_join_command(ctl, c, command) == CTL_DONE) {
		dialog_report(h->dialog, ADD_NODE ", run this command on that host within a day:");
		dialog_report(h->dialog, "%s", command);
	} else {
		dialog_report(h->dialog, ADD_NODE ", run: raftctl token create");
	}
	host_disconnect(h, c);
}

static void print_new_host(void *ctl, const struct host *h)
{
	if (host_origin_of(h).kind == ORIGIN_JOIN && host_has_node(h))
		print_verdict(h);
	if (!host_has_data(h))
		old_data_print(h, false);
	if (h->is_witness) {
		text_print(stdout, "ready: this host is the witness of cluster %s\n", h->cluster);
		return;
	}
	text_print(stdout, "ready: %s is the directory of cluster %s\n", h->mount, h->cluster);
	explain_foreign_top(h);
	if (host_is_standby(h))
		(void)puts("this host is a standby. To rehearse a takeover, run: raftctl drill");
	else if (host_has_node(h))
		print_next_commands(ctl, h);
}

/* ---- errors ---- */

/* Whether the command line contains a token, which must not be printed. */
static bool has_token_operand(const struct ctl_args *args)
{
	return strcmp(args->command->name, "join") == 0 && args->n_operands > 1 &&
	       strcmp(args->operands[1], "-") != 0;
}

/* Returns the user's original command line, changed to have `--advertise announced`. A join token is replaced by the
 * word TOKEN, because the output may go to a log. */
static struct shell_line repeat_behind_nat(void *ctl, const char *announced, bool keeps_listen)
{
	const struct ctl_args *args = &((const struct ctl *)ctl)->args;
	struct shell_line command = SHELL_LINE("raftctl", args->command->name);

	for (size_t i = 0; i < args->n_operands; i++) {
		const char *word = args->operands[i];

		SHELL_ADD(&command, i == 1 && has_token_operand(args) ? "TOKEN" : word);
	}
	SHELL_ADD(&command, "--advertise", announced);
	for (const struct ctl_given *o = args->given; o < args->given + args->n_given; o++)
		if (o->option->id != OPT_ADVERTISE && (keeps_listen || o->option->id != OPT_LISTEN))
			SHELL_ADD(&command, shell_format("--%s", option_name(o->option->id)).text,
			          o->value[0] != '\0' ? o->value : NULL);
	if (args->target.data_dir != NULL)
		SHELL_ADD(&command, "--data-dir", shell_path(args->target.data_dir).text);
	return command;
}

static int print_error(const struct ctl *ctl, const struct rfs_err *err,
                       const struct buf *next_command)
{
	SCOPED(buf_free) struct buf text = {0};
	int status;

	if (err->code == -ECANCELED && err->msg[0] == '\0') /* see host_take_answer() */
		return CTL_NO;
	if (next_command->len == 0)
		return ctl_print_failure(ctl, err);
	shell_put_explanation(&text, err->msg);
	status = ctl_error(ctl, ctl_exit_of(err->code), "%s", (const char *)text.data);
	(void)fputs((const char *)next_command->data, stderr);
	return status;
}

/* ---- the command ---- */

static struct host_choices get_choices(const struct ctl_args *args,
                                       const struct backup_choices *backups)
{
	return (struct host_choices){
	        .backups = backups,
	        .data_dir = args->target.data_dir,
	        .mount = ctl_args_option(args, OPT_MOUNT),
	        .name = ctl_args_option(args, OPT_NAME),
	        .cluster = ctl_args_option(args, OPT_CLUSTER_NAME),
	        .id = ctl_args_option(args, OPT_ID),
	        .listen = ctl_args_option(args, OPT_LISTEN),
	        .advertise = ctl_args_option(args, OPT_ADVERTISE),
	        .api_port = ctl_args_option(args, OPT_API_PORT),
	        .metrics = ctl_args_option(args, OPT_METRICS),
	        .backup = ctl_args_option(args, OPT_RESTORE),
	        .foreground = ctl_args_option(args, OPT_FOREGROUND) != NULL,
	        .mount_only = ctl_args_option(args, OPT_MOUNT_ONLY) != NULL,
	        .tls = args->target.tls,
	};
}

int ctl_run_on_host(struct ctl *ctl,
                    int (*command)(struct ctl *ctl, struct host *h, struct rfs_err *err))
{
	const struct ctl_args *args = &ctl->args;
	const struct backup_choices backups = ctl_backup_choices(ctl);
	struct host_caller caller = {ctl_show_catch_up, print_new_host, repeat_behind_nat, ctl,
	                             .hides_token = has_token_operand(args)};
	struct host h = {.choices = get_choices(args, &backups),
	                 .dialog = &ctl->dialog,
	                 .caller = &caller,
	                 .timeout_ms = ctl->cluster->timeout_ms,
	                 .machine = &host_local};
	const bool refuses_json = (args->command->ignores & CTL_OPTION_JSON) != 0;
	struct rfs_err err = {0};
	int status = CTL_DONE;

	if (ctl->shell != NULL)
		return ctl_error(ctl, CTL_USAGE, "%s does not work in 'raftctl shell'",
		                 args->command->name);
	if (h.choices.foreground)
		(void)dup2(STDOUT_FILENO, STDERR_FILENO);
	if (args->target.file != args->target.data_dir || args->target.n_endpoints > 0 ||
	    (args->json && refuses_json))
		return ctl_error(ctl, CTL_USAGE,
		                 "%s does not work with --cluster%s. To "
		                 "specify this host's data directory, use --data-dir DIR",
		                 args->command->name,
		                 refuses_json ? ", --endpoint or --json" : " or --endpoint");
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	(void)umask(022); /* the node's user must be able to enter directories created here */
	interrupts_catch_stop_signals();
	if (command(ctl, &h, &err) == 0)
		host_copy_settings(&h);
	else
		status = print_error(ctl, &err, &caller.next_command);
	buf_free(&caller.next_command);
	return status;
}
