/* Encode and decode the keys and values of the store's records. docs/internals/store-format.md specifies
 * them.
 *
 * record_put_…() appends an encoded value to a buffer. record_get_…() decodes a value and checks
 * every field: it returns NULL, or a few words that say what is wrong. Decoded bytes are borrowed
 * from the value. */
#ifndef RFS_STORE_RECORD_H
#define RFS_STORE_RECORD_H

#include <stddef.h>
#include <stdint.h>
#include "../../base/buf.h"
#include "../../model/etcd.h"
#include "../../model/fence.h"
#include "../../engine/bytes.h"
#include "../store.h"

#define STORE_FORMAT     3u /* version of the record format */
#define STORE_QUOTAS_MAX 1024u
#define STORE_ASIDE      UINT64_MAX /* inode number of a hidden directory for removed trees */

/* The key of a record consists of its kind and two numbers; a record of the past has three. The same struct also holds
 * a prefix that several keys share. */
#define RECORD_KEY_BYTES_MAX ENGINE_KEY_MAX /* enough, because log indexes are below 2^56 */
struct record_key {
	uint8_t p[31]; /* zeros follow the key */
	uint8_t len;
};

enum record_kind {
	RECORD_ACCESS = 'A',
	RECORD_SETTINGS = 'B',
	RECORD_CHUNK = 'C',
	RECORD_DENTRY = 'D',
	RECORD_STEADY = 'E',
	RECORD_FREEING = 'F',
	RECORD_MEMBERSHIP = 'G',
	RECORD_ROSTER = 'H',
	RECORD_INODE = 'I',
	RECORD_SORTED = 'J',
	RECORD_LOCK = 'K',
	RECORD_LINGER = 'L',
	RECORD_META = 'M',
	RECORD_NAME = 'N',
	RECORD_ORPHAN = 'O',
	RECORD_PENDING_UNLINKS = 'P',
	RECORD_QUOTA = 'Q',
	RECORD_REPLY = 'R',
	RECORD_SESSION = 'S',
	RECORD_TTL = 'T',
	RECORD_OWNED = 'U',
	RECORD_VERSION = 'V',
	RECORD_WEIGHT = 'W',
	RECORD_XATTRS = 'X',
	RECORD_AUTHOR = 'Y',
	RECORD_HISTORY = 'Z',
	/* The past. An image has the lower-case letter of the record whose old value it is. */
	RECORD_CHUNK_IMAGE = 'c',
	RECORD_DENTRY_IMAGE = 'd',
	RECORD_INODE_IMAGE = 'i',
	RECORD_JOURNAL = 'j',
	RECORD_SNAPSHOT_JOURNAL = 'k',
	RECORD_PAST = 'm',
	RECORD_NAME_IMAGE = 'n',
	RECORD_POINT = 'p',
	RECORD_POINT_NAME = 's',
	RECORD_XATTRS_IMAGE = 'x',
};

/* Records of the past sort after all others, and have their own digest, so a backup can omit them. */
static inline bool record_is_past(enum record_kind kind)
{
	return kind > RECORD_HISTORY;
}

/* Whether records of this kind are equal on all nodes, and so are in the digest and snapshots. */
static inline bool record_is_replicated(enum record_kind kind)
{
	return kind != RECORD_META && kind != RECORD_HISTORY;
}

/* Make the key of a record. docs/internals/store-format.md says what its two numbers are. */
struct record_key record_key(enum record_kind kind, uint64_t first, uint64_t second);
struct record_key record_past_key(enum record_kind kind, uint64_t first, uint64_t second,
                                  uint64_t third);
/* The common beginning of the keys of all records of one kind, or of those with the same first
 * number, such as the names in one directory. */
struct record_key record_prefix(enum record_kind kind);
struct record_key record_prefix_of(enum record_kind kind, uint64_t first);

static inline struct engine_bytes record_key_bytes(const struct record_key *k)
{
	return (struct engine_bytes){k->p, k->len};
}

struct record_key_parts {
	enum record_kind kind;
	uint64_t first, second, third;
};
const char *record_key_parse(struct engine_bytes key, struct record_key_parts *parts);

