#include "confirm.h"

#include <stdarg.h>
#include <strings.h>
#include <unistd.h>
#include "typed.h"

/* Returns false at the end of the input, and after an interruption. */
static bool read_yes(struct ctl *ctl)
{
	/* The buffer holds a whole line of terminal input. Otherwise the rest of a long answer would stay unread, and the
	 * shell would run it as a command. */
	char answer[4096];
	const ssize_t n =
	        connection_read(ctl->connection, STDIN_FILENO, answer, sizeof(answer) - 1);

	answer[n > 0 ? n : 0] = '\0';
	return strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0;
}

bool ctl_can_ask(const struct ctl *ctl)
{
	return isatty(STDIN_FILENO) && isatty(STDERR_FILENO) && ctl_is_typed(ctl);
}

bool ctl_user_agrees(struct ctl *ctl, const char *question)
{
	if (ctl_has_option(ctl, OPT_YES))
		return true;
	if (!ctl_can_ask(ctl)) {
		ctl_warn(ctl, "this needs confirmation, but the command is not interactive. To "
		              "confirm, add --yes");
		return false;
	}
	(void)fflush(stdout);
	text_print(stderr, "%s [y/N] ", question);
	return read_yes(ctl);
}

int ctl_confirm(struct ctl *ctl, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	ctl_vprint_notice(ctl, fmt, ap);
	va_end(ap);
	if (ctl_user_agrees(ctl, "Continue?"))
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO, "nothing was changed");
}
