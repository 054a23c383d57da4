/* The names and attributes that a simulated Linux caches for the top directory of a mount, with the rules
 * of fs/fuse/dir.c. Each name or attribute that has not expired must equal the one in the reference store
 * (sim.newest). */
#ifndef RFS_SIM_DCACHE_H
#define RFS_SIM_DCACHE_H

#include <linux/fuse.h>
#include "host.h"

#define DCACHE_NAMES 2u
extern const char *const dcache_names[DCACHE_NAMES];

/* A cached name with its inode, or the top directory. `name_until` and `attr_until` are in ticks of the
 * kernel's clock; 0: expired. */
struct dentry {
	uint64_t ino; /* 0: the name is absent, or the kernel does not have it */
	uint64_t name_until, attr_until;
	/* The value of the cache's counter dcache.attr_version when these attributes last changed or expired. */
	uint64_t attr_version;
	struct fuse_attr attr;
};

struct dcache {
	struct sim_host *host;
	uint64_t tick_ms;
	uint64_t attr_version;
	/* The value of the counter `attr_version` at the latest eviction of an inode. A reply to an older request may
	 * be stale, so its attributes are not used for an inode that is new in the cache. */
	uint64_t evicted_version;
	/* The deadline for the mount's next reply; 0: none. A reply that is written later allows no caching: its
	 * timeouts are set to 0. */
	uint64_t reply_deadline_ms;
	struct dentry names[DCACHE_NAMES], top;
};

void dcache_init(struct dcache *d, struct sim_host *host, uint64_t tick_ms);
uint64_t dcache_now_ms(const struct dcache *d);
bool dcache_is_valid(const struct dcache *d, uint64_t until);
void dcache_check(const struct dcache *d);

/* Cache the contents of a reply. `asked_version` is what d->attr_version was when the request was sent. */
void dcache_take_entry(struct dcache *d, struct dentry *e, const struct fuse_entry_out *out,
                       uint64_t asked_version);
void dcache_take_attr(struct dcache *d, const struct fuse_attr_out *out, uint64_t asked_version);
void dcache_evict(struct dcache *d, struct dentry *e);
/* Mark the cached attributes of `ino` as expired. Returns false if the inode is not cached. */
bool dcache_expire(struct dcache *d, uint64_t ino);

#endif
