#include "left_changes.h"

#include <errno.h>
#include <glob.h>
#include <string.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/log.h"
#include "../base/process/subprocess.h"
#include "../datadir/former_data.h"
#include "../datadir/lock.h"
#include "../datadir/split_files.h"
#include "../host/programs/host_data.h"
#include "../host/state/host_offer.h"
#include "../process/process.h"

#define POLL_MS 100u
/* The file name of the backup that contains a node's unmerged changes. Scripts rely on this name. */
#define BACKUP_FILE "/changes.backup"

/* ---- waiting for the node ---- */

static struct fence_facts read_fence(const struct host *h)
{
	char dir[PATH_MAX];

	return fence_facts_read(host_node_path(h, dir));
}

static bool is_filed_at(const struct host *h, const char *contact)
{
	const struct fence_facts fence = read_fence(h);
	bool is_winner = fence.has_yielded || !fence.has_record;

	for (size_t i = 0; i < fence.n_winners; i++)
		is_winner |= strcmp(fence.winners[i].address, contact) == 0;
	return fence.is_filed && is_winner;
}

static int restart_to_yield(const struct host *h, const char *contact, struct rfs_err *err)
{
	char dir[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = split_files_ask_to_yield(host_node_path(h, dir), contact, err);
	host_end_node_user();
	if (rc != 0)
		return rc;
	host_print_step("restarting node %llu, to find the changes that no other node has",
	                ull(h->id));
	/* Stop the node before starting it, because its process may still exist, but be suspended or hung. */
	(void)host_control(h, RUNNER_STOP, HOST_NODE, &(struct rfs_err){0});
	return host_control(h, RUNNER_START, HOST_NODE, err);
}

static int explain_failure(const struct host *h, struct rfs_err *err)
{
	const struct fence_facts fence = read_fence(h);
	struct datadir_lock_state lock = {0};
	char dir[PATH_MAX];

	if (fence.save_error[0] != '\0')
		return rfs_err_set(err, -EIO, "cannot save the changes of node %llu: %s",
		                   ull(h->id), fence.save_error);
	if (datadir_probe_lock(host_node_path(h, dir), &lock) == 0 && lock.failure.code != 0)
		return rfs_err_set(
		        err, RFS_ENOQUORUM,
		        "node %llu cannot start, so its unmerged changes cannot be saved. To "
		        "rejoin without saving them, add --force. The node failed with: %s",
		        ull(h->id), lock.failure.msg);
	return rfs_err_set(err, RFS_ENOQUORUM,
	                   "node %llu has not found out which of its changes the cluster is "
	                   "missing. Make sure that the node is running, and can reach all hosts "
	                   "of the new site. To rejoin without saving those changes, add --force",
	                   ull(h->id));
}

int left_changes_secure(const struct host *h, const char *contact, struct rfs_err *err)
{
	char dir[PATH_MAX];
	uint64_t deadline_ms;

	/* An empty data directory has no changes to save. This case occurs if `raftctl rejoin` was interrupted after it
	 * had moved the old data aside, and a reboot then started the node again. */
	if (former_data_is_empty(host_node_path(h, dir)))
		return 0;
	if (!is_filed_at(h, contact) && restart_to_yield(h, contact, err) != 0)
		return rfs_err_prefix(err, "cannot restart node %llu", ull(h->id));
	deadline_ms = clock_mono_ms() + 3 * h->ctl->cluster->timeout_ms;
	while (!is_filed_at(h, contact) && cluster_pause(h->ctl->cluster, POLL_MS, deadline_ms))
		continue;
	if (!is_filed_at(h, contact))
		return explain_failure(h, err);
	if (read_fence(h).changes.node == 0)
		host_print_step("node %llu has no changes that the cluster is missing", ull(h->id));
	return 0;
}

/* ---- showing the user how to merge the changes ---- */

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

static void print_backup(const struct host *h, const char *old_nodes)
{
	char file[DATADIR_PATH_MAX], saved[DATADIR_PATH_MAX], dir[PATH_MAX], after[24],
	        cluster[PATH_MAX];
	char *argv[] = {NULL,        "merge", file,        "--after", after,
	                "--cluster", cluster, "--dry-run", NULL};
	struct shell_line merge;
	struct fence_facts fence;

	(void)snprintf(file, sizeof(file), "%s" BACKUP_FILE, old_nodes);
	(void)snprintf(dir, sizeof(dir), "%s/%llu", old_nodes, ull(h->id));
	fence = fence_facts_read(dir);
	(void)snprintf(after, sizeof(after), "%llu", ull(fence.changes.common));
	if (access(datadir_path(saved, dir, split_backup_name(fence.changes.newest).text), F_OK) !=
	    0) {
		if (!fence.is_filed && access(dir, F_OK) == 0)
			print_uncounted_data(dir);
		return;
	}
	if (link(saved, file) != 0 && errno != EEXIST)
		memcpy(file, saved, sizeof(file));
	(void)host_config_path(h, HOST_CLUSTER_FILE, cluster);
	host_print_step("%s%llu %s made only at the old site, and %s kept in %s:",
	                fence.changes.is_partial ? "at least " : "", ull(fence.changes.count),
	                fence.changes.count == 1 ? "change was" : "changes were",
	                fence.changes.count == 1 ? "is" : "are", file);
	run_raftctl(argv);
	merge = SHELL_LINE("raftctl", "merge", file, "--after", after);
	host_add_data_dir(&merge, h);
	offer_print(stdout, merge.text,
	            "To merge these changes into the cluster, run the following command. If "
	            "several hosts saved changes, merge on the host that saved the most");
}

void left_changes_print(const struct host *h)
{
	char pattern[PATH_MAX];
	glob_t found = {0};

	/* Each `raftctl rejoin` moves the old data to a directory whose name ends in ".left-" and a timestamp. glob()
	 * sorts the names, so the last match is the newest. */
	(void)glob(host_data_path(h, HOST_NODES_DIR ".left-*", pattern), 0, NULL, &found);
	for (size_t i = found.gl_pathc; i-- > 0;) {
		if (former_data_is_empty(
		            shell_format("%s/%llu", found.gl_pathv[i], ull(h->id)).text))
			continue;
		print_backup(h, found.gl_pathv[i]);
		break;
	}
	globfree(&found);
}
