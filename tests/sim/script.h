/* What the processes of a workstation do: short scripts of system calls, each for one file. */
#ifndef RFS_SIM_SCRIPT_H
#define RFS_SIM_SCRIPT_H

#include "kernel.h"

/* Each file has its own rules, which all its scripts follow, and watch_files.c checks. */
enum script_file {
	FILE_CONF,    /* is replaced without a lock, as by `echo x > file` */
	FILE_FLOCKED, /* a counter that is changed only under an exclusive flock(2) lock */
	FILE_RANGED,  /* the same with fcntl(2) locks */
	FILE_RACED,   /* a child writes while its parent unlocks */
	FILE_OWNED,   /* vanishes with its script; each mount has its own */
};
#define SHARED_FILES FILE_OWNED /* the number of those that all mounts use */
#define SCRIPT_DIR   "work"     /* the directory that they mount */

extern const char *const script_file_paths[SHARED_FILES];

static inline const char *script_file_name(enum script_file file)
{
	return script_file_paths[file] + sizeof(SCRIPT_DIR);
}

enum step_kind {
	STEP_EXIT,
	/* A READ continues to the end of the file. A WRITE stores a new record at offset 0. */
	STEP_SYSCALL,
	STEP_DUP,  /* `fd` becomes a copy of descriptor 0 */
	STEP_FORK, /* the child runs `child` */
	STEP_WAIT, /* for the child */
	STEP_SLEEP,
};

/* After a step has failed, or a signal has asked for it, all processes of the script exit. */
struct step {
	enum step_kind kind;
	enum syscall_kind call;
	unsigned fd;
	int flags;
	bool is_retry; /* runs only if the step before has failed, and forgives that */
	const struct step *child;
};

struct script {
	const char *name;
	enum script_file file;
	const struct step *steps;
};

/* Choose the scripts of a run; bit i stands for script i. They are few, and share their files, so that
 * each one often meets the others, and itself. */
uint64_t script_draw_mask(struct rng *r);
/* Choose one of the scripts in `mask`, but one of FILE_OWNED only if `may_own`. NULL: there is none. */
const struct script *script_choose(struct rng *r, uint64_t mask, bool may_own);

#endif
