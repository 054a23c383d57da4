/* The simulated timers, worker thread and disk with which a mount keeps its saved copy (fuse/available/shell.h). A
 * *job* is one write of the copy to disk in the worker thread. */
#ifndef RFS_SIM_COPIES_MACHINE_H
#define RFS_SIM_COPIES_MACHINE_H

#include "../../fuse/available/shell.h"
#include "../support/memfs.h"
#include "host.h"

struct copies_machine {
	/* The caller sets these three members, and sets the others to zero. The two functions may be NULL. */
	struct sim_host *host;
	/* Called when the copy in memory has changed, before it is written. */
	void (*before_write)(struct sim *s);
	void (*after_write)(struct sim *s, bool has_failed);

	struct available_shell shell;
	struct copy_disk calls;
	struct memfs *disk;
	struct copies_timer *timers; /* a list of all timers that were ever created */
	/* The callbacks of the pending write job; NULL once they were called. */
	available_fn *work, *done;
	void *job_arg;
	bool has_failed;  /* a system call of the latest write job failed */
	bool has_deleted; /* the latest write job deleted the saved copy */
};

void copies_machine_start(struct copies_machine *m);
/* Simulate a crash of the mount's process, possibly in the middle of a write, and possibly with a power failure. Call
 * this after kernel_halt(). */
void copies_machine_crash(struct copies_machine *m);
void copies_machine_free(struct copies_machine *m);

#endif
