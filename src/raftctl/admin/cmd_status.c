/* The command 'raftctl status': shows the state of every node of the cluster. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/minmax.h"
#include "../../cluster/mount_list.h"
#include "../../status/history_loss.h"
#include "../core/backup_status.h"
#include "../core/output.h"
#include "../sync/rollout.h"
#include "host_table.h"
#include "status_screen.h"

#define STATUS_TIMEOUT_MS 2000u
#define STATUS_GRACE_MS   700u /* how long to wait for other nodes after the first answer */
#define FACT_COLUMNS      "id\taddress\trole\tterm\tlast\tcommit\tapplied\tdigest\t"
#define LIMITED_NOTE      "to see the mounts of other hosts, use a certificate with the role admin\n"

static void print_table(const struct ctl *ctl, const struct survey *s)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	size_t n = survey_sort_nodes(s, nodes);
	struct buf cells = {0};

	buf_printf(&cells, FACT_COLUMNS "protocol\treachable\n");
	for (size_t i = 0; i < n; i++) {
		const struct wire_status *st = &nodes[i]->status;

		ctl_put_node_cells(&cells, nodes[i], FACT_COLUMNS);
		host_table_put_protocol(&cells, nodes[i]);
		if (!nodes[i]->reachable) {
			buf_printf(&cells, "\tno: %s\n", host_table_reason_of(nodes[i]));
			continue;
		}
		buf_printf(&cells, "\tyes%s%s%s\n", status_disk_is_full(st) ? ", disk full" : "",
		           st->is_diverged ? ", diverged" : "",
		           st->is_rolled_back ? ", rolled back" : "");
	}
	ctl_print_table(ctl, NULL, &cells);
}

static void print_hosts(const struct ctl *ctl, const struct survey *s,
                        const struct mount_list *mounts)
{
	SCOPED(buf_free) struct buf text = {0};

	host_table_put(s, mounts, ctl_has_option(ctl, OPT_MOUNTS), &text);
	if (text.len > 0 && cluster_is_limited(ctl->cluster))
		buf_printf(&text, LIMITED_NOTE);
	if (text.len > 0)
		(void)printf("\n%.*s\n", (int)text.len, (const char *)text.data);
}

static bool has_history(const struct wire_status *st)
{
	return st != NULL && st->history.mode != PAST_INHERIT;
}

static void put_history(struct buf *out, const struct wire_status *st)
{
	if (st->history.n_points == 0) {
		buf_printf(out, "history: %s\n", past_mode_name(st->history.mode));
		return;
	}
	buf_printf(out, "history: %s of %s, back to %s%s\n", shown_size(st->history.bytes).text,
	           shown_size(st->history.bytes_max).text,
	           shown_local_date(st->history.oldest_ns).text,
	           st->is_history_short || st->history.is_full
	                   ? "; it is at its limit: 'raftctl history' shows what uses the space"
	                   : "");
	if (st->history.lost_ns != 0) {
		const struct history_loss loss = history_loss_of(&st->history);

		buf_printf(out,
		           "history: %s. Get them from a backup. To avoid this in future: %s\n",
		           loss.what, loss.command);
	}
}

static void put_store_checks(struct buf *out, const struct survey *s)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const size_t n = survey_sort_nodes(s, nodes);
	SCOPED(buf_free) struct buf text = {0};

	for (size_t i = 0; i < n; i++) {
		const struct wire_status *st = &nodes[i]->status;

		if (!nodes[i]->reachable || st->is_witness)
			continue;
		buf_printf(&text, "%s node %" PRIu64 ": ", text.len > 0 ? ";" : "", st->node_id);
		if (st->is_damaged || st->checked_s == 0) {
			buf_printf(&text, "%s", st->is_damaged ? "damaged" : "none yet");
			continue;
		}
		backup_status_put_age(&text, backup_status_age_s(st, st->checked_s));
		buf_printf(&text, " ago");
	}
	if (text.len > 0)
		buf_printf(out, "last successful store check:%.*s\n", (int)text.len,
		           (const char *)text.data);
}

