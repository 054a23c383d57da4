/* Declarations shared by the files of the store.
 *
 * Most functions here return int. There are two kinds of errors:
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
#ifndef RFS_STORE_STORE_PRIV_H
#define RFS_STORE_STORE_PRIV_H

#include "../../base/buf.h"
#include "../../model/etcd.h"
#include "../../base/hash.h"
#include "../../engine/engine.h"
#include "record.h"
#include "../store.h"

#define STORE_FAILED (-9999)

#define STORE_LINKS_MAX          65000u      /* hard links of a file; then -EMLINK */
#define STORE_DIR_LINKS_MAX      0x7fffffffu /* a directory has 2 links and 1 for each subdirectory */
#define STORE_DENTRY_ORDINALS    256u /* maximum number of names with the same hash in a directory */
#define STORE_DENTRY_HASH_MASK   ((1ull << 55) - 1)
#define STORE_REPLIES_MAX        4096u /* maximum number of stored replies of a session */
#define STORE_SEEK_CHUNKS_MAX    8192u /* a search for a hole reads at most this many chunks */
#define STORE_LINGER_FREED_MAX   64u   /* a command frees at most this many removed files */
#define STORE_LINGER_TRIMMED_MAX 1024u /* a TRIM command can free this many more removed files */
#define STORE_FREED_MAX          256u  /* one command deletes at most this many file chunks */
/* One TRIM command deletes only this many file chunks, because clients wait meanwhile. */
#define STORE_FREED_TRIMMED 64u
#define STORE_FREED_AT_ONCE 64u /* a file with more chunks is deleted by several commands */
/* Every command also deletes up to this many old chunks of removed and truncated files. For each
 * chunk of data that the command writes, it deletes up to STORE_FREED_BESIDE_A_CHUNK more. */
#define STORE_FREED_BESIDE         8u
#define STORE_FREED_BESIDE_A_CHUNK 2u
#define STORE_TREE_AT_ONCE         64u /* a tree with more names is removed by several commands */
/* How many names in large removed directories a TRIM command deletes, and any other command. */
#define STORE_TREE_FREED_MAX 256u
#define STORE_TREE_BESIDE    8u
#define STORE_KEYS_AT_ONCE   1024u      /* further keys of a removal become departing files */
#define STORE_ASIDE          UINT64_MAX /* inode number of a hidden directory for removed trees */
/* A request for a lock that would exceed one of these limits fails with -ENOLCK. */
#define STORE_LOCKS_SESSION_MAX 65536u /* maximum for a session: held locks and waiting requests */
#define STORE_LOCKS_INODE_MAX   8192u  /* maximum for an inode: held locks */
#define STORE_LOCKS_WAITING_MAX 4096u  /* maximum for an inode: waiting requests for locks */
/* A search for a deadlock stops before it reads more locks than this, and then reports none. */
#define STORE_LOCKS_SEARCHED_MAX     65536u
#define STORE_QUOTA_TAGGED_MAX       50000u /* a tree with more inodes cannot get a quota */
#define STORE_SESSION_TIMEOUT_MS_MAX (7ull * 24 * 3600 * 1000)
/* The budget (struct store_search) of a read of keys, in the store and in a reader. */
#define STORE_READ_BUDGET   8192u
#define STORE_READER_BUDGET (4u << 20)

struct store_session;
struct store_lingering;
struct store_slot;
struct store_path;
struct lock_file;
struct lock_holder;

/* A name in a directory. `cookie` identifies its record. `since`: see struct record_dentry. */
struct store_name {
	uint64_t dir, cookie, since;
	struct fs_str text;
};

/* A queue of work that many commands do in small steps. Each item is a record. The keys of these
 * records have the same kind and the same first number, and the record with the lowest second
 * number is processed first. */
struct store_queue {
	enum record_kind kind;
	uint64_t first;
	uint64_t n;
	uint64_t lowest; /* the search for the first record begins at this second number */
};

/* A record that log entries have read or written lately: see store_state_forget(). */
struct store_recent {
	struct record_key key;
	bool exists;
	uint64_t weight; /* the record's hash; 0: there is no such record */
};

