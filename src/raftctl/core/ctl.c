/* Runs a command, and prints its messages. */
#include "ctl.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/sentence.h"
#include "../../base/time_zone.h"
#include "../../client/uv/local_source.h"
#include "confirm.h"
#include "offer.h"
#include "suggest.h"

/* ---- messages ---- */

static void begin_notice(const struct ctl *ctl)
{
	(void)fflush(stdout);
	(void)fputs("raftctl: ", stderr);
	if (ctl->place != NULL)
		text_print(stderr, "%s: ", ctl->place);
}

__attribute__((format(printf, 3, 0))) static void
print_notice(const struct ctl *ctl, bool may_be_pasted, const char *fmt, va_list ap)
{
	struct failure notice = {0};

	(void)failure_vset(&notice, -EINVAL, fmt, ap);
	begin_notice(ctl);
	(void)fprintf(stderr, "%s\n", may_be_pasted ? notice.safe_text : notice.text);
	failure_free(&notice);
}

bool ctl_may_offer(const struct ctl *ctl)
{
	return ctl->cluster->client != NULL && ctl->args.command != NULL &&
	       ctl->args.command->offers_commands;
}

void ctl_vprint_notice(const struct ctl *ctl, const char *fmt, va_list ap)
{
	print_notice(ctl, ctl_may_offer(ctl), fmt, ap);
}

int ctl_error(const struct ctl *ctl, enum ctl_exit status, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_notice(ctl, status != CTL_USAGE && ctl_may_offer(ctl), fmt, ap);
	va_end(ap);
	return (int)status;
}

void ctl_warn(const struct ctl *ctl, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	ctl_vprint_notice(ctl, fmt, ap);
	va_end(ap);
}

int ctl_report(const struct ctl *ctl, struct failure *f)
{
	const enum ctl_exit status = ctl_exit_of(f->code);
	const bool may_be_pasted = status != CTL_USAGE && ctl_may_offer(ctl);

	if (f->code == 0)
		return CTL_DONE;
	begin_notice(ctl);
	if (f->remedy == NULL) {
		(void)fprintf(stderr, "%s\n", may_be_pasted ? f->safe_text : f->text);
	} else if (f->remedy_needs_cluster) {
		text_print(stderr, "%s:\n  %s\n", f->text, ctl_on_same_cluster(ctl, *f->remedy).text);
	} else {
		text_print(stderr, "%s:\n  %s\n", f->text, f->remedy->text);
	}
	failure_free(f);
	return (int)status;
}

int ctl_print_failure(const struct ctl *ctl, const struct rfs_err *err)
{
	struct failure f = {0};

	(void)failure_take(&f, err);
	return ctl_report(ctl, &f);
}

int ctl_usage_error(const struct ctl *ctl, const char *why, const char *found)
{
	return ctl_error(ctl, CTL_USAGE, "%s%s%s\nusage: raftctl %s %s", why,
	                 found != NULL ? ", not " : "", found != NULL ? found : "",
	                 ctl->args.command->name, ctl->args.command->operands);
}

enum ctl_exit ctl_exit_of(int code)
{
	if (code == 0)
		return CTL_DONE;
	if (code == RFS_ECONFIG)
		return CTL_USAGE;
	if (cluster_is_refused(code))
		return CTL_REFUSED;
	return cluster_is_unanswered(code) ? CTL_NO_ANSWER : CTL_NO;
}

__attribute__((format(printf, 3, 0))) static bool show_dialog(void *ctl, enum dialog_kind kind,
                                                              const char *fmt, va_list ap)
{
	if (kind == DIALOG_PROGRESS) {
		text_vprint(stdout, fmt, ap);
		(void)fputc('\n', stdout);
		return true;
	}
	ctl_vprint_notice(ctl, fmt, ap);
	return kind == DIALOG_WARNING || ctl_may_continue(ctl, kind);
}

/* ---- the connection ---- */

void ctl_init(struct ctl *ctl)
{
	ctl->dialog = (struct dialog){show_dialog, ctl};
	ctl->connection = connection_new(0, &ctl->dialog);
	ctl->cluster = &ctl->connection->cluster;
}

int ctl_open(struct ctl *ctl, struct rfs_err *err)
{
	struct connection_target *to = &ctl->args.target;

	if (connection_is_open(ctl->connection))
		return 0;
	to->notices_revocation = ctl->args.command != NULL && ctl->args.command->notices_revocation;
	return connection_open(ctl->connection, to, err);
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

/* ---- the command ---- */

bool ctl_has_option(const struct ctl *ctl, enum option_id id)
{
	return ctl_args_option(&ctl->args, id) != NULL;
}

int ctl_take_number(const struct ctl *ctl, enum option_id id, uint64_t *out)
{
	struct rfs_err err = {0};

	if (ctl_args_number(&ctl->args, id, out, &err) == 0)
		return CTL_DONE;
	return ctl_error(ctl, CTL_USAGE, "%s: %s", ctl->args.command->name, err.msg);
}

bool ctl_is_delegated(const struct ctl_args *args)
{
	const struct ctl_command *c = args->command;
	const bool has_function = c->run != NULL || (c->subcommands != NULL && c->subcommands->rows[0].run != NULL);

	return !has_function || ctl_args_option(args, c->delegated_option) != NULL;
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

int ctl_run(struct ctl *ctl)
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
	ctl->cluster->timeout_ms = ctl->args.target.timeout_ms != 0 ? ctl->args.target.timeout_ms : CLUSTER_TIMEOUT_MS_DEFAULT;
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

void ctl_note_stdout_error(struct ctl *ctl)
{
	if (ctl->stdout_error == 0)
		ctl->stdout_error = errno;
}
