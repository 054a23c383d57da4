/* The messages between nodes and clients.
 *
 * Each message is a frame (frame.h) with one struct, encoded as a protobuf message. The tables in
 * codec.c number the fields. An older program ignores unknown fields, but refuses requests with
 * them. There, a new field needs a new protocol version (FS_VERSION_MAX, op.h). */
#ifndef RFS_WIRE_CODEC_H
#define RFS_WIRE_CODEC_H

#include <stddef.h>
#include <stdint.h>
#include "../base/buf.h"
#include "../entry/entry.h"
#include "../base/err.h"
#include "../model/command.h"
#include "../model/op.h"
#include "frame.h"

struct fields;   /* base/fields.h */
struct raft_msg; /* raft/raft.h */

#define WIRE_VERSION_MIN FS_VERSION_MIN
#define WIRE_VERSION_MAX FS_VERSION_MAX
#define WIRE_TEXT_MAX    256u
#define WIRE_MEMBERS_MAX 32u
#define WIRE_CLASSES_MAX 64u
#define WIRE_PEM_MAX     1536u
#define WIRE_PROOF_MAX   160u

#define WIRE_AUTHOR_BYTES (ACCESS_NAME_BYTES_MAX + 1)

#define WIRE_CLONE_AT_BYTES 64u

/* The hello: the first message on every connection. The connecting program sends it. */
struct wire_hello {
	uint32_t version_min, version_max;
	char cluster[64];
	uint64_t node_id, incarnation; /* node_id 0: a client */
	uint64_t to_node;              /* the node that the sender wants to reach; 0: any */
	char address[WIRE_TEXT_MAX];   /* "host:port" where the sender accepts connections, or "" */
	bool forward; /* a client asks the node to send its messages to the leader */
	/* Set by a node that forwards a client's messages: the client's role (enum cert_role) and
	 * name. Role 0: the messages are the sender's own. */
	uint32_t client_role;
	char client_name[WIRE_TEXT_MAX];
	char api_address[WIRE_TEXT_MAX]; /* "host:port" where the sender serves etcd's API, or "" */
	/* The newest protocol version of the sender's program, whatever protocol_version_max says. */
	uint32_t version_known;
	uint64_t client_id; /* with client_role: see struct fs_caller */
	/* With client_role: the client's name as an author. Otherwise, without TLS: the sender's
	 * host name. */
	char author[WIRE_AUTHOR_BYTES];
	/* The run of a node (src/replica/agreement/runs.h). As a client, a node that looks for its original
	 * sends another random number. 0: another client. */
	uint64_t run;
	/* Of a node that has the key of the authority (src/tls/voter_proof.h); otherwise "". */
	char voter_proof[WIRE_PROOF_MAX];
	bool is_witness; /* the sender says so; with TLS, only its certificate counts */
	bool paces;      /* always true; without it, release 1.3.0 would not use link/pacer.h */
	const void *introductions; /* from a node's roster (src/roster/introductions.h) */
	uint32_t introductions_len;
};

/* What a node had when `raftctl recover` was run on it. All 0: it was not recovered. */
struct wire_recovery {
	struct raft_pos last; /* the end of its log */
	raft_index applied;
};

/* Answers the first message of a connection. `code` not 0: the node closes the connection. */
struct wire_hello_reply {
	uint32_t version;
	char cluster[64];
	uint64_t node_id, incarnation;
	int code;
	char text[WIRE_TEXT_MAX];
	uint32_t version_known; /* as in struct wire_hello; 0 in a refusal by release 1.3.0 or older */
	/* The node's roster, and whether it lacks the key of the connecting program: see
	 * net/revocation.h. Zeros: the node has no roster, or the connection does not use TLS. */
	uint64_t roster_generation, roster_version;
	bool is_unlisted;
	uint64_t run; /* as in struct wire_hello */
	bool is_witness; /* as in struct wire_hello */
	bool paces;      /* as in struct wire_hello */
	struct wire_recovery recovery; /* lets a left-out node count what the sender lacks */
	raft_term last_term; /* with is_unlisted: of the node's log */
};

/* Identifies the state after an entry, and the way to it (src/replica/agreement/lineage.h). Index 0: no state. */
struct wire_fingerprint {
	struct raft_pos pos;
	uint64_t digest;  /* of the state after `pos`; 0: not known */
	uint64_t term_id; /* tells two terms with the number `pos.term` apart; 0: not known */
};

/* A client's request for a node's status. The node also checks the states that the client has seen
 * (src/client/seen.h). */
enum wire_seen_kind {
	WIRE_SEEN_OWN,       /* the newest state in a node's message to this client */
	WIRE_SEEN_ELSEWHERE, /* the state of a saved copy, or what another client has seen */
	WIRE_SEEN_INHERITED, /* what the previous process of a mount has seen */
	WIRE_SEEN_KINDS
};
struct wire_status_request {
	uint64_t id;
	struct wire_fingerprint seen[WIRE_SEEN_KINDS];
	uint64_t session; /* the client's; 0: none */
};

/* The result of that check. The numbers are part of the protocol. */
enum wire_seen_verdict : uint32_t {
	WIRE_SEEN_FITS = 0,    /* as far as the node knows, all these states are in its past */
	WIRE_SEEN_AHEAD = 1,   /* the node has not reached one of them */
	WIRE_SEEN_DIFFERS = 2, /* one of them is not in the node's past */
	WIRE_SEEN_LOST = 3,    /* one of the last two, although a majority has confirmed the node's state */
};

