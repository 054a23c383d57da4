/* Status values (fact.h) that a node reports about itself. */
#include <stdio.h>
#include <string.h>
#include "../base/log.h"
#include "facts.h"

bool status_disk_is_full(const struct wire_status *st)
{
	return st->room != 0 && st->room < WIRE_ROOM_ENOUGH;
}

bool status_keeps_damaged_store(const struct wire_status *st)
{
	return strstr(st->set_aside, "/store.damaged-") != NULL;
}

static void put_summary(const struct fact_output *out, const struct wire_status *st)
{
	char digest[17];

	(void)snprintf(digest, sizeof(digest), "%016llx", ull(st->digest));
	const struct fact facts[] = {
	        {fact_text(st->role), .ctl = "role", .page = "role"},
	        {fact_text(digest), .ctl = "digest", .is_null = st->digest == 0},
	        {fact_flag(status_disk_is_full(st)), .ctl = "disk_full"},
	        {fact_text(st->version), .ctl = "version", .page = "version"},
	        {fact_flag(st->is_disk_slow), .ctl = "disk_slow", .metric = "raftfs_disk_slow",
	         .help = "1 while an fsync on this node takes over 100 ms, or much longer than on "
	                 "the other voters."},
	};

	FACTS_PUT(out, facts);
}

static json_t *list_differing_nodes(const struct wire_status *st)
{
	json_t *ids = json_array();

	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++)
		if (m->differs)
			(void)json_array_append_new(ids, json_integer((json_int_t)m->id));
	return ids;
}

static void put_split(const struct fact_output *out, const struct wire_split_status *split)
{
	const bool has_copy = split->copy.original != 0;
	uint64_t serving = has_copy && !split->copy.is_own_side;

	for (size_t i = 0; i < split->n_items; i++)
		serving += split->items[i].serves;
	const struct fact facts[] = {
	        {fact_flag(split->n_items > 0 || split->has_stopped || has_copy),
	         .ctl = "split.open", .metric = "raftfs_split_open",
	         .help = "1 after a takeover or recovery, while the excluded nodes may still serve "
	                 "the old data, or have changes that are not merged yet. Also 1 on a node "
	                 "that stopped serving because the cluster continued without it."},
	        {fact_number(serving), .ctl = "split.serving_nodes",
	         .metric = "raftfs_split_serving_nodes",
	         .help = "Number of nodes that a takeover or recovery left out, and that still "
	                 "serve their own copy of the data (split brain)."},
	};

	FACTS_PUT(out, facts);
}

static void put_agreement(const struct fact_output *out, const struct wire_status *st)
{
	const struct wire_change *c = &st->last_change;
	json_t *differing = list_differing_nodes(st);
	const struct fact facts[] = {
	        {fact_flag(st->is_diverged), .ctl = "agreement.diverged",
	         .metric = "raftfs_diverged",
	         .help = "1 while the node refuses requests because its data differs from that of "
	                 "other nodes."},
	        {fact_list(differing), .ctl = "agreement.differs_from",
	         .metric = "raftfs_differing_peers",
	         .help = "Number of other nodes whose data differs from this node's."},
	        {.ctl = "agreement.last_change", .is_null = true},
	        {fact_flag(st->is_rolled_back), .ctl = "agreement.rolled_back",
	         .metric = "raftfs_rolled_back",
	         .help = "1 after the node's data was rolled back, for example by restoring a VM "
	                 "image, until the node has caught up."},
	        {fact_number(st->rollbacks), .ctl = "agreement.rollbacks",
	         .metric = "raftfs_rollbacks_total",
	         .help = "Times the node detected that its data was rolled back to an older "
	                 "state."},
	};
	const struct fact last_change[] = {
	        {fact_date(c->date_ns / 1000000000u), .ctl = "agreement.last_change.date"},
	        {fact_text(c->path), .ctl = "agreement.last_change.path",
	         .is_null = c->path[0] == '\0'},
	        {fact_text(c->author), .ctl = "agreement.last_change.author",
	         .is_null = c->author[0] == '\0'},
	};

	FACTS_PUT(out, facts);
	if (c->date_ns != 0)
		FACTS_PUT(out, last_change);
	json_decref(differing);
}

