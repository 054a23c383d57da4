/* Runs `raftctl backup` and `raftctl merge --dry-run`, which only raftfs contains. */
#include "left_changes.h"

#include <errno.h>
#include <glob.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../base/subprocess.h"
#include "../../datadir/split_files.h"
#include "../host/state/host_offer.h"
#include "../process/process.h"

#define POLL_MS     100u
#define BACKUP_FILE "/changes.backup"

static struct split read_split(const struct host *h)
{
	char dir[PATH_MAX];

	return split_files_read(host_node_path(h, dir));
}

/* argv[0] is filled in. Returns the exit code, or -errno. */
static int run_raftctl(char **argv, bool shows_output)
{
	const int fds[] = {-1, shows_output ? STDOUT_FILENO : -1, STDERR_FILENO};
	char raftctl[PROCESS_PATH_MAX];

	process_find_program("raftctl", raftctl);
	argv[0] = raftctl;
	(void)fflush(stdout);
	return subprocess_wait(
	        subprocess_start(&(struct subprocess){.argv = argv, .fds = fds, .n_fds = 3}));
}

bool left_changes_count(const struct host *h)
{
	struct rfs_err ignored = {0};
	uint64_t deadline_ms;

	if (read_split(h).recovered != 0)
		return true;
	host_print_step("restarting node %llu, to find the changes that only it has", ull(h->id));
	(void)host_control(h, RUNNER_STOP, HOST_NODE, &ignored); /* it may be paused, or hang */
	(void)host_control(h, RUNNER_START, HOST_NODE, &ignored);
	deadline_ms = clock_mono_ms() + 3 * h->ctl->timeout_ms;
	while (read_split(h).recovered == 0 && !ctl_interrupted() && clock_mono_ms() < deadline_ms)
		uv_sleep(POLL_MS);
	return read_split(h).recovered != 0;
}

int left_changes_save(const struct host *h, struct rfs_err *err)
{
	const struct split s = read_split(h);
	char file[PATH_MAX], dir[PATH_MAX];
	char *argv[] = {NULL, "backup", file, "--with-history", "--from-data", dir, "--yes", NULL};

	if (s.recovered == 0)
		return 0;
	if (!split_has_changes(&s)) {
		host_print_step("node %llu has no change that the cluster lacks", ull(h->id));
		return 0;
	}
	(void)host_data_path(h, HOST_NODES_DIR BACKUP_FILE, file);
	(void)host_node_path(h, dir);
	if (run_raftctl(argv, false) != 0)
		return rfs_err_set(err, -EIO, "cannot save the changes of node %llu in %s",
		                   ull(h->id), file);
	host_print_step("saved %s%llu changes that the cluster lacks",
	                s.is_partial ? "at least " : "", ull(s.changes));
	return 0;
}

static void print_uncounted_data(const char *node_dir)
{
	const struct shell_arg file = shell_format("%s.backup", node_dir);

	offer_print(
	        stdout,
	        SHELL_LINE("raftctl", "backup", file.text, "--with-history", "--from-data",
	                   node_dir)
	                .text,
	        "The old data may have changes that the cluster lacks. To get a backup of it for "
	        "'raftctl extract', type");
}

static void print_backup(const struct host *h, const char *old_nodes)
{
	char file[PATH_MAX], dir[PATH_MAX], after[24], cluster[PATH_MAX];
	char *argv[] = {NULL,        "merge", file,        "--after", after,
	                "--cluster", cluster, "--dry-run", NULL};
	struct shell_line merge;
	struct split s;

	(void)snprintf(file, sizeof(file), "%s" BACKUP_FILE, old_nodes);
	(void)snprintf(dir, sizeof(dir), "%s/%llu", old_nodes, ull(h->id));
	s = split_files_read(dir);
	(void)snprintf(after, sizeof(after), "%llu", ull(s.common));
	if (s.recovered == 0 && access(dir, F_OK) == 0)
		print_uncounted_data(dir);
	if (access(file, F_OK) != 0)
		return;
	(void)host_config_path(h, HOST_CLUSTER_FILE, cluster);
	host_print_step("%s%llu changes were made only at the old site, and are kept in %s:",
	                s.is_partial ? "at least " : "", ull(s.changes), file);
	(void)run_raftctl(argv, true);
	merge = SHELL_LINE("raftctl", "merge", file, "--after", after);
	host_add_data_dir(&merge, h);
	offer_print(stdout, merge.text,
	            "To carry them over, type this on the host that has saved the most changes");
}

void left_changes_print(const struct host *h)
{
	char pattern[PATH_MAX];
	glob_t found = {0};

	/* The names end with the date, so the last one is the newest. */
	if (glob(host_data_path(h, HOST_NODES_DIR ".left-*", pattern), 0, NULL, &found) == 0)
		print_backup(h, found.gl_pathv[found.gl_pathc - 1]);
	globfree(&found);
}
