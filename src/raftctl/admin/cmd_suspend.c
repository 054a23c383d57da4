/* The command 'raftctl suspend': stops a node for some seconds, to practise failures. */
#include <inttypes.h>
#include "../../base/clock.h"
#include "../../model/when.h"
#include "../core/survey.h"
#include "admin.h"

#define SUSPEND_SECONDS_MAX 3600
#define ROUND_MS            300u
#define GRACE_MS            100u
#define ANOTHER_MS          3000u /* how long to wait for the election of a new leader */

/* Print why node `id` cannot be suspended. Returns an exit code. */
static int refuse_silent_node(const struct ctl *ctl, const struct survey *s, raft_id id)
{
	bool known = !s->answered;

	for (size_t i = 0; i < s->n; i++)
		known = known || s->nodes[i].at.id == id;
	if (!known)
		return ctl_error(ctl, CTL_NO, "node %" PRIu64 " is not a member of this cluster",
		                 id);
	return ctl_error(
	        ctl, CTL_NO_ANSWER,
	        "node %" PRIu64 " does not respond\n'raftctl status' shows which nodes are up.",
	        id);
}

/* Wait until the other nodes have elected a new leader, so that the next command finds it. Give
 * up after a while, because the others may be no majority. */
static void wait_for_new_leader(struct ctl *ctl, raft_id id, uint64_t period_ms)
{
	uint64_t most_ms = period_ms < ANOTHER_MS ? period_ms : ANOTHER_MS;
	uint64_t give_up_ms = clock_mono_ms() + most_ms;
	struct survey_leader leader;

	do {
		survey_get_leader(cluster_survey(ctl->cluster, ROUND_MS, GRACE_MS), &leader);
	} while ((!leader.confirmed || leader.id == id) && clock_mono_ms() < give_up_ms &&
	         !interrupts_pending());
}

static int suspend_run(struct ctl *ctl)
{
	struct wire_admin what = {.kind = WIRE_ADMIN_SUSPEND};
	const char *period = ctl->args.operands[ctl->args.n_operands - 1];
	const struct survey_node *node;
	struct survey_leader leader;
	struct survey *s;
	raft_id id = 0;
	int rc;

	if (!when_parse_ms(period, 1, SUSPEND_SECONDS_MAX * 1000ull, &what.period_ms))
		return ctl_error(ctl, CTL_USAGE,
		                 "suspend: SECONDS must be a number above 0, at most %d, or a "
		                 "duration such as 500ms or 5m, not %s",
		                 SUSPEND_SECONDS_MAX, period);
	rc = ctl->args.n_operands == 2 ? ctl_parse_node(ctl, ctl->args.operands[0], &id) : CTL_DONE;
	if (rc != CTL_DONE)
		return rc;
	s = cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, 500);
	survey_get_leader(s, &leader);
	if (id == 0 && ctl->chosen.port != 0)
		id = ctl->chosen.id;
	id = id != 0 ? id : leader.id;
	if (id == 0)
		return ctl_error(
		        ctl, CTL_NO_ANSWER,
		        "suspend: there is no leader to suspend. Name a node: suspend NODE "
		        "SECONDS\n'raftctl status' shows which nodes are up.");
	node = survey_answer_of(s, id);
	if (node == NULL)
		return refuse_silent_node(ctl, s, id);
	rc = ctl_admin(ctl, &node->at, &what);
	if (rc == CTL_DONE && id == leader.id)
		wait_for_new_leader(ctl, id, what.period_ms);
	return rc;
}

static const char details[] =
        "  raftctl suspend 1 2.5\n"
        "  raftctl suspend 1 500ms\n"
        "\n"
        "Pauses NODE for the given time, to simulate a failure of its machine. NODE is an id,\n"
        "the name of a host, or an address. Without NODE, pauses the node chosen with 'connect'\n"
        "in the shell, or else the leader. If the node is the leader, the command waits for a\n"
        "new leader.\n"
        "\n"
        "Works only if the node was started with allow_suspend = true in [debug] of its\n"
        "cluster file.\n"
        "\n"
        "Exit codes: 0 suspended; 2 wrong usage or configuration; 3 the node does not respond;\n"
        "4 permission denied.\n";

const struct ctl_command cmd_suspend = {
        .name = "suspend",
        .operands = "[NODE] SECONDS",
        .summary = "pause a node for a few seconds, to simulate a failure",
        .details = details,
        .operands_min = 1,
        .operands_max = 2,
        .run = suspend_run,
        .kinds = {OPERAND_NODE},
};