/* Encode and decode a record that is a struct of 64-bit numbers. `bytes`: size of the struct. */
void record_put_numbers(struct buf *b, const void *numbers, size_t bytes);
const char *record_get_numbers(struct engine_bytes v, void *numbers, size_t bytes);

/* Record M: the main record, which describes the whole store. Every commit writes it. */
struct record_meta {
	uint64_t version; /* STORE_FORMAT */
	struct raft_pos applied;
	uint64_t digest;
	uint64_t next_ino; /* the number that the next new inode gets */
	struct store_counts counts;
	struct raft_pos installed; /* position of the last installed snapshot; 0: none */
};
void record_put_meta(struct buf *b, const struct record_meta *m);
/* Decode the main record (M). If its version is unknown, set only m->version, and return NULL. */
const char *record_get_meta(struct engine_bytes v, struct record_meta *m);

/* A struct change_source, with the numbers of Y records in place of the names. */
struct record_source {
	uint64_t job, command, program, user;
};

static inline bool record_is_same_command(const struct record_source *a,
                                          const struct record_source *b)
{
	return a->job == b->job && a->command == b->command;
}

/* Record I: an inode. */
struct store_inode {
	struct fs_attr attr;
	/* the directory that holds the inode's oldest name, and the name's position in it; 0: no
	 * name */
	uint64_t parent, cookie;
	uint64_t entries;   /* directories: number of names; others: 0 */
	uint32_t xattrs;    /* number of extended attributes; another record contains them */
	uint32_t quota;     /* number of the quota that counts this inode; 0: none */
	uint64_t zone;      /* model/access.h; it stays when the inode loses its name */
	uint64_t last_zone; /* see struct access_inode */
	/* Content number, used in the keys of the file's chunks. Normally the inode number. */
	uint64_t content;
	/* After an UNLOCK, a mount may keep the right to take the file's flock(2) lock without
	 * asking the leader. This is the log index of that UNLOCK; 0: no mount has the right. */
	uint64_t unlocked_at;
	uint64_t lock_keeper; /* the session of that mount; 0 before FS_VERSION_0_2 */
	/* Log index of the last change of the content or owner, and the number of such changes. */
	uint64_t value_revision, value_version;
	/* Log index of the last change of the content other than an append; 0: none is known. For a
	 * directory: of its last change other than adding or removing a name. */
	uint64_t rewritten_at;
	/* Log indexes of the last overwrite (see FS_EMPTY_OVERWRITES), and of the last other truncation; 0: none is known. */
	uint64_t overwritten_at, truncated_at;
	uint64_t deployed_at; /* the last deployment to this directory, as a log index; 0: none */
	uint64_t mapped_by;     /* the session whose last lock of bytes had FS_F_MAPPED; 0: none */
	uint64_t write_locked_at; /* log index of the last grant of an exclusive lock of bytes; 0: none is known */
	uint64_t expires_ns;    /* when the file expires, on the steady clock; 0: never */
	bool vanishes_if_empty; /* a directory that a put of etcd's API has created */
	bool put_with_slash;    /* the last put of etcd's API had a slash in front of the key */
	bool is_unkept;         /* the history is off for what is in this directory */
	/* Directories: the spelling of the files that mounts create here (keys/spelling.c), and the
	 * key that a mount has removed last: its cookie, with its spelling in place of the ordinal. */
	enum etcd_spelling new_spelling;
	uint64_t vacated;
	/* Who has changed the inode last: the number of a Y record, and the uid plus 1; 0: not known. */
	uint64_t author, author_uid;
	struct record_source source; /* of that change */
	bool has_new_names; /* a directory: that command has changed only names in it, and has a job */
	union {
		uint64_t remover; /* without a name: the owner (model/past.h) of its removal; else 0 */
		uint64_t pace;    /* before FS_VERSION_0_4: see older/pace.c */
	};
	/* A small file's content, or a symlink's target: attr.size bytes. */
	uint8_t data[STORE_INLINE_BYTES];
};
void record_put_inode(struct buf *b, const struct store_inode *n);
const char *record_get_inode(struct engine_bytes v, uint64_t ino, struct store_inode *n);
/* Like record_get_inode(), but ignore n->data, which the record need not have. *len: the bytes of the
 * record before that data. */
