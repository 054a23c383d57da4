/* The command 'raftctl rejoin': brings back a host that its cluster has left out or revoked.
 *
 * Known fault: `rejoin` can need `--force` on a removed host that trusts none of the present nodes, because they all
 * have new keys and a new authority. Add `--force`; the old data is kept. */
#include <unistd.h>
#include "../../base/log.h"
#include "../../base/process/subprocess.h"
#include "../../host/programs/host_command.h"
#include "../../host/programs/host_data.h"
#include "../../host/programs/host_sync.h"
#include "../../host/state/before_restore.h"
#include "../../host/state/host_cluster.h"
#include "../../host/state/host_offer.h"
#include "../../process/process.h"
#include "../../sites/left_changes.h"
#include "../../sites/sites.h"
#include "../core/offer.h"
#include "../host/on_host.h"

/* Run raftctl with `argv` as a child process, and return whether it succeeded; this function fills in argv[0]. The code
 * of `raftctl merge` and `backup` cannot be called directly, because it is linked only into the program raftfs. */
static bool run_raftctl(char **argv)
{
	const int fds[] = {-1, STDOUT_FILENO, STDERR_FILENO};
	char raftctl[PROCESS_PATH_MAX];

	process_find_program("raftctl", raftctl);
	argv[0] = raftctl;
	(void)fflush(stdout);
	return subprocess_wait(subprocess_start(
	               &(struct subprocess){.argv = argv, .fds = fds, .n_fds = 3})) == 0;
}

static void offer_backup(const char *file, const char *node_dir)
{
	offer_print(stdout,
	            SHELL_LINE("raftctl", "backup", file, "--with-history", "--from-data", node_dir)
	                    .text,
	            "The old data on this host may contain changes that the cluster is "
	            "missing. To save that data as a backup that 'raftctl extract' can read, run");
}

static void list_changed_files(const struct host *h, struct left_changes *left)
{
	struct shell_digits after = shell_number(left->changes.common);
	char cluster[PATH_MAX];

	(void)run_raftctl((char *[]){NULL, "merge", left->backup, "--after", after.text,
	                             "--cluster", host_config_path(h, HOST_CLUSTER_FILE, cluster),
	                             "--dry-run", NULL});
}

static void offer_merge(const struct host *h, const struct left_changes *left)
{
	struct shell_line merge = SHELL_LINE("raftctl", "merge", left->backup, "--after",
	                                     shell_number(left->changes.common).text);

	host_add_data_dir(&merge, h);
	offer_print(stdout, merge.text, "To merge these changes into the cluster, run");
}

static void print_saved_changes(const struct host *h, struct left_changes *left, bool is_standby)
{
	const struct split_changes *changes = &left->changes;
	struct shell_line doctor = SHELL_LINE("raftctl", "doctor");

	text_print(stdout, "%s%llu %s made only %s, and %s kept in %s:\n",
	           changes->is_partial ? "at least " : "", ull(changes->count),
	           changes->count == 1 ? "change was" : "changes were",
	           is_standby ? "at the old site" : "on the side that was left out",
	           changes->count == 1 ? "is" : "are", left->backup);
	list_changed_files(h, left);
	host_add_data_dir(&doctor, h);
	if (left_changes_are_next(h, left))
		offer_merge(h, left);
	else
		offer_print(stdout, doctor.text,
		            "Another host may have newer changes, and only the newest are merged. "
		            "For the next step, run");
}

static void save_newer_data(const struct host *h, struct left_changes *left)
{
	bool is_saved = access(left->backup, F_OK) == 0;

	if (!is_saved && host_begin_node_user(h, &(struct rfs_err){0}) == 0)
		is_saved = run_raftctl((char *[]){NULL, "backup", left->backup, "--with-history",
		                                  "--from-data", left->dir, NULL});
	host_end_node_user();
	text_print(stdout,
	           "the cluster was restored from a backup of log entry %llu, but this host had "
	           "newer data, up to entry %llu. If several old hosts return, merge the data "
	           "with the highest entry first\n",
	           ull(left->changes.common), ull(left->changes.newest.index));
	if (is_saved)
		list_changed_files(h, left);
	else
		offer_backup(left->backup, left->dir);
	offer_merge(h, left);
}

static void offer_rejoin(const struct host *h, const struct former_node *node)
{
	struct shell_line token = SHELL_LINE("raftctl", "token", "create");

	if (node->role == SPLIT_STANDBY || node->role == SPLIT_WITNESS)
		SHELL_ADD(&token, "--role", node->role == SPLIT_STANDBY ? "standby" : "witness");
	if (!h->is_witness)
		host_add_data_dir(&token, h);
	offer_print(stdout, token.text, "To get ADDRESS and TOKEN for %s, run on %s", node->name,
	            h->is_witness ? "a server of the restored cluster" : "this host");
	offer_print(stdout, "raftctl rejoin ADDRESS TOKEN", "Then run on %s", node->at.host);
}

