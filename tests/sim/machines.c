/* Implements struct host_machine and host.runner for the machine of a simulated node. */
#include "machines.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/client/client_priv.h"
#include "../../src/raft/conf.h"
#include "moves.h"
#include "splits.h"

#define STALLED_MAX 64u
#define KILL_STEPS  20u /* about as many as a rebuild or a rejoin has */

static struct raftctl_run *run_of(const struct host *h)
{
	return h->machine_ctx;
}

static struct sim_node *node_of(const struct host *h)
{
	return run_of(h)->on;
}

/* Call this before each step that changes the machine, or that begins or ends a request. */
static void kill_if_due(struct raftctl_run *run)
{
	if (run->steps_until_kill > 0 && --run->steps_until_kill == 0)
		siglongjmp(run->killed, 1);
}

/* ---- connections ---- */

/* The latest connections that a node has accepted, and whose handshake never finishes. */
static const struct client_conn *stalled[STALLED_MAX];
static size_t n_stalled;

static bool was_accepted(const struct client_conn *c)
{
	for (size_t i = 0; i < STALLED_MAX; i++)
		if (stalled[i] == c)
			return true;
	return tcp_was_accepted(c);
}

/* Dial as tcp_dial() does, but fail as the administrator's model of the links and certificates says. */
static struct client_conn *dial_from_machine(void *host, const struct client_dial *to)
{
	struct sim_host *h = host;
	const struct sim_node *on = ((struct raftctl_run *)h->ctx)->on;
	const struct sim_node *v = moves_find_node(h->sim, to->port);
	struct client_dial dial = *to;
	struct client_conn *c;
	int rc;

	if (v == NULL)
		return tcp_dial(h, to);
	rc = admin_try_to_ask(on, v);
	h->firewall &= ~(1u << v->at);
	if (rc == -ETIMEDOUT)
		h->firewall |= 1u << v->at;
	if (rc == RFS_EIDENTITY)
		dial.node = UINT64_MAX; /* no node has this id, so the handshake fails */
	c = tcp_dial(h, &dial);
	if (rc == -ETIMEDOUT && v->up && (h->sim->admin->cuts_stall || admin_lines_stall(on, v)))
		stalled[n_stalled++ % STALLED_MAX] = c;
	return c;
}

/* Whether the files of the run's host name the node `v`. */
static bool is_listed(const struct raftctl_run *run, const struct sim_node *v)
{
	if (v->sim->certs != NULL)
		return roster_find_node(&cert_host_of(run->on)->roster, v->id) != NULL;
	return run->contact == NULL || v == run->contact;
}

static struct cluster *connect_to_nodes(const struct host *h, struct rfs_err *)
{
	struct raftctl_run *run = run_of(h);
	struct cluster *c = &run->blocking.cluster;
	struct sim *s = run->on->sim;
	struct sim_host *raftctl = run->blocking.host;
	struct client_opts opts = {
	        .cluster = "sim", .fails_refused = true, .asks_with_hello = true};
	struct client_shell shell;

	kill_if_due(run);
	rfs_check(raftctl->client == NULL);
	admin_wait(s, 0);
	opts.nodes[opts.n_nodes++] = host_node(s, run->on->at);
	FOR_EACH_NODE (s, v)
		if (v != run->on && is_listed(run, v))
			opts.nodes[opts.n_nodes++] = host_node(s, v->at);
	memcpy(c->nodes, opts.nodes, sizeof(c->nodes));
	c->n_nodes = opts.n_nodes;
	c->own_id = h->id;
	run->blocking.roster = s->certs != NULL ? &cert_host_of(run->on)->roster : NULL;
	/* Replace the host's usual client by one that dials from this machine. */
	host_boot_at(raftctl, run->on);
	shell = raftctl->client->core.shell;
	shell.dial = dial_from_machine;
	shell.was_accepted = was_accepted;
	client_free(raftctl->client);
	memset(stalled, 0, sizeof(stalled));
	raftctl->firewall = admin_host_of(run->on)->cuts;
	raftctl->client = client_open(&shell, &opts);
	blocking_attach(&run->blocking);
	return c;
}

static void disconnect(struct cluster *c)
{
	blocking_disconnect(c->shell_ctx);
	kill_if_due(c->shell_ctx);
}

static struct cluster *get_clock(const struct host *h)
{
	return &run_of(h)->blocking.cluster;
}

/* ---- the node ---- */

static int control_node(const struct host *h, enum runner_action action, enum host_program program,
                        struct rfs_err *err)
{
	struct sim_node *v = node_of(h);

	if (program != HOST_NODE)
		return 0;
	kill_if_due(run_of(h));
	if (action == RUNNER_START)
		admin_start_node(v);
	else if (action == RUNNER_STOP)
		admin_stop_node(v);
	return action == RUNNER_CHECK && !v->up ? rfs_err_set(err, -EIO, "the node has failed") : 0;
}