/* What a mount asks for besides the result of a read. The leader may grant less. */
#define WIRE_SIBLINGS_MAX 16u
struct wire_prefetch {
	uint64_t dir, after; /* the names of this directory after this cookie; dir 0: none */
	uint32_t names_max;
	bool is_listed;          /* a program has listed the directory */
	uint32_t file_bytes_max; /* also the contents of files up to this size; 0: of none */
	uint32_t bytes_max;      /* of all contents together */
	uint32_t listed_names_max; /* also the listings of granted directories, with this many names in all */
	/* After the last name of `dir`, the batch continues with these directories. Without `dir`, they are only
	 * listed. */
	uint64_t siblings[WIRE_SIBLINGS_MAX];
	size_t n_siblings;
};

/* What a mount reports about its cache (docs/internals/leases.md), in a request or alone. */
#define WIRE_DROPPED_MAX 8u
struct wire_lease {
	uint64_t session; /* 0: no report */
	uint64_t term;    /* the leader's term; the mount has given up leases of earlier terms */
	uint64_t epoch;   /* the mount has dropped everything that it got in its earlier epochs */
	uint64_t seen;    /* number of the last grant or revocation that the mount has handled */
	bool is_valid;    /* the mount had a valid lease when it sent the request */
	bool caches_past; /* the mount understands wire_grant.at */
	const void *dropped; /* objects that the mount has evicted by itself, 8 bytes each */
	uint32_t dropped_len;
	/* FS_OP_RENEW: the mount's clock, and how well its cache has worked since the last
	 * renewal. */
	uint64_t asked_ms, hits, misses;
	struct wire_prefetch prefetch;
	uint32_t version; /* the protocol version that the mount uses; a leader of release 1.3.0 needs it */
};

/* What the leader grants in a reply. Grants and revocations for one lease are numbered together. */
struct wire_grant {
	uint64_t epoch, serial; /* serial 0: nothing */
	uint64_t asked_ms;      /* from FS_OP_RENEW: the lease lasts `lease_ms` from this time on */
	uint32_t lease_ms;
	bool result; /* the mount may cache the result; after an UNLOCK, the lock stays with it */
	const void *inodes; /* a list of struct object_inode */
	uint32_t inodes_len;
	const void *entries; /* for wire_prefetch: a list of struct object_entry */
	uint32_t entries_len;
	uint64_t next_after; /* the cookie at which a further wire_prefetch continues; 0: the end */
	uint32_t pause_ms;   /* FS_OP_RENEW: this reader gets no lease for so long */
	/* After a change of the regular file in the result: the version that the file had just
	 * before. 0: not known. */
	uint64_t previous_version;
	const void *listings; /* for wire_prefetch: see object_listing_put() */
	uint32_t listings_len;
	const void *xattrs; /* for wire_prefetch: a list of struct object_xattrs */
	uint32_t xattrs_len;
	/* Everything above shows this point of the history, and belongs to object_of_past(). PAST_NOW: the result of a
	 * PAST_FIND does. 0: it shows the present. */
	uint64_t at;
};

struct wire_revoke {
	uint64_t epoch, serial, object;
};

/* A leader's lease statistics. `leases` and `objects` are current counts; the other fields cover
 * the time since the process started. */
struct wire_lease_counts {
	uint64_t leases, objects;
	uint64_t revocations;
	uint64_t wait_us_max; /* the longest time that a change has waited before it was proposed */
	uint64_t hits, misses; /* of the mounts' caches */
};

/* If the id of a request has this bit, later messages may pass the request and its reply on a slow link. It is part of
 * the id, because nodes of every release return that unchanged. */
#define WIRE_ID_BULK (1ull << 62)

/* A client's request for one operation. The client chooses `id`, and the reply has the same `id`.
 * Reads have no session. `seq` and `lowest`: see struct store_cmd. */
struct wire_request {
	uint64_t id, session, seq, lowest;
	/* A read that any node answers from its own state, without a quorum. The node rejects it
	 * with RFS_EBUSYLIMIT if its state is older than min_index, and with RFS_ENOTLEADER if it
	 * has never caught up with the cluster, or was removed from it. */
	bool local;
	uint64_t min_index;
	struct fs_op op;
	/* The operation as the client encoded it. Set only in a decoded request. */
	const void *op_bytes;
	uint32_t op_len;
	struct wire_lease lease;
	/* Only `caller`, `has_uid`, `uid`, `author` and `source` are sent. Only a node may name
	 * a caller or an author; otherwise both are those of the connection. */
	struct store_origin origin;
	/* The client caches the results of local reads, and has seen the state
	 * at min_index. From now on, its replies may have `changed`, and a grant without a serial. */
	bool caches_local;
	/* For FS_OP_READ: a summary of what the client has of that range
	 * (model/delta.h). If the result's `value` is not 0, its data is a delta for so many bytes. */
	const void *summary;
	uint32_t summary_len;
	/* The client is part of the node's process, so the reply need not fit into a message. This
	 * member is never sent. */
	bool in_process;
};

/* The objects that the log entries after `after`, up to the index of the reply, have touched. */
struct wire_changed {
	uint64_t after;      /* 0: any object may have changed */
	const void *objects; /* 8 bytes each */
	uint32_t objects_len;
};

