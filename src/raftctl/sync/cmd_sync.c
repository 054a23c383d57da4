/* The command 'raftctl sync', which keeps the local directory DIR equal to a directory in the cluster. The *agent*
 * (src/sync/agent.h) decides what to do, and the modules below carry it out on this host. Each module uses only those
 * listed before it.
 *
 * In directory/:
 *   disk.h       operations on local directory trees
 *   pack.h       the format of the state file
 *   manifest.h   lists of files
 *   copies.h     the *copies*: the versions that are stored on this host
 *   state.h      the directory that holds the state file
 *   fetch.h      downloads a version; attributes.h chooses its owners and modes
 *   survey.h     scans DIR
 *   writer.h     writes and removes files in DIR
 *   aside.h      sets the user's own files aside
 *   view.h       puts the files of a copy into DIR
 *   drift.h      detects local edits
 *   upkeep.h     repairs copies, and erases files after `raftctl destroy`
 *   preview.h    shows a copy in DIR to the --check command only
 *   migrate.h    converts the state that release 1.1.0 wrote
 *
 * In this directory:
 *   options.h    parses the command line; settings_file.h parses the settings file
 *   consent.h    asks before the user's files are replaced
 *   steps.h      runs the user's commands; service.h queries the systemd unit, and unit_lock.h reserves it
 *   rescue.h     rolls back if sync is killed during a test
 *   machine.h    the agent's callbacks
 *   claim.h      locks DIR, and loads its state
 *
 * At startup, boot.h and volume.h wait for the file systems. connection.h reconnects when the cluster file or the
 * certificate is replaced. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../base/process/service_manager.h"
#include "../../sync/board.h"
#include "../core/output.h"
#include "../../process/runner/runner.h"
#include "../../sync/host/boot.h"
#include "../../sync/host/claim.h"
#include "cluster_calls.h"
#include "../../sync/directory/disk.h"
#include "../../sync/directory/view.h"
#include "../../sync/host/volume.h"

static void name_host(const struct machine *m, char name[SYNC_NAME_BYTES])
{
	const char *given = m->options.name;

	if (m->ctl->connection->tls != NULL)
		(void)snprintf(name, SYNC_NAME_BYTES, "%s%s%s", cluster_cert_name(m->ctl->cluster),
		               given != NULL ? ":" : "", given != NULL ? given : "");
	else if (given != NULL || gethostname(name, SYNC_NAME_BYTES) != 0 || name[0] == '\0')
		(void)snprintf(name, SYNC_NAME_BYTES, "%s", given != NULL ? given : "localhost");
	for (char *slash; (slash = strchr(name, '/')) != NULL;)
		*slash = '-';
}

static uint64_t hash_test(const struct sync_options *o)
{
	const uint64_t numbers[] = {o->test_timeout_ms, o->health_wait_ms, o->health_for_ms,
	                            o->owner.uid, o->owner.gid};
	uint64_t hash = XXH3_64bits(numbers, sizeof(numbers));

	for (size_t i = 0; i <= SYNC_HEALTH; i++)
		hash = XXH3_64bits_withSeed(
		        o->commands[i], o->commands[i] != NULL ? strlen(o->commands[i]) : 0, hash);
	return hash;
}

static uint64_t hash_machine_id(void)
{
	const int fd = open("/etc/machine-id", O_RDONLY | O_CLOEXEC);
	char id[64];
	const ssize_t n = fd >= 0 ? read(fd, id, sizeof(id)) : 0;

	if (fd >= 0)
		(void)close(fd);
	return n > 0 ? XXH3_64bits(id, (size_t)n) : 0;
}

static int run_agent(struct machine *m, struct rfs_err *err)
{
	const struct sync_options *o = &m->options;
	const struct sync_cluster cluster = ctl_sync_cluster(m->ctl);
	char name[SYNC_NAME_BYTES];
	const struct sync_settings settings = {
	        .key = o->key,
	        .name = name,
	        .mode = o->mode,
	        .turns = o->turns,
	        .quiet_ms = o->quiet_ms,
	        .repeat_ms = o->repeat_ms,
	        .random = clock_random_u64() | 1,
	        .commands = hash_test(o),
	        .machine = hash_machine_id(),
	        .has_reload = o->commands[SYNC_RELOAD] != NULL,
	        .has_health_check = o->commands[SYNC_HEALTH] != NULL,
	        .health_wait_ms = o->health_wait_ms,
	        .health_for_ms = o->health_for_ms,
	        .canary_ms = o->canary_ms,
	        .health_pause_ms = SYNC_HEALTH_PAUSE_MS,
	        .health_every_ms = SYNC_HEALTH_EVERY_MS,
	        .inspect_ms = SYNC_INSPECT_MS,
	        .repair_ms = SYNC_REPAIR_MS,
	        .few_hosts = SYNC_FEW_HOSTS,
	        .client = m->ctl->cluster->client,
	        .cluster = &cluster,
	        .shell = &machine_shell,
	        .ctx = m,
	};
	enum sync_end end;

	name_host(m, name);
	if (o->mode == SYNC_FOREVER)
		machine_log(m, "keeping %s up to date, as host %s", m->state.dir, name);
	end = sync_agent_run(&settings, &m->stored, err);
	m->is_muted = end == SYNC_END_MUTED;
	if (m->refusal.code != 0)
		*err = m->refusal;
	return end == SYNC_END_DONE ? 0 : err->code;
}

/* Whether the service that reads the synced directory has yet to start. Only then does `sync --prepare` fetch the first
 * version. A service that is already running would need a reload, and `sync --prepare` never reloads. */
