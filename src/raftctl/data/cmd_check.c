/* The command 'raftctl check': checks the data of a stopped node, or a backup, for damage. */
#include "../core/command.h"
#include "../core/backup_options.h"

static const struct ctl_option options[] = {BACKUP_INPUT_OPTIONS, {0}};

static const char details[] =
        "  raftctl check /var/lib/raftfs/nodes/1\n"
        "  raftctl check latest --identity key.txt\n"
        "\n"
        "Verifies every record in the data directory of a stopped node, or in a backup.\n"
        "Changes nothing. Reports the first error with its file and offset.\n"
        "\n" BACKUP_INPUT_HELP "\n"
        "An interrupted snapshot or a new, empty data directory is not an error, because\n"
        "raftd completes it when it starts. To replace the data of a damaged node with a copy\n"
        "from the other nodes, use 'raftctl rebuild', or 'raftd --rebuild' in a cluster that\n"
        "was set up by hand.\n"
        "\n"
        "Exit codes: 0 no damage; 1 damaged; 2 wrong usage, or no such file; 4 the node is\n"
        "running, permission denied, or the wrong key or passphrase.\n";

const struct ctl_command cmd_check = {
        .name = "check",
        .operands = "DATA-DIR|BACKUP",
        .summary = "check a node's data or a backup for damage",
        .details = details,
        .ignores = CTL_OPTIONS_CONNECTION,
        .options = options,
        .operands_min = 1,
        .operands_max = 1,
        .offline = true,
        .kinds = {OPERAND_FILE},
};
