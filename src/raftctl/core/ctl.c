/* Prints the messages of a command, and reads its options. */
#include "ctl.h"

#include <errno.h>
#include <string.h>
#include "layout_text.h"

/* ---- messages ---- */

/* Print "raftctl: ", the escaped `text` and `end`. `next` begins the further lines of a wrapped message. */
static void print_message(const struct ctl *ctl, const char *text, const char *end,
                          const char *next)
{
	SCOPED(buf_free) struct buf line = {0}, wrapped = {0};

	buf_printf(&line, "raftctl: ");
	if (ctl->place != NULL) {
		text_put_printable(&line, ctl->place, strlen(ctl->place));
		buf_printf(&line, ": ");
	}
	buf_printf(&line, "%s%s", text, end);
	(void)fflush(stdout);
	if (ctl->message_columns == 0)
		buf_printf(&wrapped, "%s\n", (const char *)line.data);
	for (char *rest = (char *)line.data; ctl->message_columns > 0 && rest != NULL;)
		layout_put_wrapped(&wrapped, "", next, strsep(&rest, "\n"), ctl->message_columns);
	(void)fputs((const char *)wrapped.data, stderr);
}

static void print_text_of(const struct ctl *ctl, const struct failure *f, bool may_be_pasted)
{
	if (may_be_pasted)
		print_message(ctl, f->safe_text, "", LAYOUT_GUTTER);
	else
		print_message(ctl, f->text, "", "  ");
}

static void print_offer(const struct ctl *ctl, const char *text, const char *command)
{
	SCOPED(buf_free) struct buf shown = {0};

	text_put_printable(&shown, text, strlen(text));
	buf_put_u8(&shown, 0);
	print_message(ctl, (const char *)shown.data, ":", LAYOUT_GUTTER);
	text_print(stderr, "  %s\n", command);
}

__attribute__((format(printf, 3, 0))) static void
print_notice(const struct ctl *ctl, bool may_be_pasted, const char *fmt, va_list ap)
{
	struct failure notice = {0};

	(void)failure_vset(&notice, -EINVAL, fmt, ap);
	print_text_of(ctl, &notice, may_be_pasted);
	failure_free(&notice);
}

/* Whether the running command may print both notices with keys and an offer. Its notices then follow base/sentence.h. */
static bool may_offer(const struct ctl *ctl)
{
	return ctl->cluster->client != NULL && ctl->args.command != NULL &&
	       ctl->args.command->offers_commands;
}

void ctl_vprint_notice(const struct ctl *ctl, const char *fmt, va_list ap)
{
	print_notice(ctl, may_offer(ctl), fmt, ap);
}

int ctl_error(const struct ctl *ctl, enum ctl_exit status, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_notice(ctl, status != CTL_USAGE && may_offer(ctl), fmt, ap);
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

static void add_path_if_given(struct shell_line *command, const char *option, const char *path)
{
	if (path != NULL)
		SHELL_ADD(command, option, shell_path(path).text);
}

static void add_target(struct shell_line *command, const struct connection_target *to)
{
	char address[CONNECTION_ADDRESS_BYTES];

	add_path_if_given(command, "--cluster", to->file);
	for (const struct config_node *n = to->endpoints; n < to->endpoints + to->n_endpoints; n++) {
		config_format_endpoint(n->host, n->port, address, sizeof(address));
		SHELL_ADD(command, "--endpoint", address);
	}
	add_path_if_given(command, "--ca", to->tls.ca);
	add_path_if_given(command, "--cert", to->tls.cert);
	add_path_if_given(command, "--key", to->tls.key);
}

struct shell_line ctl_on_same_cluster(const struct ctl *ctl, struct shell_line command)
{
	struct shell_line reordered = SHELL_LINE("raftctl");
	const size_t program_len = strlen(reordered.text);

	if (ctl->shell != NULL) /* inside `raftctl shell`, the cluster is already selected */
		return command;
	if (!text_has_prefix(command.text, reordered.text) || strstr(command.text, " -- ") == NULL) {
		add_target(&command, &ctl->args.target);
		return command;
	}
	/* No option may follow "--", so the options go in front of the command's name. */
	add_target(&reordered, &ctl->args.target);
	shell_line_add_syntax(&reordered, command.text + program_len);
	return reordered;
}

int ctl_report(const struct ctl *ctl, struct failure *f)
{
	const enum ctl_exit status = ctl_exit_of(f->code);
	const bool may_be_pasted = status != CTL_USAGE && may_offer(ctl);

	if (f->code == 0)
		return CTL_DONE;
	if (f->remedy == NULL)
		print_text_of(ctl, f, may_be_pasted);
	else if (f->remedy_needs_cluster)
		print_offer(ctl, f->text, ctl_on_same_cluster(ctl, *f->remedy).text);
	else
		print_offer(ctl, f->text, f->remedy->text);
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

/* ---- the connection ---- */

int ctl_open(struct ctl *ctl, struct rfs_err *err)
{
	struct connection_target *to = &ctl->args.target;

	if (connection_is_open(ctl->connection))
		return 0;
	to->notices_revocation = ctl->args.command != NULL && ctl->args.command->notices_revocation;
	return connection_open(ctl->connection, to, err);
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
	const bool has_function =
	        c->run != NULL || (c->subcommands != NULL && c->subcommands->rows[0].run != NULL);

	return !has_function || ctl_args_option(args, c->delegated_option) != NULL;
}

void ctl_note_stdout_error(struct ctl *ctl)
{
	if (ctl->stdout_error == 0)
		ctl->stdout_error = errno;
}
