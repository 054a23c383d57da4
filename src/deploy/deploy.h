/* `raftctl deploy` (model/deploy.h) compares the cluster's directory, the *present* tree, with the source, the *wanted*
 * tree (plan/trees.h):
 *
 *   excludes.c  reads --exclude and --exclude-from
 *   patterns.c  decides which names are excluded
 *   readings.c  finds other interpretations of a pattern that matches nothing
 *   target.c    reads the present tree
 *   spool.h     buffers file contents in a temporary file
 *   source.c    reads the wanted tree, and keeps the contents that differ
 *   plan.c      chooses the owners, and checks and sorts the steps of the comparison
 *   send.c      sends the contents and the plan
 *   report.c    prints the differences and the result
 *   way_back.c  rolls back by deploying the old tree
 *   wait.c      waits for the hosts that sync the directory
 *
 * Functions that return an int return an exit code, and print their own errors. */
#ifndef RFS_DEPLOY_DEPLOY_H
#define RFS_DEPLOY_DEPLOY_H

#include "../model/deploy.h"
#include "../archive/archive.h"
#include "../cluster/dirs.h"
#include "../cluster/own_rights.h"
#include "../cluster/pipeline.h"
#include "spool.h"

/* The limit for the total size of the new contents. The nodes need space for the old and the new contents at the same
 * time. */
#define DEPLOY_BYTES_MAX (512u << 20)
/* The exit code of --dry-run if it finds differences. */
#define DEPLOY_DIFFERS 5

/* What deploy stores in tree_file.own for each file of the source. deploy_keep_old() also uses it for the cluster's
 * files. */
struct deploy_file {
	/* For the callbacks that compare contents. NULL until the contents were read from the source. */
	struct deploy *deploy;
	struct tree_name *present; /* the same name in the cluster, or NULL */
	/* Whether etcd's API shows the file's key with a leading slash ("/a") or without ("a"). Only some sources
	 * record this. */
	enum etcd_spelling spelling;
	/* The file in the cluster already has the wanted type and contents, so it is not replaced. */
	bool keeps_inode;
	/* The new contents or link target. The contents are freed if the cluster's file turns out to be equal. */
	struct spooled data;
	size_t compared; /* how many bytes of `data` were compared with the old file */
	uint64_t staged;
	/* An old file's extended attributes, saved for a rollback. Each is a NUL-terminated name, an 8-byte length, and
	 * the value. */
	struct buf xattrs;
	bool has_xattrs;
};

/* A name that the deployment changes. `old` is NULL for a creation, and `wanted` is NULL for a removal. */
struct deploy_change {
	const struct tree_name *name; /* equal to `old` or `wanted`, and never NULL */
	const struct tree_name *old, *wanted;
};

struct deploy {
	struct ctl *ctl;
	struct copying *x;
	struct buf excluded;  /* the patterns of --exclude, each followed by a NUL */
	size_t builtin_bytes; /* the length of the built-in patterns at the start of `excluded` */
	/* For each offset in `excluded`: whether the pattern that begins there has matched a name. */
	bool has_matched[DEPLOY_EXCLUDED_BYTES_MAX];
	struct buf dotted; /* patterns typed with a leading "./", each followed by a NUL */
	struct reading *readings;
	size_t n_readings, cap_readings;
	json_t *unmatched; /* the patterns that matched nothing */
	/* The real path of the source directory, or NULL if the source is not a directory. */
	char *source;
	struct fs_modes owner;
	struct own_rights rights;
	struct past_status history;

	struct trees trees;
	struct tree_name *top; /* the deployed directory in the wanted tree */
	struct pipeline comparisons;
	struct spool *spool;
	struct buf piece; /* the output buffer of deploy_read_piece() */
	uint64_t fingerprint;
	/* The number of names below `top` in the cluster, and in the source. */
	uint64_t n_old, n_wanted;
	uint64_t bytes; /* the size of all contents that must be sent */
	/* The number of source files whose set-ID bits or ACL were dropped. */
	uint64_t n_stripped;

	struct deploy_change *changes; /* sorted, with each directory before its files */
	size_t n_changes;
	/* The log index of the deployment, or 0 if nothing was changed. */
	uint64_t index;

	struct deploy_wait *wait; /* NULL without --wait */
	json_t *rollout;          /* the result of --wait, for deploy_report() */
	bool is_way_back;         /* this deployment is the rollback of another one */
};

static inline struct deploy_file *deploy_file(const struct tree_name *wanted)
{
	return wanted->file->own;
}

/* ---- names.c ---- */

