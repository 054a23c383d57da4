/* The *agent* is `raftctl sync` on one host. It keeps a local directory equal to one in the cluster, tests each version,
 * and takes turns with the other hosts (docs/internals/sync.md). Each file uses only those before it:
 *
 *   calls.h    sends operations            rules.h    which version to load, and when
 *   tree.h     reads a version             local.h    tests a copy, and goes back
 *   report.h   what a host says            member.h   the host's own files on the board
 *   board.h    the reports of all hosts    news.h     when to read the cluster again */
#ifndef RFS_SYNC_AGENT_H
#define RFS_SYNC_AGENT_H

#include "report.h"
#include "settings.h"

/* Run the agent. `stored` is the last saved report, or zero. The agent first undoes an interrupted test, which needs no
 * cluster. SYNC_FOREVER outlasts all errors of the cluster.
 *
 * Returns 0 if the host has the version that it should have, which with turns can be an earlier one. Errors: -EINTR:
 * must_stop(); -ECANCELED: the version has failed here, or is rejected and there is no other; RFS_ENOTKEPT; -ESRCH: the service does not run;
 * -EBUSY: another agent has this name; and those of sync_tree_scan() and of the shell. The caller prints `err`.
 * -ECONNABORTED: the others wait for a report that this host may not write; run the agent again with a new client. */
int sync_agent_run(const struct sync_settings *settings, const struct sync_report *stored,
                   struct rfs_err *err);

#endif
