/* Short scripts of system calls, which simulated processes run on a mount. Each script uses one file. */
#ifndef RFS_SIM_SCRIPT_H
#define RFS_SIM_SCRIPT_H

#include "kernel.h"

/* The files that the scripts use. Each file is used in one way, described below, so that watch_files.c knows which
 * results to expect. */
enum script_file {
	FILE_CONF,    /* a file that is replaced without a lock, as by `echo x > file` */
	FILE_FLOCKED, /* a counter that is changed only under an exclusive flock(2) lock */
	FILE_RANGED,  /* a counter that is changed only under an exclusive fcntl(2) lock */
	FILE_RACED,   /* a file that a child writes while its parent releases the lock */
	FILE_OWNED,   /* a file that is removed when its script ends; each mount has its own */
};
#define SHARED_FILES FILE_OWNED /* the number of files that all mounts share */
#define SCRIPT_DIR   "+work"    /* the directory that the simulated hosts mount */
#define SIMILAR_FD   2u         /* a second open file of FILE_CONF, which no step uses */

extern const char *const script_file_paths[SHARED_FILES];

static inline const char *script_file_name(enum script_file file)
{
	return script_file_paths[file] + sizeof(SCRIPT_DIR);
}

enum step_kind {
	STEP_EXIT,
	/* Make a system call. A read is repeated up to the end of the file. A write stores new, unique data at offset
	 * 0. */
	STEP_SYSCALL,
	STEP_DUP,  /* `fd` becomes a copy of descriptor 0 */
	STEP_FORK, /* fork a child that runs the steps in step.child */
	STEP_WAIT, /* wait until the child has exited */
	STEP_SLEEP,
};

/* One step of a script. If a step fails, or a process gets a terminating signal, all processes of the script exit. */
struct step {
	enum step_kind kind;
	enum syscall_kind call;
	unsigned fd;
	int flags;
	/* Run this step only if the previous one has failed. That failure then does not end the script. */
	bool is_retry;
	const struct step *child;
};

struct script {
	const char *name;
	enum script_file file;
	const struct step *steps;
};

/* Choose which scripts a simulation uses; bit i stands for script i. Only a few are chosen, mostly for the same files,
 * so that the same scripts often run concurrently. */
uint64_t script_draw_mask(struct rng *r);
/* Choose one of the scripts in `mask`. */
const struct script *script_choose(struct rng *r, uint64_t mask);

#endif
