/* The command 'raftctl init': makes this host the first one of a new cluster. */
#include "../../host/setup/host_setup.h"
#include "on_host.h"

static int init_empty_host(struct ctl *, struct host *h, struct rfs_err *err)
{
	return host_init(h, err, NULL, NULL);
}

static int init_run(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, init_empty_host);
}

static const struct ctl_option options[] = {
        HOST_SETUP_OPTIONS,
        OPTION_TEXT(OPT_CLUSTER_NAME, "NAME",
                    "the name of the cluster (default: raftfs- and a random number)"),
        OPTION_OF(OPERAND_FILE, OPT_RESTORE, "BACKUP",
                  "restore from a backup: a file, a directory, NAME:PATH, or latest"),
        BACKUP_INPUT_OPTIONS,
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl init\n"
        "  raftctl init --listen 10.0.0.1 --mount /etc/shared\n"
        "\n"
        "Creates the certificates and the cluster file, starts a node and a mount as systemd\n"
        "services, and prints the command for the next host.\n"
        "The data is in " HOST_DEFAULT_DATA_DIR ".\n"
        "\n"
        "The node listens on the address of the interface with the default route or, without\n"
        "such a route, on the only address of the host. If its port is not 7001, the default\n"
        "port of etcd's API is the node's port plus 100. If the default port of the API is in\n"
        "use, the node takes the next free one.\n"
        "\n"
        "With --advertise, the other hosts connect to that address, which NAT or port\n"
        "forwarding maps to this host. The node then listens on all addresses, with the same\n"
        "port, unless --listen names another address or port, such as 0.0.0.0:7001.\n"
        "\n"
        "Metrics and a status page are on the node's port plus 10000, or on the next free port.\n"
        "They are reachable only from this host, unless --metrics names an address such as\n"
        "0.0.0.0. They need no password, and show no keys or values.\n"
        "\n"
        "The host makes a backup every night: see 'raftctl backups --help'.\n"
        "\n"
        "The directory for the mount must be empty or new. Its path and that of the data\n"
        "directory may contain letters, digits and the characters /._-+@=~.\n"
        "\n"
        "With --foreground, the node and the mount run in this process group, and are\n"
        "restarted when they die. All output goes to standard output. Nothing is written\n"
        "outside the data directory and the mount point. This also works without root; the top\n"
        "directory of a new cluster then belongs to the user.\n"
        "\n"
        "If a step fails, the steps before it are undone. Repeating the command is safe: on a\n"
        "host that is set up, it only starts the node and the mount.\n"
        "\n"
        "Exit codes: 0 done; 1 failed; 2 wrong usage; 3 the node or the mount did not respond\n"
        "in time; 4 permission denied.\n";

const struct ctl_command cmd_init = {
        .name = "init",
        .operands = "",
        .summary = "make this host the first one of a new cluster",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .offline = true,
        .run = init_run,
        .delegated_option = OPT_RESTORE,
};
