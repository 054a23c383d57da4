/* The command 'raftctl rejoin': after a takeover, turns a host of the old site into a standby. */
#include <unistd.h>
#include "../../base/log.h"
#include "../../base/process/subprocess.h"
#include "../../host/programs/host_command.h"
#include "../../host/programs/host_sync.h"
#include "../../host/state/host_offer.h"
#include "../../process/process.h"
#include "../../sites/left_changes.h"
#include "../../sites/sites.h"
#include "../core/offer.h"
#include "../host/on_host.h"

/* Run raftctl with `argv` as a child process; this function fills in argv[0]. The caller uses this to run `raftctl
 * merge`. It cannot call that command's code directly, because the code is linked only into the program raftfs. */
static void run_raftctl(char **argv)
{
	const int fds[] = {-1, STDOUT_FILENO, STDERR_FILENO};
	char raftctl[PROCESS_PATH_MAX];

	process_find_program("raftctl", raftctl);
	argv[0] = raftctl;
	(void)fflush(stdout);
	(void)subprocess_wait(
	        subprocess_start(&(struct subprocess){.argv = argv, .fds = fds, .n_fds = 3}));
}

static void print_uncounted_data(const char *node_dir)
{
	const struct shell_arg file = shell_format("%s.backup", node_dir);

	offer_print(stdout,
	            SHELL_LINE("raftctl", "backup", file.text, "--with-history", "--from-data",
	                       node_dir)
	                    .text,
	            "The old data on this host may contain changes that the cluster is "
	            "missing. To save that data as a backup that 'raftctl extract' can read, run");
}

/* List the files that the saved changes concern, and print the command that merges them. */
static void print_saved_changes(const struct host *h, struct left_changes *left)
{
	const struct split_changes *changes = &left->changes;
	struct shell_digits after = shell_number(changes->common);
	struct shell_line merge = SHELL_LINE("raftctl", "merge", left->path, "--after", after.text);
	char cluster[PATH_MAX];

	text_print(stdout, "%s%llu %s made only at the old site, and %s kept in %s:\n",
	           changes->is_partial ? "at least " : "", ull(changes->count),
	           changes->count == 1 ? "change was" : "changes were",
	           changes->count == 1 ? "is" : "are", left->path);
	run_raftctl((char *[]){NULL, "merge", left->path, "--after", after.text, "--cluster",
	                       host_config_path(h, HOST_CLUSTER_FILE, cluster), "--dry-run", NULL});
	host_add_data_dir(&merge, h);
	offer_print(stdout, merge.text,
	            "To merge these changes into the cluster, run the following command. If "
	            "several hosts saved changes, merge on the host that saved the most");
}

static void finish_rejoin(const struct host *h, bool is_standby)
{
	struct left_changes left;

	if (is_standby)
		host_sync_restart(h);
	text_print(stdout, "ready: this host is a %s of cluster %s\n",
	           is_standby ? "standby" : "voter", h->cluster);
	left_changes_find(h, &left);
	if (left.kind == LEFT_UNCOUNTED)
		print_uncounted_data(left.path);
	else if (left.kind == LEFT_SAVED)
		print_saved_changes(h, &left);
}

static int rejoin_host(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	const struct rejoin r = {.contact = ctl->args.operands[0],
	                         .token = ctl->args.operands[1],
	                         .is_forced = ctl_has_option(ctl, OPT_FORCE),
	                         .on_ready = finish_rejoin};

	return host_open_ready(h, err) != 0 ? err->code : rejoin_site(h, &r, err);
}

static int rejoin_run(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, rejoin_host);
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_FORCE, "continue even if unmerged changes cannot be saved"),
        {0},
};

static const char details[] =
        "  raftctl rejoin 10.1.0.4 TOKEN\n"
        "\n"
        "Run this on each host of the old site when it returns after 'raftctl takeover'.\n"
        "ADDRESS is a node that took over. To get ADDRESS and TOKEN, run\n"
        "'raftctl token create --role standby' on the host of such a node. With --uses 3,\n"
        "one token works for three hosts.\n"
        "\n"
        "This host becomes a standby, and keeps its name, id and settings. Its mount restarts.\n"
        "If its node has changes that the cluster is missing, the command saves them in a\n"
        "backup, lists the files, and prints the command that merges them. The old data stays\n"
        "in the data directory as nodes.left-TIME.\n"
        "\n"
        "In a split brain, the command also stops the other nodes on this host's side.\n"
        "\n"
        "This host's node can find its unmerged changes only if it is running and can reach\n"
        "the new site. Otherwise the command fails. With --force, the command continues, and\n"
        "prints the command that backs up the old data.\n"
        "\n"
        "Repeating the command is safe. To fail back to this site, use 'raftctl switchover'.\n"
        "\n"
        "Exit codes: 0 the host is a standby; 1 failed; 2 wrong usage, or the host is not set\n"
        "up; 3 no response in time; 4 the token was rejected, or permission denied.\n";

const struct ctl_command cmd_rejoin = {
        .name = "rejoin",
        .operands = "ADDRESS TOKEN",
        .summary = "make a host of the old site a standby after a takeover",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .operands_min = 2,
        .operands_max = 2,
        .offline = true,
        .run = rejoin_run,
        .has_no_dash_operands = true,
};
