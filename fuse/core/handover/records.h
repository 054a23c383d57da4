/* The format in which a mount saves its state for the next raftfs process (saved_core.h). It is a sequence of records.
 * Each record is one byte for its enum record_kind, followed by a list item as in base/fields.h.
 *
 * Later releases read this format, so never reuse the number of a kind or a field. A reader ignores an unknown field,
 * and refuses an unknown kind. Times are those of the host's monotonic clock. */
#ifndef RFS_FUSE_RECORDS_H
#define RFS_FUSE_RECORDS_H

#include "../open_files/handle.h"
#include "../locks/locks.h"
#include "../locks/optimistic_locks.h"
#include "../caches/pages.h"
#include "../../../src/base/fields.h"

/* The comments name the struct that each record stores; "bytes" means a struct saved_bytes. Records about an inode or
 * an open file, such as its locks, follow the RECORD_INODE or RECORD_FILE of that inode or file. */
enum record_kind {
	RECORD_MOUNT = 1,               /* struct mount */
	RECORD_ROOT_ACL = 2,            /* bytes */
	RECORD_LAST_ERROR = 3,          /* bytes */
	RECORD_LAST_ERROR_NAMELESS = 4, /* bytes */
	RECORD_LOOKUP = 5,              /* struct last_lookup */
	RECORD_FOUND_FILE = 6,          /* struct found_file */
	RECORD_LOCKER = 7,              /* struct last_lock */
	RECORD_WALK = 8,                /* struct past_walk_of_thread */
	RECORD_REMOVED_FILE = 9,        /* struct removed_file */
	RECORD_KERNEL_INODE = 10,       /* struct saved_kernel_inode */
	/* The bytes of a file's name. `number` is its inode, and `parent` is its directory. */
	RECORD_NAME = 11,
	RECORD_INODE = 12, /* struct inode */
	/* A struct file. It belongs to the preceding RECORD_INODE; if there is none, it is an open directory or a file
	 * in .raft/. */
	RECORD_FILE = 13,
	RECORD_FILE_TEXT = 14,    /* bytes */
	RECORD_FILE_READING = 15, /* bytes */
	RECORD_LOCK = 16,         /* struct saved_lock */
	RECORD_PAGES = 17,        /* struct saved_pages */
	/* The bytes of a page as the kernel received it (clean_pages.h). `number` is the page's offset in the file. */
	RECORD_CLEAN_PAGE = 18,
	/* The bytes of the list of unanswered requests (resume.h). */
	RECORD_REQUESTS = 19,
	/* The bytes of the client's state (client/handover.h). This is always the last record. */
	RECORD_CLIENT = 20,
	RECORD_TIMED_REPLY = 21, /* struct timed_reply */
	/* 22 is retired */
	RECORD_OPTIMISTIC_LOCK = 23, /* struct saved_optimistic_lock */
	/* No bytes. Each state has this record, so that releases before 1.3.0 refuse the state. */
	RECORD_NEEDS_1_3 = 24,
	/* No bytes. The state has what 1.3.0 would lose: a write-back that was acknowledged early. */
	RECORD_NEEDS_2_0 = 25,
};

struct saved_bytes {
	const uint8_t *p;
	uint32_t len;
	uint64_t number, parent;
	/* Only RECORD_CLIENT uses the rest. `commands` is the output of commands_save(), and `lost_lock_lines` has the
	 * lines about lost locks in .raft/status. */
	struct fs_str commands, lost_lock_lines;
	/* The output of seen_files_save() and repeated_calls_save(). It is never empty, except in
	 * the state of a release before 1.3.0. */
	struct fs_str seen;
};

struct saved_kernel_inode {
	struct kernel_inode k;
	struct fs_attr dir; /* zeros, unless the inode is a directory */
};

struct saved_pages {
	struct pages pages;
	struct fs_str digests; /* the output of clean_pages_save_digests() */
};

struct saved_lock {
	struct held_lock lock;
	uint64_t handle; /* the handle of lock.file, saved in place of that pointer */
	struct fs_str ranges, marked_handles;
	bool has_ranges; /* always set; without it, release 1.3.0 would ignore `ranges` */
	bool is_broken; /* release 1.3.0 sets this instead of lock.lost after `raftctl lock break` */
};

struct saved_optimistic_lock {
	struct optimistic_lock lock;
	uint64_t handle; /* the handle of lock.file, saved in place of that pointer */
	struct fs_str copy;
};

/* Returns the description of the fields that a record of this kind stores, or NULL if the kind is unknown. */
const struct fields *record_fields(unsigned kind);

#endif
