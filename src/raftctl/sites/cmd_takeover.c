/* The command 'raftctl takeover': makes the standbys the voters after the main site is lost. */
#include <unistd.h>
#include "../../base/log.h"
#include "../../sites/sites.h"
#include "../core/confirm.h"
#include "../core/offer.h"
#include "../core/output.h"
#include "../core/signs.h"
#include "voters.h"

/* ---- showing the plan, and asking for confirmation ---- */

static void put_age_of_data(const struct takeover *t, struct buf *text)
{
	const struct standby_age age = standbys_age_of(t->survey, t->chosen->at.id);
	const uint64_t date_ms = t->chosen->status.date_ms;

	buf_printf(text, "The most up-to-date standby is ");
	status_put_node(text, t->survey, t->chosen->at.id);
	buf_printf(text, ". It is ");
	standbys_put_age(age, text);
	if (age.is_known && age.ms < date_ms)
		buf_printf(text, ":\nthis standby %s all changes that were acknowledged before %s",
		           age.is_estimate ? "probably has" : "has",
		           shown_local_date((int64_t)(date_ms - age.ms) * 1000000).text);
	if (age.is_estimate)
		buf_printf(text, ".\n"
		                 "The standby's host has rebooted, so this estimate relies on its "
		                 "clock. If that clock\n"
		                 "was set back, the standby's data is older than estimated");
	buf_printf(text, ".\nThe standby's Raft log ends with entry %llu of term %llu.\n",
	           ull(t->chosen->status.last), ull(t->chosen->status.last_term));
}

static void put_effects(const struct takeover *t, struct buf *text)
{
	const struct wire_status *st = &t->chosen->status;
	raft_id removed[WIRE_MEMBERS_MAX];
	size_t n = 0;

	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++)
		if (!standbys_may_take_over(st, m))
			removed[n++] = m->id;
	buf_printf(text, "\nvoters after: ");
	survey_put_nodes(text, t->survey, t->ask.members, t->ask.n_members);
	buf_printf(text, "\nlocked out:   ");
	survey_put_nodes(text, t->survey, removed, n);
	buf_printf(text, "\n\n"
	                 "You may lose data: changes that the standby has not received are missing "
	                 "until the old\n"
	                 "site returns. Changes that were never acknowledged may appear.\nAll "
	                 "sessions end, and all locks are released.\n");
}

static void warn_of_newer_nodes(const struct ctl *ctl, const struct takeover *t)
{
	const struct raft_pos last = {t->chosen->status.last, t->chosen->status.last_term};

	for (const struct survey_node *n = t->survey->nodes; n < t->survey->nodes + t->survey->n;
	     n++)
		if (survey_has_newer_log(n, last) && !n->status.is_witness)
			ctl_warn(
			        ctl,
			        "warning: node %llu is running, and has a newer Raft log (entry "
			        "%llu, term %llu) than the standby that would take over. To keep "
			        "the newer changes, do not take over, but run 'raftctl recover' on "
			        "the node that has those changes",
			        ull(n->at.id), ull(n->status.last), ull(n->status.last_term));
}

static void warn_of_silent_standbys(const struct ctl *ctl, const struct takeover *t)
{
	const struct wire_status *st = &t->chosen->status;

	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++)
		if (standbys_may_take_over(st, m) && !wire_admin_names(&t->ask, m->id))
			ctl_warn(ctl,
			         "warning: standby node %llu does not respond. It becomes a voter "
			         "when it returns. Make sure that nobody runs a second takeover on "
			         "its host. That would create two clusters, whose changes you "
			         "would have to merge",
			         ull(m->id));
}

/* Print the plan, or with --json add it to `result`. */
static void show_plan(const struct ctl *ctl, const struct takeover *t, json_t *result)
{
	const raft_id id = t->chosen->at.id;
	struct buf text = {0};

	warn_of_newer_nodes(ctl, t);
	warn_of_silent_standbys(ctl, t);
	(void)json_object_update_new(
	        result, json_pack("{s:o, s:o, s:I, s:I}", "id", ctl_json_id(id), "behind_seconds",
	                          ctl_json_age(standbys_age_of(t->survey, id)), "last",
	                          (json_int_t)t->chosen->status.last, "term",
	                          (json_int_t)t->chosen->status.last_term));
	(void)json_object_set_new(result, "behind_is_estimate",
	                          json_boolean(standbys_age_of(t->survey, id).is_estimate));
	if (ctl->args.json)
		return;
	put_age_of_data(t, &text);
	put_effects(t, &text);
	ctl_print_buf(&text);
	(void)fflush(stdout);
}

static int confirm_plan(struct ctl *ctl, struct takeover *t)
{
	struct failure f = {0};

	if (ctl_has_option(ctl, OPT_YES_I_MAY_LOSE_DATA))
		return CTL_DONE;
	if (!ctl_can_ask(ctl) || ctl->args.json)
		return ctl_error(ctl, CTL_NO,
		                 "nothing was changed. To take over, add --" RECOVER_YES);
	if (!ctl_user_agrees(ctl, "Take over?"))
		return ctl_error(ctl, CTL_NO, "nothing was changed");
	(void)takeover_plan_again(ctl->cluster, t, &f);
	return ctl_report(ctl, &f);
}

/* ---- carrying out the takeover ---- */