#define STORE_RECENT_MAX 9u

struct store {
	struct store_engine *e;
	bool engine_borrowed; /* the caller of store_open() owns the engine, and closes it */
	char *dir;            /* NULL: in memory */
	struct store_opts opts;

	struct record_meta m;      /* the main record; each commit writes it to the engine */
	struct raft_pos committed; /* last log entry whose changes are committed to the engine */
	struct raft_pos durable;   /* position of the last log entry that is flushed to disk */
	struct store_flush *flush; /* the flush that runs or must be retried; NULL: none */
	bool flushing;             /* a flush to disk is running */
	size_t snapshots;          /* number of open snapshots */
	struct store_session *sessions, *etcd_leases; /* by id; by the id of the lease */
	struct store_lingering *lingering;            /* the oldest is first */
	struct store_lingering *lingering_by_ino;
	uint64_t n_lingering, lingering_bytes;
	struct store_queue freeing; /* queue of the file contents whose chunks must be deleted */
	struct record_quota quotas[STORE_QUOTAS_MAX + 1];
	struct {
		struct lock_file *files;
		struct lock_holder *holders;
		uint64_t n;     /* locks and requests */
		uint64_t marks; /* number of searches for deadlocks so far */
		/* For tests: how often a waiting request for a lock was checked again, and the
		 * largest cost of a search for deadlocks. */
		uint64_t settled, searched_most;
	} locks;
	struct rfs_err fail; /* the error that made the store unusable; code 0: none */

	/* The log entry that is being applied, and its command. */
	struct raft_pos pos;
	int64_t now_ns;   /* time of the command, in ns since the epoch */
	uint64_t session; /* session of the command; 0: none */
	uint64_t seq;     /* sequence number of the command in its session */
	bool trial;       /* trial run of a transaction (op_txn.c): opts.on_change is not called */
	uint64_t freed;   /* file chunks that this log entry has deleted so far */
	/* Files are being removed automatically, so their events name no session as the author. */
	bool removes_owned;
	struct store_reported { /* by this log entry: see report.c */
		uint64_t names; /* of files that have several */
		uint64_t ino;   /* the last file that has lost a name in a removed tree */
	} reported;
	uint64_t
	        uncounted_owner; /* this session loses all its files, so nothing counts them down */
	struct {                 /* a key before its change: see store_value_begin() */
		struct etcd_key key;
		struct buf value;
		bool has_value;
	} old;

	struct { /* the steady clock: at the last command, and in the E record */
		uint64_t now_ns, stored_ns;
	} steady;

	struct store_history *history; /* NULL: this is a reader */
	struct store_dir_paths *dir_paths;
	uint64_t path_steps, path_bytes; /* for store_work(): cached names used, bytes copied */
	uint64_t expires_ns_min;         /* no file's time to live ends earlier */
	uint64_t read_budget;

	uint64_t freed_most;  /* highest value of `freed` since the store was opened */
	uint64_t freed_total; /* file chunks deleted since the store was opened */

	struct store_departing *departing; /* the oldest is first */

	struct store_queue aside; /* removed directories that still contain names */
	/* The removed directory that is being emptied, and the cookie of the last deleted name. */
	uint64_t emptied, emptied_upto;

	/* Copies of the limits STORE_FREED_… and STORE_TREE_…. Tests set lower limits. */
	uint32_t freed_max, freed_at_once, freed_beside;
	uint32_t tree_at_once, tree_freed_max, tree_beside, keys_at_once;
	uint64_t dentry_hash_mask; /* the bits of a name's hash that are used; few in tests */

	struct store_recent recent[STORE_RECENT_MAX];
	unsigned next_recent; /* the place for the next one */

	struct buf rec;   /* a record that is being written */
	struct buf out;   /* the data of a result */
	struct buf chunk; /* a file chunk that is being changed */
	struct buf value; /* the value of a key */

	struct buf membership; /* the latest membership configuration */
	struct raft_pos membership_pos;
	struct buf roster;
	uint64_t roster_hash;
	uint64_t version; /* the cluster's protocol version */

