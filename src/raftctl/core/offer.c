/* Prints a suggested command after its explanation. */
#include "offer.h"

#include <errno.h>
#include "layout.h"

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

__attribute__((format(printf, 4, 0))) static void
print_offer(FILE *f, const struct terminal *t, const char *command, const char *fmt, va_list ap)
{
	struct failure offer = {0};
	SCOPED(buf_free) struct buf line = {0}, out = {0};

	(void)failure_voffer(&offer, -EINVAL, command, fmt, ap);
	terminal_put(&line, t, TONE_PLAIN, "%s:", offer.text);
	if (t->is_for_person)
		layout_put_wrapped(&out, "", LAYOUT_GUTTER, (const char *)line.data, t->columns);
	else
		buf_printf(&out, "%s\n", (const char *)line.data);
	buf_printf(&out, "  ");
	terminal_put(&out, t, TONE_STRONG, "%s", command);
	(void)fprintf(f, "%s\n", (const char *)out.data);
	failure_free(&offer);
}

void offer_print(FILE *f, const char *command, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_offer(f, &(struct terminal){0}, command, fmt, ap);
	va_end(ap);
}

void offer_show(FILE *f, const struct terminal *t, const char *command, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_offer(f, t, command, fmt, ap);
	va_end(ap);
}