struct wire_reply {
	uint64_t id;
	struct fs_result result;
	struct wire_grant grant;
	struct wire_changed changed; /* see wire_request.caches_local */
	/* With RFS_ENOTLEADER: the leader that this node knows; 0 and "": none. */
	uint64_t leader_id;
	char leader_address[WIRE_TEXT_MAX];
	uint32_t protocol_version; /* the cluster's; 0: the node is older than version 3 */
	struct wire_fingerprint state; /* the node's, if the client does not have it yet */
};

/* The leader's answer to FRAME_KEEP_ALIVE, with which a client keeps its session alive. Other nodes
 * answer with a reply of id 0 and RFS_ENOTLEADER. */
struct wire_keep_alive_reply {
	uint64_t session;
	bool expired;
};

#define WIRE_BUSY_MS 500u /* see wire_status.is_busy */

struct wire_member {
	uint64_t id, match; /* `match`: index of the last entry on the member's disk */
	char address[WIRE_TEXT_MAX];
	bool learner, promote; /* `promote`: the leader makes it a voter when it has caught up */
	bool up;       /* the answering node is connected to the member, which is not silent */
	bool snapshot; /* the answering node is sending a snapshot to the member */
	/* In a joint configuration: the member is only among the old voters, or only among the
	 * new. */
	bool only_old, only_new;
	char name[WIRE_AUTHOR_BYTES]; /* of its host in the roster; "": there is no roster */
	bool is_full;                 /* it has reported that its disk has no room for new data */
	int disk_error;               /* its last report was that its disk fails with this error */
	uint64_t run; /* of the process that answers as this other member; 0: none, or not known */
	char clone_at[WIRE_CLONE_AT_BYTES]; /* a clone of the member connects from this IP address */
	/* With `snapshot`: the bytes sent so far, and an estimate of all bytes. */
	uint64_t snapshot_sent, snapshot_bytes;
	/* The result of the answering node's latest comparison with the member. Both false: unknown. */
	bool agrees, differs;
	/* The answering node has reached the member, but one of them refuses the other's certificate,
	 * identity or protocol version. */
	bool is_refused;
	bool is_witness;
	bool lags; /* only from the leader of a cluster with a witness: this voter does not keep up */
	bool is_preferred; /* as the leader */
	/* Of a standby: it has all changes that were acknowledged longer ago than this. With is_lag_unknown, the
	 * answering node only knows that this is the least possible value. 0: that node's release does not say. */
	uint64_t behind_ms;
	bool is_lag_unknown;
	bool is_lag_estimate; /* the standby's host was rebooted, so `behind_ms` relies on its date */
};

#define WIRE_SWITCH_LAG_MS 5000u /* a standby that is further behind cannot become a voter in a switchover */

static inline bool wire_member_is_standby(const struct wire_member *m)
{
	return m != NULL && m->learner && !m->promote && !m->is_witness;
}

static inline const char *wire_member_kind(const struct wire_member *m)
{
	return m->learner ? "learner" : m->is_witness ? "witness" : "voter";
}

/* Another node from which messages arrive. */
struct wire_contact {
	uint64_t id;
	bool is_linked; /* Raft's messages pass in both directions */
	bool lags;      /* only from the leader: the node does not keep up with the log */
};

/* The faults of a link, the worst first. The numbers are part of the protocol. Each comment says what wire_link.amount
 * counts. */
enum wire_link_fault : uint32_t {
	WIRE_LINK_GOOD = 0,
	WIRE_LINK_DROPS_LARGE = 1,
	WIRE_LINK_BREAKS = 2, /* breaks in a quarter of an hour, at least */
	WIRE_LINK_LOSES = 3,  /* percent of the packets */
	WIRE_LINK_SLOW = 4,   /* kbit/s */
	WIRE_LINK_FAULTS
};

const char *wire_link_fault_name(uint32_t fault); /* such as "loses packets" */

/* What a node or a mount has lately seen of its link to node `id` (link/quality.h). */
struct wire_link {
	uint64_t id;
	enum wire_link_fault fault;
	uint32_t amount;
	uint32_t age_s;         /* of the fault's last sign */
	uint32_t slack_ms;      /* see quality_slack_ms() */
	bool is_present;        /* otherwise the fault seems to be over */
	bool is_unreliable;     /* no failover may depend on this link */
	bool is_moving;         /* see quality_is_moving() */
	uint32_t idle_kbit_s;   /* between followers, while the leader's links are slow; otherwise 0 */
};

/* A node's report about its health. It is part of each comparison and status. */
#define WIRE_CONTACTS_MAX 16u
struct wire_health {
	uint64_t id;
	struct raft_pos last; /* of the log */
	/* As in struct wire_status: */
	uint64_t term, leader_id, conf_index;
	uint32_t room;
	bool disk_hangs, is_damaged, is_diverged, is_rolled_back, needs_witness;
	struct wire_contact contacts[WIRE_CONTACTS_MAX];
	size_t n_contacts;
	struct wire_link links[WIRE_CONTACTS_MAX]; /* good links are left out */
	size_t n_links;
	uint64_t behind_ms; /* of a standby, as in struct wire_member; 0: not known */
	bool is_lag_estimate;
};

static inline struct wire_link wire_find_link(const struct wire_health *h, uint64_t id)
{
	for (size_t i = 0; i < h->n_links; i++)
		if (h->links[i].id == id)
			return h->links[i];
	return (struct wire_link){.id = id};
}

