/* The command 'raftctl transfer': makes another node the leader of the cluster. */
#include "../core/survey.h"
#include "admin.h"

static int transfer_run(struct ctl *ctl)
{
	struct wire_admin what = {.kind = WIRE_ADMIN_TRANSFER};
	int status = ctl->args.n_operands == 1
	                     ? ctl_parse_node(ctl, ctl->args.operands[0], &what.member)
	                     : CTL_DONE;

	return status == CTL_DONE ? ctl_admin(ctl, NULL, &what) : status;
}

static const char details[] =
        "  raftctl transfer 2\n"
        "\n"
        "Makes NODE the leader. NODE is an id, a host name or an address. Without NODE, the\n"
        "leader chooses the voter with the most up-to-date log. Changes wait for about one\n"
        "round trip. If the new leader does not take over in time, the old one continues, and\n"
        "the exit code is 1.\n"
        "\n"
        "Exit codes: 0 done; 1 no such voter, or it did not take over in time; 2 wrong usage\n"
        "or configuration; 3 no response from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_transfer = {
        .name = "transfer",
        .operands = "[NODE]",
        .summary = "make another node the leader",
        .details = details,
        .operands_max = 1,
        .run = transfer_run,
        .kinds = {OPERAND_NODE},
};
