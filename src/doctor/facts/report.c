/* Collects the findings of `raftctl doctor`, and formats them. */
#include "report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/sentence.h"
#include "../../base/text.h"

#define STEP_INDENT 23

static const char *const result_names[] = {[FINDING_OK] = "ok",
                                           [FINDING_SKIPPED] = "skipped",
                                           [FINDING_WARNING] = "warning",
                                           [FINDING_PROBLEM] = "problem"};

/* Format a message as a JSON string with one line of valid UTF-8. Unprintable bytes are replaced, because paths and the
 * messages of other hosts may contain anything. */
__attribute__((format(printf, 1, 0))) static json_t *format_line(const char *fmt, va_list ap)
{
	bool is_printable;
	json_t *line;
	char *text;

	rfs_check(vasprintf(&text, fmt, ap) >= 0);
	for (unsigned char *c = (unsigned char *)text; *c != '\0'; c++)
		if (*c < ' ')
			*c = *c == '\n' ? ' ' : '?';
	is_printable = text_is_printable(text);
	for (unsigned char *c = (unsigned char *)text; *c != '\0' && !is_printable; c++)
		if (*c > '~')
			*c = '?';
	line = json_string(text);
	free(text);
	return line;
}

static void set_condition(struct report *r, json_t *condition)
{
	json_decref(r->condition);
	r->condition = condition;
}

void report_add(struct report *r, enum finding_result result, const char *fmt, ...)
{
	json_t *text;
	va_list ap;

	if (r->findings == NULL) {
		r->findings = json_array();
		r->awkward = json_array();
	}
	va_start(ap, fmt);
	(void)json_array_append_new(r->awkward, json_boolean(sentence_has_awkward_part(fmt, ap)));
	text = format_line(fmt, ap);
	va_end(ap);
	r->n_problems += result == FINDING_PROBLEM;
	r->n_warnings += result == FINDING_WARNING;
	set_condition(r, NULL);
	(void)json_array_append_new(r->findings, json_pack("{s:s, s:s, s:o, s:n, s:[]}", "check",
	                                                   r->check, "result", result_names[result],
	                                                   "text", text, "next", "steps"));
}

/* Returns the JSON field "command" for one step of doctor's advice. Normally that is just `command`. In two cases,
 * `explanation` is added as a shell comment: if the step has no command, and if the command must run on another host.
 * Scripts recognize these two kinds of steps by the shell comment. */
static json_t *format_script_line(const char *command, const char *explanation, bool is_elsewhere)
{
	if (explanation == NULL || (command != NULL && !is_elsewhere))
		return json_string(command);
	return json_sprintf("%s%s# %s", command != NULL ? command : "", command != NULL ? "  " : "",
	                    explanation);
}

struct shell_line report_doctor_command(const struct report *r)
{
	return r->own_command != NULL ? shell_line_of_syntax(r->own_command)
	                              : SHELL_LITERAL("raftctl doctor");
}

struct shell_line report_on_cluster(const struct report *r, struct shell_line command)
{
	if (r->cluster_options != NULL && r->cluster_options[0] != '\0') {
		SHELL_ADD_SYNTAX(&command, " ");
		shell_line_add_syntax(&command, r->cluster_options);
	}
	return command;
}

/* Append a step of advice to the latest finding. Takes ownership of `explanation`. Either `explanation` or `command`
 * may be NULL. */
static void add_step(struct report *r, const char *command, json_t *explanation, bool is_elsewhere)
{
	json_t *finding = json_array_get(r->findings, json_array_size(r->findings) - 1);
	json_t *steps = json_object_get(finding, "steps");
	json_t *line = format_script_line(command, json_string_value(explanation), is_elsewhere);

	if (json_array_size(steps) == 0) {
		/* The first step of a finding is also stored in the finding's JSON field "next". Scripts may run that
		 * command without any check, so the first step must not have an "only if" condition. */
		rfs_check(r->condition == NULL);
		(void)json_object_set(finding, "next", line);
	}
	(void)json_array_append_new(steps, json_pack("{s:o, s:O?, s:o?, s:s?}", "command", line,
	                                             "only_if", r->condition, "explanation",
	                                             explanation, "bare_command", command));
}

