/* The history of the files, as the operations FS_OP_PAST_* describe it (docs/internals/past.md). The code calls the
 * history *the past*.
 *
 * A *point* is a state of the whole tree that the history keeps. It is the state after one log entry, and has the index
 * of that entry. A read with fs_op.at gets the tree of a point. Decoded strings point into the encoded bytes. */
#ifndef RFS_MODEL_PAST_H
#define RFS_MODEL_PAST_H

#include "../base/buf.h"
#include "result.h"

/* Stands for the current tree wherever the index of a history point is expected. */
#define PAST_NOW UINT64_MAX
/* The history does not keep the contents of files that are larger than this, except in snapshots. */
#define PAST_CONTENT_BYTES_MAX (1u << 20)
/* Once etcd's API has stored a value larger than PAST_CONTENT_BYTES_MAX, the history uses this higher limit instead. */
#define PAST_LARGE_BYTES_MAX (3u << 19)
#define PAST_NAMES_MAX       64u
#define PAST_NAME_BYTES_MAX  63u
/* If the history has more points than this, the leader drops some. */
#define PAST_POINTS_MAX 65536u
/* The most history points that one FS_OP_PAST_DROP may drop. */
#define PAST_DROPPED_MAX 4096u
/* The most old file versions whose contents one FS_OP_PAST_DROP may remove. */
#define PAST_EMPTIED_MAX    256u
#define PAST_KEEP_S_DEFAULT (30ull * 86400)
#define PAST_KEEP_S_MAX     (100ull * 366 * 86400)
#define PAST_BYTES_DEFAULT  (256ull << 20)
#define PAST_BYTES_MIN      (64ull << 10)
/* The history may use at most 1/16 of the leader's disk. */
#define PAST_DISK_PART 16u
#define PAST_BYTES_MAX (1ull << 40)

/* What the history keeps of a directory. The numbers are part of the protocol and of the log. */
enum past_mode {
	PAST_INHERIT = 0, /* use the mode of the parent directory */
	PAST_ON = 1,
	/* Keep names and attributes, but no contents, link targets or extended attributes. */
	PAST_METADATA = 2,
	PAST_OFF = 3, /* keep no new versions, whatever the modes of the subdirectories say */
};

const char *past_mode_name(enum past_mode mode); /* "inherit", "on", "metadata" or "off" */

/* When a change was made, and by whom. */
struct past_stamp {
	uint64_t index;
	int64_t date_ns;
	uint64_t session; /* the client's session; 0: none, or not known */
	/* The name of the host or certificate that made the change. Empty: the leader itself, or not known. */
	struct fs_str author;
	bool has_uid;
	uint32_t uid;
	/* The user's job (a terminal or script), the command within it, and the names of the program and the user. They
	 * come from struct change_source. */
	uint64_t job;
	uint32_t command;
	struct fs_str program, user;
};

/* Append the host and the uid that made a change to `b`, as "web1 (uid 1000)", "web1" or "(uid 1000)". The host's name
 * is not escaped. */
void past_put_author(struct buf *b, const struct past_stamp *stamp);
/* The inverse: returns the host's name in such a text. A text without a host is returned whole. The text is the value of
 * FS_XATTR_AUTHOR, so its format is the same in all releases. */
struct fs_str past_get_author(struct fs_str text);

/* Like past_put_author(), but with the names of the user and the program if they are known: "web1 (deploy) rsync". */
void past_put_source(struct buf *b, const struct past_stamp *stamp);

/* ---- the point policy: for each change, the leader decides which states of the tree the history keeps ---- */

/* Whether the history keeps the tree before a change, and the tree after it, as points. The numbers are part of the
 * log. */
enum past_keep {
	/* The entry has no decision, because it is from an old log. It is treated
	 * like PAST_KEEP_CHANGE. */
	PAST_KEEP_UNKNOWN = 0,
	/* Keep neither tree, because the file or directory changes too often. */
	PAST_KEEP_NOTHING = 1,
	/* Keep the tree before the change only if the change replaces a file version that is not in the history yet. A
	 * version that the same user command (change_source.command) wrote does not count. */
	PAST_KEEP_VERSIONS = 2,
	PAST_KEEP_TREE = 3,   /* keep the tree from before the change */
	PAST_KEEP_CHANGE = 4, /* keep the trees from before and from after the change */
};

