/* What `raftctl doctor` knows about this host and its cluster. A zeroed struct facts means that nothing is known. */
#ifndef RFS_DOCTOR_FACTS_FACTS_H
#define RFS_DOCTOR_FACTS_FACTS_H

#include "../../backup/own_backups.h"
#include "../../cluster/conflicts.h"
#include "../../base/dir_summary.h"
#include "../../datadir/lock.h"
#include "../../datadir/split_files.h"
#include "../../model/access.h"
#include "../../sync/summary.h"
#include "../../cluster/mount_list.h"
#include "../../status/facts.h"
#include "../../host/state/before_restore.h"
#include "../../host/state/host.h"
#include "../../host/programs/host_lost_settings.h"
#include "../../host/state/host_origin.h"
#include "../../host/programs/host_runner.h"
#include "../../host/state/old_data.h"
#include "clock_offset.h"
#include "mount_status.h"

#define FACTS_PATH_MAX (CONFIG_PATH_MAX + 64)
/* A node that has been running for this long is not considered to be in a restart loop. */
#define FACTS_STEADY_MS 2000u
/* A node that starts this many times while doctor is watching is in a restart loop. */
#define FACTS_LOOP_STARTS 2u
/* A node counts as stuck if it lags behind the leader, and makes no progress for this long. */
#define FACTS_STUCK_MS 2000u

/* The state of a systemd unit. */
struct unit_facts {
	char name[HOST_UNIT_BYTES];
	struct rfs_err err;                /* set if systemd could not be asked about the unit */
	char state[HOST_PROPERTY_BYTES];   /* SubState */
	char at_boot[HOST_PROPERTY_BYTES]; /* UnitFileState */
	unsigned long restarts;            /* NRestarts */
};

struct disk_facts {
	/* The error that aborted the disk test, or 0. -ETIMEDOUT means that the disk is hung. */
	int code;
	uint64_t total_bytes, free_bytes; /* `total_bytes` is 0 if the sizes are not known */
	unsigned syncs;
	double fastest_sync_ms;
};

/* The file system that holds a node's data. Each string is "" if it is not known. */
struct file_system_facts {
	char type[32], mount_point[PATH_MAX];
	char dataset[256];       /* only for ZFS */
	char unsafe_setting[32]; /* a setting that keeps fsync() from reaching the disk */
	/* The directory in which snapper keeps snapshots that contain the node's data. */
	char snapper_dir[FACTS_PATH_MAX];
};

/* A node that belongs to this host. */
struct node_facts {
	struct config_node at;
	char data_dir[FACTS_PATH_MAX];
	uid_t user; /* the user who runs the node */
	/* The name of `user`, or "" if doctor runs as that user. */
	char user_name[LOGIN_NAME_MAX];
	int lock_code; /* the error from reading the node's lock file, or 0 */
	struct datadir_lock_state lock;
	unsigned starts; /* how often the node has started while doctor was watching */
	/* A file or directory of the node that belongs to someone other than `user`, or "". */
	char foreign_file[FACTS_PATH_MAX];
	bool lacks_address; /* this host lacks the IP address that the node listens on */
	/* The node uses a temporary IPv6 address, which the kernel will drop. */
	bool has_temporary_address;
	uint16_t busy_port; /* a port of the node that another program uses, or 0 */
	bool is_paused;     /* a signal such as SIGSTOP has suspended the node's process */
	struct fence_facts fence;
	bool may_have_only_copy; /* see struct leave_facts */
	/* `raftctl cluster start` started this node, but its supervisor is no longer running. */
	bool is_of_stopped_cluster;
	struct disk_facts disk;
	struct file_system_facts file_system;
	struct unit_facts unit; /* valid only if systemd runs the node */
};

/* The root directory of a mount. */
struct root_facts {
	/* The user who runs doctor cannot write to it; if false, the other fields are not valid. */
	bool denies_writing;
	uid_t owner;
	mode_t mode;
};

struct mount_facts {
	char path[PATH_MAX];
	/* The subdirectory of the cluster that is mounted, or "" for the whole tree. */
	char subdir[PATH_MAX];
	/* `raftctl init`, `join` or `mount add` has set this mount up, so it is restarted automatically. */
	bool is_of_host;
	struct unit_facts unit; /* valid only if `is_of_host`, and systemd runs the mount */
	/* The mount responds, but the cluster lacks the directory of its subdir=, or the point of its at=. */
	bool lacks_top_directory;
	bool is_in_fstab;
	bool is_held_up; /* raftfs responds, but the kernel holds the lookup of .raft back */
	long pid;        /* the pid of raftfs if the mount hangs; 0 if it is not known */
	int code;        /* the error from reading the mount's file .raft/status, or 0 */
	struct mount_status status; /* valid only if `code` is 0 */
	/* The local files that the mount hides, because they are in its mount point. "" if there are none, or if they
	 * are not known. */
	char hidden_files[DIR_SUMMARY_BYTES];
	struct root_facts root;
};