	uint64_t root_content; /* see epoch.c; 0: not read yet */
};

/* ---- state.c: read and write records, and keep the digest up to date ---- */

/* Store an error in s->fail, unless there was an earlier one. Returns STORE_FAILED. */
int store_fail(struct store *s, int code, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Report a damaged record: s->fail then names its key, and says `what` is wrong. */
int store_fail_record(struct store *s, struct engine_bytes key, const char *what);

/* The hash of a record. The digest is the sum of the hashes of all records but the main one (M). */
uint64_t store_weight(struct engine_bytes key, struct engine_bytes value);

/* Read a record. 1: it exists; *value is borrowed until the next store_state_…() call. 0: none. */
int store_state_get(struct store *s, const struct record_key *k, struct engine_bytes *value);
/* Write a record, or delete it. `p` must not point to a value that was read from the store. Errors
 * are stored in s->fail. */
void store_state_put(struct store *s, const struct record_key *k, const void *p, size_t len);
void store_state_del(struct store *s, const struct record_key *k);
/* Write a record whose key is new. Returns its hash. */
uint64_t store_state_add(struct store *s, const struct record_key *k, const void *p, size_t len);
/* Delete a record that exists and has the hash `weight`, without reading it. */
void store_state_del_unread(struct store *s, const struct record_key *k, uint64_t weight);
/* The store remembers the hashes of the latest records, because a change of a record subtracts the
 * old hash from the digest, and most changes have just read the record. Call this after changes
 * were rolled back. */
void store_state_forget(struct store *s);
/* Call this for a key that was never used. The next store_state_put() then need not search for it. */
void store_state_assume_absent(struct store *s, const struct record_key *k);
/* Read and write a record that is a struct of 64-bit numbers. Reading returns 1, or 0: no record. */
int store_state_get_numbers(struct store *s, const struct record_key *k, void *numbers,
                            size_t bytes);
void store_state_add_numbers(struct store *s, const struct record_key *k, const void *numbers,
                             size_t bytes);
void store_state_put_numbers(struct store *s, const struct record_key *k, const void *numbers,
                             size_t bytes);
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
int store_walk_next(struct store *s, struct store_walk *w);
void store_walk_close(struct store_walk *w);
/* Call `each` for all records whose keys start with `prefix`. `each` returns NULL, or a text that
 * says what is wrong with the record; then the walk ends with an error. */
typedef const char *store_record_fn(struct store *s, const struct store_walk *w, void *ctx);
int store_each_record(struct store *s, const struct record_key *prefix, store_record_fn *each,
                      void *ctx);

/* Count a record that was just added to a queue of work. `number`: the second number in its key. */
void store_queue_add(struct store_queue *q, uint64_t number);
/* Get the second number in the key of the first record in a queue of work, which is not empty. */
int store_queue_first(struct store *s, struct store_queue *q, uint64_t *number);
int store_queue_load(struct store *s, struct store_queue *q, enum record_kind kind, uint64_t first);

/* ---- names.c; see also keys.h ---- */

/* Report a change of the inode `n` to opts.on_change. `c` must have its kind, paths and parents. */
void store_emit(struct store *s, const struct store_inode *n, struct store_change c);
/* Report a change of the inode `n` under one of its names; NULL: under its oldest one, if any. */
void store_report(struct store *s, enum store_change_kind kind, const struct store_inode *n,
                  const struct store_name *name);

/* ---- report.c ---- */

/* One log entry reports at most this many names of files that have several. */
#define STORE_REPORTED_NAMES_MAX 256u
/* Report new content or attributes of `n` under all its names. If they are too many, report `name`
 * (NULL: the oldest one) and an unknown path. */
void store_report_modified(struct store *s, const struct store_inode *n,
                           const struct store_name *name);
/* Report that the file `n` has lost a name in a tree whose removal was reported earlier. */
void store_report_freed_name(struct store *s, const struct store_inode *n);

/* ---- store.c ---- */

/* Begin and end the changes of a log entry. Both return 0 or the error in s->fail. */
int store_begin(struct store *s, struct raft_pos pos, struct rfs_err *err);
int store_end(struct store *s, struct rfs_err *err);
/* Execute a change or a read, and return its outcome. -EINVAL: the operation is unknown, or newer
 * than the cluster's protocol version. */
int store_execute(struct store *s, const struct fs_op *op, bool changes, struct fs_result *res);
/* Copy the store's error from s->fail to `err`, and return its code. */
int store_give_failure(const struct store *s, struct rfs_err *err);

/* store_open() calls each of these for all records of one kind, to build the tables in memory. */
store_record_fn store_version_load, store_session_load, store_reply_load, store_quota_load,
        store_linger_load, store_lock_load, store_membership_load, store_roster_load;

/* ---- steady.c: the cluster's steady clock ---- */

/* Call this first for each command. `steady_ns`: see struct store_cmd. */
void store_steady_advance(struct store *s, uint64_t steady_ns);
/* The time of the current command for measuring durations. s->now_ns is only for timestamps. */
int64_t store_timer_ns(const struct store *s);
store_record_fn store_steady_load;

/* ---- store_dirs.c: the store's directory `dir`, and those beside it that are used to install a
 * snapshot. Functions return 0 or a negative error, with a message in `err`. ---- */

#define STORE_IMPORT_SUFFIX ".import" /* suffix of the directory that receives a snapshot */

int store_place_path(const char *dir, const char *suffix, char out[STORE_PATH_MAX],
                     struct rfs_err *err);
int store_place_remove(const char *dir, const char *suffix, struct rfs_err *err);
/* If the process crashed while a received snapshot replaced the old store, complete the
 * replacement. Call this before the engine opens `dir`. */
int store_place_recover(const char *dir, struct rfs_err *err);

/* ---- inode.c ---- */

/* Read an inode. If it does not exist, or is a directory in a tree that was removed, return the
 * error `absent`. With `absent` STORE_FAILED, directories of removed trees are read too, and an
 * inode that does not exist means that the store is damaged. */
int store_inode_load(struct store *s, uint64_t ino, int absent, struct store_inode *n);
/* Read the inode of a directory. Errors: -ENOENT, -ENOTDIR. */
int store_inode_load_dir(struct store *s, uint64_t ino, struct store_inode *n);
/* Read the inode of a name that store_dir_lookup() has found. */
int store_inode_load_entry(struct store *s, const struct store_slot *slot, struct store_inode *n);
void store_inode_save(struct store *s, struct store_inode *n);
/* Initialize a new inode, and count it for the quota of the directory `dir`. The caller saves the
 * inode and adds its name to `dir`. If `dir` has the set-group-id bit, the inode inherits the group
 * of `dir`. */
void store_inode_init(struct store *s, struct store_inode *n, const struct store_inode *dir,
                      uint32_t mode, uint32_t uid, uint32_t gid);
void store_inode_make_root(struct store *s); /* create the root directory */
/* Remove an inode with its content and its extended attributes. */
void store_inode_free(struct store *s, struct store_inode *n);
/* Give an inode a new version and a later ctime, and if `content` is set, also a later mtime. */
void store_inode_touch(struct store *s, struct store_inode *n, bool content);

/* ---- file.c: the content of regular files. The caller saves the inode. ---- */

void store_file_resize(struct store *s, struct store_inode *n, uint64_t size);
void store_file_write(struct store *s, struct store_inode *n, uint64_t offset, const void *data,
                      size_t len);
/* Read up to `len` bytes of a file from `offset` on, and append them to `out`. */
void store_file_read(struct store *s, const struct store_inode *n, uint64_t offset, uint64_t len,
                     struct buf *out);
/* Prepare for the operation `op`, which may make a file longer. If the file was truncated before,
 * old chunks beyond its end may still exist. Delete those that would be in the file again, but no
 * more than a single command may delete. RFS_EBUSYLIMIT: some remain, so the operation must not be
 * executed now. The client sends it again. */
int store_file_make_way(struct store *s, const struct fs_op *op);
/* Delete all chunks of a file that is being removed; if there are many, later commands do it. */
void store_file_clear(struct store *s, struct store_inode *n);
/* Fill `len` bytes of a file with zeros, from `offset` on. The range must be within the file.
 * Chunks that are completely in the range are deleted, but only as many as one command may delete.
 * Returns the offset up to which the range is filled. */
uint64_t store_file_zero(struct store *s, struct store_inode *n, uint64_t offset, uint64_t len);
/* Find the first hole of a file, or without `hole` the first data, at or after `offset`, which must
 * be within the file. The end of the file counts as a hole. -ENXIO: there is no more data. */
int store_file_seek(struct store *s, const struct store_inode *n, uint64_t offset, bool hole,
                    uint64_t *found);

/* ---- content.c: the chunks of a content, and the queue of chunks that are still to be deleted.
 * `content` is the first number in the keys of the chunks. ---- */

/* Write a file chunk that does not exist yet, or delete one if it exists. Both return its size in
 * blocks of 512 bytes. */
uint64_t store_content_add_chunk(struct store *s, uint64_t content, uint64_t chunk,
                                 struct engine_bytes bytes);
uint64_t store_content_delete_chunk(struct store *s, uint64_t content, uint64_t chunk);

struct store_dropped {
	uint64_t chunks, blocks; /* number of deleted chunks, and of their blocks of 512 bytes */
	uint64_t next;           /* all chunks of the range below this number are deleted */
};

/* Delete the file chunks with the numbers `from` to `end` - 1, the lowest first, but no more than
 * `most` chunks. */
void store_content_drop(struct store *s, uint64_t content, uint64_t from, uint64_t end,
                        uint64_t most, struct store_dropped *gone);
/* Delete all chunks of a content that no file uses any more. There are at most `chunks` chunks. If
 * these are too many for one command, add them to the queue of chunks to be deleted. */
void store_content_free(struct store *s, uint64_t content, uint64_t chunks);
/* Whether the current command may delete `chunks` file chunks at once, and not in steps. */
bool store_content_goes_at_once(const struct store *s, uint64_t chunks);
/* Add the chunks from number `from` on to the queue of chunks to be deleted. Until they are
 * deleted, they count in the blocks of the file `ino`; 0: no file uses the content any more. */
void store_content_cut(struct store *s, uint64_t content, uint64_t ino, uint64_t from);
/* The number of the first file chunk of `content` that must still be deleted; UINT64_MAX: none. */
uint64_t store_content_tail(struct store *s, uint64_t content);
/* Choose the content number for new chunks of the file `ino`. This is the inode number, unless old
 * chunks with that number must still be deleted. */
uint64_t store_content_number(struct store *s, uint64_t ino);
/* Delete up to `most` file chunks that no file uses any more, but not more than a single command is
 * allowed to delete. */
void store_content_free_some(struct store *s, uint64_t most);
/* Delete up to `most` chunks of a content in the queue. If none is left, it leaves the queue. */
void store_content_free_part(struct store *s, uint64_t content, uint64_t most);

/* ---- tree.c: remove a directory with everything below it ---- */

/* Remove the directory `top` with everything below it. The caller has already removed its name. */
void store_tree_remove(struct store *s, struct store_inode *top, const struct store_name *name);
/* Whether the directory `parent` is in a removed tree that is not deleted completely yet. */
bool store_tree_is_aside(struct store *s, uint64_t parent);
/* Remove about `most` names from removed directories that are not empty yet. */
void store_tree_free_some(struct store *s, uint64_t most);

/* ---- xattr.c: extended attributes. The caller saves the inode. ---- */

void store_xattr_clear(struct store *s, struct store_inode *n); /* remove all */
/* Remove the attribute security.capability, as Linux does after a change of content or owner. */
void store_xattr_drop_privileges(struct store *s, struct store_inode *n);
/* Find an extended attribute. 1: *value is borrowed until the next record is read. 0: none. */
int store_xattr_find(struct store *s, const struct store_inode *n, struct fs_str name,
                     struct engine_bytes *value);
/* Set an extended attribute. -ENOSPC: the inode has too many, or they are too large together. */
int store_xattr_put(struct store *s, struct store_inode *n, struct fs_str name, const void *value,
                    uint32_t len);
/* Remove an extended attribute. Returns whether it existed. */
bool store_xattr_remove(struct store *s, struct store_inode *n, struct fs_str name);

/* ---- acl.c: access control lists (model/acl.h). The caller saves the inode. ---- */

/* Execute a SETXATTR that sets an access control list. *changed: the caller must save the inode. */
int store_acl_set(struct store *s, const struct fs_op *op, struct store_inode *n, bool *changed);
/* Change the access control list of `n` after a change of its mode, so that both agree. */
void store_acl_chmod(struct store *s, struct store_inode *n);
/* Set the mode and the access control lists of the new inode `n` from the default list of its
 * directory `dir`. If `dir` has no default list, clear the bits of `umask` in the mode. */
void store_acl_inherit(struct store *s, const struct store_inode *dir, uint32_t umask,
                       struct store_inode *n);
/* For store_verify(): check the extended attribute `x` if it is an access control list, and store
 * in `f` what the list says. Returns NULL, or a text that says what is wrong. */
struct store_acl_facts {
	bool has_access, has_default;
	uint32_t mode; /* permission bits that follow from the access control list */
};
const char *store_acl_check(const struct record_xattr *x, struct store_acl_facts *f);

/* ---- quota.c: limits for the whole cluster (number 0) and for directory trees. `id` is the number
 * of a quota. ---- */

/* Add to the numbers of inodes and bytes in use, in the whole cluster and in quota `id`. */
void store_quota_count(struct store *s, uint32_t id, int64_t inodes, int64_t bytes);
/* Check whether the quotas allow this many more inodes and bytes. -ENOSPC: the quota of the cluster
 * does not; -EDQUOT: quota `id` does not. A change that adds nothing is always allowed. */
int store_quota_check(const struct store *s, uint32_t id, uint64_t inodes, uint64_t bytes);
/* Whether the quotas allow the inode `n` to get a name in the directory `to`. Returns 0 or
 * -EXDEV. */
int store_quota_check_move(const struct store *s, const struct store_inode *n,
                           const struct store_inode *to);
/* If the removed inode `n` is the top directory of a quota, remove the limits of the quota. */
void store_quota_root_gone(struct store *s, const struct store_inode *n);
bool store_quota_exists(const struct store *s, uint32_t id);

/* ---- dir.c: names in directories ---- */

/* The result of a search for a name in a directory. */
struct store_slot {
	bool found;
	uint64_t ino;    /* if found */
	uint32_t type;   /* if found: mode & S_IFMT */
	uint64_t cookie; /* identifies the name's record, or the one that it would get */
	bool full;       /* the name cannot be added: too many names have the same hash */
	/* log index that created the name; the current index if the name is missing */
	uint64_t since;
};

static inline struct store_name store_name_at(uint64_t dir, const struct store_slot *slot,
                                              struct fs_str text)
{
	return (struct store_name){dir, slot->cookie, slot->since, text};
}

int store_dir_lookup(struct store *s, uint64_t dir, struct fs_str name, struct store_slot *slot);
/* Add, replace or remove a name in the directory `dir`, and update the directory's times and its
 * numbers of names and links. The caller saves `dir`. */
void store_dir_add(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                   struct fs_str name, const struct store_inode *n);
void store_dir_replace(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                       struct fs_str name, const struct store_inode *n);
void store_dir_remove(struct store *s, struct store_inode *dir, const struct store_slot *slot);
/* Add a name of the inode `n` to the directory `dir`, save both inodes, and report the change. */
void store_add_name(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                    struct fs_str name, struct store_inode *n);
/* Read the record of a name; `cookie` identifies it. 1: found, and d->name is borrowed until the
 * next record is read. 0: there is no such record. */
int store_dir_get(struct store *s, uint64_t dir, uint64_t cookie, struct record_dentry *d);
/* Write the record of a name. `cookie` identifies it in the directory. */
void store_dir_put(struct store *s, uint64_t dir, uint64_t cookie, const struct record_dentry *d);
/* The lowest cookie that a name with the same hash as `name` can have. */
uint64_t store_dir_cookie(const struct store *s, struct fs_str name);

/* ---- linger.c: lingering files ---- */

/* Call this when the inode `n` has no name, and no session needs it. It becomes a lingering
 * file: it is freed later, as programs may use it. `n` must not be a directory. */
void store_linger(struct store *s, struct store_inode *n);
/* Whether the oldest lingering file must be freed at the time `now_ns`, because it has lingered for
 * `age_ns` nanoseconds, or because there are too many lingering files. */
bool store_linger_is_due(const struct store *s, int64_t now_ns, uint64_t age_ns);
/* Free up to `most` lingering files that are older than `age_ns`, or any if there are too many. */
void store_linger_trim(struct store *s, uint64_t age_ns, unsigned most);
/* Shorten the list of lingering files in memory to its `n` oldest files, to undo a trial run of a
 * transaction or to free the list. */
void store_linger_undo(struct store *s, uint64_t n);
int store_op_free(struct store *s, const struct fs_op *op, struct fs_result *res);

/* ---- lock_table.c, lock.c ---- */

void store_locks_free_all(struct store *s);
uint64_t store_locks_count(const struct store *s); /* locks and waiting requests */
/* For store_verify(): check that no locks conflict, and that no request waits without a reason. */
int store_locks_verify(struct store *s);
/* Remove all locks and lock requests of a session. Then grant requests that waited for them. */
void store_locks_end_session(struct store *s, uint64_t session);
/* For a command with the flag FS_F_FENCED: whether its session still has the lock that the command
 * names; if it names none, whether its session is op->lock_session. */
bool store_lock_stands(struct store *s, const struct fs_op *op);

/* ---- session.c: sessions, stored replies, and orphans: files without a name that a session has
 * open ---- */

/* Where to store the reply to the current command: a slot of the client's session. If the client
 * repeats the command, it gets this reply. */
struct store_entry_ticket {
	struct store_session *session; /* NULL: the command has no session */
	uint32_t slot;
	uint64_t lowest; /* the client needs no replies to commands below this number any more */
};

/* Call this before a command is executed. If it returns 1, execute the command, and then call
 * store_session_leave(), which stores the reply. Otherwise do not execute the command: the return
 * value is its outcome, and *res is its reply. */
int store_session_enter(struct store *s, const struct store_cmd *cmd, struct fs_result *res,
                        struct store_entry_ticket *t);
void store_session_leave(struct store *s, const struct store_cmd *cmd, const struct fs_result *res,
                         const struct store_entry_ticket *t);
/* Keep the file `n`, which has no name, until the current command's session closes it or ends. */
void store_orphan_add(struct store *s, struct store_inode *n);
/* Whether `ino` is a file without a name that the current command's session has open: 1 or 0. */
int store_orphan_is_ours(struct store *s, uint64_t ino);
/* Undo store_orphan_add() for the file `ino`, because it gets a name. */
void store_orphan_forget(struct store *s, uint64_t ino);
void store_session_free_all(struct store *s);

/* ---- the operations of model/op.h. They return their outcome. ---- */

typedef int store_op_fn(struct store *s, const struct fs_op *op, struct fs_result *res);
store_op_fn store_op_session_open, store_op_session_close, store_op_session_expire, store_op_mknod,
        store_op_link, store_op_unlink, store_op_rmdir, store_op_rename, store_op_setattr,
        store_op_write, store_op_release, store_op_put, store_op_delete, store_op_txn,
        store_op_lock, store_op_unlock, store_op_lock_cancel, store_op_lock_break,
        store_op_lock_reserve, store_op_setxattr, store_op_removexattr, store_op_fallocate,
        store_op_copy, store_op_quota_set, store_op_roster_set, store_op_remove_owned,
        store_op_remove_expired, store_op_etcd_change, store_op_etcd_grant, store_op_etcd_revoke;
/* Operations that only read. They append the data of their result to s->out. */
store_op_fn store_op_lookup, store_op_getattr, store_op_read, store_op_readlink, store_op_readdir,
        store_op_statfs, store_op_get, store_op_resolve, store_op_lock_test, store_op_lock_await,
        store_op_lock_list, store_op_getxattr, store_op_listxattr, store_op_seek,
        store_op_quota_list, store_op_etcd_read, store_op_etcd_lease, store_op_etcd_leases;

/* Call `run` as a trial: it may put and delete files, but this causes no events and is undone. */
int store_try(struct store *s, int (*run)(struct store *s, void *ctx), void *ctx);
/* Save a changed inode and report the change. `new_value`: store_value_begin() was called, and the
 * content or the owning session has changed since. */
void store_end_change(struct store *s, struct store_inode *n, bool new_value);

/* SETATTR with FS_F_DEFERRED, and WRITE with FS_F_MAPPED. */
store_op_fn store_op_truncate_deferred, store_op_write_mapped;

/* Whether a SETATTR, FALLOCATE or COPY empties the file first. */
static inline bool store_truncates_first(const struct store *s, const struct fs_op *op)
{
	return (op->flags & FS_F_TRUNC) != 0 && s->version >= FS_VERSION_0_2;
}

/* Remove the capabilities of a changed file, and its set-id bits if `op` says so. */
void store_drop_privileges(struct store *s, const struct fs_op *op, struct store_inode *n);
/* Return 0 if `n` is a regular file, otherwise -EISDIR or -EINVAL. */
int store_check_regular(const struct store_inode *n);
/* Call this after a change of a file's content. It removes capabilities, and set-id bits if `op`
 * says so, updates ctime, and if `content` is set also mtime, saves the inode and calls
 * opts.on_change. */
void store_end_write(struct store *s, const struct fs_op *op, struct store_inode *n, bool content);

/* Call this after a name of the file `n` was removed. A file without any name becomes a lingering
 * file; but the file `keep_ino` stays until the current command's session closes it. Returns the
 * file's inode number if it has lost its last name, otherwise 0. */
uint64_t store_drop_link(struct store *s, struct store_inode *n, uint64_t keep_ino);
/* Call this after `n` has lost a name. It reports the change to opts.on_change, but not to the
 * history. A directory is removed with everything below it; a file is passed to store_drop_link(). */
uint64_t store_drop_name(struct store *s, struct store_inode *n, const struct store_name *name,
                         uint64_t keep_ino);
/* Remove a name of `n` from the directory `dir`, add the removal to the history, and save `dir`.
 * Then call store_drop_name(), and return its result. */
uint64_t store_remove_name(struct store *s, struct store_inode *dir, struct store_inode *n,
                           const struct store_name *name, uint64_t keep_ino);

/* ---- path.c: find a file by its path ---- */

/* The last component of a path, or the first component that does not exist. */
struct store_path {
	uint64_t dir;           /* the directory that contains `name`, or would contain it */
	struct fs_str name;     /* the component */
	struct fs_str rest;     /* the part of the path after `name`; empty if `name` exists */
	struct store_slot slot; /* the result of the search for `name` in `dir` */
	uint64_t since;         /* log index that created the newest name in the path */
};

/* Search for a path. -EINVAL, -ENAMETOOLONG, -ENOTDIR, -ELOOP (it leads through a symlink). */
int store_path_walk(struct store *s, struct fs_str path, struct store_path *out);
/* Read the inode at `path`. -ENOENT, and the errors of store_path_walk(). */
int store_path_load(struct store *s, struct fs_str path, struct store_inode *n);
/* Read the inode at `path`. Here "" and "/" are allowed too, and mean the root directory. */
int store_path_load_any(struct store *s, struct fs_str path, struct store_inode *n);

/* Copy the attributes of the inode `n` to the result of an operation. Returns 0. */
int store_result_attr(struct fs_result *res, const struct store_inode *n);

#endif
