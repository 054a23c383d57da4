/* Describes a command for runner.h, and the result of running it. */
#ifndef RFS_PROCESS_RUNNER_RUNNER_COMMAND_H
#define RFS_PROCESS_RUNNER_RUNNER_COMMAND_H

#include <stdint.h>

enum runner_mode {
	/* The command shares raftctl's terminal and process group. Signals sent to raftctl go to the command, and do
	 * not interrupt raftctl. */
	RUNNER_FOREGROUND,
	/* The command has no terminal. Signals sent to raftctl are forwarded to the command's whole process group, and
	 * also interrupt raftctl. */
	RUNNER_BACKGROUND,
	/* The command has no terminal. Signals interrupt raftctl, but are not forwarded to the command. The command is
	 * started even if a signal has already interrupted raftctl. In the other modes, runner_start() would then skip
	 * the command, and report it as killed by that signal. */
	RUNNER_UNDISTURBED,
};

/* All members except `argv` may be zero. */
struct runner_command {
	char *const *argv;
	/* Additional environment variables as "NAME=value"; NULL-terminated. */
	char *const *variables;
	enum runner_mode mode;
	/* The descriptor for the command's stdin. With 0, a foreground command inherits raftctl's stdin, and any other
	 * command reads /dev/null. */
	int input;
	/* The descriptor for the command's stdout and stderr. With 0, the command inherits those of raftctl. */
	int output;
	/* The command and all its descendants receive SIGTERM when clock_mono_ms() reaches `stop_ms`, or when raftctl
	 * is killed. SIGKILL follows `grace_ms` later. In both fields, 0 means never. */
	uint64_t stop_ms, grace_ms;
	/* After the command exits, stop its remaining descendants, and wait for them. Requires
	 * descendants_are_visible(). */
	bool stops_leftovers;
	const char *guard_name; /* what ps(1) shows for the guard process; NULL: "command-guard" */
	/* Called in the command's process, just before exec. Returns 0 or -errno. An error results in RUNNER_FAILED. */
	int (*prepare)(void *ctx);
	void *ctx;
};

enum runner_outcome {
	/* The command's parent process, the guard (guard.h), died, so raftctl killed the command. */
	RUNNER_GUARD_KILLED,
	RUNNER_FAILED,   /* the command could not be started; `status` is an errno */
	RUNNER_FINISHED, /* the command exited before its deadline */
	RUNNER_EXPIRED,  /* the command was stopped because its deadline passed */
};

struct runner_result {
	enum runner_outcome outcome;
	/* As $? in a shell: the exit status, or 128 plus the signal number. 127 means that the program was not found,
	 * and 126 that it could not be executed. */
	int status;
	int signum; /* the signal that killed the command, or 0 */
};

#endif
