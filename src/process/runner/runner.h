/* Runs a user's command for `sync`, `lock run`, `hold` and `watch --exec`. Only one command runs at a time. Usage:
 *
 *     runner_catch_signals();
 *     if (runner_start(connection, &command) == 0)
 *         while (!runner_has_ended(&result))
 *             runner_turn(connection, 1000);
 *     (release locks and other resources)
 *     runner_die_of(connection, runner_release_signals());
 *
 * The command inherits the state with which raftctl was started: file descriptors, resource limits, ignored signals and
 * the signal mask. The guard process (guard.h) stops the command at its deadline, or if raftctl is killed. relay.h
 * decides which signals to forward. */
#ifndef RFS_PROCESS_RUNNER_RUNNER_H
#define RFS_PROCESS_RUNNER_RUNNER_H

#include "runner_command.h"

struct connection;

/* Catch SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1 and SIGUSR2. These signals then make interrupts_pending() true, except
 * while a foreground command is running. If raftctl was started with nohup(1), SIGHUP never interrupts it. */
void runner_catch_signals(void);
/* Returns the last signal that interrupted raftctl, or 0. interrupts_forget() does not reset this value. */
[[nodiscard]] int runner_stop_signal(void);
/* Undo runner_catch_signals(). Returns the signal with which raftctl should kill itself, or 0.
 *
 * If a foreground command ran, this is the signal that killed the command, but only if raftctl received the same
 * signal, as with Ctrl-C. If no foreground command ran, the result is that of runner_stop_signal(). */
[[nodiscard]] int runner_release_signals(void);
/* Close the connection to the cluster, and kill raftctl with `signum`. Does nothing if `signum` is 0, if the signal is
 * ignored, or if raftctl is pid 1. */
void runner_die_of(struct connection *c, int signum);

/* Start a command. Call runner_catch_signals() first. No pointer into `command` is kept. Do not call connection_close() until
 * the command has exited. Returns 0 or -errno. */
[[nodiscard]] int runner_start(struct connection *c, const struct runner_command *command);
/* Change the times at which the command receives SIGTERM and SIGKILL. Both are values of clock_mono_ms(). Once SIGTERM
 * has been sent, `kill_ms` can only be moved to an earlier time. Never blocks. */
void runner_set_deadlines(uint64_t stop_ms, uint64_t kill_ms);
/* Run the event loop until it has handled an event or the command exits, for at most `ms` milliseconds. */
void runner_turn(struct connection *c, uint64_t ms);
/* Whether the command has exited. If so, fills in `result`. Call this function until it returns true. Each call also
 * reaps any other child of raftctl that has exited. */
bool runner_has_ended(struct runner_result *result);

#endif