struct point_policy {
	enum past_keep keep;
	/* The interval between periodic samples, in seconds; 0: no samples. Once the newest history point is this old,
	 * the history keeps the tree before the change, whatever `keep` says. */
	uint32_t sample_s;
	/* Who is charged for the old versions that this change adds to the history: a result of past_owner_of(). */
	uint64_t owner;
};

/* Returns the *owner* of old versions: an id under which the history adds up the space that they use. `author` is a
 * hash of the host, the user and the program that made the change. `job` is a hash of the terminal or script that ran
 * the program. The result is always even, and past_author_of() never returns 0 for it. */
static inline uint64_t past_owner_of(uint64_t author, uint64_t job)
{
	return (author >> 44 | 1u << 20) << 28 | job >> 37 << 1;
}

static inline uint64_t past_author_of(uint64_t owner)
{
	return owner >> 28;
}

/* ---- points: the states of the tree that the history keeps ---- */

/* Why the history has kept this state of the tree. The numbers are part of the protocol and of the store's records. */
enum past_point_kind {
	/* A periodic sample. If files change too often to keep each version, and no other files change, the history
	 * keeps one tree a minute. */
	PAST_SAMPLE = 1,
	/* Either a user's snapshot, or the tree just before a rarely changed file was changed. */
	PAST_BEFORE = 2,
	PAST_CHANGE = 3, /* the tree from just after a change of a file that changes rarely */
	/* The tree with which the history begins; its log entry has changed no file. */
	PAST_START = 4,
	/* The current tree, which is not a history point yet. Reads can use its log index until the next change. After
	 * that change, they can use the index only if the history has kept this tree as a point. */
	PAST_PENDING = 5,
};

struct past_point {
	enum past_point_kind kind;
	/* The last change that this tree includes. stamp.index identifies the point. */
	struct past_stamp stamp;
	/* The log index and the time of the first change after this point; index 0: there is none. Until that change,
	 * the tree was exactly as the point shows it. */
	uint64_t until_index;
	int64_t until_ns;
	/* The space that this point takes in the history: the total size of the old record values that later changes
	 * have saved for it. */
	uint64_t bytes;
	/* The name of a user's snapshot, and when it was given. Set only if the point was listed or found by its
	 * name. */
	struct fs_str name;
	int64_t named_ns;
	/* The point is a snapshot with files of any size. It keeps `large_bytes` for them, besides `bytes`. */
	bool is_whole;
	uint64_t large_bytes;
};

/* How FS_OP_PAST_FIND selects a point in the history. */
enum past_find_by {
	PAST_BY_INDEX = 1, /* the newest history point at or before the log index past.from */
	PAST_BY_DATE = 2,  /* the newest history point at or before the time past.from, in ns */
	PAST_BY_NAME = 3,  /* the user's snapshot with the name past.name */
};

struct past_status {
	enum past_mode mode; /* what the history keeps of the root directory */
	uint64_t keep_s, bytes_max;
	uint64_t bytes, n_points, n_names;
	/* What snapshots keep of large files. This is not part of `bytes`, and `bytes_max` does not limit it. */
	uint64_t large_bytes;
	/* The history now keeps the contents of files up to PAST_LARGE_BYTES_MAX. */
	bool keeps_large;
	/* The log index of the history's oldest point; 0: the history is empty. */
	uint64_t oldest_index;
	int64_t oldest_ns;
	bool is_dropping;
	/* Files change so often that the history now keeps only periodic samples. */
	bool is_sampling;
	/* The history is far above its limit of bytes or of points, and keeps no new versions. */
	bool is_full;
	/* A warning that one job (a user's terminal or script) has replaced more data than the history can hold, so
	 * that old contents were lost. `lost_ns` is when the newest such job began, and `lost_bytes` is how much it
	 * replaced. Both are 0 if no such loss has happened during the last day. */
	int64_t lost_ns;
	uint64_t lost_bytes;
};

/* ---- differences between two points in the history ---- */

/* A directory entry that differs between two points in the history, in a directory that exists at both. The entries of
 * a new or removed directory are not listed: the client reads that directory at one of the points. */
