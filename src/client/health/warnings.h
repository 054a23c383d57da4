/* The texts of the warnings about a cluster, which `raftctl status`, `raftctl doctor` and the web page share. */
#ifndef RFS_CLIENT_HEALTH_WARNINGS_H
#define RFS_CLIENT_HEALTH_WARNINGS_H

#include "tolerance.h"

/* Returns what is wrong with node `id`, as the end of a sentence, such as "is down"; NULL: nothing. */
const char *warnings_of_node(const struct survey *s, raft_id id);
/* Returns the warning for a cluster that has only two voters. `without` is the id of a node that is about to leave, and
 * so does not count, or 0. */
const char *warnings_of_two_voters(const struct survey *s, raft_id without);

/* A function that looks for one kind of fault. If it finds that fault, it appends a sentence to `out`, and returns
 * true. */
typedef bool warning_fn(const struct survey *s, struct buf *out);

/* Warn if two voters are running, but cannot exchange messages. Links that are known to be unreliable are skipped,
 * because poor_links.h reports them. */
bool warnings_put_links(const struct survey *s, struct buf *out);
/* Warn if new writes have fewer copies than usual, because the majority includes the witness, which stores no data.
 * Also warn if no leader can be elected, because only the witness knows of the newest entries. */
bool warnings_put_witness(const struct survey *s, struct buf *out);

struct cluster_warning {
	const char *kind; /* by which the status page chooses its headline */
	warning_fn *put;
};

/* All warnings that concern the whole cluster and not a single node. An entry of zeros ends the list. */
extern const struct cluster_warning warnings_of_cluster[];

#endif
