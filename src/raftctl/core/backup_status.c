/* Shows the newest backup of the cluster. */
#include "backup_status.h"

#include "../../base/text.h"
#include "../../status/facts.h"
#include "output.h"

void backup_status_print(const struct survey *s)
{
	struct buf text = {0};

	backup_status_describe(s, &text);
	text_print(stdout, "backup: %s\n", (const char *)text.data);
	buf_clear(&text);
	if (backup_status_describe_copy(s, &text))
		text_print(stdout, "backup copy: %s\n", (const char *)text.data);
	buf_free(&text);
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
