/* The command 'raftctl move': gives this host's node a new address, and records those of other nodes. */
#include "../../host/programs/host_command.h"
#include "../../host/setup/host_changes.h"
#include "on_host.h"

static int move_host(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	if (host_open(h, err) != 0 || host_check_ready(h, err) != 0)
		return err->code;
	return host_move(h, ctl->args.operands, ctl->args.n_operands, err);
}

static int move_run(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, move_host);
}

static const struct ctl_option options[] = {
        OPTION_TEXT(OPT_LISTEN, "ADDRESS",
                    "the new address of this host's node, as HOST or HOST:PORT"),
        OPTION_TEXT(OPT_ADVERTISE, "ADDRESS",
                    "the node's public address if it is behind NAT, or off"),
        {0},
};

static const char details[] =
        "  raftctl move                           this host has a new address\n"
        "  raftctl move 10.1.0.1                  all hosts moved; one of them is now 10.1.0.1\n"
        "  raftctl move --listen 10.0.0.2:7100    choose the address or the port\n"
        "  raftctl move --advertise 192.0.2.7     this host is behind NAT, at this address\n"
        "\n"
        "Writes the new address to the cluster file, and restarts the node. The node keeps its\n"
        "data, and the directory stays mounted. The other hosts and the node's certificate are\n"
        "updated automatically. The command needs no majority, and is safe to repeat. It fails\n"
        "on a clone while another machine responds as this host's node.\n"
        "\n"
        "If all hosts have new addresses, run the command on each of them, in any order, with\n"
        "the new ADDRESS of one node (default port: 7001). The same ADDRESS works on all hosts,\n"
        "including that node's own host and mount-only hosts.\n"
        "\n"
        "Without --listen, the node uses the address from which this host reaches the other\n"
        "nodes, or else the one that 'raftctl init' would choose. A host name is kept if it\n"
        "still resolves to this host. The port is kept unless you specify one.\n"
        "\n"
        "An address set with --advertise is kept until you pass another one, or off. Until then,\n"
        "--listen only changes where the node listens.\n"
        "\n"
        "If the node at ADDRESS might be down, pass the new addresses of several nodes. A host\n"
        "may get another host's old address. etcd's API and the status page move too, if they\n"
        "listened on the old address.\n"
        "\n"
        "init, join and move prefer IPv4 to IPv6, and choose bridges such as docker0 last. They\n"
        "avoid temporary and deprecated IPv6 addresses. With ip_nonlocal_bind, --listen accepts\n"
        "a floating address with a warning; the node works whenever its host has that address.\n"
        "move, join and reconfigure refuse an address at which another node responds.\n"
        "\n"
        "The node's certificate, the printed join commands and 'etcdctl member list' show the\n"
        "address from --advertise.\n"
        "\n"
        "Exit codes: 0 done on this host, even if the cluster has no majority yet; 1 failed;\n"
        "2 wrong usage, or the host is not set up; 3 the node did not start in time;\n"
        "4 permission denied.\n";

const struct ctl_command cmd_move = {
        .name = "move",
        .operands = "[ADDRESS]...",
        .summary = "update the cluster after this host, or all hosts, changed address",
        .details = details,
        .operands_max = CONFIG_NODES_MAX,
        .options = options,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .offline = true,
        .run = move_run,
};
