/* The options of `raftctl sync`. The command line takes precedence over the settings file. */
#ifndef RFS_RAFTCTL_SYNC_OPTIONS_H
#define RFS_RAFTCTL_SYNC_OPTIONS_H

#include "../../sync/agent.h"
#include "../../sync/directory/attributes.h"
#include "../../sync/host/settings_file.h"

struct sync_options {
	char key[FS_PATH_BYTES_MAX + 1];
	const char *dir;
	const char *name, *service;            /* may be NULL */
	const char *commands[SYNC_HEALTH + 1]; /* indexed by enum sync_step; NULL: not set */
	enum sync_mode mode;
	uint32_t turns;
	uint64_t quiet_ms, repeat_ms, test_timeout_ms, health_wait_ms, canary_ms;
	/* How long the health check must keep passing (--health-for). UINT64_MAX selects the default: 1 s plus the time
	 * that --check took. */
	uint64_t health_for_ms;
	const char *owner_name; /* the value of --owner, or NULL */
	struct copy_owner owner;
	bool lacks_owner; /* `owner_name` is not resolved yet */
	bool is_in_place, reports_output, may_replace;
	bool must_service_exist;
	bool has_no_service;       /* the user set the service to "none" or "" */
	struct settings_file file; /* the caller frees it, even after an error */
};

/* Parse the command line and the settings file into `o`. Settings for the connection to the cluster go into `ctl`
 * instead. Returns 0, or prints an error and returns an exit code. */
int sync_options_take(struct ctl *ctl, struct sync_options *o);
/* Resolve o->owner_name into o->owner. Returns NULL, or the reason for the failure. */
const char *sync_options_find_owner(struct sync_options *o);

#endif
