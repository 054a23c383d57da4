/* The command 'raftctl move': gives this host's node a new address, and records the new addresses of other nodes on
 * this host. It only changes local files and restarts the node, so it needs no majority. The nodes then find each
 * other, and record the new addresses in the log (src/replica/members/addresses.h). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/fsdir.h"
#include "../../base/network/listen.h"
#include "../../base/log.h"
#include "../../model/features.h"
#include "../../tls/host_files.h"
#include "../../tls/managed.h"
#include "../core/offer.h"
#include "../core/survey.h"
#include "../../host/state/host.h"
#include "../../host/addresses/host_address.h"
#include "../../host/addresses/host_clone.h"
#include "../../host/state/host_cluster.h"
#include "../../host/programs/host_command.h"
#include "../../host/programs/host_data.h"
#include "../../host/programs/host_runner.h"
#include "../../host/state/host_wait.h"

/* A short timeout for status requests, because nothing responds at an old address. */
#define ASK_MS   1500u
#define GRACE_MS 300u
#define POLL_MS  100u
/* How long to wait for the cluster after a move. This is long enough for the nodes to abandon an old address and elect
 * a leader. */
#define SETTLE_MS 6000u

struct move {
	struct host *host;
	struct config config;    /* the cluster file as it was before the move */
	struct config_node node; /* this host's node after the move */
	bool has_chosen_address; /* the command line gives the new address of `node` */
	struct config_node contacts[CONFIG_NODES_MAX];
	size_t n_contacts;
};

/* A summary of the nodes' replies to a status request. */
struct outlook {
	bool has_node;     /* this host's node responds at its new address */
	bool has_other;    /* the node of some other host responds */
	bool has_original; /* this host is a clone: another machine runs the same node */
	/* The cluster has a leader, and this host's copy of the list of hosts (the roster) has the current address of
	 * each member. */
	bool is_settled;
	/* The id of another node whose protocol version is too old for address changes, or 0. */
	raft_id old_node;
};

/* ---- the addresses ---- */

static int add_operand(struct move *m, const char *text, struct rfs_err *err)
{
	struct config_node at = {0};

	if (host_parse_node(text, HOST_DEFAULT_PORT, &at, err) != 0)
		return err->code;
	/* The user may run the same command on all hosts, so the operand may be this host's own new address. Any other
	 * address is saved as a contact: an address at which this host looks for the other nodes. */
	if (!host_has_node(m->host) || m->has_chosen_address || m->node.listen_port != 0 ||
	    listen_probe(at.host) != 0 || listen_is_loopback(at.host)) {
		m->contacts[m->n_contacts++] = at;
		return 0;
	}
	m->has_chosen_address = true;
	return host_parse_node(text, m->node.port, &m->node, err);
}

static int parse_arguments(struct move *m, struct rfs_err *err)
{
	const struct ctl_args *args = &m->host->ctl->args;
	const bool has_listen = host_option(m->host, OPT_LISTEN) != NULL;
	const bool had_one_address = m->node.listen_port == 0;

	if (!host_has_node(m->host) &&
	    (has_listen || host_option(m->host, OPT_ADVERTISE) != NULL || args->n_operands == 0))
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "this host runs no node, so its own address does not matter. If all nodes "
		        "have moved, specify the new address of one of them: raftctl move ADDRESS");
	m->has_chosen_address = has_listen;
	if (host_apply_address_options(m->host, &m->node, err) != 0)
		return err->code;
	/* With --advertise, the node now gets a separate public address, as behind NAT. Let it listen on all local
	 * addresses, as `raftctl init` does, so that it keeps working if the host's private address changes. */
	if (had_one_address && m->node.listen_port != 0 && !has_listen)
		config_set_listen(&m->node, listen_any_host_for(m->node.host), m->node.listen_port);
	for (size_t i = 0; i < args->n_operands; i++)
		if (add_operand(m, args->operands[i], err) != 0)
			return err->code;
	return 0;
}

