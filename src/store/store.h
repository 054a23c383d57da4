/* The replicated state machine: the tree of files with their contents, and the clients' sessions
 * and locks. It stores them as records in an ordered key-value engine: RocksDB, with RocksDB's own
 * write-ahead log switched off, because the Raft log does that job.
 *
 * Applying a command is deterministic: every node that applies the same commands at the same
 * positions has the same records. So every decision that depends on the state is made here and not
 * by the client: O_EXCL, the offset of an append, whether a directory is empty, RENAME_NOREPLACE.
 * The engine writes everything that a batch of commands changed, and the applied position, in one
 * atomic step.
 *
 * Other layers use this header, access.h, past.h, scrub.h, check.h, footprint.h, watch_backlog.h and
 * snapshot.h. The folders implement them. Each folder builds only on those before it in this list, and no files
 * call each other in a circle:
 *
 *   records/   record: the format; state: get, put and the digest; queue: work in small steps;
 *              parts: long strings; steady: the cluster's clock; store_limits.h;
 *              authors; past_record: the format of the past; notes: what an entry has changed
 *   snapshot/  chunk: the format; store_dirs: the directories on disk; snapshot: send; import: receive
 *   sessions/  session: sessions and their replies; lock_table, lock: locks and their rules
 *   inodes/    quota; inode; zones: the table of rights;
 *              content, file: a file's bytes; xattr, acl: extended attributes;
 *              owner: the owning session and the time to live
 *   names/     dentry: find a name; prefetch; dir_paths: cached paths; trie, sorted: sorted names;
 *              dir: change a directory;
 *              names: from an inode to its names; report: events; table_lookup: read the table of keys
 *   lifetime/  what happens to an inode without a name: inode_free, linger, pending_unlinks,
 *              orphan, tree; load: an inode as operations see it; old_chunks: delete them in steps
 *   past/      images: old values of records; points; keep: make both; drop: make room;
 *              past_tree, past_rights: read a point;
 *              changes: compare two; usage: what has the bytes; traces: find what to destroy
 *   watch_backlog/
 *              summary; backlog: the latest events of keys (store_history_*); compaction
 *   keys/      files as keys: path, search, missed, revisions, rewind;
 *              key_tree, listings: sorted keys for pages; naming: add or remove a name;
 *              removal: remove many keys, or the files of a session;
 *              table: add to the table of keys; spelling: which keys the files of mounts are
 *   ops/       the operations: common/ has their rights and trials; files/, etcd/ and past/; cluster/ for
 *              sessions, locks and rules; execute: calls an operation; footprint: the cached objects it changes
 *   machine/   entry, apply, membership, version, epoch: log entries; read; flush; scrub;
 *              verify, check; store: open and close
 *
 * older/ has what only log entries of earlier protocol versions need; records/versions.h lists the differences.
 * The other folders call into it, and a reader of today's code can skip it.
 *
 * Record formats: docs/internals/store-format.md. Thread: all functions are for the thread that opened the
 * store (the "owner"), unless their comment names another one. */
#ifndef RFS_STORE_STORE_H
#define RFS_STORE_STORE_H

#include <stddef.h>
#include <stdint.h>
#include "../entry/entry.h"
#include "../base/err.h"
#include "../model/command.h"
#include "../model/op.h"

struct store;
struct store_engine;

/* The size of a file chunk in bytes. A write replaces every chunk that it touches, so small writes
 * are cheapest with chunks of 16 KiB; large reads and writes would be cheapest with 64 KiB. */
#define STORE_CHUNK_BYTES          16384u
#define STORE_INLINE_BYTES         4096u /* a file up to this size is stored in its inode's record */
#define STORE_MEMBERSHIP_BYTES_MAX 65536u
#define STORE_REPLY_DATA_MAX       65536u /* bytes of data in a stored reply */
#define STORE_EVENTS_BYTES         (128u << 20)