/* A mount that lacks the option nosuid or nodev. */
struct unsafe_mount {
	char path[PATH_MAX];
	/* Whether the topmost mount at `path` honours setuid bits and device files. Both are false if another mount
	 * with nosuid and nodev now covers this one. */
	bool allows_suid, allows_devices;
};

/* A key or certificate file with the wrong owner or mode. */
struct file_fault {
	enum { FILE_WRITABLE_BY_ALL, FILE_KEY_EXPOSED, FILE_WRONG_OWNER } kind;
	char path[TLS_PATH_MAX];
	mode_t mode;
	/* For FILE_WRONG_OWNER: the file belongs to `owner`, but should belong to `user`. */
	uid_t owner, user;
};

/* Whether a program can load its certificate and its key. The program is a node, a mount or raftctl. Doctor loads the
 * files in the same way as that program would. */
struct identity_facts {
	/* The node that uses the certificate and key, or 0 if raftctl and the mounts use them. */
	raft_id node_id;
	uid_t user; /* the user who runs the node, the mount or raftctl */
	struct tls_files files;
	/* 0, or the error if doctor could not run the test with the permissions of `user`. */
	int code;
	/* The path of a file in `files` that `user` may not read, or "" if all are readable. */
	char unreadable[TLS_PATH_MAX];
	/* The error from loading the files. The node, the mount or raftctl would fail with the same error. */
	struct rfs_err err;
	/* `err` is caused by a setting in openssl.cnf, and not by the files. */
	bool is_forbidden;
	int64_t begins_s, expiry_s;
	/* The certificate has not expired, but the cluster has replaced the CA that signed it. */
	bool has_old_authority;
	bool authority_expires; /* the CA's certificate expires before this one */
	enum cert_role role;
};

/* The progress that one member has made while doctor was watching. */
struct progress_facts {
	raft_id id;
	uint64_t goal; /* the log index that the member should apply to be up to date */
	/* A number that changes whenever the member makes progress. Only its changes matter. */
	uint64_t position;
	uint64_t moved_ms; /* the time at which `position` last changed */
	/* How long the member has lagged behind without making progress. 0 if it is up to date. */
	uint64_t stood_ms;
};

/* The directories that hosts copy to their local disks with `raftctl sync`. */
struct sync_facts {
	struct sync_summaries dirs;
	int search_error;           /* why the directories could not be listed, or 0 */
	struct access_table *rules; /* NULL if the cluster has none, or they were not read */
	bool are_rules_unreadable;
	char failed_unit
	        [HOST_PROPERTY_BYTES]; /* a raftfs-sync@ unit of this host that has failed, or "" */
};

struct facts {
	int64_t now_s;
	uid_t user; /* the user who runs doctor */

	char record_dir[PATH_MAX];
	/* Set if host.json exists, but could not be read. */
	struct rfs_err record_err;
	/* host.json exists, which shows that `raftctl init` or `raftctl join` has set up this host. */
	bool has_record;
	/* This field and the next six are valid only if `has_record`. */
	struct host host;
	struct host_origin origin;
	/* Data that is left over from an earlier membership. It is only searched for on a witness, or on a host without
	 * a node. */
	struct old_data old_data;
	bool has_damaged_roster;
	bool is_being_changed; /* a command such as join or rebuild is running */
	bool is_rejoining;     /* `raftctl rejoin` has begun, and has not finished */
	bool is_supervised;    /* `raftctl --foreground` is running this host's programs */
	bool lacks_key;        /* the host's private key does not exist */
	/* Whether the host has lost its host.json or its cluster file. If it has, the fields `host` and `is_supervised`
	 * are valid even without `has_record`. */
	enum host_loss loss;
	char hostname[HOST_NAME_MAX + 1];
	bool has_services; /* systemd runs the node and the mount */

