/* Executes the steps of a script in a simulated process and its child, and sends them random signals. */
#include "script_run.h"

#include <errno.h>
#include <fcntl.h>

#define STEP_US_MAX 300u /* the longest pause between two steps of a process */
/* Limits the random delay between the start of a system call and a signal. */
#define SIGNAL_US_MAX  300000u
#define REPORT_POLL_US 20000u

/* Some scripts begin with this step. In /proc, its descriptor looks like one that was opened with O_TRUNC. */
static const struct step open_similar_file = {STEP_SYSCALL, SYSCALL_OPEN, .fd = SIMILAR_FD,
                                              .flags = O_WRONLY};

static void run_step(struct process *p);

static struct sim *sim_of(const struct process *p)
{
	return p->kernel->host->sim;
}

static void schedule_step(struct script_process *sp)
{
	kernel_schedule(sp->process, rng_below(&sim_of(sp->process)->rng, STEP_US_MAX), run_step);
}

static void finish_step(struct script_process *sp)
{
	sp->step = sp->step == &open_similar_file ? sp->run->script->steps : sp->step + 1;
	schedule_step(sp);
}

static void start_process(struct script_run *r, struct script_process *sp, struct process *p,
                          const struct step *steps)
{
	rfs_check(sp->process == NULL);
	*sp = (struct script_process){.run = r, .process = p, .step = steps};
	p->ctx = sp;
	schedule_step(sp);
}

/* ---- system calls ---- */

static void on_syscall_returned(struct process *p);

static void make_syscall(struct script_process *sp, struct syscall call)
{
	struct process *p = sp->process;
	struct sim *s = sim_of(p);

	p->call = call;
	watch_syscall_begin(&sp->run->watch, p);
	if (sim_strikes(s, &s->plan.script_fault))
		kernel_signal(p, rng_below(&s->rng, rng_below(&s->rng, SIGNAL_US_MAX) / 10));
	syscall_start(p, on_syscall_returned);
}

static void read_on(struct process *p)
{
	struct syscall call = p->call;

	call.offset += (uint32_t)call.result;
	make_syscall(p->ctx, call);
}

static void on_syscall_returned(struct process *p)
{
	static const char *const names[] = {
	        [SYSCALL_OPEN] = "open",   [SYSCALL_TRUNCATE] = "truncate",
	        [SYSCALL_READ] = "read",   [SYSCALL_WRITE] = "write",
	        [SYSCALL_FSYNC] = "fsync", [SYSCALL_FLOCK] = "flock",
	        [SYSCALL_SETLK] = "fcntl", [SYSCALL_SET_OWNER] = "setxattr",
	        [SYSCALL_CLOSE] = "close"};
	struct script_process *sp = p->ctx;
	struct sim *s = sim_of(p);

	s->totals.syscalls++;
	s->totals.stale += p->call.result == -ESTALE;
	sim_trace(s, "%s: process %d: %s(%s, fd %u, flags %#x) = %d", p->kernel->host->name, p->pid,
	          names[p->call.kind], sp->run->file_name, p->call.fd, (unsigned)p->call.flags,
	          p->call.result);
	watch_syscall_end(&sp->run->watch, p);
	sp->step_has_failed = p->call.result < 0;
	if (p->is_exiting)
		schedule_step(sp);
	else if (p->call.kind == SYSCALL_READ && p->call.result > 0)
		kernel_schedule(p, rng_below(&s->rng, 10 * STEP_US_MAX), read_on);
	else
		finish_step(sp);
}

static void start_syscall_step(struct script_process *sp)
{
	struct rng *r = &sim_of(sp->process)->rng;
	const struct step *step = sp->step;

	make_syscall(sp, (struct syscall){.kind = step->call,
	                                  .fd = step->fd,
	                                  .flags = step->flags,
	                                  .waits = step->flags != F_UNLCK && rng_permille(r, 700),
	                                  .name = sp->run->file_name,
	                                  .size = (uint32_t)rng_between(r, 12, SYSCALL_BYTES_MAX)});
}

