/* Lets the kernel cache attributes and busy names for a few milliseconds, so that it answers repeated calls itself.
 * docs/internals/leases.md has the rules and their reasons.
 *
 * A *timed reply* is a reply with a cache timeout above 0. The timeout begins only when the calling thread processes
 * the reply, which may be much later. So the mount tracks each timed reply through two states:
 *
 *   struct timed_reply     written; the thread may not have processed it yet
 *   struct timed_object    processed; the kernel may use the name or the attributes until a known time */
#ifndef RFS_FUSE_KERNEL_CACHE_H
#define RFS_FUSE_KERNEL_CACHE_H

#include "../state/mount_state.h"

#define KERNEL_CACHE_MS 4u /* how long a reply lets the kernel cache a name or attributes */
#define KERNEL_CACHE_S  (KERNEL_CACHE_MS / 1000.0)
/* A reply may let the kernel cache something only if the mount's cache lease from the leader is valid for at least this
 * much longer. */
#define KERNEL_CACHE_MARGIN_MS 350u

/* For how many seconds a reply lets the kernel cache the name and the attributes. */
struct kernel_timeouts {
	double name_s, attr_s;
	/* The name is busy and absent, but the mount knows that only from its directory. The leader would not revoke the
	 * name itself, so the mount must first ask for it. */
	bool needs_grant;
};

/* Choose the cache timeouts for the reply to the LOOKUP or GETATTR `r`, which found `attr`; NULL: the name is absent.
 * The caller must send the reply immediately afterwards.
 *
 * The kernel may cache nothing before Linux 5.11, or for a thread of another PID namespace. It may cache no names with
 * -o notify, and no attributes with -o acl. Nor may it cache the attributes of a file that is mapped or open for
 * writing on this mount, or that the mount's certificate may not write. */
struct kernel_timeouts kernel_cache_choose(const struct request *r, const struct fs_attr *attr);

/* Whether the reply to the READDIRPLUS `r` may have timeouts. If so, the caller must send it before anything else. */
bool kernel_cache_begin_listing(const struct request *r);
/* Whether the entry `d` of that reply gets both timeouts. *attr then has its attributes, as the kernel must see them. */
bool kernel_cache_add_listed(const struct request *r, const struct fs_dirent *d,
                             struct fs_attr *attr);

/* The object of a name in the kernel's directory `dir`. */
uint64_t kernel_cache_name_of(const struct mount *m, uint64_t dir, struct fs_str name);
bool kernel_cache_may_have(const struct mount *m, uint64_t object);

/* Call this for each request of thread `tid`. A new request proves that the thread has processed its previous reply, so
 * the kernel has started that reply's cache timeout. */
void kernel_cache_note_request(struct mount *m, pid_t tid);

/* Call this before the reply to the open(2) of `f`, which has found `attr`. See sized_reads.h. */
void kernel_cache_note_open(struct mount *m, const struct file *f, const struct fs_attr *attr);

/* Call this when the rename `r` has succeeded. For a short time, the kernel may then not cache the old name, or any name
 * if a directory has moved. */
void kernel_cache_note_rename(const struct request *r);

/* Remove `object` from the kernel's cache. It is an inode, a name or OBJECT_ALL (model/object.h). The kernel cannot
 * always drop it immediately. In that case, the mount confirms no revocation to the leader until the cache entry has
 * expired. */
void kernel_cache_drop(struct mount *m, uint64_t object);

void kernel_cache_start(struct mount *m);
/* Call this when MOUNT_TIMER_KERNEL_CACHE expires. It checks whether the revoked names and attributes in the kernel's
 * cache have expired. If so, the mount resumes confirming revocations to the leader. */
void kernel_cache_check(struct mount *m);
void kernel_cache_free(struct mount *m);

#endif
