/* Executes a script in the processes of a simulated kernel. */
#ifndef RFS_SIM_SCRIPT_RUN_H
#define RFS_SIM_SCRIPT_RUN_H

#include "watch_files.h"

struct script_run;

struct script_process {
	struct script_run *run;
	struct process *process; /* NULL if the process is not running */
	const struct step *step; /* the step that the process is executing */
	bool waits_for_child, step_has_failed;
};

struct script_run {
	/* Set by the caller: */
	const struct script *script;
	const char *file_name;
	/* Called when a process is about to sleep, which is a good moment for a fault. Returns how long the
	 * process sleeps, in µs. */
	uint64_t (*on_sleep)(struct script_run *r);
	void (*on_end)(struct script_run *r);
	void *ctx;

	bool is_running, has_failed;
	struct script_process parent, child;
	struct script_watch watch;
};

void script_start(struct script_run *r, struct kernel *k);
/* End the script because its host dies. on_end() is not called. */
void script_abandon(struct script_run *r);

#endif
