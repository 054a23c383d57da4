/* Decides whether `raftctl leave` deletes a host's data or only renames it. These functions do no I/O. `raftctl leave`
 * calls them, and so does the code that suggests this command to the user. So a suggestion always describes what the
 * command will do. */
#ifndef RFS_HOST_STATE_LEAVE_PLAN_H
#define RFS_HOST_STATE_LEAVE_PLAN_H

#include "host.h"

struct leave_facts {
	enum host_state state;
	bool is_clone;   /* `raftctl leave` is run with --clone */
	bool is_revoked; /* the host has received proof that its certificate is revoked */
	/* The node may hold changes that no other node has. Either its data has diverged from the cluster's, or the
	 * node still keeps an old copy of its data that had diverged. */
	bool may_have_only_copy;
};

/* Whether `raftctl leave` deletes the host's data instead of renaming it. `is_confirmed` says that the cluster has just
 * confirmed the removal of the host. */
bool leave_deletes_data(struct leave_facts f, bool is_confirmed);
/* Describe what `raftctl leave` would do. Returns a static string without a subject, such as "deletes the data and the
 * keys of the host". */
const char *leave_describe(struct leave_facts f);

#endif
