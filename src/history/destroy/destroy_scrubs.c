/* Waits until the nodes have erased the destroyed values from their disks. */
#include <string.h>
#include "../../base/log.h"
#include "../../cluster/nodes.h"
#include "../../model/shown.h"
#include "destroy_priv.h"

#define POLL_MS       100u
#define SURVEY_MS     1000u
#define SLOW_SCRUB_MS 5000u /* after this time, name the nodes that may lack disk space */

static struct scrubbing_node find_node(const struct destruction *f, raft_id id)
{
	for (size_t i = 0; i < f->n_nodes; i++)
		if (f->nodes[i].id == id)
			return f->nodes[i];
	return (struct scrubbing_node){id, .heard_ms = cluster_now_ms(f->cluster)};
}

static void update_nodes(struct destruction *f, const struct survey *s)
{
	const struct wire_status *members = survey_membership(s);
	struct scrubbing_node nodes[WIRE_MEMBERS_MAX];
	size_t n_nodes = 0;

	for (size_t i = 0; i < f->n_nodes; i++)
		f->nodes[i].answers = false;
	if (members == NULL)
		return;
	for (size_t i = 0; i < members->n_members; i++) {
		const struct survey_node *answer = survey_answer_of(s, members->members[i].id);
		struct scrubbing_node *n = &nodes[n_nodes];

		if (members->members[i].is_witness)
			continue;
		n_nodes++;
		*n = find_node(f, members->members[i].id);
		memcpy(n->address, members->members[i].address, sizeof(n->address));
		n->is_standby = wire_member_is_standby(&members->members[i]);
		if (answer == NULL)
			continue;
		n->answers = true;
		n->heard_ms = cluster_now_ms(f->cluster);
		n->is_done |= answer->status.scrubbed >= f->scrub_index;
		memcpy(n->set_aside, answer->status.set_aside, sizeof(n->set_aside));
		memcpy(n->file_system, answer->status.file_system, sizeof(n->file_system));
		n->backup = answer->status.backup;
		n->free_bytes = answer->status.disk_free;
		n->store_bytes = answer->status.store_bytes;
	}
	f->n_nodes = n_nodes;
	memcpy(f->nodes, nodes, f->n_nodes * sizeof(*nodes));
}

static void warn_of_scarce_space(const struct destruction *f)
{
	for (const struct scrubbing_node *n = f->nodes; n < f->nodes + f->n_nodes; n++)
		if (!n->is_done && n->answers && n->free_bytes < n->store_bytes)
			dialog_warn(
			        f->dialog,
			        "still waiting for node %llu, which has only %s free. Its scrub "
			        "can need up to %s, the size of its database. Free up space on "
			        "its disk",
			        ull(n->id), shown_size(n->free_bytes).text,
			        shown_size(n->store_bytes).text);
}

static void report_progress(const struct destruction *f, uint64_t waited_ms)
{
	for (const struct scrubbing_node *n = f->nodes; n < f->nodes + f->n_nodes; n++) {
		if (n->is_done)
			continue;
		if (n->answers)
			dialog_warn(f->dialog,
			            "waiting for node %llu to scrub its disk (a database of %s; "
			            "%llu s so far)",
			            ull(n->id), shown_size(n->store_bytes).text,
			            ull(waited_ms / 1000));
		else
			dialog_warn(f->dialog, "waiting for node %llu to respond", ull(n->id));
	}
}

void destroy_await_scrubs(struct destruction *f, uint64_t wait_ms)
{
	const uint64_t began_ms = cluster_now_ms(f->cluster), silent_ms = f->cluster->timeout_ms;
	bool has_warned = false;

	f->progress_ms = 0;
	for (;; (void)cluster_pause(f->cluster, POLL_MS, CLUSTER_NO_DEADLINE)) {
		bool waits;
		uint64_t now;

		update_nodes(f, cluster_survey(f->cluster, silent_ms, SURVEY_MS));
		cluster_surveys_end(f->cluster);
		now = cluster_now_ms(f->cluster);
		waits = f->n_nodes == 0 && now - began_ms < silent_ms;
		for (size_t i = 0; i < f->n_nodes; i++)
			waits |= !f->nodes[i].is_done &&
			         (f->nodes[i].answers || now - f->nodes[i].heard_ms < silent_ms);
		if (!waits || now - began_ms >= wait_ms || cluster_is_interrupted(f->cluster))
			return;
		if (destroy_progress_is_due(f))
			report_progress(f, now - began_ms);
		if (!has_warned && now - began_ms >= SLOW_SCRUB_MS) {
			warn_of_scarce_space(f);
			has_warned = true;
		}
	}
}
