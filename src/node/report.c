/* The metrics for Prometheus. Names of counters end with _total.
 * docs/operate/monitoring.md says which metrics need alerts. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/fields.h"
#include "../base/files.h"
#include "../base/mem.h"
#include "../client/health/tolerance.h"
#include "../datadir/backup_report.h"
#include "../metrics/expo.h"
#include "../store/watch_backlog.h"
#include "web.h"

static void put_identity(const struct wire_status *st, struct buf *b)
{
	char labels[256];

	(void)snprintf(labels, sizeof(labels), "cluster=\"%s\",node=\"%llu\",version=\"%s\"",
	               st->cluster, ull(st->node_id), st->version);
	expo_family(b, "raftfs_build_info", "gauge", "Always 1; the labels identify the node.");
	expo_sample(b, "raftfs_build_info", labels, 1);
	expo_gauge(b, "raftfs_uptime_seconds", "Seconds since this node started.",
	           st->uptime_ms / 1000);
}

static void put_role(const struct raft_status *st, struct buf *b)
{
	static const enum raft_role roles[] = {RAFT_FOLLOWER, RAFT_PRE_CANDIDATE, RAFT_CANDIDATE,
	                                       RAFT_LEADER};
	char labels[64];

	expo_family(b, "raftfs_role", "gauge", "1 for the node's Raft role, 0 for other roles.");
	for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++) {
		(void)snprintf(labels, sizeof(labels), "role=\"%s\"", raft_role_name(roles[i]));
		expo_sample(b, "raftfs_role", labels, st->role == roles[i]);
	}
	expo_gauge(b, "raftfs_has_leader", "1 while the node knows a leader.", st->leader != 0);
	expo_gauge(b, "raftfs_leader_id", "Id of the leader; 0: none is known.", st->leader);
	expo_gauge(b, "raftfs_term", "Current term.", st->term);
	expo_gauge(b, "raftfs_uncommitted_bytes",
	           "Leader: bytes of the log entries that are not committed yet.",
	           st->uncommitted_bytes);
}

/* The status has the reports of the other nodes, so the verdict needs no request to them. */
static void put_verdict(const struct wire_status *st, struct buf *b)
{
	struct survey *s = mem_zalloc(sizeof(*s));
	struct tolerance t;

	s->nodes[s->n++] = (struct survey_node){.at.id = st->node_id, .reachable = true, .status = *st};
	t = tolerance_of_survey(s);
	free(s);
	expo_gauge(b, "raftfs_partial_view",
	           "1 while this node hears too few others to judge the whole cluster.", t.is_partial);
	if (t.is_partial)
		return;
	expo_gauge(b, "raftfs_takes_writes", "1 while the cluster takes writes.", t.takes_writes);
	expo_gauge(b, "raftfs_survives_failures", "How many more voters may fail.", t.failures);
	expo_gauge(b, "raftfs_voters", "Voters of the cluster.", t.voters);
	expo_gauge(b, "raftfs_working_voters", "Voters that work.", t.working);
}

static void put_log(const struct wire_status *st, struct buf *b)
{
	expo_gauge(
	        b, "raftfs_witness_needed",
	        "Leader: 1 while writes are committed with the witness, and so have fewer copies.",
	        st->needs_witness);
	expo_gauge(b, "raftfs_log_first_index", "Oldest entry of the log.", st->log_first);
	expo_gauge(b, "raftfs_log_last_index", "Newest entry of the log.", st->last);
	expo_gauge(b, "raftfs_log_durable_index", "Newest log entry on the disk of this node.",
	           st->durable);
	expo_gauge(b, "raftfs_commit_index", "Newest log entry known to be committed.", st->commit);
	expo_gauge(b, "raftfs_applied_index", "Newest log entry that the node has applied.",
	           st->applied);
	expo_gauge(b, "raftfs_log_bytes", "Size of the log on disk.", st->log_bytes);
}