/* Whether the node should keep the address that it listens on. If not, `move` detects a new one. The address is kept if
 * it still works and the user evidently chose it. That is assumed for a host name, for a loopback address, and if the
 * node announces a different address. */
static bool should_keep_listener(const struct config_node *node)
{
	const char *host = config_listen_host(node);

	if (listen_probe(host) != 0 || listen_is_temporary(host))
		return false;
	return node->listen_port != 0 || ((!listen_is_numeric(host) || listen_is_loopback(host)) &&
	                                  listen_check_name(host, NULL) == 0);
}

static int detect_address(struct move *m, struct rfs_err *err)
{
	const struct config_node *other = m->n_contacts > 0       ? &m->contacts[0]
	                                  : m->config.n_nodes > 1 ? &m->config.nodes[1]
	                                                          : NULL;
	char contact[CONNECTION_ADDRESS_BYTES] = "", address[CONNECTION_ADDRESS_BYTES];
	char *host = m->node.listen_port != 0 ? m->node.listen_host : m->node.host;
	uint16_t default_port;

	if (should_keep_listener(&m->node))
		return 0;
	if (other != NULL)
		config_format_endpoint(other->host, other->port, contact, sizeof(contact));
	if (host_choose_address(other != NULL ? contact : NULL, address, err) != 0)
		return err->code;
	return config_parse_endpoint(address, host, &default_port);
}

static bool has_same_listener(const struct config_node *a, const struct config_node *b)
{
	return config_listen_port(a) == config_listen_port(b) &&
	       strcmp(config_listen_host(a), config_listen_host(b)) == 0;
}

static int check_api_address(const struct config_node *old, const struct config_node *node,
                             struct rfs_err *err)
{
	/* Check that the port for etcd's API is free at the new address. Skip the check if this host can still bind
	 * the old address, because its own running node may then be holding the port. */
	if (node->api_port == 0 || strcmp(old->api_host, node->api_host) == 0 ||
	    listen_probe_bind(old->api_host) == 0 ||
	    listen_try(node->api_host, node->api_port, NULL) == 0)
		return 0;
	return rfs_err_set(err, -EADDRINUSE,
	                   "cannot serve etcd's API on %s port %u. Change api_port in the cluster "
	                   "file, and repeat the command",
	                   node->api_host, node->api_port);
}

static int choose_node(struct move *m, struct rfs_err *err)
{
	const struct config_node *old = &m->config.nodes[0];
	const char *old_host = config_listen_host(old);
	struct config_node *node = &m->node;

	if (!m->has_chosen_address && detect_address(m, err) != 0)
		return err->code;
	if (node->api_port != 0 && strcmp(old->api_host, old_host) == 0)
		memcpy(node->api_host, config_listen_host(node), sizeof(node->api_host));
	/* Let the status page follow the node to its new address, unless that would expose the page to more networks
	 * than before. */
	if (node->metrics_port != 0 && strcmp(old->metrics_host, old_host) == 0 &&
	    !listen_is_loopback(old_host) && !config_host_is_any(config_listen_host(node)))
		memcpy(node->metrics_host, config_listen_host(node), sizeof(node->metrics_host));
	host_set_node(m->host, node);
	return host_check_name(m->host, err) != 0 ? err->code : check_api_address(old, node, err);
}

/* ---- asking the cluster ---- */

static bool lists_addresses(const struct roster *r, const struct wire_status *st)
{
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		const struct roster_host *h = roster_find_node(r, m->id);

		if (h == NULL || strcmp(h->address, m->address) != 0)
			return false;
	}
	return true;
}

/* Ask the nodes for their status, and summarize the replies in `out`. Unless `old` is NULL, the node's old address is
 * queried too. If this host is a clone, the original machine responds there. */
static int ask_nodes(const struct move *m, const struct config_node *old, struct outlook *out,
                     struct rfs_err *err)
{
	const struct host *h = m->host;
	struct ctl *client = host_connect_ctl(h, err);
	const struct roster_host *listed;
	const struct survey_node *leading;
	const struct roster *roster;
	struct survey_leader leader;
	const struct survey *s;

