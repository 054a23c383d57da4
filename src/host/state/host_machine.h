/* All that a procedure does to the machine of its host, except for starting and stopping programs (host.runner).
 * setup/host_local.h is the real machine, and tests/sim/machines.c a simulated one. */
#ifndef RFS_HOST_STATE_HOST_MACHINE_H
#define RFS_HOST_STATE_HOST_MACHINE_H

#include <errno.h>
#include "../../datadir/fence_facts.h"
#include "../../datadir/lock.h"
#include "host.h"

/* What a host may have on its disk. */
enum host_item {
	ITEM_CLUSTER_FILE,
	ITEM_REVOCATION,    /* proof from a node that the host's certificate is revoked */
	ITEM_NEW_KEYS,      /* HOST_NEW_TLS_DIR: a rejoin has begun to enroll */
	ITEM_NEW_CERT,      /* it has also received a certificate */
	ITEM_RESTORED_KEYS, /* that certificate is from a cluster that was restored from a backup */
	ITEM_NODE_DIR,
	ITEM_EMPTY_LOG,    /* the node's log has never had an entry */
	ITEM_ONLY_COPY,    /* see leave_facts.may_have_only_copy */
	ITEM_LEARNER_MARK, /* datadir/learner_mark.h */
	ITEM_REJOIN_MARK,  /* HOST_REJOIN_MARK */
};

struct host_machine {
	/* Returns a cluster without a connection, for its clock, its waits and its interruption. */
	struct cluster *(*clock)(const struct host *h);
	/* Connect with the host's certificate. nodes[0] is the host's own node, if it has one. NULL after an error. */
	struct cluster *(*connect)(const struct host *h, struct rfs_err *err);
	void (*disconnect)(struct cluster *c);

	/* ---- examining ---- */
	bool (*has)(const struct host *h, enum host_item item);
	int (*check_cluster_file)(const struct host *h, struct rfs_err *err);
	struct datadir_lock_state (*probe_node)(const struct host *h);
	struct fence_facts (*read_fence)(const struct host *h);
	/* Whether the mount at `path` responds. With `must_be_fresh`, it must also reach a leader. */
	bool (*has_mount)(const char *path, bool must_be_fresh);
	int (*probe_address)(const char *host); /* as listen_probe() */

	/* ---- changing ---- */
	int (*save)(const struct host *h, struct rfs_err *err); /* as host_save() */
	/* Create or remove ITEM_LEARNER_MARK or ITEM_REJOIN_MARK. */
	int (*set_mark)(const struct host *h, enum host_item mark, bool is_set,
	                struct rfs_err *err);
	/* Rename the data of the stopped node, so that it starts empty: as damaged, or as left by a split. */
	int (*set_damaged_data_aside)(const struct host *h, struct rfs_err *err);
	int (*set_left_data_aside)(const struct host *h, struct rfs_err *err);
	/* From its next start on, let the node yield to the side of a split that has a node at `contact`. */
	int (*ask_to_yield)(const struct host *h, const char *contact, struct rfs_err *err);
	/* Get ITEM_NEW_KEYS from the node at `contact`. They are not used until replace_keys() is called. */
	int (*enroll_again)(const struct host *h, const char *contact, const char *token,
	                    struct rfs_err *err);
	int (*replace_keys)(const struct host *h, struct rfs_err *err);
	/* Take the host's name, its id and the name of its cluster from the certificate in use. */
	int (*adopt_identity)(struct host *h, struct rfs_err *err);
	/* Ask the cluster to revoke the certificate of a host without a node, or with `is_new` ITEM_NEW_CERT. */
	int (*return_certificate)(const struct host *h, bool is_new, struct rfs_err *err);
};

static inline bool machine_has(const struct host *h, enum host_item item)
{
	return h->machine->has(h, item);
}

static inline uint64_t machine_now_ms(const struct host *h)
{
	return cluster_now_ms(h->machine->clock(h));
}

static inline bool machine_pause(const struct host *h, uint64_t ms, uint64_t deadline_ms)
{
	return cluster_pause(h->machine->clock(h), ms, deadline_ms);
}

static inline bool machine_is_interrupted(const struct host *h)
{
	return cluster_is_interrupted(h->machine->clock(h));
}

static inline int machine_check_interrupt(const struct host *h, struct rfs_err *err)
{
	return machine_is_interrupted(h) ? rfs_err_set(err, -EINTR, "interrupted") : 0;
}

#endif
