/* A takeover or recovery splits a cluster into two sides, because it excludes some nodes. This file reports the
 * excluded nodes that are still running or have not been heard from. It also reports the hosts that have not rejoined,
 * and the changes that are not merged yet.
 *
 * These checks apply if this host's side of the split still serves requests. diagnose_fence.c handles a side that has
 * stopped serving. */
#include <stdio.h>
#include "../../base/log.h"
#include "../../client/health/splits.h"
#include "advice.h"

static struct step_host host_of(const struct wire_split_item *item, char host[CONFIG_HOST_MAX + 1])
{
	uint16_t port;

	if (config_parse_endpoint(item->address, host, &port) != 0)
		(void)snprintf(host, CONFIG_HOST_MAX + 1, "the host of node %llu", ull(item->id));
	return (struct step_host){host, item->id};
}

static void advise_doctor_at(struct diagnosis *d, const struct wire_split_item *item)
{
	const bool is_unheard = !splits_is_changes(item) && !item->serves;
	char host[CONFIG_HOST_MAX + 1];

	ADVISE(d, STEP_DOCTOR_ON_EXCLUDED, .on = host_of(item, host), .must_start = is_unheard);
}

/* If the role is not recorded, advise a standby, because a standby changes no majority. */
static enum step_role role_of(const struct wire_split_item *item)
{
	return item->role == SPLIT_NO_ROLE ? AS_STANDBY : advice_role_of(item->role);
}

static bool lacks_admin_role(const struct facts *f)
{
	return facts_is_managed(f) &&
	       ((f->n_nodes == 0 && f->role < CERT_ADMIN) || f->host.is_witness);
}

/* Returns the host for a command that needs the admin role. */
static struct step_host admin_host(const struct diagnosis *d)
{
	return (struct step_host){.name = lacks_admin_role(d->facts) ? ADVICE_WORKING_HOST : NULL};
}

/* The role of `rival` shows whether a takeover separates the sides. */
static void advise_giving_way(struct diagnosis *d, const struct wire_split_item *rival)
{
	if (!d->facts->has_record || !host_has_data(&d->facts->host)) {
		ADVISE(d, STEP_CHOOSE_SIDE);
		return;
	}
	ONLY_IF(d->report, IF_KEEPING_OTHER_SIDE);
	advise_freeing_id(d);
	ADVISE(d, STEP_GET_TOKEN_ON_KEPT_SIDE, .on.name = "a host of the side that you keep",
	       .role = rival->role == SPLIT_VOTER ? advice_role_to_rejoin(d->facts) : AS_STANDBY);
	ADVISE(d, STEP_GIVE_UP_SIDE);
}

/* Advise running `raftctl rejoin` on a host of the other side of the split. Doctor on that host normally gives this
 * advice itself. But the other side may not know about the split: it may have no quorum, or this host's side may not
 * know the other side's address. */
static void advise_fetching(struct diagnosis *d, const struct wire_split_item *first)
{
	if (!facts_is_managed(d->facts) || !d->has_quorum || first->role == SPLIT_WITNESS)
		return;
	ONLY_IF(d->report, IF_EXCLUDED_HOST_IS_UNAWARE);
	if (first->serves && survey_member_of(view_members(d->survey), first->id) != NULL) {
		ADVISE(d, STEP_REMOVE_MEMBER, .on = admin_host(d), .node = first->id);
		report_remark(d->report,
		              "frees the id of the excluded node, so that the node can rejoin");
	}
	advise_token(d, role_of(first));
	ADVISE(d, STEP_REJOIN_EXCLUDED);
}

static void advise_merging(struct diagnosis *d, const char *backup, raft_index common)
{
	if (lacks_admin_role(d->facts))
		report_task(d->report, STEP_FIX,
		            "a merge needs the admin role, which this host does not have. Copy the "
		            "backup file named in the next command to a host whose node works");
	ADVISE(d, STEP_MERGE, .on = admin_host(d), .backup = backup, .after = common);
}

static void report_moved_data(struct diagnosis *d, raft_id id, const struct split_source *source)
{
	const struct shell_arg backup = shell_format("%s.backup", shell_path(source->path).text);

	report_add(d->report, FINDING_WARNING,
	           "a takeover or recovery excluded node %llu, and its old data on this host may "
	           "contain changes that the cluster does not have",
	           ull(id));
	report_about(d->report, TOPIC_OPEN_SPLIT, node_ids_of(id));
	report_step(d->report, STEP_EXAMINE,
	            SHELL_LINE("raftctl", "backup", backup.text, "--with-history", "--from-data",
	                       shell_path(source->path).text));
	advise_merging(d, backup.text, source->common);
	ONLY_IF(d->report, IF_MERGE_IS_COMPLETE);
	ADVISE(d, STEP_CLOSE_SPLIT, .on = admin_host(d), .nodes = node_ids_of(id));
	report_remark(d->report,
	              "makes the cluster stop waiting for the changes of the excluded node");
}

static bool has_changes(const struct wire_split_status *split, raft_id id)
{
	for (size_t i = 0; i < split->n_items; i++)
		if (split->items[i].id == id && splits_is_changes(&split->items[i]))
			return true;
	return false;
}

static const struct wire_split_item *find_newest_changes(const struct wire_split_status *split)
{
	for (size_t i = 0; i < split->n_items; i++)
		if (splits_is_changes(&split->items[i]))
			return &split->items[i];
	return NULL;
}