static void put_state(struct node *n, const struct wire_status *st, struct buf *b)
{
	uint64_t disk_bytes = 0, free_bytes = 0;
	const struct store_counts counts = outline_totals(replica_outline(n->replica)).counts;
	const struct store_freeing freeing = outline_totals(replica_outline(n->replica)).freeing;

	(void)node_disk_room(n, &disk_bytes, &free_bytes);
	expo_gauge(b, "raftfs_store_bytes", "Size of the state machine on disk.", st->store_bytes);
	expo_gauge(b, "raftfs_store_checked_seconds",
	           "Date of the last good check of the store, in seconds since 1970; 0: none since "
	           "the start.",
	           st->checked_s);
	expo_gauge(b, "raftfs_store_damaged",
	           "1 while the store is damaged, and the node waits for a copy.", st->is_damaged);
	expo_counter(b, "raftfs_store_repairs_total", "Damaged stores that the node has replaced.",
	             st->repairs);
	expo_gauge(b, "raftfs_disk_free_bytes", "Free space on the disk of the data directory.",
	           free_bytes);
	expo_gauge(b, "raftfs_disk_size_bytes", "Size of the disk of the data directory.",
	           disk_bytes);
	expo_gauge(b, "raftfs_disk_reserve_bytes",
	           "With less free space than this, the node treats its disk as full.",
	           st->disk_reserve);
	expo_gauge(b, "raftfs_disk_slow",
	           "1 while syncs take much longer than on the other voters, or over 100 ms.",
	           st->is_disk_slow);
	expo_counter(b, "raftfs_slow_disk_handovers_total",
	             "Leadership transfers that the node has begun because its disk is slow.",
	             st->slow_handovers);
	expo_gauge(b, "raftfs_disk_room",
	           "Free disk space. 3: enough; 2: only for changes that delete data; 1: none.",
	           st->room);
	expo_gauge(b, "raftfs_inodes", "Files, directories and links.", counts.inodes);
	expo_gauge(b, "raftfs_file_bytes", "Sum of the sizes of all files.", counts.bytes);
	expo_gauge(b, "raftfs_contents_to_free",
	           "Large deleted or truncated files that are not completely freed yet.",
	           freeing.contents);
	expo_counter(b, "raftfs_chunks_freed_total", "File chunks freed since the start.",
	             freeing.chunks);
	expo_gauge(b, "raftfs_chunks_freed_by_one_change_max",
	           "Highest number of file chunks freed by one log entry.", freeing.chunks_most);
	expo_gauge(b, "raftfs_sessions", "Open sessions: mounts and other clients.",
	           counts.sessions);
}

static void put_agreement(const struct wire_status *st, struct buf *b)
{
	uint64_t differing = 0;

	for (size_t i = 0; i < st->n_members; i++)
		differing += st->members[i].differs;
	expo_gauge(b, "raftfs_diverged", "1 while the node serves nothing, because its data differs from that of others.", st->is_diverged);
	expo_gauge(b, "raftfs_differing_peers", "Other nodes whose data differs from this node's.", differing);
	expo_gauge(b, "raftfs_rolled_back", "1 while the node has gone back in time, and has not caught up.", st->is_rolled_back);
	expo_counter(b, "raftfs_rollbacks_total", "How often the node has found that it has gone back in time.", st->rollbacks);
}

static void put_history(const struct wire_status *st, struct buf *b)
{
	const struct past_status *h = &st->history;

	expo_gauge(b, "raftfs_history_on", "1 unless the history is off.", h->mode != PAST_OFF);
	expo_gauge(b, "raftfs_history_bytes", "Size of the history.", h->bytes);
	expo_gauge(b, "raftfs_history_limit_bytes", "Largest size of the history.", h->bytes_max);
	expo_gauge(b, "raftfs_history_keep_seconds", "How long the history keeps changes.",
	           h->keep_s);
	expo_gauge(b, "raftfs_history_points", "Points in the history.", h->n_points);
	expo_gauge(b, "raftfs_history_snapshots", "Points that have a name.", h->n_names);
	expo_gauge(b, "raftfs_history_oldest_seconds",
	           "Date of the oldest point, in seconds since 1970; 0: there is none.",
	           (uint64_t)h->oldest_ns / 1000000000u);
	expo_gauge(b, "raftfs_history_sampling",
	           "1 while there are so many changes that the history keeps only samples.",
	           h->is_sampling);
	expo_gauge(b, "raftfs_history_limited_by_bytes",
	           "1 while the history is at its largest size, and shorter than it should be.",
	           st->is_history_short || h->is_full);
}

