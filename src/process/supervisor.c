/* Keeps track of child processes, and decides when to restart them. */
#include "supervisor.h"

#include <signal.h>
#include <sys/wait.h>
#include "../base/clock.h"
#include "process.h"

void supervisor_note_start(struct supervisor *s, size_t child, pid_t pid)
{
	struct child *c = &s->children[child];

	c->pid = pid;
	c->waits = false;
	c->started_ms = clock_mono_ms();
}

bool supervisor_collect(struct supervisor *s, size_t *child)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		for (size_t i = 0; i < SUPERVISOR_CHILDREN_MAX; i++) {
			if (s->children[i].pid != pid)
				continue;
			s->children[i].pid = 0;
			s->children[i].status = status;
			*child = i;
			return true;
		}
	}
	return false;
}

void supervisor_plan_restart(struct supervisor *s, size_t child)
{
	const struct restart_rule *rule = &s->rule;
	struct child *c = &s->children[child];
	uint64_t now = clock_mono_ms();

	if (c->pause_ms == 0 || now - c->started_ms >= rule->steady_ms)
		c->pause_ms = rule->pause_min_ms;
	else if (c->pause_ms * 2 < rule->pause_max_ms)
		c->pause_ms *= 2;
	else
		c->pause_ms = rule->pause_max_ms;
	c->waits = true;
	c->due_ms = now + c->pause_ms;
	if (c->due_ms < c->started_ms + rule->spacing_ms)
		c->due_ms = c->started_ms + rule->spacing_ms;
}

void supervisor_plan_start_now(struct supervisor *s, size_t child)
{
	s->children[child].waits = true;
	s->children[child].due_ms = 0;
}

bool supervisor_is_due(const struct supervisor *s, size_t child)
{
	return s->children[child].waits && s->children[child].due_ms <= clock_mono_ms();
}

void supervisor_signal(struct supervisor *s, size_t child, int signum)
{
	struct child *c = &s->children[child];

	c->waits = false;
	if (c->pid == 0)
		return;
	(void)kill(c->pid, signum);
	(void)kill(c->pid, SIGCONT);
}

void supervisor_wait(struct supervisor *s, size_t child)
{
	struct child *c = &s->children[child];

	if (c->pid == 0)
		return;
	process_wait_end(c->pid, PROCESS_STOP_MS);
	/* process_wait_end() returns without waiting if a container forbids pidfd_open(2). So wait for the child here
	 * too. */
	(void)waitpid(c->pid, NULL, 0);
	c->pid = 0;
}

void supervisor_stop(struct supervisor *s, size_t child)
{
	supervisor_signal(s, child, SIGTERM);
	supervisor_wait(s, child);
}
