/* The command 'raftctl rebuild': replaces the data of this host's node with a copy from the others. */
#include "../../host/procedures/rebuild.h"
#include "../../host/programs/host_command.h"
#include "on_host.h"

static int rebuild_node(struct ctl *, struct host *h, struct rfs_err *err)
{
	return host_open_ready(h, err) != 0 ? err->code : host_rebuild(h, err);
}

static int rebuild_run(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, rebuild_node);
}

static const char details[] =
        "  raftctl rebuild\n"
        "\n"
        "Use this if the data of this host's node is damaged or lost, or if it has diverged and\n"
        "you prefer the data of the majority. The node keeps its id and its certificate, and\n"
        "receives all data from the other nodes. Those must form a majority without this node.\n"
        "The old data is kept as nodes/ID.damaged-TIME. The directory stays mounted. Repeating\n"
        "the command is safe.\n"
        "\n"
        "Exit codes: 0 the node is a voter again; 1 failed; 2 wrong usage, or the host is not\n"
        "set up; 3 too few nodes respond; 4 permission denied.\n";

const struct ctl_command cmd_rebuild = {
        .name = "rebuild",
        .operands = "",
        .summary = "replace this node's data with a copy from the other nodes",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .offline = true,
        .run = rebuild_run,
};
