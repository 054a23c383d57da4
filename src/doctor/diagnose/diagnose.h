/* Turns the facts that `raftctl doctor` has gathered into findings and advice, without I/O. There are three rules:
 *
 * Only a root cause is reported as a problem. Causes are checked before their effects. An effect is skipped, or becomes
 * a warning if the user should know about it.
 *
 * A step that discards data or removes a member is advised only if the facts prove that it is right. No fact can prove
 * that another host is permanently lost. So steps that assume this are marked with ONLY_IF(), and are omitted if a fact
 * contradicts the assumption. A check need not ask whether the cluster can carry out a step now: preconditions.c does.
 *
 * Each warning and each problem comes with a step to take. That step is never `raftctl status`, because that command
 * advises running doctor.
 *
 * This is the shared header of checks.c and the files diagnose_*.c, which contain the checks. */
#ifndef RFS_DOCTOR_DIAGNOSE_DIAGNOSE_H
#define RFS_DOCTOR_DIAGNOSE_DIAGNOSE_H

#include "../facts/facts.h"
#include "../report/report.h"

/* Run all checks on the facts, and add their findings to `r`, which must be empty. */
void diagnose(const struct facts *f, struct report *r);

/* ---- for the files diagnose_*.c ---- */

struct diagnosis {
	const struct facts *facts;
	struct report *report;

	/* The next fields are derived from the facts once, because most checks need them. */
	/* The status of all nodes. NULL if they could not be queried. */
	const struct survey *survey;
	/* The nodes of `survey`, sorted by id and without duplicates. */
	const struct survey_node *sorted[SURVEY_NODES_MAX];
	size_t n_sorted;
	bool has_quorum;

	/* A check sets one of these flags when it has reported the cause of a symptom, such as a missing quorum. Later
	 * checks then do not report that symptom as a separate problem. `explains_all` skips all later checks. */
	bool explains_all;
	bool explains_stopped_node;
	bool explains_stopped_mount;
	bool explains_missing_links;
	bool explains_no_quorum;
};

/* The explanation for advise_doctor() after a warning that is only the effect of a problem further up in the report. */
#define DIAGNOSE_AGAIN "run this again once the problem above is solved"

/* ---- the checks, by file; diagnose() sets their order ---- */

/* These checks also run if d->survey is NULL. */
void diagnose_config(struct diagnosis *d);       /* diagnose_host.c */
void diagnose_membership(struct diagnosis *d);   /* diagnose_host.c */
void diagnose_certificates(struct diagnosis *d); /* diagnose_certificates.c */
void diagnose_disks(struct diagnosis *d);        /* diagnose_disk.c */
void diagnose_services(struct diagnosis *d);     /* diagnose_node.c */
void diagnose_mounts(struct diagnosis *d);       /* diagnose_mount.c */

/* These checks need the responses of the nodes in d->survey. */
void diagnose_stores(struct diagnosis *d);    /* diagnose_data.c */
void diagnose_agreement(struct diagnosis *d); /* diagnose_agreement.c */
void diagnose_links(struct diagnosis *d);     /* diagnose_links.c */
void diagnose_ports(struct diagnosis *d);     /* diagnose_cluster.c */
void diagnose_quorum(struct diagnosis *d);    /* diagnose_cluster.c */
void diagnose_progress(struct diagnosis *d);  /* diagnose_progress.c */
void diagnose_backups(struct diagnosis *d);   /* diagnose_backups.c */
void diagnose_clock(struct diagnosis *d);     /* diagnose_clock.c */
void diagnose_versions(struct diagnosis *d);  /* diagnose_versions.c */
void diagnose_rights(struct diagnosis *d);    /* diagnose_rights.c */

/* ---- diagnose_addresses.c: helpers for the other checks ---- */

/* If a different member responds at the address of `n`, which is a node of d->survey, report that and return true. */
bool diagnose_wrong_address(struct diagnosis *d, const struct survey_node *n);
/* Like diagnose_wrong_address(), for the public address that this host's node announces from behind NAT. */
bool diagnose_announced_address(struct diagnosis *d);

/* diagnose_node.c. Report that a signal such as SIGSTOP has suspended the node, with advice. */
void diagnose_paused_node(struct diagnosis *d, const struct node_facts *node);

/* diagnose_versions.c. Report a cluster that is too old for this release, and return whether it is. */
bool diagnose_old_cluster(struct diagnosis *d);
/* diagnose_fence.c. Check whether a node of this host, or every node that this host reaches, has stopped serving
 * because another side of a split won. If so, report that with advice, and return true. */
bool diagnose_fence(struct diagnosis *d);
/* diagnose_split.c. Report the excluded nodes and unmerged changes that keep a split open. Returns whether the other
 * side is known to be running. */
bool diagnose_split(struct diagnosis *d);
/* diagnose_restore.c. Report the running nodes and the unmerged data of the cluster before a restore. */
void diagnose_restore(struct diagnosis *d);
/* diagnose_copy.c. Returns whether this host belongs to the copy. */
bool diagnose_copy(struct diagnosis *d);

/* ---- diagnose_data.c: helpers for the other checks ---- */

/* If the node's data is damaged or lost, report that with advice, and return true. */
bool diagnose_node_data(struct diagnosis *d, const struct node_facts *node);
/* If `n` is a permanent learner that has lost its data, report that and return true. */
bool diagnose_empty_learner(struct diagnosis *d, const struct survey_node *n);
/* Whether `node` can be rebuilt from the other nodes, because they have a leader and form a majority without it. */
bool diagnose_can_rebuild(const struct diagnosis *d, const struct node_facts *node);
/* Add `raftctl recover` as the last resort to the advice for a lost majority, unless the facts show that a majority may
 * still exist. */
void diagnose_lost_majority(struct diagnosis *d);
/* Advise a recovery if rolled-back voters cannot elect a leader because a learner has the newest log. Call this only if
 * all nodes respond. */
void diagnose_learner_ahead(struct diagnosis *d);

/* preconditions.c. After all checks, replace the steps that would fail now by those that must come first. */
void diagnose_preconditions(struct diagnosis *d);

/* diagnose_sync.c; adds no finding if no directory is synced */
void diagnose_sync(const struct sync_facts *sync, struct report *r);

/* diagnose_file_system.c; a part of diagnose_disks() */
void diagnose_file_system(struct diagnosis *d, const struct node_facts *node);

#endif
