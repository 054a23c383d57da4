/* Starts child processes, and waits for them. scripts/layers.sh checks that no other file starts a process. A child
 * ignores the signals that its parent ignores. A function that returns a process id returns -errno if it fails. */
#ifndef RFS_BASE_SUBPROCESS_H
#define RFS_BASE_SUBPROCESS_H

#include <sys/types.h>

struct subprocess {
	char *const *argv;
	const char *path; /* the program to run; NULL: search $PATH for argv[0] */
	char *const *env; /* NULL: the environment of this process */
	const char *dir;  /* NULL: the working directory of this process */
	/* These descriptors become the child's 0, 1, 2 and so on. For -1, the child gets /dev/null. */
	const int *fds;
	const int *kept; /* descriptors that the child inherits under the same numbers */
	size_t n_fds, n_kept;
	bool is_detached;    /* the child gets no terminal, so Ctrl-C does not kill it */
	bool blocks_signals; /* true: the child starts with all signals blocked; false: with none */
};

/* Start a program with posix_spawn(3), which does not copy this process. Fails if the program cannot be executed. */
pid_t subprocess_start(const struct subprocess *p);

/* Like fork(2), but SIGTERM and similar signals never run one of the parent's handlers in the child. Unless
 * `death_signal` is 0, the child receives that signal when the calling thread exits. On failure, sets errno and returns
 * -errno. */
pid_t subprocess_fork(int death_signal);
/* Fork a child that may hang or outlive this process, and so must keep no file open. The child's only descriptor is a
 * socket, as its standard input. The parent gets the other end in *channel, and must close it. */
pid_t subprocess_fork_helper(int *channel);
/* Replace this process with another program. On failure, sets errno and returns -errno. */
[[nodiscard]] int subprocess_exec(const char *path, char *const argv[], char *const env[]);

bool subprocess_is_in_path(const char *program);

/* Convert a status of waitpid(2) as a shell does: to the exit code, or 128 plus the signal. */
[[nodiscard]] int subprocess_exit_code(int status);
/* Wait until the child exits, and return its subprocess_exit_code(), or -errno. A negative `pid` is returned
 * unchanged. */
[[nodiscard]] int subprocess_wait(pid_t pid);

#endif
