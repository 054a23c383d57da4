/* Shows the newest backup of the cluster. */
#include "backup_status.h"

#include "../../base/text.h"
#include "../../status/facts.h"
#include "output.h"

static void put_line(struct buf *out, const char *label, struct buf *text)
{
	buf_printf(out, "%s: ", label);
	text_put_printable(out, text->data, text->len);
	buf_printf(out, "\n");
	buf_clear(text);
}

void backup_status_put_lines(const struct survey *s, struct buf *out)
{
	SCOPED(buf_free) struct buf text = {0};

	backup_status_describe(s, &text);
	put_line(out, "backup", &text);
	if (backup_status_describe_copy(s, &text))
		put_line(out, "backup copy", &text);
}

json_t *backup_status_newest_json(const struct survey *s)
{
	const struct survey_node *newest = backup_status_newest(s);
	const struct fact_output out =
	        ctl_fact_output(newest != NULL ? json_object() : json_null());

	if (newest != NULL)
		facts_of_last_backup(&out, &newest->status);
	return out.object;
}
