/* The service on a syncing host. Its health depends on its files, on earlier damage, and on the time. */
#ifndef RFS_SIM_SYNCERS_SERVICE_H
#define RFS_SIM_SYNCERS_SERVICE_H

#include "host.h"

#define SYNCED_FILES 4u
#define ALL_SYNCERS  0xffu

enum synced_flaw {
	FLAW_CHECK,  /* the check fails */
	FLAW_RELOAD, /* the reload fails */
	FLAW_HEALTH, /* the service runs, but does not work */
	FLAW_DIES,   /* the reload succeeds, and then the unit fails */
	FLAW_WRECKS, /* the same, and it cannot start until a person or a cure repairs it */
	FLAW_CUTS,   /* the service works, but the host has no network */
	FLAW_LATE,   /* the service stops working within the time of the first test, on all hosts */
	FLAW_VERY_LATE, /* or after it; no limit is promised for such a version */
	FLAWS
};

/* What each file contains. The first file decides what the service does. */
struct synced_value {
	uint16_t serial;  /* 0: the file is missing */
	uint8_t fails_on; /* a mask of the kinds of hosts */
	uint8_t flaw;     /* enum synced_flaw */
	uint16_t late_ms;
	uint16_t cures; /* not 0: it repairs a wreck, and ends a sickness */
};

struct synced_files {
	struct synced_value at[SYNCED_FILES];
};

struct sim_service {
	struct sim_host *host;
	unsigned kind;
	struct synced_files loaded;
	uint64_t loaded_us; /* on the clock of the host */
	bool is_down, is_wrecked;
	uint64_t sick_until_us; /* for a reason other than its files */
};

bool service_has_flaw(const struct sim_service *v, const struct synced_files *files,
                      enum synced_flaw flaw);
/* These two return whether the command succeeds. */
bool service_reload(struct sim_service *v, const struct synced_files *files);
bool service_start(struct sim_service *v, const struct synced_files *files);
/* Whether its health check would pass. */
bool service_works(const struct sim_service *v);
/* Whether a change has taken the service or its host out of use, other than by FLAW_VERY_LATE. */
bool service_is_damaged(const struct sim_service *v);

#endif
