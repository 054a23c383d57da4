/* The command 'raftctl leader': finds the node that leads the cluster, and prints its address. */
#include <inttypes.h>
#include "../../base/clock.h"
#include "../../client/health/tolerance.h"
#include "../core/output.h"
#include "../core/survey.h"

#define ROUND_MS 500u /* how long to wait for the answers of all nodes before asking them again */
#define PAUSE_MS 20u
#define SOLE_MS  1000u

static void print_leader(const struct ctl *ctl, const struct survey_leader *leader)
{
	if (ctl->args.json)
		ctl_json_print(json_pack("{s:I, s:s, s:I}", "id", (json_int_t)leader->id, "address",
		                         leader->address, "term", (json_int_t)leader->term));
	else
		text_print(stdout, "%" PRIu64 " %s\n", leader->id, leader->address);
}

struct search {
	struct ctl *ctl;
	struct survey_leader leader; /* the leader that the latest answers name */
	uint64_t since_ms;           /* when this leader was found first */
	struct rfs_err refusal;
	bool answered;
};

/* Ask all nodes once who leads. Returns whether s->leader is certain: that node and a majority
 * agree, or it stays the same for SOLE_MS. A majority alone may still follow a dead leader. */
static bool ask_all_nodes(struct search *s, uint64_t timeout_ms)
{
	uint64_t now = clock_mono_ms();
	struct survey_leader before = s->leader;
	struct survey *survey = cluster_survey_start(
	        s->ctl->cluster, timeout_ms < ROUND_MS ? timeout_ms : ROUND_MS, ROUND_MS);
	bool certain;

	do {
		cluster_turn(s->ctl->cluster, PAUSE_MS);
		survey_get_leader(survey, &s->leader);
		certain = s->leader.confirmed && s->leader.claims;
	} while (!certain && survey->pending > 0 && !interrupts_pending());
	s->leader.known |= s->leader.id != 0 && tolerance_of_survey(survey).leader == s->leader.id;
	s->answered |= survey->answered;
	(void)survey_refused(survey, &s->refusal);
	/* Perhaps this machine cannot reach a majority of the nodes. Then accept a leader that
	 * stays the same for SOLE_MS: without a majority it would have stepped down, and after its
	 * death the others would have elected another leader. */
	if (!s->leader.known || s->leader.id != before.id || s->leader.term != before.term)
		s->since_ms = now;
	return certain || (s->leader.known && clock_mono_ms() - s->since_ms >= SOLE_MS);
}

static int leader_run(struct ctl *ctl)
{
	uint64_t now = clock_mono_ms(), give_up_ms = now + ctl->cluster->timeout_ms;
	struct search s = {.ctl = ctl};

	for (; now < give_up_ms && !interrupts_pending(); now = clock_mono_ms()) {
		if (ask_all_nodes(&s, give_up_ms - now)) {
			print_leader(ctl, &s.leader);
			return CTL_DONE;
		}
		if (s.refusal.code != 0)
			return ctl_error(ctl, CTL_REFUSED, "%s", s.refusal.msg);
		cluster_turn(ctl->cluster, PAUSE_MS);
	}
	if (interrupts_pending())
		return ctl_error(ctl, CTL_NO_ANSWER, "interrupted before a leader was found");
	return ctl_error(
	        ctl, CTL_NO_ANSWER,
	        "no leader was found within %g s: %s\n'raftctl status' shows which nodes are up.",
	        (double)ctl->cluster->timeout_ms / 1000,
	        s.answered ? "the nodes that respond have no leader. A majority of the nodes must "
	                     "be up to elect one"
	                   : "no node responds");
}

static const char details[] =
        "  raftctl leader                      1 127.0.0.1:7001\n"
        "  raftctl --timeout 15 leader         wait up to 15 seconds for a leader\n"
        "\n"
        "Prints ID HOST:PORT, once the leader and a majority of the nodes agree on it.\n"
        "\n"
        "Exit codes: 0 printed; 2 wrong usage or configuration; 3 no leader was found in\n"
        "time; 4 permission denied.\n";

/* Another name for `raftctl leader`, which users of other systems know. */
const struct ctl_command cmd_getleader = {
        .name = "getleader",
        .operands = "",
        .summary = "the same as leader",
        .details = details,
        .run = leader_run,
};

const struct ctl_command cmd_leader = {
        .name = "leader",
        .operands = "",
        .summary = "print the leader's id and address",
        .details = details,
        .run = leader_run,
};