void report_step(struct report *r, struct shell_line command)
{
	add_step(r, command.text, NULL, false);
}

void report_explained(struct report *r, struct shell_line command, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_step(r, command.text, format_line(fmt, ap), false);
	va_end(ap);
}

void report_elsewhere(struct report *r, struct shell_line command, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_step(r, command.text, format_line(fmt, ap), true);
	va_end(ap);
}

void report_task(struct report *r, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_step(r, NULL, format_line(fmt, ap), false);
	va_end(ap);
}

void report_only_if(struct report *r, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	set_condition(r, format_line(fmt, ap));
	va_end(ap);
}

static const char *get_text(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key));
}

static void put_comments(const char *explanation, int indent, struct buf *out)
{
	while (explanation != NULL) {
		const char *end = strstr(explanation, "; ");
		char *part = mem_strndup(explanation, end != NULL ? (size_t)(end - explanation)
		                                                  : strlen(explanation));

		buf_printf(out, "%*s# ", indent, "");
		shell_put_explanation(out, part);
		buf_printf(out, "\n");
		free(part);
		explanation = end != NULL ? end + 2 : NULL;
	}
}

static void put_step(const json_t *step, int indent, const char *label, struct buf *out)
{
	const char *command = get_text(step, "bare_command");

	if (command != NULL)
		put_comments(get_text(step, "explanation"), indent, out);
	buf_printf(out, "%*s%s: %s", indent, "", label, command != NULL ? command : "# ");
	if (command == NULL)
		shell_put_explanation(out, get_text(step, "explanation"));
	buf_printf(out, "\n");
}

static void put_steps(const json_t *steps, struct buf *out)
{
	const char *earlier_condition = NULL;
	const json_t *step;
	size_t i;

	json_array_foreach(steps, i, step)
	{
		const char *condition = get_text(step, "only_if");
		bool is_first = i == 0 || condition != earlier_condition;

		if (is_first && condition != NULL) {
			buf_printf(out, "%*sonly if ", STEP_INDENT, "");
			shell_put_explanation(out, condition);
			buf_printf(out, ":\n");
		}
		put_step(step, STEP_INDENT + (condition != NULL ? 2 : 0),
		         is_first ? "next" : "then", out);
		earlier_condition = condition;
	}
}

/* Whether finding number `index` contains a name, such as a path, with shell metacharacters. Such a name could run a
 * command if the user pastes doctor's output into a shell, so the caller escapes the finding's text. Other findings are
 * not escaped, because many ordinary texts contain parentheses or a semicolon. */
static bool has_awkward_name(const struct report *r, size_t index)
{
	const json_t *steps = json_object_get(json_array_get(r->findings, index), "steps");

	for (size_t i = 0; i < json_array_size(steps); i++)
		if (strchr(get_text(json_array_get(steps, i), "command"), '\\') != NULL)
			return true;
	return json_is_true(json_array_get(r->awkward, index));
}

void report_put_text(const struct report *r, struct buf *out)
{
	const json_t *finding;
	size_t i;

	json_array_foreach(r->findings, i, finding)
	{
		buf_printf(out, "%-9s%-14s", get_text(finding, "result"),
		           get_text(finding, "check"));
		if (has_awkward_name(r, i))
			shell_put_explanation(out, get_text(finding, "text"));
		else
			buf_printf(out, "%s", get_text(finding, "text"));
		buf_printf(out, "\n");
		put_steps(json_object_get(finding, "steps"), out);
	}
	buf_printf(out, "%zu problem%s, %zu warning%s\n", r->n_problems,
	           r->n_problems == 1 ? "" : "s", r->n_warnings, r->n_warnings == 1 ? "" : "s");
}

json_t *report_to_json(const struct report *r)
{
	return json_pack("{s:I, s:I, s:O}", "problems", (json_int_t)r->n_problems, "warnings",
	                 (json_int_t)r->n_warnings, "findings", r->findings);
}

void report_clear(struct report *r)
{
	json_decref(r->findings);
	json_decref(r->condition);
	json_decref(r->awkward);
	*r = (struct report){.own_command = r->own_command, .cluster_options = r->cluster_options};
}
