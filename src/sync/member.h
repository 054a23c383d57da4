/* Writes this host's status report to the cluster, and also the files .turn and .shortlist that all hosts share
 * (board.h). Each write succeeds only if the file still has the expected version. So a request that arrives after its
 * timeout cannot overwrite a later write.
 *
 * Errors: -EAGAIN if another host changed the files after this host read them. Other errors come from the cluster. */
#ifndef RFS_SYNC_MEMBER_H
#define RFS_SYNC_MEMBER_H

#include "board.h"
#include "settings.h"

struct sync_member {
	const struct sync_settings *s;
	char name[SYNC_NAME_BYTES];
	/* The hosts' status reports, as this host last read them. Without a rolling update, the host reads only its own
	 * report. */
	struct sync_board board;
	struct sync_host *self; /* this host's entry in `board`; NULL after an error */
	/* `published` is the text of the last report that this host wrote to the cluster. `version` is the log index of
	 * that write, which is also the fs_attr.version that it gave the file HOST.report. */
	struct buf published;
	uint64_t version;
	/* has_joined: sync_join() has succeeded. is_muted: after that, the nodes denied this host access to the
	 * directory of the reports. */
	bool has_joined, is_muted;
	/* The session of another agent that uses this host's name. This host has asked that agent to prove that it is
	 * still running (join.h). */
	uint64_t asked_session;
	/* When this host notices that its report or the file .shortlist was deleted, it takes no update slot until this
	 * time. The report of a host that holds a slot may have been deleted too, and that host needs time to write it
	 * again. */
	uint64_t repair_end_ms;
};

/* Set `err` to say that reading or writing the reports failed with `code`, and set m->self to NULL. Returns
 * err->code. */
[[nodiscard]] int sync_member_fail(struct sync_member *m, int code, struct rfs_err *err);
/* Publish the report, unless the same report is already published. */
[[nodiscard]] int sync_member_publish(struct sync_member *m, const struct sync_report *r,
                                      struct rfs_err *err);
/* Take an update slot by publishing the report `r`, which says that this host is testing a version. Returns -EAGAIN if
 * a test began or failed on any host after this host last read the reports. */
[[nodiscard]] int sync_member_claim(struct sync_member *m, const struct sync_report *r,
                                    struct rfs_err *err);
/* Publish a report that contains a new failure, without waiting for the reply. */
void sync_member_warn(struct sync_member *m, const struct sync_report *r);
/* Rewrite the file .shortlist if it is outdated. If too many hosts are down, also remove the oldest status reports of
 * those hosts (forget.h). Does nothing if m->board holds the reports of only some hosts. */
[[nodiscard]] int sync_member_tidy(struct sync_member *m, struct rfs_err *err);
void sync_member_free(struct sync_member *m);

#endif