static void put_backups(const struct node *n, struct buf *b)
{
	const uint64_t now_s = clock_real_ns() / 1000000000u;
	struct wire_backup_report r;

	backup_report_read(n->dir.path, &r);
	expo_gauge(b, "raftfs_backup_last_success_seconds",
	           "Date of this host's last good daily backup, in seconds since 1970; 0: never, "
	           "or that date is in the future.",
	           r.good_s <= now_s + BACKUP_CLOCK_SLACK_S ? r.good_s : 0);
	expo_gauge(b, "raftfs_backup_enabled_since_seconds",
	           "Date at which this host's daily backups were turned on; 0: they are off.",
	           r.enabled_s);
	expo_gauge(b, "raftfs_backup_failing", "1 if this host's last daily backup has failed.",
	           r.enabled_s != 0 && r.error[0] != '\0');
	expo_gauge(b, "raftfs_backup_copy_last_success_seconds",
	           "Date of this host's last backup with a checked copy at another site; 0: none, "
	           "or that date is in the future.",
	           r.copy.good_s <= now_s + BACKUP_CLOCK_SLACK_S ? r.copy.good_s : 0);
	expo_gauge(b, "raftfs_backup_copy_enabled_since_seconds",
	           "Date since which this host copies its backups; 0: it does not.",
	           r.copy.enabled_s);
	expo_gauge(b, "raftfs_backup_copy_failing", "1 if this host's last copy has failed.",
	           r.copy.enabled_s != 0 && r.copy.error[0] != '\0');
}

/* Only numbers, because the metrics must not show the names of clients. */
static void put_mounts(const struct node *n, struct buf *b)
{
	static const char *const labels[] = {
	        [WIRE_MOUNT_OK] = "state=\"ok\"",
	        [WIRE_MOUNT_STALE] = "state=\"stale\"",
	        [WIRE_MOUNT_NO_LEADER] = "state=\"no_leader\"",
	        [WIRE_MOUNT_UNMOUNTED] = "state=\"unmounted\"",
	        [WIRE_MOUNT_LOST] = "state=\"lost\"",
	        [WIRE_MOUNT_UNKNOWN] = "state=\"unknown\"",
	};
	enum { STATES = sizeof(labels) / sizeof(labels[0]) };
	uint64_t counts[STATES] = {0};
	struct buf list = {0};
	struct wire_mount m;
	struct reader r;

	replica_put_mounts(n->replica, &list);
	r = reader_of(list.data, list.len);
	while (fields_next_item(&r, &wire_mount_fields, &m))
		counts[m.state < STATES ? m.state : WIRE_MOUNT_UNKNOWN]++;
	buf_free(&list);
	expo_family(b, "raftfs_mounts", "gauge",
	            "Mounts that this node knows. A lost one has stopped reporting without "
	            "unmounting.");
	for (size_t i = 0; i < STATES; i++)
		expo_sample(b, "raftfs_mounts", labels[i], counts[i]);
}

/* The metrics with a sample for each other node. Only a leader has the last three. */
static void put_peers(struct node *n, const struct wire_status *st, struct buf *b)
{
	static const char *const metrics[][2] = {
	        {"raftfs_peer_up", "1 while this node is connected to the other node."},
	        {"raftfs_peer_match_index",
	         "Leader: newest log entry that the other node has on disk."},
	        {"raftfs_peer_lag_entries",
	         "Leader: how many log entries the other node does not have yet."},
	        {"raftfs_peer_inflight_bytes",
	         "Leader: bytes sent to the other node, not acknowledged yet."},
	};

	for (size_t i = 0; i < sizeof(metrics) / sizeof(metrics[0]); i++) {
		const struct node_peer *p;

		expo_family(b, metrics[i][0], "gauge", metrics[i][1]);
		DL_FOREACH (n->peers, p) {
			struct raft_peer_status ps = {0};
			bool leads = raft_get_peer(replica_raft(n->replica), p->id, &ps);
			const uint64_t values[] = {p->up, ps.match, st->last - ps.match,
			                           ps.inflight_bytes};
			char labels[32];

			(void)snprintf(labels, sizeof(labels), "peer=\"%llu\"", ull(p->id));
			if (i == 0 || leads)
				expo_sample(b, metrics[i][0], labels, values[i]);
		}
	}
}

