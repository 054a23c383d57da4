/* Collects and prints the findings of `raftctl doctor`. Text is printed at once, because a later
 * check may have to wait. */
#include <stdarg.h>
#include <string.h>
#include "../core/output.h"
#include "doctor.h"

#define TEXT_BYTES (2 * DOCTOR_PATH_MAX)

static const char *const result_names[] = {[DOCTOR_OK] = "ok",
                                           [DOCTOR_SKIPPED] = "skipped",
                                           [DOCTOR_WARNING] = "warning",
                                           [DOCTOR_PROBLEM] = "problem"};

/* Format one line of valid UTF-8. Paths and messages of other hosts may contain any bytes. */
__attribute__((format(printf, 1, 0))) static json_t *format_line(const char *fmt, va_list ap)
{
	char text[TEXT_BYTES];
	bool is_printable;

	(void)vsnprintf(text, sizeof(text), fmt, ap);
	for (unsigned char *c = (unsigned char *)text; *c != '\0'; c++)
		if (*c < ' ')
			*c = *c == '\n' ? ' ' : '?';
	is_printable = text_is_printable(text);
	for (unsigned char *c = (unsigned char *)text; *c != '\0' && !is_printable; c++)
		if (*c > '~')
			*c = '?';
	return json_string(text);
}

void doctor_report(struct doctor *d, enum doctor_result result, const char *fmt, ...)
{
	json_t *text;
	va_list ap;

	va_start(ap, fmt);
	text = format_line(fmt, ap);
	va_end(ap);
	d->n_problems += result == DOCTOR_PROBLEM;
	d->n_warnings += result == DOCTOR_WARNING;
	if (!d->ctl->args.json)
		(void)printf("%-9s%-14s%s\n", result_names[result], d->check,
		             json_string_value(text));
	(void)json_array_append_new(d->findings,
	                            json_pack("{s:s, s:s, s:o, s:n}", "check", d->check, "result",
	                                      result_names[result], "text", text, "next"));
}

void doctor_advise(struct doctor *d, const char *fmt, ...)
{
	json_t *command, *finding = json_array_get(d->findings, json_array_size(d->findings) - 1);
	va_list ap;

	va_start(ap, fmt);
	command = format_line(fmt, ap);
	va_end(ap);
	if (!d->ctl->args.json)
		(void)printf("%23snext: %s\n", "", json_string_value(command));
	(void)json_object_set_new(finding, "next", command);
}

void doctor_finish_report(const struct doctor *d)
{
	if (d->ctl->args.json)
		ctl_json_print(json_pack("{s:I, s:I, s:O}", "problems", (json_int_t)d->n_problems,
		                         "warnings", (json_int_t)d->n_warnings, "findings",
		                         d->findings));
	else
		(void)printf("%zu problem%s, %zu warning%s\n", d->n_problems,
		             d->n_problems == 1 ? "" : "s", d->n_warnings,
		             d->n_warnings == 1 ? "" : "s");
}

struct doctor_word doctor_quote(const char *path)
{
	struct doctor_word word;
	size_t n = 0;

	for (; *path != '\0' && n + 2 < sizeof(word.text); path++) {
		if (strchr(" !\"#$&'()*;<>?[\\]^`{|}~", *path) != NULL)
			word.text[n++] = '\\';
		word.text[n++] = *path;
	}
	word.text[n] = '\0';
	return word;
}