/* Like put_store_checks(), but names the nodes only if a store is damaged or has not been checked. */
static void summarize_store_checks(struct buf *out, const struct survey *s)
{
	uint64_t oldest_s = 0;
	size_t count = 0;
	bool is_partial = false;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_status *st = &n->status;

		is_partial |= !n->hidden && !n->reachable;
		if (n->hidden || !n->reachable || st->is_witness)
			continue;
		if (st->is_damaged || st->checked_s == 0) {
			put_store_checks(out, s);
			return;
		}
		oldest_s = max_u64(oldest_s, backup_status_age_s(st, st->checked_s));
		count++;
	}
	if (count == 0)
		return;
	buf_printf(out, "store checks: %s, the oldest ",
	           is_partial ? "passed on the nodes that respond" : "all passed");
	backup_status_put_age(out, oldest_s);
	buf_printf(out, " ago\n");
}

static void put_sites(struct buf *out, const struct survey *s)
{
	const struct wire_status *st = view_members(s);
	raft_id preferred[WIRE_MEMBERS_MAX];
	size_t n = 0;

	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		const struct wire_member *m = &st->members[i];

		if (m->is_preferred)
			preferred[n++] = m->id;
		if (!wire_member_is_standby(m))
			continue;
		buf_printf(out, "standby: ");
		status_put_node(out, s, m->id);
		buf_printf(out, " is ");
		standbys_put_age(standbys_age_of(s, m->id), out);
		buf_printf(out, "\n");
	}
	if (n > 0) {
		buf_printf(out, "preferred as the leader: ");
		survey_put_nodes(out, s, preferred, n);
		buf_printf(out, "\n");
	}
}

/* Append the lines that follow the tables. */
static void put_notes(struct buf *out, const struct ctl *ctl, const struct survey *s, bool is_brief)
{
	put_sites(out, s);
	if (has_history(survey_newest_status(s)))
		put_history(out, survey_newest_status(s));
	if (!cluster_is_witness(ctl->cluster)) { /* the nodes do not tell a witness these things */
		(is_brief ? summarize_store_checks : put_store_checks)(out, s);
		backup_status_put_lines(s, out);
	}
	if (survey_is_restricted(s))
		buf_printf(out,
		           "the cluster is restricted: 'raftctl access list' shows who may read "
		           "and write\n");
}

static void print_for_script(const struct ctl *ctl, const struct survey *s,
                             const struct mount_list *mounts, const struct verdict *v)
{
	struct buf notes = {0};

	print_table(ctl, s);
	if (!s->answered)
		return;
	print_hosts(ctl, s, mounts);
	put_notes(&notes, ctl, s, false);
	ctl_print_buf(&notes);
	verdict_print(v);
}

static void print_for_person(const struct ctl *ctl, const struct terminal *t,
                             const struct mount_list *mounts, const struct verdict *v)
{
	struct status_screen screen = {
	        .terminal = t,
	        .survey = v->survey,
	        .mounts = mounts,
	        .verdict = v,
	        .shows_all_mounts = ctl_has_option(ctl, OPT_MOUNTS),
	        .shows_raft = ctl_has_option(ctl, OPT_RAFT),
	};
	struct buf notes = {0}, text = {0};

	if (v->survey->answered && cluster_is_limited(ctl->cluster))
		buf_printf(&notes, LIMITED_NOTE);
	if (v->survey->answered)
		put_notes(&notes, ctl, v->survey, true);
	screen.notes = notes.len > 0 ? (const char *)notes.data : "";
	status_screen_put(&screen, &text);
	ctl_print_buf(&text);
	buf_free(&notes);
}

static void print_json(const struct ctl *ctl, const struct survey *s,
                       const struct mount_list *mounts, const struct verdict *v)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const struct wire_status *newest = survey_newest_status(s);
	const char *cluster = ctl->cluster->name;
	size_t n = survey_sort_nodes(s, nodes);
	json_t *list = json_array(), *o;
	struct fact_output out;

	for (size_t i = 0; i < n; i++) {
		(void)json_array_append_new(list, ctl_node_json(nodes[i]));
		if (cluster[0] == '\0') /* use the cluster name that this node reports */
			cluster = nodes[i]->status.cluster;
	}
	o = json_pack("{s:s?, s:o, s:b, s:o?, s:o, s:o}", "cluster",
	              cluster[0] != '\0' ? cluster : NULL, "leader",
	              ctl_json_id(v->tolerance.leader), "restricted", survey_is_restricted(s),
	              "history", has_history(newest) ? ctl_history_json(&newest->history) : NULL,
	              "nodes", list, "mounts", ctl_mounts_json(mounts));
	(void)json_object_set_new(o, "backup", backup_status_newest_json(s));
	out = ctl_fact_output(o);
	verdict_put_facts(v, &out);
	ctl_json_print(o);
}

