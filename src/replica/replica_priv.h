/* struct replica, which owns the parts of a replica. Five files pass events between the parts: replica.c (start,
 * stop, and what parts report to each other), request.c (messages from clients and nodes), apply.c (committed
 * entries), turn.c (the other steps of a turn of the event loop) and status.c (status and metrics).
 *
 * Every part is opaque: its struct is in its .c file. Its constructor, PART_new(), takes the parts that it uses,
 * and it knows no others. make_parts() in replica.c creates the parts in the order of the members below, so a part
 * can use only those above it. free_parts() calls each PART_free() in the reverse order.
 *
 * Plain values, such as struct session_table or struct digests, are not parts. Their structs are public, begin as
 * zeros, and are embedded in their owner. */
#ifndef RFS_REPLICA_REPLICA_PRIV_H
#define RFS_REPLICA_REPLICA_PRIV_H

#include "../base/log.h"
#include "agreement/checking.h"
#include "agreement/comparison.h"
#include "agreement/last_change.h"
#include "agreement/lineage.h"
#include "agreement/lineage_file.h"
#include "agreement/peer_health.h"
#include "agreement/peer_links.h"
#include "agreement/runs.h"
#include "clients/client.h"
#include "clients/events.h"
#include "clients/kept_results.h"
#include "clients/lock_waits.h"
#include "clients/mount_table.h"
#include "clients/top.h"
#include "clients/writers.h"
#include "core/core.h"
#include "disk/backups.h"
#include "disk/compaction.h"
#include "disk/disk_health.h"
#include "disk/receiver.h"
#include "disk/repair.h"
#include "disk/scrubbing.h"
#include "disk/slow_disk.h"
#include "disk/snapshots.h"
#include "disk/space.h"
#include "expiry/lingering.h"
#include "expiry/trimming.h"
#include "leases/gate.h"
#include "leases/grants.h"
#include "leases/keepers.h"
#include "leases/leases.h"
#include "leases/readers.h"
#include "leases/tentative.h"
#include "members/addresses.h"
#include "members/incarnations.h"
#include "members/members.h"
#include "members/registrar.h"
#include "members/roster_requests.h"
#include "members/settings.h"
#include "members/trust.h"
#include "postponed.h"
#include "requests/changes.h"
#include "requests/long_reads.h"
#include "requests/reads.h"
#include "requests/sessions.h"
#include "sites/preference.h"
#include "sites/site_requests.h"
#include "sites/standby_lag.h"
#include "splits/envoy.h"

#define REPLICA_MAGIC 0x7265706cu

struct replica {
	uint32_t magic;
	struct core *core;

	struct peer_health *peer_health;
	struct peer_links *peer_links;

	struct clients *clients;
	struct events *events;
	struct lock_waits *lock_waits;
	struct mount_table *mounts;
	struct top *top;
	struct kept_results *kept_results;
	struct writers *writers;
	struct postponed *postponed;

	struct keepers *keepers;
	struct leases *leases;
	struct gate *gate;
	struct readers *readers;
	struct grants *grants;
	struct tentative *tentative;

	struct changes *changes;
	struct sessions *sessions;
	struct long_reads *long_reads;
	struct reads *reads;

	struct incarnations *incarnations;
	struct members *members;
	struct addresses *addresses;
	struct settings *settings;
	struct trust *trust;         /* NULL: the cluster does not manage its certificates */
	struct registrar *registrar; /* NULL without `trust` */
	struct roster_requests *roster_requests;

	struct reclaiming *reclaiming;
	struct space *space;
	struct disk_health *disk_health;
	struct slow_disk *slow_disk;
	struct snapshots *snapshots;
	struct receiver *receiver;
	struct backups *backups;
	struct compaction *compaction;
	struct scrubbing *scrubbing;
	struct repair *repair;

	struct lingering *lingering;
	struct trimming *trimming;

	struct standby_lag *standby_lag;
	struct preference *preference;
	struct site_requests *site_requests;

	struct ledger *ledger;
	struct cloned_sides *cloned_sides;
	struct fencing *fencing;
	struct envoy *envoy;

	struct checking *checking;
	struct lineage_file *lineage_file;
	struct lineage *lineage;
	struct comparison *comparison;
	struct runs *runs;
	struct last_change *last_change;

	struct store_opts store_opts;
	struct replica_opts opts; /* `dir` is not valid */
	uint64_t started_ms;
	uint32_t version; /* last protocol version passed to replica_shell.version_raised() */
	struct log_limit unknown_ops, unlisted_mounts;

	/* apply.c */
	struct applier *applier; /* NULL: no entry was applied yet */
	bool was_mid_entry; /* a turn has ended in the middle of an entry, and no whole turn has followed */

	/* turn.c */
	uint64_t mid_entry_ms; /* with was_mid_entry: when the first of these turns has ended */
	uint64_t
	        busy_sent_ms; /* when the leader has last sent wire_status.is_busy to all clients */
	bool send_status;     /* when the turn ends, send all clients the new leader or members */
	bool was_diverged;
	uint64_t period_ms; /* when work_periodically() is due */
	uint64_t wake_ms;
	uint64_t resume_ms; /* when an operator's suspension of this node ends; 0: not suspended */

	/* status.c */
	uint64_t store_bytes, store_bytes_ms; /* size of the database, and when it was measured */
	raft_index commit_marks[2]; /* the commit index at the last two marks, latest first */
	uint64_t marked_ms;
	bool had_set_aside; /* at the start: see wire_status.set_aside */
};

/* A comparison_health_fn. */
void replica_get_health(void *replica, struct wire_health *h);
/* Call this regularly. It records the commit index for wire_status.earlier_commit. */
void replica_mark_commit(struct replica *r);
/* Call replica_shell.version_raised() if the protocol version of the cluster has changed. */
void replica_report_version(struct replica *r);
/* See wire_status.is_busy. */
bool replica_is_busy(const struct replica *r);
void replica_end_slice(void *replica); /* for store_opts.on_slice_end */
/* If an entry is half applied, apply the rest of it. */
void replica_finish_entry(struct replica *r);
void replica_free_applier(struct replica *r);
/* administration.c */
void replica_handle_admin(struct replica *r, struct replica_client *c, const struct wire_admin *ask);
void replica_take_mount_report(struct replica *r, struct replica_client *c, const struct wire_mount *report);
/* Handle the events that have arrived in the middle of an entry. */
void replica_run_postponed(struct replica *r);
/* If the store has just been found damaged or diverged, end all that uses it. */
void replica_stop_serving(struct replica *r);

#endif
