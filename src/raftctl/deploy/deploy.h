/* `raftctl deploy` (model/deploy.h) describes the cluster's directory and the source in one tree of names:
 *
 *   patterns.c knows which names are excluded
 *   target.c   adds what the cluster has
 *   source.c   adds what the source has, and keeps the contents that differ
 *   plan.c     decides what happens to each name, and reports the risks to plan/plan.h
 *   send.c     sends the contents and the plan
 *   report.c   prints the differences and the result
 *
 * Functions that return an int return an exit code, and have printed the error. */
#ifndef RFS_RAFTCTL_DEPLOY_DEPLOY_H
#define RFS_RAFTCTL_DEPLOY_DEPLOY_H

#include "../../base/hash.h"
#include "../../model/deploy.h"
#include "../data/archive.h"
#include "../keys/own_rights.h"
#include "../keys/pipeline.h"

/* The limit for all new contents together, because raftctl keeps them in memory. */
#define DEPLOY_BYTES_MAX (512u << 20)
/* The exit code of --dry-run if it finds differences. */
#define DEPLOY_DIFFERS 5

enum deploy_action {
	DEPLOY_NOTHING,
	DEPLOY_CREATE,
	DEPLOY_REPLACE,
	DEPLOY_RIGHTS,
	DEPLOY_REMOVE,
	DEPLOY_ACTIONS,
};

struct deploy_name {
	/* Points back to the deployment, because the callbacks that compare contents receive only this struct. NULL
	 * until the file's contents were read from the source. */
	struct deploy *deploy;
	struct deploy_name *parent, *children;
	char *key;
	const char *text; /* the last component of `key` */
	unsigned depth;   /* the number of components in `key` */

	/* The file that the cluster has under this name. Its mode is 0 if there is none. */
	struct fs_attr old;
	/* A name at or below this one that the deployment must not remove, or NULL. Such a name is excluded, or belongs
	 * to a session, or has a time to live (deploy_spares()). */
	const struct deploy_name *kept;

	/* The mode, uid, gid and size that the file should get. The mode is 0 if the source lacks this name. */
	struct fs_attr wanted;
	/* Whether etcd's API shows the file's key with a leading slash ("/a") or without ("a"). Only some sources
	 * record this. */
	enum etcd_spelling spelling;
	/* The file in the cluster already has the wanted type and contents, so it is not replaced. */
	bool keeps_inode;
	/* The new contents or link target. The contents are freed if the cluster's file turns out to be equal. */
	struct buf data;
	size_t compared; /* how many bytes of `data` were compared with the old file */

	enum deploy_action action;
	bool has_step; /* this name or one below it is changed */
	uint64_t staged;
	UT_hash_handle hh;
};

struct deploy {
	struct ctl *ctl;
	struct copying *x;
	struct buf excluded; /* the patterns of --exclude, each followed by a NUL */
	/* For each offset in `excluded`: whether the pattern that begins there has matched a name. */
	bool has_matched[DEPLOY_EXCLUDED_BYTES_MAX];
	json_t *unmatched; /* the patterns that have matched nothing */
	/* The real path of the source directory, or NULL if the source is not a directory. */
	char *source;
	struct fs_modes owner;
	struct own_rights rights;
	struct past_status history;

	struct deploy_name *root, *top;
	struct pipeline comparisons;
	uint64_t fingerprint;
	/* The number of names below `top` in the cluster, and in the source. */
	uint64_t n_old, n_wanted;
	uint64_t bytes; /* the size of all contents that must be sent */
	/* The number of source files whose set-ID bits or ACL were dropped. */
	uint64_t n_stripped;

	/* The names that are changed, and the directories above them, in the order of the plan. */
	struct deploy_name **steps;
	size_t n_steps, cap_steps;
	uint64_t counts[DEPLOY_ACTIONS];
	/* The log index of the deployment, or 0 if nothing was changed. */
	uint64_t index;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `child` is declared here */
#define DEPLOY_EACH_CHILD(child, dir)                                                              \
	for (struct deploy_name *child = (dir)->children; (child) != NULL;                         \
	     (child) = (child)->hh.next)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- names.c ---- */

/* Find the child `text` of the directory `dir`, or add it. If `dir` is NULL, create the root of a tree. */
struct deploy_name *deploy_child(struct deploy_name *dir, struct fs_str text);
void deploy_free_names(struct deploy_name *name);
/* Refuse a name whose path is too deep or too long. Also refuse it if the source or the target has too many names:
 * `number` is the count so far, and the limit is DEPLOY_NAMES_MAX. */
int deploy_check_name(struct deploy *d, const struct deploy_name *name, uint64_t number);
int deploy_refuse_size(struct deploy *d, uint64_t limit, const char *what);
/* Print why an operation on `name` has failed with `code`, and that nothing was deployed. */
int deploy_failed(struct deploy *d, const struct deploy_name *name, int code);

/* ---- patterns.c ---- */

int deploy_take_patterns(struct deploy *d);
/* Whether a pattern of --exclude matches `key`, which must be below the deployed directory. */
bool deploy_is_excluded(struct deploy *d, struct fs_str key, bool is_dir);
/* Warn about patterns of --exclude that have matched nothing, and refuse one that would fail to protect a file from
 * removal. Call this after deploy_plan(). */
int deploy_check_patterns(struct deploy *d);

/* ---- the stages, in their order: target.c, source.c, plan.c, send.c and report.c ---- */

int deploy_read_target(struct deploy *d);
int deploy_read_source(struct deploy *d, int fd);
int deploy_plan(struct deploy *d);
int deploy_send(struct deploy *d);
int deploy_report(struct deploy *d, bool is_dry);

#endif
