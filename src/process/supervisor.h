/* Keeps track of child processes: reaps those that have exited, decides when to restart them, and stops them. The
 * caller starts the programs itself, and prints any messages about them.
 *
 * The caller identifies its children by numbers from 0. A process can have only one supervisor, because a supervisor
 * reaps all children of the process. */
#ifndef RFS_PROCESS_SUPERVISOR_H
#define RFS_PROCESS_SUPERVISOR_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define SUPERVISOR_CHILDREN_MAX 20

/* Determines how long the restart of a child is delayed after it has exited. */
struct restart_rule {
	/* The delay between an exit and the restart. It begins at the minimum, and doubles with each restart up to the
	 * maximum. */
	uint64_t pause_min_ms, pause_max_ms;
	/* Once a child has run for this long, the delay is reset to the minimum. */
	uint64_t steady_ms;
	uint64_t spacing_ms; /* the minimum time between two starts of the same child */
};

/* The state of one child process. The caller may read these fields. */
struct child {
	pid_t pid; /* 0: the child is not running */
	/* The exit status from waitpid(2). It is valid after supervisor_collect() has returned this child. */
	int status;
	bool waits; /* a restart is planned for due_ms */
	uint64_t started_ms, due_ms, pause_ms;
};

/* To initialize a supervisor, set `rule` and leave the other fields zero. */
struct supervisor {
	struct restart_rule rule;
	struct child children[SUPERVISOR_CHILDREN_MAX];
};

/* Record that the caller has started a child. Pass 0 as `pid` if the start failed. */
void supervisor_note_start(struct supervisor *s, size_t child, pid_t pid);
/* Reap a child that has exited, and set *child to its number. Returns false if there is none, and never blocks. This
 * also reaps unknown orphans, which a process inherits if it is pid 1 of a container. */
bool supervisor_collect(struct supervisor *s, size_t *child);

/* Schedule the restart of a child that is not running. The first function applies the delay of s->rule, and the second
 * makes the restart due immediately. */
void supervisor_plan_restart(struct supervisor *s, size_t child);
void supervisor_plan_start_now(struct supervisor *s, size_t child);
/* Whether the time for the child's scheduled restart has come, so that the caller must start it. */
bool supervisor_is_due(const struct supervisor *s, size_t child);

/* Cancel a planned restart. If the child is running, send it a signal, and resume it if it is suspended. */
void supervisor_signal(struct supervisor *s, size_t child, int signum);
/* Wait for the child to exit, if it is running. Kill it after PROCESS_STOP_MS. */
void supervisor_wait(struct supervisor *s, size_t child);
/* Call supervisor_signal() with SIGTERM, and then supervisor_wait(). */
void supervisor_stop(struct supervisor *s, size_t child);

#endif
