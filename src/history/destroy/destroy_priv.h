/* What the files that implement destroy.h share. */
#ifndef RFS_HISTORY_DESTROY_DESTROY_PRIV_H
#define RFS_HISTORY_DESTROY_DESTROY_PRIV_H

#include "destroy.h"

/* ---- destroy_steps.c ---- */

void destroy_add_number(struct destroy_numbers *set, uint64_t number);
/* Sort the numbers, and remove duplicates. */
void destroy_sort_numbers(struct destroy_numbers *set);
bool destroy_has_number(const struct destroy_numbers *sorted, uint64_t number);
void destroy_free_numbers(struct destroy_numbers *set);

/* Whether to tell the user now what the command waits for. A quick command stays silent. These messages are warnings
 * of the dialog, because scripts read the standard output. */
bool destroy_progress_is_due(struct destruction *f);

/* An operation that works on many records, and may take several requests. */
struct destroy_step {
	struct fs_op op;
	/* Called for each record that an FS_OP_PAST_TRACE returns. */
	void (*on_trace)(struct destroy_step *step, const struct past_trace *t);
	struct destruction *f;
	void *ctx; /* for the use of on_trace() */
	/* The results of on_trace(): sets of inode numbers, or of the numbers under which file contents are stored.
	 * Each callback decides which sets it fills. */
	struct destroy_numbers found, dirs, named;
	struct fs_result res; /* the result of the last request */
};

/* Send step->op repeatedly, each time with the cursor from the last reply, until the nodes report that it is complete.
 * A reply can lack its cursor if the nodes have erased it while scrubbing their disks. Then the previous cursor is sent
 * again. */
void destroy_repeat_step(struct destroy_step *step);
/* Run step->op on one kind of records in the store, such as inodes or directory entries. `records` is the kind.
 * `numbers` limits the operation to these inode or content numbers, and must be sorted. If it is NULL, all records of
 * the kind are processed. */
void destroy_run_step(struct destroy_step *step, enum past_records records,
                      const struct destroy_numbers *numbers);

/* ---- destroy_copies.c ---- */

/* Find the copies, and set f->copies, f->copy_names and f->suspects. The key's inodes must have been found before. */
void destroy_find_copies(struct destruction *f);

/* How strongly a file's name suggests that the file is a copy of the file NAME, from weakest to strongest. */
enum copy_sign {
	COPY_NO_SIGN,
	COPY_CONTAINS, /* it contains NAME as a word: NAME.pub, tmp-NAME-x */
	COPY_LIKELY,   /* typical of copies, but ambiguous: NAME.old, .NAME.Xa81bc */
	COPY_CERTAIN,  /* .NAME.swp, #NAME#, NAME~, NAME.bak, NAME.tmp */
};

/* Judge whether `name` is the name of a copy of `original`. Both are file names without a directory. */
enum copy_sign copy_sign_of(const char *name, const char *original);

/* ---- erase.c ---- */

/* One step of destroy_execute(): find the inode and content numbers of old contents that have no name anywhere in the
 * history. No user can read them, but any of them may contain the destroyed value. Only the records that were saved up
 * to the log index *upto may be erased. The caller frees the result. */
struct destroy_numbers destroy_find_nameless(struct destruction *f, uint64_t *upto);

#endif
