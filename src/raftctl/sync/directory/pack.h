/* The *pack* is the one file in which sync keeps its state and all versions:
 *
 *   two slots    take turns as the *root*: magic u64, checksum u64, sequence u64, size u32, then the caller's bytes
 *   blobs        byte strings, with gaps of zeros between them. Only the root and other blobs say where they are
 *   the reserve  allocated blocks, which a rollback can use on a full disk
 *
 * A blob is never changed, and only a new root makes it count. So a crash leaves the old state or the new one.
 * All bits of the blobs are inverted, so that a service which reads every file finds no configuration here.
 *
 * Rejected: SQLite and LMDB, which need free space for each commit; and plain trees, which services load.
 * Errors: -errno; RFS_ECORRUPT. */
#ifndef RFS_RAFTCTL_SYNC_PACK_H
#define RFS_RAFTCTL_SYNC_PACK_H

#include "../../../base/buf.h"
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
	int fd; /* borrowed */
	uint64_t sequence;
	uint64_t end; /* of the last blob */
	struct blobs gaps;
	bool has_new_blobs;
};

/* A disk_take_fn that adds bytes to the size and the hash of the struct blob at `ctx`, which begins as zero. All parts
 * but the last must be multiples of DISK_BLOCK_BYTES. */
disk_take_fn blob_hash;
bool blob_is_equal(struct blob a, struct blob b); /* by the contents */
void blob_put(struct buf *out, struct blob b);
struct blob blob_get(struct reader *r);
void blobs_add(struct blobs *list, struct blob b);

/* Read the newest root. It is empty in a new file. After RFS_ECORRUPT, the pack works like a new one.
 * RFS_EVERSION: a later release has written it. */
int pack_open(struct pack *p, int fd, struct buf *root);
void pack_close(struct pack *p);
/* Make the new blobs and this root durable. Only the first call needs free space. */
int pack_commit(struct pack *p, const struct buf *root);

/* A blob that is being written. */
struct pack_writer {
	struct pack *pack;
	struct blob blob;
	uint64_t size_max;
};
struct pack_writer pack_begin(struct pack *p, uint64_t size);
disk_take_fn pack_write; /* `ctx` is the writer; see blob_hash() */
/* RFS_ECORRUPT can come after `take` has got the bytes. `take` may be NULL. */
int pack_read(const struct pack *p, struct blob b, disk_take_fn *take, void *ctx);
int pack_read_whole(const struct pack *p, struct blob b, struct buf *out);

/* Erase everything but the `used` blobs, which must include all that the root on the disk leads to. Sorts the list. */
int pack_sweep(struct pack *p, struct blobs *used);
int pack_set_reserve(struct pack *p, uint64_t bytes);

#endif
