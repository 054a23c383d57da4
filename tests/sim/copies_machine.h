/* The timers, the thread and the disk with which a simulated host keeps a saved copy (fuse/available/shell.h). */
#ifndef RFS_SIM_COPIES_MACHINE_H
#define RFS_SIM_COPIES_MACHINE_H

#include "../../fuse/available/shell.h"
#include "../support/memfs.h"
#include "host.h"

struct copies_machine {
	/* The caller sets these three members, and clears the others. */
	struct sim_host *host;
	void (*before_write)(struct sim *s); /* the copy in memory has just changed */
	void (*after_write)(struct sim *s, bool has_failed);

	struct available_shell shell;
	struct copy_disk calls;
	struct memfs *disk;
	struct copies_timer *timers; /* all that have ever existed */
	available_fn *work, *done;   /* of the job; NULL once they were called */
	void *job_arg;
	bool has_failed;  /* a system call of the latest job */
	bool has_deleted; /* that job has deleted the copy */
};

void copies_machine_start(struct copies_machine *m);
/* The process dies, perhaps in the middle of a write, and perhaps with the machine. Call this after kernel_halt(). */
void copies_machine_crash(struct copies_machine *m);
void copies_machine_free(struct copies_machine *m);

#endif
