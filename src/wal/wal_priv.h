/* Declarations shared by the files of the log:
 *
 *   wal.c      the owner's side: places each record, keeps the table of entries and the cache
 *   writer.c   the writer's side: rounds of write and sync
 *   segment.c  creates segments, for the writer; puts entries into the table, for the owner
 *   dir.c      the directory, its identity, and the hard state
 *   recover.c  reads the log in wal_open(), before the writer starts
 *   repair.c   makes durable what recover.c has read
 *   reset.c    begins a new log after a snapshot
 *   probe.c    tests the disk while the log is idle
 *   io.c       file operations with complete error messages; writes the hard state
 *
 * A record exists once in memory. The owner, the thread that uses the log, copies it into a chunk:
 * a contiguous piece of a segment. The writer adds the checksums and writes the chunk. After that,
 * the chunk serves as the cache. */
#ifndef RFS_WAL_PRIV_H
#define RFS_WAL_PRIV_H

#include <pthread.h>
#include "../base/no_room.h"
#include "wal.h"
#include "wal_format.h"

#define WAL_DIR_BYTES_MAX  3800u
#define WAL_PATH_BYTES_MAX (WAL_DIR_BYTES_MAX + 64)
#define WAL_NAME_BYTES     32u
/* Size limit of a chunk of memory with several records. A larger record has its own chunk. */
#define WAL_CHUNK_BYTES_MAX   (1u << 20)
#define WAL_FILL_BYTES        (256u << 10)
#define WAL_AHEAD_BYTES       (64u << 10)
#define WAL_LARGE_BATCH_BYTES (16u << 10)
#define WAL_SPACE_RETRY_MS    500u
#define WAL_IDLE_FILL_MS      20u
static_assert(WAL_AHEAD_BYTES <= WAL_FILL_BYTES, "both are written from one buffer of zeros");
#define WAL_SEGMENT_TMP "log.tmp"
#define WAL_STATE       "state"

/* Round `bytes` up to a multiple of WAL_BLOCK_BYTES. */
static inline uint64_t wal_whole_blocks(uint64_t bytes)
{
	return (bytes + WAL_BLOCK_BYTES - 1) / WAL_BLOCK_BYTES * WAL_BLOCK_BYTES;
}

struct segment {
	uint64_t seq, size;
	char name[WAL_NAME_BYTES]; /* of its file */
	struct raft_pos base;
	raft_index index_min; /* lowest log index in this segment */
	int fd;               /* the segment's open file for the writer thread, or -1 */
	bool made;            /* the segment's file exists; protected by `mu` */
	bool begins_log;      /* wal_reset() has added it */
	struct segment *next_dead;
};

enum chunk_state { CHUNK_OPEN, CHUNK_TAKEN, CHUNK_DURABLE };

struct chunk {
	struct chunk *next;
	struct segment *segment;
	uint64_t offset; /* offset in the segment */
	/* The records, as in the file. The writer thread adds the checksums before writing. */
	uint8_t *data;
	size_t len, cap;
	uint64_t epoch;         /* `epoch` of the last wal_append() to this chunk */
	struct raft_pos last;   /* position of its last record */
	enum chunk_state state; /* protected by `mu` */
};

/* Where an entry of the log is stored. slots[i] is for the entry base.index + 1 + i. A busy node has
 * some 100,000 slots, so they do not name their segment: see find_segment() in wal.c. */
struct slot {
	struct chunk *chunk; /* NULL: not cached */
	raft_term term;
	uint32_t offset; /* in the segment */
	uint32_t len : 24, kind : 8;
};
static_assert(RAFT_ENTRY_BYTES_MAX < 1u << 24, "the length of an entry fits into a slot");

/* The hard state to write: see wal_set_state() and wal_set_commit(). */
struct wanted_state {
	bool changed;
	raft_term term;
	raft_id vote;
	uint64_t epoch;
	raft_index commit;
};

