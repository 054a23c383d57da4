/* Doctor's check "sync", for the directories that hosts copy to their disks with `raftctl sync`. It reports rejected
 * versions, unhealthy hosts and unsafe access rules. Unlike the other checks, this one covers all hosts, and its
 * findings are at most warnings. */
#include <string.h>
#include "../../sync/rollouts.h"
#include "diagnose.h"

#define NAMED_MAX 10u

static void offer_forget(struct report *r, const struct sync_summary *s, const struct sync_host *h)
{
	if (h->name[0] == '-')
		return;
	ONLY_IF(r, sync_host_is_unhealthy(h) ? IF_UNHEALTHY_HOST_IS_RETIRED : IF_HOST_IS_RETIRED);
	report_step(r, STEP_FIX,
	            report_on_cluster(r, SHELL_LINE("raftctl", "rollout", "forget",
	                                            shell_key(s->key).text, h->name)));
}

/* ---- unhealthy hosts ---- */

enum ailment { AILMENT_BROKEN, AILMENT_LOST, AILMENT_SICK };

static enum ailment ailment_of(const struct sync_host *h)
{
	if (!sync_host_is_up(h))
		return AILMENT_LOST;
	return h->report.health == SYNC_BROKEN ? AILMENT_BROKEN : AILMENT_SICK;
}

static void advise_on_unhealthy(struct report *r, const struct sync_summary *s,
                                const struct sync_host *h)
{
	report_explained(r, STEP_EXAMINE, report_on_cluster(r, rollout_command("status", s->key)),
	                 "shows the result for each host");
	switch (ailment_of(h)) {
	case AILMENT_BROKEN:
		report_task(r, STEP_FIX,
		            "fix the service on each broken host, or deploy corrected files. A "
		            "broken host tries new files before the other hosts do");
		break;
	case AILMENT_LOST:
		report_task(r, STEP_FIX,
		            "start each lost host, and run 'raftctl sync' on it. Check that the "
		            "host can reach the cluster");
		offer_forget(r, s, h);
		break;
	case AILMENT_SICK:
		report_task(r, STEP_FIX,
		            "fix the service on each sick host; the log of 'raftctl sync' on "
		            "the host shows the failed health check");
		break;
	}
}

static void report_unhealthy(struct report *r, const struct sync_summary *s, enum ailment ailment)
{
	static const char *const causes[] = {
	        [AILMENT_BROKEN] = "broken by a change",
	        [AILMENT_LOST] = "lost during a rollout",
	        [AILMENT_SICK] = "sick: the service fails, but not because of a change",
	};
	const struct sync_host *first = NULL;
	struct buf text = {0};
	size_t n = 0;

	for (size_t i = 0; i < s->board.n; i++) {
		const struct sync_host *h = s->board.hosts[i];

		if (!sync_host_is_unhealthy(h) || ailment_of(h) != ailment || ++n > NAMED_MAX)
			continue;
		if (first == NULL) {
			first = h;
			rollout_put_host(&text, s, h);
		} else {
			buf_printf(&text, "%s", n == 2 ? "; also " : ", ");
			text_put_escaped(&text, h->name, strlen(h->name));
		}
	}
	if (first == NULL)
		return;
	if (n > NAMED_MAX)
		buf_printf(&text, " and %zu more", n - NAMED_MAX);
	if (s->is_blocked && ailment_of(s->obstacle.host) == ailment) {
		buf_printf(&text, "; ");
		rollout_put_obstacle(&text, s);
	}
	report_add(r, FINDING_WARNING, "%s: %zu %s unhealthy (%s): %.*s", s->key, n,
	           n == 1 ? "host is" : "hosts are", causes[ailment], (int)text.len,
	           (const char *)text.data);
	buf_free(&text);
	advise_on_unhealthy(r, s, first);
}

/* ---- other findings ---- */

