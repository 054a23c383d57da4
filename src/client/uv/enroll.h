/* Adds this host to the roster of a cluster (src/roster/roster.h), or removes it.
 *
 * These functions need no certificate of the cluster: the host proves that it has its own key. They
 * block, find the leader, and repeat their request until `timeout_ms` has passed. Errors:
 *
 *   RFS_EIDENTITY  the server is no node of the cluster that the token names; it got no secret
 *   -EACCES        the token is malformed, unknown, expired, used, or for another role
 *   -EEXIST        the node id is in use
 *   -ENOENT        `replaces` names no node
 *   RFS_ENOQUORUM  no answer in time; the request may have had an effect, and can be repeated
 *   -errno         of the files */
#ifndef RFS_CLIENT_ENROLL_H
#define RFS_CLIENT_ENROLL_H

#include "../../config/config.h"
#include "../../roster/roster.h"

struct enroll_opts {
	const char *dir;     /* directory for this host's keys (src/tls/host_files.h) */
	const char *contact; /* "HOST:PORT" of any node */
	const char *token;
	const char *name;    /* this host's name; if it is in use, the cluster adds a number */
	const char *address; /* "HOST:PORT" of this host's node; NULL: the host only mounts */
	raft_id node_id;     /* 0: the cluster chooses */
	const char *
	        replaces; /* not NULL: the cluster must have a node with this id, name or address */
	uint64_t timeout_ms;
	/* May be NULL. Gets the address at which the cluster sees this host, unless the node that answers
	 * is older than 1.0.0. */
	struct config_node *seen_at;
	/* May be NULL. Called before the request is repeated. An error ends the waiting. */
	int (*on_retry)(void *ctx, uint64_t waited_ms, const char *why, struct rfs_err *err);
	void *ctx;
};

/* Create this host's key, get a certificate, and write all files in `dir`. `me` returns what the
 * cluster has chosen; me->name is set for nodes, too. A node is no member yet: WIRE_ADMIN_ADD must
 * follow within a day. After an error, the new key stays in `dir` only if the cluster may have
 * bound the token to it, because a second attempt then needs this key. */
[[nodiscard]] int enroll_join(const struct enroll_opts *opts, struct cert_name *me,
                              struct rfs_err *err);

/* Read `me` again, from the files that enroll_join() has written in `dir`. */
[[nodiscard]] int enroll_read_name(const char *dir, struct cert_name *me, struct rfs_err *err);

/* Like enroll_join(), but for a private key in memory, and without any file; opts->dir is not used.
 * After success, the caller frees `r` with roster_free(). */
[[nodiscard]] int enroll_key(const struct enroll_opts *opts, const char *key_pem,
                             char cert[ROSTER_PEM_BYTES], struct roster *r, struct rfs_err *err);

/* Undo enroll_join(), so that the token can be used again. If the host's node is a learner, the
 * cluster removes the node, too. -EBUSY: the node already votes. Deletes no file. */
[[nodiscard]] int enroll_undo(const struct enroll_opts *opts, struct rfs_err *err);

/* Remove this host, which runs no node, from the roster. Deletes no file. (A host with a node
 * leaves with WIRE_ADMIN_REMOVE.) */
[[nodiscard]] int enroll_leave(const struct config *cfg, uint64_t timeout_ms, struct rfs_err *err);

#endif
