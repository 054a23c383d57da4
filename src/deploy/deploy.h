/* A deployment (model/deploy.h) makes a directory of the cluster, the *present* tree, equal to a local directory or tar
 * file, the *wanted* tree (plan/trees.h), in one operation. Its caller goes through these stages:
 *
 *   deploy_begin()            deploy.c     opens the source
 *   deploy_add_pattern()      readings.c   adds a pattern; patterns.c decides which names it excludes
 *   deploy_prepare()          readings.c   finds other interpretations of a pattern that matches nothing
 *                             target.c     reads the present tree
 *                             source.c     reads the wanted tree, and keeps the contents that differ (spool.h)
 *                             plan.c       chooses the owners, and checks and sorts the steps of the comparison
 *   plan_review(), plan_confirm()          show the risks of d->x->plan, and ask; a dry run ends here
 *   deploy_send()             send.c       uploads the contents, and then sends the plan
 *   deploy_end()
 *
 * A caller that waits for the hosts that sync the directory also uses rollouts.c, which judges their results, and
 * way_back.c, which rolls back by deploying the old tree.
 *
 * Functions that return an int return 0, or set d->x->failure and return its code. */
#ifndef RFS_DEPLOY_DEPLOY_H
#define RFS_DEPLOY_DEPLOY_H

#include "../model/deploy.h"
#include "../archive/archive.h"
#include "../cluster/dirs.h"
#include "../cluster/own_rights.h"
#include "../cluster/pipeline.h"
#include "../sync/summary.h"
#include "spool.h"

/* The limit for the total size of the new contents. The nodes need space for the old and the new contents at the same
 * time. */
#define DEPLOY_BYTES_MAX (512u << 20)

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

/* What the failure of a deployment means. */
enum deploy_stop {
	DEPLOY_REFUSED,           /* the failure says all there is to say */
	DEPLOY_OPERATION_FAILED,  /* nothing was deployed */
	DEPLOY_UNREADABLE_SUBDIR, /* the deployment would work if this directory were excluded */
	DEPLOY_IN_DOUBT, /* the directory has either the whole old tree or the whole new one */
};

/* The synced directories that a deployment affects. The caller sets the members up to `ctx`. */
struct deploy_rollouts {
	struct sync_summaries *all; /* borrowed; the caller keeps it up to date */
	bool is_urgent;             /* all hosts load the new version at once */

	/* One entry for each synced directory in `all`. */
	struct deploy_rollout {
		uint64_t old_id, new_id;
		struct sync_order old_order;
		bool old_has_passed;
		/* This deployment creates the first version of the directory. Before the deployment, the directory
		 * either did not exist, or was empty and had not been loaded by any host. */
		bool is_first;
		bool has_begun;
	} *dirs;
	size_t n_up;          /* the running hosts, summed over these directories */
	const char *obstacle; /* why the deployment must not be undone, or NULL */
};

struct deploy {
	struct cluster *cluster;
	struct copying *x; /* the source, the user, the risks and the failure */
	/* The caller may set these four after deploy_begin(). */
	struct fs_modes owner;
	uint64_t
	        max_removed; /* refuse to remove more files, or with `max_is_percent` a larger share */
	bool max_is_percent;
	bool allows_empty;

	enum deploy_stop stop;
	int fd;               /* of the source */
	struct buf excluded;  /* the patterns of --exclude, each followed by a NUL */
	size_t builtin_bytes; /* the length of the built-in patterns at the start of `excluded` */
	/* For each offset in `excluded`: whether the pattern that begins there has matched a name. */
	bool has_matched[DEPLOY_EXCLUDED_BYTES_MAX];
	struct buf dotted; /* patterns typed with a leading "./", each followed by a NUL */
	struct reading *readings;
	size_t n_readings, cap_readings;
	struct text_list unmatched; /* the patterns that matched nothing */
	/* The real path of the source directory, or NULL if the source is not a directory. */
	char *source;
	struct own_rights rights;
	struct past_status history;

	struct trees trees;
	struct tree_name *top; /* the deployed directory in the wanted tree */
	struct pipeline comparisons;
	struct spool *spool, own_spool; /* a rollback uses the spool of its deployment */
	struct buf piece;               /* the output buffer of deploy_read_piece() */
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

	struct deploy_rollouts rollouts;
	bool is_way_back; /* this deployment is the rollback of another one */
};

static inline struct deploy_file *deploy_file(const struct tree_name *wanted)
{
	return wanted->file->own;
}

/* ---- deploy.c ---- */

/* Begin to deploy x->path to the directory `key`. Call deploy_end() even after a failure; it also ends and frees
 * `x`. */
[[nodiscard]] int deploy_begin(struct deploy *d, struct copying *x, const char *key);
[[nodiscard]] int deploy_prepare(struct deploy *d); /* sets d->changes, and changes nothing */
/* Returns 1 if the history has everything that is needed to undo the deployment, which `own` has sent, otherwise 0.
 * Errors: those of cluster_wait(). */
[[nodiscard]] int deploy_can_be_undone(const struct deploy *d, struct change_source own);
void deploy_end(struct deploy *d);

/* ---- names.c ---- */

/* Find or add the name `text` in the directory `dir` of the wanted tree. A newly added name has the mode 0. */
struct tree_name *deploy_child(struct deploy *d, struct tree_name *dir, struct fs_str text);
/* Returns the attributes of the cluster's file with the same path as `wanted`. They are all zero if there is no such
 * file. */
