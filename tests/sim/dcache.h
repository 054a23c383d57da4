/* The names and attributes that a simulated Linux caches for the top directory of a mount, with the
 * rules of fs/fuse/dir.c. Whatever it could use without a request must equal the newest state. */
#ifndef RFS_SIM_DCACHE_H
#define RFS_SIM_DCACHE_H

#include <linux/fuse.h>
#include "host.h"

#define DCACHE_NAMES 2u
extern const char *const dcache_names[DCACHE_NAMES];

/* A name with its inode, or the top directory. The times are ticks; 0: expired. */
struct dentry {
	uint64_t ino; /* 0: the kernel has neither the name nor the inode */
	uint64_t name_until, attr_until;
	uint64_t attr_version; /* dcache.attr_version when the attributes last changed or expired */
	struct fuse_attr attr;
};

struct dcache {
	struct sim_host *host;
	uint64_t tick_ms;
	uint64_t attr_version;
	uint64_t evicted_version;   /* a new inode ignores the attributes of older requests */
	uint64_t reply_deadline_ms; /* see mount_kernel.set_reply_deadline(); 0: none */
	struct dentry names[DCACHE_NAMES], top;
};

void dcache_init(struct dcache *d, struct sim_host *host, uint64_t tick_ms);
uint64_t dcache_now_ms(const struct dcache *d);
bool dcache_is_valid(const struct dcache *d, uint64_t until);
void dcache_check(const struct dcache *d);

/* Handle replies. `asked_version` is d->attr_version at the time of the request. */
void dcache_take_entry(struct dcache *d, struct dentry *e, const struct fuse_entry_out *out,
                       uint64_t asked_version);
void dcache_take_attr(struct dcache *d, const struct fuse_attr_out *out, uint64_t asked_version);
void dcache_evict(struct dcache *d, struct dentry *e);
/* See mount_kernel.expire_attributes(). */
bool dcache_expire(struct dcache *d, uint64_t ino);

#endif
