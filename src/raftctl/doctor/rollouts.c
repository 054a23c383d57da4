#include "rollouts.h"

#include <string.h>
#include "../core/survey.h"
#include "../keys/calls/own_rights.h"
#include "../sync/rollout.h"

static void report_warning(struct report *r, const struct sync_summary *s,
                           enum rollout_warning what)
{
	struct buf text = {0};
	const struct sync_host *h = rollout_put_warning(&text, s, what);

	if (h == NULL)
		return;
	report_add(r, FINDING_WARNING, "%s", (const char *)text.data);
	buf_free(&text);
	report_explained(r, rollout_command("status", s->key), "shows the result of each host");
	if (sync_host_result(s, h) == SYNC_HOST_FAILED) {
		report_only_if(r, "the files are right, and the cause on that host is gone");
		report_step(r, rollout_command("retry", s->key));
	} else if (!sync_host_is_up(h) && h->name[0] != '-') {
		report_only_if(r, "that host is retired");
		report_step(r, SHELL_LINE("raftctl", "rollout", "forget", shell_key(s->key).text,
		                          h->name));
	}
}

static void report_mixed_turns(struct report *r, const struct sync_summary *s)
{
	struct buf text = {0};

	if (!rollout_put_mixed_turns(&text, s))
		return;
	report_add(r, FINDING_WARNING, "%s", (const char *)text.data);
	buf_free(&text);
	report_explained(r, rollout_command("status", s->key),
	                 "shows the hosts; give all of them the same at-a-time");
}

static bool applies_to(const struct access_table *t, const struct access_rule *rule,
                       const struct sync_host *h)
{
	const struct fs_str cert = {h->name, (uint32_t)strcspn(h->name, ":")};

	for (size_t i = 0; i < t->n_members; i++)
		if (fs_str_cmp(t->members[i].name, cert) == 0 &&
		    access_includes(t, rule->subject, t->members[i].id))
			return true;
	return fs_str_cmp(rule->name, cert) == 0 ||
	       rule->subject == access_id_of_name(FS_STR(ACCESS_EVERYONE));
}

/* A host that has written a report has a role that can write, so the rules decide. */
static void report_writer(struct report *r, const struct access_table *t,
                          const struct sync_summary *s)
{
	const struct access_dir *dir = access_find_path(t, fs_str_of(s->key), &(bool){false});

	for (const struct access_rule *rule = t->rules; rule < t->rules + t->n_rules; rule++) {
		if (rule->level != ACCESS_WRITE || access_find_rule(dir, rule->subject) != rule)
			continue;
		for (size_t i = 0; i < s->board.n; i++) {
			const struct sync_host *h = s->board.hosts[i];

			if (!h->is_valid || !sync_host_is_up(h) || !applies_to(t, rule, h))
				continue;
			report_add(r, FINDING_WARNING,
			           "%s syncs %s, but the rule for %.*s also lets it change these "
			           "files for all hosts",
			           h->name, s->key, (int)rule->name.len, rule->name.p);
			report_explained(
			        r, SHELL_LITERAL("raftctl access list"),
			        "shows the rules; a syncing host only needs to read its directory");
			return;
		}
	}
}

void doctor_check_rollouts(struct ctl *connection, const struct survey *survey, struct report *r)
{
	const size_t warnings_before = r->n_warnings;
	struct sync_summaries all = {0};
	struct own_rights rights = {0};
	const bool is_complete = rollout_glance(connection, survey, connection->timeout_ms, &all);

	r->check = "sync";
	/* In a cluster without rules, the administrator has chosen to trust all hosts. */
	if (is_complete && all.n > 0 && connection->tls != NULL && ctl_is_restricted(survey))
		(void)own_rights_get(connection, &rights);
	for (size_t i = 0; i < all.n; i++) {
		for (enum rollout_warning what = 0; what < ROLLOUT_WARNINGS; what++)
			report_warning(r, &all.at[i], what);
		report_mixed_turns(r, &all.at[i]);
		if (rights.table != NULL)
			report_writer(r, rights.table, &all.at[i]);
	}
	if (!is_complete)
		report_add(r, FINDING_SKIPPED, ROLLOUT_UNREAD);
	else if (all.n > 0 && r->n_warnings == warnings_before)
		report_add(r, FINDING_OK, "no version is rejected, and no host stays behind");
	own_rights_free(&rights);
	sync_summaries_free(&all);
}
