/* demo: start a temporary cluster, kill its leader, and show that nothing is lost */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/fsdir.h"
#include "../../base/network/listen.h"
#include "../../base/process/subprocess.h"
#include "../../cluster/local/value.h"
#include "../../process/process.h"
#include "../core/output.h"
#include "../core/survey.h"
#include "cluster.h"
#include "processes.h"

#define NODES        3u
#define KEYS         60u /* written while the leader is killed */
#define KILL_AT      20u
#define READY_MS     10000u
#define PAUSE_MS     900u /* to give the user time to read */
#define POLL_MS      20u
#define KEY_EVERY_MS 10u

struct demo {
	struct ctl *ctl;    /* for messages and options */
	struct ctl *client; /* connection to the temporary cluster; NULL: none yet */
	struct local_cluster *cluster;
	char dir[64], toml[128], mount[128];
	bool mounted;
	uint64_t started_ms, longest_ms;
	unsigned written, lost;
	raft_id killed;
};

/* ---- messages ---- */

__attribute__((format(printf, 2, 3))) static void print_message(const struct demo *d,
                                                                const char *fmt, ...)
{
	va_list ap;

	if (d->ctl->args.json)
		return;
	va_start(ap, fmt);
	(void)vprintf(fmt, ap);
	va_end(ap);
	(void)fflush(stdout);
}

static int report_demo_failure(const struct demo *d, const char *what, const char *why)
{
	return ctl_error(d->ctl, CTL_NO, "demo: %s: %s", what, why);
}

/* ---- the temporary cluster ---- */

static bool is_free(uint16_t port)
{
	return listen_try("127.0.0.1", port, NULL) == 0;
}

static int write_toml(const struct demo *d)
{
	FILE *f = fopen(d->toml, "we");
	uint16_t port;

	if (f == NULL)
		return -errno;
	do /* from 32768 on, an outgoing connection could take the port of a stopped node */
		port = (uint16_t)(10000 + clock_random_u64() % 20000);
	while (!is_free(port) || !is_free(port + 1) || !is_free(port + 2));
	(void)fprintf(f, "[cluster]\nname = \"raftctl-demo\"\ndata_directory = \"./data\"\n");
	for (unsigned i = 0; i < NODES; i++)
		(void)fprintf(f, "\n[[node]]\nid = %u\nhost = \"127.0.0.1\"\nport = %u\n", i + 1,
		              port + i);
	return fclose(f) == 0 ? 0 : -errno;
}

static int make_place(struct demo *d)
{
	const char *tmp = getenv("TMPDIR");
	char data[128];
	struct rfs_err err = {0};
	int rc;

	if (tmp == NULL || tmp[0] != '/' || strlen(tmp) > 30)
		tmp = "/tmp";
	(void)snprintf(d->dir, sizeof(d->dir), "%s/raftfs-demo-XXXXXX", tmp);
	if (mkdtemp(d->dir) == NULL) {
		rc = -errno;
		d->dir[0] = '\0';
		return report_demo_failure(d, tmp, rfs_strerror(rc));
	}
	(void)snprintf(d->toml, sizeof(d->toml), "%s/cluster.toml", d->dir);
	(void)snprintf(d->mount, sizeof(d->mount), "%s/mnt", d->dir);
	(void)snprintf(data, sizeof(data), "%s/data", d->dir);
	rc = write_toml(d);
	if (rc == 0 && (mkdir(data, 0700) != 0 || mkdir(d->mount, 0700) != 0))
		rc = -errno;
	if (rc != 0)
		return report_demo_failure(d, d->dir, rfs_strerror(rc));
	if (local_load(d->cluster, d->toml, &err) != 0)
		return report_demo_failure(d, "cluster file", err.msg);
	return CTL_DONE;
}

static int start_node(const struct demo *d, raft_id id)
{
	struct rfs_err err = {0};
	pid_t pid;

	return local_spawn_node(d->cluster, id, -1, &pid, &err) == 0
	               ? CTL_DONE
	               : ctl_error(d->ctl, CTL_NO, "demo: %s", err.msg);
}

