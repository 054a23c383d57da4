/* Runs a program of the user, for 'raftctl hold', 'watch --exec' and guard.h. One program runs at a
 * time. If raftctl is killed, the program receives SIGTERM. */
#ifndef RFS_RAFTCTL_KEYS_PROGRAM_H
#define RFS_RAFTCTL_KEYS_PROGRAM_H

#include "../core/ctl.h"

enum program_kind {
	/* The program uses the terminal. raftctl forwards signals, and is not interrupted. */
	PROGRAM_FOREGROUND,
	/* The program has no terminal. Signals reach all its processes, and interrupt raftctl. */
	PROGRAM_BACKGROUND,
};

/* From now on, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1 and SIGUSR2 are forwarded to the program.
 * Unless a foreground program runs, they also make ctl_interrupted() true. */
void program_catch_signals(void);
/* Undo program_catch_signals(). Returns the last signal that interrupted raftctl, or 0. */
int program_release_signals(void);

/* Start a program with the descriptor `input` as its standard input. Error: -errno of fork(2). */
int program_start(enum program_kind kind, char *const argv[], int input);
/* The two halves of program_start(). The first is like subprocess_fork(), but the child has all signals
 * blocked. The child counts as the program. */
pid_t program_fork(enum program_kind kind, int input, int death_signal);
_Noreturn void program_execute(char *const argv[]);
/* Whether the program has ended. `status` is then what a shell reports: the exit code; 128 plus the
 * signal; 127: the program does not exist; 126: it cannot be executed. */
bool program_has_ended(int *status);

#endif
