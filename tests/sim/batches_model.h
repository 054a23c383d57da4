/* Judges the batches (batches.h) by the results of their system calls, and by the log. It does not ask the mounts.
 *
 *   - No change that began under a lock takes effect after the loss of that lock. A conversion does not end the loss.
 *   - A call fails with ESTALE only if its own batch may have lost its lock. An outage alone loses none, and neither does
 *     a change of the locked file.
 *   - A change takes effect once if it succeeds, and never if it fails with ESTALE.
 *   - After an append under an exclusive lock, the descriptor's position is the end of the file.
 *
 * Each change has a number, which is in the data that it writes or in the name that it creates. */
#ifndef RFS_SIM_BATCHES_MODEL_H
#define RFS_SIM_BATCHES_MODEL_H

#include "kernel.h"

#define BATCHES_DIR      "+batches"
#define BATCH_DATA_DIR   "data" /* it has all files that are not locked */
#define BATCH_HOSTS      3u
#define BATCHES_PER_HOST 3u
/* All hosts compete for the first of these files. Each of the others belongs to one host. */
#define BATCH_LOCK_FILES (1 + BATCH_HOSTS)

extern const char *const batch_lock_paths[BATCH_LOCK_FILES];

enum batch_lock { BATCH_UNLOCKED, BATCH_FLOCK, BATCH_FCNTL, BATCH_DIRECTORY };

enum hold_state { HOLD_ASKED, HOLD_GRANTED, HOLD_UPGRADING, HOLD_RELEASED };

/* One lock of a batch, from its request to its release. */
struct batch_hold {
	const struct sim_host *host;
	enum batch_lock kind;
	unsigned file; /* in batch_lock_paths */
	enum hold_state state;
	uint64_t owner, session;
	uint64_t released_us; /* when its release began */
	bool is_shared;
	const char *loss;     /* why it is certainly lost; NULL: it may be valid */
	bool may_be_lost;     /* so ESTALE is allowed */
	bool is_reserved;     /* the log lacks its mode, so it conflicts with any other lock */
	bool was_refused;     /* its mount has refused a change */
	bool has_old_version; /* it was taken before the nodes could enforce a break */
	bool has_changed;     /* one of its changes has taken effect */
	bool may_miss_append; /* an append without a valid lock has taken effect */
};

/* What the model knows about one running batch. All zeros at its start. */
struct batch_watch {
	size_t hold;            /* in batches_model.holds; 0: it has asked for no lock */
	size_t change;          /* of its running system call, in batches_model.changes; 0: none */
	bool may_truncate_late; /* it has opened its data file with O_TRUNC under the lock */
};

struct batches_model *batches_model_new(struct sim *s);
void batches_model_free(struct batches_model *m);
/* Create the files that are missing. Returns true if none is. */
bool batches_model_create(struct batches_model *m);
uint64_t batches_model_lock_ino(const struct batches_model *m, unsigned file);
/* Call this when the reference store has executed a command, but not for a duplicate. */
void batches_model_follow(struct batches_model *m, const struct store_cmd *cmd,
                          const struct fs_result *res);

/* Call these before p->call takes or converts a lock, and before a call releases it or its host dies. */
void batch_begin_lock(struct batches_model *m, struct batch_watch *w, const struct process *p,
                      enum batch_lock kind, unsigned file);
void batch_begin_release(struct batches_model *m, const struct batch_watch *w);
bool batch_has_lock(const struct batches_model *m, const struct batch_watch *w);

/* Call one of these before a system call that changes something. */
/* Returns the number for the name that the call creates, or renames a file to. */
uint64_t batch_begin_naming(struct batches_model *m, struct batch_watch *w);
void batch_begin_removal(struct batches_model *m, struct batch_watch *w, uint64_t name);
void batch_begin_truncation(struct batches_model *m, struct batch_watch *w, uint64_t ino);
/* Generates the data of p->call. */
void batch_begin_write(struct batches_model *m, struct batch_watch *w, struct process *p);

void batch_end_call(struct batches_model *m, struct batch_watch *w, const struct process *p);

#endif
