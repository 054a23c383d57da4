/* Erases the values of a key from the replicated state, with the operations PAST_TRACE, PAST_DRAIN, PAST_DESTROY and
 * SCRUB (docs/internals/past.md, "Destroying"). After a failure, it is safe to start again with a new struct
 * destruction. */
#ifndef RFS_HISTORY_DESTROY_DESTROY_H
#define RFS_HISTORY_DESTROY_DESTROY_H

#include "../../base/dialog.h"
#include "../../model/text_list.h"
#include "../../cluster/cluster.h"

struct destroy_numbers {
	uint64_t *at;
	size_t n, cap;
};

/* A member that stores files. It is done once it has *scrubbed* its disk: erased the overwritten values from it. */
struct scrubbing_node {
	raft_id id;
	bool is_done, answers, is_standby;
	uint64_t heard_ms, free_bytes, store_bytes;
	char address[WIRE_TEXT_MAX], set_aside[WIRE_TEXT_MAX];
	char file_system[sizeof((struct wire_status){0}.file_system)];
	struct wire_backup_report backup;
};

/* The state of one `raftctl destroy`. The caller sets the members up to `must_exist`, and leaves the rest zero. */
struct destruction {
	/* The key to destroy, without slashes at its ends. "" is the whole tree. */
	const char *key;
	bool is_recursive, deletes_key;
	struct cluster *cluster;
	const struct dialog *dialog;
	/* Fail with -ENOENT if nothing is found, unless an earlier command has destroyed this key. */
	bool must_exist;
	size_t n_links; /* how many destroy_warn_of_links() has warned of */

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
	struct text_list kept, former;
	/* The paths of the files in .raft/keys that are among `inodes`. Unsorted. */
	struct text_list table_files;

	/* destroy_find() sets the next three members, and destroy_execute() uses them. */

	/* Removed files that were certainly copies of the key. They are destroyed too. */
	struct destroy_numbers copies;
	struct text_list copy_names; /* the names that these copies had */
	/* Files that may be copies of the key, and copies that still exist. They are only reported. */
	struct text_list suspects;

	/* How many removed files are still open in programs. Their names are unknown, so any of them may hold the
	 * value. */
	uint64_t open_files;
	/* The index of the log entry that makes the nodes scrub their disks, that is, erase overwritten values. */
	uint64_t scrub_index;
	struct scrubbing_node nodes[WIRE_MEMBERS_MAX];
	size_t n_nodes;
	uint64_t progress_ms; /* when to report the progress next; 0: the clock has not started */
};

/* The stages, in their order. Errors: those of cluster_wait(). */

/* Finds the files to destroy, and changes nothing. */
[[nodiscard]] int destroy_find(struct destruction *f);
/* Returns whether the key names a directory, although is_recursive is not set. */
bool destroy_needs_recursion(const struct destruction *f);
/* Warn of each symbolic link at or below the key whose target may be elsewhere, and therefore keeps its values. */
int destroy_warn_of_links(struct destruction *f);
bool destroy_has_found_nothing(const struct destruction *f);
[[nodiscard]] int destroy_execute(struct destruction *f);
/* Wait at most `wait_ms` until every node has scrubbed its disk, and fill f->nodes. Does not wait for a node that has
 * been silent for the cluster's timeout. */
void destroy_await_scrubs(struct destruction *f, uint64_t wait_ms);
void destroy_free(struct destruction *f);

#endif
