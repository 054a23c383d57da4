/* Ranges of etcd's API with so many keys that other clients must not wait for them. A background job
 * reads them from a view of the state machine, one at a time. */
#ifndef RFS_REPLICA_LONG_READS_H
#define RFS_REPLICA_LONG_READS_H

#include "client.h"

struct long_reads;

/* Free the returned struct with free(), after long_reads_fail_all() and the end of its job. */
struct long_reads *long_reads_new(struct core *core);

/* If store_read() has returned `res` because the read is too long, take the request and return
 * true. It is answered later, from the present state or a newer one. `op` is copied. */
bool long_reads_take(struct long_reads *lr, struct replica_client *c, uint64_t request,
                     struct fs_caller caller, const struct fs_op *op, const struct fs_result *res);
void long_reads_work(struct long_reads *lr); /* call this at the end of each turn */
void long_reads_fail_all(struct long_reads *lr, int code);

#endif
