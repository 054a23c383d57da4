/* recover DATA-DIR: begin a new epoch with fewer members in the data directory of a stopped node,
 * after a majority was lost (docs/guide/recovery.md). */
#include "../../sites/sites.h"
#include "../core/command.h"

static const struct ctl_option options[] = {
        OPTION_TEXT(OPT_KEEP, "ID,...", "other surviving nodes that stay voters or standbys"),
        OPTION_FLAG(OPT_YES_I_MAY_LOSE_DATA,
                    "make the change; otherwise only show what would change"),
        OPTION_FLAG(OPT_EVEN_IF_A_MAJORITY_RUNS,
                    "lock out the other nodes and their mounts, even if they still work"),
        OPTION_FLAG(OPT_IGNORE_NEWER_BACKUP,
                    "recover although a backup on this host is newer; merge it afterwards"),
        {0},
};

static const char details[] =
        "  raftctl recover /var/lib/raftfs/nodes/1\n"
        "  raftctl recover /var/lib/raftfs/nodes/1 --" RECOVER_YES "\n"
        "  raftctl recover /var/lib/raftfs/nodes/1 --keep 4 --" RECOVER_YES "\n"
        "\n"
        "Use this only if a majority of the nodes is permanently lost, or to continue with the\n"
        "data of a diverged node. First run 'raftctl doctor'. To make a test copy of a cluster,\n"
        "use 'raftctl init --restore' on a new host instead.\n"
        "\n"
        "It makes this node, and those named with --keep, the only voters. The node must be\n"
        "stopped. All sessions and locks end. Versions and inode numbers jump to a number\n"
        "that grows with the system time, so that none is used twice.\n"
        "\n"
        "The command first contacts the other nodes, and reports the state of each. It refuses\n"
        "if any of them, even a witness, is in contact with a leader, or if a majority of the\n"
        "voters is running. A node that accepts the connection and then does not respond is\n"
        "treated as running, and as part of a majority unless too many others refuse the\n"
        "connection.\n"
        "\n"
        "With --json, the field \"seen\" in the list \"others\" has the state of each node:\n"
        "\n"
        "  answers, rejects   the node is running\n"
        "  stalls             it accepts the connection, and does not respond; the link probably\n"
        "                     has an MTU black hole, or the process is frozen\n"
        "  hangs up           a program, such as a proxy, accepts the connection and closes it\n"
        "  port closed        the host refuses the connection, so the node is probably stopped\n"
        "  nothing            the host is off, or this host is cut off from it\n"
        "\n"
        "You may lose data: changes that only the lost nodes have are gone. Therefore:\n"
        "\n"
        "  1. Run the first command above on every surviving node. It changes nothing, and\n"
        "     prints the last log entry.\n"
        "  2. Make sure that the lost nodes never start again with their old data.\n"
        "  3. Choose the node with the highest term, then the highest entry. Run the second\n"
        "     command above on that node only.\n"
        "\n"
        "docs/guide/recovery.md explains each step. If the members never changed, the command also\n"
        "needs the cluster file (--cluster FILE).\n"
        "\n"
        "Exit codes: 0 done; 1 not done (not confirmed, a majority is running, a newer backup,\n"
        "damaged, no space); 2 wrong usage; 4 a node runs on this directory, or it belongs to\n"
        "another cluster.\n";

const struct ctl_command cmd_recover = {
        .name = "recover",
        .operands = "DATA-DIR",
        .summary = "recover a cluster after a majority is permanently lost",
        .details = details,
        .ignores = CTL_OPTIONS_CONNECTION,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .offline = true,
        .kinds = {OPERAND_FILE},
};
