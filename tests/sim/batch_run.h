/* Chooses and executes the system calls of one batch (batches.h). Only one of its processes runs at a time. */
#ifndef RFS_SIM_BATCH_RUN_H
#define RFS_SIM_BATCH_RUN_H

#include "batches_model.h"

#define BATCH_STEPS_MAX 48u

/* A step is skipped if its precondition, such as an open file, is missing. */
enum batch_step : uint8_t {
	BATCH_END,
	BATCH_OPEN_LOCK,
	BATCH_LOCK,
	BATCH_CONVERT, /* or lock again in the same mode */
	BATCH_READ_LOCK,
	BATCH_WRITE_LOCK,
	BATCH_UNLOCK,
	BATCH_CLOSE_LOCK,
	BATCH_FORK, /* the child runs the next steps */
	BATCH_EXIT,
	BATCH_CREATE,
	BATCH_OPEN,
	BATCH_OPEN_TRUNCATED,
	BATCH_WRITE,
	BATCH_CLOSE,
	BATCH_TRUNCATE,
	BATCH_RENAME,
	BATCH_UNLINK,
	BATCH_MKDIR,
	BATCH_RMDIR,
};

struct batch {
	/* The caller sets these, and zeroes the others before the first run. */
	struct batches_model *model;
	struct kernel *kernel;
	enum batch_lock lock;
	unsigned lock_file;
	uint32_t shared_permille;
	/* Called after each system call. Returns the time until the next one. */
	uint64_t (*on_pause)(struct batch *b);
	void (*on_end)(struct batch *b);
	void *ctx;

	struct process *parent, *child; /* NULL: it does not run */
	enum batch_step steps[BATCH_STEPS_MAX];
	unsigned n_steps, at;
	int lock_flags; /* for open(2) */
	bool is_exclusive, has_failed;
	bool is_over; /* it only closes its files */
	struct batch_watch watch;
	/* The numbers in the names of its data file and its directory; 0: it has none. The next run keeps them. */
	uint64_t file, file_ino, directory;
	uint64_t new_name;
	char path[PATH_NAME_BYTES], old_path[PATH_NAME_BYTES];
};

void batch_start(struct batch *b);
/* Returns the process that makes the batch's next system call. */
struct process *batch_find_actor(const struct batch *b);

#endif