static int start_takeover(struct ctl *ctl, struct takeover *t)
{
	struct failure f = {0};

	if (takeover_start(ctl->cluster, t, &f) != 0)
		return ctl_report(ctl, &f);
	if (!ctl->args.json)
		(void)printf("\nnode %llu has taken over%s\n", ull(t->chosen->at.id),
		             t->locks_out_host ? "" : ", and the cluster accepts writes");
	(void)fflush(stdout);
	return CTL_DONE;
}

/* This host can no longer ask for the members, so the only voter that it knows is the node that took over. */
static int report_lockout(struct ctl *ctl, const struct takeover *t, json_t *result)
{
	const raft_id id = t->chosen->at.id;

	ctl_warn(
	        ctl,
	        "the takeover has locked out this host, because it belongs to the old site. To see "
	        "the new voters, run 'raftctl status' on %s. To bring this host back, run "
	        "'raftctl doctor' here",
	        t->chosen->at.host);
	(void)json_object_update_new(result, json_pack("{s:b, s:o, s:[o], s:[]}", "done", true,
	                                               "leader", ctl_json_id(id), "voters",
	                                               ctl_json_id(id), "standbys"));
	if (ctl->args.json)
		ctl_json_print(json_incref(result));
	return CTL_DONE;
}

static int finish_takeover(struct ctl *ctl, struct takeover *t, json_t *result)
{
	struct failure f = {0};
	const struct survey *s = takeover_finish(ctl->cluster, t, &f);

	if (t->locks_out_host)
		return report_lockout(ctl, t, result);
	if (s == NULL)
		return ctl_report(ctl, &f);
	if (t->awaits_voters)
		ctl_warn(ctl,
		         "warning: not all standbys are voters yet. Each becomes a voter once it "
		         "has caught up");
	voters_print(ctl, s, json_incref(result));
	if (!t->has_begun && !ctl->args.json && ctl->connection->tls_files.managed[0] != '\0')
		offer_print(stdout,
		            ctl_on_same_cluster(ctl, SHELL_LINE("raftctl", "token", "create",
		                                                "--role", "standby"))
		                    .text,
		            "When a host of the old site returns, run raftctl rejoin on it. To "
		            "create the token that raftctl rejoin needs, run");
	return CTL_DONE;
}

static int take_over(struct ctl *ctl, json_t *result)
{
	struct takeover t = {.is_forced = ctl_has_option(ctl, OPT_EVEN_IF_A_MAJORITY_RUNS)};
	struct failure f = {0};
	int status;

	(void)takeover_plan(ctl->cluster, &t, &f);
	if (t.chosen != NULL)
		signs_report(ctl, t.survey, t.chosen->at.id, json_object_get(result, "others"));
	if (f.code != 0)
		return ctl_report(ctl, &f);
	if (t.has_begun) {
		ctl_warn(ctl,
		         "there is nothing to take over: this host is already at the main site");
		return finish_takeover(ctl, &t, result);
	}
	show_plan(ctl, &t, result);
	status = confirm_plan(ctl, &t);
	if (status != CTL_DONE && ctl->args.json)
		ctl_json_print(json_incref(result));
	if (status == CTL_DONE && !t.has_begun)
		status = start_takeover(ctl, &t);
	return status == CTL_DONE ? finish_takeover(ctl, &t, result) : status;
}

static int takeover_run(struct ctl *ctl)
{
	json_t *result = json_pack("{s:b, s:[]}", "done", false, "others");
	const int status = take_over(ctl, result);

	json_decref(result);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_YES_I_MAY_LOSE_DATA, "take over without asking"),
        OPTION_FLAG(OPT_EVEN_IF_A_MAJORITY_RUNS, "lock out the other site, even if it is working"),
        {0},
};

static const char details[] =
        "  raftctl takeover\n"
        "  raftctl takeover --" RECOVER_YES "\n"
        "\n"
        "Run this on the host of a standby if the main site is lost. If that site still works,\n"
        "use 'raftctl switchover', which loses no data.\n"
        "\n"
        "The command shows which nodes respond and how far the most up-to-date standby is behind,\n"
        "then asks for confirmation. In a script, it changes nothing unless you add\n"
        "--" RECOVER_YES ". Like 'raftctl recover', it refuses if a majority of the\n"
        "voters is running, or if a node that responds is in contact with a leader.\n"
        "\n"
        "The standbys become the voters. They use the data of the most up-to-date standby that\n"
        "responds. All other nodes are locked out until 'raftctl rejoin' adds them. Mount-only\n"
        "hosts switch to the new voters automatically. All sessions end, and all locks are\n"
        "released. Repeating the command on the same host is safe. On a voter's host the command\n"
        "works too, but that host is then locked out, and cannot show the new voters.\n"
        "\n"
        "After a reboot while the link is down, a standby can only estimate its lag. The JSON\n"
        "of this command and of 'status' then has \"behind_is_estimate\": true.\n"
        "\n"
        "Exit codes: 0 done; 1 not done (not confirmed, a majority is running, no standby);\n"
        "2 wrong usage or configuration; 3 no response in time; 4 permission denied.\n";

const struct ctl_command cmd_takeover = {
        .name = "takeover",
        .operands = "",
        .summary = "fail over to the standbys after the main site is lost",
        .details = details,
        .options = options,
        .run = takeover_run,
};