/* NULL: the node that has made the report does not hear node `id`. */
static inline const struct wire_contact *wire_find_contact(const struct wire_health *h, uint64_t id)
{
	for (size_t i = 0; i < h->n_contacts; i++)
		if (h->contacts[i].id == id)
			return &h->contacts[i];
	return NULL;
}

/* A date of a backup that is later than the clock by more than this comes from a wrong clock. */
#define BACKUP_CLOCK_SLACK_S 3600u

/* The copies of a host's daily backups at another site. Dates are in seconds since 1970. */
struct wire_copy_report {
	uint64_t enabled_s; /* when the target was set; 0: the host makes no copies */
	uint64_t good_s;    /* when the backup of the last checked copy began; 0: there is none */
	char target[WIRE_TEXT_MAX];
	char error[WIRE_TEXT_MAX]; /* why the last attempt has failed; "": it has not */
	uint64_t foreign;          /* backups there of other clusters */
};

/* The daily backups of a node's host. Dates are in seconds since 1970. */
struct wire_backup_report {
	uint64_t enabled_s; /* when they were turned on; 0: they are off */
	uint64_t good_s;    /* when the last good backup began; 0: there was none */
	char file[3 * WIRE_TEXT_MAX];
	bool is_encrypted, without_majority;
	uint64_t tried_s;              /* when the last attempt began */
	char error[2 * WIRE_TEXT_MAX]; /* why it has failed; "": it has not */
	uint64_t foreign;              /* as for the copies */
	bool lacks_age;                /* the node finds no program age */
	struct wire_copy_report copy;
};

/* A node's answer to the checks of struct wire_status_request. */
struct wire_seen_answer {
	enum wire_seen_verdict verdict;
	struct wire_fingerprint state; /* the node's; only with WIRE_SEEN_LOST */
	/* The client's session, and the highest `lowest` and `seq` of its changes. Zeros: unknown. */
	uint64_t session, lowest, seq;
};

/* A change of a file. */
struct wire_change {
	uint64_t date_ns;                                /* 0: none is known */
	char path[WIRE_TEXT_MAX], author[WIRE_TEXT_MAX]; /* "": not known, or not for this client */
};

/* One reason why a split is open (src/roster/split.h): a node that has not stopped, or changes that are not settled. */
struct wire_split_item {
	uint64_t id;
	char name[WIRE_AUTHOR_BYTES], address[WIRE_TEXT_MAX];
	bool serves; /* the node has answered, and continues the other side */
	/* As in struct split_changes. Zeros: the item is a node. */
	struct raft_pos newest;
	uint64_t epoch, common, count;
	bool is_partial;
	uint64_t incarnation; /* of a node; 0: not known */
	uint32_t role;        /* of a node: as in struct split_node */
};

/* A second cluster that was recovered from a copy of a node that still runs (src/replica/splits/cloned_sides.h). */
struct wire_copy {
	uint64_t original;           /* the id of that node; 0: no copy was seen lately */
	char address[WIRE_TEXT_MAX]; /* of a node of the other cluster */
	bool is_own_side;            /* the node that reports this belongs to the copy */
};

#define WIRE_SPLIT_AWAITED_MAX 8u
#define WIRE_SPLIT_ITEMS_MAX 16u /* further items appear when these are settled */
struct wire_split_status {
	struct wire_split_item items[WIRE_SPLIT_ITEMS_MAX]; /* the nodes, and then the newest changes first */
	size_t n_items;
	/* The left-out nodes that keep no split open, but whose hosts have not rejoined. */
	struct wire_split_item awaited[WIRE_SPLIT_AWAITED_MAX];
	size_t n_awaited;
	/* As in the last struct split_epoch. */
	struct raft_pos end;
	uint64_t parent, commit;
	bool has_record;  /* now or earlier, the cluster has recorded a split */
	bool needs_couriers; /* see src/client/services/courier.h */
	bool has_stopped; /* this node, because another side continues */
	struct wire_copy copy;
};

