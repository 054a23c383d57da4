/* The command 'raftctl leave': undoes init or join. */
#include "../../host/procedures/leave.h"
#include "../../host/programs/host_command.h"
#include "../../host/setup/host_setup.h"
#include "on_host.h"

static int leave_host(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	struct leave_request r = {.is_forced = ctl_has_option(ctl, OPT_FORCE),
	                          .is_clone = ctl_has_option(ctl, OPT_CLONE),
	                          .is_dry_run = ctl_has_option(ctl, OPT_DRY_RUN)};

	r.show_effects = r.is_clone ? leave_print_local_effects : leave_print_effects;
	if (host_open(h, err) != 0 || leave_cluster(h, &r, err) != 0)
		return err->code;
	if (!r.is_dry_run)
		return host_take_down(h, r.is_clone, err);
	(void)puts("nothing was changed, because of --dry-run");
	return 0;
}

static int leave_run(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, leave_host);
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_FORCE, "leave even if the cluster cannot remove this host"),
        OPTION_FLAG(OPT_CLONE, "reset this cloned machine, without changing the cluster"),
        OPTION_FLAG(OPT_DRY_RUN, "only show what would break"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl leave --dry-run\n"
        "  raftctl leave\n"
        "\n"
        "Undoes 'raftctl init' or 'raftctl join': the cluster removes this host, the mounts and\n"
        "the node stop, and this host's data and keys are deleted.\n"
        "\n"
        "First it says what will break: how many failures the cluster then survives, which\n"
        "programs use the mounts, their locks and owned files, clients of etcd's API, and\n"
        "backups. It needs confirmation if programs use this host, or if its node is a voter or\n"
        "a standby.\n"
        "\n"
        "--force is needed on the last node, if the cluster does not respond, and if the other\n"
        "nodes would have no majority. The data and the keys are then renamed to *.left-TIME\n"
        "instead of deleted. They are also kept if the cluster removed this host earlier, or if\n"
        "the host has data from a time when the nodes differed.\n"
        "\n"
        "On a clone of a running host, the command refuses, even with --force. --clone stops\n"
        "the mounts and the node, and renames the data and the keys. The original stays a member,\n"
        "and this machine can then join as a new host. If the cluster uses the node of this\n"
        "machine, --clone needs --force.\n"
        "\n"
        "Exit codes: 0 done; 1 failed, or this is the last node or a clone; 2 wrong usage, or the\n"
        "host is not set up; 3 too few nodes respond; 4 permission denied.\n";

const struct ctl_command cmd_leave = {
        .name = "leave",
        .operands = "",
        .summary = "remove this host from its cluster",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .offline = true,
        .run = leave_run,
};
