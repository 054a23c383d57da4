/* A mount with read=available on a host without a node, and a slow writer on another host. The mount has the writer's
 * directory, or in some runs the whole tree.
 *
 *   copies.c          the life of the mount, its faults, and a process that reads through it
 *   copies_writer.c   changes a small tree
 *   copies_machine.h  the timers, the thread and the disk of the mount
 *   copies_model.h    all versions that the cluster has had, with which the copy is compared */
#ifndef RFS_SIM_COPIES_H
#define RFS_SIM_COPIES_H

#include "loads.h"

extern const struct load_kind copies_load;

struct copies_writer {
	struct sim_host *host;
	uint64_t n_changes;
	raft_index confirmed; /* of the last change that has succeeded */
};

void copies_writer_start(struct copies_writer *w, struct sim_load *load);

#endif
