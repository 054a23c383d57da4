/* Stores the saved copy (copy.h) on disk, in the file "copy" of a private directory.
 *
 * The file is a sequence of records. Integers are little-endian.
 *
 *   record   u32 length of the body, u32 CRC32C of the body, body
 *   body     'H', u32 format (4), three strings with a u32 length each: see struct copy_origin
 *            'I', attributes (fs_attr_put()), u32 flags, u32 length of the extended attributes, the
 *                 extended attributes, the content
 *            'P', like 'I', but with the patch of a directory instead of its content (copy.h)
 *            'D', like 'I', but with a delta against the file's content after the last commit (model/delta.h)
 *            'C', u64 root, u64 index, and four u64 that older releases omit and ignore: index, term,
 *                 digest and term id of copy.seen
 *
 * The first record is the header 'H'. Each update appends its inodes and one commit 'C',
 * and syncs the file. Inodes count only if their commit follows. So after a crash the file contains
 * each update completely or not at all. Loading stops at the first damaged record. Format 3 is the
 * same, but has no 'D', and format 2 also no 'P'.
 *
 * A new file replaces the old one with rename(2): for the first update of each process, after an
 * error, when more than half of the file is obsolete, when the host has lost a right, after
 * `raftctl destroy`, and after an outage, in which the mount may have missed that command.
 *
 * All functions block. Thread: any, one at a time. */
#ifndef RFS_FUSE_AVAILABLE_COPY_FILE_H
#define RFS_FUSE_AVAILABLE_COPY_FILE_H

#include "copy.h"
#include "copy_disk.h"

struct copy_file;

/* Where a copy comes from. Two clusters can have the same name. So a copy is loaded only if
 * `cluster` and `subdir` are equal, and the two lists of nodes have an address in common. */
struct copy_origin {
	const char *cluster;
	const char *subdir; /* "": the whole directory */
	const char *nodes;  /* each "host:port", or a host's key, is followed by a space */
};

/* Create the directory `dir` if necessary, make it private, and lock it. Copies `origin`. Errors:
 * -EBUSY: another mount uses it; -EPERM: it belongs to another user, or it is not private and
 * contains other files; -errno.
 *
 * `is_inherited`: the previous process of the mount may still have the lock. Loading does not need it.
 * Storing waits for it, and fails with -EBUSY after some seconds. */
[[nodiscard]] int copy_file_open(struct copy_file **out, const struct copy_disk *disk,
                                 const char *dir, const struct copy_origin *origin,
                                 bool is_inherited, struct rfs_err *err);
void copy_file_close(struct copy_file *f);

/* Load the file into the empty copy `c`. A missing file is no error. After an error, `c` contains
 * the updates before the error, and can be used. Errors: RFS_ECORRUPT; RFS_EVERSION; RFS_EIDENTITY:
 * the copy has another origin; -EFBIG: the file is too large for a copy of `bytes_max`; -errno. */
[[nodiscard]] int copy_file_load(struct copy_file *f, struct copy *c, uint64_t bytes_max,
                                 struct rfs_err *err);

/* Store `c`, in which the `n` inodes in `changed` have changed once since the last call. Meanwhile
 * another thread may call copy_read(). After an error (-errno), the file keeps its older
 * updates. */
[[nodiscard]] int copy_file_store(struct copy_file *f, const struct copy *c,
                                  const uint64_t *changed, size_t n, struct rfs_err *err);
/* Let the next copy_file_store() write a new file. This function does not block. */
void copy_file_stop_appending(struct copy_file *f);
/* Like copy_file_store(), but nothing of the older updates remains, also after an error. */
[[nodiscard]] int copy_file_replace(struct copy_file *f, const struct copy *c, struct rfs_err *err);
/* Delete the stored copy. The directory stays locked. Error: -errno. */
[[nodiscard]] int copy_file_delete(struct copy_file *f, struct rfs_err *err);

#endif
