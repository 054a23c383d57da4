/* A *report* is the sync status of one host. The host saves it on its disk, and publishes it in the cluster for the
 * other hosts (board.h). docs/internals/sync.md describes the format. */
#ifndef RFS_SYNC_REPORT_H
#define RFS_SYNC_REPORT_H

#include "../base/buf.h"
#include "../model/name.h"
#include "version.h"

#define SYNC_MESSAGE_BYTES    400u
#define SYNC_FAILURES_MAX     8u
#define SYNC_REPORT_BYTES_MAX 8192u
#define SYNC_TURNS_MAX        500u

#define SYNC_LOST_IN_TEST "the host stopped or lost its connection during the test"

/* A value of sync_report.is_edited. It means that the local files are correct, but that the reload command must be
 * repeated, because it failed or could not run while the service was unhealthy. */
#define SYNC_RELOAD_IS_PENDING 2u

struct sync_failure {
	uint64_t id; /* the id of the version that failed */
	/* A log index that the cluster had reached before the failure. It shows whether an event, such as `raftctl
	 * rollout retry`, came after the failed test (sync_is_forgiven()). */
	uint64_t index;
	char message[SYNC_MESSAGE_BYTES];
};

/* The current state of the service. The numbers are part of the report format. */
enum sync_health : uint64_t {
	SYNC_HEALTHY = 0,
	SYNC_SICK = 1,    /* the service fails, but not because of a new version */
	SYNC_BROKEN = 2,  /* a new version made the service fail, and the rollback did not fix it */
	SYNC_STOPPED = 3, /* an administrator stopped the service's unit */
};

struct sync_report {
	uint64_t instance; /* a random number that identifies the local directory */
	/* How many hosts may test concurrently (--at-a-time); 0: no rolling update. */
	uint64_t turns;
	/* The value of sync_settings.commands, a hash of commands such as --check, at the time of the last test. */
	uint64_t commands;
	struct sync_version good; /* the last version that passed its test on this host */
	/* The last version that this host has accepted as final, normally because it passed on all healthy hosts. The
	 * host never rolls back to an older version than this one. */
	struct sync_version settled;
	/* Each version that the host stores on its disk is a *copy*, and has a number (shell.h). These two fields
	 * identify the copies that hold the versions `good` and `settled`. After --prepare has fetched an untested
	 * first version, good_copy is set although `good` is zero. */
	uint64_t good_copy, settled_copy;
	/* Not 0: a local copy is incomplete, because the host erased a file that `raftctl destroy` had removed from the
	 * cluster. */
	uint64_t has_erased;
	struct sync_version testing;
	/* The cluster's log index, and the id of this host's session, when the last test began. */
	uint64_t test_index, test_session;
	struct sync_failure failures[SYNC_FAILURES_MAX]; /* the oldest first */
	size_t n_failures;
	/* Why this host accepted the version `good` without a successful test, or "". */
	char untested[SYNC_MESSAGE_BYTES];
	/* Why the host cannot get the version that it should load; "": no problem. */
	char problem[SYNC_MESSAGE_BYTES];

	/* Not 0: if this host is SYNC_BROKEN, or goes down during a test, it keeps its update slot until its service
	 * works again. Reports of release 1.1.0 have 0 here. */
	uint64_t keeps_turn;
	enum sync_health health;
	char symptom[SYNC_MESSAGE_BYTES]; /* why the service is not healthy, or "" */
	uint64_t canary_ms, machine;      /* see struct sync_settings */
	/* The id of the last version that may have damaged this host, because its test went wrong after the reload; or
	 * 0. Cleared when a version passes its test here. */
	uint64_t suspect;
	/* The version number that the last reload command received, or 0 if that number equals good.number. The two
	 * numbers differ when a new version has the same files as the loaded one, because the host then skips the
	 * reload. */
	uint64_t loaded_number;
	/* Not 0: someone edited the files in the local directory, or the service may still be running with such an
	 * edit. */
	uint64_t is_edited;
	/* If this host found that a clone uses its name, the random number that it appended to the name (join.h).
	 * Otherwise 0. */
	uint64_t clone;
	/* A message for users that says what the host is waiting for, such as "a file is still open for writing". It is
	 * "" if the host is not waiting for a writer (edits.h). */
	char awaited[SYNC_MESSAGE_BYTES];
};

void sync_report_put(struct buf *b, const struct sync_report *r);
/* Parse `text` into `r`. If it is not a complete, valid report, clears `r` and returns false. */
bool sync_report_parse(struct fs_str text, struct sync_report *r);
/* Returns the entry of r->failures for the version `id`, or NULL. */
const struct sync_failure *sync_report_failure(const struct sync_report *r, uint64_t id);
/* Record a failure. It replaces an earlier failure of the same version, or the oldest failure if the list is full. */
void sync_report_add_failure(struct sync_report *r, uint64_t id, uint64_t index,
                             const char *message);
void sync_report_remove_failure(struct sync_report *r, uint64_t id);
/* Copy `text` to `message`, with newlines replaced by spaces. If it is too long, it is truncated and ends with
 * "...". */
void sync_set_message(char message[SYNC_MESSAGE_BYTES], const char *text);

#endif
