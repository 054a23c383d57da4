/* In a survey, the caller asks all nodes for their status, and collects the replies. This header starts surveys, and
 * interprets their results. */
#ifndef RFS_CLUSTER_NODES_H
#define RFS_CLUSTER_NODES_H

#include "../client/health/refusals.h"
#include "../client/survey.h"
#include "cluster.h"

/* Ask all nodes for their status. After the first reply, the other nodes have `grace_ms` milliseconds to respond. The
 * result is complete when `pending` is 0; call cluster_turn() until then. cluster_surveys_end() frees the result. */
struct survey *cluster_survey_start(struct cluster *c, uint64_t timeout_ms, uint64_t grace_ms);
/* Ask all nodes for their status, and wait until the result is complete or the caller is interrupted. */
struct survey *cluster_survey(struct cluster *c, uint64_t timeout_ms, uint64_t grace_ms);
/* Free the results of all surveys that `c` has started. */
void cluster_surveys_end(struct cluster *c);

/* Check that an action on node `id` is safe. Asks all nodes for their status, and passes the replies to the callback
 * `refusal`. Returns the callback's result: 0 if the action is safe, or an error. An election or a reconnect may clear
 * RFS_ENOQUORUM and -EAGAIN, so after these errors the check is retried for up to `patience_ms`. */
[[nodiscard]] int cluster_check_refusal(struct cluster *c, refusal_fn *refusal, raft_id id,
                                        uint64_t patience_ms, struct rfs_err *err);

/* Fill `nodes` with pointers to the nodes of `s`, sorted by id, and return their number. Entries that are marked
 * `hidden`, such as duplicates, are left out. */
size_t survey_sort_nodes(const struct survey *s, const struct survey_node *nodes[SURVEY_NODES_MAX]);
/* Returns the address that the node reports for itself. If it reported none, returns the address at which the caller
 * contacted it. */
const char *survey_node_address(const struct survey_node *n);
/* Whether the node reports that its data is damaged, or differs from that of the other nodes. `n` may be NULL. */
bool survey_serves_no_data(const struct survey_node *n);
/* Whether node `n` responded, and its log is more up to date than the position `last`. */
bool survey_has_newer_log(const struct survey_node *n, struct raft_pos last);
/* Whether the access rules keep some clients from writing to some directory, according to the most up-to-date node. */
bool survey_is_restricted(const struct survey *s);
/* Returns the status of the node that has applied the most entries, or NULL if there is none. Ignores witnesses, and
 * nodes whose data has diverged from the others. */
const struct wire_status *survey_newest_status(const struct survey *s);

/* ---- nodes as users name them: by id, by host name, or by address ---- */

/* Append the `n` nodes in `ids` as status_put_node() does, with commas between them. */
void survey_put_nodes(struct buf *out, const struct survey *s, const raft_id *ids, size_t n);

/* Find the member that `text` names by its id, host name or address. Errors: RFS_ENOQUORUM if no node responded;
 * -ENOENT if no member has this id; RFS_ECONFIG if no member has this name, or several have it. */
[[nodiscard]] int survey_find_node(const struct survey *s, const char *text, raft_id *id,
                                   struct rfs_err *err);

#endif
