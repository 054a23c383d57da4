/* Decides whether the faults of a run justify an error that a simulated client has received. See client_errors.h. */
#include "client_errors.h"

bool client_errors_allow_no_space(const struct sim *s)
{
	const struct sim_plan *p = &s->plan;
	const uint64_t shortages = p->weights[FAULT_FULL] + p->weights[FAULT_QUOTA] + p->short_us +
	                           p->pool + p->shrinks + p->full_witness;

	return shortages != 0 && EXCUSED(CALLS_MAY_LACK_SPACE);
}