static void judge_backups(const struct survey *s, struct verdict *v)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		for (enum backup_finding what = 0; what < BACKUP_FINDINGS; what++) {
			struct buf details = {0}, text = {0};

			if (!n->reachable || n->hidden ||
			    !backup_status_finds(&n->status, what, &details))
				continue;
			buf_printf(&text, "backup%s: node %" PRIu64 ": ",
			           what == BACKUP_COPY_FAILS ? " copy" : "", n->status.node_id);
			text_put_escaped(&text, details.data, details.len);
			verdict_add_warning(v, &text, what != BACKUP_FOREIGN);
			buf_free(&details);
		}
	}
}

static void judge_rollouts(struct ctl *ctl, const struct survey *s, uint64_t timeout_ms,
                           struct verdict *v)
{
	struct sync_summaries all = {0};
	struct buf text = {0};
	const int rc = rollout_glance(ctl->cluster, s, timeout_ms, &all);

	if (rollout_put_gaps(&text, &all, rc)) {
		buf_printf(&text, ". To try again, run: raftctl rollout");
		verdict_add_warning(v, &text, false);
	}
	for (size_t i = 0; i < all.n; i++) {
		for (enum rollout_warning what = 0; what < ROLLOUT_WARNINGS; what++) {
			if (rollout_put_warning(&text, &all.at[i], what) == NULL)
				continue;
			buf_printf(&text, ". To see all hosts, run: raftctl rollout");
			verdict_add_warning(v, &text, false);
		}
	}
	sync_summaries_free(&all);
}

static int show_status(struct ctl *ctl, const struct terminal *t)
{
	uint64_t given_ms = ctl->args.target.timeout_ms;
	struct survey *s =
	        cluster_survey(ctl->cluster, given_ms != 0 ? given_ms : STATUS_TIMEOUT_MS,
	                       given_ms != 0 ? given_ms : STATUS_GRACE_MS);
	struct rfs_err err = {0};
	struct mount_list mounts;
	struct verdict v;

	rollout_glance_ahead(ctl->cluster, s);
	mount_list_fetch(ctl->cluster, s, &mounts);
	verdict_begin(&v, s);
	host_table_judge_mounts(s, &mounts, &v);
	judge_backups(s, &v);
	judge_rollouts(ctl, s, given_ms != 0 ? given_ms : STATUS_TIMEOUT_MS, &v);
	if (ctl->args.json)
		print_json(ctl, s, &mounts, &v);
	else if (t->is_for_person)
		print_for_person(ctl, t, &mounts, &v);
	else
		print_for_script(ctl, s, &mounts, &v);
	verdict_end(&v);
	free(mounts.at);
	if (s->answered)
		return view_nodes_differ(s) ? CTL_NO : CTL_DONE;
	if (survey_refused(s, &err))
		return ctl_error(ctl, CTL_REFUSED, "%s", err.msg);
	return ctl_error(ctl, CTL_NO_ANSWER,
	                 "no node responds. Are they running, and is this the right cluster file? "
	                 "To find the cause, run: raftctl doctor");
}

