/* The command 'raftctl merge': carries the changes of one side of a split cluster over to the other side. */
#include "../core/command.h"
#include "backups/backup_input.h"

static const struct ctl_option options[] = {
        {"after", "INDEX", "the last log entry that both sides have"},
        {"dry-run", NULL, "only show what would change"},
        CTL_OPTION_YES,
        BACKUP_INPUT_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl merge left-out.backup --after 4711 --dry-run\n"
        "  raftctl merge left-out.backup --after 4711\n"
        "\n"
        "After 'raftctl recover', the nodes that were left out may have changes that the cluster\n"
        "lacks. Copy this command from 'raftctl doctor' on such a host. With a wrong INDEX, or\n"
        "the backup of another cluster, it removes or replaces the wrong files.\n"
        "\n"
        "Files that the backup's side has created, changed or renamed after INDEX are copied with\n"
        "all attributes. Files that it has removed are removed, unless the cluster has changed\n"
        "them. If both sides have changed a file, the cluster's file stays, and the command names\n"
        "the conflict. Files with a time to live or an owning session, rights, quotas and the\n"
        "history are not copied.\n"
        "\n"
        "The command lists the changes first, and asks on a terminal. No program should change\n"
        "the listed files meanwhile. After an interruption, run the command again.\n"
        "\n"
        "Exit codes: 0 done; 1 failed, or all but the conflicts is done; 2 wrong usage; 3 no\n"
        "answer from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_merge = {
        .name = "merge",
        .operands = "BACKUP",
        .summary = "carry over the changes that a recovery has left out",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
};
