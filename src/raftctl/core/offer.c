/* Prints a suggested command after its explanation. */
#include "offer.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"

/* Format the explanation that is printed above a suggested command. The explanation is escaped for a shell, and ends
 * with a colon. The caller frees the returned buffer. */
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

static void add_if_given(struct shell_line *command, const char *option, const char *value)
{
	if (value != NULL)
		SHELL_ADD(command, option, value);
}

struct shell_line ctl_on_same_cluster(const struct ctl *ctl, struct shell_line command)
{
	const struct ctl_args *args = &ctl->args;
	char address[CONNECTION_ADDRESS_BYTES];

	if (ctl->shell != NULL) /* inside `raftctl shell`, the cluster is already selected */
		return command;
	add_if_given(&command, "--cluster", args->target.file);
	for (const struct config_node *n = args->target.endpoints;
	     n < args->target.endpoints + args->target.n_endpoints; n++) {
		config_format_endpoint(n->host, n->port, address, sizeof(address));
		SHELL_ADD(&command, "--endpoint", address);
	}
	add_if_given(&command, "--ca", args->target.tls.ca);
	add_if_given(&command, "--cert", args->target.tls.cert);
	add_if_given(&command, "--key", args->target.tls.key);
	return command;
}
