/* The agent's shell (src/sync/shell.h) on a real machine. */
#ifndef RFS_RAFTCTL_SYNC_MACHINE_H
#define RFS_RAFTCTL_SYNC_MACHINE_H

#include "connection.h"
#include "reach.h"
#include "rescue.h"
#include "steps.h"

/* The context of machine_shell. */
struct machine {
	struct ctl *ctl;
	struct sync_options options;
	struct state_dir state;
	struct steps steps;
	struct rescuer rescuer;
	struct reach reach;
	struct connection connection;
	struct sync_report stored;
	uint64_t shown;    /* the copy in DIR */
	uint64_t identity; /* the disk_identity() of DIR, if it shows a copy */
	bool is_trial, was_empty;
	bool is_damaged; /* DIR or a copy was removed, so the agent must start again */
	bool is_muted;   /* see SYNC_END_MUTED */
	uint64_t inspected_ms;
};

extern const struct sync_shell machine_shell;

void machine_log(const struct machine *m, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));

#endif
