/* The command 'raftctl upgrade': replaces the mounts and the node by the installed programs. */
#include "../../host/programs/host_command.h"
#include "../../host/setup/host_changes.h"
#include "on_host.h"

static void print_old_hosts(const struct old_hosts *hosts, bool sees_all)
{
	const bool is_last = sees_all && hosts->older.n + hosts->unknown.n == 0;

	if (hosts->older.n > 0)
		text_print(stdout, "these hosts still need the upgrade: %s\n",
		           (const char *)hosts->older.text.data);
	if (hosts->unknown.n > 0)
		text_print(stdout, "these hosts do not report their version: %s\n",
		           (const char *)hosts->unknown.text.data);
	text_print(stdout, "this host runs the installed version; %s\n",
	           is_last ? "no other node or mount runs an older one"
	                   : "continue with the next host");
}

static int upgrade_host(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	struct old_hosts others = {0};
	bool sees_all;
	int rc;

	if (host_open_ready(h, err) != 0)
		return err->code;
	rc = host_upgrade(h, ctl_has_option(ctl, OPT_FORCE), &others, &sees_all, err);
	if (rc == 0)
		print_old_hosts(&others, sees_all);
	old_hosts_free(&others);
	return rc;
}

static int upgrade_run(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, upgrade_host);
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_FORCE, "continue even if other nodes are down, or programs lose locks"),
        {0},
};

static const char details[] =
        "  apt install ./raftd_*.deb ./raftfs_*.deb && raftctl upgrade\n"
        "  ./install.sh && raftctl upgrade\n"
        "\n"
        "Run this on one host at a time. It checks that the cluster can do without this node,\n"
        "hands each mount over to the installed raftfs, restarts the node, and waits until the\n"
        "node has caught up. Programs keep their open files and locks, and only notice a pause.\n"
        "If the handover fails, the old raftfs continues. At the end, the command names the\n"
        "hosts whose node or mount still runs an older version. It also restarts the running\n"
        "raftfs-sync@ services.\n"
        "\n"
        "Up to release 1.3.0, the main mount served old data in an outage. Now its calls wait,\n"
        "and the command deletes its saved copy. For programs that must keep reading, see\n"
        "'raftctl mount --help'.\n"
        "\n"
        "Nothing is changed, even with --force, if the installed raftd or raftfs cannot start,\n"
        "or if a running node is older than release 1.3.0 or is pinned below protocol version 9.\n"
        "Then first upgrade all hosts to 1.3.0, and remove protocol_version_max. Or make a\n"
        "backup with the old release, stop the mounts and nodes of all hosts, and remove that\n"
        "setting. Then start the new nodes, and run this command on each host.\n"
        "\n"
        "A mount cannot hand over if its kernel options, such as ro or acl, have changed. The\n"
        "command then remounts, and programs lose their open files. It first waits for up to\n"
        "--timeout for them to release all locks. If locks remain, it names them and changes\n"
        "nothing.\n"
        "\n"
        "The command also refuses if the other nodes could not continue without this one, or if\n"
        "a mount is older than release 1.3.0. --force skips these checks and that for locks,\n"
        "and does not wait for other nodes.\n"
        "\n"
        "Exit codes: 0 done; 1 failed, or locks remain; 2 wrong usage, or the host is not set up;\n"
        "3 too few nodes respond; 4 permission denied.\n";

const struct ctl_command cmd_upgrade = {
        .name = "upgrade",
        .operands = "",
        .summary = "switch this host's node and mounts to the installed version",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .offline = true,
        .run = upgrade_run,
};
