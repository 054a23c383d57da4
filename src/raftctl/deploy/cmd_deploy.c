/* The options and the help text of 'raftctl deploy'. The code that runs it is in delegated/run_deploy.c. */
#include "../core/confirm.h"
#include "../sync/rollout.h"

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_ALLOW_EMPTY, "accept a source without files, and so empty KEY"),
        OPTION_FLAG(OPT_DRY_RUN, "only show the differences, as 'raftctl diff' does"),
        OPTION_TEXT(OPT_EXCLUDE, "PATTERN", "neither copy nor remove these names; can be repeated"),
        OPTION_PATH(OPT_EXCLUDE_FROM, "FILE",
                    "read exclude patterns from a file, one per line; can be repeated"),
        OPTION_TEXT(OPT_MAX_REMOVE, "N|N%", "fail if more than this many files would be removed"),
        OPTION_FLAG(OPT_NAMES_ONLY, "with --dry-run: do not show contents, which may be secret"),
        OPTION_TEXT(OPT_OWNER, "USER[:GROUP]", "give all files this user and group"),
        OPTION_FLAG(OPT_WAIT, "wait for the hosts that sync KEY, and undo a rejected version"),
        OPTION_FLAG(OPT_URGENT, "like --wait, but skip the rolling update: all hosts at once"),
        ROLLOUT_OPTION_TIMEOUT,
        CTL_OPTION_YES,
        CTL_OPTION_FORCE,
        {0},
};

static const char details[] =
        "  raftctl deploy ./conf app --dry-run --names-only\n"
        "  raftctl deploy ./conf app --exclude '*.pid' --exclude /cache\n"
        "  tar -cf conf.tar -C conf . && raftctl deploy conf.tar app --max-remove 20%\n"
        "\n"
        "Makes the directory KEY identical to a local directory or a tar file (may be compressed;\n"
        "- is standard input), atomically on all hosts. Names, contents, permissions and symbolic\n"
        "links are compared. Identical files are untouched, and files not in the source are\n"
        "removed. New and replaced files belong to you. If another client changes the directory\n"
        "meanwhile, the command fails and changes nothing.\n"
        "\n"
        "A PATTERN matches the last components of a path, and may use *, ? and [a-z]. A leading\n"
        "slash anchors it at the deployed directory; a trailing slash matches only directories. A\n"
        "PATTERN that matches nothing, but is a file's local path or key, excludes that file. The\n"
        "name .git and files with an owning session or a time to live are always excluded.\n"
        "deploy needs confirmation if it warns of a risk, for example before it removes most of\n"
        "the files, a locked file, or contents that the history will not keep. A source without\n"
        "files needs --allow-empty, and the KEY / needs --force.\n"
        "\n"
        "The file of --exclude-from has one pattern per line, in UTF-8. Empty lines, and lines\n"
        "that begin with # or ;, are ignored. The ! and ** of .gitignore cause an error.\n"
        "\n"
        "--wait prints the results of the hosts that run 'raftctl sync', and needs read access to\n"
        ".raftfs-sync/KEY. If no such host is running, nothing is deployed. Hosts that are down\n"
        "are ignored, but not those whose node or mount still runs. After Ctrl-C, SIGTERM, SIGHUP\n"
        "or --wait-timeout, the rollout continues, and nothing is undone.\n"
        "\n"
        "A deployment is limited to 25,000 changes and 512 MiB. With --json: an object with\n"
        "differs, done, changed, created, removed, index, and the lists changes, lost, locked,\n"
        "warnings and unmatched. --wait adds rollout, with state, undone and directories.\n"
        "\n"
        "Each of the changes has key, type, and the action created, changed, removed or\n"
        "attributes. A dry run without --names-only adds diff. The list lost has the key and\n"
        "reason of contents that the history cannot keep, locked has the key of each locked\n"
        "file, and warnings has the text of each other risk. The list directories has the\n"
        "results from before an undo. After a signal, state is running, and directories is\n"
        "empty only if the cluster does not respond.\n"
        "\n"
        "Exit codes: 0 done, or no differences; 1 error, and nothing was changed; 2 wrong usage;\n"
        "3 no response from a majority in time; 4 permission denied; 5 --dry-run found "
        "differences.\n"
        "With --wait: 0 all running hosts have the files; 1 also if they were rejected and the\n"
        "directory is as before; 6 deployed, but not on all running hosts.\n";

const struct ctl_command cmd_deploy = {
        .name = "deploy",
        .operands = "DIR|TAR KEY",
        .summary = "make KEY equal to a local DIR or TAR, in one step",
        .details = details,
        .options = options,
        .operands_min = 2,
        .operands_max = 2,
        .leaves_session_empty = true,
        .kinds = {OPERAND_FILE, OPERAND_KEY},
};
