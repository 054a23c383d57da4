/* The command 'raftctl merge'. A takeover or recovery can leave out nodes that have changes which the cluster lacks.
 * This command reads those changes from a backup of such a node, and applies them to the cluster. */
#include "../core/command.h"
#include "../core/backup_options.h"

static const struct ctl_option options[] = {
        OPTION_NUMBER(OPT_AFTER, "INDEX", 0, UINT64_MAX,
                      "the last log entry that BACKUP and the cluster share"),
        OPTION_FLAG(OPT_DRY_RUN, "only show what would change"),
        OPTION_FLAG(OPT_FORCE, "merge even if BACKUP seems unrelated or INDEX is too high"),
        OPTION_FLAG(OPT_KEEP_ACCESS, "do not change certificates, groups and access rules"),
        CTL_OPTION_YES,
        BACKUP_INPUT_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl merge left-out.backup --after 4711 --dry-run\n"
        "  raftctl merge left-out.backup --after 4711\n"
        "\n"
        "After a takeover or recovery, the nodes that were left out may have changes that are\n"
        "missing from the cluster. On the host of such a node, 'raftctl doctor' prints the merge\n"
        "command.\n"
        "\n"
        "The merge applies the file changes that BACKUP has after the log entry INDEX to the\n"
        "cluster. If both sides changed a file, the cluster's file is kept and listed as a\n"
        "conflict. Quotas, the history, and files with a time to live or an owning session are\n"
        "not copied.\n"
        "\n"
        "Before the files, the merge applies BACKUP's certificate revocations, and its stricter\n"
        "access rules and groups. If BACKUP grants more access than the cluster, the merge lists\n"
        "the difference but does not apply it. If 'raftctl destroy' ran on the nodes that were\n"
        "left out, the merge prints that command, so that you can repeat it on the cluster.\n"
        "\n"
        "The merge lists the changes first, and asks for confirmation on a terminal. It stops\n"
        "if a listed file is locked or was changed in the meantime. To continue, run it again.\n"
        "'raftctl undo' restores the previous files.\n"
        "\n"
        "Exit codes: 0 done; 1 failed, or done except for conflicts; 2 wrong usage; 3 no\n"
        "response from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_merge = {
        .name = "merge",
        .operands = "BACKUP",
        .summary = "merge the changes that a takeover or recovery left out",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .kinds = {OPERAND_FILE},
};
