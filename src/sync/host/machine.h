/* Implements the callbacks in src/sync/shell.h, through which the logic of `raftctl sync` (the *agent*) uses the disk
 * and the processes of this host. */
#ifndef RFS_SYNC_HOST_MACHINE_H
#define RFS_SYNC_HOST_MACHINE_H

#include "connection.h"
#include "reach.h"
#include "rescue.h"
#include "steps.h"

/* The `ctx` argument of the callbacks in machine_shell. */
struct machine {
	const struct sync_caller *caller;
	struct connection *connection; /* the caller's */
	struct cluster *cluster;       /* that of `connection` */
	struct sync_request request;
	struct state_dir state;
	struct view view;
	struct steps steps;
	struct rescuer rescuer;
	struct reach reach;
	struct sync_connection files;
	struct sync_report stored;
	/* The number of the stored version (copies.h) that the local directory contains. Valid if `is_shown`. */
	uint64_t shown;
	bool is_shown, is_trial;
	/* If another program deleted the state file, this descriptor keeps the deleted file open, so that sync can
	 * restore it. Otherwise 0. */
	int removed_state_fd;
	/* The error with which sync exits if the user did not allow it to replace existing files (consent.h). */
	struct rfs_err refusal;
	bool is_damaged; /* sync must reopen its state file and its connection, and start over */
	/* The nodes have denied sync access to the hosts' status reports, although it had access before. sync must
	 * reconnect as a new client. */
	bool is_muted;
	uint64_t inspected_ms;
};

extern const struct sync_shell machine_shell;

void machine_log(const struct machine *m, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));

#endif
