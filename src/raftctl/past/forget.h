/* Destroys the values of a key in the state machine, with the operations PAST_TRACE, PAST_DRAIN,
 * PAST_FORGET and SCRUB (docs/internals/past.md, "Destroying"). Nothing here does I/O. After a
 * failure, all steps may be repeated with a new struct forget. */
#ifndef RFS_RAFTCTL_PAST_FORGET_H
#define RFS_RAFTCTL_PAST_FORGET_H

#include "../../model/op.h"

struct forget_numbers {
	uint64_t *at;
	size_t n, cap;
};

struct forget_paths {
	char **at; /* sorted */
	size_t n, cap;
};

/* The caller sets the members up to `ctx`, and zeros. */
struct forget {
	const char *key; /* without slashes at its ends; "": the whole tree */
	bool is_recursive, deletes_key;
	/* Execute an operation, and return its outcome. The result is borrowed until the next call. */
	int (*execute)(void *ctx, const struct fs_op *op, struct fs_result *res);
	/* Wait a moment for the leader to free removed files. Returns false to give up. */
	bool (*pause)(void *ctx);
	void *ctx;

	int error; /* of the first operation that has failed; no further one is executed */
	struct forget_numbers inodes;  /* that have had the name, or a name below it */
	struct forget_numbers parents; /* the directories in which a file has had the name */
	/* The log entries that have given such a name to another inode, as a rename does. */
	struct forget_numbers replacements;
	bool was_dir; /* a directory has had the name */
	/* The other names of these inodes: those that they still have, and former ones. */
	struct forget_paths kept, former;
	struct forget_paths
	        table_files; /* those of `inodes` that are in the table of keys; unsorted */
	/* Other files with a value of the key. forget_find() sets these, and forget_destroy() uses them. */
	struct forget_numbers
	        copies; /* certain copies that no longer exist: they are destroyed too */
	struct forget_paths copy_names; /* of `copies` */
	struct forget_paths suspects; /* files that may be copies, or that still exist: they stay */
	uint64_t open_files;          /* removed files with unknown names that programs still use */
	uint64_t scrub_index;         /* the nodes must scrub up to this log entry */
};

/* These two return 0, or the error of an operation. */
int forget_find(struct forget *f); /* only reads */
int forget_destroy(struct forget *f);
void forget_free(struct forget *f);

/* ---- forget_steps.c: sets, and operations that take several requests ---- */

void forget_add_number(struct forget_numbers *set, uint64_t number);
/* Sort the numbers, and remove repeated ones. */
void forget_sort_numbers(struct forget_numbers *set);
bool forget_has_number(const struct forget_numbers *sorted, uint64_t number);
void forget_free_numbers(struct forget_numbers *set);
void forget_add_path(struct forget_paths *set, struct fs_str path);
/* Sort the paths, and remove repeated ones and those in `except`. */
void forget_sort_paths(struct forget_paths *set, const struct forget_paths *except);
void forget_free_paths(struct forget_paths *set);

struct forget_step {
	struct fs_op op;
	void (*on_trace)(struct forget_step *step, const struct past_trace *t); /* for PAST_TRACE */
	struct forget *f;
	void *ctx;                                /* for on_trace() */
	struct forget_numbers found, dirs, named; /* what on_trace() collects */
	struct fs_result res;                     /* of the last request */
};

/* Repeat the operation until it has ended. If a scrub has emptied its stored reply, the cursor stays. */
void forget_repeat_step(struct forget_step *step);
/* Execute the operation for these records of all `numbers`, which are sorted; NULL: of all inodes. */
void forget_run_step(struct forget_step *step, enum past_records records,
                     const struct forget_numbers *numbers);

/* ---- forget_copies.c: the copies that tools make while they write a file ---- */

/* Set f->copies, f->copy_names and f->suspects from the other members. */
void forget_find_copies(struct forget *f);

/* What a name says about its file, from the weakest sign to the strongest. */
enum copy_sign {
	COPY_NO_SIGN,
	COPY_CONTAINS, /* it has the other name as a word: NAME.pub, tmp-NAME-x */
	COPY_LIKELY,   /* people name copies so, but also other files: NAME.old, .NAME.Xa81bc */
	COPY_CERTAIN,  /* .NAME.swp, #NAME#, NAME~, NAME.bak, NAME.tmp */
};

enum copy_sign copy_sign_of(const char *name, const char *original); /* without directories */

#endif
