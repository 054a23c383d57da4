/* The command 'raftctl backup': writes all files of the cluster to a backup file. */
#include "../core/command.h"
#include "../core/backup_options.h"

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_WITH_HISTORY, "also write the history, with old and removed values"),
        AGE_OPTION_ENCRYPT_TO,
        OPTION_FLAG(OPT_WITHOUT_MAJORITY, "back up the running node that has the most changes"),
        OPTION_PATH(OPT_FROM_DATA, "DIR", "back up the data directory of a stopped node"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl backup /var/backups/raftfs-$(date +%F)\n"
        "  raftctl backup - | zstd > backup.zst\n"
        "  raftctl backup today.age --encrypt-to age1...\n"
        "  raftctl backup rescued --from-data /var/lib/raftfs/nodes/1\n"
        "\n"
        "Writes the whole state, as of one log index, to FILE, or to standard output (-).\n"
        "Clients are not interrupted. The backup contains every change that was acknowledged\n"
        "before the command started. 'raftctl check FILE' verifies it, and 'raftctl restore\n"
        "FILE' creates a new cluster from it.\n"
        "\n"
        "The history and its snapshots are left out, unless you give --with-history. The\n"
        "restored cluster then keeps the history settings, but starts with an empty history.\n"
        "\n"
        "FILE appears only when it is complete and checked. If a node fails during the backup,\n"
        "the command starts again with another node. It cannot do that with standard output.\n"
        "An earlier backup in FILE is replaced. Replacing any other contents needs confirmation.\n"
        "If the cluster runs a newer release, the command may be able to check only the\n"
        "checksums. It then keeps FILE, prints a warning, and exits with 0.\n"
        "\n"
        "--encrypt-to may be repeated. It needs the program age; 'age -d' decrypts the file.\n"
        "\n"
        "With --without-majority or --from-data, acknowledged changes may be missing from the\n"
        "backup. --from-data includes the node's whole log, and thus perhaps changes that were\n"
        "never acknowledged. It does not change the directory. A diverged node can be backed up\n"
        "only with --from-data.\n"
        "\n"
        "Hosts set up with 'init' or 'join' also make daily backups: see 'raftctl backups'.\n"
        "\n"
        "Exit codes: 0 done; 1 cannot write, or the connection was lost; 2 wrong usage; 3 no\n"
        "response from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_backup = {
        .name = "backup",
        .operands = "FILE|-",
        .summary = "write all files of the cluster to a backup file",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .offline = true, /* --from-data needs no cluster */
        .kinds = {OPERAND_FILE},
};
