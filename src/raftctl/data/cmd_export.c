/* The commands 'raftctl export' and 'raftctl import': copy files from the cluster to a local
 * directory or tar file, and back. */
#include "../core/command.h"
#include "../core/confirm.h"
#include "../keys/calls/point.h"

static const char export_details[] =
        "  raftctl export /srv/copy\n"
        "  raftctl export app.tar.gz app\n"
        "\n"
        "Copies everything below KEY to the directory DIR, which must be empty or not exist,\n"
        "or to a tar file (.tar, .tar.gz, .tgz, .tar.xz, .txz, .tar.zst, .tar.bz2 and the like,\n"
        "or - for standard output). Other archives, such as .zip, are refused.\n"
        "\n"
        "Without KEY, copies everything. The copy includes modes, times, links, extended\n"
        "attributes, ACLs and holes. In a directory, only root can set the owners. If the\n"
        "directory refuses an attribute, the command names it, copies the rest, and fails.\n"
        "\n"
        "Keys of etcd's API that are not ordinary files go into the directory .raft-keys of the\n"
        "copy. Extended attributes user.raftfs.* let 'raftctl import' restore every key exactly.\n"
        "\n"
        "Any client of the cluster can create a set-user-ID file that belongs to root. So\n"
        "set-user-ID and set-group-ID bits, file capabilities and devices are copied only with\n"
        "--privileges. If there are any, the command copies the rest and fails, unless you add\n"
        "--no-privileges.\n"
        "\n"
        "The copy shows one moment, although other clients keep writing. If a file changes and\n"
        "the history does not keep its earlier state, the command fails. Then export a snapshot\n"
        "with --at. With --at, the command names the keys that the history has not kept, copies\n"
        "the rest, and fails.\n"
        "\n"
        "If you may read only a part of KEY, the command copies that part, lists the unreadable\n"
        "directories, and exits with 4.\n"
        "\n"
        "Exit codes: 0 done; 1 no such KEY, or cannot write; 2 wrong usage; 3 no response from\n"
        "a majority in time; 4 permission denied.\n";

static const char import_details[] =
        "  raftctl import /srv/copy\n"
        "  raftctl import app.tar.gz app\n"
        "\n"
        "Copies a directory or a tar file (also compressed, or - for standard input) to KEY,\n"
        "which is created. Without KEY, copies to the top directory. The copy includes modes,\n"
        "owners, times, links, devices, extended attributes, ACLs and holes. If the cluster\n"
        "refuses an attribute, the command names it, copies the rest, and fails. A damaged tar\n"
        "file changes nothing, because it is checked first. For that, input from a pipe is\n"
        "copied to /tmp.\n"
        "\n"
        "Existing files are replaced. The command first says how many, and needs confirmation. A\n"
        "directory is never replaced by a file. Each file appears atomically, but the tree as a\n"
        "whole does not. After an interruption, run the command again.\n"
        "\n"
        "Exit codes: 0 done; 1 cannot read, or cannot create a file; 2 wrong usage; 3 no\n"
        "response from a majority in time; 4 permission denied.\n";

static const struct ctl_option export_options[] = {
        OPTION_FLAG(OPT_PRIVILEGES,
                    "also copy set-user-ID/set-group-ID bits, capabilities and devices"),
        OPTION_FLAG(OPT_NO_PRIVILEGES, "leave these out, and do not fail because of them"),
        CTL_OPTION_AT,
        {0},
};

static const struct ctl_option import_options[] = {CTL_OPTION_YES, CTL_OPTION_FORCE, {0}};

const struct ctl_command cmd_export = {
        .name = "export",
        .operands = "DIR|TAR [KEY]",
        .summary = "copy files from the cluster to a local directory or a tar file",
        .details = export_details,
        .options = export_options,
        .operands_min = 1,
        .operands_max = 2,
        .kinds = {OPERAND_FILE, OPERAND_KEY},
};

const struct ctl_command cmd_import = {
        .name = "import",
        .operands = "DIR|TAR [KEY]",
        .summary = "copy files from a local directory or a tar file into the cluster",
        .details = import_details,
        .options = import_options,
        .operands_min = 1,
        .operands_max = 2,
        .leaves_session_empty = true,
        .kinds = {OPERAND_FILE, OPERAND_KEY},
};