/* A node's status. Only the leader fills in `match` of the members. */
struct wire_status {
	uint64_t id; /* number of the status request */
	uint64_t node_id, incarnation, term, leader_id, last, commit, applied;
	uint64_t run;     /* see src/replica/agreement/runs.h; 0: not known */
	uint64_t durable; /* the log is on disk up to this index */
	uint64_t digest;  /* checksum of the state at `applied` */
	uint64_t log_first, log_bytes, sessions, inodes, uptime_ms;
	uint64_t conf_index; /* index of the log entry with the present configuration */
	bool conf_joint;     /* a change of the members is in progress */
	uint64_t store_bytes, disk_free;
	uint64_t disk_reserve; /* with fewer free bytes, the disk counts as full; 0: not known */
	char file_system[32];  /* the type of the data directory's file system; "": not known */
	uint64_t date_ms; /* the time on the node's clock, since 1970; 0: not known */
	uint32_t room;    /* free disk space, as in struct wire_room; 0: not known */
	uint32_t election_min_ms, election_max_ms, heartbeat_ms, session_timeout_ms;
	char address[WIRE_TEXT_MAX], leader_address[WIRE_TEXT_MAX], role[32], cluster[64];
	char version[32]; /* version of the program */
	/* The protocol version of the cluster after the entry `applied`, and the newest one that
	 * this node supports. */
	uint32_t protocol_version, protocol_version_max;
	struct wire_member members[WIRE_MEMBERS_MAX];
	size_t n_members;
	/* Number of connected clients, and number of reads since the node started. */
	uint64_t clients, reads;
	/* A histogram of the time from a change's request to its reply, since the node started. It
	 * has the classes of metrics/histogram.h, and a last one for longer times. */
	uint64_t commit_classes[WIRE_CLASSES_MAX];
	size_t n_commit_classes;
	struct wire_lease_counts leases;
	bool accepts_plain; /* the node accepts connections without TLS */
	bool is_restricted; /* the access rules limit some certificate */
	bool has_seen_acl;  /* since its start, the node has met a file with an access control list */
	uint64_t cluster_id; /* see FS_CLUSTER_EMPTY; 0: not known */
	/* Mode 0: the node's version has no history. bytes_max includes the limit of this node's disk. */
	struct past_status history;
	bool is_history_short; /* the bytes limit the history, and not its age */
	uint64_t scrubbed;     /* the last FS_OP_SCRUB that this node has finished; 0: none */
	/* A directory of the node or beside it with older data, which no scrub reaches; "": none. */
	char set_aside[WIRE_TEXT_MAX];
	char hostname[WIRE_AUTHOR_BYTES]; /* of the node's machine; "": not known */
	bool disk_hangs;                  /* the disk hangs or fails (disk_health.h) */
	/* The node has been applying one entry for WIRE_BUSY_MS or longer. A leader then sends its status to
	 * all clients at this interval. */
	bool is_busy;
	uint64_t earlier_commit;          /* `commit` a few seconds ago; 0: not known */
	bool sends_deltas;                /* the node accepts wire_request.summary */
	bool lists_mounts;                /* the node accepts FRAME_MOUNT and WIRE_ADMIN_MOUNTS */
	bool is_at_quota;                 /* the cluster has reached its quota of bytes or inodes */
	bool answers_top;                 /* the node accepts WIRE_ADMIN_TOP */
	/* The typical time of a sync of the log, here and on the other voters; 0: not known. */
	uint64_t sync_us, others_sync_us;
	bool is_disk_slow;       /* see src/replica/disk/slow_disk.h */
	bool lacks_cpu;          /* with is_disk_slow: the syncs mostly wait for a processor */
	uint64_t slow_handovers; /* how often it has begun a leadership transfer for that reason */
	struct wire_backup_report backup;
	struct wire_seen_answer seen;
	/* When the node has last found its store intact, in seconds since 1970; 0: not since its start. */
	uint64_t checked_s;
	bool is_damaged;  /* the node answers nothing from its store, and waits for a copy */
	uint64_t repairs; /* how often it has replaced a damaged store since its start */
	char damage[WIRE_TEXT_MAX]; /* the latest damage; "": none */
	struct wire_change last_change; /* only while nodes differ (src/replica/agreement/last_change.h) */
	/* The node differs from another one, and no majority agrees with it. It serves no data. */
	bool is_diverged;
	bool is_rolled_back; /* the node has gone back in time, and has not caught up yet */
	uint64_t rollbacks;  /* how often it has noticed that since its start */
	uint64_t last_term;  /* of the entry `last`; 0: not known */
	bool is_witness;     /* the node has no data, and reports no digest */
	bool is_withheld;    /* the asker is a witness, so all about data, disks and clients is 0 */
	bool needs_witness;  /* see raft_needs_witness() */
	/* The node's own report, and then the latest ones of the nodes that it hears. */
	struct wire_health reports[1 + WIRE_CONTACTS_MAX];
	size_t n_reports;
	struct wire_split_status split;
};

/* The numbers are part of the protocol. */
enum wire_mount_state : uint32_t {
	WIRE_MOUNT_OK = 0,
	WIRE_MOUNT_STALE = 1,     /* it has no quorum, and answers reads from its fallback */
	WIRE_MOUNT_NO_LEADER = 2, /* it reaches no leader, so calls wait or fail */
	WIRE_MOUNT_UNMOUNTED = 3,
	/* Only nodes set the following states. */
	WIRE_MOUNT_LOST = 4,    /* it has stopped reporting: it is cut off or dead */
	WIRE_MOUNT_UNKNOWN = 5, /* no mount of this host of the roster has reported */
};

/* From where a mount answers reads without a quorum. */
enum wire_mount_fallback : uint32_t {
	WIRE_FALLBACK_NONE = 0,
	WIRE_FALLBACK_NODE = 1,
	WIRE_FALLBACK_COPY = 2
};

/* A node with WIRE_CROWD_MIN clients has a *crowd* (client/nodes/crowd.h). After a failed handshake, such a client may pause for
 * WIRE_CROWD_PAUSE_MS times their number. */
#define WIRE_CROWD_MIN 100u
#define WIRE_CROWD_MAX 8192u /* the most clients of a node */
#define WIRE_CROWD_PAUSE_MS 16u

/* The lost locks whose files are still open in a mount. */
struct wire_lost_locks {
	uint32_t n;
	char first[WIRE_TEXT_MAX]; /* names the program and the file of one lock; "": not disclosed */
};

/* The system calls that wait in a mount for the end of an outage. */
struct wire_waiting_calls {
	uint32_t n;
	/* The names of their programs, separated by ", ". A longer list ends with "...". */
	char programs[WIRE_TEXT_MAX];
};

