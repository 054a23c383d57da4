/* Finds a smaller run that still fails in the same way: with fewer faults, nodes and clients, and
 * in less time. (The method to leave out faults: Zeller & Hildebrandt, "Simplifying and Isolating
 * Failure-Inducing Input", 2002.) */
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../src/base/check.h"
#include "sim.h"

struct search {
	uint64_t seed;
	struct sim_plan *best;
	const char *failure;
	/* how the last run failed, or NULL; in shared memory, because each run has its own
	 * process */
	const char **said;
	/* this pass over the plan's fields has made the plan smaller, so another pass follows */
	bool found;
};

/* Run the simulation with these settings. Returns how it fails, or NULL if it does not. It runs in
 * its own process, because a failed run does not free its memory. */
static const char *try(struct search *s, const struct sim_plan *plan)
{
	pid_t child = fork();

	rfs_check(child >= 0);
	if (child == 0) {
		struct sim *sim = sim_new(s->seed, plan);

		(void)close(STDERR_FILENO);
		*s->said = sim_run(sim) ? NULL : sim->failure;
		_exit(0);
	}
	rfs_check(waitpid(child, NULL, 0) == child);
	return *s->said;
}

static bool accept(struct search *s, const struct sim_plan *smaller)
{
	if (try(s, smaller) != s->failure)
		return false;
	*s->best = *smaller;
	return s->found = true;
}

/* Set a field of the smallest plan so far to `value`, if the run then still fails in the same
 * way. */
static bool accept_value(struct search *s, uint64_t *field, uint64_t value)
{
	struct sim_plan p = *s->best;
	char text[PLAN_TEXT_BYTES];

	((uint64_t *)&p)[field - (uint64_t *)s->best] = value;
	plan_describe(&p, text);
	return plan_make(&p, s->seed, text, NULL) == 0 && memcmp(&p, s->best, sizeof(p)) != 0 &&
	       accept(s, &p);
}

static void shrink_once(struct search *s)
{
	struct sim_plan *p = s->best;

	for (unsigned n = 64; n > 0; n /= 2)
		for (unsigned from = 0; from < 64; from += n)
			(void)accept_value(s, &p->without,
			                   p->without | UINT64_MAX >> (64 - n) << from);
	while (p->run_us > 10000 && accept_value(s, &p->run_us, p->run_us / 2))
		;
	while (p->clients > 1 && accept_value(s, &p->clients, p->clients - 1))
		;
	(void)accept_value(s, &p->nodes, p->founders);
	for (size_t i = 0; i < PLAN_FIELDS; i++)
		if (i != PLAN_FIELD(without) && i != PLAN_FIELD(run_us) && i != PLAN_FIELD(nodes))
			(void)accept_value(s, (uint64_t *)p + i, sim_settings[i].usual.most);
}

bool shrink(uint64_t seed, struct sim_plan *plan)
{
	struct search s = {.seed = seed, .best = plan};

	s.said = mmap(NULL, sizeof(*s.said), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
	              0);
	rfs_check(s.said != MAP_FAILED);
	s.failure = try(&s, plan);
	do {
		s.found = false;
		if (s.failure != NULL)
			shrink_once(&s);
	} while (s.found);
	(void)munmap(s.said, sizeof(*s.said));
	return s.failure != NULL;
}
