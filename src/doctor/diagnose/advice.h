/* Advice that several checks give. Each function adds steps to the latest finding in the report. The caller decides
 * whether the advice is appropriate. */
#ifndef RFS_DOCTOR_DIAGNOSE_ADVICE_H
#define RFS_DOCTOR_DIAGNOSE_ADVICE_H

#include "../../host/state/host_offer.h"
#include "step_text.h"

#define ADVICE_WORKING_HOST    "a host whose node works"
#define ADVICE_ON_WORKING_HOST "on " ADVICE_WORKING_HOST
#define ADVICE_OLD_DATA                                                                            \
	"the old data. To get its files, run raftctl backup FILE --from-data DIR, then raftctl "   \
	"extract"

/* Advise running a raftctl command on this host, as a STEP_FIX. --data-dir is added if the host does not use the
 * default directory. `remark` may be NULL. */
void advise_host_command(struct diagnosis *d, struct shell_line command, const char *remark);
/* Advise running doctor again. `when` is the remark of that step. */
void advise_doctor(struct diagnosis *d, const char *when);
void advise_doctor_on(struct diagnosis *d, const struct survey_node *n);
void advise_doctor_elsewhere(struct diagnosis *d);
void advise_installing(struct diagnosis *d);
void advise_token(struct diagnosis *d, enum step_role role);
void advise_opening_port(struct diagnosis *d, const struct survey_node *n);
/* If node `n` did not respond, advise opening its port, under the condition IF_NODE_RUNS. That condition also applies
 * to any steps that follow, so set a new one before adding more steps. advise_if_any_running() does the same for each
 * node. */
void advise_if_running(struct diagnosis *d, const struct survey_node *n);
void advise_if_any_running(struct diagnosis *d);
void advise_sudo(struct diagnosis *d, const char *cluster_file);
/* Advise reading the log of `program`. `unit` is its systemd unit, whose name is empty if it has none. */
void advise_log(struct diagnosis *d, const struct unit_facts *unit, const char *program);

/* Advise starting a node that has failed or is stopped. Adds no step under `raftctl --foreground`, which restarts the
 * node automatically. */
void advise_node_start(struct diagnosis *d, const struct node_facts *node);
void advise_node_stop(struct diagnosis *d, const struct node_facts *node);
/* Advise starting the node again after the step of advise_node_stop(). */
void advise_node_resume(struct diagnosis *d, const struct node_facts *node);
/* Advise killing a node that hangs, and starting it again. */
void advise_node_restart(struct diagnosis *d, const struct node_facts *node);
void advise_adding_hosts(struct diagnosis *d);

/* ---- advice that discards data or removes a member ---- */

void advise_rebuild(struct diagnosis *d, const struct node_facts *node);
/* Advise running `raftctl leave` and `raftctl join` on this host, keeping its name and access rules. This is only
 * for a host that cannot rejoin, because its setup or its keys are incomplete. `force` adds --force to `leave`. Set `replaces` if the cluster still lists the host, so that its old entry must be replaced. */
void advise_joining_again(struct diagnosis *d, bool force, bool replaces);
/* Advise setting the cluster's quota to these limits. A limit of 0 is left out of the command. */
void advise_quota(struct diagnosis *d, uint64_t bytes_max, uint64_t inodes_max);
/* Advise creating a new certificate for a service, with the role and groups of its current certificate. */
void advise_new_service(struct diagnosis *d);
void advise_replacing_host(struct diagnosis *d, raft_id lost);
/* Advise stopping this host's node, running `raftctl recover` on it, and starting it again. `kept` lists the other
 * nodes that are to stay members. */
void advise_recover(struct diagnosis *d, const struct node_facts *node,
                    const struct node_ids *kept);
enum step_role advice_role_of(enum split_role role);
/* Returns the role in which this host's node should rejoin. */
enum step_role advice_role_to_rejoin(const struct facts *f);
/* Advise `raftctl rejoin` on this host, which the cluster has left out or no longer accepts. */
void advise_rejoining(struct diagnosis *d);
/* Advise removing this host's node id from the other side of a split. The host cannot rejoin while that side has a
 * member with the same id. */
void advise_freeing_id(struct diagnosis *d);
bool advice_has_two_servers(const struct diagnosis *d);
/* Advise what the cluster needs before it can add `node`: a working majority, and two servers for a witness. */
void advise_before_adding(struct diagnosis *d, const struct node_facts *node);
void advise_restore(struct diagnosis *d);

#endif
