/* Carries the changes of one side of a split, the *backup*, over to the other side, the *cluster*.
 *
 * Both sides have the same log up to the entry `common`, and a file's version is the index of its last change, including
 * a rename. So a higher version proves that a side has changed the file. Each epoch has its own inode numbers, so equal
 * numbers mean the same file. If both sides have changed a file, the history may show which one renamed it and which one
 * wrote it. Otherwise the file is a conflict, and stays as it is in the cluster.
 *
 * Call merge_decide(), merge_apply(), merge_write_receipt() and merge_free(). They print nothing, and reach both sides only
 * through struct merge_side, whose errors they return. */
#ifndef RFS_RAFTCTL_MERGE_MERGE_H
#define RFS_RAFTCTL_MERGE_MERGE_H

#include "../../model/access.h"
#include "../../roster/roster.h"
#include "../plan/trees.h"

struct merge_side {
	/* Execute `op`, and return res->err. res->data must stay valid until the next call for this side. Only the cluster
	 * receives changes, which need a session. */
	int (*ask)(void *ctx, const struct fs_op *op, struct fs_result *res);
	void *ctx;
	struct roster roster; /* borrowed; may be empty */

	/* Set by merge_decide(): */
	uint64_t index; /* the last applied log entry */
	uint64_t point; /* the newest point of the history up to `common`; 0: none */
	int64_t point_ns;
	bool has_base; /* `point` is exactly the tree at `common` */
	struct access_table *access;
	uint64_t access_hash; /* as in struct split_epoch */
};

/* Whether the backup and `common` fit the cluster. */
enum merge_fit {
	MERGE_FITS,
	MERGE_ENDS_EARLY,  /* the backup ends before `common` */
	MERGE_CONTRADICTS, /* the sides already differed at `common` */
	MERGE_UNRELATED,   /* nothing shows that the sides were ever one cluster */
};

enum merge_access_kind {
	MERGE_REVOKE_CERT, /* the caller must do this before merge_apply() */
	MERGE_LEAVE_GROUP,
	MERGE_LIMIT_RULE,
	MERGE_LIMIT_HISTORY,
	/* The remaining kinds are only listed. */
	MERGE_DOUBTFUL_CERT, /* either revoked on the backup's side, or new in the cluster */
	MERGE_EXTRA_CERT,
	MERGE_EXTRA_MEMBER,
	MERGE_EXTRA_RULE,
};

/* A difference in access rights. */
struct merge_access {
	enum merge_access_kind kind;
	uint64_t subject;
	struct fs_str name, group;
	const struct tree_name *dir; /* in merge.trees.wanted */
	uint32_t level;              /* enum access_level, or enum past_mode */
};

struct merge_keys {
	char **at;
	size_t n, cap;
};

/* Records in the cluster that the backup's entries in (after, upto] were merged at the cluster's index `at`. */
struct merge_receipt {
	uint64_t after, upto, at;
};

/* Set the members up to `keeps_access`, and leave the rest zero. */
struct merge {
	struct merge_side backup, cluster;
	uint64_t common;             /* raised if the files prove a later common entry */
	uint64_t epoch, scrub_index; /* store_epoch() and store_scrub_wanted() of the backup */
	bool is_forced;              /* if the backup does not fit, compare the files by path */
	bool keeps_access;           /* ignore certificates, groups and rules */

	enum merge_fit fit;
	bool has_reused_inodes; /* both sides have given the same inode number to different files */
	struct trees sides;     /* present: the cluster; wanted: the backup */
	struct trees trees;     /* present: the cluster; wanted: the result. Has the steps. */
	struct merge_keys conflicts; /* sorted paths in the backup */
	struct merge_keys destroyed,
	        forgotten;      /* by `destroy` and `history forget` on the backup's side */
	struct merge_keys kept; /* removed on the backup's side, but changed in the cluster */
	struct merge_keys
	        open_dirs; /* conflicts that hold back the files below them, with their attributes */
	struct merge_access *access;
	size_t n_access, cap_access;
	struct merge_receipt receipt; /* of an earlier merge, or zeros */
	const char *failed_key;       /* after an error of merge_apply(); may be NULL */
};

/* Read both sides, and list the steps and conflicts. If the backup does not fit, the lists are empty unless `is_forced`
 * is set. -EAGAIN: directories were renamed during each attempt to read the cluster. */
int merge_decide(struct merge *m);
/* Whether two decisions change the same versions of the same files. */
bool merge_has_same_steps(const struct merge *a, const struct merge *b);
/* Restrict access, and execute the steps up to the first one that fails. A new decision continues from there.
 * RFS_EPRECONDITION: m->failed_key has changed since merge_decide(). */
int merge_apply(struct merge *m);
/* In place of merge_apply(): only restrict access to what the cluster already has. */
int merge_apply_access_only(struct merge *m);
/* After merge_apply() has succeeded: keep later merges from repeating these changes. */
int merge_write_receipt(const struct merge *m);
void merge_free(struct merge *m);

void merge_keys_add(struct merge_keys *keys, const char *key); /* copies `key` */
void merge_keys_sort(struct merge_keys *keys);                 /* also removes duplicates */
void merge_keys_free(struct merge_keys *keys);

static inline bool merge_is_carried_over(const struct merge_access *a)
{
	return a->kind < MERGE_DOUBTFUL_CERT;
}

#endif
