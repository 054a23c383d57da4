/* Prints the result of a takeover or a switchover. */
#include "voters.h"

#include "../core/output.h"

static void put_members(const struct survey *s, bool are_standbys, struct buf *text, json_t *object)
{
	const char *label = are_standbys ? "standbys" : "voters";
	const struct wire_status *st = view_members(s);
	raft_id ids[WIRE_MEMBERS_MAX];
	json_t *list = json_array();
	size_t n = 0;

	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		if (are_standbys ? !wire_member_is_standby(m) : m->learner)
			continue;
		ids[n++] = m->id;
		(void)json_array_append_new(list, ctl_json_id(m->id));
	}
	(void)json_object_set_new(object, label, list);
	buf_printf(text, "%s: %s", label, n == 0 ? "none" : "");
	survey_put_nodes(text, s, ids, n);
	buf_printf(text, "\n");
}

void voters_print(const struct ctl *ctl, const struct survey *s, json_t *object)
{
	struct buf text = {0};
	struct verdict v;

	put_members(s, false, &text, object);
	put_members(s, true, &text, object);
	(void)json_object_update_new(object, json_pack("{s:b, s:o}", "done", true, "leader",
	                                               ctl_json_id(view_members(s)->leader_id)));
	if (ctl->args.json) {
		ctl_json_print(object);
		buf_free(&text);
		return;
	}
	verdict_begin(&v, s);
	verdict_put_text(&v, &text);
	verdict_end(&v);
	ctl_print_buf(&text);
	json_decref(object);
}
