/* Tests the saved copy from which a mount with ro,read=available serves reads during an outage. The mount runs on a host
 * without a node, and a slow writer on another host changes the files. The mount shows the writer's directory, or in
 * some runs the whole tree.
 *
 *   copies.c          starts the mount, injects its faults, and runs a process that reads through it
 *   copies_writer.c   changes a small tree
 *   copies_machine.h  the simulated timers, worker thread and disk of the mount
 *   copies_model.h    all versions that the files have had in the cluster, with which the copy is compared */
#ifndef RFS_SIM_COPIES_H
#define RFS_SIM_COPIES_H

#include "loads.h"

extern const struct load_kind copies_load;

struct copies_writer {
	struct sim_host *host;
	uint64_t n_changes;
	raft_index confirmed; /* the log index of the writer's last successful change */
};

void copies_writer_start(struct copies_writer *w, struct sim_load *load);

#endif