static bool has_item(const struct host *h, enum host_item item)
{
	const struct sim_node *v = node_of(h);
	const struct admin_host *files = admin_host_of(v);

	switch (item) {
	case ITEM_CLUSTER_FILE:
	case ITEM_NODE_DIR: return true;
	case ITEM_REVOCATION: return splits_is_revoked(v);
	case ITEM_NEW_KEYS: return files->new_keys != NULL;
	case ITEM_NEW_CERT: return files->new_keys != NULL && files->new_keys->cert.authority != 0;
	case ITEM_EMPTY_LOG:
		if (v->up)
			return raft_get_status(v->raft).last.index == 0;
		return !v->has_started || !v->had_entries;
	case ITEM_LEARNER_MARK: return files->rebuilds_standby;
	case ITEM_REJOIN_MARK: return files->is_rejoining;
	case ITEM_RESTORED_KEYS:
	case ITEM_ONLY_COPY: break; /* it only decides whether `raftctl leave` renames the data */
	}
	return false;
}

static int set_mark(const struct host *h, enum host_item mark, bool is_set, struct rfs_err *)
{
	struct admin_host *files = admin_host_of(node_of(h));

	kill_if_due(run_of(h));
	*(mark == ITEM_LEARNER_MARK ? &files->rebuilds_standby : &files->is_rejoining) = is_set;
	return 0;
}

static struct datadir_lock_state probe_node(const struct host *h)
{
	return (struct datadir_lock_state){.is_held = node_of(h)->up,
	                                   .failure.code = node_of(h)->broken ? RFS_ECORRUPT : 0};
}

static struct fence_facts read_fence(const struct host *h)
{
	admin_wait(node_of(h)->sim, 0); /* lets the nodes notice that they are revoked */
	return splits_read_fence(node_of(h));
}

static int ask_to_yield(const struct host *h, const char *contact, struct rfs_err *)
{
	kill_if_due(run_of(h));
	(void)snprintf(node_of(h)->yield_to, sizeof(node_of(h)->yield_to), "%s", contact);
	return 0;
}

void machines_wipe(struct raftctl_run *run)
{
	struct sim_node *v = run->on;

	rfs_check(!v->up);
	node_wipe(v);
	moves_update_file(v);
	admin_host_of(v)->left_out.n = 0;
	admin_host_of(v)->state = MACHINE_ON;
	v->joins = run->has_wiped = true;
}

static int set_data_aside(const struct host *h, struct rfs_err *)
{
	struct raftctl_run *run = run_of(h);

	kill_if_due(run);
	if (run->contact != NULL)
		sim_trace(run->on->sim, "host %u: joins at node %u", run->on->at + 1,
		          run->contact->at + 1);
	machines_wipe(run);
	return 0;
}

/* ---- keys ---- */

static void drop_new_keys(struct admin_host *files)
{
	if (files->new_keys != NULL)
		roster_free(&files->new_keys->roster);
	free(files->new_keys);
	files->new_keys = NULL;
}

void machines_forget(struct sim_node *v)
{
	drop_new_keys(admin_host_of(v));
	admin_host_of(v)->rebuilds_standby = admin_host_of(v)->is_rejoining = false;
}

/* After an unfinished rejoin, doctor advises the role of the new keys. */
static bool takes_standby_token(const struct raftctl_run *run)
{
	const struct cert_host *keys = admin_host_of(run->on)->new_keys;
	const struct roster_host *listed =
	        keys != NULL ? roster_find_node(&keys->roster, run->on->id) : NULL;

	return listed != NULL ? listed->is_standby : run->has_standby_token;
}

static int enroll_again(const struct host *h, const char *contact, const char *,
                        struct rfs_err *err)
{
	const struct raftctl_run *run = run_of(h);
	struct admin_host *files = admin_host_of(run->on);
	const bool is_new = files->new_keys == NULL;
	char token[ROSTER_HASH_BYTES];
	int rc = admin_add_token(run->contact, cert_host_of(run->on), takes_standby_token(run),
	                         token);

	if (rc != 0)
		return rfs_err_set(err, rc, "%s gives no token", contact);
	if (is_new) {
		const struct cert_host *old = cert_host_of(run->on);
		const struct roster_host *own = roster_find_key(&old->roster, old->identity->key);

		files->new_keys = mem_alloc(sizeof(*files->new_keys));
		*files->new_keys = *old;
		files->new_keys->roster = (struct roster){0};
		keyring_reset(files->new_keys);
		if (own != NULL)
			memcpy(files->new_keys->kept_name, own->name, sizeof(own->name));
	}
	rc = admin_ask_for_cert(run->contact, files->new_keys, token, false);
	if (rc != 0 && is_new && !cluster_is_unanswered(rc))
		drop_new_keys(files);
	return rc == 0 ? 0 : rfs_err_set(err, rc, "%s gives no certificate", contact);
}