/* What must be written before a recovered log can grow. */
struct wal_repair {
	struct segment *segment; /* the newest one */
	struct raft_pos last;
	uint8_t *tail; /* its last batch, and zeros in place of an incomplete write */
	uint64_t tail_offset, tail_bytes;
	uint64_t *unneeded; /* sequence numbers of segments that do not belong to the log */
	size_t n_unneeded;
};

struct wal {
	const struct file_ops *ops;
	char dir[WAL_DIR_BYTES_MAX + 1];
	bool threaded;
	struct wal_identity identity;
	uint64_t segment_bytes, cache_bytes;
	void (*notify)(void *ctx);
	void *notify_ctx;

	/* used only by the owner's thread */
	struct raft_pos base, last;
	raft_term term; /* the last term given to wal_set_state() */
	struct slot *slots;
	size_t n_slots, slots_cap;
	struct segment **segments; /* sorted, oldest first */
	size_t n_segments, segments_cap;
	uint64_t place_offset; /* offset of the next record in the newest segment */
	raft_index noted_commit; /* see wal_note_commit() */
	uint64_t cached_bytes;
	uint8_t *read_buf;
	size_t read_cap;
	/* The open file of the segment that wal_read() read last, or -1. Only one is kept open,
	 * because a log may have more segments than a process may have open files. */
	int read_fd;
	uint64_t read_seq;
	bool delays_wake_up, is_wake_up_due; /* see wal_delay_wake_up() */

	/* used by both threads, with `mu` locked */
	pthread_mutex_t mu;
	pthread_cond_t work;
	/* Chunks of records in memory: the oldest, the newest, and the oldest not on disk. */
	struct chunk *head, *tail, *unwritten;
	bool stop;
	struct wanted_state want;
	enum wal_probe wanted_probe;
	struct segment *dead; /* segments to unlink */
	/* Whether a power loss could bring an unlinked segment back, and whether wal_sync_removals()
	 * waits for the sync of the directory that prevents this. */
	bool has_unsynced_removals, wants_removals_synced;
	struct segment
	        *split;      /* a segment whose file is needed before it has records; NULL: none */
	uint64_t first_live; /* sequence number of the oldest segment to keep */
	struct wal_done done;
	struct histogram syncs;
	struct rfs_err err; /* cause of done.error */

	/* used by both threads, without a lock */
	_Atomic uint64_t call_since_ms; /* when the writer's present system call began; 0: none */
	_Atomic uint64_t disk_bytes;

	/* used only by the writer thread */
	pthread_t thread;
	struct wal_state_head state;
	bool is_state_unsynced;          /* `state` must be written before anything else */
	struct wanted_state taken_state; /* `changed`: it is not reported as durable yet */
	struct wal_repair *repair;       /* NULL: done */
	struct segment *current;
	uint64_t write_offset; /* end of the written records in the segment `current` */
	uint64_t zeros_end;    /* end of the zeros that were written ahead of these records */
	uint64_t batch;        /* offset of the first unsynced record; 0: all are synced */
	uint32_t link, batch_link; /* for the next record, and for the one at `batch` */
	int state_fd, spare_fd; /* open files `state` and log.tmp; -1: not open */
	bool spare_refused;     /* no disk space for the next segment: retry when it is needed */
	bool can_allocate;      /* the last call of fallocate(2) has succeeded */
	uint64_t spare_filled;
	uint64_t batch_bytes; /* average size of the latest batches */
	uint64_t retry_at_ms;
	int probe_fd, cpu_wait_fd; /* -1: not open */
	uint64_t cpu_waited_us, cpu_wait_due_ns; /* the last reading of that wait, and the time of the next */
	uint64_t n_probes;
	uint8_t *zeros; /* WAL_FILL_BYTES */
};

static inline struct segment *newest_segment(const struct wal *w)
{
	return w->segments[w->n_segments - 1];
}

/* ---- io.c: complete reads and writes; errors name the file and the system call ---- */

void wal_segment_name(uint64_t seq, char out[WAL_NAME_BYTES]);
[[nodiscard]] int io_open(struct wal *w, const char *name, bool create, int *fd,
                          struct rfs_err *err);
