/* Describes a command for runner.h, and how it has ended. */
#ifndef RFS_RAFTCTL_RUN_RUNNER_COMMAND_H
#define RFS_RAFTCTL_RUN_RUNNER_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

enum runner_mode {
	/* The command shares raftctl's terminal and process group. It gets the signals, and raftctl is not interrupted. */
	RUNNER_FOREGROUND,
	/* The command has no terminal. Signals reach its whole process group, and also interrupt raftctl. */
	RUNNER_BACKGROUND,
	/* The command has no terminal. Signals only interrupt raftctl. In the other modes, a command does not begin after
	 * a signal has interrupted raftctl: it ends with that signal. */
	RUNNER_UNDISTURBED,
};

/* All members but `argv` may be zero. */
struct runner_command {
	char *const *argv;
	char *const *variables; /* further "NAME=value" for the environment; ends with NULL */
	enum runner_mode mode;
	int input;  /* standard input; 0: that of raftctl in the foreground, otherwise /dev/null */
	int output; /* standard output and standard error; 0: those of raftctl */
	/* The command and all its descendants get SIGTERM when clock_mono_ms() reaches `stop_ms`, or when raftctl is killed.
	 * SIGKILL follows after `grace_ms`. For both, 0 means never. */
	uint64_t stop_ms, grace_ms;
	/* Also stop the processes that the command leaves behind, and wait for them. Needs descendants_are_visible(). */
	bool stops_leftovers;
	const char *guard_name; /* what ps(1) shows for the guard process; NULL: "command-guard" */
	/* Called in the command's process, just before the program is executed. Returns 0, or -errno for RUNNER_FAILED. */
	int (*prepare)(void *ctx);
	void *ctx;
};

enum runner_outcome {
	RUNNER_GUARD_KILLED, /* the guard process has died, so raftctl has killed the command */
	RUNNER_FAILED,       /* the command has not begun; `status` is an errno */
	RUNNER_FINISHED,     /* the command has ended in time */
	RUNNER_EXPIRED,      /* the command was stopped, because its deadline had passed */
};

struct runner_result {
	enum runner_outcome outcome;
	/* As in a shell: the exit code; 128 plus the signal; 127: the program does not exist; 126: it cannot be executed. */
	int status;
	int signum; /* the signal that has ended the command, or 0 */
};

#endif
