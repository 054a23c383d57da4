/* Passes messages and questions to a struct dialog. */
#include "dialog.h"

#include <errno.h>
#include <stddef.h>

void dialog_report(const struct dialog *d, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	if (d != NULL)
		(void)d->show(d->ctx, DIALOG_PROGRESS, fmt, ap);
	va_end(ap);
}

void dialog_warn(const struct dialog *d, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	if (d != NULL)
		(void)d->show(d->ctx, DIALOG_WARNING, fmt, ap);
	va_end(ap);
}

int dialog_confirm(const struct dialog *d, struct failure *f, const char *fmt, ...)
{
	bool agrees;
	va_list ap;

	va_start(ap, fmt);
	agrees = d == NULL || d->show(d->ctx, DIALOG_CONFIRM, fmt, ap);
	va_end(ap);
	return agrees ? 0 : failure_set(f, -ECANCELED, "nothing was changed");
}
