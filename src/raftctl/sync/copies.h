/* The copies in the state directory (state.h). A copy is complete once it has its sum. */
#ifndef RFS_RAFTCTL_SYNC_COPIES_H
#define RFS_RAFTCTL_SYNC_COPIES_H

#include "../../sync/tree.h"
#include "state.h"

#define COPY_SAME_ID UINT32_MAX

/* The option --owner. COPY_SAME_ID: as in the cluster. */
struct copy_owner {
	uint32_t uid, gid;
};

struct copy_name {
	char text[32];
};
struct copy_name copy_name(uint64_t copy);
/* The disk_digest() that the copy should have; 0: there is no such copy. */
uint64_t copy_sum(const struct state_dir *s, uint64_t copy);
bool copy_is_intact(const struct state_dir *s, uint64_t copy);
bool copies_have_sum(const struct state_dir *s, uint64_t sum);

/* If the user has closed DIR to others, close the top directory of all later copies in the same way. */
int copies_keep_closed(const struct state_dir *s);
/* -EEXIST: the version would displace a file that the user has added to DIR. */
int copy_fetch(const struct state_dir *s, uint64_t copy, const struct sync_cluster *c,
               const struct sync_tree *t, struct copy_owner owner, struct rfs_err *err);
/* Make a copy from a local tree. */
int copy_adopt(const struct state_dir *s, uint64_t copy, int at, const char *name);
/* Record the sum of a copy that has changed. */
int copy_seal(const struct state_dir *s, uint64_t copy);
void copy_remove(const struct state_dir *s, uint64_t copy);
/* Remove all other copies, except copy 0. */
void copies_keep_only(const struct state_dir *s, const uint64_t *copies, size_t n);

#endif