	*out = (struct outlook){0};
	if (client == NULL)
		return err->code;
	/* nodes[0] is this host's node. If its announced address changes, ask it at the new one. Otherwise keep the
	 * address from the cluster file, which may be a local address instead of the announced one. */
	if (host_has_node(h) && !config_same_address(&client->cluster->nodes[0], &m->node))
		client->cluster->nodes[0] = m->node;
	if (old != NULL && !config_same_address(old, &m->node) &&
	    client->cluster->n_nodes < CONFIG_NODES_MAX)
		client->cluster->nodes[client->cluster->n_nodes++] = *old;
	s = cluster_survey(client->cluster, ASK_MS, GRACE_MS);
	out->has_original = old != NULL && host_has_original(h, s);
	out->has_node = host_has_node(h) && s->nodes[0].reachable;
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->reachable || n->at.id == h->id)
			continue;
		out->has_other = true;
		if (n->status.protocol_version_max < FEATURE_MOVES)
			out->old_node = n->at.id;
	}
	survey_get_leader(s, &leader);
	leading = leader.known ? survey_answer_of(s, leader.id) : NULL;
	roster = tls_managed_roster(client->connection->tls);
	listed = roster != NULL ? roster_find_node(roster, h->id) : NULL;
	out->is_settled = leading != NULL && roster != NULL &&
	                  lists_addresses(roster, &leading->status) &&
	                  (listed == NULL || strcmp(listed->address, h->address) == 0);
	ctl_free_second(h->ctl, client);
	return host_check_interrupt(err);
}

/* Whether the socket of this host's running node blocks the new listening address. It does if the port stays the same,
 * and the old or the new address is a wildcard such as 0.0.0.0. That holds even if the host has lost the old address,
 * because the node then listens on the same port of a loopback address. */
static bool overlaps_listener(const struct host *h, const struct config_node *old,
                              const struct config_node *node)
{
	bool is_running;

	(void)host_node_failure(h, &is_running);
	return is_running && config_listen_port(old) == config_listen_port(node) &&
	       (config_host_is_any(config_listen_host(old)) ||
	        config_host_is_any(config_listen_host(node)));
}

static int check_move(const struct move *m, const struct outlook *before, struct rfs_err *err)
{
	const struct config_node *old = &m->config.nodes[0];
	int rc;

	if (before->has_original)
		return host_refuse_clone(m->host, err);
	if (before->old_node != 0 && !config_same_address(old, &m->node))
		return rfs_err_set(err, -EOPNOTSUPP,
		                   "nothing was changed, because node %llu only supports protocol "
		                   "version 1, and cannot handle address changes. First upgrade "
		                   "its host, or remove protocol_version_max from its cluster file",
		                   ull(before->old_node));
	if (host_check_address_unused(m->host, err) != 0)
		return err->code;
	if (has_same_listener(old, &m->node) && listen_probe_bind(config_listen_host(old)) == 0)
		return 0;
	rc = host_check_listen(m->host, err);
	if (rc != -EADDRINUSE || !(before->has_node || overlaps_listener(m->host, old, &m->node)))
		return rc;
	/* The port is busy only because this host's own node still listens on it. That is not an error, because
	 * restarting the node will free the port. */
	*err = (struct rfs_err){0};
	return 0;
}

/* ---- the cluster file, and the file with addresses of other nodes ---- */

/* Returns where the value begins if `line` sets `key`, otherwise NULL. */
static const char *find_value(const char *line, const char *key)
{
	const char *at = line + strspn(line, " \t");

	if (strncmp(at, key, strlen(key)) != 0)
		return NULL;
	at += strlen(key);
	at += strspn(at, " \t");
	return *at == '=' ? at + 1 + strspn(at + 1, " \t") : NULL;
}

/* Copy one line of the cluster file to `out`, replacing an address or a port of `old` by that of `node`. There is no
 * need to track the current TOML table, because only [[node]] has these keys. The old `advertise` line is dropped, and
 * the new one is written before the line `port`. */
