/* Reports that this host is a clone, or that a node has one (src/replica/agreement/runs.h). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "advice.h"

static void advise_fresh_host(struct diagnosis *d)
{
	const struct host *h = &d->facts->host;
	struct buf join = {0};

	advise_host_command(d, "leave --clone",
	                    "renames the data of this host; the cluster does not change");
	report_only_if(d->report, "this host is to join the cluster with a node of its own");
	report_step(d->report,
	            "raftctl token  # on a host whose node works; prints ADDRESS and TOKEN");
	buf_printf(&join, "join ADDRESS TOKEN --name NAME%s", h->foreground ? " --foreground" : "");
	if (strcmp(h->mount, HOST_DEFAULT_MOUNT) != 0)
		buf_printf(&join, " --mount %s", words_quote(h->mount).text);
	advise_host_command(d, (const char *)join.data, "with a NAME that no other host has");
	buf_free(&join);
}

static void report_own_clone(struct diagnosis *d, const struct node_facts *node)
{
	const struct facts *f = d->facts;
	struct report *r = d->report;

	report_add(r, FINDING_PROBLEM, "this host is a clone: another machine %s node %llu",
	           f->has_original ? "runs" : "has answered as", ull(node->at.id));
	if (f->has_record) {
		advise_fresh_host(d);
	} else {
		report_step(r, "# stop the raftd of node %llu on this host", ull(node->at.id));
		report_step(r, "mv %s %s.clone  # the original has the data",
		            words_quote(node->data_dir).text, words_quote(node->data_dir).text);
	}
	report_only_if(r, "this host is to replace the other machine, and that one stays off");
	if (f->has_record)
		advise_host_command(d, "move", "instead of the commands above");
	else
		report_step(r, "# instead of the commands above, restart the node");
	d->explains_all = true;
}

/* A clone has the data directory of its original, which other hosts do not know. */
static void advise_on_clone(struct diagnosis *d, raft_id id, const char *at)
{
	const struct facts *f = d->facts;
	char *where = mem_printf("on %s, and not on the original", at);

	if (f->has_record && f->host.id == id)
		advise_host_command(d, "leave --clone", where);
	else if (facts_is_managed(f))
		report_step(d->report,
		            "raftctl leave --clone  # %s. Add --data-dir if the original has it",
		            where);
	else
		report_step(d->report, "raftctl doctor  # on %s", at);
	free(where);
}

void diagnose_clones(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	const struct wire_status *st = f->survey != NULL ? survey_membership(f->survey) : NULL;

	for (const struct node_facts *node = f->nodes; node < f->nodes + f->n_nodes; node++)
		if (f->has_original || node->lock.failure.code == -ENOTUNIQ)
			report_own_clone(d, node);
	for (size_t i = 0; st != NULL && i < st->n_members && !d->explains_all; i++) {
		const char *at = ctl_find_clone(f->survey, st->members[i].id);

		if (at == NULL)
			continue;
		report_add(d->report, FINDING_WARNING,
		           "a clone of node %llu runs on %s. It does not take part in the cluster",
		           ull(st->members[i].id), at);
		advise_on_clone(d, st->members[i].id, at);
	}
}