struct past_change {
	uint64_t from, to; /* the two history points; `to` may be PAST_NOW */
	/* `path` is the entry's path at the point `to`, and `old_path` at the point `from`. The two differ if a
	 * directory above the entry has moved. */
	struct fs_str path, old_path;
	/* The file that has this name at `from`, and the one at `to`; ino is 0 if there is none. If both are the same
	 * inode, its contents or attributes differ. A rename appears as a removal and a creation of the same inode. */
	struct fs_attr before, after;
	struct past_stamp stamp; /* the last change of this entry between the two points */
	/* The log index and the time of the first change after `from`; 0: not known. The time is known only if the
	 * client reported the source of that change (change_source.job). */
	uint64_t first_index;
	int64_t first_ns;
	/* Versions are missing: more than one command has changed the file between the two points, and the history has
	 * not kept the versions in between. */
	bool is_sampled;
	/* The file was written or truncated between the two points, and is the same inode at both. This is set even if
	 * the mtime is unchanged. */
	bool is_written;
};

/* ---- `raftctl destroy`: erasing a file from the history ---- */

/* The most files that one operation of `raftctl destroy` may list, by inode number or by content number. */
#define PAST_NUMBERS_MAX 256u

/* The kinds of store records that `raftctl destroy` searches (FS_OP_PAST_TRACE) and erases (FS_OP_PAST_DESTROY).
 * PAST_OLD_* are the old versions in the history. The numbers are part of the log. */
enum past_records {
	PAST_ENTRIES = 1, /* directory entries */
	PAST_OLD_ENTRIES = 2,
	PAST_INODES = 3,
	PAST_OLD_INODES = 4,
	PAST_LINKS = 5, /* the additional hard links of files */
	PAST_OLD_LINKS = 6,
	PAST_OLD_XATTRS = 7,
	/* Old file contents. They are stored under a content number, which can differ from the file's inode number. */
	PAST_OLD_CHUNKS = 8,
};

/* One result of FS_OP_PAST_TRACE, the search of `raftctl destroy`. It describes the inode or the file contents to which
 * a matching store record belongs. */
struct past_trace {
	uint64_t number; /* the inode number; for a chunk of contents, the content number */
	/* The content number: the number in the store's keys of this inode's chunks. 0 if the inode's contents are not
	 * stored in chunks. */
	uint64_t content;
	bool is_dir;
	bool has_name; /* the record is an inode that has at least one link */
	/* The path of an inode or a hard link; empty: not known. For a file in the hidden directory .raft/keys, this is
	 * its etcd key. */
	struct fs_str path;
	/* The following members are 0 if they are not known. */
	bool has_value; /* a non-empty regular file whose contents the history has */
	/* For an inode: the log index of its last change. For a directory entry that was saved for a history point: the
	 * log index at which the entry first changed after that point. */
	uint64_t changed_at;
	/* Set for a directory entry that was saved for a history point: the log index at which the entry was last
	 * removed before the next point. */
	uint64_t removed_at;
	/* `job` and `command` say who made the inode's last change or removed the entry, as in struct change_source. */
	uint64_t job;
	uint32_t command;
};

void past_trace_put(struct buf *b, const struct past_trace *t);
bool past_trace_next(struct reader *r, struct past_trace *t);

/* ---- lists ---- */

/* The position at which the next page of a long result continues. All 0: at the beginning. */
struct past_cursor {
	uint64_t point, first, second;
};

/* Each *_put() appends an item to an encoded list. Each *_next() reads the next item, and returns false if the list has
 * ended or is damaged (r->bad). */
void past_stamp_put(struct buf *b, const struct past_stamp *stamp);
bool past_stamp_next(struct reader *r, struct past_stamp *stamp);
void past_point_put(struct buf *b, const struct past_point *p);
bool past_point_next(struct reader *r, struct past_point *p);
void past_status_put(struct buf *b, const struct past_status *st);
bool past_status_next(struct reader *r, struct past_status *st);
void past_change_put(struct buf *b, const struct past_change *c);
bool past_change_next(struct reader *r, struct past_change *c);

#define PAST_CURSOR_BYTES 24u
void past_cursor_put(uint8_t to[PAST_CURSOR_BYTES], const struct past_cursor *c);
struct past_cursor past_cursor_get(struct reader *r);

#endif
