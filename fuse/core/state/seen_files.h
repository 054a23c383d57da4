/* The newest state in which this mount has read each file and each name. With
 * -o read=available, a stale read must not return an older state (requests/stale_reads.h). All inode numbers are the
 * cluster's.
 *
 * The table holds the SEEN_FILES_MAX entries that have changed last. Of an evicted entry only the version stays, in a
 * slot that it shares with other objects. A collision can make a read fail, but never lets it return too old a state. */
#ifndef RFS_FUSE_SEEN_FILES_H
#define RFS_FUSE_SEEN_FILES_H

#include "../../../src/base/buf.h"
#include "../../../src/base/hash.h"
#include "../../../src/model/op.h"
#include "../../../src/model/result.h"

#define SEEN_FILES_MAX     16384u
#define SEEN_EVICTED_SLOTS 4096u

struct seen_file {
	uint64_t object; /* object_of_inode() or object_of_name() */
	/* The log index of the last change that the mount knows of. A source that has applied it is new enough. */
	uint64_t version;
	uint64_t index; /* the object was still in this state at this log index */
	/* An inode's attributes, which can be older than `version`. For a name, only `ino` is set; 0: it is absent. */
	struct fs_attr attr;
	bool has_attr;
	uint64_t listed_version; /* of a directory: `version` at its latest listing */
	UT_hash_handle hh;       /* the entry that has changed least recently is first */
};

/* All zeros is an empty table. */
struct seen_files {
	struct seen_file *by_object;
	uint64_t evicted[SEEN_EVICTED_SLOTS];
};

/* Record the result of `op`. res->index must be a log index at which the result was true. */
void seen_files_note(struct seen_files *t, const struct fs_op *op, const struct fs_result *res);

const struct seen_file *seen_files_find(const struct seen_files *t,
                                        uint64_t object); /* NULL: none */
/* The `version` of the object, or an upper bound if the table has evicted it. */
uint64_t seen_files_version(const struct seen_files *t, uint64_t object);

/* For a handover. The new process gets the names that lead to a file. Of the other
 * entries it gets only the versions, as if they had been evicted. */
void seen_files_save(const struct seen_files *t, struct buf *out);
void seen_files_load(struct seen_files *t, struct reader *in);
void seen_files_clear(struct seen_files *t);

#endif
