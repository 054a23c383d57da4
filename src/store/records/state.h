/* The core of the store: its records, its position in the log, and the error that made it
 * unusable. Every other part of the store builds on this one.
 *
 * Most functions within the store return int. There are two kinds of errors:
 *
 *   outcome       0 or a negative errno: the result of an operation, such as -ENOENT. It depends
 *                 only on the state, so it is the same on every node.
 *   STORE_FAILED  the engine failed, or a record is damaged. The reason is in s->fail and stays
 *                 there, and the store can no longer be used.
 *
 * An operation makes every check that can lead to a negative outcome before it changes the first
 * record, so an operation with such an outcome has changed nothing, except LOCK with RFS_EWAITING
 * or -EAGAIN. Functions that only change records return no error, because they can fail only with
 * STORE_FAILED. */
#ifndef RFS_STORE_RECORDS_STATE_H
#define RFS_STORE_RECORDS_STATE_H

#include "../../engine/engine.h"
#include "versions.h"
#include "past_record.h"
#include "record.h"
#include "store_limits.h"

#define STORE_FAILED (-9999)

/* The cached hash of a recently read or written record. Changing a record subtracts its old hash from the digest, and
 * the cache avoids reading the record again for that. */
struct store_recent {
	struct record_key key;
	bool exists;
	uint64_t weight; /* the record's hash, or 0 if the record does not exist */
};

#define STORE_RECENT_MAX 9u

struct store {
	struct store_engine *e;
	char *dir;      /* the database's directory; NULL if the store is only in memory */
	bool is_reader; /* this is a read-only view of a store, from store_reader_open() */
	struct store_opts opts;
	struct store_limits limits;

	/* The store's main record, with the applied index, the digest and the counters. Each commit writes it to the
	 * engine. */
	struct record_meta m;
	struct raft_pos committed; /* last log entry whose changes are committed to the engine */
	uint64_t version;          /* the cluster's protocol version */
	/* The epoch: the number at which log indexes continued after the last restore from a backup (machine/epoch.c).
	 * This is a cached copy of the field `content` of the root directory's inode. It is 0 until that field is
	 * read. */
	uint64_t root_content;
	uint64_t founded_ns; /* see store_cluster_id(); 0: it has no record */
	bool has_seen_acl;   /* see store_has_seen_acl() */
	size_t snapshots;    /* how many Raft snapshots of this store are open */
	struct {
		struct buf conf;
		struct raft_pos pos;
	} membership; /* the latest Raft configuration, and the position of its entry */
	struct record_settings settings;
	/* The main record of the history: its current value, and the value that the last commit wrote. It is all 0 if
	 * the history has never been turned on. */
	struct record_past past, past_committed;
	struct rfs_err fail; /* the error that made the store unusable; code 0: none */

	/* The log entry that is being applied, and its command. */
	struct raft_pos pos;
	/* The store's digest before the current log entry, as store_get_digest() returns it. */
	uint64_t digest_before;
	/* While a long log entry is applied, the store periodically calls opts.on_slice_end, so that the node can do
	 * other work. This counts the records left until the next call; 0 disables the calls. */
	uint32_t slice_left;
	int64_t now_ns;   /* the command's timestamp, in ns since 1970 */
	uint64_t session; /* session of the command; 0: none */
	uint64_t seq;     /* sequence number of the command in its session */
	/* The caller of the current command or read, and this caller's access levels. `view` is NULL if the caller has
	 * unrestricted access. */
	struct store_origin origin;
	const struct access_view *view;
	uint64_t author; /* the number under which the name of the command's author is stored */
	/* The program, the user and the job (terminal or script) that sent the command. */
	struct record_source source;
	/* A transaction is in its trial run (ops/common/trial.h). Its changes will be undone, so they are not
	 * reported. */
	bool trial;

	struct store_recent recent[STORE_RECENT_MAX];
	unsigned next_recent; /* the slot of `recent` that is overwritten next */
	/* Counters of the work on paths, for store_work(): the cached directories visited, and the bytes copied. */
	uint64_t path_steps, path_bytes;

	struct {
		/* A filter that saves reads: the bit (inode number % 64) is set for each directory that has a sorted
		 * index. If a directory's bit is clear, the directory has no such index. */
		uint64_t filter;
		bool has_work; /* the sorted index of some directory may be incomplete */
	} sorted;              /* caches which directories have a sorted index (names/sorted.h) */

	struct buf rec;   /* scratch space for encoding a record */
	struct buf out;   /* the data that the current operation returns */
	struct buf value; /* scratch space for the value of a key */

	/* The state of each part of the store. Each of these structs is defined in the files of its part, so that a
	 * lower layer of the code cannot use the state of a higher one. */
	struct store_steady *steady;
	struct store_notes *notes;
	struct store_authors *authors;
	struct store_points *points;
	struct store_sessions *sessions;
	struct store_locks *locks;
	struct store_quotas *quotas;
	struct store_zones *zones;
	struct store_contents *contents;
	struct store_owners *owners;
	struct store_dir_paths *dir_paths; /* a cache; NULL until its first use */
	struct store_reports *reports;
	struct store_linger_queue *lingering;
	struct store_pending_unlinks *pending_unlinks;
	struct store_trees *trees;
	/* The recent events for watches. A read-only view of the store has none, unless it has borrowed some. */
	struct store_history *backlog;
	/* The cached sorted keys of large ranges, as a linked list. */
	struct store_listing *listings;
	struct store_old_key *old;
	struct store_roster_copy *roster;
	struct store_flusher *flusher;
};

