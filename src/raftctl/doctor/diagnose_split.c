/* Reports a node that `raftctl recover` has left out. If it has changes that the recovered cluster lacks, only the user
 * can choose the side that continues. Either way, the other side is saved in a backup, and then merged. */
#include <stdio.h>
#include "../../base/log.h"
#include "advice.h"

static const char *find_host_of(const struct diagnosis *d, raft_id id)
{
	for (size_t i = 0; d->survey != NULL && i < d->survey->n; i++)
		if (d->survey->nodes[i].at.id == id)
			return d->survey->nodes[i].at.host;
	return "the recovered host";
}

/* Returns the path for a backup of this side. `leave` and a rebuild do not move it. */
static struct shell_word name_backup(const struct facts *f, const struct node_facts *node)
{
	char path[FACTS_PATH_MAX + 64];

	(void)snprintf(path, sizeof(path), "%s/left-out-%llu-after-%llu.backup",
	               f->has_record ? f->host.data_dir : f->cfg.data_directory, ull(node->at.id),
	               ull(node->split.common));
	return words_quote(path);
}

static void advise_carrying_over(struct diagnosis *d, const struct node_facts *node,
                                 const char *backup)
{
	report_only_if(d->report, "you continue with the recovered cluster");
	if (d->facts->has_record) {
		advise_joining_again(d, false, false);
	} else {
		report_step(d->report, "# stop the other nodes that were left out");
		advise_rebuild(d, node);
	}
	report_only_if(d->report, "you continue with the recovered cluster, and no other host has "
	                          "carried these changes over");
	report_step(d->report,
	            "raftctl merge %s --after %llu --cluster %s  # names the files that both sides "
	            "have changed",
	            backup, ull(node->split.common), words_quote(d->facts->cfg.path).text);
}

static void advise_keeping_this_side(struct diagnosis *d, const struct node_facts *node)
{
	const char *other = find_host_of(d, node->split.recovered);
	const unsigned long long common = node->split.common;
	struct report *r = d->report;

	report_only_if(r, "you continue with this side instead");
	report_step(r, "# stop the programs that write to the recovered cluster");
	report_step(r, "raftctl backup ~/recovered-after-%llu.backup --with-history  # on %s",
	            common, other);
	if (d->facts->has_record)
		report_step(r,
		            "raftctl leave --force  # on %s, and on each other host with a node, "
		            "except this one",
		            other);
	else
		report_step(r, "# stop all other nodes, of both sides");
	advise_recover_stopped(d, node, "");
	if (d->facts->has_record) {
		advise_host_command(d, "token",
		                    "once for each of those hosts; prints ADDRESS and TOKEN. A "
		                    "witness needs --role witness, and joins last");
		report_step(r, "raftctl join ADDRESS TOKEN  # on each of those hosts, with its "
		               "former options");
	} else {
		report_step(r,
		            "# start each other node with 'raftd --rebuild', one after the other");
	}
	report_step(r,
	            "raftctl merge ~/recovered-after-%llu.backup --after %llu  # on %s; carries "
	            "its changes over",
	            common, common, other);
}

bool diagnose_split(struct diagnosis *d, const struct node_facts *node)
{
	const struct split *s = &node->split;
	const struct shell_word backup = name_backup(d->facts, node);
	const bool has_changes =
	        split_has_changes(s) && !node->at.is_witness && !d->facts->host.is_witness;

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
	report_step(d->report, "raftctl backup %s --with-history --from-data %s", backup.text,
	            words_quote(node->data_dir).text);
	advise_carrying_over(d, node, backup.text);
	advise_keeping_this_side(d, node);
	report_only_if(d->report, "the cluster works again, and has all files that you need");
	report_step(d->report, "rm %s  # each of these backups contains all secrets", backup.text);
	return true;
}
