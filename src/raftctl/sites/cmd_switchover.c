/* The command 'raftctl switchover': swaps the roles of the standbys and the voters. */
#include <errno.h>
#include <string.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../admin/admin.h"
#include "../core/confirm.h"
#include "../core/output.h"
#include "../../sites/votes.h"

#define AGAIN_MS   200u
#define MEASURE_MS 3000u

static int find_left_out(struct ctl *ctl, const struct survey *s, raft_id target,
                         raft_id ids[WIRE_MEMBERS_MAX], size_t *n)
{
	struct rfs_err err = {0};
	const char *text;

	for (*n = 0; (text = ctl_args_repeated(&ctl->args, OPT_WITHOUT, *n)) != NULL; (*n)++) {
		if (*n == WIRE_MEMBERS_MAX)
			return ctl_usage_error(ctl, "--without is given too many times", NULL);
		if (survey_find_node(s, text, &ids[*n], &err) != 0)
			return ctl_error(ctl, ctl_exit_of(err.code), "--without: %s", err.msg);
		if (ids[*n] == target || !standbys_include(s, ids[*n]))
			return ctl_usage_error(ctl,
			                       "--without must name a standby other than the one "
			                       "that you switch to",
			                       text);
	}
	return CTL_DONE;
}

static int confirm_switchover(struct ctl *ctl, const struct survey *s, const struct wire_admin *ask)
{
	struct buf names = {0};
	int status;

	survey_put_nodes(&names, s, ask->members, ask->n_members);
	status = ctl_confirm(ctl,
	                     "the current voters (except a witness) will become standbys, and %s "
	                     "will vote instead",
	                     (const char *)names.data);
	buf_free(&names);
	return status;
}

/* Send the switchover request, and retry on -EAGAIN until the timeout. That error is often temporary: a standby lags
 * for a moment, or another membership change has to finish first. */
static int request_switchover(struct ctl *ctl, const struct wire_admin *ask)
{
	const uint64_t deadline_ms = clock_mono_ms() + ctl->cluster->timeout_ms;
	char text[WIRE_TEXT_MAX];
	int rc;

	while ((rc = cluster_admin(ctl->cluster, NULL, ask, text)) == -EAGAIN &&
	       cluster_pause(ctl->cluster, AGAIN_MS, deadline_ms))
		continue;
	if (rc == 0 || rc == RFS_EUNKNOWN)
		return CTL_DONE;
	return ctl_error(ctl, rc == -EAGAIN ? CTL_NO : ctl_exit_of(rc), "nothing was changed: %s%s",
	                 text[0] != '\0' ? text : rfs_strerror(rc),
	                 rc == -EAGAIN ? ". See 'raftctl doctor'. If a standby is the cause, "
	                                 "leave it out with --without NODE"
	                 : rc == RFS_ENOQUORUM ? ". A switchover needs a majority of the current "
	                                         "voters. If they are lost, use 'raftctl takeover'"
	                                       : "");
}

static int begin_switchover(struct ctl *ctl, const struct survey *s, raft_id target,
                            struct wire_admin *ask)
{
	raft_id without[WIRE_MEMBERS_MAX];
	size_t n;
	int status = find_left_out(ctl, s, target, without, &n);

	if (status != CTL_DONE)
		return status;
	standbys_plan_switchover(s, without, n, ask);
	status = confirm_switchover(ctl, s, ask);
	return status == CTL_DONE ? request_switchover(ctl, ask) : status;
}

/* Returns -EAGAIN if the replication lag of a standby is unknown or high. A node that has just become a standby needs a
 * moment to measure its lag, and reports far too high a value until then. */
static int find_unmeasured_standby(const struct survey *s, raft_id id, struct rfs_err *err)
{
	(void)id;
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct standby_age age = standbys_age_of(s, n->at.id);

		if (n->reachable && standbys_include(s, n->at.id) &&
		    (!age.is_known || age.ms > WIRE_SWITCH_LAG_MS))
			return rfs_err_set(err, -EAGAIN, "a standby is behind");
	}
	return 0;
}

static int finish_switchover(struct ctl *ctl, const struct wire_admin *ask)
{
	const struct survey *s = votes_wait(ctl, ask);

	if (s != NULL) {
		(void)cluster_check_refusal(ctl->cluster, find_unmeasured_standby, 0, MEASURE_MS,
		                            &(struct rfs_err){0});
		s = votes_wait(ctl, ask);
	}
	if (s == NULL)
		return ctl_error(
		        ctl, CTL_NO_ANSWER,
		        "cannot confirm that the switchover has finished. It may still finish "
		        "later, but only if a majority of the nodes at each site is reachable. You "
		        "can "
		        "safely repeat the command. If that fails too, run 'raftctl doctor'");
	votes_print(ctl, s, json_object());
	return CTL_DONE;
}

static int switchover_run(struct ctl *ctl)
{
	const struct survey *s =
	        cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, VOTES_GRACE_MS);
	struct wire_admin ask = {.n_members = 1};
	const struct wire_member *m;
	struct rfs_err err = {0};
	int status = CTL_DONE;

	if (survey_find_node(s, ctl->args.operands[0], &ask.members[0], &err) != 0)
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	m = survey_member_of(view_members(s), ask.members[0]);
	if (strcmp(view_members(s)->role, "removed") == 0)
		return ctl_error(ctl, CTL_NO,
		                 "the nodes that respond were removed from the cluster, for "
		                 "example by a takeover. Run 'raftctl doctor'");
	if (m->is_witness || (m->learner && m->promote))
		return ctl_error(ctl, CTL_NO, "node %llu is not a standby, but %s", ull(m->id),
		                 m->is_witness ? "a witness" : "a node that is joining as a voter");
	if (m->only_old)
		return ctl_error(ctl, CTL_NO,
		                 "a membership change is in progress, after which node %llu will "
		                 "no longer be a voter. Repeat the command once 'raftctl status' "
		                 "shows that the change has finished. If it does not finish, run "
		                 "'raftctl doctor'",
		                 ull(m->id));
	if (m->learner)
		status = begin_switchover(ctl, s, m->id, &ask);
	else
		ctl_warn(ctl, "node %llu is already a voter", ull(m->id));
	if (status != CTL_DONE)
		return status;
	return finish_switchover(ctl, &ask);
}

static const struct ctl_option options[] = {
        OPTION_OF(OPERAND_NODE, OPT_WITHOUT, "NODE", "keep NODE as a standby; may be repeated"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl switchover delta                  to the site of the standby delta\n"
        "  raftctl switchover alpha                  and back\n"
        "  raftctl switchover delta --without zeta\n"
        "\n"
        "Turns the standbys into voters, and the voters into standbys. NODE is one of the\n"
        "standbys: an id, a host name or an address. Run this on any host with a node.\n"
        "\n"
        "No write is lost, and sessions, locks and mounts continue. Both sites must be up. The\n"
        "command refuses if a new voter does not respond, is more than 5 seconds behind, or\n"
        "cannot reach another new voter. A witness votes afterwards only if the number of other\n"
        "voters is even.\n"
        "\n"
        "Repeating the command is safe: if NODE is already a voter, it only waits for the change\n"
        "to finish.\n"
        "\n"
        "Exit codes: 0 NODE is a voter; 1 refused; 2 wrong usage or configuration; 3 no response\n"
        "from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_switchover = {
        .name = "switchover",
        .operands = "NODE",
        .summary = "swap the standbys and the voters, without data loss",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .run = switchover_run,
        .kinds = {OPERAND_NODE},
        .has_no_dash_operands = true,
};
