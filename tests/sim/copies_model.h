/* Remembers each version that the reference store has had of the files below one directory, and compares a saved copy
 * with them. Each answer of the copy must be from one of these versions. That version must not be older than the log
 * index that the copy reports, or than an earlier answer of the same process. */
#ifndef RFS_SIM_COPIES_MODEL_H
#define RFS_SIM_COPIES_MODEL_H

#include "../../fuse/available/copy.h"
#include "sim.h"

struct copies_model {
	struct sim *sim;
	uint64_t root;
	struct model_file *files;
	uint64_t n_checks;
	uint64_t bytes_max;   /* the largest size that all files have had together */
	raft_index secret_at; /* the last entry after which a file had the secret (secrets.h) */
};

struct copy_verdict {
	uint64_t digest;  /* of all answers; 0 for an empty copy */
	raft_index until; /* no answer was outdated before this entry */
	bool lacks_files;
};

void copies_model_start(struct copies_model *m, struct sim *s, uint64_t root);
void copies_model_follow(struct copies_model *m); /* after each entry */
void copies_model_free(struct copies_model *m);

/* Read all files of `c`, and fail the run if an answer is wrong. */
struct copy_verdict copies_model_check(struct copies_model *m, struct copy *c);
void copies_model_forget_answers(struct copies_model *m); /* when a new process starts */
/* Whether a read of SYSCALL_BYTES_MAX bytes could return `head` after the entry `since`. */
bool copies_model_had(const struct copies_model *m, uint64_t ino, struct fs_str head,
                      raft_index since);

#endif
