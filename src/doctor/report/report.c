/* Collects the findings of `raftctl doctor`, and formats them. */
#include "report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../base/sentence.h"
#include "../../base/text.h"

#define STEP_INDENT 23

static const char *const check_names[] = {[CHECK_CONFIG] = "config",
                                          [CHECK_MEMBERSHIP] = "membership",
                                          [CHECK_CERTIFICATES] = "certificates",
                                          [CHECK_DISK] = "disk",
                                          [CHECK_SERVICES] = "services",
                                          [CHECK_STORES] = "stores",
                                          [CHECK_AGREEMENT] = "agreement",
                                          [CHECK_LINKS] = "links",
                                          [CHECK_PORTS] = "ports",
                                          [CHECK_NODES] = "nodes",
                                          [CHECK_PROGRESS] = "progress",
                                          [CHECK_QUORUM] = "quorum",
                                          [CHECK_MOUNT] = "mount",
                                          [CHECK_BACKUPS] = "backups",
                                          [CHECK_CLOCK] = "clock",
                                          [CHECK_VERSIONS] = "versions",
                                          [CHECK_RIGHTS] = "rights",
                                          [CHECK_SYNC] = "sync"};

static const char *const result_names[] = {[FINDING_OK] = "ok",
                                           [FINDING_SKIPPED] = "skipped",
                                           [FINDING_WARNING] = "warning",
                                           [FINDING_PROBLEM] = "problem"};

const char *report_check_name(enum report_check check)
{
	return check_names[check];
}

const char *report_result_name(enum finding_result result)
{
	return result_names[result];
}

/* ---- strings ---- */

/* Returns a copy of `text` that the report owns, or NULL if `text` is NULL. */
static char *keep_string(struct report *r, const char *text)
{
	if (text == NULL)
		return NULL;
	r->strings = mem_grow(r->strings, &r->strings_cap, r->n_strings + 1, sizeof(*r->strings));
	return r->strings[r->n_strings++] = mem_strdup(text);
}

/* Format a message as one line of valid UTF-8, which the report owns. Unprintable bytes are replaced, because paths and
 * the messages of other hosts may contain anything. */
__attribute__((format(printf, 2, 0))) static const char *keep_line(struct report *r,
                                                                   const char *fmt, va_list ap)
{
	bool is_printable;
	char *raw, *text;

	rfs_check(vasprintf(&raw, fmt, ap) >= 0);
	text = keep_string(r, raw);
	free(raw);
	for (unsigned char *c = (unsigned char *)text; *c != '\0'; c++)
		if (*c < ' ')
			*c = *c == '\n' ? ' ' : '?';
	is_printable = text_is_printable(text);
	for (unsigned char *c = (unsigned char *)text; *c != '\0' && !is_printable; c++)
		if (*c > '~')
			*c = '?';
	return text;
}

__attribute__((format(printf, 2, 3))) static const char *format_line(struct report *r,
                                                                     const char *fmt, ...)
{
	const char *line;
	va_list ap;

	va_start(ap, fmt);
	line = keep_line(r, fmt, ap);
	va_end(ap);
	return line;
}

/* ---- findings ---- */

void report_add(struct report *r, enum finding_result result, const char *fmt, ...)
{
	struct finding f = {.check = r->check, .result = result};
	va_list ap;

	va_start(ap, fmt);
	f.is_awkward = sentence_has_awkward_part(fmt, ap);
	f.text = keep_line(r, fmt, ap);
	va_end(ap);
	r->findings = mem_grow(r->findings, &r->findings_cap, r->n_findings + 1, sizeof(f));
	r->latest = r->n_findings++;
	r->findings[r->latest] = f;
	r->n_problems += result == FINDING_PROBLEM;
	r->n_warnings += result == FINDING_WARNING;
	ONLY_IF(r, IF_NONE);
}

static struct finding *latest_finding(const struct report *r)
{
	rfs_check(r->n_findings > 0);
	return &r->findings[r->latest];
}

void report_about(struct report *r, enum finding_topic topic, struct node_ids nodes)
{
	latest_finding(r)->topic = topic;
	latest_finding(r)->nodes = nodes;
}

/* ---- steps ---- */

void report_only_if(struct report *r, struct condition condition)
{
	r->only_if = condition;
	r->only_if.host = keep_string(r, condition.host);
	r->begins_branch = true;
}

static const char *word_condition(struct report *r, const struct condition *c)
{
	switch (c->kind) {
	case IF_NONE: break;
#define CONDITION(kind, ...)                                                                       \
	case kind: return format_line(r, __VA_ARGS__);
#include "conditions.def"
#undef CONDITION
	}
	return NULL;
}

