/* Ranges of etcd's API with so many keys that other clients must not wait for them. A background job
 * reads them from a view of the state machine, one at a time.
 *
 * The result for a client in this process may have deferred values. The reader then stays open, and the
 * client gets the values from it while it sends its answer. The client limits the number of these. */
#ifndef RFS_REPLICA_LONG_READS_H
#define RFS_REPLICA_LONG_READS_H

#include "../clients/client.h"

/* A read that limits its result to at most this size is not taken, and fails with -E2BIG. So the API
 * decides in which order the long reads of its clients run. */
#define LONG_READS_RESULT_BYTES_MIN (256u << 10)

struct long_reads;

struct long_reads *long_reads_new(struct core *core);
void long_reads_free(struct long_reads *lr); /* after long_reads_fail_all() and the end of its job */

/* If store_read() has returned `res` because the read is too long, take the request and return
 * true. It is answered later, from the present state or a newer one. `op` is copied. */
bool long_reads_take(struct long_reads *lr, struct replica_client *c, uint64_t request,
                     struct fs_caller caller, const struct fs_op *op, const struct fs_result *res);
void long_reads_work(struct long_reads *lr);               /* call this at the end of each turn */
void long_reads_fail_all(struct long_reads *lr, int code); /* also closes the readers */

/* See replica_get_value().
 *
 * The result of a long read contains values only in its first MiB, and values of up to 4 KiB in its first 16 MiB. For
 * each further key, it has only the inode number and the size. This function fetches such a value. */
bool long_reads_get_value(struct long_reads *lr, const struct replica_client *c, uint64_t request,
                          uint64_t ino, uint64_t offset, uint64_t len, struct buf *out);
void long_reads_release_values(struct long_reads *lr, const struct replica_client *c,
                               uint64_t request);
void long_reads_close_readers(struct long_reads *lr); /* those that are open for deferred values */

#endif
