/* One run of raftctl on the machine of a simulated node. The real procedures of src/host/ and src/sites/ get `host` or
 * a connection, and so see that machine's disk, certificate and firewall. They need the administrator (admin.h). */
#ifndef RFS_SIM_MACHINES_H
#define RFS_SIM_MACHINES_H

#include "../../src/host/state/host_cluster.h"
#include "admin.h"
#include "blocking.h"
#include "certs.h"

#define RAFTCTL_TIMEOUT_MS 5000u

struct raftctl_run {
	struct blocking blocking; /* first, because sim_host.ctx points to it */
	struct sim_node *on;
	struct sim_node *contact; /* of a join or a rejoin, or NULL */
	bool has_standby_token;   /* of a rejoin */
	struct host host;
	struct host_caller caller;
	bool has_wiped; /* the node */
	/* The procedure sets one of these two. */
	struct rfs_err err;
	struct failure failure;

	uint64_t steps_until_kill; /* 0: it is not killed */
	sigjmp_buf killed;
};

typedef int machines_procedure_fn(struct raftctl_run *run);

void machines_begin(struct raftctl_run *run, struct sim_node *on);
/* Like machines_begin(), but `raftctl` provides the client. The caller replaces what needs the administrator. */
void machines_begin_on(struct raftctl_run *run, struct sim_node *on, struct sim_host *raftctl);
/* Like machines_begin(), for a command that has one connection. */
struct cluster *machines_begin_connected(struct raftctl_run *run, struct sim_node *on);
/* Return the result of `procedure`. An impatient administrator first kills it between two of its steps, any number of
 * times. It must hold no memory there. */
int machines_run_with_kills(struct raftctl_run *run, machines_procedure_fn *procedure);
/* Trace the error if `rc` is one, and return whether it is 0. */
bool machines_end(struct raftctl_run *run, int rc);
/* Give the stopped node of the run an empty disk. */
void machines_wipe(struct raftctl_run *run);
/* Delete what an unfinished rebuild or rejoin has left on the machine. */
void machines_forget(struct sim_node *v);

/* admin_requests.c: stand-ins for src/client/uv/enroll.h, which needs real TLS. Each returns the leader's code. */
int admin_add_token(struct sim_node *leader, const struct cert_host *h, bool is_standby,
                    char token[ROSTER_HASH_BYTES]);
/* Get a certificate for the key of `h`, or with `leaves` give it back. */
int admin_ask_for_cert(struct sim_node *leader, struct cert_host *h, const char *token,
                       bool leaves);
/* Like admin_enroll(), and return the token. */
bool admin_enroll_with(struct sim_node *leader, struct cert_host *h, bool is_standby,
                       char token[ROSTER_HASH_BYTES]);

#endif
