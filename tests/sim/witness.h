/* Checks for simulations with the setting `witness`, in which one voter (the witness) stores no files. */
#ifndef RFS_SIM_WITNESS_H
#define RFS_SIM_WITNESS_H

#include "node.h"

#define SIM_WITNESS 3 /* the node id of the witness */

static inline bool node_is_witness(const struct sim_node *v)
{
	return v->sim->plan.witness != 0 && v->id == SIM_WITNESS;
}

/* Check that the witness is sent no file data or secrets, and sends only what a witness may. Call this before any
 * message is sent. */
void witness_check_message(const struct sim_node *from, const struct sim_node *to,
                           const struct wire_message *m);
/* Check that a roster of certificates for the witness has no secrets, and lists only nodes. */
void witness_check_roster(struct sim *s, const struct wire_roster *m);
void witness_check_store(const struct sim_node *v);
/* Whether the witness's disk is full now. With the setting `full_witness`, it fills up halfway through the faults.
 *
 * The history must lose no point and no contents because of that. */
bool witness_is_full(const struct sim *s);
void witness_measure_disk(const struct sim_node *v, uint64_t *total_bytes, uint64_t *free_bytes);
/* Whether the cluster would keep working if node `v` lost its log. The witness cannot supply lost entries, because it
 * stores them without their data. So two things must hold: another node is the leader, and its disk has every entry that
 * may have reached the witness or may still reach it. These are the entries of earlier terms, and those that `v` has stored. */
bool witness_is_covered_without(const struct sim_node *v);
/* Whether the message `m` to `v` is lost. The witness gets no entries from a server with a spoiled store. Otherwise that
 * store could become the only copy of a write while the other server is away, which makes two failures. */
bool witness_misses(const struct sim_node *v, const struct sim_message *m);
/* Call this when the cluster is healthy at the end of a simulation. It crashes a random node during writes, and checks
 * that the others go on, even after their leader has restarted.
 *
 * A leader must commit within FAILOVER_US of each failure, plus the time that a restarted node needs to apply its log
 * again. */
void witness_try_failure(struct sim *s);

#endif
