/* Compares the version of this raftctl with those of the nodes and of other hosts' mounts. */
#include <string.h>
#include "../../base/log.h"
#include "../../cluster/old_hosts.h"
#include "advice.h"

/* Report a node that runs a different release than this raftctl. This is only a warning, because different releases
 * work together, as they must during an upgrade. */
static void report_other_version(struct diagnosis *d, const struct survey_node *n)
{
	report_add(d->report, FINDING_WARNING,
	           "node %llu is running version %s, but this raftctl is version %s", ull(n->at.id),
	           n->status.version, RAFTFS_VERSION);
	if (strverscmp(n->status.version, RAFTFS_VERSION) > 0)
		advise_installing(d);
	else if (d->facts->has_record)
		report_elsewhere(d->report, STEP_FIX, SHELL_LITERAL("raftctl upgrade"),
		                 "on %s, after installing this version there", n->at.host);
	else
		report_elsewhere(d->report, STEP_FIX,
		                 SHELL_LINE("systemctl", "restart",
		                            shell_format("raftd@%llu", ull(n->at.id)).text),
		                 "on %s, after installing this version there", n->at.host);
}

/* Whether `m` is a mount on this host. Such mounts are skipped here, because diagnose_mount.c reports them. */
static bool is_own_mount(const struct wire_mount *m, const void *facts)
{
	const struct facts *f = facts;

	for (size_t i = 0; i < f->n_mounts; i++)
		if (strcmp(m->hostname, f->hostname) == 0 &&
		    strcmp(m->mount_point, f->mounts[i].path) == 0)
			return true;
	return false;
}

static void report_old_mounts(struct diagnosis *d)
{
	struct old_hosts hosts = {0};

	if (mount_list_is_unread(&d->facts->all_mounts)) {
		report_add(d->report, FINDING_WARNING, MOUNT_LIST_UNREAD);
		advise_doctor(d, "queries the nodes again");
	}
	old_hosts_add_mounts(&hosts, d->survey, &d->facts->all_mounts, is_own_mount, d->facts);
	if (hosts.older.n > 0) {
		report_add(d->report, FINDING_WARNING,
		           "these hosts still need to be upgraded to version %s: %s",
		           RAFTFS_VERSION, (const char *)hosts.older.text.data);
		report_elsewhere(d->report, STEP_FIX,
		                 d->facts->has_record
		                         ? SHELL_LITERAL("raftctl upgrade")
		                         : SHELL_LITERAL("raftfs MOUNTPOINT --take-over"),
		                 "on each of them, after installing this version there");
	}
	old_hosts_free(&hosts);
}

bool diagnose_old_cluster(struct diagnosis *d)
{
	struct rfs_err err = {0};

	if (d->survey == NULL || old_hosts_check_nodes(d->survey, &err) == 0)
		return false;
	report_add(d->report, FINDING_PROBLEM, "%s", err.msg);
	report_explained(d->report, STEP_EXAMINE, SHELL_LITERAL("raftctl upgrade --help"),
	                 "shows the two ways to upgrade from an older release");
	return true;
}

void diagnose_versions(struct diagnosis *d)
{
	const size_t warnings_before = d->report->n_warnings;

	for (size_t i = 0; i < d->n_sorted; i++)
		if (d->sorted[i]->reachable &&
		    strcmp(d->sorted[i]->status.version, RAFTFS_VERSION) != 0)
			report_other_version(d, d->sorted[i]);
	report_old_mounts(d);
	if (!d->survey->answered)
		report_add(d->report, FINDING_SKIPPED,
		           "cannot compare the versions: no node has sent its version");
	else if (d->report->n_warnings == warnings_before)
		report_add(d->report, FINDING_OK,
		           "raftctl and all responding nodes are at version %s", RAFTFS_VERSION);
}
