/* Changes the policy and the affinity of a thread, and guards it against starvation. */
#include "shared_cpu.h"

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/timerfd.h>
#include <unistd.h>
#include "../src/base/mem.h"

struct shared_cpu {
	pid_t tid;
	int timer; /* wakes the guard */
	pthread_t guard;
	bool has_guard;
	atomic_bool is_guarded; /* the guard runs, and is allowed to restore the policy */
	atomic_bool is_ending;
	/* Held while the affinity is not the user's. The thread never holds it with SCHED_IDLE. */
	pthread_mutex_t moving;
};

/* ---- policy and affinity ---- */

static bool set_policy(pid_t tid, int policy)
{
	return sched_setscheduler(tid, policy, &(struct sched_param){0}) == 0;
}

/* Keeps any policy that the user has set meanwhile. False: the thread had another policy. */
static bool end_idle_policy(pid_t tid)
{
	return sched_getscheduler(tid) == SCHED_IDLE && set_policy(tid, SCHED_OTHER);
}

/* Leaving SCHED_IDLE needs the right to take the thread's nice value, which the user can change at
 * any time. So try it with the highest priority. After a failure the calling thread must end. */
static bool can_leave_idle_policy(void)
{
	int nice_value = getpriority(PRIO_PROCESS, 0);

	return setpriority(PRIO_PROCESS, 0, PRIO_MIN) == 0 && set_policy(0, SCHED_IDLE) &&
	       set_policy(0, SCHED_OTHER) && setpriority(PRIO_PROCESS, 0, nice_value) == 0;
}

/* Move the thread to processor `cpu`, if its affinity allows that. It is bound there only for the
 * move, so that Linux can take it away from a busy processor. Keeps an affinity that the user has set
 * meanwhile. */
static bool move_thread(pid_t tid, int cpu)
{
	cpu_set_t allowed, one, now;

	CPU_ZERO(&one);
	CPU_SET((size_t)cpu, &one);
	if (sched_getaffinity(tid, sizeof(allowed), &allowed) != 0 ||
	    !CPU_ISSET((size_t)cpu, &allowed) || sched_setaffinity(tid, sizeof(one), &one) != 0)
		return false;
	if (sched_getaffinity(tid, sizeof(now), &now) != 0 || CPU_EQUAL(&now, &one))
		(void)sched_setaffinity(tid, sizeof(allowed), &allowed);
	return true;
}

/* ---- the guard ---- */

/* The timer repeats, because it can expire before the thread has changed its policy. 0 stops it. */
static void set_timer(const struct shared_cpu *s, long every_ns)
{
	const struct itimerspec t = {.it_value.tv_nsec = every_ns, .it_interval.tv_nsec = every_ns};

	(void)timerfd_settime(s->timer, 0, &t, NULL);
}

/* The guard's processor is about to become free, so the thread continues there. */
static void rescue_thread(struct shared_cpu *s)
{
	(void)pthread_mutex_lock(&s->moving);
	if (end_idle_policy(s->tid))
		(void)move_thread(s->tid, sched_getcpu());
	(void)pthread_mutex_unlock(&s->moving);
}

static void *guard_work(void *arg)
{
	struct shared_cpu *s = arg;
	uint64_t expirations;

	if (!can_leave_idle_policy())
		return NULL;
	(void)pthread_setname_np(pthread_self(), "guard");
	atomic_store(&s->is_guarded, true);
	while (!atomic_load(&s->is_ending))
		if (read(s->timer, &expirations, sizeof(expirations)) > 0)
			rescue_thread(s);
	return NULL;
}

/* The guard blocks all signals, because the program expects them in its own thread. */
static bool start_guard(struct shared_cpu *s)
{
	sigset_t all, before;
	int rc;

	s->timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	if (s->timer < 0)
		return false;
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	rc = pthread_create(&s->guard, NULL, guard_work, s);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (rc != 0)
		(void)close(s->timer);
	return rc == 0;
}

/* ---- the thread ---- */

struct shared_cpu *shared_cpu_new(void)
{
	struct shared_cpu *s = mem_alloc(sizeof(*s));

	*s = (struct shared_cpu){.tid = gettid(), .moving = PTHREAD_MUTEX_INITIALIZER};
	return s;
}

void shared_cpu_free(struct shared_cpu *s)
{
	if (s->has_guard) {
		atomic_store(&s->is_ending, true);
		set_timer(s, SHARED_CPU_LIMIT_NS);
		(void)pthread_join(s->guard, NULL);
		(void)close(s->timer);
	}
	free(s);
}

static bool move_to(struct shared_cpu *s, int cpu)
{
	bool has_moved;

	(void)pthread_mutex_lock(&s->moving);
	has_moved = move_thread(s->tid, cpu);
	(void)pthread_mutex_unlock(&s->moving);
	return has_moved;
}

bool shared_cpu_enter(struct shared_cpu *s, int cpu)
{
	if (cpu < 0 || sched_getscheduler(0) != SCHED_OTHER)
		return false;
	if (!s->has_guard)
		s->has_guard = start_guard(s);
	if (!atomic_load(&s->is_guarded) || (sched_getcpu() != cpu && !move_to(s, cpu)))
		return false;
	set_timer(s, SHARED_CPU_LIMIT_NS);
	if (set_policy(0, SCHED_IDLE))
		return true;
	set_timer(s, 0);
	return false;
}

bool shared_cpu_leave(struct shared_cpu *s)
{
	bool was_idle = end_idle_policy(0);

	set_timer(s, 0);
	/* Wait for the end of a rescue, so that no new thread inherits its affinity. */
	(void)pthread_mutex_lock(&s->moving);
	(void)pthread_mutex_unlock(&s->moving);
	return was_idle;
}