/* Whether exactly `up` nodes name the same leader and have the same data. */
static bool do_nodes_agree(const struct demo *d, size_t up, struct survey_leader *leader)
{
	struct survey *s = cluster_survey(d->client->cluster, 500, 500);
	const struct wire_status *first = NULL;
	size_t same = 0;

	survey_get_leader(s, leader);
	for (size_t i = 0; i < s->n; i++) {
		const struct wire_status *st = &s->nodes[i].status;

		if (!s->nodes[i].reachable)
			continue;
		first = first != NULL ? first : st;
		same += st->leader_id == leader->id && st->applied == first->applied &&
		        st->digest == first->digest;
	}
	cluster_surveys_end(d->client->cluster);
	return same == up && leader->confirmed;
}

static int wait_for_nodes(const struct demo *d, size_t up, struct survey_leader *leader)
{
	uint64_t give_up_ms = clock_mono_ms() + READY_MS;

	while (!do_nodes_agree(d, up, leader))
		if (!cluster_await_event(d->client->cluster, POLL_MS, give_up_ms))
			return interrupts_pending() ? CTL_NO
			                         : report_demo_failure(d, d->dir,
			                                               "the nodes did not start in time");
	return CTL_DONE;
}

/* ---- the mount ---- */

/* Run a program, and discard its messages. Returns whether the program succeeded. */
static bool run_program(char *const argv[])
{
	struct rfs_err err = {0};
	pid_t pid;

	return process_spawn(argv, -1, &pid, &err) == 0 && subprocess_wait(pid) == 0;
}

/* Mount the temporary cluster. If that is not possible, the demo writes keys without a mount. */
static void try_mount(struct demo *d)
{
	char raftfs[PROCESS_PATH_MAX], options[160];
	char *argv[] = {raftfs, d->mount, "--cluster", d->toml, "-o", options, NULL};

	process_find_program("raftfs", raftfs);
	/* The top directory belongs to root, so let the mount show it as the user's (uid=). */
	(void)snprintf(options, sizeof(options), "uid=%u,gid=%u,logfile=%s/raftfs.log",
	               (unsigned)geteuid(), (unsigned)getegid(), d->dir);
	d->mounted = access("/dev/fuse", R_OK | W_OK) == 0 && run_program(argv);
	if (d->mounted)
		print_message(d, "  mounted at %s\n", d->mount);
	else
		print_message(
		        d,
		        "  (mounting is not possible here, so raftctl writes the keys instead)\n");
}

static int write_key(const struct demo *d, const char *key, const char *value)
{
	char path[256];
	FILE *f;

	if (!d->mounted)
		return cluster_change(
		        d->client->cluster,
		        cluster_put_op(key, &(struct cluster_modes){0}, value, strlen(value)), NULL,
		        NULL);
	(void)snprintf(path, sizeof(path), "%s/%s", d->mount, key);
	f = fopen(path, "we");
	if (f == NULL)
		return -errno;
	(void)fputs(value, f);
	return fclose(f) == 0 ? 0 : -errno;
}

static bool has_value(const struct demo *d, const char *key, const char *value)
{
	struct rfs_err err = {0};
	struct cluster_value v;
	bool has = cluster_value_get(d->client->cluster, key, &v, &err) == 0 &&
	           v.data.len == strlen(value) && memcmp(v.data.data, value, v.data.len) == 0;

	cluster_value_free(&v);
	return has;
}

/* ---- the steps ---- */

static int step_start(struct demo *d)
{
	struct survey_leader leader;
	int status = make_place(d);

	if (status == CTL_DONE)
		print_message(d, "1. Start three nodes that share a directory (in %s)\n", d->dir);
	for (raft_id id = 1; id <= NODES && status == CTL_DONE; id++)
		status = start_node(d, id);
	if (status != CTL_DONE || (d->client = local_client_open(d->cluster)) == NULL)
		return CTL_NO;
	d->client->cluster->timeout_ms = READY_MS;
	status = wait_for_nodes(d, NODES, &leader);
	if (status != CTL_DONE)
		return status;
	print_message(d, "  node %" PRIu64 " was elected leader, %" PRIu64 " ms after the start\n",
	              leader.id, clock_mono_ms() - d->started_ms);
	try_mount(d);
	return CTL_DONE;
}