static void put_line(FILE *out, const char *line, const struct config_node *old,
                     const struct config_node *node)
{
	const struct {
		const char *key, *old, *value;
	} hosts[] = {{"host", config_listen_host(old), config_listen_host(node)},
	             {"api_host", old->api_host, node->api_host},
	             {"metrics_host", old->metrics_host, node->metrics_host}};
	const char *value = find_value(line, "port");
	char announced[CONNECTION_ADDRESS_BYTES];

	if (find_value(line, "advertise") != NULL)
		return;
	if (value != NULL && node->listen_port != 0) {
		config_format_endpoint(node->host, node->port, announced, sizeof(announced));
		(void)fprintf(out, "advertise = \"%s\"\n", announced);
	}
	if (value != NULL)
		(void)fprintf(out, "%.*s%u", (int)(value - line), line, config_listen_port(node));
	for (size_t i = 0; value == NULL && i < sizeof(hosts) / sizeof(hosts[0]); i++)
		if (strcmp(hosts[i].old, hosts[i].value) != 0 &&
		    (value = find_value(line, hosts[i].key)) != NULL)
			(void)fprintf(out, "%.*s\"%s\"", (int)(value - line), line, hosts[i].value);
	(void)fputs(value != NULL ? value + strcspn(value, " \t\r\n#") : line, out);
}

static int copy_lines(const char *path, FILE *out, const struct config_node *old,
                      const struct config_node *node, struct rfs_err *err)
{
	FILE *in = fopen(path, "re");
	char *line = NULL;
	size_t size = 0;
	struct stat st;
	int rc = 0;

	if (in == NULL)
		return host_errno(err, "read", path);
	while (getline(&line, &size, in) >= 0)
		put_line(out, line, old, node);
	if (ferror(in) || fflush(out) != 0 || fstat(fileno(in), &st) != 0 ||
	    fchmod(fileno(out), st.st_mode & 0777) != 0)
		rc = host_errno(err, "copy", path);
	free(line);
	(void)fclose(in);
	return rc;
}

/* Check that the edited cluster file really has the new addresses. It may not, because put_line() understands only one
 * of the ways to write a table in TOML. */
static int check_copy(const char *copy, const char *path, const struct config_node *node,
                      struct rfs_err *err)
{
	static struct config cfg;

	if (config_load(&cfg, copy, err) != 0)
		return rfs_err_prefix(err, "%s would not be valid with the new address", path);
	if (config_same_address(&cfg.nodes[0], node) && has_same_listener(&cfg.nodes[0], node))
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "cannot find the node's address in %s. Write each key of [[node]] "
	                   "on its own line, and repeat the command",
	                   path);
}

/* Change the node's addresses in the cluster file from `old` to `node`. All other text in the file stays as it is. */
static int rewrite_node(const struct host *h, const struct config_node *old,
                        const struct config_node *node, struct rfs_err *err)
{
	char path[PATH_MAX], copy[PATH_MAX];
	FILE *out = fsdir_new_file(host_config_path(h, HOST_CLUSTER_FILE, path), copy, err);
	int rc;

	if (out == NULL)
		return err->code;
	rc = copy_lines(path, out, old, node, err);
	if (rc == 0)
		rc = check_copy(copy, path, node, err);
	return fsdir_finish_file(out, copy, path, rc, err);
}

/* Write the addresses at which this host should look for other nodes to HOST_CONTACTS_FILE. If `n` is 0, delete that
 * file. */
static int write_contacts(const struct host *h, const struct config_node *contacts, size_t n,
                          struct rfs_err *err)
{
	char address[CONFIG_ENDPOINT_BYTES], path[PATH_MAX];
	struct buf text = {0};
	int rc = host_begin_node_user(h, err);

