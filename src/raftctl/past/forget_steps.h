/* What forget.c and forget_copies.c share: sets, and operations that take several requests. */
#ifndef RFS_RAFTCTL_PAST_FORGET_STEPS_H
#define RFS_RAFTCTL_PAST_FORGET_STEPS_H

#include "forget_state.h"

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
int forget_repeat_step(struct forget_step *step);
/* Execute the operation for these records of all `numbers`, which are sorted; NULL: of all inodes. */
int forget_run_step(struct forget_step *step, enum past_records records,
                    const struct forget_numbers *numbers);

#endif
