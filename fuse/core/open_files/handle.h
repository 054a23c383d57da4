/* Open files of this mount. */
#ifndef RFS_FUSE_HANDLE_H
#define RFS_FUSE_HANDLE_H

#include "read_ahead.h"
#include "reading.h"

#define FILE_MAGIC 0x66696c65u

/* The truncation of open(O_TRUNC); see truncation.h. */
enum truncation_state { /* records.h stores these numbers */
	                TRUNCATION_NONE,
	                TRUNCATION_PENDING,
	                TRUNCATION_OVERTAKEN,
	                TRUNCATION_FAILED,
};

struct truncation {
	enum truncation_state state;
	bool may_overwrite;     /* the file was opened with O_TRUNC, and nothing was changed through it yet */
	uint64_t version, size; /* of the inode at open(2) */
	int64_t mtime_ns;       /* the same */
	int64_t shown_ns;       /* the mtime that stat(2) has shown with the size 0; or 0 */
	bool lock_is_lost;      /* its opener has lost a lock, and has released that since */
	bool capability_asked;  /* see truncation_answers_capability() */
	/* While it is pending; see truncation_order.h: */
	uint64_t deadline_ms; /* 0: not set yet */
	unsigned n_idle;      /* how many checks in a row have found no write coming */
	uint64_t idle_ms;     /* when the last of them was */
	uint64_t cpu_ns;      /* for mount_processes.has_handled_reply() */
	bool is_due;
	struct file *prev, *next; /* in mount.truncations.pending */
};

/* The source of a copy; see ops_range.c. */
struct copying {
	uint64_t target; /* the handle of the other file; 0: no copy is under way */
	uint64_t start;  /* offset in the target */
	uint64_t next;   /* so many bytes have been reported to the program */
	uint64_t copied;
	uint64_t ends_until_ms; /* until then, a call after `copied` bytes returns 0 */
};

struct file {
	uint32_t magic;
	uint64_t handle;     /* by which the kernel knows the file; never 0 */
	struct inode *inode; /* NULL for files in .raft/, and for directories until they are locked */
	int flags;           /* of open(2) */
	pid_t pid;           /* the thread that opened it */
	uid_t uid;           /* the opening user; may be REQUESTER_UNKNOWN if read-only */
	bool lacks_write;    /* at the latest check, the mount had no right to lock the file */
	int deferred_errno;  /* of a change that no call could report: fsync(2) and close(2) fail with it */
	bool has_synced_errno; /* fsync(2) has reported that, which it does only once */
	bool has_appended;  /* with RWF_APPEND; see is_append() */
	bool may_be_mapped; /* the kernel has read pages through it */
	pid_t mapper;       /* the thread for which it has last done so; 0: unknown */
	struct truncation truncation;
	struct reading reading;
	bool was_read; /* by read(2) or one of its relatives */
	uint64_t opened_ms; /* 0: it was created, or opened before a handover */
	struct read_ahead read_ahead;
	struct copying copying;
	struct file_command command;
	bool is_released;         /* by the kernel; only the truncation or an unlock is left to do */
	struct buf text;          /* of a file or directory in .raft/; or see listing_cookie() */
	uint64_t text_ino;        /* the file in .raft/ that has this text; otherwise 0 */
	uint64_t end_offset;      /* offset at which the directory's listing ended; 0: unknown */
	uint64_t directory;       /* its inode, if the file is in mount.directories; otherwise 0 */
	bool was_listed;          /* the kernel has sent a READDIR */
	bool has_seen_change;     /* a file in the directory was changed since it was opened */
	bool has_missed_change;   /* the mount let such a change pass without searching for a lock */
	bool lists_keys;          /* the directory is .raft/keys; each READDIR sets this */
	bool lists_plus; /* the current request is a READDIRPLUS; the kernel sends one at a time */
	struct file *prev, *next; /* in the list of open files */
	UT_hash_handle hh;        /* in mount->by_handle */
};

struct file *file_new(struct mount *m, uint64_t ino, int flags, pid_t pid);
struct file *file_new_plain(struct mount *m); /* without an inode */
/* Add a copy of `from`, which has its handle already. `i` may be NULL. */
struct file *file_add(struct mount *m, struct inode *i, const struct file *from);
/* Give an open directory its struct inode, which a lock needs, unless it has one. */
void file_attach_directory(struct mount *m, struct file *f);
void file_free(struct mount *m,
               struct file *f); /* the caller must first remove `f` from its list */
void file_free_plain(struct mount *m, struct file *f);

/* NULL: the handle is unknown, because an earlier process of the mount has made it, and has crashed. */
struct file *file_find(const struct mount *m, uint64_t handle);
/* The file of a request. NULL: it is unknown, and this function has replied with ENOTCONN. */
struct file *file_of(fuse_req_t req, const struct fuse_file_info *fi);
/* The same for a file with an inode. For a file in .raft/, this function replies with `errnum`. */
struct file *file_with_inode(fuse_req_t req, const struct fuse_file_info *fi, int errnum);

/* Fill the reply to open(2) or creat(2), which gives the open file `f` to the kernel. `name` is
 * that of a new file; otherwise NULL. */
void file_fill_reply(const struct mount *m, struct file *f, const char *name,
                     struct fuse_file_info *fi);

/* Whether stat(2) should ask for the largest writes, because each write(2) costs a round trip. That is so while the file
 * is open on this mount, but neither for reading nor for appending. A reader would size its buffer accordingly, and
 * fetch all of it for each random read. The kernel may split an unaligned write of that size, so appended records of
 * several programs could mix.
 *
 * Returns false with a timeout= below a minute, because a large write could exceed that timeout on a slow link. */
bool file_wants_large_blocks(const struct mount *m, const struct inode *i);

/* Whether the file has lost its last name, and is not open on this mount. */
bool file_is_gone(struct mount *m, const struct fs_attr *attr);

/* FS_F_KILL_SUID if a write by `uid` must clear the set-id bits: only root's writes keep them. */
uint32_t file_kill_suid(uid_t uid);

/* Whether a changed page can come from a mapping of `f`. */
bool file_may_change_pages(const struct file *f);

/* Let fsync(2) and close(2) of `f` fail. */
static inline void file_defer_error(struct file *f, int errnum)
{
	f->deferred_errno = errnum;
	f->has_synced_errno = false;
}

/* Whether /proc cannot tell the two different open files apart. They must have the same inode. */
bool file_looks_alike(const struct file *f, const struct file *other);
/* Whether thread `tid` has a descriptor of `f`, or of a file that looks alike. */
enum process_answer file_has_lookalike_in(const struct mount *m, const struct file *f, pid_t tid);
/* Whether thread `tid` has a descriptor of `f`. */
enum process_answer file_is_held_by(const struct mount *m, const struct file *f, pid_t tid);

#endif
