/* Finds the nodes that a takeover or recovery excluded from the cluster. Also searches this host for the old data of
 * those nodes. */
#include <stdio.h>
#include "../../client/health/splits.h"
#include "../../datadir/former_data.h"
#include "../../datadir/left_out.h"
#include "../../tls/host_files.h"
#include "../../base/process/probe.h"
#include "gather.h"

/* Fill in `record`, a struct split_record, with what this host's roster (roster/roster.h) says about takeovers and
 * recoveries. Only a cluster that issues its own certificates has a roster. For other clusters, `record` is empty. */
static int probe_record(const void *facts, void *record)
{
	const struct facts *f = facts;
	struct roster roster = {0};

	if (facts_is_managed(f))
		(void)host_files_read_roster(f->cfg.tls.managed, &roster, &(struct rfs_err){0});
	*(struct split_record *)record = roster.split;
	roster_free(&roster);
	return 0;
}

/* ---- nodes that are still running although `raftctl recover` on this host excluded them ---- */

static int probe_list(const void *dir, void *list)
{
	left_out_read(dir, list);
	return 0;
}

/* Whether a current member has the address `at`. A host that `raftctl recover` excluded may have joined again since. */
static bool belongs_to_member(const struct facts *f, const struct config_node *at)
{
	const struct wire_status *members = survey_membership(f->survey);

	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++)
		if (config_same_address(&n->at, at) && survey_member_of(members, n->at.id) != NULL)
			return true;
	return false;
}

/* An empty node serves nothing either. An interrupted rejoin leaves one behind. */
static bool has_stopped(const struct facts *f, raft_id id, const struct survey_node *answer)
{
	const struct split_node *node = split_find_node(
	        f->split_record.nodes, f->split_record.n_nodes, &(struct split_node){.id = id});

	if (answer->reachable)
		return answer->status.split.has_stopped || answer->status.last == 0;
	return node != NULL && node->state == SPLIT_STOPPED;
}

/* `at` is the address of a node that `raftctl recover` excluded. If the responses in `s` show that this node is still
 * running, store `at` in f->outsider. A node that causes a certificate error
 * (RFS_EIDENTITY) also counts as running. */
static void take_answer(struct facts *f, const struct config_node *at, const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (config_same_address(&n->at, at) && !has_stopped(f, at->id, n) &&
		    (n->reachable || n->err.code == RFS_EIDENTITY ||
		     survey_sign_of(n) == SIGN_STALLS))
			f->outsider = *at;
}

/* Check whether the nodes that `raftctl recover` excluded are still running. Sets f->outsider. */
static void gather_left_out(struct facts *f, const struct dialog *dialog, uint64_t timeout_ms)
{
	struct connection_target to = {.file = f->config_path};
	struct left_out list = {0};
	struct rfs_err ignored = {0};
	const struct survey *s;
	struct connection *ask;

	if (!f->survey->answered || f->n_nodes == 0 ||
	    probe_run(f->nodes[0].data_dir, &list, sizeof(list), timeout_ms, probe_list) != 0)
		return;
	ask = connection_new(0, dialog);
	for (size_t i = 0; i < list.n; i++)
		if (!list.nodes[i].is_witness && !belongs_to_member(f, &list.nodes[i]))
			to.endpoints[to.n_endpoints++] = list.nodes[i];
	if (to.n_endpoints > 0 && connection_open(ask, &to, &ignored) == 0) {
		s = cluster_survey(&ask->cluster, timeout_ms, timeout_ms);
		for (size_t i = to.n_endpoints; i-- > 0;)
			take_answer(f, &to.endpoints[i], s);
	}
	connection_free(ask);
}

/* ---- searching this host for the data of excluded nodes ---- */

static void search_near(const struct facts *f, const char *dir, struct split_source *sources)
{
	const struct wire_split_status *split = splits_of_survey(f->survey);

	for (size_t i = 0; i < split->n_items; i++) {
		const struct wire_split_item *item = &split->items[i];

		if (sources[i].path[0] != '\0')
			continue;
		if (splits_is_changes(item))
			former_data_find_backup(dir, item->newest, sources[i].path);
		else
			sources[i].common =
			        former_data_find_node(dir, split, item, sources[i].path);
	}
}

static int probe_sources(const void *facts, void *sources)
{
	const struct facts *f = facts;
	char dir[PATH_MAX];

	for (size_t i = 0; i < f->n_nodes; i++)
		search_near(f, f->nodes[i].data_dir, sources);
	if (f->has_record && f->n_nodes == 0)
		search_near(f, host_node_path(&f->host, dir), sources);
	return 0;
}

/* ---- what remains of the cluster before a restore ---- */

static int probe_unmerged_backup(const void *host, void *backup)
{
	before_restore_find_backup(host, backup);
	return 0;
}

static int probe_former_nodes(const void *host, void *list)
{
	before_restore_list_nodes(host, list);
	return 0;
}

static void gather_restore(struct facts *f, uint64_t timeout_ms)
{
	if (!f->has_record || !host_has_node(&f->host))
		return;
	(void)probe_run(&f->host, &f->unmerged_backup, sizeof(f->unmerged_backup), timeout_ms,
	                probe_unmerged_backup);
	if (probe_run(&f->host, &f->former_nodes, sizeof(f->former_nodes), timeout_ms,
	              probe_former_nodes) == 0)
		before_restore_probe_nodes(&f->host, &f->former_nodes);
}

void gather_split(struct facts *f, const struct dialog *dialog, uint64_t timeout_ms)
{
	if (f->survey == NULL)
		return;
	if (splits_of_survey(f->survey)->has_record)
		(void)probe_run(f, &f->split_record, sizeof(f->split_record), timeout_ms,
		                probe_record);
	gather_left_out(f, dialog, timeout_ms);
	gather_restore(f, timeout_ms);
	if (splits_of_survey(f->survey)->n_items > 0)
		(void)probe_run(f, f->split_sources, sizeof(f->split_sources), timeout_ms,
		                probe_sources);
}
