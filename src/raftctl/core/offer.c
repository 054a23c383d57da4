/* Prints a command after its explanation. */
#include "offer.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/remedy.h"

/* The caller frees the result. */
__attribute__((format(printf, 1, 0))) static struct buf format_explanation(const char *fmt,
                                                                           va_list ap)
{
	struct buf line = {0};
	char *text;

	rfs_check(vasprintf(&text, fmt, ap) >= 0);
	shell_put_explanation(&line, text);
	buf_printf(&line, ":");
	free(text);
	return line;
}

int ctl_offer(const struct ctl *ctl, enum ctl_exit status, const char *command, const char *fmt,
              ...)
{
	struct buf explanation;
	va_list ap;

	va_start(ap, fmt);
	explanation = format_explanation(fmt, ap);
	va_end(ap);
	(void)ctl_error(ctl, status, "%s\n  %s", (const char *)explanation.data, command);
	buf_free(&explanation);
	return (int)status;
}

void offer_print(FILE *f, const char *command, const char *fmt, ...)
{
	struct buf explanation;
	va_list ap;

	va_start(ap, fmt);
	explanation = format_explanation(fmt, ap);
	va_end(ap);
	text_print(f, "%s\n  %s\n", (const char *)explanation.data, command);
	buf_free(&explanation);
}

int ctl_print_failure(const struct ctl *ctl, const struct rfs_err *err)
{
	const char *remedy = remedy_find(err);

	if (remedy == NULL)
		return ctl_error(ctl, ctl_exit_of(err->code), "%s", err->msg);
	return ctl_offer(ctl, ctl_exit_of(err->code), remedy + strlen(REMEDY_SEPARATOR), "%.*s",
	                 (int)(remedy - err->msg), err->msg);
}

bool ctl_may_offer(const struct ctl *ctl)
{
	static const char *const names[] = {"access",  "destroy", "group",
	                                    "history", "revert",  "undo"};

	if (ctl->client == NULL || ctl->args.command == NULL)
		return false;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strcmp(ctl->args.command->name, names[i]) == 0)
			return true;
	return false;
}

static void add_if_given(struct shell_line *command, const char *option, const char *value)
{
	if (value != NULL)
		SHELL_ADD(command, option, value);
}

struct shell_line ctl_on_same_cluster(const struct ctl *ctl, struct shell_line command)
{
	const struct ctl_args *args = &ctl->args;
	char address[CTL_ADDRESS_BYTES];

	if (ctl->shell != NULL) /* the shell of raftctl stays with its cluster */
		return command;
	add_if_given(&command, "--cluster", args->cluster);
	for (const struct config_node *n = args->endpoints; n < args->endpoints + args->n_endpoints;
	     n++) {
		config_format_endpoint(n->host, n->port, address, sizeof(address));
		SHELL_ADD(&command, "--endpoint", address);
	}
	add_if_given(&command, "--ca", args->tls.ca);
	add_if_given(&command, "--cert", args->tls.cert);
	add_if_given(&command, "--key", args->tls.key);
	return command;
}