/* What a mount reports about itself to every node, each WIRE_MOUNT_REPORT_MS. */
#define WIRE_MOUNT_REPORT_MS 2000u
struct wire_mount {
	char hostname[WIRE_AUTHOR_BYTES];
	char mount_point[WIRE_TEXT_MAX]; /* a longer one ends with "..." */
	char version[32];                /* of the program */
	enum wire_mount_state state;
	enum wire_mount_fallback fallback;
	uint64_t session;                /* 0: none */
	uint64_t run; /* a random number that tells the mounts of clones apart; 0: not known */
	struct wire_link link; /* its worst link to a node */
	struct wire_lost_locks lost_locks;
	struct wire_waiting_calls waiting_calls;
	bool counts_activity; /* it accepts FRAME_TOP */
	/* Only in a node's list of mounts: */
	char host[WIRE_AUTHOR_BYTES]; /* the mount's name as an author */
	uint64_t silent_ms;           /* time since the last report */
};
extern const struct fields wire_mount_fields; /* for fields_put_item() and fields_next_item() */

/* While `raftctl top` runs, a node asks each mount for a sample, and the mount answers (src/activity/activity.h). */
struct wire_top {
	uint32_t rows_max;  /* only in the question */
	const void *sample; /* only in the answer: an encoded struct activity_sample */
	uint32_t sample_len;
};

/* The kinds of administrative requests. The numbers are part of the protocol. Each comment begins
 * with the members of struct wire_admin that the request uses. */
enum wire_admin_kind {
	WIRE_ADMIN_ADD = 1,      /* member address learner */
	WIRE_ADMIN_PROMOTE = 2,  /* member */
	WIRE_ADMIN_REMOVE = 3,   /* member */
	WIRE_ADMIN_TRANSFER = 4, /* member: next leader; 0: the present leader chooses */
	WIRE_ADMIN_SUSPEND = 5,  /* period_ms: how long the receiving node pauses, for tests */

	/* For clusters that manage their certificates (src/roster/roster.h): */
	WIRE_ADMIN_ROSTER = 6, /* nothing: only get the roster */
	/* Add a join token with `role`, valid for `period_ms`. `name` is the hash of its secret. */
	WIRE_ADMIN_TOKEN_ADD = 7,
	WIRE_ADMIN_TOKEN_REVOKE = 8, /* name: id of the token */
	WIRE_ADMIN_CERT_REVOKE = 9,  /* name: of the host */
	WIRE_ADMIN_EXPECT =
	        10, /* let `member` keep its certificate while it is removed and added again */

	/* nothing. Any node answers any role; `roster` of the reply is a list of struct wire_mount. */
	WIRE_ADMIN_MOUNTS = 20,

	/* See src/replica/sites/: */
	WIRE_ADMIN_SWITCH = 21, /* members: they become the voters, and all others become standbys */
	WIRE_ADMIN_PREFER = 22, /* members: the preferred leaders */
	/* members term is_forced. The receiving standby continues without the voters. `members`: the standbys that answer. */
	WIRE_ADMIN_TAKE_OVER = 23,

	/* See src/roster/split.h: */
	WIRE_ADMIN_SPLIT_LOST = 30,    /* members */
	WIRE_ADMIN_SPLIT_MERGED = 31,  /* epoch newest common */
	WIRE_ADMIN_SPLIT_DISCARD = 32, /* member epoch newest */

	/* nothing. Any node with data answers any role; `roster` of the reply is a struct activity_report. */
	WIRE_ADMIN_TOP = 40,
};

/* Protects an administrative request against late copies: see members_check_nonce(). */
struct wire_nonce {
	raft_term term; /* 0: there is no nonce */
	uint64_t count;
};

/* An administrative request. Only the leader changes members and transfers the leadership. Other
 * nodes answer RFS_ENOTLEADER and name the leader. */
struct wire_admin {
	uint64_t id;
	enum wire_admin_kind kind;
	uint64_t member;
	char address[WIRE_TEXT_MAX];
	bool learner; /* ADD, TOKEN_ADD: the node is a standby, until an operator promotes it */
	uint64_t period_ms;
	char name[65];
	uint32_t role;              /* enum cert_role */
	char groups[WIRE_TEXT_MAX]; /* TOKEN_ADD: see struct roster_token */
	char service[64];           /* TOKEN_ADD: see struct roster_token */
	uint32_t uses, ephemeral_s; /* TOKEN_ADD: see struct roster_token */
	bool is_witness;            /* ADD, TOKEN_ADD */
	uint64_t members[WIRE_MEMBERS_MAX];
	size_t n_members;
	raft_term term; /* TAKE_OVER: of the receiver's last log entry, so that a repetition does nothing */
	bool is_forced; /* TAKE_OVER: even if the receiver follows a leader */
	raft_index epoch, common; /* as in struct split_changes */
	struct raft_pos newest;
	bool uses_nonce;         /* always true; without it, release 1.3.0 would ignore the nonce */
	struct wire_nonce nonce; /* the last one that a reply to this request has carried */
};

static inline bool wire_admin_names(const struct wire_admin *ask, uint64_t id)
{
	for (size_t i = 0; i < ask->n_members; i++)
		if (ask->members[i] == id)
			return true;
	return false;
}

