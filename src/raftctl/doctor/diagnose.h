/* Turns the facts into findings and advice, without I/O. There are three rules:
 *
 * Only a cause is a problem. Causes are checked before their effects. An effect is skipped, or is a
 * warning if the user should know of it.
 *
 * A step that gives up data or a member is advised only if the facts prove that it is right, and
 * that it can succeed. No fact proves that another host is lost for good, so such steps follow
 * report_only_if(), and only if no fact contradicts that.
 *
 * Each warning and problem has a step. No step is `raftctl status`, because that command advises doctor.
 *
 * This is the shared header of diagnose.c and the files diagnose_*.c, which contain the checks. */
#ifndef RFS_RAFTCTL_DOCTOR_DIAGNOSE_H
#define RFS_RAFTCTL_DOCTOR_DIAGNOSE_H

#include "facts.h"
#include "report.h"

/* Fill the empty report `r`. */
void diagnose(const struct facts *f, struct report *r);

/* ---- for the files diagnose_*.c ---- */

struct diagnosis {
	const struct facts *facts;
	struct report *report;

	/* Derived from the facts, because most checks need them: */
	const struct survey *survey;                        /* NULL: the nodes could not be asked */
	const struct survey_node *sorted[SURVEY_NODES_MAX]; /* see ctl_sort_nodes() */
	size_t n_sorted;
	bool has_quorum;

	/* A check sets these flags when it finds the cause of such a symptom. Later checks then do not
	 * report the symptom as a problem of its own. */
	bool explains_all;
	bool explains_stopped_node;
	bool explains_stopped_mount;
	bool explains_no_quorum;
};

/* The step for a warning that is the effect of an earlier problem. */
#define DIAGNOSE_AGAIN "raftctl doctor  # again, when the problem above is solved"

/* ---- the checks, by file; diagnose() sets their order ---- */

/* These checks also run if d->survey is NULL. */
void diagnose_config(struct diagnosis *d);       /* diagnose_host.c */
void diagnose_membership(struct diagnosis *d);   /* diagnose_host.c */
void diagnose_certificates(struct diagnosis *d); /* diagnose_certificates.c */
void diagnose_disks(struct diagnosis *d);        /* diagnose_disk.c */
void diagnose_services(struct diagnosis *d);     /* diagnose_node.c */
void diagnose_mounts(struct diagnosis *d);       /* diagnose_mount.c */

/* These checks need the answers of the nodes in d->survey. */
void diagnose_stores(struct diagnosis *d);    /* diagnose_data.c */
void diagnose_agreement(struct diagnosis *d); /* diagnose_agreement.c */
void diagnose_ports(struct diagnosis *d);     /* diagnose_cluster.c */
void diagnose_quorum(struct diagnosis *d);    /* diagnose_cluster.c */
void diagnose_progress(struct diagnosis *d);  /* diagnose_progress.c */
void diagnose_backups(struct diagnosis *d);   /* diagnose_backups.c */
void diagnose_clock(struct diagnosis *d);     /* diagnose_compare.c */
void diagnose_versions(struct diagnosis *d);  /* diagnose_compare.c */
void diagnose_rights(struct diagnosis *d);    /* diagnose_rights.c */

/* ---- diagnose_data.c: helpers for the other checks ---- */

/* Report on a node whose data is damaged or lost. Returns false if it is not. */
bool diagnose_node_data(struct diagnosis *d, const struct node_facts *node);
/* Whether the other nodes can give the node new data: they have a leader, and a majority without it. */
bool diagnose_can_rebuild(const struct diagnosis *d, const struct node_facts *node);
/* Add the last resort, `raftctl recover`, to a finding about a missing majority, if the facts allow it. */
void diagnose_lost_majority(struct diagnosis *d);

#endif
