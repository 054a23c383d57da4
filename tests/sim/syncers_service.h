/* Simulates the service that uses the files of `raftctl sync` on a host. Its health depends on the loaded files, on
 * earlier damage, and on the time. */
#ifndef RFS_SIM_SYNCERS_SERVICE_H
#define RFS_SIM_SYNCERS_SERVICE_H

#include "host.h"

#define SYNCED_FILES 4u
#define ALL_SYNCERS  0xffu

enum synced_flaw {
	FLAW_CHECK,  /* the check command rejects the files */
	FLAW_RELOAD, /* the reload fails */
	FLAW_HEALTH, /* the service runs, but does not work */
	FLAW_DIES,   /* the reload succeeds, and then the unit fails */
	/* Like FLAW_DIES, but the unit cannot restart until an administrator or `cures` repairs it. */
	FLAW_WRECKS,
	FLAW_CUTS, /* the service works, but the host has no network */
	FLAW_LATE, /* on all hosts, the service stops working before the canary's test would end */
	/* The service stops working after the canary's test; any number of hosts may be hit. */
	FLAW_VERY_LATE,
	FLAWS
};

/* The contents of each synced file. Only the first file affects the service. */
struct synced_value {
	uint16_t serial;  /* 0: the file is missing */
	uint8_t fails_on; /* a bit mask of the hosts (sim_service.kind) on which the flaw appears */
	uint8_t flaw;     /* enum synced_flaw */
	uint16_t late_ms;
	uint16_t cures; /* if not 0, loading this version resets `is_wrecked` and `sick_until_us` */
};

struct synced_files {
	struct synced_value at[SYNCED_FILES];
};

struct sim_service {
	struct sim_host *host;
	unsigned kind;
	struct synced_files loaded;
	uint64_t loaded_us; /* on the clock of the host */
	/* The reload command restarts the service; sync knows no unit of it. */
	bool is_restarted, has_no_unit;
	bool is_down, is_wrecked;
	/* Why the service is down, if not because of its files: an administrator stopped it, or it crashed. */
	bool is_stopped, has_crashed;
	/* If not 0, the check rejects all files from this serial on: they need a module that this host lacks. */
	uint16_t needs_module;
	/* Until this time, the service fails for a reason unrelated to its files. */
	uint64_t sick_until_us;
};

bool service_has_flaw(const struct sim_service *v, const struct synced_files *files,
                      enum synced_flaw flaw);
/* Reload or start the service with `files`. Both functions return whether the command succeeds. */
bool service_reload(struct sim_service *v, const struct synced_files *files);
bool service_start(struct sim_service *v, const struct synced_files *files);
/* Whether the service would pass its health check now. */
bool service_works(const struct sim_service *v);
/* Whether a bad version has broken the service, or cut its host off the network. FLAW_VERY_LATE does not count. */
bool service_is_damaged(const struct sim_service *v);

#endif