struct wire_admin_reply {
	uint64_t id;
	int code; /* 0 or an error; RFS_EBUSYLIMIT: try again later */
	char text[WIRE_TEXT_MAX];
	uint64_t leader_id;
	char leader_address[WIRE_TEXT_MAX];
	const void *roster; /* the encoded roster, if a request about the roster has succeeded */
	uint32_t roster_len;
	struct wire_nonce nonce; /* with RFS_EBUSYLIMIT: repeat the request at once, with this nonce */
};

/* The request of a host to join or to leave the cluster, sent instead of a hello. The host's key is
 * the one in its TLS handshake. The answer to a successful join is FRAME_ROSTER; every other answer
 * is FRAME_ADMIN_REPLY. */
struct wire_enrollment {
	bool leaves;
	/* the join token's secret; if the host leaves, the token can be used again */
	char secret[65];
	char name[64];
	char address[WIRE_TEXT_MAX];  /* address of the host's node; "": the host runs no node */
	uint64_t node_id;             /* 0: the cluster chooses */
	char replaces[WIRE_TEXT_MAX]; /* not "": refuse the join unless this names a node */
};

/* Carries a struct split_report, instead of a hello. The node answers with its own report, and closes the connection. */
struct wire_split {
	const void *report; /* encoded; empty: only a question, or no answer */
	uint32_t report_len;
	char signature[WIRE_PROOF_MAX]; /* by the report's sender; "" without a roster */
	/* Without a roster, the connection vouches for the report. This says that an earlier one on its way has not,
	 * or that the sender is giving up its side. */
	bool is_unvouched;
	bool is_relayed; /* by a follower to its leader */
};

/* A client says which roster it has. If the node has news, it answers with FRAME_ROSTER. */
struct wire_renewal {
	uint64_t generation, version;
	bool needs_cert;
	int64_t expiry_s; /* of the client's certificate; 0: its roster's authority did not sign it */
};

struct wire_roster {
	const void *roster; /* encoded */
	uint32_t roster_len;
	char cert[WIRE_PEM_MAX];          /* a new certificate for the receiver, or "" */
	char authority_key[WIRE_PEM_MAX]; /* only from a node to a voter */
	/* Only to the leader, and instead of all other fields: see absences_put_report(). */
	const void *present;
	uint32_t present_len;
	char seen_at[WIRE_TEXT_MAX]; /* to a host that joins: the "host:port" of its connection */
	int64_t date_s;              /* only to a node: see known_date_of_clock() */
};

/* A chunk of a snapshot, or an offer. First the leader offers the snapshot, without data. The
 * receiver answers which chunk it needs next, and the sender continues from there, even after
 * another node has become leader. */
struct wire_snapshot {
	uint64_t from, to, term; /* `term`: the sender's present term */
	struct raft_pos pos;
	uint64_t seq;
	const uint8_t *data; /* NULL: this is an offer */
	uint32_t len;
	bool is_bare; /* it is for a witness: see store_snapshot_make_bare() */
};

enum wire_snapshot_state {
	WIRE_SNAPSHOT_WANTS = 0,     /* the chunks before `next` have arrived: send the others */
	WIRE_SNAPSHOT_INSTALLED = 1, /* the snapshot is installed and on disk */
	/* Stop sending the snapshot: the receiver does not need it, or cannot store it. */
	WIRE_SNAPSHOT_USELESS = 2,
	/* Another node is already sending a snapshot of `pos` to the receiver. Send none, but keep
	 * the log entries after `pos`, which the receiver will need next. */
	WIRE_SNAPSHOT_BUSY = 3,
};

struct wire_snapshot_ack {
	uint64_t from, to;
	struct raft_pos pos;
	uint64_t next;
	enum wire_snapshot_state state;
	bool sync; /* the sender must continue at `next`, even if it has sent later chunks */
	/* Node `from` has a damaged store, and needs a snapshot of an entry after `next`. The message is
	 * about no snapshot. */
	bool is_damaged;
};

/* A client's request to watch changes. The node reports all changes from `from_index` on, until the
 * client sends `stop` or closes the connection. It sends events at once, then after each change,
 * and at least about once a second. */
struct wire_watch {
	uint64_t id, from_index; /* from_index 0: only future changes */
	uint32_t from_sub;
	uint32_t recent; /* not 0: send at most this many of the latest changes, then stop */
	bool stop;       /* end the watch with this id */
	/* Only changes of paths with this prefix, of directories above it, and of unknown paths. */
	struct fs_str prefix;
	/* Also send silent changes, which have no path: the number of a file's links falls while the
	 * nodes free a large removed directory, or the rights have changed. */
	bool with_silent;
};

/* One change that a watch reports. `sub` numbers the changes of one log entry; it is the same on
 * every node. */
struct wire_event {
	uint64_t index, ino, version;
	/* Inodes of the directories with the changed file and with its old name; 0: unknown. */
	uint64_t parent, old_parent;
	uint64_t session; /* session that made the change; 0: none */
	uint64_t owner;   /* session that owns the file, or owned it until its removal; 0: none */
	uint32_t sub, mode;
	uint32_t kind; /* enum store_change_kind, or an unknown value of a newer program */
	struct fs_str path, old_path; /* empty: unknown to the node */
	/* Who has made the change, as in struct past_stamp. Only for clients that may read the file. */
	struct fs_str author, program, user;
	bool has_uid;
	uint32_t uid;
};

