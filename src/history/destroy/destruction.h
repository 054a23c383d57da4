/* The state that destroy.c, destroy_steps.c and destroy_copies.c share. */
#ifndef RFS_HISTORY_DESTROY_DESTRUCTION_H
#define RFS_HISTORY_DESTROY_DESTRUCTION_H

#include "destroy_sets.h"

/* The state of one `raftctl destroy`. The caller sets the members up to `ctx`, and leaves the rest zero. */
struct destruction {
	/* The key to destroy, without slashes at its ends. "" is the whole tree. */
	const char *key;
	bool is_recursive, deletes_key;
	/* Send an operation to the cluster, and return its error or 0. *res is valid until the next call. */
	int (*execute)(void *ctx, const struct fs_op *op, struct fs_result *res);
	/* Wait a moment for the leader to free removed files. Returns false to give up. */
	bool (*pause)(void *ctx);
	void *ctx;

	/* The error of the first failed operation. No more operations are sent after a failure. */
	int error;
	/* All inodes that have ever had the key's name, or with is_recursive a name below it. */
	struct destroy_numbers inodes;
	/* The inodes of all directories that have ever been the key's parent. Empty if the key was always a
	 * directory. */
	struct destroy_numbers parents;
	/* The indexes of the log entries that replaced the key's inode with another inode, as a rename does. */
	struct destroy_numbers replacements;
	bool was_dir; /* the key is or was a directory */
	/* The names of `inodes` other than the key. `kept` has those that still exist, and `former` has the removed
	 * ones. */
	struct destroy_paths kept, former;
	/* The paths of the files in .raft/keys that are among `inodes`. Unsorted. */
	struct destroy_paths table_files;

	/* destroy_find() sets the next three members, and destroy_execute() uses them. */

	/* Removed files that were certainly copies of the key. They are destroyed too. */
	struct destroy_numbers copies;
	struct destroy_paths copy_names; /* the names that these copies had */
	/* Files that may be copies of the key, and copies that still exist. They are only reported. */
	struct destroy_paths suspects;

	/* How many removed files are still open in programs. Their names are unknown, so any of them may hold the
	 * value. */
	uint64_t open_files;
	/* The index of the log entry that makes the nodes scrub their disks, that is, erase overwritten values. */
	uint64_t scrub_index;
};

#endif
