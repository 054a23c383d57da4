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
	struct view view;
	struct steps steps;
	struct rescuer rescuer;
	struct reach reach;
	struct connection connection;
	struct sync_report stored;
	uint64_t shown; /* the copy in DIR, if `is_shown` */
	bool is_shown, is_trial;
	int removed_state_fd;   /* the state file that somebody has removed, or 0 */
	struct rfs_err refusal; /* of consent.h, which ends sync */
	bool is_damaged;        /* the agent must start again */
	bool is_muted;          /* see SYNC_END_MUTED */
	uint64_t inspected_ms;
};

extern const struct sync_shell machine_shell;

/* See drift_note_reload(). */
int machine_note_reload(struct machine *m, struct rfs_err *err);
void machine_log(const struct machine *m, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));

#endif
