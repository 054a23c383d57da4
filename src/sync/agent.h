/* The *agent* is `raftctl sync` on one host. It keeps a local directory equal to one in the cluster, tests each version,
 * and takes turns with the other hosts (docs/internals/sync.md). Each file uses only those before it:
 *
 *   calls.h      sends operations                    local.h       the copies on this host
 *   tree.h       reads a version                     health.h      whether the service works
 *   report.h     what a host says                    trial.h       tests a copy, and rolls back
 *   shortlist.h  the hosts that matter               member.h      writes the host's report
 *   board.h      reads the reports                   join.h        the host's name on the board
 *   rules.h      which version a host should have    edits.h       whether a version is finished
 *   turns.h      when the host may load it           news.h        watches the cluster
 *   excerpt.h    chooses the shortlist               agent_priv.h  the agent's own parts
 *   forget.h     removes reports                     summary.h     what people are told
 *
 * bulk_wait.h is a part of edits.h, and removed.h a part of summary.h. */
#ifndef RFS_SYNC_AGENT_H
#define RFS_SYNC_AGENT_H

#include "report.h"
#include "settings.h"

enum sync_end {
	SYNC_END_DONE, /* the host has the version that it should have, which with turns can be an earlier one */
	SYNC_END_ERROR, /* the caller prints `err` */
	SYNC_END_MUTED, /* the others wait for a report that this host may not write; run the agent again with a new client */
};

/* Run the agent. `stored` is the last saved report, or zero. The agent first undoes an interrupted test, which needs no
 * cluster. SYNC_FOREVER outlasts all errors of the cluster. */
enum sync_end sync_agent_run(const struct sync_settings *settings, const struct sync_report *stored,
                             struct rfs_err *err);

#endif
