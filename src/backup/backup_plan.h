/* The settings for daily backups. A host's own settings are called its *plan*, and are stored in a JSON file next to
 * its cluster file. The cluster stores defaults for all hosts, which are called the *policy*. */
#ifndef RFS_BACKUP_BACKUP_PLAN_H
#define RFS_BACKUP_BACKUP_PLAN_H

#include <stdint.h>
#include "../base/buf.h"
#include "../base/err.h"

#define BACKUP_PLAN_FILE "backups.json"
/* The file in which a host caches the cluster-wide backup settings. */
#define BACKUP_POLICY_FILE "backups-of-cluster.json"
#define BACKUP_DEFAULT_DIR "/var/backups/raftfs"
/* With --foreground, backups go to this subdirectory of the data directory by default. */
#define BACKUP_FOREGROUND_DIR "backups"
#define BACKUP_DEFAULT_KEEP   7u
#define BACKUP_DIR_BYTES      512
#define BACKUP_TARGET_BYTES   200

/* The off-site destination to which a host copies its backups with rclone. */
struct backup_target {
	/* The destination, as NAME:PATH for rclone. "" if the backups are not copied. */
	char remote[BACKUP_TARGET_BYTES];
	char config[BACKUP_DIR_BYTES]; /* rclone's configuration file, which defines NAME */
	bool allows_plain;             /* also copy backups that are not encrypted */
	bool is_write_once;            /* never rename or delete a file at the destination */
};

struct backup_plan {
	/* When the backups were turned on, in seconds since 1970. 0 if they are off. */
	uint64_t enabled_s;
	char dir[BACKUP_DIR_BYTES];
	/* The mount point on which `dir` was when the user chose it; "": the root file system, or not known. */
	char volume[BACKUP_DIR_BYTES];
	uint64_t keep;
	/* The public keys to encrypt to, one on each line. If this is empty, backups are not encrypted. */
	struct buf recipients;
	/* Whether the user has set `keep` and `recipients` for this host. If not, the cluster-wide values in struct
	 * backup_policy apply. */
	bool has_own_keep, has_own_keys;
	bool with_history;
	struct backup_target target;
};

/* The settings for all hosts of a cluster. The nodes store them as JSON. */
struct backup_policy {
	uint64_t keep;
	struct buf recipients;
};

/* Load a host's settings from `path`. plan->recipients must be empty before the call, and the caller frees it, also
 * after an error. Errors: -ENOENT, which leaves `plan` unchanged; RFS_ECONFIG for a damaged file; other -errno. */
[[nodiscard]] int backup_plan_load(struct backup_plan *plan, const char *path, struct rfs_err *err);
/* Returns the settings as JSON text, which the caller frees. Returns NULL if a public key is not UTF-8. */
char *backup_plan_format(const struct backup_plan *plan);
/* Copy the cluster-wide `keep` and `recipients` from `policy` to the host's `plan`, except where the host has its own
 * value. */
void backup_plan_follow(struct backup_plan *plan, const struct backup_policy *policy);

/* These two functions replace *policy by the settings in a buffer or a file. If the settings are missing or invalid,
 * they return false and change nothing. An empty buffer gives the defaults. */
bool backup_policy_parse(struct backup_policy *policy, const void *p, size_t n);
bool backup_policy_load(struct backup_policy *policy, const char *path);
/* Returns the settings as JSON text, which the caller frees. Returns NULL if a public key is not UTF-8. */
char *backup_policy_format(const struct backup_policy *policy);

#endif
