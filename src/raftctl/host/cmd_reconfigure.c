/* The command 'raftctl reconfigure': recreates the settings of a host that has lost them. */
#include "../../host/setup/host_changes.h"
#include "on_host.h"

static int reconfigure_host(struct ctl *, struct host *h, struct rfs_err *err)
{
	return host_reconfigure(h, err);
}

static int reconfigure_run(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, reconfigure_host);
}

static const struct ctl_option options[] = {
        OPTION_PATH(OPT_MOUNT, "DIR", "if no copy exists: where the directory was mounted"),
        OPTION_TEXT(OPT_LISTEN, "ADDRESS",
                    "if no copy exists: the listen address, if behind NAT or moved"),
        OPTION_TEXT(OPT_ADVERTISE, "ADDRESS",
                    "if no copy exists: the node's public address behind NAT"),
        OPTION_NUMBER(OPT_API_PORT, "PORT", 0, UINT16_MAX,
                      "if no copy exists: the port for etcd's API, or 0 for none"),
        OPTION_TEXT(OPT_METRICS, "ADDRESS",
                    "if no copy exists: the address of the status page, or off"),
        {0},
};

static const char details[] =
        "  raftctl reconfigure\n"
        "\n"
        "Use this if " HOST_ETC_DIR
        " is lost (with --foreground: cluster.toml or host.json), but the\n"
        "data directory is intact. The host keeps its data, its node and its key. The command\n"
        "needs no other host, never replaces a file, and starts the services.\n"
        "\n"
        "The settings come from copies in the data directory, which commands such as\n"
        "'raftctl upgrade' and the daily backup update. If no copy exists, the defaults of\n"
        "'raftctl init' apply, and daily backups are off.\n"
        "\n"
        "Exit codes: 0 the host has its settings; 1 failed; 2 wrong usage, or no host is set up\n"
        "in the directory; 4 permission denied.\n";

const struct ctl_command cmd_reconfigure = {
        .name = "reconfigure",
        .operands = "",
        .summary = "restore this host's settings after /etc/raftfs was lost",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .offline = true,
        .run = reconfigure_run,
};