static bool report_nodes(struct diagnosis *d, const struct wire_split_status *split, bool serves)
{
	const struct wire_split_item *found[WIRE_SPLIT_ITEMS_MAX];
	struct buf text = {0};
	bool must_discard = false;
	struct node_ids ids = {0};

	for (const struct wire_split_item *item = split->items;
	     item < split->items + split->n_items; item++) {
		const struct split_source *source = &d->facts->split_sources[item - split->items];

		if (splits_is_changes(item) || item->serves != serves)
			continue;
		if (source->path[0] != '\0') {
			report_moved_data(d, item->id, source);
			continue;
		}
		buf_printf(&text, "%s", ids.n > 0 ? "; " : "");
		splits_put_item(item, &text);
		must_discard |= has_changes(split, item->id);
		found[ids.n] = item;
		node_ids_add(&ids, item->id);
	}
	if (ids.n == 0)
		return false;
	if (!serves && splits_must_delay_merge(split) && find_newest_changes(split) != NULL) {
		buf_printf(&text, "; ");
		splits_put_item(find_newest_changes(split), &text);
		buf_printf(&text, ". Only the newest changes are merged, so the merge waits until "
		                  "each node has reported or is declared lost");
	}
	/* If this host's side of the split has no quorum, report a split brain only as a warning. Without a quorum,
	 * this side accepts no writes, and what it knows about the other side may be outdated. */
	report_add(d->report, serves && d->has_quorum ? FINDING_PROBLEM : FINDING_WARNING,
	           serves ? "split brain: a second cluster may have been accepting writes since a "
	                    "takeover or recovery: %s"
	                  : "a takeover or recovery has split the cluster, and changes may be "
	                    "missing: %s",
	           (const char *)text.data);
	buf_free(&text);
	report_about(d->report, serves ? TOPIC_SPLIT_BRAIN : TOPIC_OPEN_SPLIT, ids);
	for (size_t i = 0; i < ids.n; i++)
		advise_doctor_at(d, found[i]);
	if (serves)
		advise_giving_way(d, found[0]);
	advise_fetching(d, found[0]);
	ONLY_IF(d->report, ids.n > 1 ? IF_NODES_ARE_LOST : IF_NODE_IS_LOST);
	ADVISE(d, STEP_CLOSE_SPLIT, .on = admin_host(d), .nodes = ids, .discards = must_discard);
	report_remark(d->report, "makes the cluster stop waiting for the lost data");
	return true;
}

static void report_awaited_host(struct diagnosis *d, const struct wire_split_item *item)
{
	char host[CONFIG_HOST_MAX + 1];
	SCOPED(buf_free) struct buf text = {0};

	splits_put_awaited(item, &text);
	report_add(d->report, FINDING_WARNING, "%s", (const char *)text.data);
	report_about(d->report, TOPIC_OPEN_SPLIT, node_ids_of(item->id));
	if (!facts_is_managed(d->facts) || item->role == SPLIT_NO_ROLE) {
		advise_doctor_at(d, item);
	} else {
		if (item->role == SPLIT_WITNESS && !advice_has_two_servers(d))
			ADVISE(d, STEP_ADD_SECOND_SERVER);
		ADVISE(d, STEP_GET_TOKEN, .on = admin_host(d), .role = role_of(item));
		ADVISE(d, STEP_REJOIN, .on = host_of(item, host));
	}
	if (has_changes(splits_of_survey(d->survey), item->id))
		return; /* report_changes() shows how to give it up */
	ONLY_IF(d->report, IF_NODE_IS_LOST);
	ADVISE(d, STEP_CLOSE_SPLIT, .on = admin_host(d), .nodes = node_ids_of(item->id));
	report_remark(d->report, "makes the cluster stop waiting for that host");
}

/* Report the changes of an excluded node that are not merged into the cluster yet. An excluded node is one that a
 * takeover or recovery left out of the cluster. If several excluded nodes have unmerged changes, report only the node
 * with the newest changes, because that node also has the changes of the other nodes on its side of the split. */
static void report_changes(struct diagnosis *d, const struct wire_split_status *split)
{
	const struct wire_split_item *item = find_newest_changes(split);
	SCOPED(buf_free) struct buf text = {0};
	const char *backup;

	if (item == NULL || splits_must_delay_merge(split))
		return;
	backup = d->facts->split_sources[item - split->items].path;
	splits_put_item(item, &text);
	report_add(d->report, FINDING_WARNING, "since a takeover or recovery, %s",
	           (const char *)text.data);
	report_about(d->report, TOPIC_UNMERGED_CHANGES, node_ids_of(item->id));
	if (backup[0] != '\0') {
		advise_merging(d, backup, item->common);
	} else if (facts_own_node(d->facts, item->id) == NULL) {
		advise_doctor_at(d, item);
	} else {
		ADVISE(d, STEP_MERGE, .after = item->common);
		report_remark(
		        d->report,
		        "BACKUP is the file %s in the old data directory of that node on this host",
		        split_backup_name(item->newest).text);
	}
	ONLY_IF(d->report, IF_CHANGES_ARE_GIVEN_UP, .node = item->id);
	ADVISE(d, STEP_CLOSE_SPLIT, .on = admin_host(d), .nodes = node_ids_of(item->id),
	       .discards = true);
	report_remark(
	        d->report,
	        "makes the cluster stop waiting for these changes, and does not delete any files");
}

bool diagnose_split(struct diagnosis *d)
{
	const struct wire_split_status *split = splits_of_survey(d->survey);
	const bool has_rival = report_nodes(d, split, true);

	(void)report_nodes(d, split, false);
	if (has_rival)
		return true;
	/* The servers come first, because a witness needs two of them. */
	for (int is_witness = 0; d->has_quorum && is_witness <= 1; is_witness++)
		for (size_t i = 0; i < split->n_awaited; i++)
			if ((split->awaited[i].role == SPLIT_WITNESS) == is_witness)
				report_awaited_host(d, &split->awaited[i]);
	report_changes(d, split);
	return false;
}
