/* The grants that the leader has sent to one mount, and that the mount has not confirmed yet.
 *
 * A mount can drop an object while another grant of it is on its way. The leader must then not believe the mount
 * (rule 8 of docs/internals/leases.md). */
#ifndef RFS_REPLICA_UNSEEN_GRANTS_H
#define RFS_REPLICA_UNSEEN_GRANTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Begins as zeros. A serial is the number of a message to the mount. */
struct unseen_grants {
	struct unseen_grant *at; /* in the order of their serials */
	size_t n, cap;
	uint64_t forgotten; /* the highest serial of a grant that is not in the list any more */
};

void unseen_grants_free(struct unseen_grants *u);
void unseen_grants_add(struct unseen_grants *u, uint64_t object, uint64_t serial);
/* The mount has received all messages up to `seen`. */
void unseen_grants_confirm(struct unseen_grants *u, uint64_t seen);
/* Whether a message after `seen` may have granted the object. */
bool unseen_grants_may_have(const struct unseen_grants *u, uint64_t object, uint64_t seen);

#endif
