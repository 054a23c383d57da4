/* Invents the job (the terminal or script) and the command from which each change of a simulated client comes. */
#include "jobs.h"

#include <stdio.h>
#include "../../src/model/source.h"

void jobs_label(struct sim_host *h, struct client_req *r)
{
	struct sim *s = h->sim;
	struct rng *rng = &s->jobs.rng;
	struct change_source source = {0};
	uint64_t i;

	/* Sometimes name no job, as a client may. */
	if (s->plan.jobs == 0 || rng_permille(rng, 30))
		return;
	i = rng_permille(rng, 500) ? 0 : rng_below(rng, s->plan.jobs);
	/* Now and then, replace a job (terminal or script) by a new one. The job in slot 0 is never replaced, so that
	 * the simulation has a long job: only there does the history omit versions. The other jobs are short, unless
	 * the setting `burst` is on. */
	if (h->jobs[i].job == 0 || (i > 0 && rng_permille(rng, s->plan.burst > 0 ? 2 : 100)))
		h->jobs[i] = (struct sim_command){.job = rng_next(rng) | 1};
	if (h->jobs[i].number == 0 || rng_permille(rng, i > 0 ? 300 : 50))
		h->jobs[i].number = ++s->jobs.n_commands;
	source.job = h->jobs[i].job;
	source.command = h->jobs[i].number;
	(void)snprintf(source.program, sizeof(source.program), "program%u", source.command % 2);
	if (s->plan.hog != 0)
		source = (struct change_source){source.job, source.command, "hog", "hog"};
	client_set_source(r, &source);
	client_set_uid(r, SIM_JOB_UID + source.command);
}

void jobs_label_new_command(struct sim_host *h, struct client_req *r, bool has_new_job)
{
	struct sim *s = h->sim;
	const uint64_t new_job = rng_next(&s->jobs.rng) | 1;
	const uint32_t command = ++s->jobs.n_commands;

	if (h->jobs[0].job == 0)
		h->jobs[0].job = new_job;
	client_set_source(r, &(struct change_source){has_new_job ? new_job : h->jobs[0].job,
	                                             command, "hog", "hog"});
	client_set_uid(r, SIM_JOB_UID + command);
}
