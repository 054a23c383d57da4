/* The command 'raftctl drill': rehearses a takeover on a private copy of a standby's data. This file only declares the
 * command; the implementation is in delegated/run_drill.c. */
#include <stddef.h>
#include "../core/command.h"

static const char details[] =
        "  raftctl drill                          checks whether a takeover would work\n"
        "  raftctl drill /mnt/drill               keeps a private copy mounted until Ctrl-C\n"
        "  raftctl drill /mnt/drill -- ./check.sh\n"
        "\n"
        "Run this on the host of a standby. The drill copies the standby's files and history\n"
        "into a private one-node cluster, mounts this copy, and writes to it. The drill then\n"
        "reports whether a real takeover would work, and lists any problems. The standby keeps\n"
        "following the main site.\n"
        "\n"
        "The copy has its own name and certificate authority, listens only on 127.0.0.1, and\n"
        "makes no backups, so it cannot talk to the real cluster or its hosts. It is created in\n"
        "$TMPDIR or /tmp, and removed at the end. That directory needs space for about three\n"
        "times the standby's data, plus the free space that a node keeps in reserve.\n"
        "\n"
        "DIR must be empty or new. COMMAND runs with RAFTFS_CLUSTER set, so that raftctl uses\n"
        "the copy unless --cluster or --data-dir is given.\n"
        "\n"
        "Exit codes: 0 a takeover would work, also with warnings; 1 it would not, or the copy or\n"
        "COMMAND failed; 2 wrong usage or configuration; 3 no standby responds;\n"
        "4 permission denied.\n";

const struct ctl_command cmd_drill = {
        .name = "drill",
        .operands = "[DIR [-- COMMAND...]]",
        .summary = "rehearse a takeover on a private copy of the standby's data",
        .details = details,
        .ignores = CTL_OPTION_JSON,
        .operands_max = 1,
        .takes_program = true,
        .kinds = {OPERAND_FILE},
};
