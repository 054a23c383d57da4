/* The command 'raftctl drill': rehearses a takeover on a private copy. delegated/run_drill.c runs it. */
#include <stddef.h>
#include "../core/command.h"

static const char details[] =
        "  raftctl drill                          checks, and ends\n"
        "  raftctl drill /mnt/drill               keeps the copy mounted until Ctrl-C\n"
        "  raftctl drill /mnt/drill -- ./check.sh\n"
        "\n"
        "Type this on the host of a standby. The command copies the standby's files and history\n"
        "into a private cluster of one node, mounts that, and writes to it. Then it says whether\n"
        "a real takeover would work, and names each problem. The standby keeps\n"
        "following the main site.\n"
        "\n"
        "The copy has a name and a certificate authority of its own, listens only on 127.0.0.1,\n"
        "and makes no backups. So it cannot talk to the real cluster or its hosts. It is in\n"
        "$TMPDIR or /tmp, and is removed at the end. It needs about three times the size of the\n"
        "data there, besides the free space that a node keeps in reserve.\n"
        "\n"
        "DIR must be empty or new. COMMAND gets the variable RAFTFS_CLUSTER, so that raftctl\n"
        "uses the copy there, unless it has --cluster or --data-dir.\n"
        "\n"
        "Exit codes: 0 a takeover would work; 1 it would not, or the copy or COMMAND has failed;\n"
        "2 wrong usage or configuration; 3 no standby answers; 4 permission denied.\n";

const struct ctl_command cmd_drill = {
        .name = "drill",
        .operands = "[DIR [-- COMMAND...]]",
        .summary = "rehearse a takeover on a private copy of the standby's data",
        .details = details,
        .ignores = CTL_OPTION_JSON,
        .operands_max = 1,
        .takes_program = true,
};
