/* Prints a suggested command after its explanation. */
#include "offer.h"

#include <errno.h>

int ctl_offer(const struct ctl *ctl, enum ctl_exit status, const char *command, const char *fmt,
              ...)
{
	struct failure offer = {0};
	va_list ap;

	va_start(ap, fmt);
	(void)failure_voffer(&offer, -EINVAL, command, fmt, ap);
	va_end(ap);
	(void)ctl_report(ctl, &offer);
	return (int)status;
}

int ctl_offer_on_cluster(const struct ctl *ctl, enum ctl_exit status, struct shell_line command,
                         const char *fmt, ...)
{
	struct failure offer = {0};
	va_list ap;

	va_start(ap, fmt);
	(void)failure_voffer(&offer, -EINVAL, ctl_on_same_cluster(ctl, command).text, fmt, ap);
	va_end(ap);
	(void)ctl_report(ctl, &offer);
	return (int)status;
}

void offer_print(FILE *f, const char *command, const char *fmt, ...)
{
	struct failure offer = {0};
	va_list ap;

	va_start(ap, fmt);
	(void)failure_voffer(&offer, -EINVAL, command, fmt, ap);
	va_end(ap);
	text_print(f, "%s:\n  %s\n", offer.text, command);
	failure_free(&offer);
}