/* Find or add the name `text` in the directory `dir` of the wanted tree. A newly added name has the mode 0. */
struct tree_name *deploy_child(struct deploy *d, struct tree_name *dir, struct fs_str text);
/* Returns the attributes of the cluster's file with the same path as `wanted`. They are all zero if there is no such
 * file. */
const struct fs_attr *deploy_old(const struct tree_name *wanted);
/* Refuse a name whose path is too deep or too long. Also refuse it if the source or the target has too many names:
 * `number` is the count so far, and the limit is DEPLOY_NAMES_MAX. */
int deploy_check_name(struct deploy *d, const struct tree_name *name, uint64_t number);
int deploy_refuse_size(struct deploy *d, uint64_t limit, const char *what);
/* Print why an operation on `name` failed with `code`, and that nothing was deployed. */
int deploy_failed(struct deploy *d, const struct tree_name *name, int code);

/* Read `n` bytes at offset `at` of the contents of `name` into d->piece. On failure, prints the cause and returns
 * -ECANCELED. */
int deploy_read_piece(struct deploy *d, const struct tree_name *name, uint64_t at, size_t n);

/* ---- excludes.c ---- */

int deploy_take_patterns(struct deploy *d);

/* ---- patterns.c ---- */

/* Whether `text` is a valid path, and uses no syntax that only other programs support, such as **. */
bool deploy_is_pattern(const char *text);
int deploy_check_patterns_fit(const struct deploy *d);
/* Returns a pattern of d->excluded as the user typed it, with its leading "./" if it had one. */
const char *deploy_as_typed(const struct deploy *d, const char *pattern);
/* Whether the --exclude pattern matches `path`, which is relative to the deployed directory. */
bool deploy_matches(const char *pattern, struct fs_str path, bool is_dir);
/* Whether a pattern of --exclude matches `key`, which must be below the deployed directory. */
bool deploy_is_excluded(struct deploy *d, struct fs_str key, bool is_dir);
/* Warn about --exclude patterns that matched nothing. Refuse a pattern that seems meant to protect a file that the
 * deployment would remove. Call this after deploy_plan(). */
int deploy_check_patterns(struct deploy *d);

/* ---- readings.c ---- */

/* Record the other possible interpretations of the pattern `given`. Call this before the pattern is appended to
 * d->excluded. Returns whether `given` is a local path that leads into the source or the target. */
bool deploy_add_readings(struct deploy *d, const char *given);
/* Replace each pattern that matches nothing by its other interpretations that do match. This may read the source `fd`,
 * and rewinds it afterwards. */
int deploy_choose_readings(struct deploy *d, int fd);
void deploy_free_readings(struct deploy *d);

/* ---- the stages, in their order: target.c, source.c, plan.c, send.c and report.c ---- */

/* Add the deployed directory and those above it to both trees, and set d->top. */
int deploy_find_top(struct deploy *d);
int deploy_read_target(struct deploy *d);
/* Prefetch the listings of the subdirectories of the key `dir`, like cluster_list_next_ahead(), but skip excluded
 * directories. */
void deploy_list_next_ahead(struct deploy *d, const char *dir, struct dir_list *list, size_t i);
int deploy_read_source(struct deploy *d, int fd);
/* Whether `test` is true for `e` or for a directory above it. The parents must be tested too, because a tar file also
 * lists the files in an excluded directory. */
bool deploy_any_level(struct deploy *d, struct archive_entry *e,
                      bool (*test)(struct deploy *d, struct fs_str key, bool is_dir));
int deploy_plan(struct deploy *d);
int deploy_send(struct deploy *d);
/* Give the inode `ino` the extended attributes of a wanted name. Errors: those of cluster_wait(). */
int deploy_send_xattrs(const struct deploy *d, const struct tree_name *name, uint64_t ino);
int deploy_report(struct deploy *d, bool is_dry);

/* ---- way_back.c ---- */

/* Returns why deploy_go_back() would be unable to roll back the planned deployment, or NULL if a rollback is
 * possible. */
const char *deploy_find_obstacle(const struct deploy *d);
/* Save the files that deploy_send() will replace or remove, for a rollback. Call this before deploy_send(). */
int deploy_keep_old(struct deploy *d);
/* These two functions return 0 or an error code, not an exit code. Errors: RFS_EPRECONDITION if the directory has
 * changed since the deployment; -ECANCELED if an error was printed; and those of cluster_wait(). */
int deploy_check_unchanged(struct deploy *d);
int deploy_go_back(struct deploy *d);

/* ---- wait.c ---- */

/* After deploy_plan(): set d->wait if an option asks for it, and fail if no host would report a result. */
int deploy_wait_prepare(struct deploy *d, bool is_dry);
int deploy_wait(struct deploy *d); /* also calls deploy_report() */
void deploy_wait_free(struct deploy *d);

#endif
