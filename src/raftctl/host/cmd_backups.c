/* The command 'raftctl backups': shows, changes and runs the daily backups of this host. */
#include "../core/command.h"
#include "on_host.h"

static const struct ctl_option options[] = {
        HOST_BACKUP_OPTIONS,
        OPTION_FLAG(OPT_NO_ENCRYPTION, "stop encrypting the backups"),
        OPTION_FLAG(OPT_WITH_HISTORY,
                    "include the history and its snapshots in this host's backups"),
        OPTION_FLAG(OPT_NO_HISTORY, "stop including the history and its snapshots"),
        OPTION_FLAG(OPT_FOR_CLUSTER, "set the encryption keys or the retention for all hosts"),
        OPTION_FLAG(OPT_FOLLOW_CLUSTER,
                    "use the cluster's keys and retention, not this host's own"),
        OPTION_TEXT(OPT_COPY_TO, "NAME:PATH",
                    "copy each of this host's backups to this rclone remote"),
        RCLONE_OPTION_CONFIG,
        OPTION_FLAG(OPT_COPY_UNENCRYPTED, "also copy backups that are not encrypted"),
        OPTION_FLAG(OPT_WRITE_ONCE, "never rename or delete a copy; the remote must expire them"),
        OPTION_FLAG(OPT_NO_COPY, "stop copying the backups; existing copies are kept"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl backups\n"
        "  raftctl backups on --backup-dir /srv/backups --backup-keep 30 --encrypt-to age1...\n"
        "  raftctl backups on --for-cluster --encrypt-to age1... --copy-to s3:bucket/raftfs\n"
        "  raftctl backups now\n"
        "\n"
        "Each host with a node makes a backup every night between 04:00 and 05:00, verifies it,\n"
        "and then deletes its own oldest backups. Without an argument, this command shows this\n"
        "host's settings and backups.\n"
        "\n"
        "  on   enable daily backups. Settings that no option changes are kept\n"
        "  off  disable daily backups. Existing backups are kept\n"
        "  now  run the nightly backup immediately\n"
        "\n"
        "--encrypt-to may be repeated, and replaces the previous keys. Keep the private key on\n"
        "another machine: only 'raftctl extract', 'check' and 'restore' need it.\n"
        "\n"
        "--encrypt-to also takes an SSH public key. A file of keys is read only once, so repeat\n"
        "the command after you change it. Post-quantum keys need age 1.3, and cannot be mixed\n"
        "with other kinds. With --for-cluster, the command fails if another running host lacks\n"
        "age, unless you add --yes.\n"
        "\n"
        "--for-cluster applies --encrypt-to, --no-encryption and --backup-keep to all current\n"
        "and future hosts without their own setting. Other options affect only this host.\n"
        "\n"
        "For --copy-to, first define NAME with 'rclone config'. Each copy is read back and\n"
        "verified. If that fails, the local backup is kept, and 'now' exits with 1. If the\n"
        "remote does not allow deletion, --write-once is implied.\n"
        "\n"
        "'on' tests the remote under the conditions of the nightly job. To turn --write-once\n"
        "off, repeat --copy-to without it.\n"
        "\n"
        "With --with-history, a backup also contains old and deleted values. 'raftctl destroy'\n"
        "does not affect existing backups or their copies.\n"
        "\n"
        "'on' rejects a directory or key that the nightly backup cannot use. If the new settings\n"
        "would delete backups or drop a key, it needs confirmation.\n"
        "\n"
        "Without a majority, the backup holds one node's data, and its name contains\n"
        "\"no-majority\". A backup fails rather than fill its disk. With --foreground, the "
        "default\n"
        "directory is \"backups\" in the data directory.\n"
        "\n"
        "'raftctl leave' keeps the backups and their settings for 'init --restore'. A 'join',\n"
        "or an 'init' without --restore, discards these settings.\n"
        "\n"
        "Scripts find the state of the backups in 'raftctl status --json':\n"
        "\n"
        "  warnings              includes each backup or copy that failed or is too old\n"
        "  backup                the newest backup, or null: node, file, date, age_seconds,\n"
        "                        encrypted, without_majority\n"
        "  nodes[].backup        that host's backups: enabled, overdue, error, last, copy\n"
        "  nodes[].backup.copy   its copies, or null: target, age_seconds, error\n"
        "\n"
        "Exit codes: 0 done; 1 failed; 2 wrong usage, or the host is not set up; 3 the nodes did\n"
        "not respond in time; 4 permission denied.\n";

static const struct ctl_subcommand rows[] = {
        {"on", .owns_all_options = true, .variant = BACKUPS_ON},
        {"off", .variant = BACKUPS_OFF},
        {"now", .variant = BACKUPS_NOW},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the argument must be on, off or now",
        .foreign_option = "only 'backups on' changes the settings",
        .checks_options_last = true,
};

const struct ctl_command cmd_backups = {
        .name = "backups",
        .operands = "[on|off|now]",
        .summary = "show or change this host's daily backups",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .operands_max = 1,
        .options = options,
        .offline = true,
        .subcommands = &subcommands,
};