static inline bool store_has(const struct store *s, enum store_feature feature)
{
	return s->version >= (uint64_t)feature;
}

/* Whether the leader decides which states of the tree the history keeps, and writes that into each command. In earlier
 * protocol versions, the store decides it (older/history.h). */
static inline bool store_has_point_policy(const struct store *s)
{
	return store_has(s, FEATURE_POINT_POLICY);
}

/* Store an error in s->fail, unless there was an earlier one. Returns STORE_FAILED. */
int store_fail(struct store *s, int code, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Mark the store as failed because of a damaged record. The error in s->fail names the record's key, followed by
 * `what`. */
int store_fail_record(struct store *s, struct engine_bytes key, const char *what);
/* Copy the store's error from s->fail to `err`, and return its code. */
[[nodiscard]] int store_give_failure(const struct store *s, struct rfs_err *err);

/* Begin and end the log entry at `pos`. store_state_end_entry() returns store_status(). If the store has
 * failed, the entry does not count as applied. */
void store_state_begin_entry(struct store *s, struct raft_pos pos);
[[nodiscard]] int store_state_end_entry(struct store *s);

/* The hash of a record. The store's digest is the sum of the hashes of its records, without the main record (M). */
uint64_t store_weight(struct engine_bytes key, struct engine_bytes value);

/* Read a record. Returns 1 if it exists, otherwise 0. *value is borrowed until the next store_state_…() call. */
[[nodiscard]] int store_state_get(struct store *s, const struct record_key *k,
                                  struct engine_bytes *value);
/* Like store_state_get(), but without caching the record's hash for a later change. Use this for the records of the
 * history. */
[[nodiscard]] int store_state_peek(struct store *s, const struct record_key *k,
                                   struct engine_bytes *value);
/* Write a record, or delete it. `p` must not point to a value that was read from the store. Errors
 * are stored in s->fail. */
void store_state_put(struct store *s, const struct record_key *k, const void *p, size_t len);
void store_state_del(struct store *s, const struct record_key *k);
/* Write a record whose key is new. Returns its hash. */
uint64_t store_state_add(struct store *s, const struct record_key *k, const void *p, size_t len);
/* Delete a record that exists and has the hash `weight`, without reading it. */
void store_state_del_unread(struct store *s, const struct record_key *k, uint64_t weight);
/* Empty the cache of the hashes of recently used records. Call this after changes were undone. The cache exists because
 * a change of a record must subtract the old hash from the digest, and most changes have just read the record. */
void store_state_forget(struct store *s);
/* Call this for a key that was never used. The next store_state_put() then need not search for it. */
void store_state_assume_absent(struct store *s, const struct record_key *k);
/* Read and write a record that is a struct of 64-bit numbers. Reading returns 1, or 0 if the record does not exist. */
[[nodiscard]] int store_state_get_numbers(struct store *s, const struct record_key *k,
                                          void *numbers, size_t bytes);
void store_state_add_numbers(struct store *s, const struct record_key *k, const void *numbers,
                             size_t bytes);
void store_state_put_numbers(struct store *s, const struct record_key *k, const void *numbers,
                             size_t bytes);
/* Add a new record of the history and return its hash, or delete an existing one whose hash is `weight`. Both functions
 * update the history's own digest, s->past.digest. Errors are stored in s->fail. */
uint64_t store_past_add(struct store *s, const struct record_key *k, const struct buf *value);
void store_past_del(struct store *s, const struct record_key *k, uint64_t weight);
/* Write a record of the history, or delete it if `value` is NULL. Errors are stored in s->fail. */
void store_past_put(struct store *s, const struct record_key *k, const struct buf *value);
/* STORE_FAILED if s->fail contains an error, otherwise 0. */
static inline int store_status(const struct store *s)
{
	return s->fail.code != 0 ? STORE_FAILED : 0;
}

/* Read the records whose keys start with `prefix`, from the first key >= `from` on (NULL: all).
 * Records may be changed meanwhile. store_walk_next() returns 1 for each record, and 0 after the
 * last one. Key and value are borrowed until the next call, or until this record is changed. */
struct store_walk {
	struct engine_iter it;
	struct record_key_parts key;
	struct engine_bytes key_bytes, value;
};
void store_walk_open(struct store *s, struct store_walk *w, const struct record_key *prefix,
                     const struct record_key *from);
/* Like store_walk_open(), for the records whose keys have this kind and first number, and a second number of at
 * least `from`. */
void store_walk_range(struct store *s, struct store_walk *w, enum record_kind kind, uint64_t first,
                      uint64_t from);
[[nodiscard]] int store_walk_next(struct store *s, struct store_walk *w);
void store_walk_close(struct store_walk *w);
/* Call `each` for all records whose keys start with `prefix`. `each` returns NULL, or a text that
 * says what is wrong with the record; then the walk ends with an error. store_open() builds the
 * tables in memory in this way, with the store_…_load() function of each part. */
typedef const char *store_record_fn(struct store *s, const struct store_walk *w, void *ctx);
[[nodiscard]] int store_each_record(struct store *s, const struct record_key *prefix,
                                    store_record_fn *each, void *ctx);

#endif
