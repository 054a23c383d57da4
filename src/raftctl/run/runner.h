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

#include "runner_command.h"

struct ctl;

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
