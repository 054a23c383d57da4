/* Waits for a change of the voters to complete, and prints the result. */
#include "votes.h"

#include "../base/clock.h"
#include "../status/verdict.h"
#include "../raftctl/core/catch_up.h"
#include "../raftctl/core/output.h"
#include "../raftctl/core/survey.h"

#define POLL_MS           100u
#define TIMEOUTS_PER_STEP 3u

static bool is_any_catching_up(const struct survey *s, const struct wire_admin *ask)
{
	for (size_t i = 0; i < ask->n_members; i++) {
		const struct catch_up c = catch_up_of(s, ask->members[i]);

		if (view_node_runs(s, ask->members[i]) && (c.is_snapshot || c.is_moving))
			return true;
	}
	return false;
}

const struct survey *votes_wait(struct ctl *ctl, const struct wire_admin *ask)
{
	uint64_t progress_ms = clock_mono_ms();

	do {
		struct survey *s =
		        cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, VOTES_GRACE_MS);

		if (standbys_have_votes(s, ask))
			return s;
		if (is_any_catching_up(s, ask))
			progress_ms = clock_mono_ms();
		survey_end(s);
	} while (cluster_pause(ctl->cluster, POLL_MS,
	                       progress_ms + TIMEOUTS_PER_STEP * ctl->cluster->timeout_ms));
	return NULL;
}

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

void votes_print(const struct ctl *ctl, const struct survey *s, json_t *object)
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
