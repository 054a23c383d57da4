/* Decides which points a change needs if its job is known. Each job and each host has an account, so a
 * program that makes too many points uses up only its own credit. */
#ifndef RFS_STORE_PAST_JOBS_H
#define RFS_STORE_PAST_JOBS_H

#include "../points.h"

/* The ids of three accounts. All 0: the change has no job. */
struct job_payer {
	uint64_t job, host, program;
};

/* The points that the present entry gets, and the accounts that pay for them. */
struct job_points {
	bool before, after;
	bool is_precious;   /* the point that shows this change must not be a sample */
	uint64_t sample_ns; /* see past_wish.sample_s */
	struct job_payer payer;
	bool charges_program;
};

/* Call this once for each visible change, before its images are saved. An entry without a job gets at
 * most a point before it, which keeps the version of a job. */
struct job_points store_jobs_choose(struct store *s, const struct record_point *newest);
/* Charge the points, if there are any, and the `bytes` of the entry's images. */
void store_jobs_charge(struct store *s, const struct job_points *points, uint64_t bytes);

#endif