static int step_write(struct demo *d)
{
	int rc = write_key(d, "color", "blue\n");

	print_message(d, d->mounted ? "\n2. Every key is a file: echo blue > mnt/color\n"
	                            : "\n2. raftctl set color blue\n");
	if (rc != 0 || !has_value(d, "color", "blue\n"))
		return report_demo_failure(d, "color", rfs_strerror(rc != 0 ? rc : -EIO));
	print_message(d, "  raftctl get color gives blue\n"
	                 "  when the write returned, two of the three nodes had it on disk\n");
	return CTL_DONE;
}

static int kill_leader(struct demo *d)
{
	struct survey_leader leader = {0};
	int status = wait_for_nodes(d, NODES, &leader);
	pid_t pid;

	if (status != CTL_DONE)
		return status;
	pid = local_node_pid(d->cluster, leader.id);
	if (pid == 0 || kill(pid, SIGKILL) != 0)
		return report_demo_failure(d, "killing the leader", "it does not run");
	d->killed = leader.id;
	print_message(d, "  meanwhile the leader, node %" PRIu64 ", is killed (kill -9)\n",
	              leader.id);
	return CTL_DONE;
}

static void name_key(unsigned i, char key[32], char value[32])
{
	(void)snprintf(key, 32, "key%02u", i);
	(void)snprintf(value, 32, "value %u\n", i);
}

static int step_kill(struct demo *d)
{
	char key[32], value[32];

	print_message(d, "\n3. Write %u keys, one after the other\n", KEYS);
	for (; d->written < KEYS && !interrupts_pending(); d->written++) {
		uint64_t begin_ms, ms;

		if (d->written == KILL_AT && kill_leader(d) != CTL_DONE)
			return CTL_NO;
		name_key(d->written, key, value);
		begin_ms = clock_mono_ms();
		if (write_key(d, key, value) != 0)
			return report_demo_failure(d, key, "could not be written");
		ms = clock_mono_ms() - begin_ms;
		d->longest_ms = ms > d->longest_ms ? ms : d->longest_ms;
		uv_sleep(KEY_EVERY_MS);
	}
	if (!interrupts_pending())
		print_message(d,
		              "  all %u writes succeeded; the slowest waited %" PRIu64
		              " ms for the new leader\n",
		              d->written, d->longest_ms);
	return CTL_DONE;
}

static int step_count(struct demo *d)
{
	struct survey_leader leader;
	char key[32], value[32];

	print_message(d, "\n4. Was anything lost?\n");
	for (unsigned i = 0; i < d->written; i++) {
		name_key(i, key, value);
		d->lost += !has_value(d, key, value);
	}
	if (wait_for_nodes(d, NODES - 1, &leader) != CTL_DONE)
		return CTL_NO;
	print_message(d, "  node %" PRIu64 " leads now; %u of %u keys have the right values\n",
	              leader.id, d->written - d->lost, d->written);
	return d->lost == 0 ? CTL_DONE : report_demo_failure(d, "keys", "some are lost");
}

static int step_return(struct demo *d)
{
	struct survey_leader leader;

	print_message(d, "\n5. Node %" PRIu64 " is started again\n", d->killed);
	if (start_node(d, d->killed) != CTL_DONE || wait_for_nodes(d, NODES, &leader) != CTL_DONE)
		return CTL_NO;
	print_message(d, "  it has caught up: all three nodes have the same state\n");
	return CTL_DONE;
}

/* Run a command of raftctl on the temporary cluster. */
static bool run_raftctl(struct demo *d, char *command, char *key, char *more)
{
	char raftctl[PROCESS_PATH_MAX];
	char *argv[] = {raftctl, "--cluster", d->toml, command, key, more, NULL};

	process_find_program("raftctl", raftctl);
	return run_program(argv);
}

