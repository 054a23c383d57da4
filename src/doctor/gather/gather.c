/* Runs the steps that gather the facts, and watches the cluster until it has settled. */
#include "gather.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "../../backup/backup_volume.h"
#include "../../base/clock.h"
#include "../../client/health/warnings.h"
#include "../../host/setup/host_local.h"
#include "../../tls/host_files.h"
#include "../../base/process/probe.h"
#include "../../cluster/cluster.h"
#include "../../cluster/own_rights.h"
#include "../../host/addresses/host_clone.h"

static bool is_fully_connected(const struct survey *s)
{
	SCOPED(buf_free) struct buf links = {0};
	const bool has_broken_link = warnings_put_links(s, &links);

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (n->hidden || strcmp(n->status.role, "removed") == 0)
			continue;
		if (!n->reachable || n->status.last == 0)
			return false;
		for (size_t k = 0; k < n->status.n_members; k++)
			if (!n->status.members[k].up)
				return false;
	}
	return !has_broken_link && tolerance_of_survey(s).has_quorum;
}

/* Whether a node of this host has only just started. Its response proves little, because a node in a restart loop also
 * responds for a moment after each start. */
static bool has_new_node(const struct facts *f)
{
	for (size_t i = 0; i < f->n_nodes; i++) {
		const struct survey_node *n = facts_answer_of(f, f->nodes[i].at.id);

		if (n != NULL && n->status.uptime_ms < FACTS_STEADY_MS)
			return true;
	}
	return false;
}

static void gather_locks(struct facts *f, uint64_t timeout_ms)
{
	for (size_t i = 0; i < f->n_nodes; i++)
		gather_lock(&f->nodes[i], timeout_ms);
}

/* Ask the nodes repeatedly until the cluster looks healthy, or `timeout_ms` has passed. So only faults that outlast the
 * timeout are reported. A shorter one may just be an election or a reconnect, especially on a busy host. */
static void watch_cluster(struct facts *f, struct connection *connection, uint64_t timeout_ms)
{
	uint64_t deadline_ms = clock_mono_ms() + timeout_ms;
	uint64_t patience_ms = clock_mono_ms() + 2ull * FACTS_STUCK_MS;

	for (;;) {
		bool is_behind;

		f->survey = cluster_survey(&connection->cluster, timeout_ms, timeout_ms);
		gather_locks(f, timeout_ms);
		is_behind = gather_progress(f, clock_mono_ms());
		if (interrupts_pending() ||
		    (!is_behind && is_fully_connected(f->survey) && !has_new_node(f)))
			return;
		/* Normally stop at the deadline. If the only fault is a lagging node, continue until `patience_ms`,
		 * because a short timeout is not enough to show whether that node is stuck. */
		if (clock_mono_ms() >= deadline_ms &&
		    (clock_mono_ms() >= patience_ms || !is_behind ||
		     !is_fully_connected(f->survey)))
			return;
		survey_end(f->survey);
		uv_sleep(GATHER_AGAIN_MS);
	}
}

/* Drop the nodes that this host no longer runs from f->nodes. A cluster file that was written by hand may still list a
 * node that was removed, or that has moved to another host. */
static void forget_outdated_nodes(struct facts *f)
{
	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++) {
		const struct node_facts *own = facts_own_node(f, n->at.id);

		if (own != NULL && n->hidden && !own->lacks_address &&
		    own->lock.failure.code != -ENOTUNIQ && config_same_address(&own->at, &n->at))
			f->nodes[own - f->nodes] = f->nodes[--f->n_nodes];
	}
}

/* ---- backups, access rules and the quota ---- */

static int probe_file(const void *path, void *)
{
	return access(path, F_OK) == 0 ? 0 : -errno;
}

static int probe_newest_backup(const void *cluster_file, void *found)
{
	own_backups_find_newest(cluster_file, backup_dir_read_index, found);
	return 0;
}

static int probe_volume(const void *cluster_file, void *err)
{
	struct backup_plan plan = {0};

	if (own_backups_load_plan(cluster_file, &plan, &(struct rfs_err){0}) == 0 &&
	    plan.enabled_s != 0)
		(void)backup_volume_check(&plan, err);
	return 0;
}

static void gather_backups(struct facts *f, uint64_t timeout_ms)
{
	const struct survey_node *own = facts_answer_of(f, f->host.id);
	struct unit_facts timer = {.name = HOST_BACKUP_TIMER};

	if (!f->has_record || own == NULL)
		return;
	(void)probe_run(f->config_path, &f->backup_volume_err, sizeof(f->backup_volume_err),
	                timeout_ms, probe_volume);
	if (!tolerance_of_survey(f->survey).has_quorum)
		(void)probe_run(f->config_path, &f->newest_backup, sizeof(f->newest_backup),
		                timeout_ms, probe_newest_backup);
	f->lacks_backup_file =
	        own->status.backup.good_s != 0 && probe_run(own->status.backup.file, &(char){0}, 1,
	                                                    timeout_ms, probe_file) == -ENOENT;
	if (!f->has_services)
		return;
	gather_unit(&timer);
	f->is_backup_timer_off = timer.err.code == 0 && (strcmp(timer.state, "dead") == 0 ||
	                                                 strcmp(timer.at_boot, "enabled") != 0);
}

