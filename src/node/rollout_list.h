/* The list of rollouts on the status page. A row has no text from users or hosts, because the page needs no password.
 * The page already shows the names of the nodes, so a row identifies their hosts by node id. It only counts all other
 * hosts. */
#ifndef RFS_NODE_ROLLOUT_LIST_H
#define RFS_NODE_ROLLOUT_LIST_H

#include <jansson.h>
#include "../roster/roster.h"
#include "../sync/summary.h"

#define ROLLOUT_LIST_ROWS 20u
#define ROLLOUT_ROW_NODES 16u /* further hosts are counted as other hosts */
#define ROLLOUT_RESULTS   (SYNC_HOST_STOPPED + 1)

struct rollout_row {
	size_t position; /* among all synced directories in the order of their keys, from 1 */
	uint64_t version;
	enum sync_state state;
	bool is_blocked, is_unreadable;
	size_t n_behind, n_unhealthy;
	struct rollout_node {
		uint64_t id;
		enum sync_result result;
	} nodes[ROLLOUT_ROW_NODES];
	size_t n_nodes;
	size_t n_others[ROLLOUT_RESULTS]; /* for each result */
};

/* The worst rollouts, with the worst first. A zeroed struct is an empty list. */
struct rollout_list {
	struct rollout_row rows[ROLLOUT_LIST_ROWS];
	size_t n_rows, n_offered;
};

/* Returns the row of `s`, still without hosts. */
struct rollout_row rollout_row_begin(const struct sync_summary *s);
/* Add a host of `s`. `roster` is NULL if the cluster has none. No host is then known to be that of a node. */
void rollout_row_add_host(struct rollout_row *row, const struct sync_summary *s,
                          const struct sync_host *h, const struct roster *roster);

/* Offer the rows in the order of their keys. A full list drops its best row. */
void rollout_list_add(struct rollout_list *list, const struct rollout_row *row);
json_t *rollout_list_to_json(const struct rollout_list *list); /* the caller frees the result */

#endif
