/* Simulated mounts: real clients with caches and leases. They read the keys of the programs, change a
 * few names of their own, and lock their directory. They freeze, die, and are cut off. */
#ifndef RFS_SIM_MOUNT_H
#define RFS_SIM_MOUNT_H

#include "host.h"
#include "loads.h"

#define MOUNT_READS  8 /* a mount repeats its latest reads, so that they are often cached */
#define MOUNT_INODES 4
#define MOUNT_VERSIONS 16

struct mount_request {
	struct sim_mount *mount;
	struct fs_op op; /* FS_OP_NONE: no request */
	struct client_req *sent;
	uint64_t called_us;
	bool is_cut_short; /* the model has ended its timeout early */
	/* for a read: the highest applied index when the read began, and the correct result at that
	 * index */
	uint64_t index, truth;
	uint64_t index_seen; /* that of the mount when the request began */
};

/* For a mount with read=local: the results that one read has had, since the mount first made it. */
struct read_versions {
	struct fs_op op;
	struct read_version {
		uint64_t index, hash; /* the result from this log entry on */
	} at[MOUNT_VERSIONS];
	uint64_t n; /* `at` has the latest ones */
};

struct sim_mount {
	struct sim_host *host;
	struct mount_request read, change, lock; /* it has one of each kind at a time */
	uint8_t steps[64];                       /* of the current FS_OP_ETCD_CHANGE */
	struct fs_op reads[MOUNT_READS];
	uint64_t inos[MOUNT_INODES]; /* from recent results */
	uint64_t walked;             /* the number of files that walk_tree() has read */
	uint64_t file;               /* the latest regular file among them; 0: none */
	struct fs_attr attr;         /* of the latest inode below the mount's directory */

	struct fs_op chmod;         /* a SETATTR that altered nothing when the mount chose it */
	int64_t abandoned_atime_ns; /* of the last SETATTR that was cancelled; 0: none */
	bool has_skipped_since;     /* since then, the mount would have answered `chmod` without sending it */

	int64_t refused_mtime_ns; /* of the last SETATTR that was certainly not made; 0: none */

	bool is_local;       /* read=local */
	uint64_t index_seen; /* the highest one in any result */
	struct read_versions versions[MOUNT_READS];

	bool locked;           /* a process believes that it holds the lock */
	uint64_t unlock_at_us; /* it keeps the lock at least until then */
};

/* mount.c */
extern const struct load_kind mounts_load;

/* watch_cache.c compares the mounts with a state machine that has the newest applied entry. */
load_check_fn watch_cache_applied;
void watch_cache(void *mount);
void watch_local_answered(const struct mount_request *r, const struct fs_result *res);
void watch_read_asked(struct sim *s, struct mount_request *r);
void watch_read_answered(struct sim *s, const struct mount_request *r, const struct fs_result *res);

#endif
