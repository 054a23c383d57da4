#include "confirm.h"

#include <ctype.h>
#include <stdarg.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include "json_text.h"
#include "short_options.h"
#include "typed.h"

/* Returns `otherwise` if the answer is neither yes nor no. */
static bool read_answer(struct ctl *ctl, bool otherwise, const char *question)
{
	/* The buffer holds a whole line of terminal input. Otherwise the rest of a long answer would stay unread, and
	 * the shell would run it as a command. */
	char answer[4096];
	ssize_t n;

	(void)fflush(stdout);
	text_print(stderr, "%s [y/N] ", question);
	n = ctl_read(ctl, STDIN_FILENO, answer, sizeof(answer) - 1);
	answer[n > 0 ? n : 0] = '\0';
	if (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0)
		return true;
	return otherwise && strcasecmp(answer, "n\n") != 0 && strcasecmp(answer, "no\n") != 0;
}

bool ctl_user_agrees(struct ctl *ctl, const char *question)
{
	return read_answer(ctl, false, question);
}

bool ctl_agrees_if_typed(struct ctl *ctl, bool otherwise, const char *question)
{
	int n_waiting = 0;

	if (ctl_is_typed(ctl))
		return ctl_user_agrees(ctl, question);
	if (ctl_is_in_background() || ioctl(STDIN_FILENO, FIONREAD, &n_waiting) != 0 ||
	    n_waiting < (int)strlen("n\n"))
		return otherwise;
	return read_answer(ctl, otherwise, question);
}

static bool can_ask(const struct ctl *ctl)
{
	return !ctl_has_option(ctl, "yes") && isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

int ctl_confirm(struct ctl *ctl, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	ctl_vprint_notice(ctl, fmt, ap);
	va_end(ap);
	if (!can_ask(ctl) || ctl_user_agrees(ctl, "Continue?"))
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO, "nothing was changed");
}

int ctl_confirm_if_typed(struct ctl *ctl, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	ctl_vprint_notice(ctl, fmt, ap);
	va_end(ap);
	if (!can_ask(ctl) || ctl_agrees_if_typed(ctl, true, "Continue?"))
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO, "nothing was changed");
}

static int confirm_operand(struct ctl *ctl, size_t i)
{
	const struct ctl_args *a = &ctl->args;
	const struct ctl_option *o = short_option_at(a, i);
	const char *word = a->operands[i];
	const bool is_value = i > 0 && strstr(a->command->operands, "VALUE") != NULL;

	if (o != NULL && (!is_value || isatty(STDERR_FILENO)))
		return ctl_confirm_if_typed(
		        ctl,
		        "%s is not an option here, but a %s. If you mean that, write -- "
		        "in front of it. For the option, write %s%s%s%s",
		        word, is_value ? "value" : "name", o->name[1] != '\0' ? "--" : "-", o->name,
		        o->value != NULL ? " " : "", o->value != NULL ? word + 2 : "");
	if (is_value || word[0] != '-' || !isalpha((unsigned char)word[1]))
		return CTL_DONE;
	return ctl_confirm_if_typed(
	        ctl,
	        "%s is not an option of %s, so it is taken as a name. If you mean that, "
	        "write -- in front of it",
	        word, a->command->name);
}

int ctl_confirm_and_run(struct ctl *ctl)
{
	int status = short_options_settle(ctl);

	for (size_t i = 0; status == CTL_DONE && i < ctl->args.n_unescaped; i++)
		status = confirm_operand(ctl, i);
	if (status == CTL_DONE)
		status = ctl_run(ctl);
	if (ctl_json_take_failure())
		status = ctl_error(ctl, status != CTL_DONE ? (enum ctl_exit)status : CTL_NO,
		                   "the command has run, but its result cannot be printed as JSON, "
		                   "because a text in it is not UTF-8");
	if (ctl->client != NULL && ctl->shell == NULL)
		ctl_close(ctl);
	return status;
}
