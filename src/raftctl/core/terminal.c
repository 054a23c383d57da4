#include "terminal.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>
#include "typed.h"

#define COLUMNS_DEFAULT 80u
#define COLUMNS_MIN     20u

/* Returns the value of the last --color, in which --no-color counts as "never". */
static const char *find_color_choice(const struct ctl_args *a)
{
	for (size_t i = a->n_given; i-- > 0;) {
		if (a->given[i].option->id == OPT_NO_COLOR)
			return "never";
		if (a->given[i].option->id == OPT_COLOR)
			return a->given[i].value[0] != '\0' ? a->given[i].value : "always";
	}
	return "auto";
}

bool terminal_allows_color(void)
{
	const char *no_color = getenv("NO_COLOR"), *type = getenv("TERM");

	if (no_color != NULL && no_color[0] != '\0') /* https://no-color.org */
		return false;
	return type != NULL && type[0] != '\0' && strcmp(type, "dumb") != 0;
}

int terminal_detect(const struct ctl *ctl, struct terminal *t)
{
	const char *choice = find_color_choice(&ctl->args);
	const bool is_always = strcasecmp(choice, "always") == 0;
	const bool is_auto = strcasecmp(choice, "auto") == 0;

	*t = (struct terminal){.columns = terminal_columns()};
	if (!is_always && !is_auto && strcasecmp(choice, "never") != 0)
		return ctl_error(ctl, CTL_USAGE, "--color=%s: must be always, never or auto",
		                 choice);
	if (ctl->args.json)
		return CTL_DONE;
	t->is_for_person =
	        is_always || (isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && ctl_is_typed(ctl));
	t->has_color = is_always || (is_auto && t->is_for_person && terminal_allows_color());
	return CTL_DONE;
}

/* Returns 0 if `fd` is not a terminal, or its width is unknown. */
static size_t read_columns(int fd)
{
	struct winsize size = {0};

	(void)ioctl(fd, TIOCGWINSZ, &size);
	return size.ws_col;
}

size_t terminal_columns(void)
{
	const char *variable = getenv("COLUMNS"); /* watch(1) sets it */
	uint64_t columns = read_columns(STDOUT_FILENO);

	if (columns == 0 && variable != NULL)
		(void)text_to_number(variable, &columns);
	if (columns == 0) /* in front of a pager, standard error is still the terminal */
		columns = read_columns(STDERR_FILENO);
	if (columns == 0)
		columns = read_columns(STDIN_FILENO);
	if (columns == 0)
		return COLUMNS_DEFAULT;
	return (size_t)MIN(MAX(columns, COLUMNS_MIN), UINT16_MAX);
}

void terminal_put_raw(struct buf *out, const struct terminal *t, enum tone tone, const void *text,
                      size_t len)
{
	/* Parameters of "select graphic rendition" (ECMA-48, 8.3.117). */
	static const char *const renditions[] = {[TONE_STRONG] = "1",
	                                         [TONE_GOOD] = "32",
	                                         [TONE_WARNING] = "33",
	                                         [TONE_BAD] = "31",
	                                         [TONE_ACCENT] = "36"};

	if (t->has_color && tone != TONE_PLAIN && len > 0)
		buf_printf(out, "\033[%sm%.*s\033[0m", renditions[tone], (int)len,
		           (const char *)text);
	else
		buf_printf(out, "%.*s", (int)len, len > 0 ? (const char *)text : "");
}

void terminal_put(struct buf *out, const struct terminal *t, enum tone tone, const char *fmt, ...)
{
	SCOPED(buf_free) struct buf text = {0};
	va_list ap;

	va_start(ap, fmt);
	text_put_vformat(&text, fmt, ap);
	va_end(ap);
	terminal_put_raw(out, t, tone, text.data, text.len);
}
