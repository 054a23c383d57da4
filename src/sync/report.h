/* What a host says about itself. It stores the report on its disk, and publishes it on the board (board.h).
 * docs/internals/sync.md has the format. */
#ifndef RFS_SYNC_REPORT_H
#define RFS_SYNC_REPORT_H

#include "../base/buf.h"
#include "../model/name.h"
#include "version.h"

#define SYNC_MESSAGE_BYTES    400u
#define SYNC_FAILURES_MAX     8u
#define SYNC_REPORT_BYTES_MAX 8192u
#define SYNC_TURNS_MAX        500u

#define SYNC_LOST_IN_TEST "the host has stopped or lost its connection during the test"

/* A value of sync_report.is_edited: the directory is right, but the reload failed while the service did not work. */
#define SYNC_RELOAD_IS_PENDING 2u

struct sync_failure {
	uint64_t id;    /* of the version */
	uint64_t index; /* a log index from before the test */
	char message[SYNC_MESSAGE_BYTES];
};

/* The state of the service now. The numbers are part of the format. */
enum sync_health {
	SYNC_HEALTHY = 0,
	SYNC_SICK = 1,    /* it fails, and no change is to blame */
	SYNC_BROKEN = 2,  /* it has failed with a change, and the rollback has not helped */
	SYNC_STOPPED = 3, /* somebody has stopped its unit */
};

struct sync_report {
	uint64_t instance;        /* a random number that identifies the local directory */
	uint64_t turns;           /* how many hosts may test at once; 0: this host takes no turns */
	uint64_t commands;        /* sync_settings.commands of the last test */
	struct sync_version good; /* the last version that has passed here */
	/* The last version that has passed here and on all other running hosts. The host never goes back further. */
	struct sync_version settled;
	/* Their local copies (shell.h). A first copy that no host has tested has no version. */
	uint64_t good_copy, settled_copy;
	uint64_t has_erased; /* not 0: a copy lacks a file that was destroyed */
	struct sync_version testing;
	uint64_t test_index, test_session; /* the log index and the session when the test began */
	struct sync_failure failures[SYNC_FAILURES_MAX]; /* the oldest first */
	size_t n_failures;
	char untested[SYNC_MESSAGE_BYTES]; /* why the good version had no test here, or "" */
	/* Why the host cannot get the version that it should load; "": no problem. */
	char problem[SYNC_MESSAGE_BYTES];

	/* Release 1.1.0 ignores the rest. */
	uint64_t keeps_turn;              /* not 0: see sync_host_uses_turn() */
	uint64_t health;                  /* enum sync_health */
	char symptom[SYNC_MESSAGE_BYTES]; /* unless the service is healthy */
	uint64_t canary_ms, machine;      /* see struct sync_settings */
	uint64_t
	        suspect; /* the last version that has harmed this host, until another passes; or 0 */
	uint64_t
	        loaded_number; /* the number that the last reload got, if the good version now has another */
	uint64_t is_edited; /* not 0: the directory or the service may have a local edit */
	uint64_t clone;     /* not 0: the suffix of this host's name (join.h) */
	char awaited[SYNC_MESSAGE_BYTES]; /* see struct sync_edits */
};

void sync_report_put(struct buf *b, const struct sync_report *r);
/* Returns false, and clears `r`, unless `text` is a whole report. */
bool sync_report_parse(struct fs_str text, struct sync_report *r);
/* Returns the failure of this version, or NULL. */
const struct sync_failure *sync_report_failure(const struct sync_report *r, uint64_t id);
/* Record a failure. It replaces an earlier one of the same version, or the oldest one if the list is full. */
void sync_report_add_failure(struct sync_report *r, uint64_t id, uint64_t index,
                             const char *message);
void sync_report_remove_failure(struct sync_report *r, uint64_t id);
/* Copy `text` as one line. A text that is too long ends with "...". */
void sync_set_message(char message[SYNC_MESSAGE_BYTES], const char *text);

#endif
