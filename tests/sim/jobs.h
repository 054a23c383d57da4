/* Gives the changes of simulated clients a job and a command, so that several jobs share each client.
 * The processes of workstations get theirs from the real core of the mount instead (kernel.c). */
#ifndef RFS_SIM_JOBS_H
#define RFS_SIM_JOBS_H

#include "host.h"

/* A change from jobs_label() has this uid plus its command, so a lost source can be noticed. */
#define SIM_JOB_UID 1000000u

/* Call this for a request that was just submitted. It takes no numbers from sim.rng. */
void jobs_label(struct sim_host *h, struct client_req *r);
/* The same for a command of one change, in a new job or in the host's longest one. */
void jobs_label_new_command(struct sim_host *h, struct client_req *r, bool has_new_job);

#endif
