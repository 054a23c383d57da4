/* The Raft log and the hard state on disk. The format is described in docs/internals/wal-format.md.
 *
 * Appends and hard-state writes go into a queue. One writer thread takes the whole queue, writes
 * it, and syncs all entries together. Requests that arrive meanwhile are written in the next round
 * (group commit). When data is durable or a write has failed, the writer thread calls `notify`, and
 * the owner then calls wal_poll(). If `threaded` is false there is no thread, and each call of
 * wal_work() does one round of the writer's work. Tests and the simulator use this.
 *
 * If a write, a sync or a rename fails, the writer stops for good: wal_poll() returns the error,
 * and the process should end. A failed sync is never retried, because the kernel may have marked
 * the lost pages as clean (LWN, "PostgreSQL's fsync() surprise").
 *
 * A full disk is no failure, whichever call reports it. wal_poll() then reports -ENOSPC. Later the
 * writer writes again, from its own memory, everything since its last successful sync.
 *
 * Thread: call all functions from the owner's thread. */
#ifndef RFS_WAL_WAL_H
#define RFS_WAL_WAL_H

#include <stddef.h>
#include <stdint.h>
#include "../entry/entry.h"
#include "../base/err.h"
#include "../metrics/histogram.h"
#include "file.h"

struct wal;

#define WAL_CLUSTER_NAME_MAX 63

/* Names the cluster and the node that a data directory belongs to. Written when it is created. */
struct wal_identity {
	char cluster[WAL_CLUSTER_NAME_MAX + 1];
	uint64_t node_id;
	uint64_t incarnation; /* random number of this data directory */
};

struct wal_opts {
	const struct file_ops *ops; /* file operations, borrowed; NULL: use the real file system */
	/* A new log directory gets this identity. An existing one must have the same cluster and
	 * node, and keeps its incarnation. node_id 0: accept any existing directory; -ENOENT if
	 * there is none. */
	struct wal_identity identity;
	/* Size of a new segment file: 8192 bytes to 1 GiB, rounded up to a multiple of 4096. An
	 * entry that needs more space gets a larger segment. */
	uint64_t segment_bytes;
	uint64_t cache_bytes; /* size of the cache in memory for the newest entries */
	bool threaded;
	/* Open an existing log even if the disk has no room to repair it. See wal_recovered.n_unsynced. */
	bool opens_without_room;
	/* The writer thread calls this function when data has become durable, or a write has
	 * failed. The function must not call any function of the log. */
	void (*notify)(void *ctx);
	void *notify_ctx;
};

/* What wal_open() has found on disk. */
struct wal_recovered {
	struct wal_identity identity;
	bool created; /* there was no log, so a new one was created */
	raft_term term;
	raft_id vote;
	struct raft_pos base, last; /* the log contains the entries after `base`, up to `last` */
	raft_index commit;          /* the last stored commit index, at most last.index; 0: none */
	raft_index noted_commit;    /* the highest one in a record: see wal_note_commit() */
	uint64_t segments, bytes;   /* number of segments, and the size of their records */
	/* One of the two copies of the hard state was damaged, and repaired. */
	bool state_mended;
	/* An incomplete write at the log's end was removed. It was never reported as durable. */
	bool torn;
	char torn_text[160]; /* file and offset of the incomplete write */
	/* Only with `opens_without_room`: the last entries, or the term and the vote, may exist only in
	 * the kernel's memory. wal_poll() reports the entries with epoch 1 when they are durable. */
	uint64_t n_unsynced;
	bool is_state_unsynced;
};

/* Open the log in `dir`, or create it. The parent directory must exist. Checks all records. Errors:
 * RFS_ECORRUPT with file and offset (then nothing was changed), RFS_EIDENTITY, RFS_EVERSION,
 * -errno. */
[[nodiscard]] int wal_open(struct wal **out, const char *dir, const struct wal_opts *opts,
                           struct wal_recovered *rec, struct rfs_err *err);

/* Write the queue to disk if possible, end the writer thread and free `w`, which may be NULL. */
void wal_close(struct wal *w);

/* Queue `n` consecutive entries for writing. If the log already has an entry at
 * entries[0].pos.index, that entry and all later ones are replaced in the same write. The entries
 * are copied, and wal_read() returns them at once.
 *
 * The first index must be in [base + 1, last + 1]. Terms must not decrease along the log, nor
 * exceed the last term given to wal_set_state(). wal_poll() returns `epoch` when the entries are
 * durable. */
void wal_append(struct wal *w, const struct raft_entry *entries, size_t n, uint64_t epoch);
/* With `delays`, wal_append() does not wake the writer thread. The next call of this function does. */
void wal_delay_wake_up(struct wal *w, bool delays);

/* Queue a write of the hard state. It becomes durable before everything that is queued later. The
 * term must not decrease. wal_poll() returns `epoch` when it is durable. */
void wal_set_state(struct wal *w, raft_term term, raft_id vote, uint64_t epoch);

/* Store on disk that the entries up to `commit` are committed; all of them must be durable. The
 * next wal_open() returns this index. The hard state is written again together with it, so
 * wal_poll() may report the last wal_set_state() as durable a second time. */
