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
        "Apply the changes that BACKUP has after the log entry INDEX to the cluster. After a\n"
        "takeover or recovery, 'raftctl doctor' prints this command.\n"
        "\n"
        "If both sides changed, renamed or removed a file, it is listed as a conflict, and stays\n"
        "as it is in the cluster. A database, a git repository and a deployed directory each\n"
        "come from one side. 'raftctl extract BACKUP KEY --to DIR' gets the backup's version.\n"
        "A file above 1 MiB is replaced, so restart the programs that have it open.\n"
        "\n"
        "BACKUP's revoked certificates and stricter access rules are applied first. Wider access\n"
        "is only listed. Quotas, the history, and files with a time to live or an owning session\n"
        "are not merged.\n"
        "\n"
        "The merge lists the changes, and needs confirmation. If it stops at a locked or changed\n"
        "file, run it again. 'raftctl undo' restores the previous files.\n"
        "\n"
        "The list has these lines:\n"
        "\n"
        "  copy, remove   the file is created, updated or removed; a rename has both lines\n"
        "  conflict       BACKUP's change is not merged\n"
        "  keep           the conflict is a file that BACKUP's side removed\n"
        "  restrict       a stricter rule, a missing group member or certificate, or a directory\n"
        "                 with less history is carried over\n"
        "  skip           a difference in access is left for you to resolve\n"
        "\n"
        "A missing certificate is revoked only if it is provably older than the split, and\n"
        "never if it is a node's. Otherwise the merge prints the command. Rules and groups have\n"
        "no versions. So the stricter side wins if BACKUP's side has changed any, or if the\n"
        "cluster was set up by hand. --keep-access also applies to later merges of that backup.\n"
        "\n"
        "A second merge of the same backup changes nothing. A newer backup of the same side\n"
        "adds only its newer changes.\n"
        "\n"
        "--force is needed if BACKUP shares no file, certificate or history with the cluster,\n"
        "or if the sides already differ at INDEX. The merge then compares files by path, and\n"
        "removes each file from before INDEX that is not in BACKUP. An INDEX that is too low\n"
        "loses no contents, but causes more conflicts, and can keep or restore removed files.\n"
        "After a rollback, one inode number can mean different files. With --after 0, files are\n"
        "then matched only by path.\n"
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