static void report_gaps(struct report *r, const struct sync_summaries *all, int rc)
{
	struct buf text = {0};

	if (!rollout_put_gaps(&text, all, rc))
		return;
	report_add(r, FINDING_WARNING, "%s", (const char *)text.data);
	buf_free(&text);
	report_explained(r, STEP_EXAMINE,
	                 report_on_cluster(r, SHELL_LITERAL("raftctl rollout status")),
	                 "tries again, with a longer timeout");
}

static void report_warning(struct report *r, const struct sync_summary *s,
                           enum rollout_warning what)
{
	struct buf text = {0};
	const struct sync_host *h = rollout_put_warning(&text, s, what);

	if (h == NULL)
		return;
	report_add(r, FINDING_WARNING, "%s", (const char *)text.data);
	buf_free(&text);
	report_explained(r, STEP_EXAMINE, report_on_cluster(r, rollout_command("status", s->key)),
	                 "shows the result for each host");
	if (sync_host_result(s, h) == SYNC_HOST_FAILED) {
		ONLY_IF(r, IF_ROLLOUT_CAUSE_IS_FIXED);
		report_step(r, STEP_FIX, report_on_cluster(r, rollout_command("retry", s->key)));
	} else if (!sync_host_is_up(h)) {
		offer_forget(r, s, h);
	}
}

static void report_mixed_turns(struct report *r, const struct sync_summary *s)
{
	struct buf text = {0};

	if (!rollout_put_mixed_turns(&text, s))
		return;
	report_add(r, FINDING_WARNING, "%s", (const char *)text.data);
	buf_free(&text);
	report_explained(r, STEP_EXAMINE, report_on_cluster(r, rollout_command("status", s->key)),
	                 "lists the hosts that sync this directory");
	report_remark(r, "give all of them the same "
	                 "at-a-time setting");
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

/* Warn if an access rule lets a host write to a directory that the host copies with `raftctl sync`. This function need
 * not check the role in the host's certificate: every syncing host writes status reports to the cluster, so its role
 * must allow writes. */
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
			           "host %s syncs %s, but the access rule for %.*s also lets that "
			           "host change the files that all hosts receive",
			           h->name, s->key, (int)rule->name.len, rule->name.p);
			report_explained(r, STEP_EXAMINE, SHELL_LITERAL("raftctl access list"),
			                 "shows the rules");
			report_remark(r, "a syncing host only needs to read its directory");
			return;
		}
	}
}

void diagnose_sync(const struct sync_facts *sync, struct report *r)
{
	const size_t warnings_before = r->n_warnings;

	r->check = CHECK_SYNC;
	report_gaps(r, &sync->dirs, sync->search_error);
	if (sync->failed_unit[0] != '\0') {
		report_add(r, FINDING_WARNING, "%s has failed, so this host keeps its old files",
		           sync->failed_unit);
		report_explained(r, STEP_EXAMINE,
		                 SHELL_LINE("journalctl", "-u", sync->failed_unit, "-n", "30"),
		                 "shows why");
		report_step(r, STEP_FIX, SHELL_LINE("systemctl", "restart", sync->failed_unit));
	}
	if (sync->are_rules_unreadable) {
		report_add(r, FINDING_WARNING,
		           "cannot read the access rules of the synced directories");
		report_explained(r, STEP_EXAMINE, SHELL_LITERAL("raftctl access list"),
		                 "tries again");
	}
	for (size_t i = 0; i < sync->dirs.n; i++) {
		const struct sync_summary *s = &sync->dirs.at[i];

		report_warning(r, s, ROLLOUT_WARN_REJECTED);
		report_unhealthy(r, s, AILMENT_BROKEN);
		report_unhealthy(r, s, AILMENT_LOST);
		report_unhealthy(r, s, AILMENT_SICK);
		report_warning(r, s, ROLLOUT_WARN_BEHIND);
		report_mixed_turns(r, s);
		if (sync->rules != NULL)
			report_writer(r, sync->rules, s);
	}
	if (sync->dirs.n > 0 && r->n_warnings == warnings_before)
		report_add(r, FINDING_OK,
		           "no version is rejected, and no host is unhealthy or lagging behind");
}