/* ---- steps ---- */

/* Continue the exit of a process: close its next descriptor or, if none is left, end the process. */
static void continue_exit(struct script_process *sp)
{
	struct script_run *r = sp->run;
	struct process *p = sp->process;

	p->is_exiting = true;
	for (unsigned fd = 0; fd < PROCESS_FDS; fd++) {
		if (p->fds[fd] != NULL) {
			make_syscall(sp, (struct syscall){.kind = SYSCALL_CLOSE, .fd = fd});
			return;
		}
	}
	process_end(p);
	sp->process = NULL;
	if (r->parent.waits_for_child) {
		r->parent.waits_for_child = false;
		finish_step(&r->parent);
	}
	if (r->parent.process == NULL && r->child.process == NULL) {
		script_abandon(r);
		r->on_end(r);
	}
}

/* Whether the process must exit instead of running its next step, because a step has failed or a signal has arrived.
 * Sometimes it also exits at random, as if it had been killed. */
static bool must_exit(struct script_process *sp)
{
	struct sim *s = sim_of(sp->process);

	if (sp->process->is_exiting)
		return true;
	if ((sp->step_has_failed && !sp->step->is_retry) ||
	    sp->process->signal != CALLER_CONTINUES || sim_chance(s, s->plan.script_fault / 4))
		sp->run->has_failed = true;
	return sp->run->has_failed;
}

/* Stay idle with a lost lock until the mount reports it. If the mount never does, the run cannot end. */
static void await_report(struct process *p)
{
	const struct script_process *sp = p->ctx;

	if (!watch_script_awaits_report(&sp->run->watch, p->kernel)) {
		run_step(p);
		return;
	}
	sim_trace(sim_of(p), "%s: process %d is idle with a lost lock", p->kernel->host->name,
	          p->pid);
	kernel_schedule(p, REPORT_POLL_US, await_report);
}

static void start_sleep(struct script_process *sp)
{
	const bool awaits_report = rng_permille(&sim_of(sp->process)->rng, 200);

	sp->step++;
	kernel_schedule(sp->process, sp->run->on_sleep(sp->run),
	                awaits_report ? await_report : run_step);
}

static void run_step(struct process *p)
{
	struct script_process *sp = p->ctx;
	struct script_run *r = sp->run;

	if (sp->step->is_retry && !sp->step_has_failed)
		sp->step++;
	switch ((enum step_kind)(must_exit(sp) ? STEP_EXIT : sp->step->kind)) {
	case STEP_EXIT: continue_exit(sp); break;
	case STEP_SYSCALL: start_syscall_step(sp); break;
	case STEP_DUP:
		process_dup(p, 0, sp->step->fd);
		finish_step(sp);
		break;
	case STEP_FORK:
		start_process(r, &r->child, process_fork(p->kernel, p), sp->step->child);
		finish_step(sp);
		break;
	case STEP_WAIT:
		sp->waits_for_child = r->child.process != NULL;
		if (!sp->waits_for_child)
			finish_step(sp);
		break;
	case STEP_SLEEP: start_sleep(sp); break;
	}
}

void script_start(struct script_run *r, struct kernel *k)
{
	const bool opens_twice =
	        r->script->file == FILE_CONF && rng_permille(&k->host->sim->rng, 150);

	r->is_running = true;
	r->has_failed = false;
	watch_script_begin(&r->watch, k->host, r->script->file);
	start_process(r, &r->parent, process_fork(k, NULL),
	              opens_twice ? &open_similar_file : r->script->steps);
	sim_trace(k->host->sim, "%s: process %d runs: %s", k->host->name, r->parent.process->pid,
	          r->script->name);
}

void script_abandon(struct script_run *r)
{
	if (r->is_running)
		watch_script_end(&r->watch);
	r->is_running = false;
}