static bool is_before_start(const struct machine *m)
{
	const enum unit_state state = service_inspect(m->ctl, m->options.service).state;

	return state == UNIT_STOPPED || state == UNIT_DUE || state == UNIT_JOB ||
	       (state == UNIT_UNKNOWN && !m->options.has_no_service);
}

/* Only a new version needs the owner, so an unknown owner prevents no rollback. After an error, systemd restarts sync. */
static int find_owner_and_connect(struct machine *m, struct rfs_err *err)
{
	struct sync_options *o = &m->options;
	const char *why = NULL;

	if (o->lacks_owner) {
		boot_wait_for_unit(m->ctl, "nss-user-lookup.target",
		                   clock_mono_ms() + m->ctl->cluster->timeout_ms);
		why = sync_options_find_owner(o);
	}
	if (why != NULL)
		return rfs_err_set(err, -ENOENT, "cannot use the owner %s: %s", o->owner_name, why);
	return sync_connection_open(&m->connection, m->ctl, err);
}

static int prepare_dir(struct machine *m, struct rfs_err *err)
{
	int rc = claim_restore_dir(m, err);

	if (rc != 0 || view_has_version(&m->view) || !is_before_start(m))
		return rc;
	rc = find_owner_and_connect(m, err);
	return rc != 0 ? rc : run_agent(m, err);
}

static int keep_dir(struct machine *m, struct rfs_err *err)
{
	int rc = find_owner_and_connect(m, err);

	if (rc != 0) {
		(void)claim_restore_dir(m, &(struct rfs_err){0});
		return rc;
	}
	if (m->options.mode == SYNC_FOREVER) {
		service_manager_notify("READY=1");
		service_manager_flush();
	}
	rc = claim_restore_dir(m, err);
	return rc != 0 ? rc : run_agent(m, err);
}

static void print_json(const struct machine *m, bool has_changed)
{
	json_t *o = json_pack("{s:I, s:b}", "version", (json_int_t)m->stored.good.number, "changed",
	                      has_changed);

	ctl_json_print(ctl_json_with_path("key", m->options.key,
	                                  ctl_json_with_path("dir", m->state.dir, o)));
}

static bool has_tested_nothing(const struct machine *m)
{
	return m->stored.good_copy == 0 && m->stored.testing.id == 0 && m->stored.n_failures == 0 &&
	       !view_has_version(&m->view);
}

