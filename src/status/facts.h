/* The status of a cluster, described once for the terminal, JSON, the page and the metrics. Each function here writes
 * one table of facts (fact.h). To show a new fact, add one row with its names.
 *
 *   node_facts.c     what a node reports about itself: its log, store, disk, history and caches
 *   backup_facts.c   the daily backups of a node's host
 *   member_facts.c   what all answers together say about a node: its health, and a standby's age
 *   link_facts.c     poor links
 *   mount_facts.c    the mounts
 *   verdict.h        the warnings, and how many failures the cluster survives
 *   catch_up.h       the progress of a node that is catching up
 *
 * src/client/health/ draws the conclusions, and src/sync/summary.h does that for rollouts. The page and the metrics need
 * no password, so a path, a key or the text of an error may have a name only for raftctl. */
#ifndef RFS_STATUS_FACTS_H
#define RFS_STATUS_FACTS_H

#include "../client/survey.h"
#include "fact.h"

/* Includes facts_of_backups(), but neither the history nor the caches. */
void facts_of_node(const struct fact_output *out, const struct wire_status *st);
/* `is_short`: wire_status.is_history_short; only the metrics use it. */
void facts_of_history(const struct fact_output *out, const struct past_status *h, bool is_short);
/* Only the leader counts these. */
void facts_of_caches(const struct fact_output *out, const struct wire_lease_counts *c);

void facts_of_backups(const struct fact_output *out, const struct wire_status *st);
/* The host must have made a good backup. */
void facts_of_last_backup(const struct fact_output *out, const struct wire_status *st);

/* Includes facts_of_site(). Node `id` may have failed to answer, and need not be a member. */
void facts_of_member(const struct fact_output *out, const struct survey *s, raft_id id);
/* Whether node `id` is a standby, how far it is behind, and whether it is a preferred leader. */
void facts_of_site(const struct fact_output *out, const struct survey *s, raft_id id);

void facts_of_link(const struct fact_output *out, const struct wire_link *l);

void facts_of_mount(const struct fact_output *out, const struct wire_mount *m);

/* ---- metrics with a sample for each standby, link or state ---- */

void facts_put_standby_metrics(struct buf *text, const struct survey *s);
/* Begin once, and then pass the link to each other node, also if that link is good. */
void facts_begin_link_metrics(struct buf *text);
void facts_put_link_metrics(struct buf *text, const struct wire_link *l);
/* `list` has items of wire_mount_fields. */
void facts_put_mount_metrics(struct buf *text, const struct buf *list);

/* ---- single facts, for sentences ---- */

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
bool mount_has_poor_link(const struct wire_mount *m); /* now, or in the last quarter of an hour */

#endif
