/* Warns about the risks of `deploy`, `import`, `undo` and `revert`. The command lists the present files
 * that it will change. This module finds those whose contents would be lost or that are locked, prints
 * them, and asks the user before anything changes.
 *
 * A script gets the same facts as a terminal, on standard error and in the JSON, but no question.
 *
 * This is the shared header of all files in the folder. */
#ifndef RFS_RAFTCTL_PLAN_PLAN_H
#define RFS_RAFTCTL_PLAN_PLAN_H

#include "../core/output.h"

#define PLAN_LINES_MAX 20u /* the most lines of a printed list, except with --dry-run */

/* What happens to a present file, as bits. */
enum plan_effect {
	PLAN_ENDS_CONTENTS = 1,
	PLAN_TAKES_NAME = 2, /* the file is removed or replaced, so its locks protect nothing */
};

struct plan_file {
	char *key;
	uint64_t ino, size;
	unsigned effects;
	bool vanishes;
	const char *loss; /* why its contents cannot come back; or NULL */
	bool may_stay;    /* the loss is not certain: the history keeps some of these files */
};

/* Set `ctl`, and leave the rest zero. */
struct plan {
	struct ctl *ctl;
	bool has_used_stdin; /* so read the user's answer from /dev/tty */
	bool has_snapshot;   /* one will be made before the first change */
	bool needs_no_room;  /* the command also works on full disks */

	struct plan_file *files;
	size_t n, cap;
	json_t *locked, *warnings; /* NULL: none */
	bool must_ask;
	/* A file's contents will certainly be lost, because of its size or the history mode of its directory. */
	bool has_sure_loss;
};

/* ---- plan.c ---- */

void plan_add(struct plan *plan, const char *key, const struct fs_attr *present, unsigned effects);
/* Print a risk that only this command knows. */
void plan_warn(struct plan *plan, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Find and print what cannot be brought back, and what is locked. Returns an exit code. */
int plan_show(struct plan *plan);
/* Whether the user can be asked, and has not said --yes, --force or --dry-run. */
bool plan_can_ask(const struct plan *plan);
/* Ask if there is a risk. With `needs_force`, a script fails instead. Returns an exit code. */
int plan_confirm(const struct plan *plan, bool needs_force);
/* Add the members "lost", "locked" and "warnings". */
void plan_put_json(const struct plan *plan, json_t *o);
void plan_free(struct plan *plan);

/* ---- losses.c ---- */

/* The mode of the history that holds for `path`. `mode` is that of the whole tree. */
enum past_mode plan_history_mode(const struct access_table *t, enum past_mode mode,
                                 struct fs_str path);
/* Set `loss` in the files, and has_sure_loss. Errors: those of ctl_wait(). */
int plan_find_losses(struct plan *plan);

/* ---- share.c ---- */

/* Estimate how many of the history's `limit` bytes are available to the files of the plan, given what
 * other directories use. The plan must have at least one file. */
uint64_t plan_estimate_share(const struct plan *plan, uint64_t limit);

#endif
