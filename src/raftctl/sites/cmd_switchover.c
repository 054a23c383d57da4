/* The command 'raftctl switchover': swaps the roles of the standbys and the voters. */
#include "../../base/log.h"
#include "../../sites/sites.h"
#include "../core/confirm.h"
#include "voters.h"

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

static int confirm_switchover(struct ctl *ctl, const struct survey *s, raft_id target,
                              struct wire_admin *ask)
{
	raft_id without[WIRE_MEMBERS_MAX];
	SCOPED(buf_free) struct buf names = {0};
	size_t n;
	int status = find_left_out(ctl, s, target, without, &n);

	if (status != CTL_DONE)
		return status;
	standbys_plan_switchover(s, without, n, ask);
	survey_put_nodes(&names, s, ask->members, ask->n_members);
	return ctl_confirm(ctl,
	                   "the current voters (except a witness) will become standbys, and %s "
	                   "will vote instead",
	                   (const char *)names.data);
}

static int switchover_run(struct ctl *ctl)
{
	const struct survey *s =
	        cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, SITES_GRACE_MS);
	struct wire_admin ask;
	struct rfs_err err = {0};
	struct failure f = {0};
	raft_id id;
	int status;

	if (survey_find_node(s, ctl->args.operands[0], &id, &err) != 0)
		return ctl_print_failure(ctl, &err);
	if (switchover_check(s, id, &f) != 0)
		return ctl_report(ctl, &f);
	if (!survey_member_of(view_members(s), id)->learner) {
		ctl_warn(ctl, "node %llu is already a voter", ull(id));
		ask = (struct wire_admin){.members = {id}, .n_members = 1};
	} else if ((status = confirm_switchover(ctl, s, id, &ask)) != CTL_DONE) {
		return status;
	} else if (switchover_start(ctl->cluster, &ask, &f) != 0) {
		return ctl_report(ctl, &f);
	}
	if ((s = switchover_finish(ctl->cluster, &ask, &f)) != NULL)
		voters_print(ctl, s, json_object());
	return ctl_report(ctl, &f);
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
        "standbys: an id, a host name or an address. Run this on any host with a node. It needs\n"
        "confirmation.\n"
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
};
