/* Describes the newest backup of the cluster, and the hosts whose backups fail. */
#include "backup_status.h"

#include <inttypes.h>
#include <string.h>
#include "../../base/text.h"
#include "output.h"

/* ---- as text ---- */

static void put_age(struct buf *text, const struct wire_status *st, uint64_t date_s)
{
	if (backup_status_is_misdated(st, date_s)) {
		buf_printf(text, "of unknown age, because its date is in the future");
		return;
	}
	backup_status_put_age(text, backup_status_age_s(st, date_s));
	buf_printf(text, " ago");
}

void backup_status_describe(const struct survey *s, struct buf *text)
{
	const struct survey_node *newest = backup_status_newest(s);
	bool is_enabled = false, is_unknown = false;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		is_enabled |= n->reachable && n->status.backup.enabled_s != 0;
		is_unknown |= !n->reachable && !n->hidden;
	}
	if (newest != NULL) {
		const struct wire_status *st = &newest->status;

		put_age(text, st, st->backup.good_s);
		buf_printf(text, ", on node %" PRIu64 ": %s%s", st->node_id, st->backup.file,
		           st->backup.without_majority
		                   ? "; it was made without a majority, and may lack changes"
		                   : "");
	} else {
		buf_printf(text, is_enabled ? "never" : "none is recorded");
	}
	if (!is_enabled)
		buf_printf(text, "; daily backups are off");
	if (is_unknown)
		buf_printf(text, " (as far as the nodes that answer know)");
}

bool backup_status_describe_copy(const struct survey *s, struct buf *text)
{
	const struct survey_node *n = backup_status_newest_copy(s);
	const struct wire_copy_report *r;

	if (n == NULL)
		return false;
	r = &n->status.backup.copy;
	if (r->good_s == 0)
		buf_printf(text, "none yet");
	else
		put_age(text, &n->status, r->good_s);
	buf_printf(text, ", from node %" PRIu64 " to %s", n->status.node_id, r->target);
	return true;
}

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

/* ---- as JSON ---- */

static json_t *good_backup_json(const struct wire_status *st)
{
	const struct wire_backup_report *r = &st->backup;
	json_t *o;

	if (r->good_s == 0)
		return json_null();
	o = json_pack("{s:I, s:s, s:I, s:b, s:b}", "node", (json_int_t)st->node_id, "date",
	              ctl_date((int64_t)r->good_s).text, "age_seconds",
	              (json_int_t)backup_status_age_s(st, r->good_s), "encrypted", r->is_encrypted,
	              "without_majority", r->without_majority);
	ctl_json_set_bytes(o, "file", r->file, strlen(r->file));
	return o;
}

json_t *backup_status_newest_json(const struct survey *s)
{
	const struct survey_node *newest = backup_status_newest(s);

	return newest != NULL ? good_backup_json(&newest->status) : json_null();
}

static json_t *copy_json(const struct wire_status *st)
{
	const struct wire_copy_report *r = &st->backup.copy;
	struct buf why = {0};
	json_t *o;

	if (r->enabled_s == 0)
		return json_null();
	o = json_pack("{s:o, s:n}", "age_seconds",
	              r->good_s != 0 ? json_integer((json_int_t)backup_status_age_s(st, r->good_s))
	                             : json_null(),
	              "error");
	ctl_json_set_bytes(o, "target", r->target, strlen(r->target));
	if (backup_status_finds(st, BACKUP_COPY_FAILS, &why))
		ctl_json_set_bytes(o, "error", why.data, why.len);
	buf_free(&why);
	return o;
}

json_t *backup_status_node_json(const struct wire_status *st)
{
	const struct wire_backup_report *r = &st->backup;
	json_t *o = json_pack("{s:b, s:b, s:o, s:n}", "enabled", r->enabled_s != 0, "overdue",
	                      backup_status_is_overdue(st), "last", good_backup_json(st), "error");

	if (r->error[0] != '\0')
		ctl_json_set_bytes(o, "error", r->error, strlen(r->error));
	(void)json_object_set_new(o, "copy", copy_json(st));
	return o;
}
