/* Users may paste the whole output into a shell. So no line begins with a word from a finding, which could be a command:
 * wrapped text continues after LAYOUT_GUTTER or "#". */
#include "report_screen.h"

#include "../core/layout.h"

static const enum tone tones[] = {[FINDING_OK] = TONE_GOOD,
                                  [FINDING_SKIPPED] = TONE_PLAIN,
                                  [FINDING_WARNING] = TONE_WARNING,
                                  [FINDING_PROBLEM] = TONE_BAD};

static void put_summary(struct buf *out, const struct terminal *t, const struct report *r)
{
	terminal_put(out, t, r->n_problems > 0 ? TONE_BAD : TONE_GOOD, "%s",
	             text_count(r->n_problems, "problem", "problems").text);
	buf_printf(out, ", ");
	terminal_put(out, t, r->n_warnings > 0 ? TONE_WARNING : TONE_PLAIN, "%s",
	             text_count(r->n_warnings, "warning", "warnings").text);
	buf_printf(out, "\n");
}

static void put_remark(struct buf *out, const struct terminal *t, const char *indent,
                       const char *label, const char *remark)
{
	SCOPED(buf_free) struct buf first = {0}, next = {0}, text = {0};

	buf_printf(&first, "%s%s# ", indent, label);
	buf_printf(&next, "%*s# ", (int)(first.len - 2), "");
	shell_put_explanation(&text, remark);
	buf_put_u8(&text, 0);
	layout_put_wrapped(out, (const char *)first.data, (const char *)next.data,
	                   (const char *)text.data, t->columns);
}

static void put_step(struct buf *out, const struct terminal *t, const struct advice *a)
{
	const char *indent = a->condition != NULL ? "    " : "  ";
	const char *label = a->begins_branch ? "next: " : "then: ";
	SCOPED(buf_free) struct buf condition = {0};

	if (a->begins_branch && a->condition != NULL) {
		shell_put_explanation(&condition, a->condition);
		buf_printf(&condition, ":");
		layout_put_wrapped(out, "  only if ", LAYOUT_GUTTER, (const char *)condition.data,
		                   t->columns);
	}
	for (size_t i = 0; i < a->n_remarks; i++)
		put_remark(out, t, indent, a->command == NULL ? label : "", a->remarks[i]);
	if (a->command == NULL)
		return;
	buf_printf(out, "%s%s", indent, label);
	terminal_put(out, t, TONE_STRONG, "%s", a->command);
	buf_printf(out, "\n");
}

static bool needs_attention(enum finding_result result)
{
	return result == FINDING_PROBLEM || result == FINDING_WARNING;
}

/* A problem or a warning is a paragraph with a heading. Other findings are single lines. */
static void put_finding(struct buf *out, const struct terminal *t, const struct finding *f)
{
	SCOPED(buf_free) struct buf heading = {0}, text = {0};

	terminal_put(&heading, t, tones[f->result], "%s:", report_result_name(f->result));
	buf_printf(&heading, " %s", report_check_name(f->check));
	report_put_finding(f, &text);
	buf_put_u8(&text, 0);
	if (needs_attention(f->result)) {
		buf_printf(out, "\n%s\n", (const char *)heading.data);
		layout_put_wrapped(out, LAYOUT_GUTTER, LAYOUT_GUTTER, (const char *)text.data,
		                   t->columns);
	} else {
		buf_printf(&heading, ": ");
		layout_put_wrapped(out, (const char *)heading.data, LAYOUT_GUTTER,
		                   (const char *)text.data, t->columns);
	}
	for (size_t i = 0; i < f->n_steps; i++)
		put_step(out, t, &f->steps[i]);
}

static void put_findings(struct buf *out, const struct terminal *t, const struct report *r,
                         enum finding_result result)
{
	for (size_t i = 0; i < r->n_findings; i++)
		if (r->findings[i].result == result)
			put_finding(out, t, &r->findings[i]);
}

static void put_ok_count(struct buf *out, const struct terminal *t, const struct report *r)
{
	struct buf line = {0};
	size_t n = 0;

	for (size_t i = 0; i < r->n_findings; i++)
		n += r->findings[i].result == FINDING_OK;
	if (n == 0)
		return;
	terminal_put(&line, t, TONE_GOOD, "ok:");
	buf_printf(&line, " %s passed. Add --all to list them",
	           text_count(n, "check", "checks").text);
	layout_put_lines(out, t, &line);
}

void report_screen_put(const struct report *r, const struct terminal *t, bool shows_all,
                       struct buf *out)
{
	put_summary(out, t, r);
	put_findings(out, t, r, FINDING_PROBLEM);
	put_findings(out, t, r, FINDING_WARNING);
	if (r->n_findings > r->n_problems + r->n_warnings)
		buf_printf(out, "\n");
	put_findings(out, t, r, FINDING_SKIPPED);
	if (shows_all)
		put_findings(out, t, r, FINDING_OK);
	else
		put_ok_count(out, t, r);
	if (r->n_problems == 0)
		buf_printf(out,
		           "If the cluster is slow, find out who keeps it busy: raftctl top\n");
}
