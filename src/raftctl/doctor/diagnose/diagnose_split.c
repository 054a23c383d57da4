/* Reports a node that `raftctl recover` has left out. If it has changes that the recovered cluster lacks, only the user
 * can choose the side that continues. Either way, the other side is saved in a backup, and then merged. */
#include <stdio.h>
#include "../../../base/log.h"
#include "advice.h"

static const char *find_host_of(const struct diagnosis *d, raft_id id)
{
	for (size_t i = 0; d->survey != NULL && i < d->survey->n; i++)
		if (d->survey->nodes[i].at.id == id)
			return d->survey->nodes[i].at.host;
	return "the recovered host";
}

/* Returns the path for a backup of this side. `leave` and a rebuild do not move it. */
static struct shell_arg name_backup(const struct facts *f, const struct node_facts *node)
{
	char path[FACTS_PATH_MAX + 64];

	(void)snprintf(path, sizeof(path), "%s/left-out-%llu-after-%llu.backup",
	               f->has_record ? f->host.data_dir : f->cfg.data_directory, ull(node->at.id),
	               ull(node->split.common));
	return shell_path(path);
}

static void advise_carrying_over(struct diagnosis *d, const struct node_facts *node,
                                 const char *backup)
{
	report_only_if(d->report, "you continue with the recovered cluster");
	if (d->facts->has_record) {
		advise_joining_again(d, false, false);
	} else {
		report_task(d->report, "stop the other nodes that were left out");
		advise_rebuild(d, node);
	}
	report_only_if(d->report, "you continue with the recovered cluster, and no other host has "
	                          "carried these changes over");
	report_explained(d->report,
	                 SHELL_LINE("raftctl", "merge", backup, "--after",
	                            shell_number(node->split.common).text, "--cluster",
	                            d->facts->cfg.path),
	                 "names the files that both sides have changed");
}

static void advise_keeping_this_side(struct diagnosis *d, const struct node_facts *node)
{
	const char *other = find_host_of(d, node->split.recovered);
	const struct shell_digits common = shell_number(node->split.common);
	const struct shell_arg file = shell_format("recovered-after-%s.backup", common.text);
	struct shell_line backup = SHELL_LITERAL("raftctl backup ~/"),
	                  merge = SHELL_LITERAL("raftctl merge ~/");
	struct report *r = d->report;

	report_only_if(r, "you continue with this side instead");
	report_task(r, "stop the programs that write to the recovered cluster");
	shell_line_extend(&backup, file.text);
	SHELL_ADD(&backup, "--with-history");
	report_explained(r, backup, "on %s", other);
	if (d->facts->has_record)
		report_explained(r, SHELL_LITERAL("raftctl leave --force"),
		                 "on %s, and on each other host with a node, except this one; %s",
		                 other, leave_describe((struct leave_facts){.state = HOST_READY}));
	else
		report_task(r, "stop all other nodes, of both sides");
	advise_recover_stopped(d, node, "");
	if (d->facts->has_record) {
		advise_host_command(d, SHELL_LITERAL("raftctl token"),
		                    "once for each of those hosts; prints ADDRESS and TOKEN. A "
		                    "witness needs --role witness, and joins last");
		report_explained(r, SHELL_LITERAL("raftctl join ADDRESS TOKEN"),
		                 "on each of those hosts, with its former options");
	} else {
		report_task(r, "start each other node with 'raftd --rebuild', one after the other");
	}
	shell_line_extend(&merge, file.text);
	SHELL_ADD(&merge, "--after", common.text);
	report_explained(r, merge, "on %s; carries its changes over", other);
}

static bool report_takeover(struct diagnosis *d, const struct node_facts *node)
{
	const struct split *s = &node->split;

	if (!s->is_takeover || !d->facts->has_record || d->facts->host.is_witness)
		return false;
	if (s->recovered == 0) {
		report_add(d->report, FINDING_PROBLEM,
		           "node %llu has given up, because a standby has taken over. It must "
		           "reach that node, to find the changes that the cluster lacks",
		           ull(node->at.id));
		report_task(d->report, "make sure that all hosts of the new site run");
		advise_rejoining(d);
		return true;
	}
	report_add(
	        d->report, FINDING_PROBLEM,
	        "node %llu has given up, because the standby node %llu on %s has taken over. That "
	        "node lacks %s%llu of its changes",
	        ull(node->at.id), ull(s->recovered), find_host_of(d, s->recovered),
	        s->is_partial ? "at least " : "", ull(s->changes));
	advise_rejoining(d);
	return true;
}

bool diagnose_split(struct diagnosis *d, const struct node_facts *node)
{
	const struct split *s = &node->split;
	const struct shell_arg backup = name_backup(d->facts, node);
	const bool has_changes =
	        split_has_changes(s) && !node->at.is_witness && !d->facts->host.is_witness;

	if (report_takeover(d, node))
		return true;
	if (s->recovered == 0 || (!has_changes && !d->facts->has_record))
		return false;
	if (!has_changes) {
		report_add(d->report, FINDING_PROBLEM,
		           "node %llu has given up, because 'raftctl recover' has left it out. It "
		           "has no change of a file that the recovered node %llu lacks",
		           ull(node->at.id), ull(s->recovered));
		advise_returning(d);
		return true;
	}
	report_add(d->report, FINDING_PROBLEM,
	           "node %llu has given up, because 'raftctl recover' has left it out. The "
	           "recovered node %llu lacks %s%llu of its changes, those after log entry %llu. "
	           "If several hosts say so, begin on the one with the most changes",
	           ull(node->at.id), ull(s->recovered), s->is_partial ? "at least " : "",
	           ull(s->changes), ull(s->common));
	advise_node_stop(d, node);
	report_step(d->report, SHELL_LINE("raftctl", "backup", backup.text, "--with-history",
	                                  "--from-data", node->data_dir));
	advise_carrying_over(d, node, backup.text);
	advise_keeping_this_side(d, node);
	report_only_if(d->report, "the cluster works again, and has all files that you need");
	report_explained(d->report, SHELL_LINE("rm", backup.text),
	                 "each of these backups contains all secrets");
	return true;
}