static void put_store_check(const struct fact_output *out, const struct wire_status *st)
{
	const struct fact facts[] = {
	        {fact_date(st->checked_s), .ctl = "store_check.last_good",
	         .is_null = st->checked_s == 0, .metric = "raftfs_store_checked_seconds",
	         .help = "Unix time at which the node last verified its database and found no "
	                 "damage; 0 if it has not done so since it started."},
	        {fact_flag(st->is_damaged), .ctl = "store_check.damaged",
	         .metric = "raftfs_store_damaged",
	         .help = "1 while the node's database is damaged, and the node waits for an intact "
	                 "copy from the leader."},
	        {fact_number(st->repairs), .ctl = "store_check.repairs",
	         .metric = "raftfs_store_repairs_total",
	         .help = "Times the node replaced its damaged database with an intact copy."},
	        {fact_message(st->damage), .ctl = "store_check.damage",
	         .is_null = st->damage[0] == '\0'},
	};

	FACTS_PUT(out, facts);
}

static void put_log(const struct fact_output *out, const struct wire_status *st)
{
	const struct fact facts[] = {
	        {fact_number(st->term), .ctl = "term", .page = "term", .metric = "raftfs_term",
	         .help = "Current term."},
	        {fact_number(st->last), .ctl = "last", .page = "last", .overview = "last",
	         .metric = "raftfs_log_last_index", .help = "Index of the newest log entry."},
	        {fact_number(st->durable), .metric = "raftfs_log_durable_index",
	         .help = "Index of the newest log entry on this node's disk."},
	        {fact_number(st->commit), .ctl = "commit", .page = "commit", .overview = "commit",
	         .metric = "raftfs_commit_index",
	         .help = "Index of the newest log entry known to be committed."},
	        {fact_number(st->applied), .ctl = "applied", .page = "applied",
	         .overview = "applied", .metric = "raftfs_applied_index",
	         .help = "Index of the newest log entry that the node has applied."},
	        {fact_number(st->leader_id), .ctl = "leader_id", .page = "leader",
	         .metric = "raftfs_leader_id",
	         .help = "Id of the leader; 0 if no leader is known."},
	        {fact_flag(st->leader_id != 0), .metric = "raftfs_has_leader",
	         .help = "1 while the node has a leader."},
	        {fact_flag(st->needs_witness), .metric = "raftfs_witness_needed",
	         .help = "1 on the leader while it needs the witness for a majority. The witness "
	                 "stores no files, so new writes have fewer copies than usual."},
	        {fact_number(st->log_first), .ctl = "log_first", .is_null = st->is_withheld,
	         .page = "first", .metric = "raftfs_log_first_index",
	         .help = "Index of the oldest log entry."},
	        {fact_number(st->log_bytes), .ctl = "log_bytes", .is_null = st->is_withheld,
	         .page = "log_bytes", .metric = "raftfs_log_bytes",
	         .help = "Size of the log on disk."},
	};

	FACTS_PUT(out, facts);
}

static void put_use(const struct fact_output *out, const struct wire_status *st)
{
	const struct fact facts[] = {
	        {fact_number(st->clients), .page = "clients"},
	        {fact_number(st->sessions), .ctl = "sessions", .is_null = st->is_withheld,
	         .page = "sessions", .metric = "raftfs_sessions",
	         .help = "Open sessions: mounts and other clients."},
	        {fact_number(st->inodes), .ctl = "inodes", .is_null = st->is_withheld,
	         .page = "inodes", .metric = "raftfs_inodes",
	         .help = "Number of files, directories and symbolic links."},
	        {fact_number(st->uptime_ms), .ctl = "uptime_ms", .page = "uptime_ms"},
	        {fact_number(st->uptime_ms / 1000), .metric = "raftfs_uptime_seconds",
	         .help = "Seconds since this node started."},
	};

	FACTS_PUT(out, facts);
}

static void put_disk(const struct fact_output *out, const struct wire_status *st)
{
	const struct fact facts[] = {
	        {fact_number(st->store_bytes), .metric = "raftfs_store_bytes",
	         .help = "Size of the state machine on disk."},
	        {fact_number(st->disk_free), .ctl = "disk_free", .is_null = st->is_withheld,
	         .page = "disk_free", .overview = "disk_free", .metric = "raftfs_disk_free_bytes",
	         .help = "Free space on the disk that holds the data directory."},
	        {fact_number(st->disk_reserve), .metric = "raftfs_disk_reserve_bytes",
	         .help = "Disk space that the node keeps free. With less free space, the node "
	                 "treats its disk as full."},
	        {fact_number(st->room), .metric = "raftfs_disk_room",
	         .help = "Whether the node's disk has space. 3: enough for all changes; 2: enough "
	                 "only for changes that delete data; 1: no space."},
	        {fact_number(st->sync_us), .ctl = "sync_us", .is_null = st->is_withheld},
	        {fact_number(st->slow_handovers), .metric = "raftfs_slow_disk_handovers_total",
	         .help = "Leadership transfers that the node started because its disk was slow."},
	};

	FACTS_PUT(out, facts);
}

