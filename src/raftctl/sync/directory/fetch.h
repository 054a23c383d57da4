/* Turns a version in the cluster into a manifest. Only the files that no copy has are read. */
#ifndef RFS_RAFTCTL_SYNC_FETCH_H
#define RFS_RAFTCTL_SYNC_FETCH_H

#include "../../../sync/tree.h"
#include "attributes.h"

struct fetch {
	const struct sync_cluster *cluster;
	const struct sync_tree *tree;
	const struct state_dir *state;
	struct copies *copies;
	struct manifest files; /* the caller frees it, also after an error */
};

/* Fill f->files with the names and types. */
int fetch_names(struct fetch *f, struct rfs_err *err);
/* Write the contents into the pack, and add the attributes. Errors: those of sync_tree_read() and of the disk. */
int fetch_contents(struct fetch *f, struct copy_owner owner, struct rfs_err *err);

#endif
