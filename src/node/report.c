/* The metrics for Prometheus. Names of counters end with _total.
 * Those that another output shows too are described in src/status/.
 * docs/reference/alerts.md says which metrics need alerts. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/files.h"
#include "../base/mem.h"
#include "../metrics/expo.h"
#include "../status/verdict.h"
#include "../store/watch_backlog.h"
#include "web.h"

static void put_identity(const struct wire_status *st, struct buf *b)
{
	char labels[256];

	(void)snprintf(labels, sizeof(labels), "cluster=\"%s\",node=\"%llu\",version=\"%s\"",
	               st->cluster, ull(st->node_id), st->version);
	expo_family(b, "raftfs_build_info", "gauge", "Always 1; the labels identify the node.");
	expo_sample(b, "raftfs_build_info", labels, 1);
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
	expo_gauge(b, "raftfs_uncommitted_bytes",
	           "Leader: bytes of the log entries that are not committed yet.",
	           st->uncommitted_bytes);
}

/* The status has the reports of the other nodes, so the verdict needs no request to them. */
static void put_cluster(const struct wire_status *st, const struct fact_output *out)
{
	struct survey *s = mem_zalloc(sizeof(*s));
	struct verdict v;

	s->nodes[s->n++] = (struct survey_node){.at.id = st->node_id, .reachable = true, .status = *st};
	verdict_begin(&v, s);
	verdict_put_facts(&v, out);
	verdict_end(&v);
	facts_put_standby_metrics(out->text, s);
	free(s);
}

static void put_mounts(const struct node *n, struct buf *b)
{
	SCOPED(buf_free) struct buf list = {0};

	replica_put_mounts(n->replica, &list);
	facts_put_mount_metrics(b, &list);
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

static void put_links(const struct node *n, const struct wire_status *st, struct buf *b)
{
	const struct node_peer *p;

	facts_begin_link_metrics(b);
	DL_FOREACH (n->peers, p) {
		const struct wire_link l = wire_find_link(&st->reports[0], p->id);

		facts_put_link_metrics(b, &l);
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
	expo_counter(b, "raftfs_local_reads_total", "Reads answered without a majority.",
	             r->local_reads);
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
	const struct fact_output facts = {FACTS_FOR_METRICS, .text = out};
	struct wire_status st = {0};
	struct replica_counts counts;

	report_own_facts(n, &facts, &st);
	replica_get_counts(n->replica, &counts);
	put_identity(&st, out);
	put_role(&rs, out);
	put_cluster(&st, &facts);
	put_events(n, out);
	put_mounts(n, out);
	if (!st.is_witness)
		rollouts_put_metrics(n->web->rollouts, out);
	put_connections(n, &counts, out);
	put_peers(n, &st, out);
	put_links(n, &st, out);
	put_counts(n, &counts, out);
	put_latencies(n, &counts, out);
	put_process(out);
}