static int status_run(struct ctl *ctl)
{
	struct terminal t;

	return terminal_detect(ctl, &t) == CTL_DONE ? show_status(ctl, &t) : CTL_USAGE;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_MOUNTS, "list all mounts, even if there are many"),
        OPTION_FLAG(OPT_RAFT, "also show Raft's terms, indexes and digests"),
        TERMINAL_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl status\n"
        "  watch --color raftctl status --color\n"
        "  raftctl status --json | jq '.nodes[] | select(.health != \"ok\")'\n"
        "\n"
        "Prints each node's own view, so it also works without a majority. It then still exits\n"
        "with 0. For cron and Nagios, use 'raftctl doctor', which exits with 1 on a problem.\n"
        "\n"
        "Typed into a shell, or with --color, it begins with the verdict:\n"
        "\n"
        "  Healthy    all nodes and mounts work; if there are warnings: \"Working, with warnings\"\n"
        "  Degraded   writes succeed, but something has failed\n"
        "  Critical   writes may fail, or the data of the nodes differs\n"
        "  Unknown    the nodes refuse the connection from this host\n"
        "\n"
        "One line for each host follows:\n"
        "\n"
        "  role       leader, follower, candidate, witness, learner or standby; voter: it does\n"
        "             not respond; client: the host only mounts\n"
        "  state      ok, or the fault of the host's node\n"
        "  mount      the state of its mounts; \"1/3 lost\": one of three is lost\n"
        "  lag        committed log entries that the node has not applied; for a standby, a time\n"
        "  free       free space on the disk of the node\n"
        "\n"
        "Scripts and pipes get a table of the nodes, a table of the mounts, and the verdict in\n"
        "the last line. That first table and --raft show:\n"
        "\n"
        "  term       number of the latest election that the node knows\n"
        "  last       index of the last log entry\n"
        "  commit     index of the last entry that the node knows to be committed\n"
        "  applied    index of the last entry that the node has applied\n"
        "  digest     checksum of the state: nodes with equal `applied` must have equal digests\n"
        "  protocol   protocol version; \"9 of 10\": the cluster uses 9, the node supports 10\n"
        "  reachable  whether the node responded; \"disk full\": changes that need space fail;\n"
        "             \"diverged\": its data differs from that of other nodes; \"rolled back\":\n"
        "             it lost changes that it once had, and is catching up\n"
        "\n"
        "Without the role admin or node, only this host's mounts are shown. A mount is ok, or:\n"
        "\n"
        "  stale      it has read=available and no majority, so it may serve old data\n"
        "  no leader  it cannot reach a leader, so calls wait, or fail after timeout=\n"
        "  lost       no node hears from it: it is dead or cut off; listed for a day\n"
        "  unmounted  it was stopped, and its host has no other mount\n"
        "  unknown    no report reaches the nodes that respond\n"
        "\n"
        "A line for each standby says how far it is behind (\"behind_seconds\"). The standby\n"
        "has all acknowledged changes that are older than that.\n"
        "The line \"history\" says how large the history is, and how far back it reaches. The\n"
        "cluster is restricted if there is a directory in which not everyone may write.\n"
        "Each node checks its store at startup and then daily; one line shows the last checks.\n"
        "The lines \"backup\" name the newest daily backup, and each host whose backups fail.\n"
        "\n"
        "The verdict says how many more voters may fail before writes stop. A voter counts\n"
        "as failed if it is down, cut off from the leader or catching up, if its store is\n"
        "damaged or has diverged, or if its disk is full or hangs. Broken links between voters\n"
        "count too. In JSON this is \"survives_failures\", which is null while the cluster does\n"
        "not accept writes. If the state of some voters is unknown, it says \"as far as\n"
        "this host can see\" (\"partial_view\"). After a warning, 'raftctl doctor' finds the\n"
        "cause.\n"
        "\n"
        "A warning names each link that was degraded in the last 15 minutes (\"poor_links\").\n"
        "Other warnings name each synced directory with a rejected version, and each host that\n"
        "is unhealthy or stays behind. Mounts and rollouts that cannot be read also cause one.\n"
        "\n"
        "Waits up to 2 s for the nodes, longer on a degraded link. --timeout overrides this.\n"
        "Exit codes: 0 at least one node responded, even without a majority; 1 the data of the\n"
        "nodes differs; 2 wrong usage or configuration; 3 no node responded; 4 permission\n"
        "denied.\n";

const struct ctl_command cmd_status = {
        .name = "status",
        .operands = "",
        .summary = "show the state of every node and mount",
        .details = details,
        .options = options,
        .run = status_run,
};
