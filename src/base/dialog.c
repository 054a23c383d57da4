/* Passes messages and questions to a struct dialog. */
#include "dialog.h"

#include <errno.h>
#include <stddef.h>

__attribute__((format(printf, 4, 0))) static int show_message(const struct dialog *d,
                                                              enum dialog_kind kind,
                                                              struct failure *f, const char *fmt,
                                                              va_list ap)
{
	if (d == NULL || d->show(d->ctx, kind, fmt, ap))
		return 0;
	return failure_set(f, -ECANCELED, "nothing was changed");
}

void dialog_report(const struct dialog *d, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)show_message(d, DIALOG_PROGRESS, NULL, fmt, ap);
	va_end(ap);
}

void dialog_warn(const struct dialog *d, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)show_message(d, DIALOG_WARNING, NULL, fmt, ap);
	va_end(ap);
}

int dialog_confirm(const struct dialog *d, struct failure *f, const char *fmt, ...)
{
	va_list ap;
	int rc;

	va_start(ap, fmt);
	rc = show_message(d, DIALOG_CONFIRM, f, fmt, ap);
	va_end(ap);
	return rc;
}

int dialog_confirm_if_typed(const struct dialog *d, struct failure *f, const char *fmt, ...)
{
	va_list ap;
	int rc;

	va_start(ap, fmt);
	rc = show_message(d, DIALOG_CONFIRM_IF_TYPED, f, fmt, ap);
	va_end(ap);
	return rc;
}