	for (size_t i = 0; i < n; i++) {
		config_format_endpoint(contacts[i].host, contacts[i].port, address,
		                       sizeof(address));
		buf_printf(&text, "%s\n", address);
	}
	if (rc == 0 && n > 0)
		rc = host_files_write(host_data_path(h, HOST_TLS_DIR, path), HOST_CONTACTS_FILE,
		                      (const char *)text.data, err);
	else if (rc == 0 &&
	         unlink(host_data_path(h, HOST_TLS_DIR "/" HOST_CONTACTS_FILE, path)) != 0 &&
	         errno != ENOENT)
		rc = host_errno(err, "delete", path);
	host_end_node_user();
	buf_free(&text);
	return rc;
}

/* ---- the steps ---- */

static void warn_of_listed_address(const struct move *m)
{
	for (size_t i = 1; i < m->config.n_nodes; i++)
		if (config_same_address(&m->config.nodes[i], &m->node))
			host_print_step("warning: %s was the address of node %llu. That node must "
			                "move too",
			                m->host->address, ull(m->config.nodes[i].id));
}

static int write_files(const struct move *m, struct rfs_err *err)
{
	const struct config_node *old = &m->config.nodes[0];
	const struct host *h = m->host;
	char address[CONNECTION_ADDRESS_BYTES];

	if (m->n_contacts > 0 && write_contacts(h, m->contacts, m->n_contacts, err) != 0)
		return err->code;
	if (!host_has_node(h))
		return 0;
	if (config_same_address(old, &m->node) && has_same_listener(old, &m->node)) {
		host_print_step("node %llu keeps its address %s; use --%s to choose another one",
		                ull(h->id), h->address,
		                old->listen_port != 0 ? "advertise" : "listen");
		if (old->listen_port != 0 && m->n_contacts > 0)
			host_print_step(
			        "warning: if this host has a new public address too, repeat the "
			        "command with --advertise and that address");
		return host_save(h, err);
	}
	if (rewrite_node(h, old, &m->node, err) != 0 || host_save(h, err) != 0)
		return err->code;
	config_format_endpoint(old->host, old->port, address, sizeof(address));
	if (!config_same_address(old, &m->node))
		host_print_step("changed the address of node %llu from %s to %s", ull(h->id),
		                address, h->address);
	warn_of_listed_address(m);
	if (m->node.listen_port != 0)
		host_print_step("node %llu listens on %s, and announces %s", ull(h->id), h->listen,
		                h->address);
	if (m->node.listen_port != 0 && !config_same_address(old, &m->node))
		host_print_step("this host cannot check that it is reachable at %s. To check that, "
		                "run 'raftctl doctor' on another host",
		                h->address);
	return 0;
}

/* Restart the node, unless it already listens and responds at its new address, and the cluster has recorded all
 * addresses. The mount needs no restart, because it notices the changed files. */
static int restart_node(const struct move *m, const struct outlook *before, struct rfs_err *err)
{
	const struct host *h = m->host;

	if (host_has_node(h) &&
	    !(before->has_node && before->is_settled &&
	      has_same_listener(&m->config.nodes[0], &m->node)) &&
	    (host_control(h, RUNNER_STOP, HOST_NODE, err) != 0 ||
	     host_start(h, HOST_NODE, err) != 0))
		return rfs_err_prefix(err, "the new address is saved, but the node is not running");
	return host_control(h, RUNNER_START, HOST_MOUNT, err);
}

static int wait_for_cluster(const struct move *m, struct rfs_err *err)
{
	const struct host *h = m->host;
	uint64_t deadline_ms =
	        clock_mono_ms() +
	        (h->ctl->cluster->timeout_ms < SETTLE_MS ? h->ctl->cluster->timeout_ms : SETTLE_MS);
	struct outlook now;

	do {
		uv_sleep(POLL_MS);
		if (ask_nodes(m, NULL, &now, err) != 0)
			return err->code;
	} while (!now.is_settled && clock_mono_ms() < deadline_ms);
	if (now.is_settled) {
		host_print_step("done: cluster %s has a leader, and has recorded the addresses",
		                h->cluster);
		return write_contacts(h, NULL, 0, err);
	}
	if (now.has_other || m->n_contacts > 0)
		host_print_step("done on this host; %s. The cluster resumes automatically once a "
		                "majority of its nodes has moved",
		                now.has_other ? "another node responds"
		                              : "no other node responds yet");
	else
		offer_print(stdout, SHELL_LINE("raftctl", "move", h->address).text,
		            "this host is done, but no other node responds yet. If all hosts have "
		            "new addresses, run this on every other host%s",
		            m->node.listen_port != 0 ? ". Behind NAT, add --advertise with the "
		                                       "public address of that host"
		                                     : "");
	return 0;
}

