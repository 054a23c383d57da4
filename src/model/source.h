/* Identifies the program that made a change (docs/internals/past.md, "Commands and jobs"). Like the uid, this
 * information is reported by the client's host, and is not verified. */
#ifndef RFS_MODEL_SOURCE_H
#define RFS_MODEL_SOURCE_H

#include <stdint.h>

/* The size of a program's name with its NUL, as in /proc/PID/comm. */
#define SOURCE_PROGRAM_BYTES 16u
#define SOURCE_USER_BYTES    33u
/* If a terminal or script makes no change for longer than this, the history counts its next change as a new command and
 * a new job. */
#define SOURCE_PAUSE_NS 2000000000ll
/* If a process begins another command, that has the previous number plus this step. */
#define SOURCE_RESUME_STEP (1u << 22)

/* Whether two different commands of one job come from one process. */
static inline bool source_is_same_process(uint32_t a, uint32_t b)
{
	return a != b && a % SOURCE_RESUME_STEP == b % SOURCE_RESUME_STEP;
}

/* The author of a change. All members are 0 if the author is unknown. */
struct change_source {
	/* Identifies where the change came from: a process session (a terminal, script or service) on one host, or a
	 * connection to etcd's API. Changes with the same number and no long pause between them form one *job*. */
	uint64_t job;
	/* Distinguishes the commands of one job, such as the lines of a script; 0: not known. */
	uint32_t command;
	/* The names of the program and of the user; "": not known. */
	char program[SOURCE_PROGRAM_BYTES], user[SOURCE_USER_BYTES];
};

#endif
