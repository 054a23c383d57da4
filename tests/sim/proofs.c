/* Shows that an excuse is needed: some run passes with it, and fails without it. */
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../src/base/check.h"
#include "sim.h"

struct outcome {
	enum { RUN_FAILS, RUN_PASSES, RUN_IS_REFUSED } result;
	bool has_used;
	char message[512];
};

static void run_in_child(struct excuse *e, uint64_t seed, struct outcome *out)
{
	struct sim_plan plan;

	(void)close(STDERR_FILENO);
	excuses_begin_run(false);
	if (plan_make(&plan, seed, e->settings, NULL) == 0) {
		struct sim *s = sim_new(seed, &plan);

		out->result = sim_run(s) ? RUN_PASSES : RUN_FAILS;
		(void)snprintf(out->message, sizeof(out->message), "%s", s->message);
	} else {
		out->result = RUN_IS_REFUSED;
	}
	out->has_used = e->n_uses > 0;
	_exit(0);
}

/* Each run has its own process, because a failed run does not free its memory. */
static struct outcome try_seed(struct excuse *e, uint64_t seed, bool is_lifted)
{
	struct outcome *shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE,
	                              MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	const pid_t child = fork();
	struct outcome out;

	rfs_check(shared != MAP_FAILED && child >= 0);
	if (child == 0) {
		e->is_lifted = is_lifted;
		run_in_child(e, seed, shared);
	}
	rfs_check(waitpid(child, NULL, 0) == child);
	out = *shared;
	(void)munmap(shared, sizeof(*shared));
	return out;
}

static bool is_proof(struct excuse *e, uint64_t seed)
{
	const struct outcome lifted = try_seed(e, seed, true);

	if (lifted.result != RUN_FAILS || !lifted.has_used ||
	    try_seed(e, seed, false).result == RUN_FAILS)
		return false;
	(void)printf("proof of %s: %sseed %llu: %s\n", e->name, seed != e->seed ? "new " : "",
	             ull(seed), lifted.message);
	return true;
}

bool excuse_prove(struct excuse *e, uint64_t n_seeds)
{
	if (is_proof(e, e->seed))
		return true;
	for (uint64_t seed = 1; seed <= n_seeds; seed++)
		if (is_proof(e, seed))
			return true;
	(void)printf("coverage FAILED: no run needs the excuse %s. Delete it, or find a seed with "
	             "--prove %s --search N\n",
	             e->name, e->name);
	return false;
}