/* The old nodes do not trust the restored cluster, so they keep serving until their own hosts rejoin. */
static void warn_of_former_nodes(const struct host *h)
{
	static const char *const states[] = {
	        [FORMER_UNSEEN] = "this host cannot see whether its node runs. If it does",
	        [FORMER_STOPPED] = "its node is stopped. If it starts again",
	        [FORMER_RUNS] = "its node still runs. Until it rejoins",
	};
	struct former_nodes former;

	before_restore_list_nodes(h, &former);
	before_restore_probe_nodes(h, &former);
	for (const struct former_node *n = former.at; n < former.at + former.n; n++) {
		text_print(
		        stdout,
		        "warning: the old host %s (%s) has not rejoined, and %s, the old cluster "
		        "may accept writes that the restored cluster does not receive\n",
		        n->name, n->at.host, states[n->state]);
		offer_rejoin(h, n);
	}
}

static const char *describe_role(const struct host *h, bool is_standby)
{
	if (!host_has_node(h))
		return "a client";
	if (h->is_witness)
		return "the witness";
	return is_standby ? "a standby" : "a voter";
}

static void finish_rejoin(const struct host *h)
{
	const bool is_standby = host_is_standby(h);
	struct left_changes left;

	host_sync_restart(h);
	host_sync_start(h);
	text_print(stdout, "ready: this host is %s of cluster %s\n", describe_role(h, is_standby),
	           h->cluster);
	left_changes_find(h, &left);
	switch (left.kind) {
	case LEFT_NOTHING: break;
	case LEFT_UNCOUNTED:
		offer_backup(shell_format("%s.backup", left.dir).text, left.dir);
		break;
	case LEFT_BEFORE_RESTORE: save_newer_data(h, &left); break;
	case LEFT_SAVED: print_saved_changes(h, &left, is_standby); break;
	}
	warn_of_former_nodes(h);
}

static int rejoin_on_host(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	const struct rejoin r = {.contact = ctl->args.operands[0],
	                         .token = ctl->args.operands[1],
	                         .is_forced = ctl_has_option(ctl, OPT_FORCE),
	                         .on_ready = finish_rejoin};

	return host_open_ready(h, err) != 0 ? err->code : rejoin_host(h, &r, err);
}

static int rejoin_run(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, rejoin_on_host);
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_FORCE, "continue even if unmerged changes cannot be saved"),
        {0},
};

static const char details[] =
        "  raftctl rejoin 10.1.0.4 TOKEN\n"
        "\n"
        "Run this on a host that 'raftctl recover' or 'takeover' has left out, that was removed\n"
        "or revoked, or whose cluster was restored from a backup. To get ADDRESS and TOKEN, run\n"
        "'raftctl token create' on a working host. The token chooses the role: a voter, or with\n"
        "--role a standby. A witness, or a host without a node, needs a token for that role.\n"
        "\n"
        "The host keeps its settings, sync jobs and backups. It keeps its name and id, unless\n"
        "another host has them. Its mount restarts. If its node has changes that the cluster is\n"
        "missing, the command saves them in a backup, and lists the files. It prints the command\n"
        "that merges them, unless another host may have newer ones; 'raftctl doctor' then prints\n"
        "it later. The old data stays in the data directory as nodes.left-TIME.\n"
        "\n"
        "In a split brain after a takeover or recovery, the command also stops the other nodes\n"
        "on this host's side. After a restore it does not: they may accept writes until their\n"
        "hosts rejoin too, so the command names them.\n"
        "\n"
        "This host's node can find its unmerged changes only if it is running and can reach\n"
        "the cluster. Otherwise the command fails. With --force, the command continues, and\n"
        "prints the command that backs up the old data.\n"
        "\n"
        "If the cluster still lists this host's stopped node, the command changes nothing, and\n"
        "asks you to run 'raftctl member remove' first. If the node gets a new id, the unit\n"
        "raftd@ID is renamed.\n"
        "\n"
        "Repeating the command is safe. To fail back to this site, use 'raftctl switchover'.\n"
        "\n"
        "Exit codes: 0 the host has rejoined; 1 failed; 2 wrong usage, or the host is not set\n"
        "up; 3 no response in time; 4 the token was rejected, or permission denied.\n";

const struct ctl_command cmd_rejoin = {
        .name = "rejoin",
        .operands = "ADDRESS TOKEN",
        .summary = "bring back a host that the cluster has left out or revoked",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .operands_min = 2,
        .operands_max = 2,
        .offline = true,
        .run = rejoin_run,
};