static int step_undo(struct demo *d)
{
	char app[160];

	(void)snprintf(app, sizeof(app), "%s/app", d->mount);
	print_message(d, "\n6. A user removes the wrong directory\n");
	if (!run_raftctl(d, "set", "app/db.conf", "port = 5432") ||
	    !(d->mounted ? fsdir_remove_tree(app) == 0
	                 : run_raftctl(d, "delete", "app", "--recursive")) ||
	    has_value(d, "app/db.conf", "port = 5432"))
		return report_demo_failure(d, "app", "could not be created and removed");
	print_message(d, d->mounted ? "  rm -r mnt/app\n" : "  raftctl delete --recursive app\n");
	if (!run_raftctl(d, "undo", "app", NULL) || !has_value(d, "app/db.conf", "port = 5432"))
		return report_demo_failure(d, "app", "raftctl undo did not restore it");
	print_message(d, "  raftctl undo app\n"
	                 "  app/db.conf is back; 'raftctl log' shows who removed it, and when\n");
	return CTL_DONE;
}

/* Run the steps of the demo. On a terminal, pause after each step, so that the user can read. */
static int run_steps(struct demo *d)
{
	static int (*const steps[])(struct demo *) = {step_start, step_write,  step_kill,
	                                              step_count, step_return, step_undo};
	bool slow = isatty(STDOUT_FILENO) && !d->ctl->args.json;
	int status = CTL_DONE;

	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]) && status == CTL_DONE; i++) {
		status = steps[i](d);
		if (slow)
			(void)cluster_pause(d->ctl->cluster, PAUSE_MS, CLUSTER_NO_DEADLINE);
		if (interrupts_pending())
			return ctl_error(d->ctl, CTL_NO, "demo: interrupted");
	}
	return status;
}

/* Stop the demo's nodes and delete its files, even after a failure. */
static void clean_up(struct demo *d)
{
	char *argv[] = {"fusermount3", "-u", "-z", d->mount, NULL};
	size_t n;
	int rc;

	if (d->mounted && umount2(d->mount, MNT_DETACH) != 0)
		(void)run_program(argv);
	ctl_free_second(d->ctl, d->client);
	if (d->cluster->cfg.n_nodes > 0)
		(void)local_stop_all(d->cluster, &n);
	rc = d->dir[0] != '\0' ? fsdir_remove_tree(d->dir) : 0;
	if (rc != 0)
		(void)ctl_error(d->ctl, CTL_NO, "demo: cannot delete the directory %s: %s", d->dir,
		                rfs_strerror(rc));
}

static int demo_run(struct ctl *ctl)
{
	struct local_cluster cluster = {.ctl = ctl};
	struct demo d = {.ctl = ctl, .cluster = &cluster, .started_ms = clock_mono_ms()};
	int status;

	(void)interrupts_catch(); /* Ctrl-C must not prevent clean_up() */
	status = run_steps(&d);
	clean_up(&d);
	if (status == CTL_DONE && ctl->args.json)
		ctl_json_print(json_pack("{s:i, s:i, s:I, s:b, s:I}", "written", (int)d.written,
		                         "lost", (int)d.lost, "longest_write_ms",
		                         (json_int_t)d.longest_ms, "mounted", d.mounted, "took_ms",
		                         (json_int_t)(clock_mono_ms() - d.started_ms)));
	else if (status == CTL_DONE)
		print_message(&d,
		              "\nThe nodes are stopped, and %s is deleted. The demo took %.1f s.\n"
		              "To start your own cluster: make up, or raftctl cluster start\n",
		              d.dir, (double)(clock_mono_ms() - d.started_ms) / 1000);
	return status;
}

static const char details[] =
        "  raftctl demo\n"
        "\n"
        "Starts three nodes and a mount in a temporary directory, writes keys, kills the\n"
        "leader, and checks that no key is lost. It removes a directory, and undoes that. Then\n"
        "it deletes everything it created. It takes less than 20 seconds. Without /dev/fuse it\n"
        "runs without the mount.\n"
        "\n"
        "Exit codes: 0 nothing was lost; 1 failed or interrupted; 2 wrong usage.\n";

const struct ctl_command cmd_demo = {
        .name = "demo",
        .operands = "",
        .summary = "show that nothing is lost when the leader fails",
        .details = details,
        .ignores = CTL_OPTIONS_FILE | CTL_OPTIONS_CONNECTION,
        .offline = true,
        .run = demo_run,
};