static int move_host(struct host *h, struct rfs_err *err)
{
	static struct move m;
	struct outlook before;
	char path[PATH_MAX];

	m.host = h;
	if (host_open(h, err) != 0 || host_check_ready(h, err) != 0 ||
	    config_load(&m.config, host_config_path(h, HOST_CLUSTER_FILE, path), err) != 0)
		return err->code;
	if (m.config.own_id != h->id)
		return rfs_err_set(err, RFS_ECONFIG, "%s does not describe this host's node", path);
	m.node = m.config.nodes[0];
	if (parse_arguments(&m, err) != 0 || (host_has_node(h) && choose_node(&m, err) != 0) ||
	    ask_nodes(&m, host_has_node(h) ? &m.config.nodes[0] : NULL, &before, err) != 0 ||
	    (host_has_node(h) && check_move(&m, &before, err) != 0) || write_files(&m, err) != 0)
		return err->code;
	if (h->foreground && !host_is_supervised(h)) {
		host_print_start_command(h);
		return 0;
	}
	return restart_node(&m, &before, err) != 0 ? err->code : wait_for_cluster(&m, err);
}

static int move_run(struct ctl *ctl)
{
	return host_run_command(ctl, move_host);
}

static const struct ctl_option options[] = {
        OPTION_TEXT(OPT_LISTEN, "ADDRESS",
                    "the new address of this host's node, as HOST or HOST:PORT"),
        OPTION_TEXT(OPT_ADVERTISE, "ADDRESS",
                    "the node's public address if it is behind NAT, or off"),
        {0},
};

static const char details[] =
        "  raftctl move                           this host has a new address\n"
        "  raftctl move 10.1.0.1                  all hosts moved; one of them is now 10.1.0.1\n"
        "  raftctl move --listen 10.0.0.2:7100    choose the address or the port\n"
        "  raftctl move --advertise 192.0.2.7     this host is behind NAT, at this address\n"
        "\n"
        "Writes the new address to the cluster file, and restarts the node. The node keeps its\n"
        "data, and the directory stays mounted. The other hosts and the node's certificate are\n"
        "updated automatically. The command needs no majority, and is safe to repeat. It fails\n"
        "on a clone while another machine responds as this host's node.\n"
        "\n"
        "If all hosts have new addresses, run the command on each of them, in any order, with\n"
        "the new ADDRESS of one node (default port: 7001). The same ADDRESS works on all hosts,\n"
        "including that node's own host and mount-only hosts.\n"
        "\n"
        "Without --listen, the node uses the address from which this host reaches the other\n"
        "nodes, or else the one that 'raftctl init' would choose. A host name is kept if it\n"
        "still resolves to this host. The port is kept unless you specify one.\n"
        "\n"
        "An address set with --advertise is kept until you pass another one, or off. Until then,\n"
        "--listen only changes where the node listens.\n"
        "\n"
        "Exit codes: 0 done on this host, even if the cluster has no majority yet; 1 failed;\n"
        "2 wrong usage, or the host is not set up; 3 the node did not start in time;\n"
        "4 permission denied.\n";

const struct ctl_command cmd_move = {
        .name = "move",
        .operands = "[ADDRESS]...",
        .summary = "update the cluster after this host, or all hosts, changed address",
        .details = details,
        .operands_max = CONFIG_NODES_MAX,
        .options = options,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .offline = true,
        .run = move_run,
        .has_no_dash_operands = true,
};
