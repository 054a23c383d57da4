/* The *agent* is `raftctl sync` on one host. It keeps a local directory identical to a directory in the cluster, tests
 * each version, and coordinates rolling updates with the other hosts (docs/internals/sync.md). Each header in this list
 * depends only on those before it (left column first):
 *
 *   calls.h      sends requests to the cluster      local.h       the local copies of versions, and the phase (phase.h)
 *   tree.h       reads a version                    health.h      whether the service works
 *   report.h     the status that a host publishes   trial.h       tests a version, and rolls back
 *   shortlist.h  the hosts whose reports matter     member.h      writes this host's report
 *   board.h      reads the reports of all hosts     join.h        registers the host under a unique name
 *   rules.h      which version a host should have   edits.h       whether the writers have finished
 *   turns.h      when a host may load a version     news.h        watches the cluster for changes
 *   excerpt.h    chooses the hosts for shortlist.h  agent/        the agent's internals
 *   forget.h     removes reports                    summary.h     the rollout status for users
 *
 * removed.h is a part of summary.h. */
#ifndef RFS_SYNC_AGENT_H
#define RFS_SYNC_AGENT_H

#include "report.h"
#include "settings.h"

enum sync_end {
	/* The host has loaded the version that it should have. In a rolling update, that is not always the newest
	 * version of the synced directory. */
	SYNC_END_DONE,
	SYNC_END_ERROR, /* the caller prints `err` */
	/* This host lost the permission to publish its status report, and its outdated report may block the rollout on
	 * other hosts. The caller should reconnect with a new client, and run the agent again. */
	SYNC_END_MUTED,
};

/* Run the sync agent. `stored` is the host's last saved status report, or a zeroed struct. If a test of a new version
 * was interrupted, the agent first rolls that version back, even if the cluster is unreachable. In the mode
 * SYNC_FOREVER, errors from the cluster are retried indefinitely. */
enum sync_end sync_agent_run(const struct sync_settings *settings, const struct sync_report *stored,
                             struct rfs_err *err);

#endif