/* A change of a file or directory by a command. Events for clients are made from this. */
struct store_change {
	raft_index index; /* index of the log entry */
	enum store_change_kind kind;
	uint64_t ino, parent;   /* parent: the directory that contains the file */
	struct fs_str path;     /* empty: it is too long, or the file has too many names */
	uint64_t old_parent;    /* RENAME: the directory before the change; otherwise 0 */
	struct fs_str old_path; /* RENAME: the path before the change; otherwise empty */
	uint64_t owner;         /* the session that owns the file; 0: none */
	uint64_t version;       /* of the file, after the change */
	uint64_t session;       /* session of the command that made the change; 0: none */
	uint32_t mode;          /* permissions and file type */
	/* Who has caused it: see store_author_name(); the uid plus 1. 0: not known. */
	uint64_t author, author_uid;
	uint64_t program, user; /* numbers of names, like `author` */
	uint64_t zone;  /* of the file, plus 1; 0: it is a directory of the table of rights */
	bool is_silent; /* see wire_watch.with_silent */
};

/* The end of the wait for a lock. `asked`, or `session` and `seq`, identify the request. */
struct store_lock_news {
	uint64_t session, seq;
	uint64_t ino;
	raft_index asked; /* index of the log entry that requested the lock */
	int err; /* 0: the lock is granted; -EINTR: cancelled; RFS_ESESSION: the session ended */
	uint64_t token; /* index of the log entry that granted the lock; 0: not granted */
};

struct store_opts {
	/* Open the engine with this function and ignore `dir`; NULL: open RocksDB in `dir`. Tests
	 * use this to keep everything in memory. */
	struct store_engine *(*open_engine)(void);
	/* Only read the store. `dir` must be the path that store_locate() has found. */
	bool read_only;
	bool opens_without_room; /* see store_is_unwritable() */
	/* Open an empty store that keeps nothing, in place of the damaged one in `dir`. */
	bool is_placeholder;
	/* Use this engine and ignore `dir`. The caller keeps the engine: store_close() does not
	 * close it. The simulator uses this to keep a node's disk while the node restarts. */
	struct store_engine *engine;
	/* Highest protocol version that this node supports; 0: FS_VERSION_MAX. */
	uint32_t version_max;
	uint64_t memory_bytes; /* for changes that are not flushed, and for caches; 0: 64 MiB */
	uint64_t memory_bytes_max; /* if this is more, the memory grows with the files up to here */
	uint64_t events_bytes; /* for watch_backlog.h; 0: STORE_EVENTS_BYTES */
	/* Called by store_apply() for each change of a file or directory. May be NULL. */
	void (*on_change)(void *ctx, const struct store_change *c);
	/* Called by store_apply() when a request for a lock no longer waits: it was granted or
	 * cancelled, or its session has ended. One log entry can do that to many. May be NULL. */
	void (*on_lock)(void *ctx, const struct store_lock_news *news);
	/* Called by store_apply() and store_commit() each time that they have read or written `slice_records` further
	 * records. The owner may do other work in this call, but may use only the functions that take a
	 * const store. Of these, store_applied() and store_get_digest() describe the state before the
	 * entry, and the others may show a part of the entry. */
	void (*on_slice_end)(void *ctx);
	uint32_t slice_records; /* 0: entries are applied in one piece */
	void *ctx;
};

/* Open the store in `dir`, or create it; the directory above `dir` must exist. If the last process
 * crashed while it received or installed a snapshot, the installation is first completed or undone.
 * Errors: RFS_ECORRUPT; RFS_EVERSION: a newer program wrote the store, or the cluster's protocol
 * version is above version_max; -EBUSY: another process has the store open; other negative
 * errno. */
[[nodiscard]] int store_open(struct store **out, const char *dir, const struct store_opts *opts,
                             struct rfs_err *err);

#define STORE_PATH_MAX 4096

/* Find the directory that store_open() would use for the store in `dir`; change nothing.
 * Returns 0 or a negative errno. */
