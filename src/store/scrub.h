/* A *scrub* erases overwritten and deleted values from the disk, after `raftctl destroy`. These functions do that for
 * the store's files. Call them on the thread that owns the store, unless a comment says otherwise. */
#ifndef RFS_STORE_SCRUB_H
#define RFS_STORE_SCRUB_H

#include "store.h"

/* The index of the last log entry that asked all nodes to erase overwritten values from their disks (FS_OP_SCRUB); 0 if
 * there was none. */
raft_index store_scrub_wanted(const struct store *s);
/* The log index up to which this node has erased overwritten values from the store's files. It survives a restart, but
 * is not part of Raft snapshots. */
raft_index store_scrubbed(const struct store *s);

/* After the entry `index` is flushed, erase the overwritten values in these steps:
 *
 *   1. store_scrub_begin() discards the old values that watches could still get.
 *   2. Wait while store_scrub_must_wait() is true: Raft snapshots or read-only views from before step 1 are open.
 *   3. store_scrub_work() rewrites the database. Like store_reclaim(), it may run on any thread. After an error, call
 *      it again later. -EAGAIN means that only the deletion of old files is missing.
 *   4. Call store_scrub_end() after step 3 has succeeded. */
void store_scrub_begin(struct store *s, raft_index index);
bool store_scrub_must_wait(const struct store *s);
[[nodiscard]] int store_scrub_work(struct store *s, raft_index index, struct rfs_err *err);
void store_scrub_end(struct store *s, raft_index index);

/* When a Raft snapshot replaces this store, rename it to DIR.replaced-TIME instead of deleting it. */
[[nodiscard]] int store_keep_when_replaced(struct store *s, struct rfs_err *err);

/* Search for an old copy of the node's data, because `raftctl destroy` does not erase values from such a copy. A copy
 * is a directory that fsdir_rename_aside() has renamed to NAME.WORD-TIME. The search covers renamed copies of the
 * store's directory, of its parent, and of its grandparent. Writes the copy's path to the `size` bytes of `path`, or ""
 * if there is none. */
void store_find_set_aside(const struct store *s, char *path, size_t size);

#endif