void wal_set_commit(struct wal *w, raft_index commit);
/* Let the records of later wal_append() calls say that the entries up to `commit` are committed. This costs no write. */
void wal_note_commit(struct wal *w, raft_index commit);

enum wal_probe {
	WAL_PROBE_NONE,
	WAL_PROBE_CHECK, /* see file_ops.check; if the check fails, WAL_PROBE_WRITE follows */
	WAL_PROBE_WRITE, /* write and sync one block of a separate file */
};

/* Queue a test of the disk. wal_poll() reports the result of each write. A failed probe does not stop the writer. */
void wal_probe(struct wal *w, enum wal_probe kind);
bool wal_has_queued_probe(struct wal *w);
/* Count a sync that has taken `us` microseconds, of which the thread has waited `waited_us` for a processor. Without a
 * writer thread, the log measures none. */
void wal_note_sync(struct wal *w, uint64_t us, uint64_t waited_us);

/* Which entries and hard state have become durable since the last wal_poll(). */
struct wal_done {
	bool log, state; /* whether entries, or a new hard state, became durable */
	uint64_t log_epoch;
	struct raft_pos log_pos;
	uint64_t state_epoch;
	uint64_t sync_us_max; /* duration of the slowest sync since the last wal_poll() */
	uint64_t cpu_wait_us; /* the part of that sync in which the writer waited for a processor */
	int error;            /* negative: the writer has failed and has stopped */
	/* -ENOSPC while the writer waits for disk space; otherwise 0. */
	int space;
	bool probe; /* whether a probe has tried to write */
	/* Why that has failed. It is also 0 if only the creation of the probe's file lacks space, rights or descriptors. */
	int probe_error;
};

/* Get which writes have become durable. If done->error is not 0, `err` describes the failure. */
void wal_poll(struct wal *w, struct wal_done *done, struct rfs_err *err);

/* For how many milliseconds the writer thread has been in its present system call; 0: it is in
 * none. A large value means that the disk hangs. */
uint64_t wal_stalled_ms(struct wal *w);

/* Without a writer thread: do one round of its work. Returns false if there was nothing to do, or
 * only writes for which the disk still has no space. */
bool wal_work(struct wal *w);
/* Without a writer thread: write everything that is queued. Errors: -ENOSPC, and as wal_poll(). */
[[nodiscard]] int wal_write_queue(struct wal *w, struct rfs_err *err);

/* Read up to `max_n` entries from `first` on. They have at most `max_bytes` bytes of payload
 * together, unless the first one alone has more. out[i].data is borrowed until the next call of any
 * function of this log.
 *
 * Returns the number of entries, 0 if `first` is not in the log, or a negative error with `err`:
 * RFS_ECORRUPT, -EIO. */
ssize_t wal_read(struct wal *w, raft_index first, size_t max_n, uint64_t max_bytes,
                 struct raft_entry *out, struct rfs_err *err);

/* Get entry `index` without its payload. Returns false if it is not in the log. */
bool wal_entry_at(const struct wal *w, raft_index index, struct raft_entry *out);

struct raft_pos wal_base(const struct wal *w);

/* Remove the oldest segments, as long as all their entries are at or below `upto`. The base of the
 * log becomes the end of the last removed segment. The newest segment is kept. A segment is also
 * kept as long as a remaining segment replaces some of its entries.
 *
 * The writer thread unlinks the files; wal_poll() reports if that fails. */
void wal_cut(struct wal *w, raft_index upto);

/* Make it possible to remove the entries up to `index`, which must be in the log, and all entries that
 * they have replaced. Begins a new segment if that is necessary. Returns the `upto` that wal_cut() needs
 * for it, once the segment's file exists. Call this again if entries were replaced meanwhile, or after the
 * result UINT64_MAX: an earlier split is not on disk yet. */
raft_index wal_split_after(struct wal *w, raft_index index);
/* Returns true if the files of all removed segments are gone, also after a power loss. Otherwise the
 * writer thread sees to that; call this again later. Compaction does not need this, because the next
 * start deletes such files. */
bool wal_sync_removals(struct wal *w);
/* Whether the writer thread has yet to unlink removed segments, or to do wal_sync_removals(). */
bool wal_has_removed_files(struct wal *w);

/* Remove all entries and continue after `pos`. This is needed after the installation of a snapshot
 * whose position is not in the log. Base and last position become `pos`, durably. After a crash in
 * between, the old log or the new one is complete. The hard state does not change; its term must be
 * at least pos.term.
 *
 * Queued writes are written first if that is possible. Earlier appends are not reported by
 * wal_poll() any more. The call blocks for a write of 256 KiB and a few syncs.
 *
 * On a full disk, the old log remains on disk until there is room, and later appends wait for that.
 * After an error, the writer has failed. */
[[nodiscard]] int wal_reset(struct wal *w, struct raft_pos pos, struct rfs_err *err);

uint64_t wal_disk_bytes(const struct wal *w);

/* Get a histogram of how many microseconds each sync of a file has taken since wal_open(). */
void wal_get_syncs(struct wal *w, struct histogram *out);

#endif
