#include "run.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/check.h"
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../base/process/service_manager.h"
#include "../../process/runner/runner.h"
#include "../shortlist.h"
#include "boot.h"
#include "claim.h"
#include "volume.h"

/* Choose the name under which this host reports. With TLS, it is the name of the certificate, or CERTIFICATE:NAME with
 * --name. Without TLS, it is --name or the host name. */
static void name_host(const struct machine *m, char name[SYNC_NAME_BYTES])
{
	const char *given = m->request.name;

	if (cluster_certificate(m->cluster) != NULL)
		(void)snprintf(name, SYNC_NAME_BYTES, "%s%s%s", cluster_cert_name(m->cluster),
		               given != NULL ? ":" : "", given != NULL ? given : "");
	else if (given != NULL || gethostname(name, SYNC_NAME_BYTES) != 0 || name[0] == '\0')
		(void)snprintf(name, SYNC_NAME_BYTES, "%s", given != NULL ? given : "localhost");
	for (char *slash; (slash = strchr(name, '/')) != NULL;)
		*slash = '-';
}

static uint64_t hash_test(const struct sync_request *r)
{
	const uint64_t numbers[] = {r->test_timeout_ms, r->health_wait_ms, r->health_for_ms,
	                            r->owner.uid, r->owner.gid};
	uint64_t hash = XXH3_64bits(numbers, sizeof(numbers));

	for (size_t i = 0; i <= SYNC_HEALTH; i++)
		hash = XXH3_64bits_withSeed(
		        r->commands[i], r->commands[i] != NULL ? strlen(r->commands[i]) : 0, hash);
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
	const struct sync_request *r = &m->request;
	char name[SYNC_NAME_BYTES];
	const struct sync_settings settings = {
	        .key = r->key,
	        .name = name,
	        .mode = r->mode,
	        .turns = r->turns,
	        .quiet_ms = r->quiet_ms,
	        .repeat_ms = r->repeat_ms,
	        .random = clock_random_u64() | 1,
	        .commands = hash_test(r),
	        .machine = hash_machine_id(),
	        .has_reload = r->commands[SYNC_RELOAD] != NULL,
	        .has_health_check = r->commands[SYNC_HEALTH] != NULL,
	        .health_wait_ms = r->health_wait_ms,
	        .health_for_ms = r->health_for_ms,
	        .canary_ms = r->canary_ms,
	        .health_pause_ms = SYNC_HEALTH_PAUSE_MS,
	        .health_every_ms = SYNC_HEALTH_EVERY_MS,
	        .inspect_ms = SYNC_INSPECT_MS,
	        .repair_ms = SYNC_REPAIR_MS,
	        .few_hosts = SYNC_FEW_HOSTS,
	        .cluster = m->cluster,
	        .shell = &machine_shell,
	        .ctx = m,
	};
	enum sync_end end;

	name_host(m, name);
	if (r->mode == SYNC_FOREVER)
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
	const enum unit_state state =
	        service_inspect(m->connection, m->request.service, m->request.must_service_exist)
	                .state;

	return state == UNIT_STOPPED || state == UNIT_DUE || state == UNIT_JOB ||
	       (state == UNIT_UNKNOWN && !m->request.has_no_service);
}

/* Only a new version needs the owner, so an unknown owner prevents no rollback. After an error, systemd restarts sync. */
static int find_owner_and_connect(struct machine *m, struct rfs_err *err)
{
	struct sync_request *r = &m->request;
	const char *why = NULL;

	if (r->lacks_owner) {
		boot_wait_for_unit(m->connection, "nss-user-lookup.target",
		                   clock_mono_ms() + m->cluster->timeout_ms);
		why = sync_request_find_owner(r);
	}
	if (why != NULL)
		return rfs_err_set(err, -ENOENT, "cannot use the owner %s: %s", r->owner_name, why);
	return sync_connection_open(&m->files, m->caller, err);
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
	if (m->request.mode == SYNC_FOREVER) {
		service_manager_notify("READY=1");
		service_manager_flush();
	}
	rc = claim_restore_dir(m, err);
	return rc != 0 ? rc : run_agent(m, err);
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
		rc = m->request.mode == SYNC_PREPARE ? prepare_dir(m, err) : keep_dir(m, err);
	if (rc == 0 || rc == -EALREADY)
		m->caller->on_result(m->caller->ctx, m->state.dir, m->stored.good.number,
		                     rc == 0 && m->view.has_changed);
	rescuer_dismiss(&m->rescuer);
	if (is_claimed && rc != 0 && (m->request.mode == SYNC_ONCE || m->refusal.code != 0) &&
	    has_tested_nothing(m))
		state_remove_new(&m->state);
	claim_release_dir(m);
	unit_lock_close(&m->steps.lock);
	m->steps.unit.state = UNIT_UNKNOWN;
	return rc == -EALREADY ? 0 : rc;
}

static void turn_loop(void *cluster)
{
	cluster_turn(cluster, 0);
}

/* Start over whenever the state on the disk or the connection must be opened again. */
static int run_machine(struct machine *m, struct rfs_err *err)
{
	struct volume volume = {""};
	int rc;

	m->steps = (struct steps){m->caller, &m->request, .state = &m->state};
	m->state = (struct state_dir){m->request.key, .log = m->caller->log};
	m->view = (struct view){&m->state, m->request.may_replace,
	                        .has_reload = m->request.commands[SYNC_RELOAD] != NULL};
	disk_set_tick(turn_loop, m->cluster);
	do {
		m->is_damaged = m->is_muted = false;
		rc = volume_wait(&volume, m->caller, &m->request, err);
		if (rc == 0)
			rc = claim_and_run(m, err);
		rfs_check(m->rescuer.pid == 0);
		if (m->is_muted)
			connection_close(m->connection);
	} while ((m->is_damaged || m->is_muted) && runner_stop_signal() == 0);
	disk_set_tick(NULL, NULL);
	return rc;
}

int sync_run(const struct sync_request *request, const struct sync_caller *caller, int *signum,
             struct failure *f)
{
	struct rfs_err err = {0};
	struct machine *m;
	int rc;

	rfs_check(request->key[0] != '\0' && request->dir[0] != '\0');
	rfs_check(request->turns > 0 ? request->repeat_ms == 0 : request->canary_ms == 0);
	*signum = 0;
	if (request->must_service_exist &&
	    service_inspect(caller->connection, request->service, true).state == UNIT_MISSING)
		return failure_set(f, RFS_ECONFIG, "sync: systemd has no service %s",
		                   request->service);
	m = mem_zalloc(sizeof(*m));
	m->request = *request;
	m->caller = caller;
	m->connection = caller->connection;
	m->cluster = &caller->connection->cluster;
	runner_catch_signals();
	rc = run_machine(m, &err);
	*signum = runner_release_signals();
	free(m);
	if (rc == 0 || (*signum != 0 && request->mode == SYNC_FOREVER))
		return 0;
	err.code = rc;
	return failure_take(f, &err);
}