void facts_of_node(const struct fact_output *out, const struct wire_status *st)
{
	const struct fact protocol[] = {
	        {fact_number(st->protocol_version), .ctl = "protocol_version"},
	        {fact_number(st->protocol_version_max), .ctl = "protocol_version_max"},
	};

	put_summary(out, st);
	facts_of_backups(out, st);
	put_agreement(out, st);
	put_split(out, &st->split);
	put_store_check(out, st);
	put_log(out, st);
	put_use(out, st);
	put_disk(out, st);
	FACTS_PUT(out, protocol);
}

/* The `.page` names in this table begin with "past" instead of "history", because the web page already uses "history"
 * for the data of its charts. */
void facts_of_history(const struct fact_output *out, const struct past_status *h, bool is_short)
{
	const struct fact facts[] = {
	        {fact_text(past_mode_name(h->mode)), .ctl = "mode", .page = "past_mode"},
	        {fact_flag(h->mode != PAST_OFF), .metric = "raftfs_history_on",
	         .help = "1 if the cluster keeps a history of changes to files; 0 if the history "
	                 "is turned off."},
	        {fact_date((uint64_t)(h->oldest_ns / 1000000000)), .ctl = "oldest",
	         .is_null = h->n_points == 0, .metric = "raftfs_history_oldest_seconds",
	         .help = "Unix time of the oldest state of the files that the history can show; 0 "
	                 "if there is none."},
	        {fact_number((uint64_t)h->oldest_ns / 1000000u), .page = "past_oldest_ms"},
	        {fact_number(h->bytes), .ctl = "bytes", .page = "past_bytes",
	         .metric = "raftfs_history_bytes", .help = "Size of the history of file versions."},
	        {fact_number(h->large_bytes), .ctl = "large_file_bytes",
	         .metric = "raftfs_snapshot_large_file_bytes",
	         .help = "Space that snapshots take for large files, besides the size of the "
	                 "history."},
	        {fact_number(h->bytes_max), .ctl = "bytes_max", .page = "past_bytes_max",
	         .metric = "raftfs_history_limit_bytes", .help = "Size limit of the history."},
	        {fact_number(h->keep_s), .ctl = "keep_seconds",
	         .metric = "raftfs_history_keep_seconds",
	         .help = "How long the history keeps changes."},
	        {fact_number(h->n_points), .ctl = "points", .metric = "raftfs_history_points",
	         .help = "Number of points in time for which the history can show the files."},
	        {fact_number(h->n_names), .ctl = "snapshots", .metric = "raftfs_history_snapshots",
	         .help = "Number of snapshots. A snapshot is a named point in the history of the "
	                 "files."},
	        {fact_flag(h->is_sampling), .ctl = "sampling", .metric = "raftfs_history_sampling",
	         .help = "1 while files change so often that the history keeps only some of their "
	                 "versions."},
	        {fact_flag(h->is_full), .ctl = "full"},
	        {fact_flag(h->is_full || is_short), .metric = "raftfs_history_limited_by_bytes",
	         .help = "1 while the history is at its size limit, and therefore covers less time "
	                 "than configured."},
	        {fact_date((uint64_t)(h->lost_ns / 1000000000)), .ctl = "not_kept.time",
	         .is_absent = h->lost_ns == 0},
	        {fact_number(h->lost_bytes), .ctl = "not_kept.bytes", .is_absent = h->lost_ns == 0},
	};

	FACTS_PUT(out, facts);
}

void facts_of_caches(const struct fact_output *out, const struct wire_lease_counts *c)
{
	const struct fact facts[] = {
	        {fact_number(c->leases), .metric = "raftfs_leases",
	         .help = "Mounts that hold a cache lease from this leader."},
	        {fact_number(c->objects), .page = "leased_objects",
	         .metric = "raftfs_leased_objects",
	         .help = "Number of objects that this leader currently allows mounts to cache, "
	                 "summed over all mounts. An object is an inode, a name, or the right to "
	                 "lock a file without asking the leader."},
	        {fact_number(c->hits), .page = "cache_hits", .metric = "raftfs_cache_hits_total",
	         .help = "Reads that mounts served from their caches."},
	        {fact_number(c->misses), .page = "cache_misses",
	         .metric = "raftfs_cache_misses_total",
	         .help = "Reads that mounts did not find in their caches."},
	        {fact_number(c->revocations), .page = "revocations",
	         .metric = "raftfs_revocations_total",
	         .help = "Cache entries that this node revoked from mounts."},
	        {fact_microseconds(c->wait_us_max), .page = "revocation_wait_us_max",
	         .metric = "raftfs_revocation_wait_max_seconds",
	         .help = "The longest time that a write waited for mounts to drop cached data."},
	};

	FACTS_PUT(out, facts);
}