static void put_standbys(const struct wire_status *st, struct buf *b)
{
	char labels[40];

	expo_family(b, "raftfs_standby_behind_seconds", "gauge",
	            "The standby has all changes that are older than this. Without a report from "
	            "it: the time for which this node has waited for one.");
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		(void)snprintf(labels, sizeof(labels), "standby=\"%llu\"", ull(m->id));
		if (wire_member_is_standby(m))
			expo_sample(b, "raftfs_standby_behind_seconds", labels,
			            (m->behind_ms + 999) / 1000);
	}
}

static void put_links(const struct node *n, const struct wire_status *st, struct buf *b)
{
	const struct node_peer *p;
	char labels[96];

	expo_family(b, "raftfs_link_poor", "gauge",
	            "1 while the link to the other node has this fault.");
	DL_FOREACH (n->peers, p) {
		const struct wire_link l = wire_find_link(&st->reports[0], p->id);

		for (uint32_t fault = WIRE_LINK_GOOD + 1; fault < WIRE_LINK_FAULTS; fault++) {
			(void)snprintf(labels, sizeof(labels), "peer=\"%llu\",cause=\"%s\"",
			               ull(p->id), wire_link_fault_name(fault));
			expo_sample(b, "raftfs_link_poor", labels, l.is_present && l.fault == fault);
		}
	}
}

static void put_connections(struct node *n, const struct replica_counts *counts, struct buf *b)
{
	uint64_t clients = 0, nodes = 0, plain = 0;
	const struct node_conn *c;

	DL_FOREACH (n->conns, c) {
		clients += c->peer_id == 0;
		nodes += c->peer_id != 0;
		plain += c->net != NULL && net_conn_peer(c->net)->plain;
	}
	expo_family(b, "raftfs_connections", "gauge", "Accepted connections that are open.");
	expo_sample(b, "raftfs_connections", "kind=\"client\"", clients);
	expo_sample(b, "raftfs_connections", "kind=\"node\"", nodes);
	if (n->tls != NULL) {
		expo_gauge(b, "raftfs_plain_connections", "Connections to this node without TLS.",
		           plain);
		expo_counter(b, "raftfs_denied_total",
		             "Requests that a client's certificate forbids.", counts->denied);
		expo_gauge(b, "raftfs_tls_certificate_expiry_seconds",
		           "Earliest expiry of the node's certificates, in seconds since 1970.",
		           (uint64_t)tls_context_expiry_s(n->tls, NULL));
	}
	expo_gauge(b, "raftfs_pending_changes", "Changes that are proposed and not applied yet.",
	           counts->waiting);
}

static void put_leases(struct buf *b, const struct wire_lease_counts *c)
{
	expo_gauge(b, "raftfs_leases", "Mounts that have a lease of this leader.", c->leases);
	expo_gauge(b, "raftfs_leased_objects", "Cache entries granted to mounts.", c->objects);
	expo_counter(b, "raftfs_cache_hits_total",
	             "Reads that mounts have answered from their caches.", c->hits);
	expo_counter(b, "raftfs_cache_misses_total",
	             "Reads that mounts did not find in their caches.", c->misses);
	expo_counter(b, "raftfs_revocations_total",
	             "Cache entries that this node has made mounts drop.", c->revocations);
	expo_family(b, "raftfs_revocation_wait_max_seconds", "gauge",
	            "The longest time that a write has waited for mounts to drop cached data.");
	buf_printf(b, "raftfs_revocation_wait_max_seconds %.6f\n", (double)c->wait_us_max / 1e6);
}

