/* The status of a cluster, defined once for the terminal, JSON, the web page and the metrics. Each function here writes
 * one table of status values, called *facts* (fact.h). To show a new fact, add a row to one of these tables. The row
 * gives the fact's name in each output.
 *
 *   node_facts.c    what a node reports about itself: its log, store, disk, history and caches
 *   backup_facts.c  the daily backups of a node's host
 *   member_facts.c  what the replies of all nodes show about one node: its health, and a standby's lag
 *   link_facts.c    degraded links
 *   mount_facts.c   the mounts
 *   verdict.h       the warnings, and how many failures the cluster survives
 *   catch_up.h      the progress of a node that is catching up
 *
 * src/client/health/ evaluates the cluster's health, and src/sync/summary.h evaluates rollouts. The web page and the
 * metrics need no authentication, so a fact that contains a path, a key or an error message must be shown only by
 * raftctl. The one exception is the metric raftfs_waiting_calls, which names a mount point and programs. */
#ifndef RFS_STATUS_FACTS_H
#define RFS_STATUS_FACTS_H

#include "../client/survey.h"
#include "fact.h"

/* Write what a node reports about itself. Includes facts_of_backups(), but not facts_of_history() or
 * facts_of_caches(). */
void facts_of_node(const struct fact_output *out, const struct wire_status *st);
/* Write the status of the history of file versions. For `is_short`, pass wire_status.is_history_short, which says that
 * the history's size limit makes it cover less time than configured. */
void facts_of_history(const struct fact_output *out, const struct past_status *h, bool is_short);
/* Write the statistics of the mounts' caches. Only the leader collects them. */
void facts_of_caches(const struct fact_output *out, const struct wire_lease_counts *c);

void facts_of_backups(const struct fact_output *out, const struct wire_status *st);
/* Write the status values of the last successful backup on the node's host. Call this only if there is such a
 * backup. */
void facts_of_last_backup(const struct fact_output *out, const struct wire_status *st);

/* Write the name and health of node `id`, followed by facts_of_site(). This also works for a node that did not respond
 * or is not a member. */
void facts_of_member(const struct fact_output *out, const struct survey *s, raft_id id);
/* Write whether node `id` is a standby, how far it lags behind, and whether it is a preferred leader. */
void facts_of_site(const struct fact_output *out, const struct survey *s, raft_id id);

void facts_of_link(const struct fact_output *out, const struct wire_link *l);

void facts_of_mount(const struct fact_output *out, const struct wire_mount *m);

/* ---- metrics with labels: one sample for each standby, link, or state of a mount ---- */

void facts_put_standby_metrics(struct buf *text, const struct survey *s);
/* To write the metrics of links, call facts_begin_link_metrics() once. Then call facts_put_link_metrics() once for each
 * other node, even if the link to that node has no fault. */
void facts_begin_link_metrics(struct buf *text);
void facts_put_link_metrics(struct buf *text, const struct wire_link *l);
/* The most mounts that the metric raftfs_waiting_calls names. Each one is a time series in Prometheus. */
#define FACTS_WAITING_MOUNTS_MAX 64u
/* Write the number of mounts in each state, their lost locks, and their waiting calls. `list` contains items that are
 * encoded with wire_mount_fields. */
void facts_put_mount_metrics(struct buf *text, const struct buf *list);

/* ---- single values, for use in messages ---- */

bool status_disk_is_full(const struct wire_status *st);
/* Whether the node has replaced its damaged store, and still keeps the damaged one on its disk. */
bool status_keeps_damaged_store(const struct wire_status *st);
/* If some node has seen a second machine that claims to be node `id`, such as a cloned VM, returns the address of that
 * machine. Otherwise returns NULL. */
const char *status_find_clone(const struct survey *s, raft_id id);
/* Append "node 2 (beta)", or "node 2" if the name is not known. The text is safe for a terminal. */
void status_put_node(struct buf *out, const struct survey *s, raft_id id);

/* Returns the mount's state as a word for the user, such as "ok", "stale" or "lost". */
const char *mount_state_name(const struct wire_mount *m);
bool mount_is_running(const struct wire_mount *m);
/* Whether the mount is running, and its link is degraded now or was degraded in the last 15 minutes. */
bool mount_has_poor_link(const struct wire_mount *m);

#endif
