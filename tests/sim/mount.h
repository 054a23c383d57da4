/* Simulated mounts. They run the lease code of raftfs (src/client/lease.h) on their own clocks.
 * They read the keys of the clients, change a few names of their own, and lock the root directory.
 * They freeze, die, are cut off, and follow former leaders. */
#ifndef RFS_SIM_MOUNT_H
#define RFS_SIM_MOUNT_H

#include "../../src/client/lease.h"
#include "sim.h"

#define MOUNT_READS  8 /* a mount repeats its latest reads, so that they are often cached */
#define MOUNT_INODES 4

/* A mount has one request of each of these kinds at a time. */
enum mount_slot { SLOT_SESSION, SLOT_READ, SLOT_CHANGE, SLOT_LOCK, SLOT_CLAIM, MOUNT_SLOTS };

struct mount_request {
	struct fs_op op;
	uint64_t id; /* the request's id and sequence number; 0: no request */
	uint64_t called_us, send_at_us;
	/* for a read: the highest applied index when the read began, and the correct result at that
	 * index */
	uint64_t index, truth;
};

struct sim_mount {
	struct client_lease *lease;
	struct lease_leader leader;
	unsigned node; /* the node that the mount regards as the leader */
	uint64_t last_id;
	uint64_t life; /* how often it has started */
	struct mount_request requests[MOUNT_SLOTS];
	uint8_t steps[32]; /* of the current FS_OP_ETCD_CHANGE */
	struct fs_op reads[MOUNT_READS];
	uint64_t inos[MOUNT_INODES]; /* from recent results */

	uint64_t jumped_us, rate; /* of its clock; `rate` in permille */
	uint64_t frozen_until_us, cut_until_us;

	bool locked;           /* a process believes that it holds the lock */
	uint64_t unlock_at_us; /* it keeps the lock at least until then */
};

/* mount.c */
void mounts_start(struct sim *s);
void mounts_free(struct sim *s);
uint64_t mount_now_ms(const struct sim *s, const struct sim_mount *m);
void mount_take(struct sim *s, struct sim_event *e); /* takes `e` */
/* Send a message from a node to mount `at`, or from that mount to a node. */
void mount_post(struct sim *s, enum sim_event_kind kind, unsigned at, const struct wire_message *m);

/* watch_cache.c compares the mounts with a state machine that has the newest applied entry. */
void watch_cache_applied(struct sim *s, const struct raft_entry *e, const struct store_cmd *cmd);
void watch_cache(struct sim *s, struct sim_mount *m);
void watch_read_asked(struct sim *s, struct mount_request *r);
void watch_read_answered(struct sim *s, const struct mount_request *r, const struct fs_result *res);

#endif