const char *record_get_inode_head(struct engine_bytes v, uint64_t ino, struct store_inode *n,
                                  size_t *len);

/* Record X: all extended attributes of an inode, in sequence. This struct is one of them. */
struct record_xattr {
	struct fs_str name;
	const uint8_t *value;
	uint32_t value_len;
};
#define RECORD_XATTRS_MAX       255u
#define RECORD_XATTRS_BYTES_MAX (128u << 10)
void record_put_xattr(struct buf *b, const struct record_xattr *x);
/* Read the next extended attribute in a record. false: no more, or the record is bad (r->bad). */
bool record_next_xattr(struct reader *r, struct record_xattr *x);
const char *record_check_xattrs(struct engine_bytes v, uint32_t *count);

/* The first number in the key of a B record. */
enum record_setting {
	SETTING_HISTORY = 0,       /* struct record_settings */
	SETTING_COMPACTED = 1,     /* watch_backlog/compaction.c: a revision for all callers */
	SETTING_OWN_COMPACTED = 2, /* the same for the certificate with the second number */
	SETTING_BACKUP_POLICY = 3, /* bytes that the store keeps for raftctl */
	SETTING_FOUNDED = 4,       /* store_cluster_id() */
	SETTING_DESTROYED = 5,     /* the hash of a destroyed key; the second number is its low 16 bits */
};

/* Record Q: a quota. Number 0 is for the whole cluster; all others are for directory trees. */
struct record_quota {
	/* Inode number of the tree's top directory; 0: removed, but inodes of the tree remain. */
	uint64_t root;
	uint64_t bytes_max, inodes_max; /* 0: no limit */
	/* In use in the tree; 0 for the whole cluster: the main record has these numbers. */
	uint64_t bytes, inodes;
};

/* Record D: a name in a directory. */
struct record_dentry {
	uint64_t ino; /* 0: a placeholder, which has no name */
	uint8_t type; /* mode >> 12 */
	struct fs_str name;
	uint64_t since; /* index of the log entry that created the name */
	enum etcd_spelling spelling;
	bool in_table;     /* the directory is the table of keys (model/key_table.h) */
	struct fs_str key; /* in the table: the path of the key */
};
void record_put_dentry(struct buf *b, const struct record_dentry *d);
const char *record_get_dentry(struct engine_bytes v, struct record_dentry *d);
/* Append the whole key of a name in the table of keys; for other names, nothing. */
void record_put_table_key(struct buf *b, const struct record_dentry *d);

/* Record N: the directory and position of a hard link. A file's oldest name has no such record. */
struct record_name {
	uint64_t dir, cookie;
};

/* Record S: a session. */
#define RECORD_BREAKS_MAX 16u
struct record_session {
	uint64_t timeout_ms;
	uint64_t caches;     /* 1: its client may have a lease */
	uint64_t etcd_lease; /* not 0: the session has no client, but is this lease of etcd's API */
	uint64_t caller;     /* id of the certificate that the session belongs to; 0: not known */
	/* The latest changes of the session, while the history is on: see older/. */
	uint64_t run;      /* changes at human pace without a pause */
	uint64_t run_ns;   /* about when it made the last one, on the steady clock */
	uint64_t removes;  /* 1: they have removed names */
	uint64_t turn_seq; /* the command with which that began or ended */
	uint64_t suspended_at; /* index of the entry that suspended the session; 0: it is open */
	uint64_t heir;         /* the session that has inherited from this suspended one; 0: none */
	struct fence_mark breaks[RECORD_BREAKS_MAX]; /* of its locks, the newest first; see sessions/breaks.h */
};
void record_put_session(struct buf *b, const struct record_session *r);
const char *record_get_session(struct engine_bytes v, struct record_session *r);

/* Record R: the reply to a command of a session. */
struct record_reply {
	uint64_t seq, lowest; /* see struct store_cmd */
	struct fs_result res;
};
void record_put_reply(struct buf *b, const struct record_reply *r);
const char *record_get_reply(struct engine_bytes v, struct record_reply *r);

