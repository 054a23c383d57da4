/* The command 'raftctl status': shows the state of every node of the cluster. */
#include <inttypes.h>
#include <string.h>
#include "../../base/progress.h"
#include "../../client/tolerance.h"
#include "../core/backup_status.h"
#include "../core/output.h"
#include "../core/survey.h"

#define STATUS_TIMEOUT_MS 2000u
#define STATUS_GRACE_MS   700u /* how long to wait for other nodes after the first answer */

/* Get the reason why a node does not answer, without its address, which has its own column. */
static const char *reason_of(const struct survey_node *n, const char *address)
{
	const char *text = n->err.msg;
	size_t len = strlen(address);

	return strncmp(text, address, len) == 0 && strncmp(text + len, ": ", 2) == 0
	               ? text + len + 2
	               : text;
}

static void print_table(const struct survey_node *const *nodes, size_t n)
{
	struct buf cells = {0}, table = {0};

	buf_printf(&cells, "id\taddress\trole\tterm\tlast\tcommit\tapplied\tdigest\tprotocol\t"
	                   "reachable\n");
	for (size_t i = 0; i < n; i++) {
		const struct wire_status *st = &nodes[i]->status;
		const char *address = ctl_node_address(nodes[i]);

		if (nodes[i]->at.id != 0)
			buf_printf(&cells, "%" PRIu64, nodes[i]->at.id);
		else
			buf_printf(&cells, "-");
		buf_printf(&cells, "\t%s\t", address);
		if (!nodes[i]->reachable) {
			buf_printf(&cells, "-\t-\t-\t-\t-\t-\t-\tno: %s\n",
			           reason_of(nodes[i], address));
			continue;
		}
		buf_printf(&cells,
		           "%s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%016" PRIx64
		           "\t%u",
		           st->role, st->term, st->last, st->commit, st->applied, st->digest,
		           st->protocol_version);
		if (st->protocol_version != st->protocol_version_max)
			buf_printf(&cells, " of %u", st->protocol_version_max);
		buf_printf(&cells, "\tyes%s\n", ctl_disk_is_full(st) ? ", disk full" : "");
	}
	ctl_put_table(&table, (const char *)cells.data);
	(void)fwrite(table.data, 1, table.len, stdout);
	buf_free(&cells);
	buf_free(&table);
}

static void print_tolerance(const struct survey *s)
{
	struct tolerance t = tolerance_of_survey(s);
	struct buf text = {0};

	tolerance_describe(&t, &text);
	(void)puts((const char *)text.data);
	buf_free(&text);
}

static bool has_history(const struct wire_status *st)
{
	return st != NULL && st->protocol_version >= FS_VERSION_0_2 &&
	       st->history.mode != PAST_INHERIT;
}

static void print_history(const struct wire_status *st)
{
	char bytes[32], most[32], date[CTL_DATE_BYTES];

	if (st->history.n_points == 0) {
		(void)printf("history: %s\n", past_mode_name(st->history.mode));
		return;
	}
	progress_format_bytes(st->history.bytes, bytes, sizeof(bytes));
	progress_format_bytes(st->history.bytes_max, most, sizeof(most));
	(void)printf("history: %s of %s, back to %s%s\n", bytes, most,
	             ctl_local_date(st->history.oldest_ns, date),
	             st->is_history_short || st->history.is_full
	                     ? "; it is at its limit: 'raftctl history' shows what uses the space"
	                     : "");
}

static void print_status_json(const struct survey *s, const char *cluster,
                              const struct survey_node *const *nodes, size_t n)
{
	json_t *list = json_array();
	struct tolerance t = tolerance_of_survey(s);
	const struct wire_status *newest = ctl_newest_status(s);
	struct survey_leader leader;

	survey_get_leader(s, &leader);
	for (size_t i = 0; i < n; i++) {
		(void)json_array_append_new(list, ctl_node_json(nodes[i]));
		if (cluster[0] == '\0') /* use the cluster name that this node reports */
			cluster = nodes[i]->status.cluster;
	}
	ctl_json_print(json_pack("{s:s?, s:o, s:o, s:b, s:o?, s:o, s:o}", "cluster",
	                         cluster[0] != '\0' ? cluster : NULL, "leader",
	                         ctl_json_id(leader.known ? leader.id : 0), "survives_failures",
	                         t.has_quorum ? json_integer(t.failures) : json_null(),
	                         "restricted", ctl_is_restricted(s), "history",
	                         has_history(newest) ? ctl_history_json(&newest->history) : NULL,
	                         "backup", backup_status_newest_json(s), "nodes", list));
}

static int status_run(struct ctl *ctl)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	uint64_t given_ms = ctl->args.timeout_ms;
	struct survey *s = ctl_survey(ctl, given_ms != 0 ? given_ms : STATUS_TIMEOUT_MS,
	                              given_ms != 0 ? given_ms : STATUS_GRACE_MS);
	size_t n = ctl_sort_nodes(s, nodes);
	struct rfs_err err = {0};

	if (ctl->args.json)
		print_status_json(s, ctl->cluster, nodes, n);
	else
		print_table(nodes, n);
	if (has_history(ctl_newest_status(s)) && !ctl->args.json)
		print_history(ctl_newest_status(s));
	if (s->answered && !ctl->args.json)
		backup_status_print(s);
	if (ctl_is_restricted(s) && !ctl->args.json)
		(void)puts("the cluster is restricted: 'raftctl access list' shows who may read "
		           "and write");
	if (s->answered && !ctl->args.json)
		print_tolerance(s);
	if (s->answered)
		return CTL_DONE;
	if (survey_refused(s, &err))
		return ctl_error(ctl, CTL_REFUSED, "%s", err.msg);
	return ctl_error(ctl, CTL_NO_ANSWER,
	                 "no node answers. Are they running, and is this the right cluster file? "
	                 "To start node N on its host: systemctl start raftd@N");
}

static const char details[] =
        "  raftctl status\n"
        "  raftctl status --json | jq '.nodes[] | select(.reachable | not)'\n"
        "\n"
        "Prints what each node knows itself, so it works without a majority, too.\n"
        "\n"
        "  role       leader, follower or candidate\n"
        "  term       number of the latest election that the node knows\n"
        "  last       index of the last log entry\n"
        "  commit     index of the last entry that the node knows to be committed\n"
        "  applied    index of the last entry in the node's state\n"
        "  digest     checksum of the state: nodes with equal `applied` must have equal digests\n"
        "  protocol   protocol version; \"1 of 2\": the cluster uses 1, the node supports 2\n"
        "  reachable  whether the node answered; \"disk full\": changes that need space fail\n"
        "\n"
        "The last line says how many more voters may fail before the cluster stops. A voter\n"
        "that the leader cannot reach counts as failed. In JSON this is \"survives_failures\",\n"
        "which is null without a quorum. The line before it says whether the cluster is\n"
        "restricted: whether there is a directory in which not everyone may write. The\n"
        "line \"history\" says how large the history is, and how far back it reaches.\n"
        "The lines \"backup\" name the newest daily backup, and each host whose backups fail.\n"
        "\n"
        "Waits up to 2 s for the nodes, or as --timeout says.\n"
        "Exit codes: 0 at least one node answered; 2 wrong usage or configuration; 3 no node\n"
        "answered; 4 permission denied.\n";

const struct ctl_command cmd_status = {
        .name = "status",
        .operands = "",
        .summary = "show the state of every node",
        .details = details,
        .run = status_run,
};
