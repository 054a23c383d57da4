/* Manages the copies of the synced directory that a host keeps on its local disk. Each copy holds one version. The host
 * also saves its status report (report.h) on that disk, so that it can recover from a crash after any step. The saved
 * report always names a complete copy that passed its test, and records whether the service may have loaded a different
 * copy. */
#ifndef RFS_SYNC_LOCAL_H
#define RFS_SYNC_LOCAL_H

#include "phase.h"
#include "settings.h"

struct sync_local {
	const struct sync_settings *s;
	struct sync_report report;
	enum sync_phase phase; /* only sync_health_note() changes it */
	struct buf saved;      /* the text of the report as last saved on disk */
	/* The id of the version that is fetched and ready for its test, and the number of its local copy; 0: none. */
	uint64_t next_id, next_copy;
	bool has_unused_copies;
	/* The length of a probation period; 0: none. The agent sets it when a version that passed its test makes the
	 * service fail later. The period begins when the service recovers. If the service fails again within the
	 * period, the agent blames that version again: the host becomes SYNC_BROKEN instead of SYNC_SICK. */
	uint64_t probation_ms;
};

void sync_log(const struct sync_settings *s, bool is_error, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));

/* Save l->report to the local disk if it has changed. Then remove the local copies of versions that are no longer
 * needed. */
[[nodiscard]] int sync_local_save(struct sync_local *l, struct rfs_err *err);

/* Make a local copy of `v`, the next version to test. `head` is the listing of the cluster's current version. If `v` is
 * that version, this function fetches the files in `head`. For an older `v`, it reuses the local copy
 * report.settled_copy if that copy holds `v`, and otherwise reads the cluster's history. */
[[nodiscard]] int sync_local_fetch(struct sync_local *l, const struct sync_tree *head,
                                   const struct sync_version *v, struct rfs_err *err);
void sync_local_drop_next(struct sync_local *l);
/* If the fetched version `v` has the same files as the last version that passed on this host, accept `v` without a
 * test, and return true. */
bool sync_local_adopt(struct sync_local *l, const struct sync_version *v);
/* Record `v` as the last version that passed on this host (report.good), and end its test. `copy` is the number of the
 * local copy that holds its files. */
void sync_local_accept(struct sync_local *l, struct sync_version v, uint64_t copy);
/* Accept report.good, the last version that passed on this host, as final (report.settled). The host can then no longer
 * roll back to an earlier version. */
void sync_local_settle(struct sync_local *l);

/* After `raftctl destroy` has removed files from the cluster, erase them from this host's local copies of old versions
 * too. With `erases_all`, erase every file in these copies. `head_id` is the id of the current version. Returns false
 * if the cluster did not respond. */
bool sync_local_erase(struct sync_local *l, uint64_t head_id, bool erases_all);

#endif