static void put_counts(struct node *n, const struct replica_counts *r, struct buf *b)
{
	const struct node_counts *c = &n->counts;

	expo_counter(b, "raftfs_elections_total", "Elections that the node has started.",
	             c->elections);
	expo_counter(b, "raftfs_terms_led_total", "Elections that the node has won.", c->terms_led);
	expo_counter(b, "raftfs_changes_total", "Changes that the node has accepted as leader.",
	             r->changes);
	expo_counter(b, "raftfs_change_bytes_total",
	             "Bytes of the changes that the node has accepted as leader.", r->change_bytes);
	expo_counter(b, "raftfs_reads_total", "Linearizable reads.", r->reads);
	expo_counter(b, "raftfs_local_reads_total", "Reads answered without a quorum.",
	             r->local_reads);
	put_leases(b, &r->leases);
	expo_counter(b, "raftfs_refused_requests_total",
	             "Requests that the node has rejected, for example because it did not lead.",
	             r->refused);
	expo_counter(b, "raftfs_connections_accepted_total",
	             "Connections accepted since the start.", c->accepted);
	expo_counter(b, "raftfs_received_bytes_total", "Bytes received from nodes and clients.",
	             n->traffic.received);
	expo_counter(b, "raftfs_sent_bytes_total", "Bytes sent to nodes and clients.",
	             n->traffic.sent);
	expo_counter(b, "raftfs_snapshots_needed_total",
	             "Leader: how often a node needed a snapshot.", c->snapshots_needed);
	expo_counter(b, "raftfs_snapshots_installed_total",
	             "Snapshots that the node has installed.", c->snapshots_installed);
}

static void put_latencies(struct node *n, const struct replica_counts *r, struct buf *b)
{
	struct histogram syncs;

	wal_get_syncs(replica_wal(n->replica), &syncs);
	expo_seconds(b, "raftfs_commit_seconds",
	             "Leader: time from receiving a change to its answer.", &r->commit);
	expo_seconds(b, "raftfs_read_seconds",
	             "Time from receiving a linearizable read to its answer.", &r->read);
	expo_seconds(b, "raftfs_apply_seconds", "Time for applying a batch of log entries.",
	             &n->counts.apply);
	expo_seconds(b, "raftfs_fsync_seconds", "Time for one fdatasync of the log.", &syncs);
}

static void put_events(struct node *n, struct buf *b)
{
	const struct store_history_reach reach = outline_totals(replica_outline(n->replica)).events;
	const uint64_t now_s = clock_real_ns() / 1000000000u;

	expo_gauge(b, "raftfs_events_first_revision",
	           "The oldest revision at which a watch can start on this node.", reach.start);
	expo_gauge(b, "raftfs_events_reach_seconds",
	           "How far back watches and reads at a past revision reach, at least.",
	           reach.date_s != 0 && reach.date_s < now_s ? now_s - reach.date_s : 0);
	expo_gauge(b, "raftfs_events_bytes", "Memory of the events for watches.", reach.bytes);
}

static void put_process(struct buf *b)
{
	struct rusage use = {0};
	char line[128], *resident;

	(void)files_read_start("/proc/self/statm", line, sizeof(line));
	(void)strtoull(line, &resident, 10); /* skip the first number */
	(void)getrusage(RUSAGE_SELF, &use);
	expo_gauge(b, "process_resident_memory_bytes", "Resident memory of the process.",
	           strtoull(resident, NULL, 10) * (uint64_t)sysconf(_SC_PAGESIZE));
	expo_family(b, "process_cpu_seconds_total", "counter", "User and system CPU time.");
	buf_printf(b, "process_cpu_seconds_total %.3f\n",
	           (double)(use.ru_utime.tv_sec + use.ru_stime.tv_sec) +
	                   (double)(use.ru_utime.tv_usec + use.ru_stime.tv_usec) / 1e6);
}

void report_metrics(struct node *n, struct buf *out)
{
	struct raft_status rs = raft_get_status(replica_raft(n->replica));
	struct wire_status st = {0};
	struct replica_counts counts;

	node_set_time(n);
	replica_get_status(n->replica, &st);
	replica_get_counts(n->replica, &counts);
	put_identity(&st, out);
	put_role(&rs, out);
	put_verdict(&st, out);
	put_log(&st, out);
	put_state(n, &st, out);
	put_agreement(&st, out);
	put_history(&st, out);
	put_events(n, out);
	put_backups(n, out);
	put_mounts(n, out);
	if (!st.is_witness)
		rollouts_put_metrics(n->web->rollouts, out);
	put_connections(n, &counts, out);
	put_peers(n, &st, out);
	put_standbys(&st, out);
	put_links(n, &st, out);
	put_counts(n, &counts, out);
	put_latencies(n, &counts, out);
	put_process(out);
}