enum store_source {
	STORE_IN_PLACE, /* `dir` itself */
	STORE_RECEIVED, /* a complete snapshot beside `dir`, which store_open() would move to `dir` */
	STORE_MISSING, /* there is no store; store_open() would create one in `dir` */
};
[[nodiscard]] int store_locate(const char *dir, enum store_source *source,
                               char path[STORE_PATH_MAX], struct rfs_err *err);

/* Close the store. Committed commands are flushed first; commands that were applied but not
 * committed are dropped. Takes `s`, which may be NULL. */
void store_close(struct store *s);

/* Close the store as if its process had crashed: nothing is committed or flushed. Only for a store
 * with store_opts.engine. Takes `s`. */
void store_abandon(struct store *s);

/* The position of the last applied log entry. After a restart it can be lower than before: then the
 * caller must apply the entries after it again. */
struct raft_pos store_applied(const struct store *s);

/* Apply the log entry at position `pos`, which must be the next one. `cmd` NULL, or cmd->op NULL:
 * the entry contains no command, and only the position changes.
 *
 * *res is the reply for the client; res->data is borrowed until the next call. If the command has a
 * session, the reply is stored with it: a repeated command changes nothing and gets the stored
 * reply. With these errors the command has changed nothing:
 *   -EINVAL         the command is malformed or of an unknown kind
 *   RFS_ESESSION    the session does not exist, or belongs to another certificate
 *   RFS_EUNKNOWN    the command was applied before, and its reply has been deleted
 *   RFS_EBUSYLIMIT  the client must send the same command again later: it has not acknowledged 4096
 *                   replies, or chunks or trees that this command needs removed are still being deleted
 *
 * Returns 0, or a negative error of the engine; then the store must not be used any more. */
[[nodiscard]] int store_apply(struct store *s, struct raft_pos pos, const struct store_cmd *cmd,
                              struct fs_result *res, struct rfs_err *err);

/* Apply a log entry of any kind but RAFT_ENTRY_MIGRATED. `cmd` is the decoded command, if the entry has one. */
[[nodiscard]] int store_apply_entry(struct store *s, const struct raft_entry *e,
                                    const struct store_cmd *cmd, struct fs_result *res,
                                    struct rfs_err *err);

/* Prepare to apply up to STORE_PREFETCH_MAX operations. This only makes store_apply() faster: it
 * changes nothing, reads no disk, and accepts any operation. */
#define STORE_PREFETCH_MAX 64u
void store_prefetch(struct store *s, const struct fs_op *ops, size_t n);

/* Apply a log entry that contains a membership configuration. The store keeps the latest one, as
 * bytes that it does not interpret; they are part of the digest and of every snapshot. `pos` and
 * errors are as for store_apply(). -EFBIG: there are more than STORE_MEMBERSHIP_BYTES_MAX bytes,
 * and the store must not be used any more. */
[[nodiscard]] int store_set_membership(struct store *s, struct raft_pos pos, const void *conf,
                                       size_t len, struct rfs_err *err);

/* The latest membership configuration and its position; 0 bytes at position 0 if there is none.
 * *conf is borrowed until the next store_set_membership(). */
void store_get_membership(const struct store *s, struct raft_pos *pos, const void **conf,
                          size_t *len);

/* Apply a log entry that raises the cluster's protocol version to `version`, unless it is higher
 * already. `pos` and errors are as for store_apply(); RFS_EVERSION: the version is above
 * version_max, so this node cannot apply any further entry.
 *
 * store_apply() replies -EINVAL to an operation of a later version, as older nodes do. If a version
 * changes what an existing operation does, that must depend on store_version() too;
 * tests/unit/test_released_logs.c fails otherwise. */
[[nodiscard]] int store_set_version(struct store *s, struct raft_pos pos, uint32_t version,
                                    struct rfs_err *err);
uint32_t store_version(const struct store *s); /* the cluster's protocol version */

