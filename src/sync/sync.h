/* Sync keeps a local directory on many hosts identical to a directory in the cluster. Each host tests each version, and
 * rolls back if its service fails. No host leads a rolling update: each one publishes a report, and all apply the same
 * rules to the reports (docs/internals/sync.md).
 *
 * The *agent* is `raftctl sync` on one host. It repeats these stages:
 *
 *   wait     until the writers have finished, or a report has changed    news.h, edits.h
 *   read     the reports, and then the newest version                    board.h, tree.h
 *   decide   which version this host should have, and fetch it           rules.h, local.h
 *   claim    an update slot                                              turns.h, member.h
 *   test     the version; after a failure, roll back                     trial.h, health.h
 *   publish  the result                                                  member.h
 *
 * This folder and agent/ have no clocks, files or sockets. They use a struct cluster, and a struct sync_shell for the
 * rest, so the simulator runs them unchanged. Each header depends only on those before it (left column first):
 *
 *   listing.h    lists one directory                local.h       the local copies of versions, and the phase (phase.h)
 *   tree.h       reads a version                    health.h      whether the service works
 *   report.h     the status that a host publishes   trial.h       tests a version, and rolls back
 *   shortlist.h  the hosts whose reports matter     member.h      writes this host's report
 *   board.h      reads the reports of all hosts     join.h        registers the host under a unique name
 *   rules.h      which version a host should have   edits.h       whether the writers have finished
 *   turns.h      when a host may load a version     news.h        watches the cluster for changes
 *   excerpt.h    chooses the hosts for shortlist.h  agent/        the agent's internals
 *   forget.h     removes reports                    summary.h     the status of a rollout; removed.h is a part of it
 *                                                   rollouts.h    reads, follows and steers rollouts for users
 *
 * directory/ keeps the local directory DIR and its state:
 *
 *   disk.h       operations on local trees          writer.h      writes and removes files in DIR
 *   pack.h       the format of the state file       aside.h       sets the user's own files aside
 *   manifest.h   lists of files                     view.h        puts the files of a copy into DIR
 *   copies.h     the versions stored on this host   drift.h       detects local edits
 *   state.h      the directory of the state file    upkeep.h      repairs copies, and erases destroyed files
 *   fetch.h      downloads a version                preview.h     shows a copy in DIR to the --check command only
 *   survey.h     scans DIR                          migrate.h     converts the state that release 1.1.0 wrote
 *
 * host/ runs the agent on this machine:
 *
 *   request.h    the arguments of run.h             connection.h  reconnects if the certificate is replaced
 *   service.h    queries the systemd unit           consent.h     asks before the user's files are replaced
 *   steps.h      runs the user's commands           machine.h     implements struct sync_shell
 *   reach.h      tests new connections              claim.h       locks DIR, and loads its state
 *   rescue.h     rolls back if sync is killed       run.h         all of it, for `raftctl sync`
 *   volume.h     waits for the file systems */
#ifndef RFS_SYNC_SYNC_H
#define RFS_SYNC_SYNC_H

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
