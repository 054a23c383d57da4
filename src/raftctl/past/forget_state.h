/* What to destroy (forget.h), and what has been found so far. */
#ifndef RFS_RAFTCTL_PAST_FORGET_STATE_H
#define RFS_RAFTCTL_PAST_FORGET_STATE_H

#include "../../model/op.h"

struct forget_numbers {
	uint64_t *at;
	size_t n, cap;
};

struct forget_paths {
	char **at; /* sorted */
	size_t n, cap;
};

/* The caller sets the members up to `ctx`, and zeros. */
struct forget {
	const char *key; /* without slashes at its ends; "": the whole tree */
	bool is_recursive, deletes_key;
	/* Execute an operation, and return its outcome. The result is borrowed until the next call. */
	int (*execute)(void *ctx, const struct fs_op *op, struct fs_result *res);
	/* Wait a moment for the leader to free removed files. Returns false to give up. */
	bool (*pause)(void *ctx);
	void *ctx;

	struct forget_numbers inodes;  /* that have had the name, or a name below it */
	struct forget_numbers parents; /* the directories in which a file has had the name */
	/* The log entries that have given such a name to another inode, as a rename does. */
	struct forget_numbers replacements;
	bool was_dir; /* a directory has had the name */
	/* The other names of these inodes: those that they still have, and former ones. */
	struct forget_paths kept, former;
	struct forget_paths
	        table_files; /* those of `inodes` that are in the table of keys; unsorted */
	/* Other files with a value of the key. forget_find() sets these, and forget_destroy() uses them. */
	struct forget_numbers
	        copies; /* certain copies that no longer exist: they are destroyed too */
	struct forget_paths copy_names; /* of `copies` */
	struct forget_paths suspects; /* files that may be copies, or that still exist: they stay */
	uint64_t open_files;          /* removed files with unknown names that programs still use */
	uint64_t scrub_index;         /* the nodes must scrub up to this log entry */
};

#endif
