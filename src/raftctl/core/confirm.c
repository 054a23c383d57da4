#include "confirm.h"

#include <stdarg.h>
#include <strings.h>
#include <unistd.h>

bool ctl_user_agrees(struct ctl *ctl, const char *question)
{
	char answer[4096]; /* a whole line of a terminal, so that no rest of it reaches the shell */
	ssize_t n;

	(void)fflush(stdout);
	text_print(stderr, "%s [y/N] ", question);
	n = ctl_read(ctl, STDIN_FILENO, answer, sizeof(answer) - 1);
	answer[n > 0 ? n : 0] = '\0';
	return strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0;
}

int ctl_confirm(struct ctl *ctl, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	ctl_vprint_notice(ctl, fmt, ap);
	va_end(ap);
	if (ctl_has_option(ctl, "yes") || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO) ||
	    ctl_user_agrees(ctl, "Continue?"))
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO, "nothing was changed");
}

int ctl_confirm_and_run(struct ctl *ctl)
{
	const char *word = ctl->args.like_option;

	if (word != NULL &&
	    ctl_confirm(ctl,
	                "%s is not an option of %s, so it is taken as a name. If you mean that, "
	                "write -- in front of it",
	                word, ctl->args.command->name) != CTL_DONE)
		return CTL_NO;
	return ctl_run(ctl);
}
