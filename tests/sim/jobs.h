/* The history records from which job (a terminal or script) and which command each change comes. These functions invent
 * both for the changes of simulated clients, so that several jobs share each client. Simulated processes (kernel.c) do
 * not need them, because the real mount code labels their changes. */
#ifndef RFS_SIM_JOBS_H
#define RFS_SIM_JOBS_H

#include "host.h"

/* A check that log entries keep the label of their change. jobs_label() stores the number of the user command twice: in
 * the label, and in the uid as SIM_JOB_UID plus that number. watch_jobs.c compares the two. */
#define SIM_JOB_UID 1000000u

/* Label a request that was just submitted with a job (a simulated terminal or script) and a command. This function does
 * not use sim.rng, so it does not alter the simulation's other random choices. */
void jobs_label(struct sim_host *h, struct client_req *r);
/* Like jobs_label(), but always starts a new command. With `has_new_job` it also starts a new job; otherwise the
 * command belongs to the host's first job, which never ends. */
void jobs_label_new_command(struct sim_host *h, struct client_req *r, bool has_new_job);

#endif