struct advice *report_add_step(struct report *r, const struct step *step)
{
	struct finding *f = latest_finding(r);
	struct advice *a;

	rfs_check(f->n_steps > 0 || r->only_if.kind == IF_NONE);
	f->steps = mem_grow(f->steps, &f->steps_cap, f->n_steps + 1, sizeof(*a));
	a = &f->steps[f->n_steps++];
	*a = (struct advice){*step, r->only_if, .begins_branch = r->begins_branch};
	a->step.on.name = keep_string(r, step->on.name);
	a->step.backup = keep_string(r, step->backup);
	a->condition = word_condition(r, &a->only_if);
	r->begins_branch = false;
	return a;
}

struct advice *report_take_steps(struct report *r, size_t index, size_t *n_steps)
{
	struct finding *f = &r->findings[index];
	struct advice *steps = f->steps;

	*n_steps = f->n_steps;
	f->steps = NULL;
	f->n_steps = f->steps_cap = 0;
	r->latest = index;
	ONLY_IF(r, IF_NONE);
	return steps;
}

void report_keep_step(struct report *r, const struct advice *taken)
{
	struct advice *a = report_add_step(r, &taken->step);

	a->command = taken->command;
	a->is_elsewhere = taken->is_elsewhere;
	memcpy(a->remarks, taken->remarks, sizeof(a->remarks));
	a->n_remarks = taken->n_remarks;
}

static struct advice *latest_step(const struct report *r)
{
	const struct finding *f = latest_finding(r);

	rfs_check(f->n_steps > 0);
	return &f->steps[f->n_steps - 1];
}

void report_set_command(struct report *r, const struct shell_line *command)
{
	latest_step(r)->command = keep_string(r, command->text);
}

__attribute__((format(printf, 2, 0))) static void add_remark(struct report *r, const char *fmt,
                                                             va_list ap)
{
	struct advice *a = latest_step(r);

	rfs_check(a->n_remarks < sizeof(a->remarks) / sizeof(a->remarks[0]));
	a->remarks[a->n_remarks++] = keep_line(r, fmt, ap);
}

void report_remark(struct report *r, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_remark(r, fmt, ap);
	va_end(ap);
}

static void add_one_off(struct report *r, enum step_kind kind)
{
	rfs_check(kind == STEP_EXAMINE || kind == STEP_FIX);
	(void)report_add_step(r, &(struct step){.kind = kind});
}

void report_step(struct report *r, enum step_kind kind, struct shell_line command)
{
	add_one_off(r, kind);
	report_set_command(r, &command);
}

void report_explained(struct report *r, enum step_kind kind, struct shell_line command,
                      const char *fmt, ...)
{
	va_list ap;

	report_step(r, kind, command);
	va_start(ap, fmt);
	add_remark(r, fmt, ap);
	va_end(ap);
}

void report_elsewhere(struct report *r, enum step_kind kind, struct shell_line command,
                      const char *fmt, ...)
{
	va_list ap;

	report_step(r, kind, command);
	latest_step(r)->is_elsewhere = true;
	va_start(ap, fmt);
	add_remark(r, fmt, ap);
	va_end(ap);
}

void report_task(struct report *r, enum step_kind kind, const char *fmt, ...)
{
	va_list ap;

	add_one_off(r, kind);
	va_start(ap, fmt);
	add_remark(r, fmt, ap);
	va_end(ap);
}

void report_add_cluster_options(const struct report *r, struct shell_line *command)
{
	if (r->cluster_options == NULL || r->cluster_options[0] == '\0')
		return;
	SHELL_ADD_SYNTAX(command, " ");
	shell_line_add_syntax(command, r->cluster_options);
}

struct shell_line report_on_cluster(const struct report *r, struct shell_line command)
{
	report_add_cluster_options(r, &command);
	return command;
}

/* ---- as JSON ---- */

/* Returns the remarks of `a` as one line, or NULL if it has none. The caller frees the result. */
static char *join_remarks(const struct advice *a)
{
	struct buf text = {0};

	for (size_t i = 0; i < a->n_remarks; i++)
		buf_printf(&text, "%s%s", i > 0 ? "; " : "", a->remarks[i]);
	return (char *)text.data;
}

/* Returns the JSON field "command" of a step, which the caller frees. Normally that is just the command. The remarks
 * are added as a shell comment if the step has no command, or if the command must run on another host. Scripts
 * recognize these two kinds of steps by the comment. */