static void gather_rights(struct facts *f, struct connection *connection, uint64_t timeout_ms)
{
	struct own_rights rights;
	SCOPED(buf_free) struct buf saved = {0};

	connection->cluster.timeout_ms = timeout_ms;
	if (f->survey != NULL && cluster_is_limited(&connection->cluster) &&
	    tolerance_of_survey(f->survey).reaches_leader &&
	    own_rights_get(&connection->cluster, &rights) == 0) {
		f->rights = rights.table;
		f->rights_id = rights.id;
		(void)snprintf(f->cert_name, sizeof(f->cert_name), "%s",
		               cluster_cert_name(&connection->cluster));
		free(rights.view);
	} else if (facts_is_managed(f)) {
		host_files_read_rights(f->cfg.tls.managed, &saved);
		f->rights = saved.len > 0 ? access_decode(saved.data, saved.len) : NULL;
	}
}

static int probe_root(const void *mount, void *result)
{
	struct root_facts *root = result;
	struct statvfs fs;
	struct stat st;

	if (access(mount, W_OK) != 0 && errno == EACCES && stat(mount, &st) == 0 &&
	    statvfs(mount, &fs) == 0 && (fs.f_flag & ST_RDONLY) == 0)
		*root = (struct root_facts){true, st.st_uid, st.st_mode & 07777};
	return 0;
}

static void gather_root_permissions(struct facts *f, uint64_t timeout_ms)
{
	for (size_t i = 0; f->user != 0 && i < f->n_mounts; i++) {
		struct mount_facts *m = &f->mounts[i];

		if (m->code == 0 && !m->status.is_cut_off)
			(void)probe_run(m->path, &m->root, sizeof(m->root), timeout_ms, probe_root);
	}
}

static void gather_quota(struct facts *f, struct connection *connection)
{
	struct fs_quota q;
	struct reader r;

	if (f->survey == NULL || !tolerance_of_survey(f->survey).reaches_leader)
		return;
	(void)cluster_ask_data(&connection->cluster, &(struct fs_op){.kind = FS_OP_QUOTA_LIST}, &r);
	while (fs_quota_next(&r, &q))
		if (q.path.len == 0)
			f->quota = q;
	f->quota.path = (struct fs_str){0};
}

void gather_facts(struct facts *f, struct connection *connection,
                  const struct connection_target *target, uint64_t timeout_ms)
{
	f->user = geteuid();
	(void)gethostname(f->hostname, sizeof(f->hostname) - 1);
	gather_host(f, target);
	/* host_has_original() may ask the nodes again. */
	f->host.dialog = connection->dialog;
	f->host.timeout_ms = connection->cluster.timeout_ms;
	f->host.machine = &host_local;
	gather_own_nodes(f);
	gather_locks(f, timeout_ms);
	if (f->config_err.code == 0 && connection_open(connection, target, &f->survey_err) == 0)
		watch_cluster(f, connection, timeout_ms);
	if (f->survey != NULL && !facts_is_managed(f))
		forget_outdated_nodes(f);
	for (size_t i = 0; i < f->n_nodes && !interrupts_pending(); i++)
		gather_node(f, &f->nodes[i], timeout_ms);
	gather_wrong_addresses(f, &target->tls, timeout_ms);
	gather_senders(f, timeout_ms);
	if (f->has_record && host_has_node(&f->host) && f->survey != NULL)
		f->has_original = host_has_original(&f->host, f->survey);
	gather_split(f, connection->dialog, timeout_ms);
	gather_certificates(f, timeout_ms);
	gather_rights(f, connection, timeout_ms);
	gather_quota(f, connection);
	if (f->survey != NULL && tolerance_of_survey(f->survey).reaches_leader)
		(void)conflicts_read(&connection->cluster, &f->conflicts);
	if (f->survey != NULL && !interrupts_pending())
		mount_list_fetch(&connection->cluster, f->survey, &f->all_mounts);
	if (f->config_err.code == 0)
		gather_mounts(f, timeout_ms);
	gather_root_permissions(f, timeout_ms);
	gather_backups(f, timeout_ms);
	if (f->has_record)
		old_data_find(&f->old_data, &f->host, timeout_ms);
	f->now_s = time(NULL);
	if (f->survey != NULL && !interrupts_pending())
		gather_sync(f, connection);
	if (f->survey != NULL)
		gather_clocks(f, &connection->cluster, timeout_ms);
}
