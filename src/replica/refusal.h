/* Explains why a node serves no data. The answers to health checks include this text. */
#ifndef RFS_REPLICA_REFUSAL_H
#define RFS_REPLICA_REFUSAL_H

struct replica;

/* Returns why this node is diverged, a clone or damaged, or NULL if it is none of these. The text is one line of the
 * form "STATE: explanation", and needs no escaping in JSON. */
const char *refusal_fault(const struct replica *r);
/* Like refusal_fault(), but also returns a reason if this node is a witness, which has no data. Returns NULL if and
 * only if replica_refuses_reads() is false. */
const char *refusal_reason(const struct replica *r);

#endif
