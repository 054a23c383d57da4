/* The files that programs have read without a quorum. A program may compute its next write from what it has read, and
 * that write waits until the outage is over. So before the mount changes such a file, it asks the cluster whether the
 * file still has the version that was read. If not, a change that would overwrite the file fails with ESTALE.
 *
 * A file leaves the table when it turns out to be unchanged, or when a program reads its current contents. All inode
 * numbers are the cluster's. A name that was found to be absent is in the table too, by object_of_name().
 * These functions only remember; requests/detours.c sends the requests. */
#ifndef RFS_FUSE_STALE_BASES_H
#define RFS_FUSE_STALE_BASES_H

#include "../../../src/base/buf.h"
#include "../../../src/base/hash.h"
#include "../../../src/model/result.h"

/* After an outage, the programs that have waited get this long to finish their writes. Then the table is emptied. */
#define STALE_BASES_KEPT_MS 10000u

#define STALE_BASE_NO_VERSION                                                                      \
	UINT64_MAX /* what was read is outdated, whatever version the file has */

enum stale_base_state {
	STALE_BASE_UNCHECKED,
	STALE_BASE_CHECKING, /* the mount has asked for the current version */
	STALE_BASE_OUTDATED, /* another host has changed or replaced the file */
};

struct stale_base {
	uint64_t ino, version;
	enum stale_base_state state;
	UT_hash_handle hh;
};

/* All zeros is an empty table. */
struct stale_bases {
	struct stale_base *by_ino;
	uint64_t kept_until_ms; /* 0: the outage lasts */
};

/* An empty file, such as a lock file, stays the same however often it is truncated. */
static inline uint64_t stale_base_version_of(const struct fs_attr *attr)
{
	return attr->size == 0 && attr->nlink > 0 ? STALE_BASE_NO_VERSION - 1 : attr->version;
}

static inline bool stale_base_matches(const struct stale_base *b, const struct fs_attr *attr)
{
	return b->version == stale_base_version_of(attr);
}

/* A program has read this version of the file without a quorum. */
void stale_bases_add(struct stale_bases *t, uint64_t ino, uint64_t version);
struct stale_base *stale_bases_find(const struct stale_bases *t, uint64_t ino); /* NULL: none */
void stale_bases_remove(struct stale_bases *t, uint64_t ino);
/* The name of the file `old_ino` now belongs to `new_ino`. */
void stale_bases_note_replaced(struct stale_bases *t, uint64_t old_ino, uint64_t new_ino);
/* Call this before the table is used, and whenever `is_stale` changes. */
void stale_bases_expire(struct stale_bases *t, bool is_stale, uint64_t now_ms);

/* For a handover. */
void stale_bases_save(const struct stale_bases *t, struct buf *out);
void stale_bases_load(struct stale_bases *t, struct reader *in);
void stale_bases_clear(struct stale_bases *t);

#endif
