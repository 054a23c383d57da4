/* What a process must know to continue a mount that another process has made. Later releases read this
 * format (docs/internals/mount-design.md):
 *
 *   8 bytes  "raftfsHO"
 *   u32      1, the format
 *   u32      CRC32C of the rest
 *   item     the fields of struct saved_mount (base/fields.h)
 *   rest     the core (core/handover/records.h), or nothing */
#ifndef RFS_FUSE_SAVED_MOUNT_H
#define RFS_FUSE_SAVED_MOUNT_H

#include "options.h"

#define SAVED_MOUNT_RELEASE_BYTES 32u

struct saved_mount {
	/* The release that has written the state. It is empty for 1.3.0 and earlier ones. */
	char release[SAVED_MOUNT_RELEASE_BYTES];
	const uint8_t *init; /* the kernel's INIT request */
	/* The encoded options that the next process must not change (saved_mount_check_options()). */
	const uint8_t *fixed;
	uint32_t init_len, fixed_len;
	int64_t mount_id;
	/* The inode of the mounted directory. It is 0 if -o subdir= is given and no quorum has confirmed that inode
	 * yet. */
	uint64_t root;
	uint64_t at; /* the point of -o at=; 0: none, or not found yet */
	bool idmap;  /* the kernel allows idmapped mounts */
	/* `mount -o remount` has switched between ro and rw, so the next process may have either option. */
	bool is_remounted;
	bool stale; /* The mount has no quorum, and serves stale reads (-o read=available). */
	int64_t stale_since_s;
	/* The open files, locks and session (core/handover/saved_core.h). It is NULL in the state that is stored for a crash,
	 * which loses them. */
	const uint8_t *core;
	size_t core_len;
};

/* Write the header and the fields of `s` into the empty buffer `out`. The caller may append the saved
 * core (core/handover/saved_core.h), and must then call saved_mount_finish(). s->fixed and s->release are
 * not used. */
void saved_mount_begin(struct buf *out, const struct saved_mount *s, const struct mount_options *o,
                       const char *cluster);
void saved_mount_finish(struct buf *out);

/* Returns 0 if this process can continue a mount of `release`, and otherwise RFS_EVERSION. */
[[nodiscard]] int saved_mount_check_release(const char *release, struct rfs_err *err);

/* Decode and check a saved mount. `s` borrows `p`. Errors: RFS_ECORRUPT; RFS_EVERSION, also if its release is too old.
 * A state that has neither a release nor a core is accepted, because it is the same in 1.3.0 and before. */
[[nodiscard]] int saved_mount_read(struct saved_mount *s, const void *p, size_t n,
                                   struct rfs_err *err);

/* Check that a new process with the options `o` can continue the mount. Some options cannot change, because the kernel
 * got them at mount time, or because the session and the open files depend on them. Returns 0, or -EINVAL with the name
 * of the option in `err`. */
[[nodiscard]] int saved_mount_check_options(const struct saved_mount *s,
                                            const struct mount_options *o, const char *cluster,
                                            struct rfs_err *err);
/* Whether the options of the saved mount need a cache lease (options_need_lease()). */
bool saved_mount_has_lease(const struct saved_mount *s);
/* Give `o` the flags nosuid and nodev of the saved mount. Its arguments need not name them, because they were not the
 * default of mount.raftfs in release 1.3.0. */
void saved_mount_take_privileges(const struct saved_mount *s, struct mount_options *o);

#endif