/* Open a file for the owner's thread. wal_stalled_ms() measures only calls of the writer thread. */
[[nodiscard]] int io_open_untimed(struct wal *w, const char *name, bool create, int *fd,
                                  struct rfs_err *err);
[[nodiscard]] int io_read(const struct wal *w, int fd, const char *name, void *p, size_t n,
                          uint64_t offset, struct rfs_err *err);
[[nodiscard]] int io_write(struct wal *w, int fd, const char *name, const void *p, size_t n,
                           uint64_t offset, struct rfs_err *err);
bool io_try_allocate(struct wal *w, int fd, uint64_t size);
void io_start_writeback(struct wal *w, int fd, uint64_t offset, uint64_t n);
[[nodiscard]] int io_sync(struct wal *w, int fd, const char *name, struct rfs_err *err);
[[nodiscard]] int io_check(struct wal *w, int fd);
[[nodiscard]] int io_size(const struct wal *w, int fd, const char *name, uint64_t *size,
                          struct rfs_err *err);
[[nodiscard]] int io_rename(struct wal *w, const char *from, const char *to, struct rfs_err *err);
[[nodiscard]] int io_unlink(struct wal *w, const char *name, struct rfs_err *err);
[[nodiscard]] int io_sync_dir(struct wal *w, struct rfs_err *err);
void io_close(struct wal *w, int *fd); /* sets it to -1 */
/* Write and sync both copies of the hard state, which also says how far the log is on disk. */
[[nodiscard]] int state_write(struct wal *w, struct rfs_err *err);

/* ---- dir.c: the directory, its identity, and the hard state ---- */

struct wal_listing {
	bool exists, identity, state;
	uint64_t *seqs; /* sorted; the caller of dir_list() frees them */
	size_t n_seqs, seqs_cap;
};

[[nodiscard]] int dir_list(struct wal *w, struct wal_listing *out, struct rfs_err *err);
[[nodiscard]] int dir_make(struct wal *w, const struct wal_listing *l, struct rfs_err *err);
[[nodiscard]] int identity_read(struct wal *w, const struct wal_identity *want,
                                struct rfs_err *err);
[[nodiscard]] int state_read(struct wal *w, struct wal_recovered *rec, struct rfs_err *err);

/* ---- segment.c: creating segments ---- */

struct segment *segment_new(uint64_t seq, uint64_t size, struct raft_pos base);
void segment_free(struct wal *w, struct segment *s);
/* Reserve disk space for the first `upto` bytes of log.tmp. They read as zeros. On error,
 * log.tmp is removed. */
[[nodiscard]] int spare_fill(struct wal *w, uint64_t upto, struct rfs_err *err);
void spare_drop(struct wal *w);
/* Create the file of segment `s`. If the disk has no room, the call can be repeated. */
[[nodiscard]] int segment_make(struct wal *w, struct segment *s, uint32_t link,
                               struct rfs_err *err);
/* Put an entry into the table in memory, and remove all later entries from the table. Its record is
 * at `offset` in the newest segment, and in `chunk` unless that is NULL. */
void table_put(struct wal *w, const struct raft_entry *e, uint64_t offset, struct chunk *chunk);

/* ---- probe.c ---- */

void probe_disk(struct wal *w, enum wal_probe kind);

/* ---- recover.c ---- */

[[nodiscard]] int wal_recover(struct wal *w, const struct wal_listing *l, struct wal_recovered *rec,
                              struct rfs_err *err);

/* ---- repair.c ---- */

/* Carry out w->repair, and free it. If the disk has no room, the call can be repeated. */
[[nodiscard]] int wal_repair_run(struct wal *w, struct rfs_err *err);
void wal_repair_free(struct wal *w);

/* ---- wal.c ---- */

void drop_chunks(struct wal *w); /* empty the cache and the queue */

/* ---- writer.c ---- */

/* Write the queue, then delete or prepare segments. False: no progress, or an earlier write failed.
 * Thread: the writer's, or the owner's while there is none. */
bool writer_do_round(struct wal *w);
void writer_start(struct wal *w);
/* Write the queue, unless the writer has failed or the disk is full. Then end the writer thread. */
void writer_stop(struct wal *w);

#endif