/* The log index at which the last restore or recovery has continued; 0: there was none. */
uint64_t store_epoch(struct store *s); /* only the first call reads a record */
/* A number for a new epoch: the date in steps of 10 microseconds. On average, a cluster uses less than
 * one log index and one inode number in that time, so no cluster has used this number or a higher one,
 * whether it is the original or was restored from the same backup. If the date is certainly wrong,
 * returns a number that is far above those of `s`, and depends on `random`. */
uint64_t store_choose_epoch(const struct store *s, uint64_t date_ns, uint64_t random);
/* Begin a new epoch in the store of a stopped node. Log indexes and inode numbers continue at
 * start.index, all sessions of clients end, and `conf` becomes the membership configuration. The
 * store then counts as an installed snapshot. Does not commit. Errors: as store_apply(). */
[[nodiscard]] int store_begin_epoch(struct store *s, struct raft_pos start, const void *conf,
                                    size_t len, uint64_t date_ns, struct rfs_err *err);

/* The bytes of the last FS_OP_ROSTER_SET; borrowed until the next store_apply(). */
struct store_roster {
	const void *data;
	size_t len;
	uint64_t hash; /* 0 if there are no bytes */
};
struct store_roster store_get_roster(const struct store *s);

/* The name of the author with this number; "": not known. Borrowed until store_close(). */
struct fs_str store_author_name(const struct store *s, uint64_t number);

/* For messages: append the path of the inode's oldest name to `out`; for the root, nothing. Returns false
 * if the inode does not exist, has no name, or has a path that is too long. Checks no rights. */
bool store_find_path(struct store *s, uint64_t ino, struct buf *out);

/* The quota of the whole cluster; 0: no limit. */
uint64_t store_quota_bytes_max(const struct store *s);
uint64_t store_quota_inodes_max(const struct store *s);

/* Commit the batch: everything that was applied since the last commit. After a crash, the store
 * contains a batch completely or not at all. (store_read() also sees commands that are not
 * committed yet.) A commit only changes memory. It fails if the store has failed before. */
[[nodiscard]] int store_commit(struct store *s, struct rfs_err *err);

/* Execute an operation that only reads. res->data is borrowed until the next call. res->err is the
 * outcome, such as -ENOENT or -EINVAL. Returns 0, or a negative error of the engine. */
[[nodiscard]] int store_read_as(struct store *s, struct fs_caller caller, const struct fs_op *op,
                                struct fs_result *res, struct rfs_err *err);
/* The same with all rights, for reads that no client has asked for. */
[[nodiscard]] int store_read(struct store *s, const struct fs_op *op, struct fs_result *res,
                             struct rfs_err *err);

/* An FS_OP_ETCD_READ of many keys would delay other clients, so store_read() sets res->err to
 * -E2BIG. A reader is a read-only view of the store at the time of this call, and allows much
 * larger reads. Any thread may pass a reader to store_read(), but only one thread at a time. The
 * owner thread opens a reader after store_commit(), and closes the reader before the store. */
struct store *store_reader_open(struct store *s);
void store_reader_close(struct store *reader);
/* Before a reader of `s` executes `op`, move the listings (keys/listings.h) that it can use from `s` to
 * the reader. Afterwards, move them back, together with those that the reader has made. */
void store_reader_borrow_listings(struct store *reader, struct store *s, struct fs_caller caller,
                                  const struct fs_op *op);
void store_reader_return_listings(struct store *reader, struct store *s);
/* If a reader executes an FS_OP_ETCD_READ whose bytes_max exceeds ETCD_RESULT_BYTES_MAX, it defers
 * most values (struct etcd_key), and sets res->value to their total size. This function appends a part
 * of such a value to `out`. Errors: as for store_read(). */
[[nodiscard]] int store_reader_get_value(struct store *reader, uint64_t ino, uint64_t offset,
                                         uint64_t len, struct buf *out, struct rfs_err *err);
void store_reader_free_result(struct store *reader); /* if the reader stays open for its values */

/* A checksum of all replicated records, as of `pos`. Equal states have equal digests, whatever the
 * order in which their records were written. Every change updates the digest, so this call costs
 * nothing. */