static int claim_and_run(struct machine *m, struct rfs_err *err)
{
	int rc = claim_dir(m, err);
	const bool is_claimed = rc == 0;

	if (rc == 0)
		rc = m->options.mode == SYNC_PREPARE ? prepare_dir(m, err) : keep_dir(m, err);
	if (m->ctl->args.json && (rc == 0 || rc == -EALREADY))
		print_json(m, rc == 0 && m->view.has_changed);
	rescuer_dismiss(&m->rescuer);
	if (is_claimed && rc != 0 && (m->options.mode == SYNC_ONCE || m->refusal.code != 0) &&
	    has_tested_nothing(m))
		state_remove_new(&m->state);
	claim_release_dir(m);
	unit_lock_close(&m->steps.lock);
	m->steps.unit.state = UNIT_UNKNOWN;
	return rc == -EALREADY ? 0 : rc;
}

static void turn_loop(void *ctl)
{
	cluster_turn(((struct ctl *)ctl)->cluster, 0);
}

static int run_machine(struct machine *m)
{
	const struct sync_options *o = &m->options;
	struct rfs_err err = {0};
	struct volume volume = {""};
	int rc, signum;

	if (o->must_service_exist && service_inspect(m->ctl, o->service).state == UNIT_MISSING)
		return ctl_error(m->ctl, CTL_USAGE, "sync: systemd has no service %s", o->service);
	m->steps = (struct steps){.ctl = m->ctl, .options = o, .state = &m->state};
	m->state.key = o->key;
	m->view = (struct view){&m->state, o->may_replace,
	                        .has_reload = o->commands[SYNC_RELOAD] != NULL};
	runner_catch_signals();
	disk_set_tick(turn_loop, m->ctl);
	do {
		m->is_damaged = m->is_muted = false;
		rc = volume_wait(&volume, m->ctl, o, &err);
		if (rc == 0)
			rc = claim_and_run(m, &err);
		if (m->is_muted)
			connection_close(m->ctl->connection);
	} while ((m->is_damaged || m->is_muted) && runner_stop_signal() == 0);
	disk_set_tick(NULL, NULL);
	signum = runner_release_signals();
	runner_die_of(m->ctl, signum);
	if (rc == 0 || (signum != 0 && o->mode == SYNC_FOREVER))
		return CTL_DONE;
	err.code = rc;
	return ctl_print_failure(m->ctl, &err);
}

static int sync_run(struct ctl *ctl)
{
	struct machine *m = mem_zalloc(sizeof(*m));
	int status;

	boot_wait_for_file_systems(ctl);
	status = sync_options_take(ctl, &m->options);
	m->ctl = ctl;
	if (status == CTL_DONE)
		status = run_machine(m);
	settings_file_free(&m->options.file);
	free(m);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_COMMAND(OPT_CHECK, "check each new version with this shell command"),
        OPTION_COMMAND(OPT_EXEC, "reload the service with this shell command"),
        OPTION_COMMAND(OPT_HEALTH, "check the service's health regularly with this shell command"),
        OPTION_FLAG(OPT_ONE_AT_A_TIME,
                    "rolling update: one host at a time, stopping at the first failure"),
        OPTION_NUMBER(OPT_AT_A_TIME, "N", 1, SYNC_TURNS_MAX,
                      "rolling update with up to N hosts at a time"),
        OPTION_TIME(OPT_CANARY_TIME, "TIME", 0, OPTION_DAY_MS,
                    "run each version on one host this long before the others load it"),
        OPTION_FLAG(OPT_ONCE, "exit when DIR is up to date"),
        OPTION_FLAG(OPT_PREPARE, "before the service starts: fill DIR if necessary, then exit"),
        OPTION_PATH(OPT_SETTINGS, "FILE",
                    "read key, dir and options from a file of NAME = VALUE lines"),
        OPTION_TEXT(OPT_SERVICE, "UNIT",
                    "monitor this systemd unit, and start it if a version crashes it"),
        OPTION_TEXT(OPT_NAME, "NAME",
                    "set a unique name if hosts share a certificate or host name"),
        OPTION_TEXT(OPT_OWNER, "USER[:GROUP]", "set the owner of all files"),
        OPTION_FLAG(OPT_IN_PLACE, "replace files one by one, and leave other files in DIR alone"),
        OPTION_TIME(OPT_QUIET_TIME, "TIME", 0, OPTION_DAY_MS,
                    "wait until KEY is unchanged for this long (default: 500ms)"),
        OPTION_TIME(OPT_RETRY_EVERY, "TIME", 1, OPTION_DAY_MS,
                    "retry a failed version this often (not in a rolling update)"),
        OPTION_TIME(OPT_TEST_TIMEOUT, "TIME", 1, OPTION_DAY_MS,
                    "timeout for each shell command (default: 60s)"),
        OPTION_TIME(OPT_HEALTH_WAIT, "TIME", 0, OPTION_DAY_MS,
                    "how long the health check may fail after a reload (default: 5s)"),
        OPTION_TIME(OPT_HEALTH_FOR, "TIME", 0, OPTION_DAY_MS,
                    "how long to watch health (default: 1s longer than --check took)"),
        OPTION_FLAG(OPT_REPORT_OUTPUT,
                    "publish the end of a failed command's output; may expose secrets"),
        OPTION_FLAG(OPT_FORCE, "move files in DIR aside (with --in-place: only conflicting ones)"),
        OPTION_FLAG(OPT_YES, "the same as --force"),
        {0},
};