const struct fs_attr *deploy_old(const struct tree_name *wanted);
/* Refuse a name whose path is too deep or too long. Also refuse it if the source or the target has too many names:
 * `number` is the count so far, and the limit is DEPLOY_NAMES_MAX. */
[[nodiscard]] int deploy_check_name(struct deploy *d, const struct tree_name *name,
                                    uint64_t number);
[[nodiscard]] int deploy_refuse_size(struct deploy *d, uint64_t limit, const char *what);
/* Fail because an operation on `name` has failed with `code`. */
[[nodiscard]] int deploy_failed(struct deploy *d, const struct tree_name *name, int code);

/* Read `n` bytes at offset `at` of the contents of `name` into d->piece. On failure, warns of the cause and returns
 * -ECANCELED. */
[[nodiscard]] int deploy_read_piece(struct deploy *d, const struct tree_name *name, uint64_t at,
                                    size_t n);

/* ---- patterns.c ---- */

/* Exclude the names that match `given`. `place` says in messages where the user has written it. */
[[nodiscard]] int deploy_add_pattern(struct deploy *d, const char *given, const char *place);
/* Whether `text` is a valid path, and uses no syntax that only other programs support, such as **. */
bool deploy_is_pattern(const char *text);
[[nodiscard]] int deploy_check_patterns_fit(const struct deploy *d);
/* Returns a pattern of d->excluded as the user typed it, with its leading "./" if it had one. */
const char *deploy_as_typed(const struct deploy *d, const char *pattern);
/* Whether the --exclude pattern matches `path`, which is relative to the deployed directory. */
bool deploy_matches(const char *pattern, struct fs_str path, bool is_dir);
/* Whether a pattern of --exclude matches `key`, which must be below the deployed directory. */
bool deploy_is_excluded(struct deploy *d, struct fs_str key, bool is_dir);
/* Warn about --exclude patterns that matched nothing. Refuse a pattern that seems meant to protect a file that the
 * deployment would remove. Call this after deploy_plan(). */
[[nodiscard]] int deploy_check_patterns(struct deploy *d);

/* ---- readings.c ---- */

/* Replace each pattern that matches nothing by its other interpretations that do match. This may read the source `fd`,
 * and rewinds it afterwards. */
[[nodiscard]] int deploy_choose_readings(struct deploy *d, int fd);
void deploy_free_readings(struct deploy *d);

/* ---- target.c, source.c, plan.c and send.c ---- */

/* Add the deployed directory and those above it to both trees, and set d->top. */
[[nodiscard]] int deploy_find_top(struct deploy *d);
[[nodiscard]] int deploy_read_target(struct deploy *d);
/* Prefetch the listings of the subdirectories of the key `dir`, like cluster_list_next_ahead(), but skip excluded
 * directories. */
void deploy_list_next_ahead(struct deploy *d, const char *dir, struct dir_list *list, size_t i);
[[nodiscard]] int deploy_read_source(struct deploy *d, int fd);
/* Whether `test` is true for `e` or for a directory above it. The parents must be tested too, because a tar file also
 * lists the files in an excluded directory. */
bool deploy_any_level(struct deploy *d, struct archive_entry *e,
                      bool (*test)(struct deploy *d, struct fs_str key, bool is_dir));
[[nodiscard]] int deploy_plan(struct deploy *d);
[[nodiscard]] int deploy_send(struct deploy *d);
/* Give the inode `ino` the extended attributes of a wanted name. Errors: those of cluster_wait(). */
[[nodiscard]] int deploy_send_xattrs(const struct deploy *d, const struct tree_name *name,
                                     uint64_t ino);

/* ---- way_back.c ---- */

/* Returns why deploy_go_back() would be unable to roll back the planned deployment, or NULL if a rollback is
 * possible. */
const char *deploy_find_obstacle(const struct deploy *d);
/* Save the files that deploy_send() will replace or remove, for a rollback. Call this before deploy_send(). */
[[nodiscard]] int deploy_keep_old(struct deploy *d);
/* Errors: RFS_EPRECONDITION if the directory has changed since the deployment, and those of cluster_wait(). */
[[nodiscard]] int deploy_check_unchanged(struct deploy *d);
/* Roll back, with a second attempt if the cluster does not respond. Errors: those of deploy_check_unchanged(). An
 * attempt that fails later sets d->x->failure, and gives RFS_EUNKNOWN or -ECANCELED. `on_attempt` is called after each
 * attempt, and can report that failure. */
[[nodiscard]] int deploy_go_back(struct deploy *d, void (*on_attempt)(void *ctx), void *ctx);

/* ---- rollouts.c ---- */

#define DEPLOY_WAS_CHANGED "another client changed the directory in the meantime"

/* Before deploy_send(): reduce d->rollouts.all to the directories to follow, and record their present versions. */
[[nodiscard]] int deploy_follow_rollouts(struct deploy *d);
/* Call this after deploy_send(), and whenever a synced directory gets a new version. A change to other files than the
 * deployed ones is no error, because the resulting version still contains them. Errors: those of
 * deploy_check_unchanged(), and -EAGAIN if d->rollouts.all must be read again. */
[[nodiscard]] int deploy_check_rollouts(struct deploy *d);
bool deploy_has_bad_version(
        const struct sync_summaries *all); /* rejected, or failed on half of the hosts */
/* Returns why a rejected deployment must not be rolled back, or NULL. */
const char *deploy_find_reason_to_stay(const struct deploy_rollouts *w);

#endif