static int replace_keys(const struct host *h, struct rfs_err *)
{
	struct admin_host *files = admin_host_of(node_of(h));
	struct cert_host *used = cert_host_of(node_of(h));
	const struct roster old = used->roster;

	kill_if_due(run_of(h));
	*used = *files->new_keys;
	files->new_keys->roster = old;
	drop_new_keys(files);
	return 0;
}

static int return_certificate(const struct host *h, bool is_new, struct rfs_err *err)
{
	struct sim_node *leader = admin_find_leader(node_of(h)->sim);
	int rc = RFS_ENOQUORUM;

	rfs_check(is_new); /* each simulated machine has a node */
	if (leader != NULL)
		rc = admin_ask_for_cert(leader, admin_host_of(node_of(h))->new_keys, "", true);
	return rc == 0 ? 0 : rfs_err_set(err, rc, "%s", rfs_strerror(rc));
}

/* ---- what cannot fail on a simulated machine ---- */

static int succeed(const struct host *, struct rfs_err *)
{
	return 0;
}

static int keep_identity(struct host *h, struct rfs_err *err)
{
	return succeed(h, err);
}

static bool has_mount(const char *, bool)
{
	return true;
}

static int probe_address(const char *)
{
	return 0;
}

/* ---- a run of raftctl ---- */

static const struct host_machine simulated = {
        .clock = get_clock,
        .connect = connect_to_nodes,
        .disconnect = disconnect,
        .has = has_item,
        .probe_node = probe_node,
        .read_fence = read_fence,
        .has_mount = has_mount,
        .probe_address = probe_address,
        .save = succeed,
        .set_mark = set_mark,
        .set_damaged_data_aside = set_data_aside,
        .set_left_data_aside = set_data_aside,
        .ask_to_yield = ask_to_yield,
        .enroll_again = enroll_again,
        .replace_keys = replace_keys,
        .adopt_identity = keep_identity,
        .return_certificate = return_certificate,
};

void machines_begin(struct raftctl_run *run, struct sim_node *on)
{
	machines_begin_on(run, on, on->sim->admin->raftctl);
}

void machines_begin_on(struct raftctl_run *run, struct sim_node *on, struct sim_host *raftctl)
{
	*run = (struct raftctl_run){.on = on};
	blocking_begin(&run->blocking, raftctl, RAFTCTL_TIMEOUT_MS);
	run->host = (struct host){.state = HOST_READY,
	                          .cluster = "sim",
	                          .id = on->id,
	                          .is_witness = node_is_witness(on),
	                          .has_no_roster = on->sim->certs == NULL,
	                          .dialog = &run->blocking.dialog,
	                          .caller = &run->caller,
	                          .timeout_ms = RAFTCTL_TIMEOUT_MS,
	                          .machine = &simulated,
	                          .machine_ctx = run,
	                          .runner = control_node};
	(void)snprintf(run->host.name, sizeof(run->host.name), "host%u", on->at + 1);
	(void)snprintf(run->host.address, sizeof(run->host.address), "%s", node_address(on));
}

struct cluster *machines_begin_connected(struct raftctl_run *run, struct sim_node *on)
{
	machines_begin(run, on);
	return host_connect(&run->host, NULL);
}

static bool is_killed_in(struct raftctl_run *run, machines_procedure_fn *procedure, int *rc)
{
	if (sigsetjmp(run->killed, 0) != 0)
		return true;
	*rc = procedure(run);
	run->steps_until_kill = 0;
	return false;
}

int machines_run_with_kills(struct raftctl_run *run, machines_procedure_fn *procedure)
{
	struct sim *s = run->on->sim;
	int rc;

	while (s->admin->is_impatient && rng_permille(&s->admin->rng, 400)) {
		run->steps_until_kill = rng_between(&s->admin->rng, 1, KILL_STEPS);
		if (!is_killed_in(run, procedure, &rc))
			return rc;
		sim_trace(s, "host %u: raftctl is killed, and will be run again", run->on->at + 1);
		run->err = (struct rfs_err){0};
		admin_wait(s, rng_below(&s->admin->rng, ADMIN_SETTLE_US));
	}
	return procedure(run);
}

bool machines_end(struct raftctl_run *run, int rc)
{
	struct sim_node *v = run->on;

	blocking_end(&run->blocking);
	run->blocking.host->firewall = 0;
	if (run->has_wiped) {
		const struct sim_node *leader = run->contact != NULL ? admin_leader_of(run->contact)
		                                                     : admin_find_leader(v->sim);

		v->lost = rc != 0 &&
		          (leader == NULL || !raft_conf_is_member(&leader->conf_now, v->id));
	}
	if (rc != 0 && v->sim->admin != NULL)
		v->sim->admin->failure = (struct admin_failure){rc, run->has_wiped ? v : NULL};
	if (rc != 0)
		sim_trace(v->sim, "host %u: refuses: %s", v->at + 1,
		          run->failure.code != 0 ? run->failure.text : run->err.msg);
	failure_free(&run->failure);
	buf_free(&run->caller.next_command);
	return rc == 0;
}