	char config_path[CONFIG_PATH_MAX]; /* "": no cluster file was found */
	/* The error from finding or loading the cluster file. If there is no error and `config_path` is "", raftctl
	 * needs no cluster file, as with --endpoint. */
	struct rfs_err config_err;
	struct config cfg; /* all zeros if there is no valid cluster file */

	struct file_fault *file_faults;
	struct identity_facts *identities;
	size_t n_file_faults, n_identities;
	/* A node has sent this host a proof that the host's certificate is revoked (net/revocation.h). */
	bool is_revoked;
	/* The names of the services whose certificates were signed by a CA that has since been replaced. Empty if there
	 * are none. */
	struct buf old_certificates;
	/* The role in this host's certificate, if the cluster has issued it. 0 if it is not known. */
	enum cert_role role;
	/* The role of this host's node in its roster. During a rejoin, that is the roster that came with the new keys. */
	enum split_role node_role;
	bool has_new_keys;
	/* The access rules and groups that concern this host. NULL if they are not known, or if this host is exempt
	 * from them. */
	struct access_table *rights;
	/* The name of raftctl's certificate. It is set only if `rights_id` is not 0. */
	char cert_name[CERT_WORD_MAX + 1];
	/* The id by which the access rules refer to raftctl's certificate. It is 0 unless the leader has sent the
	 * rules. If it is 0, `rights` is either NULL, or comes from the copy of the rules that a mount has saved on
	 * this host. */
	uint64_t rights_id;

	struct node_facts nodes[CONFIG_NODES_MAX];
	size_t n_nodes;
	/* This host is a clone: another machine runs a node with the same id. Valid only if `has_record`. */
	bool has_original;
	struct mount_facts *mounts;
	size_t n_mounts;
	struct unsafe_mount *unsafe_mounts;
	size_t n_unsafe_mounts;
	/* What release 1.3.0 has left: read=available in raftctl's drop-in file, and the main mount's saved copy. */
	bool has_old_drop_in, has_unused_old_copy;
	bool is_backup_timer_off; /* valid only if `has_record` and `has_services` are set */
	bool lacks_backup_file;   /* the last good backup of this host was deleted */
	struct rfs_err backup_volume_err; /* set if the disk for the backups is not mounted */
	struct newest_backup newest_backup;
	struct conflict_note conflicts;

	/* The status of all nodes. NULL if they could not be queried, and `survey_err` then says why. */
	struct survey *survey;
	struct rfs_err survey_err;
	/* For each node of `survey`: the id of a different member that responds at the node's address, or 0. */
	raft_id answers_instead[SURVEY_NODES_MAX];
	/* For each node of `survey`: its clock offset from several replies. If an offset is not known, doctor uses the one
	 * reply in `survey`. */
	struct clock_offset clocks[SURVEY_NODES_MAX];
	struct mount_list all_mounts; /* the mounts of all hosts, as the nodes report them */
	struct progress_facts progress[WIRE_MEMBERS_MAX];
	size_t n_progress;
	/* The id of a remote node that this host cannot reach, although this host's node still receives data from it. 0
	 * if there is none. */
	raft_id heard_node;
	struct split_record split_record; /* from this host's roster */
	/* For each item of splits_of_survey(), where its data is on this host: the backup of the unmerged changes, or
	 * the excluded node's old data directory. */
	struct split_source {
		char path[DATADIR_PATH_MAX]; /* "" if the data is not on this host */
		raft_index common; /* for an old data directory: a log index that both sides have */
	} split_sources[WIRE_SPLIT_ITEMS_MAX];
	/* A node that still runs although `raftctl recover` has excluded it from the cluster. Its id is 0 if there is
	 * none. */
	struct config_node outsider;
	/* What remains of the former cluster, if this host has rejoined a restored one. */
	struct unmerged_backup unmerged_backup;
	struct former_nodes former_nodes;
	/* The quota of the whole cluster; its `path` is not set. All zeros if there is no quota, or if it is not
	 * known. */
	struct fs_quota quota;
	struct sync_facts sync;
};

/* Free `f` and everything that it points to, except for f->survey. */
void facts_free(struct facts *f);

/* Whether the cluster issues and renews this host's certificate, as it does after `raftctl init` or `join`. */
bool facts_is_managed(const struct facts *f);
/* Returns the facts about node `id` if it belongs to this host, and otherwise NULL. */
const struct node_facts *facts_own_node(const struct facts *f, raft_id id);
/* Returns the status that node `id` sent, or NULL if it did not respond. */
const struct survey_node *facts_answer_of(const struct facts *f, raft_id id);

#endif
