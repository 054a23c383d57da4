/* The command 'raftctl extract': lists a backup, or copies files out of it, without a cluster. */
#include "../core/command.h"
#include "../core/backup_options.h"

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_LIST, "list everything below KEY, as 'raftctl ls -l' does"),
        OPTION_PATH(OPT_TO, "DIR|TAR", "copy KEY to a directory or a tar file"),
        BACKUP_INPUT_OPTIONS,
        OPTION_FLAG(OPT_PRIVILEGES,
                    "also copy set-user-ID/set-group-ID bits, capabilities and devices"),
        OPTION_FLAG(OPT_NO_PRIVILEGES, "leave these out, and do not fail because of them"),
        {0},
};

static const char details[] =
        "  raftctl extract latest app/db.conf --identity key.txt\n"
        "  raftctl extract latest --list\n"
        "  raftctl extract /var/backups/raftfs app --to /srv/old-app\n"
        "\n"
        "Prints the file KEY from a backup. No cluster is needed or changed.\n"
        "\n" BACKUP_INPUT_HELP "\n"
        "--to copies the contents of the directory KEY, or the whole backup, like\n"
        "'raftctl export': with modes, owners, timestamps, links and extended attributes. DIR\n"
        "must be empty or not exist, unless KEY is a single file. No file is ever replaced.\n"
        "\n"
        "The command first verifies the whole backup, and copies it to a private directory in\n"
        "$TMPDIR (default: /tmp, or /dev/shm for an encrypted backup). The copy is removed at\n"
        "the end, even if the command is killed.\n"
        "\n"
        "Exit codes: 0 done; 1 no such KEY or backup, damaged backup, or write error; 2 wrong\n"
        "usage; 4 permission denied, or wrong key or passphrase.\n";

const struct ctl_command cmd_extract = {
        .name = "extract",
        .operands = "BACKUP [KEY]",
        .summary = "list or extract the files in a backup",
        .details = details,
        .ignores = CTL_OPTIONS_CONNECTION,
        .operands_min = 1,
        .operands_max = 2,
        .options = options,
        .offline = true,
        .kinds = {OPERAND_FILE, OPERAND_KEY},
};