static char *format_script_line(const struct advice *a)
{
	const bool is_task = a->command == NULL;
	char *remarks, *line;

	if (!is_task && !a->is_elsewhere)
		return mem_strdup(a->command);
	remarks = join_remarks(a);
	line = mem_printf("%s%s# %s", is_task ? "" : a->command, is_task ? "" : "  ", remarks);
	free(remarks);
	return line;
}

static json_t *finding_to_json(const struct finding *f)
{
	json_t *steps = json_array();

	for (size_t i = 0; i < f->n_steps; i++) {
		const struct advice *a = &f->steps[i];
		char *line = format_script_line(a), *remarks = join_remarks(a);

		(void)json_array_append_new(steps,
		                            json_pack("{s:s, s:s?, s:s?, s:s?}", "command", line,
		                                      "only_if", a->condition, "explanation",
		                                      remarks, "bare_command", a->command));
		free(remarks);
		free(line);
	}
	return json_pack("{s:s, s:s, s:s, s:O?, s:o}", "check", check_names[f->check], "result",
	                 result_names[f->result], "text", f->text, "next",
	                 json_object_get(json_array_get(steps, 0), "command"), "steps", steps);
}

json_t *report_to_json(const struct report *r)
{
	json_t *findings = json_array();

	for (size_t i = 0; i < r->n_findings; i++)
		(void)json_array_append_new(findings, finding_to_json(&r->findings[i]));
	return json_pack("{s:I, s:I, s:o}", "problems", (json_int_t)r->n_problems, "warnings",
	                 (json_int_t)r->n_warnings, "findings", findings);
}

/* ---- as text ---- */

static void put_comment(const char *remark, struct buf *out)
{
	buf_printf(out, "# ");
	shell_put_explanation(out, remark);
	buf_printf(out, "\n");
}

static void put_step(const struct advice *a, struct buf *out)
{
	const int indent = STEP_INDENT + (a->condition != NULL ? 2 : 0);

	if (a->begins_branch && a->condition != NULL) {
		buf_printf(out, "%*sonly if ", STEP_INDENT, "");
		shell_put_explanation(out, a->condition);
		buf_printf(out, ":\n");
	}
	for (size_t i = 0; a->command != NULL && i < a->n_remarks; i++) {
		buf_printf(out, "%*s", indent, "");
		put_comment(a->remarks[i], out);
	}
	buf_printf(out, "%*s%s: ", indent, "", a->begins_branch ? "next" : "then");
	if (a->command != NULL) {
		buf_printf(out, "%s\n", a->command);
		return;
	}
	rfs_check(a->n_remarks == 1);
	put_comment(a->remarks[0], out);
}

/* Whether the finding contains a name, such as a path, with shell metacharacters. Such a name could run a command if
 * the user pastes doctor's output into a shell, so the caller escapes the finding's text. Other findings are not
 * escaped, because many ordinary texts contain parentheses or a semicolon. */
static bool has_awkward_name(const struct finding *f)
{
	bool is_awkward = f->is_awkward;

	for (size_t i = 0; i < f->n_steps; i++) {
		char *line = format_script_line(&f->steps[i]);

		is_awkward |= strchr(line, '\\') != NULL;
		free(line);
	}
	return is_awkward;
}

void report_put_finding(const struct finding *f, struct buf *out)
{
	if (has_awkward_name(f))
		shell_put_explanation(out, f->text);
	else
		buf_printf(out, "%s", f->text);
}

void report_put_text(const struct report *r, struct buf *out)
{
	for (size_t i = 0; i < r->n_findings; i++) {
		const struct finding *f = &r->findings[i];

		buf_printf(out, "%-9s%-14s", result_names[f->result], check_names[f->check]);
		report_put_finding(f, out);
		buf_printf(out, "\n");
		for (size_t k = 0; k < f->n_steps; k++)
			put_step(&f->steps[k], out);
	}
	buf_printf(out, "%zu problem%s, %zu warning%s\n", r->n_problems,
	           r->n_problems == 1 ? "" : "s", r->n_warnings, r->n_warnings == 1 ? "" : "s");
}

void report_clear(struct report *r)
{
	for (size_t i = 0; i < r->n_findings; i++)
		free(r->findings[i].steps);
	for (size_t i = 0; i < r->n_strings; i++)
		free(r->strings[i]);
	free(r->findings);
	free(r->strings);
	*r = (struct report){.own_command = r->own_command, .cluster_options = r->cluster_options};
}
