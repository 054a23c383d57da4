/* The command 'raftctl transfer': makes another node the leader of the cluster. */
#include "admin.h"

static int transfer_run(struct ctl *ctl)
{
	struct wire_admin what = {.kind = WIRE_ADMIN_TRANSFER};

	if (ctl->args.n_operands == 1 && !ctl_parse_id(ctl->args.operands[0], &what.member))
		return ctl_error(ctl, CTL_USAGE, "transfer: ID must be a number above 0, not %s",
		                 ctl->args.operands[0]);
	return ctl_admin(ctl, NULL, &what);
}

static const char details[] =
        "  raftctl transfer 2\n"
        "\n"
        "Makes node ID the leader. Without ID, the leader chooses the voter with the newest\n"
        "log. Changes wait for about one round trip. If the new leader does not take over in\n"
        "time, the old one continues, and the exit code is 1.\n"
        "\n"
        "Exit codes: 0 done; 1 no such voter, or it did not take over in time; 2 wrong usage\n"
        "or configuration; 3 no answer from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_transfer = {
        .name = "transfer",
        .operands = "[ID]",
        .summary = "make another node the leader",
        .details = details,
        .operands_max = 1,
        .run = transfer_run,
};