struct store_digest {
	struct raft_pos pos;
	uint64_t value;
};
void store_get_digest(const struct store *s, struct store_digest *d);

/* Read all records, compute the digest again, and check that the records agree with each other
 * (links, sizes, files without names). Returns 0, or RFS_ECORRUPT for the first contradiction.
 * Slow: calls `told`, unless it is NULL, from time to time with the number of bytes read so far. */
[[nodiscard]] int store_verify(struct store *s, void (*told)(void *ctx, uint64_t bytes), void *ctx,
                               struct rfs_err *err);

bool store_session_known(const struct store *s, uint64_t id); /* whether it is open */
void store_each_session(struct store *s, void (*each)(void *ctx, uint64_t id, uint64_t timeout_ms),
                        void *ctx);

/* Whether the session is open and belongs to a client. The others are leases of etcd's API. */
bool store_session_has_client(const struct store *s, uint64_t id);
uint64_t store_session_of_lease(const struct store *s, uint64_t lease); /* 0: there is none */
uint64_t store_session_timeout_ms(const struct store *s, uint64_t id);  /* 0: it is not open */

/* A suspended session is not open, so the functions above ignore it. It keeps its stored replies, and the locks that no
 * other client has wanted (docs/internals/mount-design.md). */
enum store_suspension {
	STORE_NOT_SUSPENDED,
	STORE_SUSPENDED,
	STORE_SUSPENDED_WITH_FILES, /* it still keeps files without a name */
	STORE_RESUMED,              /* another session has inherited from it */
};
enum store_suspension store_session_suspension(struct store *s, uint64_t id);
size_t store_sessions_count_suspended(const struct store *s);
/* `each` may end the session. */
void store_each_suspended_session(struct store *s, void (*each)(void *ctx, uint64_t id), void *ctx);

/* The time of the last command on the cluster's steady clock (steady.c); after store_open(), up to
 * a second less. 0: that clock does not run yet, and the date takes its place. */
uint64_t store_steady_ns(const struct store *s);
/* Whether the leader must propose a command, so that a restart does not set the steady clock back
 * by much. `steady_ns`: the present time. */
bool store_steady_is_behind(struct store *s, uint64_t steady_ns);

/* Get up to `most` files whose time to live has passed at the steady time `time_ns`. Returns their
 * number. */
size_t store_get_expired(struct store *s, uint64_t time_ns, uint64_t *inos, size_t most);

/* Whether `session` is open and its command with number `seq` has not been applied yet. */
bool store_session_is_new(const struct store *s, uint64_t session, uint64_t seq);
/* Get the highest `lowest` and `seq` of the applied commands of a session; zeros: it is not open. */
void store_session_get_numbers(const struct store *s, uint64_t session, uint64_t *lowest,
                               uint64_t *seq);

/* The number of lingering files: files without a name that are kept for a while, because a program
 * on some host may still read them. */
uint64_t store_lingering(const struct store *s);
/* A file lingers for at least this time; less if more files or bytes than these linger. */
#define STORE_LINGER_NS         (30ll * 1000 * 1000 * 1000)
#define STORE_LINGER_INODES_MAX 65536u
#define STORE_LINGER_BYTES_MAX  (64ull << 20)
/* Call `each` for the files that began to linger after log entry `after`, the oldest first. After
 * `most` files, stop at the end of an entry. Returns the index of the last entry that is covered. */
typedef void store_lingering_fn(void *ctx, uint64_t ino, uint64_t index, uint64_t bytes);
uint64_t store_each_lingering(const struct store *s, uint64_t after, uint64_t most,
                              store_lingering_fn *each, void *ctx);

/* Whether a TRIM command would delete something at the time `time_ns`: lingering files that are too
 * old or too many, or remains of large files and directories that were removed. */
bool store_has_to_free(const struct store *s, uint64_t time_ns);

/* Large files and directories are removed in steps, by many log entries. This struct says what
 * remains to be done. */
