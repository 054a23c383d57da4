/* Asks systemd about the state of the service that reads the synced files. `raftctl sync` needs that state, because it
 * cannot test a new version of the files while the service is not running. */
#ifndef RFS_SYNC_HOST_SERVICE_H
#define RFS_SYNC_HOST_SERVICE_H

#include "../../cluster/local/connection.h"

#define UNIT_NAME_BYTES 256

/* A wrapper has the state of its part that comes last in this list. */
enum unit_state {
	UNIT_UNKNOWN, /* no unit is configured, or systemd does not respond */
	UNIT_MISSING,
	UNIT_MASKED,
	UNIT_JOB,     /* the unit is meant to exit, or waits for its path unit */
	UNIT_RUNNING, /* also if only its socket listens */
	UNIT_FAILED,
	UNIT_EXITED,  /* its process exited with status 0, although systemd did not stop the unit */
	UNIT_STOPPED, /* also if it failed while systemd stopped it */
	UNIT_DUE,     /* the service is about to start, and has not read its files yet */
	UNIT_BUSY,    /* the service is starting, stopping or reloading */
};

struct unit_status {
	enum unit_state state;
	char id[UNIT_NAME_BYTES]; /* the unit's name without aliases, or "" */
	/* The unit that has this state. For a wrapper such as postgresql.service, that can be one of its parts. */
	char cause[UNIT_NAME_BYTES];
	uint64_t restarts; /* how often systemd has restarted the unit or its parts automatically */
	bool has_running_part;
	/* When systemd began to stop the unit on request, on CLOCK_MONOTONIC. 0 if the unit may have ended for another
	 * reason. */
	uint64_t stop_us;
};

/* `unit` may be NULL. `is_named`: the user has said that it is the service. The event loop keeps running during the
 * call. */
struct unit_status service_inspect(struct connection *c, const char *unit, bool is_named);
bool service_is_host_stopping(struct connection *c);

#endif