/* Record L: a lingering file: it has no name, and is kept for a while for programs that read it. */
struct record_linger {
	uint64_t ino;
	int64_t since_ns; /* time of the command that made it a lingering file */
	uint64_t bytes;   /* size of the file at that time */
};

/* Record P: up to this many inode numbers of files that await their unlink (pending_unlinks.c). */
#define RECORD_PENDING_UNLINKS_MAX 512u

/* Record F: file chunks that no file uses any more and that must still be deleted. */
struct record_freeing {
	/* Number of the first chunk to be deleted. All later chunks must be deleted too. */
	uint64_t next;
	uint64_t ino;  /* the truncated file that still uses the chunks before `next`; 0: none */
	uint64_t zone; /* of the file */
	uint64_t owner; /* of the images of these chunks (model/past.h) */
	/* No history point from this log index on has these chunks in a file; 0: not known. */
	uint64_t ended_at;
};
void record_put_freeing(struct buf *b, const struct record_freeing *f);
const char *record_get_freeing(struct engine_bytes v, struct record_freeing *f);

/* Record K: a lock that is held, or a request that waits for one. */
enum record_lock_flag {
	RECORD_LOCK_BYTES = 1u << 0,  /* fcntl(2) lock on a range of bytes; otherwise flock(2) */
	RECORD_LOCK_SHARED = 1u << 1, /* a shared lock; otherwise an exclusive one */
	RECORD_LOCK_WAITS = 1u << 2,  /* this is a waiting request; otherwise a held lock */
	RECORD_LOCK_JUMPS = 1u << 3,  /* waits only for held locks, not for earlier requests */
	/* made by FS_OP_LOCK_RESERVE; `since` is the token under which the lock stayed */
	RECORD_LOCK_RESERVED = 1u << 4,
	RECORD_LOCK_MAPS = 1u << 5, /* the request has FS_F_MAPPED; only while it waits */
	RECORD_LOCK_SUSPENDED = 1u << 6, /* a lock of a suspended session, which blocks nobody */
	RECORD_LOCK_COVER = 1u << 7,     /* see FS_F_COVER */
};

/* A lock that was split off from another lock of the same owner has this bit in its id. */
#define RECORD_LOCK_ID_REST  (1ull << 63)
#define RECORD_LOCK_LAST_MAX ((uint64_t)INT64_MAX) /* `last` of a lock without an end */
struct record_lock {
	uint64_t session;
	uint64_t owner;       /* lock owner: a number that the client chooses within its session */
	uint64_t first, last; /* the first and the last locked byte */
	uint64_t asked;       /* index of the log entry that requested the lock */
	uint64_t token;       /* index of the log entry that granted the lock; 0: not granted yet */
	uint64_t since;       /* the owner has had a lock on the file ever since this log index */
	uint64_t seq;         /* sequence number of the command that requested the lock */
	uint64_t pid, flags;  /* flags: enum record_lock_flag */
	/* The requester, as in struct store_inode. The record omits these if all are 0. */
	uint64_t author, author_uid, program, user;
};
size_t record_lock_bytes(const struct record_lock *l);
const char *record_get_lock(struct engine_bytes v, uint64_t id, struct record_lock *l);

/* Record G: the membership configuration. */
struct record_membership {
	struct raft_pos pos; /* position of the log entry that contained `conf` */
	struct engine_bytes conf;
};
void record_put_membership(struct buf *b, const struct record_membership *m);
const char *record_get_membership(struct engine_bytes v, struct record_membership *m);

/* Record C: a file chunk. Its value is the chunk's bytes, without the zeros at their end. */
const char *record_check_chunk(struct engine_bytes v);

/* Record W describes one file chunk, so that the store can delete the chunk without reading it. */
struct record_weight {
	uint64_t weight; /* the hash of the chunk's record, which is part of the digest */
	uint64_t blocks; /* of 512 bytes */
};

/* Whether a file of this mode and size has its content in the inode's record and not in chunks. */
bool record_is_inline(uint32_t mode, uint64_t size);
/* The rules that no change of a valid inode can break, even if other records are damaged. */
const char *record_check_mode_and_quota(const struct store_inode *n);

#endif
