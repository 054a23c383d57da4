/* The output of this file system test. If a file differs from the model, it prints the difference and the calls that
 * led to it. Otherwise it prints how often each variant of the scenarios ran. Child processes may use all functions. */
#ifndef RFS_EXERCISE_REPORT_H
#define RFS_EXERCISE_REPORT_H

#include <stddef.h>
#include <stdint.h>

enum variant {
	REFUSED_WRITE,
	REFUSED_COPY,
	REFUSED_FALLOCATE,
	REFUSED_FTRUNCATE,
	REFUSED_AFTER_O_TRUNC,
	REFUSED_AT_FULL_QUOTA,
	LOST_FLOCK,
	LOST_FCNTL_LOCK,
	LOST_IN_HOLDER,
	LOST_IN_CHILD,
	LOST_WRITE,
	LOST_FTRUNCATE,
	LOST_FALLOCATE,
	LOST_TRUNCATE,
	LOST_REDIRECTION,
	LOST_EMPTY_REDIRECTION,
	LOST_OTHER_FILE,
	LOST_RENAME,
	LOST_UNLINK,
	INHERITED_CHILD_ENDS,
	INHERITED_PARENT_CLOSES,
	INHERITED_PARENT_ENDS,
	INHERITED_THEN_WRITE,
	INHERITED_THEN_CLOSE,
	PAGES_SENDFILE,
	PAGES_SPLICE,
	PAGES_MAPPING,
	PAGES_WITHOUT_NAME,
	PAGES_OPENED_EMPTY,
	SEQUENTIAL_READ,
	SEQUENTIAL_PREAD,
	REPLACED_BY_RENAME,
	REPLACED_BY_UNLINK,
	REPLACED_BEFORE_LARGE_FILE,
	VARIANTS
};

extern uint64_t op_number;

void report_start(uint64_t seed);

/* Zeroed memory that stays shared after fork(2). */
void *shared_memory(size_t bytes);

/* Add a line to the list of recent calls that differs() prints. */
__attribute__((format(printf, 1, 2))) void note(const char *fmt, ...);

/* Print the difference and the recent calls, and end this process with exit code 1. */
__attribute__((format(printf, 1, 2), noreturn)) void differs(const char *fmt, ...);

/* End this process with exit code 1 if another process has called differs(). */
void exit_if_failed(void);

/* Compare the result of a system call with the expected one, which can be a negative errno. */
void expect(const char *what, int64_t got, int64_t wanted);

/* Count that the variant `v` of a scenario begins, and add its name to the list of recent calls. */
void count(enum variant v);

/* Print a line "NAME: COUNT" for each variant of the scenarios, also if it never ran. */
void print_counts(void);

#endif
