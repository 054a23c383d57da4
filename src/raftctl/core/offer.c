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