/* Changes for a client that watches. After this message, the client has received all requested
 * changes before (next_index, next_sub). */
struct wire_events {
	uint64_t id, next_index;
	uint32_t next_sub;
	/* Not 0: the watch has failed, because this node does not remember the changes with the
	 * indexes lost_from to lost_to any more. */
	uint64_t lost_from, lost_to;
	uint64_t applied;
	bool has_leader; /* false: the node knows no leader, so changes may arrive late */
	struct wire_event *events;
	size_t n;
	struct wire_fingerprint state; /* as in struct wire_reply */
	bool went_back;                /* see client_watch(); this member is never sent */
};

/* Free space on a node's disk. 1: none. 2: enough only for changes that free space, such as
 * deleting a file. 3: enough for all changes. */
#define WIRE_ROOM_NONE   1u
#define WIRE_ROOM_ENOUGH 3u
struct wire_room {
	uint64_t node_id;
	uint32_t room; /* 1 to 3, see above */
	/* How long a sync of the log takes; 0: this message does not say. */
	uint32_t sync_us;
	int disk_error; /* the disk fails with this error; 0: this message does not say */
	uint64_t lacking_bytes; /* so much must be freed for new data; 0: nothing, or not known */
};

/* With fewer free bytes than this, a disk has no room for new data (src/replica/disk/space.h). */
static inline uint64_t wire_room_reserve_bytes(uint64_t disk_bytes)
{
	return disk_bytes / 8 < (512u << 20) ? disk_bytes / 8 : 512u << 20;
}

struct wire_address {
	uint64_t id;
	char address[WIRE_TEXT_MAX];
};

/* A node regularly tells the other members where it listens, and where it has
 * reached each of them (src/replica/members/addresses.h). */
struct wire_addresses {
	char own[WIRE_TEXT_MAX];
	bool is_configured; /* `own` is from the sender's cluster file */
	struct wire_address reached[WIRE_MEMBERS_MAX];
	size_t n_reached;
};

struct wire_incarnation {
	uint64_t id, incarnation;
};

/* A node regularly sends this to the other members (src/replica/agreement/comparison.h). */
struct wire_comparison {
	/* The sender's number for the receiver's present connection, and the latest such number that
	 * it has received. A message with the right `echo` is newer than that connection. */
	uint64_t challenge, echo;
	bool has_checked; /* the sender has received a message with the right `echo` */
	bool is_answer;

	raft_term term;       /* the sender's; it is on disk */
	struct raft_pos last; /* of the sender's log */
	struct wire_fingerprint state;
	bool is_damaged, is_rolled_back, is_diverged;

	/* What the sender remembers of the receiver: its term, and a committed entry on its disk. */
	raft_term your_term;
	struct raft_pos your_held;
	raft_index differs_at; /* not 0: the states of the two nodes differ after this entry */
	bool confirms;         /* the sender has found the receiver's latest state in its own past */

	struct wire_health health; /* the sender's; id 0: its release sends none */

	/* Those that the sender knows (src/replica/members/incarnations.h). */
	struct wire_incarnation voters[WIRE_MEMBERS_MAX];
	size_t n_voters;
};

/* A client's request for the whole state, as a backup. The client begins with `next` 0, and later
 * acknowledges the chunks before `next`. */
struct wire_backup {
	uint64_t id, next;
	uint64_t min_index; /* a node that has not applied this index answers RFS_EBUSYLIMIT */
	bool stop;
	bool with_history;
};

/* A chunk of a backup, in the format of docs/internals/snapshot-format.md. */
struct wire_backup_part {
	uint64_t id, seq; /* `seq`: number of the chunk, from 0; if `last`: number of all chunks */
	int code;         /* not 0: the backup has failed with this error */
	char text[WIRE_TEXT_MAX];
	const uint8_t *data;
	uint32_t len;
	bool last; /* end of the backup; this chunk has no data */
};

struct wire_message {
	enum frame_type type; /* says which member is set */
	union {
		const void *any;

		const struct raft_msg *raft;
		const struct wire_snapshot *snapshot;
		const struct wire_snapshot_ack *snapshot_ack;
		const struct wire_room *room;
		const struct wire_addresses *addresses;
		const struct wire_comparison *comparison;

		const struct wire_request *request;
		const struct wire_reply *reply;
		const uint64_t *keep_alive; /* session id */
		const struct wire_keep_alive_reply *keep_alive_reply;
		const struct wire_status_request *status_request;
		const struct wire_status *status;
		const struct wire_admin *admin;
		const struct wire_admin_reply *admin_reply;
		const struct wire_watch *watch;
		const struct wire_events *events;
		const struct wire_backup *backup;
		const struct wire_backup_part *backup_part;
		const struct wire_renewal *renewal;
		const struct wire_roster *roster;
		const struct wire_lease *lease;
		const struct wire_revoke *revoke;
		const struct wire_mount *mount;
		const struct wire_split *split;
		const struct wire_top *top;
	};
};

/* Append a message to `b` as a frame. `message`: the struct that belongs to `type`. */
void wire_put(struct buf *b, enum frame_type type, const void *message);
/* Decode and check a message. The caller frees the returned struct with free(). Its byte strings
 * point into the frame. On error, returns NULL: RFS_EPROTO (unknown type) or RFS_ECORRUPT. */
void *wire_get(const struct frame *f, struct rfs_err *err);

#endif