struct store_freeing {
	/* Files that were removed or truncated, and whose chunks are not all deleted yet. */
	uint64_t contents;
	uint64_t trees;       /* directories that were removed and still contain names */
	uint64_t chunks;      /* file chunks deleted since the store was opened */
	uint64_t chunks_most; /* highest number of file chunks that one log entry has deleted */
	bool has_pending_unlinks;   /* some files of a large removal are not lingering files yet */
};
void store_get_freeing(const struct store *s, struct store_freeing *f);
bool store_has_to_sort(const struct store *s); /* TRIM commands must sort the names of a directory */

struct store_counts {
	uint64_t inodes, bytes, sessions; /* bytes: sum of the file sizes */
};
void store_get_counts(const struct store *s, struct store_counts *c);

/* The work that the store has done since it was opened: records that it has read, written and
 * skipped, and paths that it has built. The unit is about the time to read a record that is in
 * memory. The number depends on caches, so it differs between nodes. */
uint64_t store_work(const struct store *s);

/* ---- flushing, disk space ---- */

/* The last position that is flushed to disk. However this process ends, the next store_open() finds
 * at least this state, so log compaction may delete the entries up to here. */
struct raft_pos store_durable(const struct store *s);

/* The position of the last snapshot that this node has installed; 0: none. */
struct raft_pos store_installed(const struct store *s);

/* Whether it is time for a flush: the new changes take `bytes` of memory, or a good part of the
 * store's own limit, or the last flush must be repeated. */
bool store_wants_flush(const struct store *s, uint64_t bytes);
/* The memory that the changes since store_durable() take. Their flush writes about as much. */
uint64_t store_unflushed_bytes(const struct store *s);
/* Whether the caller should apply nothing more until a flush has freed memory. */
bool store_is_full(const struct store *s);
/* Free some of the memory that a flush has made unnecessary. Call this after store_commit(), until it returns
 * false. */
bool store_tidy(struct store *s);

/* Commit and flush all applied commands, in three steps, because the owner must not block:
 *
 *   begin  thread: owner. Returns NULL if another flush is running, if there is nothing to flush,
 *          or if the store has failed.
 *   work   thread: any (uv_queue_work). Blocks. Meanwhile the owner may call everything but
 *          store_close(). With the memory engine: only the owner's thread.
 *   end    thread: owner, after `work`. *durable is then store_durable(). After -ENOSPC the store
 *          stays usable, and the next flush repeats this one. After other errors the store
 *          is not usable. Takes `f`. */
struct store_flush;
struct store_flush *store_flush_begin(struct store *s);
void store_flush_work(struct store_flush *f);
[[nodiscard]] int store_flush_end(struct store_flush *f, struct raft_pos *durable,
                                  struct rfs_err *err);

/* Whether the disk had no room to open the database for writing. Such a store answers reads, and applies
 * entries in memory. It makes no flush, and the last flush of the previous process may not be durable. */
bool store_is_unwritable(const struct store *s);
/* Try again to open the database for writing. Nothing else may use the store meanwhile, and no reader may
 * be open. Returns 0 also if there is still no room. After an error, the store is not usable. Blocks. */
[[nodiscard]] int store_try_writable(struct store *s, struct rfs_err *err);

/* From now on, a compaction fails rather than leave fewer free bytes on the disk. */
void store_set_untouched_bytes(struct store *s, uint64_t bytes);
/* Compact the database, so that the file system gets back the space of deleted records at once. For
 * a disk that is nearly full; otherwise RocksDB does this by itself over time. Compaction needs
 * some free space; without it, this returns and has freed nothing. Blocks. Thread: any, one at a
 * time; meanwhile the owner may call everything but store_close(). */
void store_reclaim(struct store *s);
/* Stop a running store_reclaim() soon, and make later calls of it do nothing. Thread: owner. */
void store_reclaim_stop(struct store *s);

/* The disk space that the store's files occupy, with snapshots that are being received; 0 in
 * memory. Reads directories, so it can block. Thread: any. */
uint64_t store_disk_bytes(const struct store *s);

#endif
