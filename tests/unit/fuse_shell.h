/* Stubs for the callbacks that fuse/core/ needs (struct mount_shell). Time passes only in run_timer(), and the stubs
 * cannot see signals. */
#ifndef RFS_TESTS_FUSE_SHELL_H
#define RFS_TESTS_FUSE_SHELL_H

#include <check.h>
#include "../../fuse/core/core.h"

static uint64_t shell_ms = 1000000, timer_due_ms[MOUNT_TIMERS];
static pid_t child_pid, parent_pid; /* the only two processes that are parent and child */
/* The answer whenever the mount asks whether a process has a file open. */
static enum process_answer descriptor_answer = PROCESS_UNKNOWN;
static bool threads_are_idle; /* the answer of has_handled_reply() */

static uint64_t now_ms(const struct mount *)
{
	return shell_ms;
}

static uint64_t date_ns(const struct mount *)
{
	return shell_ms * 1000000;
}

static void set_timer(struct mount *, enum mount_timer timer, uint64_t after_ms)
{
	timer_due_ms[timer] = shell_ms + after_ms;
}

static inline void run_timer(struct mount *m, enum mount_timer timer)
{
	ck_assert(m->timer_is_set[timer]);
	shell_ms = timer_due_ms[timer];
	mount_on_timer(m, timer);
}

static enum process_answer has_descriptor(const struct mount *, pid_t, uint64_t, int)
{
	return descriptor_answer;
}

static enum process_answer descends_from(const struct mount *, pid_t tid, pid_t other)
{
	return tid == other || (tid == child_pid && other == parent_pid) ? PROCESS_YES : PROCESS_NO;
}

static bool get_ids(const struct mount *, pid_t tid, pid_t *process, pid_t *parent)
{
	*process = tid;
	*parent = tid == child_pid ? parent_pid : 0;
	return tid > 0;
}

static pid_t find_newest(const struct mount *)
{
	return 0;
}

static bool has_handled_reply(const struct mount *, pid_t, uint64_t *)
{
	return threads_are_idle;
}

static enum caller_signals read_signals(const struct mount *, pid_t)
{
	return CALLER_UNKNOWN;
}

static bool is_exiting(const struct mount *, pid_t)
{
	return false;
}

static const struct mount_processes process_questions = {
        .has_descriptor = has_descriptor,
        .descends_from = descends_from,
        .get_ids = get_ids,
        .newest = find_newest,
        .has_handled_reply = has_handled_reply,
        .signals = read_signals,
        .is_exiting = is_exiting,
};

static const struct mount_shell test_shell = {
        .now_ms = now_ms,
        .date_ns = date_ns,
        .set_timer = set_timer,
        .processes = &process_questions,
};

#endif
