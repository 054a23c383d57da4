/* The grants that the leader has sent to one mount, and that the mount has not confirmed yet. A *grant* allows the
 * mount to cache an object: an inode, a name or a lock.
 *
 * A mount can report that it dropped an object from its cache while a new grant of that object is still in transit. The
 * leader must then ignore the report, because the mount will cache the object again (rule 8 of
 * docs/internals/leases.md). */
#ifndef RFS_REPLICA_UNSEEN_GRANTS_H
#define RFS_REPLICA_UNSEEN_GRANTS_H

#include <stddef.h>
#include <stdint.h>

/* Initialize the struct with zeros. Each grant is stored with its *serial*: the sequence number of the leader's message
 * that carried the grant to the mount. */
struct unseen_grants {
	struct unseen_grant *at; /* sorted by serial number */
	size_t n, cap;
	/* The highest serial number of any grant that was removed from `at`. */
	uint64_t forgotten;
};

void unseen_grants_free(struct unseen_grants *u);
void unseen_grants_add(struct unseen_grants *u, uint64_t object, uint64_t serial);
/* Record that the mount has received all messages up to the serial number `seen`. */
void unseen_grants_confirm(struct unseen_grants *u, uint64_t seen);
/* Whether a message with a serial number above `seen` may have granted `object` to the mount. */
bool unseen_grants_may_have(const struct unseen_grants *u, uint64_t object, uint64_t seen);

#endif
