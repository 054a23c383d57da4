/* Downloads a version of the synced directory from the cluster, and builds its list of files. Files that this host has
 * already stored for an earlier version are not downloaded again. */
#ifndef RFS_SYNC_DIRECTORY_FETCH_H
#define RFS_SYNC_DIRECTORY_FETCH_H

#include "../tree.h"
#include "attributes.h"

struct fetch {
	struct cluster *cluster;
	const struct sync_tree *tree;
	const struct state_dir *state;
	struct copies *copies;
	struct manifest files; /* the result; the caller frees it, even after an error */
};

/* Fill f->files with the paths and types of the version's files. */
[[nodiscard]] int fetch_names(struct fetch *f, struct rfs_err *err);
/* Download the contents of the files into sync's state file (pack.h). Also record in f->files which owner and mode each
 * file gets on this host. Errors: those of sync_tree_read(), and disk errors. */
[[nodiscard]] int fetch_contents(struct fetch *f, struct copy_owner owner, struct rfs_err *err);

#endif
