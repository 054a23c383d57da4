#include "rollout_list.h"

#include <string.h>
#include "../base/check.h"

struct rollout_row rollout_row_begin(const struct sync_summary *s)
{
	return (struct rollout_row){.version = s->head.version.number,
	                            .state = s->state,
	                            .is_blocked = s->is_blocked,
	                            .is_unreadable = sync_summary_is_unread(s)};
}

/* Returns the id of the node whose certificate the host uses, or 0. The name of a syncing host is that of its
 * certificate, perhaps followed by a colon and the text of --name. */
static uint64_t find_node_id(const struct sync_host *h, const struct roster *roster)
{
	char cert[SYNC_NAME_BYTES] = "";
	const struct roster_host *host;

	memcpy(cert, h->name, strcspn(h->name, ":"));
	host = roster != NULL ? roster_find_name(roster, cert) : NULL;
	return host != NULL ? host->node_id : 0;
}

void rollout_row_add_host(struct rollout_row *row, const struct sync_summary *s,
                          const struct sync_host *h, const struct roster *roster)
{
	const enum sync_result result = sync_host_result(s, h);
	const uint64_t id = find_node_id(h, roster);

	rfs_check(result < ROLLOUT_RESULTS);
	row->n_behind += sync_host_is_behind(s, h);
	row->n_unhealthy += sync_host_is_unhealthy(h);
	if (id != 0 && row->n_nodes < ROLLOUT_ROW_NODES)
		row->nodes[row->n_nodes++] = (struct rollout_node){id, result};
	else
		row->n_others[result]++;
}

/* Whether the rollout causes a warning on the page. */
static bool needs_attention(const struct rollout_row *row)
{
	return row->state == SYNC_STATE_REJECTED || row->is_blocked || row->is_unreadable ||
	       row->n_behind > 0 || row->n_unhealthy > 0;
}

static bool is_worse(const struct rollout_row *a, const struct rollout_row *b)
{
	if (needs_attention(a) != needs_attention(b))
		return needs_attention(a);
	if (a->is_blocked != b->is_blocked)
		return a->is_blocked;
	return a->state > b->state;
}

void rollout_list_add(struct rollout_list *list, const struct rollout_row *row)
{
	size_t at = list->n_rows;

	list->n_offered++;
	while (at > 0 && is_worse(row, &list->rows[at - 1]))
		at--;
	if (at == ROLLOUT_LIST_ROWS)
		return;
	if (list->n_rows < ROLLOUT_LIST_ROWS)
		list->n_rows++;
	memmove(&list->rows[at + 1], &list->rows[at], (list->n_rows - 1 - at) * sizeof(*row));
	list->rows[at] = *row;
	list->rows[at].position = list->n_offered;
}

static json_t *host_to_json(uint64_t node_id, enum sync_result result, size_t count)
{
	return json_pack("{s:I, s:s, s:I}", "node", (json_int_t)node_id, "result",
	                 sync_result_name(result), "count", (json_int_t)count);
}

static json_t *row_to_json(const struct rollout_row *row)
{
	json_t *hosts = json_array();

	for (const struct rollout_node *n = row->nodes; n < row->nodes + row->n_nodes; n++)
		(void)json_array_append_new(hosts, host_to_json(n->id, n->result, 1));
	for (enum sync_result result = 0; result < ROLLOUT_RESULTS; result++)
		if (row->n_others[result] > 0)
			(void)json_array_append_new(hosts,
			                            host_to_json(0, result, row->n_others[result]));
	return json_pack("{s:I, s:I, s:s, s:b, s:b, s:o}", "position", (json_int_t)row->position,
	                 "version", (json_int_t)row->version, "state",
	                 row->is_unreadable ? "unreadable" : sync_state_name(row->state), "blocked",
	                 row->is_blocked, "needs_attention", needs_attention(row), "hosts", hosts);
}

json_t *rollout_list_to_json(const struct rollout_list *list)
{
	json_t *rows = json_array();

	for (size_t i = 0; i < list->n_rows; i++)
		(void)json_array_append_new(rows, row_to_json(&list->rows[i]));
	return rows;
}
