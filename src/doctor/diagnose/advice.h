/* The commands that `raftctl doctor` advises the user to run. They differ between hosts under systemd, hosts with
 * --foreground, and clusters that were set up by hand.
 *
 * Each function adds steps to the latest finding in the report. The caller decides whether the advice is
 * appropriate. */
#ifndef RFS_DOCTOR_DIAGNOSE_ADVICE_H
#define RFS_DOCTOR_DIAGNOSE_ADVICE_H

#include "../../host/state/host_offer.h"
#include "diagnose.h"

#define ADVICE_ON_WORKING_HOST "on a host whose node works"
#define ADVICE_TWO_SERVERS                                                                         \
	"a witness needs two servers. If the cluster has only one, first add the second: "         \
	"'raftctl token' there prints the command. Standbys do not count, so after a takeover, "   \
	"let the old servers rejoin, and run 'raftctl switchover' to them"
#define ADVICE_OLD_DATA                                                                            \
	"the old data. To get its files, run raftctl backup FILE --from-data DIR, then raftctl "   \
	"extract"

/* Advise running a raftctl command on this host. --data-dir is added if the host does not use the default directory.
 * `explanation` may be NULL. */
void advise_host_command(struct diagnosis *d, struct shell_line command, const char *explanation);
/* Advise running doctor again. `when` is printed as the explanation of that step. */
void advise_doctor(struct diagnosis *d, const char *when);
void advise_installing(struct diagnosis *d);
void advise_disk_log(struct diagnosis *d);
/* Advise creating a token for a node. `role` is "witness", "standby" or NULL. */
void advise_token(struct diagnosis *d, const char *role);
void advise_doctor_on(struct diagnosis *d, const struct survey_node *n);
void advise_opening_port(struct diagnosis *d, const struct survey_node *n);
/* If node `n` did not respond, advise opening its port, under the condition "only if the node is already running". That
 * condition also applies to any steps that follow, so call report_only_if() with a new condition before adding more
 * steps. advise_if_any_running() does the same for each node. */
void advise_if_running(struct diagnosis *d, const struct survey_node *n);
void advise_if_any_running(struct diagnosis *d);
void advise_sudo(struct diagnosis *d, const char *cluster_file);
/* Advise reading the log of `program`. `unit` is its systemd unit, whose name is empty if it has none. */
void advise_log(struct diagnosis *d, const struct unit_facts *unit, const char *program);

/* Advise repeating the `raftctl init` or `raftctl join` command that set up this host. */
void advise_setup(struct diagnosis *d);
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

/* Advise `raftctl leave OPTION` on this host, and say what it does with the data. `option` may be NULL. */
void advise_leave(struct diagnosis *d, const char *option);
void advise_rebuild(struct diagnosis *d, const struct node_facts *node);
/* Advise running `raftctl leave` and `raftctl join` on this host, keeping its name and access rules. `force` adds
 * --force to `leave`. Set `replaces` if the cluster still lists the host, so that its old entry must be replaced. */
void advise_joining_again(struct diagnosis *d, bool force, bool replaces);
/* Like advise_joining_again(), for a host whose certificate the cluster no longer accepts. */
void advise_returning(struct diagnosis *d);
void advise_stopping_left_out(struct diagnosis *d, const struct survey_node *n);
/* Advise setting the cluster's quota to these limits. A limit of 0 is left out of the command. */
void advise_quota(struct diagnosis *d, uint64_t bytes_max, uint64_t inodes_max);
/* Advise creating a new certificate for a service, with the role and groups of its current certificate. */
void advise_new_service(struct diagnosis *d);
void advise_replacing_host(struct diagnosis *d, raft_id lost);
/* Advise `raftctl recover` on `node`, with the steps before and after it. `running` lists the ids of the other
 * surviving nodes, such as "4,5", and may be empty. `kept` lists those of them that are to stay voters. */
void advise_recover(struct diagnosis *d, const struct node_facts *node, const char *running,
                    const char *kept);
/* Advise stopping this host's node, running `raftctl recover` on it, and starting it again. Unlike advise_recover(),
 * this adds no steps for other hosts. */
void advise_recover_command(struct diagnosis *d, const struct node_facts *node, const char *kept);
/* Like advise_recover_command(), for a node that an earlier step has already stopped. */
void advise_recover_stopped(struct diagnosis *d, const struct node_facts *node, const char *kept);
void advise_takeover(struct diagnosis *d);
/* Advise `raftctl rejoin` on this host, which a takeover excluded from the cluster. */
void advise_rejoining(struct diagnosis *d);
/* Advise removing this host's node id from the other side of a split. The host cannot rejoin while that side has a
 * member with the same id. */
void advise_freeing_id(struct diagnosis *d);
/* Add a step that tells the user to run `raftctl rejoin` instead of the following steps if `condition` is true. */
void advise_rejoining_instead(struct diagnosis *d, const char *condition);
void advise_doctor_elsewhere(struct diagnosis *d);
/* Advise what the cluster needs before it can add `node`: a working majority, and two servers for a witness. */
void advise_before_adding(struct diagnosis *d, const struct node_facts *node);
void advise_restore(struct diagnosis *d);

#endif
