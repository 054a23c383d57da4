/* Remembers the digest (the checksum of the whole state machine) after each of the latest entries. So two nodes can be
 * compared at the same entry while the cluster goes on changing. */
#ifndef RFS_REPLICA_DIGESTS_H
#define RFS_REPLICA_DIGESTS_H

#include "../../store/store.h"

#define DIGESTS_MAX 16384u

/* The digests after the last DIGESTS_MAX applied entries. Initialize it with zeros. */
struct digests {
	raft_index first, next; /* digests were recorded for first <= index < next */
	uint64_t values[DIGESTS_MAX];
};

void digests_clear(struct digests *d);
/* Record the present digest of `store`. */
void digests_record(struct digests *d, const struct store *store);
/* Get the digest after entry `index`. Returns false if it is not known. */
bool digests_find(const struct digests *d, raft_index index, uint64_t *value);

#endif
