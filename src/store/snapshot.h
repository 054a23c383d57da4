/* Snapshots: copy a whole store to another node. The sender reads its store as a sequence of
 * snapshot chunks; the receiver imports them into a new store beside its own, and then replaces its
 * own store by the new one. docs/internals/snapshot-format.md specifies the chunks and the steps of the
 * replacement.
 *
 * A node that installs a snapshot does this, in this order:
 *
 *   1. store_import_begin(), store_import_chunk() for each chunk, store_import_finish()
 *   2. store_choose_import(), store_close() for its own store, store_open()
 *   3. wal_reset() to the snapshot's position, unless its log contains the entry at that position
 *   4. report to the leader that the snapshot is installed
 *
 * Before step 2 the node can give up at any time: it calls store_import_abandon(), or just ignores
 * a finished import, which the next store_import_begin() or store_open() removes. If the node
 * crashes between steps 2 and 3, it sees that at the next start: store_applied() equals
 * store_installed(), and the log does not contain that entry. Then it continues with step 3. */
#ifndef RFS_STORE_SNAPSHOT_H
#define RFS_STORE_SNAPSHOT_H

#include "../base/buf.h"
#include "store.h"

#define STORE_SNAPSHOT_CHUNK_BYTES_MAX (256u << 10)
/* A chunk with a single record may be larger, because a name in the table of keys has its key. */
#define STORE_SNAPSHOT_RECORD_BYTES_MAX (2u << 20)

struct store_snapshot_info {
	struct raft_pos pos; /* position of the last log entry that the snapshot contains */
	uint64_t digest;
	struct store_counts counts;
};

/* ---- sending ---- */

struct store_snapshot;

/* Take a snapshot of the store at its applied position; the store may change afterwards. Commits
 * the open batch. Nothing is copied, but while the snapshot is open, records that are overwritten
 * or deleted still occupy disk space. `chunk_bytes`: the largest size of a chunk, unless a single
 * record is larger; 0: STORE_SNAPSHOT_CHUNK_BYTES_MAX. Only tests use smaller chunks.
 *
 * Thread: open and close: the store's owner. next and seek: any thread, one at a time, while the
 * owner uses the store. */
[[nodiscard]] int store_snapshot_open(struct store *s, size_t chunk_bytes,
                                      struct store_snapshot **out, struct rfs_err *err);
/* Leave out the past (model/past.h), and the contents of files without a name. The digest in the chunks
 * may then differ from that of the store. Call this before the first chunk is read. */
void store_snapshot_omit_past(struct store_snapshot *sn);
/* Leave out all but the members, the protocol version and the epoch, for a witness. The receiver gets a
 * store with an empty root. Call this directly after store_snapshot_open(). */
void store_snapshot_make_bare(struct store_snapshot *sn, uint64_t epoch);
/* Commit the open batch, and save the newest events of keys (watch_backlog.h) as a flush does. */
void store_save_events(struct store *s);
/* Include the events that were saved directly before store_snapshot_open(), if the protocol version
 * allows that. The chunks then differ between nodes. Call this before the first chunk is read. */
void store_snapshot_add_events(struct store_snapshot *sn);
/* Close and free a snapshot, which may be NULL. Call this before store_close(). */
void store_snapshot_close(struct store_snapshot *sn);
const struct store_snapshot_info *store_snapshot_info(const struct store_snapshot *sn);

/* Replace the contents of `out` by the next chunk of a snapshot, and return 1; 0: no more chunks.
 * Every node makes the same chunks from the same state. Errors: RFS_ECORRUPT, -EIO; then close the
 * snapshot. */
[[nodiscard]] int store_snapshot_next(struct store_snapshot *sn, struct buf *out,
                                      struct rfs_err *err);

/* Let store_snapshot_next() continue with chunk `seq`, counted from 0, for instance after a lost
 * connection. -EINVAL: neither this chunk nor the one before it was read yet. */
[[nodiscard]] int store_snapshot_seek(struct store_snapshot *sn, uint64_t seq);

/* ---- receiving ---- */

struct store_import;

/* Begin to build a new store beside the one in `dir`, and remove what an earlier import left there.
 * With opts->engine, build it in that engine, which must be empty, and ignore `dir`. Of `opts`,
 * only `engine` and version_max are used. Errors: as store_open(), and -EEXIST if the engine
 * contains records. Thread: for all functions below: any thread, one at a time. They may block. */
[[nodiscard]] int store_import_begin(struct store_import **out, const char *dir,
                                     const struct store_opts *opts, struct rfs_err *err);

/* Begin an import that checks all records, but stores none. */
struct store_import *store_import_begin_check(void);

/* Add the next snapshot chunk to the new store. Returns 0, or 1 after the last chunk.
 *
 * After these errors the import can continue with the next chunk of this snapshot:
 *   RFS_EPROTO    the chunk is valid, but it is not the next one of this snapshot
 *   RFS_ECORRUPT  the chunk was damaged on the way
 *
 * Other errors end the import, and so does an RFS_ECORRUPT that says the snapshot itself is wrong;
 * every later call returns the same error again. RFS_EVERSION: this program does not know the
 * format, or does not support the cluster's protocol version. */
[[nodiscard]] int store_import_chunk(struct store_import *im, const void *p, size_t n,
                                     struct rfs_err *err);

/* Write the new store to disk, so that store_switch() can use it. With opts->engine: store_open()
 * can then open that engine. -EINVAL: the last chunk is missing. Takes `im`; after an error the new
 * store is removed. */
[[nodiscard]] int store_import_finish(struct store_import *im, struct rfs_err *err);
/* Stop an import, and remove the incomplete new store. Takes `im`, which may be NULL. */
void store_import_abandon(struct store_import *im);

/* Replace the store in `dir`, which must be closed, by the finished import. If this fails or the
 * process crashes, the next store_open() finds either the old store or the new one, complete.
 * -ENOENT: there is no finished import. Blocks. */
[[nodiscard]] int store_switch(const char *dir, struct rfs_err *err);
/* The first step of store_switch(), for which the old store may still be open. The next store_open()
 * does the rest. If the disk has no room, the old store remains valid. */
[[nodiscard]] int store_choose_import(const char *dir, struct rfs_err *err);

#endif