static const char details[] =
        "  raftctl sync nginx /etc/nginx/site --check 'nginx -t' --one-at-a-time \\\n"
        "      --exec 'reload-and-wait nginx' --health 'curl -fs -m 5 localhost/health'\n"
        "  raftctl sync secrets/app /run/app --once --owner app\n"
        "  raftctl sync --settings /etc/raftfs/sync/nginx.conf\n"
        "\n"
        "Keeps the local directory DIR identical to the cluster's directory KEY, until stopped.\n"
        "Each version is applied atomically, or file by file if a program watches DIR. DIR keeps\n"
        "its files during an outage, and local edits are reverted. To copy files into the\n"
        "cluster, use 'raftctl deploy'.\n"
        "\n"
        "If the command of --check, --exec or --health fails for a new version, sync rolls back\n"
        "to the last good version and reloads again. The command of --check sees the new\n"
        "files in DIR. All three commands get the environment variables RAFTFS_SYNC_KEY,\n"
        "RAFTFS_SYNC_DIR and RAFTFS_SYNC_VERSION.\n"
        "--exec must fail if the service did not load the new files. For nginx and HAProxy, use\n"
        "the script reload-and-wait from /usr[/local]/share/doc/raftfs/examples/recipes.\n"
        "\n"
        "A rolling update stops as soon as a version fails on one host. A host needs an update\n"
        "slot to load a version, and keeps the slot until its service works again. There is one\n"
        "slot with --one-at-a-time, and there are N with --at-a-time N. 'raftctl rollout' shows\n"
        "the status of each host. A host needs read access to KEY, and for a rolling update,\n"
        "write access to .raftfs-sync/KEY.\n"
        "\n"
        "To run sync as a service, write /etc/raftfs/sync/NAME.conf, and enable the unit\n"
        "raftfs-sync@NAME. The file can also set cluster, ca, cert, cert-key and timeout.\n"
        "\n"
        "If you add --json to --once or --prepare, sync prints an object with the fields key,\n"
        "dir, version and changed.\n"
        "\n"
        "Exit codes: 0 DIR is up to date (with --prepare, any version is enough); 1 the version\n"
        "failed, KEY is missing, or another sync manages DIR; 2 wrong usage or settings, or DIR\n"
        "has files that sync did not create; 3 no response; 4 permission denied. Without --once\n"
        "or --prepare, sync keeps running after failed versions and cluster errors.\n";

const struct ctl_command cmd_sync = {
        .name = "sync",
        .operands = "[KEY DIR]",
        .summary = "keep a local directory up to date, and test each version",
        .details = details,
        .operands_max = 2,
        .options = options,
        .offline = true,
        .notices_revocation = true,
        .run = sync_run,
        .kinds = {OPERAND_KEY, OPERAND_FILE},
};
