#include "confirm.h"

#include <stdarg.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "typed.h"

#define SCRIPT_WAIT_S 5u
#define POLL_MS       100

/* The buffer holds a whole line of terminal input. Otherwise the rest of a long answer would stay unread, and
 * the shell would run it as a command. */
struct answer {
	char text[4096];
};

static struct answer read_answer(struct ctl *ctl)
{
	struct answer a;
	const ssize_t n =
	        connection_read(ctl->connection, STDIN_FILENO, a.text, sizeof(a.text) - 1);

	a.text[n > 0 ? n : 0] = '\0';
	return a;
}

static bool is_yes(const char *answer)
{
	return strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0;
}

bool ctl_user_agrees(struct ctl *ctl, const char *question)
{
	(void)fflush(stdout);
	text_print(stderr, "%s [y/N] ", question);
	return is_yes(read_answer(ctl).text);
}

/* A script that predates the question never answers, so the wait must time out. A newer script may wait for the prompt
 * before it answers, as expect(1) does, so the prompt is still printed. A question whose default is "no" only offers an
 * optional step, so it is skipped unless input is already waiting. */
bool ctl_agrees_if_typed(struct ctl *ctl, bool otherwise, const char *question)
{
	const uint64_t end_ms = clock_mono_ms() + SCRIPT_WAIT_S * 1000;
	struct answer a = {""};
	bool has_input = false;

	if (ctl_is_typed(ctl))
		return ctl_user_agrees(ctl, question);
	if (ctl_is_in_background() ||
	    (!otherwise && connection_poll(ctl->connection, STDIN_FILENO, 0) == 0))
		return otherwise;
	(void)fflush(stdout);
	text_print(stderr,
	           "This command seems to run from a script. Without an answer within %u s, it "
	           "assumes %s.\n"
	           "%s [y/N] ",
	           SCRIPT_WAIT_S, otherwise ? "yes" : "no", question);
	while (!has_input && !interrupts_pending() && clock_mono_ms() < end_ms)
		has_input = connection_poll(ctl->connection, STDIN_FILENO, POLL_MS) != 0;
	if (has_input)
		a = read_answer(ctl);
	if (a.text[0] != '\0' || interrupts_pending())
		return is_yes(a.text);
	text_print(stderr, "\n");
	return otherwise;
}

bool ctl_script_has_refused(struct ctl *ctl)
{
	int n_waiting = 0;
	struct answer a;

	/* Consume only a short answer such as "no". Longer input is meant for a later command of the script. */
	if (!isatty(STDIN_FILENO) || ctl_is_in_background() ||
	    ioctl(STDIN_FILENO, FIONREAD, &n_waiting) != 0 || n_waiting == 0 ||
	    n_waiting > (int)strlen("no\n"))
		return false;
	a = read_answer(ctl);
	return a.text[0] != '\0' && strchr("nNq", a.text[0]) != NULL;
}

bool ctl_may_continue(struct ctl *ctl, enum dialog_kind question)
{
	if (ctl_has_option(ctl, OPT_YES) || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
		return true;
	if (question == DIALOG_CONFIRM_IF_TYPED)
		return ctl_agrees_if_typed(ctl, true, "Continue?");
	return ctl_user_agrees(ctl, "Continue?");
}

int ctl_confirm(struct ctl *ctl, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	ctl_vprint_notice(ctl, fmt, ap);
	va_end(ap);
	if (ctl_may_continue(ctl, DIALOG_CONFIRM))
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO, "nothing was changed");
}

int ctl_confirm_if_typed(struct ctl *ctl, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	ctl_vprint_notice(ctl, fmt, ap);
	va_end(ap);
	if (ctl_may_continue(ctl, DIALOG_CONFIRM_IF_TYPED))
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO, "nothing was changed");
}
