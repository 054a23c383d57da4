/* restore BACKUP: create a data directory from a backup. */
#include "../core/command.h"
#include "../core/backup_options.h"

static const struct ctl_option options[] = {
        OPTION_PATH(OPT_DATA_DIR, "DIR", "the directory to create (default: data_directory/N)"),
        OPTION_TEXT(OPT_ID, "N", "the id of the node to create, as in the cluster file"),
        BACKUP_INPUT_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl restore backup --cluster cluster.toml --id 1\n"
        "  raftd --cluster cluster.toml --id 1              (host 1)\n"
        "  raftd --cluster cluster.toml --id 2 --rebuild    (host 2, then 3)\n"
        "\n"
        "Creates the data directory of a new cluster from a file that 'raftctl backup' wrote.\n"
        "The new cluster has the files of the backup and the leases of etcd's API, but not the\n"
        "members and the other sessions. It starts with one node. The other nodes join it when\n"
        "they are started with --rebuild.\n"
        "Versions and inode numbers jump to a number that grows with the system time, so that\n"
        "none is used twice.\n"
        "\n" BACKUP_INPUT_HELP "\n"
        "If the old cluster still runs, give the new one a different name in the cluster file.\n"
        "\n"
        "The data directory must be empty or not exist. If anything fails, nothing is\n"
        "created. If root runs this command, the files belong to the owner of the parent\n"
        "directory, who must be the user that runs raftd.\n"
        "\n"
        "Exit codes: 0 restored; 1 not restored (the backup is damaged, the directory is in\n"
        "use, no space); 2 wrong usage or configuration; 4 the wrong key or passphrase.\n";

const struct ctl_command cmd_restore = {
        .name = "restore",
        .operands = "BACKUP",
        .summary = "create a new cluster from a backup",
        .details = details,
        .ignores = CTL_OPTIONS_CONNECTION,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .offline = true,
        .kinds = {OPERAND_FILE},
};
