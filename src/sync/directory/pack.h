/* The *pack* is sync's state file: the single file in which sync stores its state and the versions that it has
 * downloaded. It consists of:
 *
 *   two slots    for the *root* record, written alternately: magic u64, checksum u64, sequence u64, size u32, and
 *                then the caller's bytes
 *   blobs        byte strings, separated by zero-filled gaps. Their offsets are stored in the root or in other blobs
 *   the reserve  preallocated blocks, which a rollback can use when the disk is full
 *
 * A blob is never modified, and takes effect only when a new root record refers to it. So a crash leaves either the old
 * or the new state. Blobs are stored with all bits inverted. Otherwise a service that reads every file in a directory
 * could find configuration text in the pack, and load it.
 *
 * SQLite and LMDB are not used because they need free space for each commit. Plain directory trees are not used because
 * services would load them.
 *
 * Errors: -errno; RFS_ECORRUPT. */
#ifndef RFS_SYNC_DIRECTORY_PACK_H
#define RFS_SYNC_DIRECTORY_PACK_H

#include "../../base/buf.h"
#include "disk.h"

#define PACK_ROOT_BYTES_MAX 12000u

struct blob {
	uint64_t offset, size;
	uint64_t hash; /* see blob_hash() */
};

struct blobs {
	struct blob *at;
	size_t n, cap;
};

struct pack {
	int fd; /* not owned; pack_close() does not close it */
	uint64_t sequence;
	uint64_t end; /* the file offset at which the last blob ends */
	struct blobs gaps;
	bool has_new_blobs;
};

/* Add a block of data to the size and the hash of the struct blob at `ctx`, which must be zeroed before the first call.
 * In every call except the last, the length must be a multiple of DISK_BLOCK_BYTES. */
disk_take_fn blob_hash;
bool blob_is_equal(struct blob a, struct blob b); /* compares sizes and hashes, not offsets */
void blob_put(struct buf *out, struct blob b);
struct blob blob_get(struct reader *r);
void blobs_add(struct blobs *list, struct blob b);

/* Read the newest root record of the file `fd` into `root`. If the file is new, `root` stays empty. If this function
 * returns RFS_ECORRUPT, `p` can still be used, as an empty pack. Returns RFS_EVERSION if a later release wrote the
 * file. */
[[nodiscard]] int pack_open(struct pack *p, int fd, struct buf *root);
void pack_close(struct pack *p);
/* Make the new blobs and the root record `root` durable. The first commit allocates the disk space for the root
 * records. Later commits overwrite that space, so they normally succeed on a full disk. */
[[nodiscard]] int pack_commit(struct pack *p, const struct buf *root);

/* A blob that is being written. */
struct pack_writer {
	struct pack *pack;
	struct blob blob;
	uint64_t size_max;
};
struct pack_writer pack_begin(struct pack *p, uint64_t size);
/* Append data to the struct pack_writer at `ctx`. In every call except the last, the length must be a multiple of
 * DISK_BLOCK_BYTES. */
disk_take_fn pack_write;
/* Pass the contents of a blob to `take`, which may be NULL. The hash is verified at the end, so RFS_ECORRUPT can be
 * returned after `take` has received the data. */
[[nodiscard]] int pack_read(const struct pack *p, struct blob b, disk_take_fn *take, void *ctx);
[[nodiscard]] int pack_read_whole(const struct pack *p, struct blob b, struct buf *out);

/* Treat all space outside the blobs in `used` as free. The list must include every blob that the committed root record
 * refers to, directly or through other blobs. Call this after pack_open(), before any write. Sorts `used`. */
void pack_set_used(struct pack *p, struct blobs *used);
[[nodiscard]] int pack_sweep(const struct pack *p); /* erases all data in the free space */
[[nodiscard]] int pack_set_reserve(struct pack *p, uint64_t bytes);

#endif
