/* The arguments and callbacks of sync_run(). */
#ifndef RFS_SYNC_HOST_REQUEST_H
#define RFS_SYNC_HOST_REQUEST_H

#include "../../cluster/local/connection.h"
#include "../directory/attributes.h"
#include "../sync.h"

/* struct sync_settings explains most members. */
struct sync_request {
	char key[FS_PATH_BYTES_MAX + 1];
	const char *dir;
	const char *name, *service;            /* may be NULL */
	const char *commands[SYNC_HEALTH + 1]; /* indexed by enum sync_step; NULL: not set */
	enum sync_mode mode;
	uint32_t turns;
	uint64_t quiet_ms, repeat_ms, test_timeout_ms, health_wait_ms, health_for_ms, canary_ms;
	const char *owner_name; /* USER[:GROUP], or NULL */
	struct copy_owner owner;
	bool lacks_owner; /* `owner_name` is not resolved yet */
	bool is_in_place, reports_output, may_replace;
	bool must_service_exist;
	bool has_no_service;    /* the user set the service to "none" or "" */
	bool has_settings_file; /* messages then advise a line for that file, instead of an option */
};

/* Resolve r->owner_name into r->owner. Returns NULL, or the reason for the failure. */
const char *sync_request_find_owner(struct sync_request *r);

enum sync_answer { SYNC_CANNOT_ASK, SYNC_DECLINED, SYNC_AGREED };

struct sync_caller {
	struct connection *connection; /* may be closed; sync opens and closes it */
	const struct connection_target *target;
	/* Later commands use the connection too. So sync keeps it if the cluster file or the certificate is replaced. */
	bool shares_connection;
	/* Both get warnings. `log` gets those about single files, and those of the rescuer, which outlives the caller. */
	const struct dialog *dialog, *log;
	int output; /* runner_command.output of the user's commands, unless sync captures their output */
	void (*show_output)(const char *line); /* a line that sync has captured */
	/* `conflict` says which files of the user sync would replace. */
	enum sync_answer (*ask_to_replace)(void *ctx, const char *conflict);
	/* The agent has ended without an error. `dir` is the local directory without symbolic links. */
	void (*on_result)(void *ctx, const char *dir, uint64_t version, bool has_changed);
	void *ctx;
};

#endif
