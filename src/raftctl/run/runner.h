/* Runs a command of the user, for `sync`, `lock run`, `hold` and `watch --exec`. One command runs at a time.
 *
 *     runner_catch_signals();
 *     if (runner_start(ctl, &command) == 0)
 *             while (!runner_has_ended(&result))
 *                     runner_turn(ctl, 1000);
 *     (release what raftctl holds)
 *     runner_die_of(ctl, runner_release_signals());
 *
 * The command inherits the descriptors, limits, and ignored and blocked signals with which raftctl was started.
 * guard.h stops the command at its deadline, or if raftctl is killed. relay.h decides which signals to forward. */
#ifndef RFS_RAFTCTL_RUN_RUNNER_H
#define RFS_RAFTCTL_RUN_RUNNER_H

#include <stdbool.h>
#include <stdint.h>

struct ctl;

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

/* Catch SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1 and SIGUSR2. Unless a foreground command runs, they make
 * ctl_interrupted() true. Under nohup(1), SIGHUP does not. */
void runner_catch_signals(void);
/* The last signal that has interrupted raftctl, or 0. ctl_forget_interrupt() does not reset it. */
int runner_stop_signal(void);
/* Undo runner_catch_signals(). Returns the signal of which raftctl should die, or 0. After a foreground command, that
 * is the signal that has ended the command, if raftctl has got it too. Otherwise it is runner_stop_signal(). */
int runner_release_signals(void);
/* Close the connection, and end raftctl with a signal. Does nothing if `signum` is 0, or if raftctl is meant to survive
 * the signal: it is ignored, raftctl is process 1, or it comes from the keyboard of raftctl's interactive shell. */
void runner_die_of(struct ctl *ctl, int signum);

/* Start a command, after runner_catch_signals(). Borrows nothing from `command`. Do not call ctl_close() until the
 * command has ended. Returns 0 or -errno. */
int runner_start(struct ctl *ctl, const struct runner_command *command);
/* Move the times of SIGTERM and SIGKILL. After SIGTERM, only earlier times count. This never blocks. */
void runner_set_deadlines(uint64_t stop_ms, uint64_t kill_ms);
/* Like ctl_turn(), but returns at once when the command ends. */
void runner_turn(struct ctl *ctl, uint64_t ms);
/* Whether the command has ended. Call it until it returns true. It also reaps all other children that have exited. */
bool runner_has_ended(struct runner_result *result);

#endif
