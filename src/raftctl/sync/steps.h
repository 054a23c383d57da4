/* Runs the user's three commands. A test goes on after SIGTERM, because an unfinished test rejects its version. */
#ifndef RFS_RAFTCTL_SYNC_STEPS_H
#define RFS_RAFTCTL_SYNC_STEPS_H

#include "options.h"
#include "service.h"

struct steps {
	struct ctl *ctl;
	const struct sync_options *options;
	const struct state_dir *state;
	/* Of the present test: */
	uint64_t check_ms;
	enum unit_state unit; /* before its reload */
	bool has_reloaded;
};

/* Whether a command can have a private mount namespace, in which DIR shows the spare. */
bool steps_can_check_privately(struct steps *s);

/* These return 0, or set `err` to a text such as "the check has ended with 1". `version` is a number for people. */
int steps_check(struct steps *s, uint64_t version, bool is_private, struct rfs_err *err);
int steps_reload(struct steps *s, uint64_t version, struct rfs_err *err);
int steps_test_health(struct steps *s, uint64_t version, struct rfs_err *err);
/* Reload after the good files are back. Ctrl-C does not stop this. */
int steps_reload_good(struct steps *s, uint64_t version, struct rfs_err *err);

#endif
