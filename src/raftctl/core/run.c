/* Sets up a struct ctl, and runs its command. */
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/time_zone.h"
#include "../../client/uv/local_source.h"
#include "confirm.h"
#include "json_text.h"
#include "mistakes.h"
#include "pager.h"
#include "suggest.h"
#include "terminal.h"

__attribute__((format(printf, 3, 0))) static bool show_dialog(void *ctl, enum dialog_kind kind,
                                                              const char *fmt, va_list ap)
{
	if (kind == DIALOG_PROGRESS) {
		text_vprint(stdout, fmt, ap);
		(void)fputc('\n', stdout);
		return true;
	}
	ctl_vprint_notice(ctl, fmt, ap);
	return kind == DIALOG_WARNING || ctl_user_agrees(ctl, "Continue?");
}

void ctl_init(struct ctl *ctl)
{
	ctl->dialog = (struct dialog){show_dialog, ctl};
	ctl->connection = connection_new(0, &ctl->dialog);
	ctl->cluster = &ctl->connection->cluster;
}

struct ctl *ctl_new_second(const struct ctl *ctl)
{
	struct ctl *second = mem_zalloc(sizeof(*second));

	ctl_init(second);
	second->delegated = ctl->delegated;
	second->not_delegated = ctl->not_delegated;
	second->place = ctl->place;
	return second;
}

void ctl_free_second(struct ctl *ctl, struct ctl *second)
{
	if (second == NULL)
		return;
	connection_free(second->connection);
	if (ctl->stdout_error == 0)
		ctl->stdout_error = second->stdout_error;
	free(second);
}

static int run_delegated(struct ctl *ctl)
{
	const struct ctl_delegated *d = ctl->delegated;

	while (d->command != NULL && d->command != ctl->args.command)
		d++;
	rfs_check(d->command != NULL);
	return d->run(ctl);
}

static int run_function(struct ctl *ctl)
{
	const struct ctl_subcommand *sub = ctl_find_subcommand(&ctl->args);

	if (ctl_check_subcommand(ctl) != CTL_DONE)
		return CTL_USAGE;
	if (ctl_is_delegated(&ctl->args))
		return run_delegated(ctl);
	return sub != NULL ? sub->run(ctl) : ctl->args.command->run(ctl);
}

/* A command that has a layout for people also wraps its messages for them. Returns an exit code. */
static int choose_message_width(struct ctl *ctl)
{
	struct terminal t = {0};

	if (option_find(ctl->args.command->options, OPT_COLOR) != NULL &&
	    terminal_detect(ctl, &t) != CTL_DONE)
		return CTL_USAGE;
	ctl->message_columns = t.is_for_person ? t.columns : 0;
	return CTL_DONE;
}

static int run_command(struct ctl *ctl)
{
	const struct ctl_command *command = ctl->args.command;
	char hint[SUGGESTION_BYTES];
	struct rfs_err err = {0};
	const char *zone_warning;
	int status;

	if (ctl_is_delegated(&ctl->args) && ctl->delegated == NULL)
		return ctl_error(ctl, CTL_USAGE,
		                 "%s needs the program raftfs, in the directory of raftctl or in "
		                 "$PATH: %s",
		                 command->name, ctl->not_delegated.msg);
	if ((zone_warning = time_zone_take_warning()) != NULL)
		ctl_warn(ctl, "%s", zone_warning);
	ctl->cluster->timeout_ms = ctl->args.target.timeout_ms != 0 ? ctl->args.target.timeout_ms
	                                                            : CLUSTER_TIMEOUT_MS_DEFAULT;
	ctl->cluster->keeps_session = ctl->shell != NULL;
	if (!command->offline && ctl_open(ctl, &err) != 0)
		status = ctl_print_failure(ctl, &err);
	else
		status = run_function(ctl);
	if (status == CTL_USAGE && ctl->args.n_operands > 0 &&
	    suggest_subcommand(command, ctl->args.operands[0], hint)[0] != '\0')
		(void)fprintf(stderr, "%s\n", hint);
	ctl->cluster->at = 0;
	local_source_end_command();
	cluster_drop_ahead(ctl->cluster);
	if (ctl->cluster->client == NULL || ctl->shell != NULL)
		return status;
	if (status == CTL_DONE && command->leaves_session_empty)
		client_declare_session_empty(ctl->cluster->client);
	connection_close(ctl->connection);
	return status;
}

int ctl_run(struct ctl *ctl)
{
	int status = choose_message_width(ctl);

	if (status == CTL_DONE)
		status = run_command(ctl);
	pager_end(ctl);
	if (ctl_json_take_failure())
		status = ctl_error(ctl, status != CTL_DONE ? (enum ctl_exit)status : CTL_NO,
		                   "the command ran, but its result cannot be printed as JSON, "
		                   "because it contains text that is not valid UTF-8");
	if (ctl->cluster->client != NULL && ctl->shell == NULL)
		connection_close(ctl->connection);
	ctl->message_columns = 0; /* the shell may run another command */
	return status;
}
