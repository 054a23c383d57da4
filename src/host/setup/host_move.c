/* The steps of `raftctl move` that concern this machine: it chooses the new address, and edits the files. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/check.h"
#include "../../base/fsdir.h"
#include "../../base/log.h"
#include "../../base/network/listen.h"
#include "../../tls/host_files.h"
#include "../addresses/host_address.h"
#include "../procedures/move.h"
#include "../programs/host_command.h"
#include "../programs/host_data.h"
#include "../programs/host_runner.h"
#include "../state/host_machine.h"
#include "../state/host_offer.h"
#include "host_changes.h"
#include "host_cluster_file.h"

struct moving {
	struct move move;
	struct config config;    /* the cluster file as it was before the move */
	bool has_chosen_address; /* the user has given the new address of move.node */
	struct config_node contacts[CONFIG_NODES_MAX];
	size_t n_contacts;
};

/* ---- the addresses ---- */

static int add_operand(struct moving *m, const char *text, struct rfs_err *err)
{
	struct config_node at = {0};

	if (host_parse_node(text, HOST_DEFAULT_PORT, &at, err) != 0)
		return err->code;
	/* The user may run the same command on all hosts, so the operand may be this host's own new address. Any other
	 * address is saved as a contact: an address at which this host looks for the other nodes. */
	if (!host_has_node(m->move.host) || m->has_chosen_address ||
	    m->move.node.listen_port != 0 || listen_probe(at.host) != 0 ||
	    listen_is_loopback(at.host)) {
		m->contacts[m->n_contacts++] = at;
		return 0;
	}
	m->has_chosen_address = true;
	return host_parse_node(text, m->move.node.port, &m->move.node, err);
}

static int parse_addresses(struct moving *m, const char *const *addresses, size_t n,
                           struct rfs_err *err)
{
	const bool has_listen = m->move.host->choices.listen != NULL;
	const bool had_one_address = m->move.node.listen_port == 0;

	if (!host_has_node(m->move.host) &&
	    (has_listen || m->move.host->choices.advertise != NULL || n == 0))
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "this host runs no node, so its own address does not matter. If all nodes "
		        "have moved, specify the new address of one of them: raftctl move ADDRESS");
	m->has_chosen_address = has_listen;
	if (host_apply_address_options(m->move.host, &m->move.node, err) != 0)
		return err->code;
	/* With --advertise, the node now gets a separate public address, as behind NAT. Let it listen on all local
	 * addresses, as `raftctl init` does, so that it keeps working if the host's private address changes. */
	if (had_one_address && m->move.node.listen_port != 0 && !has_listen)
		config_set_listen(&m->move.node, listen_any_host_for(m->move.node.host),
		                  m->move.node.listen_port);
	for (size_t i = 0; i < n; i++)
		if (add_operand(m, addresses[i], err) != 0)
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

static int detect_address(struct moving *m, struct rfs_err *err)
{
	const struct config_node *other = m->n_contacts > 0       ? &m->contacts[0]
	                                  : m->config.n_nodes > 1 ? &m->config.nodes[1]
	                                                          : NULL;
	char contact[CONNECTION_ADDRESS_BYTES] = "", address[CONNECTION_ADDRESS_BYTES];
	char *host = m->move.node.listen_port != 0 ? m->move.node.listen_host : m->move.node.host;
	uint16_t default_port;

	if (should_keep_listener(&m->move.node))
		return 0;
	if (other != NULL)
		config_format_endpoint(other->host, other->port, contact, sizeof(contact));
	if (host_choose_address(other != NULL ? contact : NULL, address, err) != 0)
		return err->code;
	return config_parse_endpoint(address, host, &default_port);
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

static int choose_node(struct moving *m, struct rfs_err *err)
{
	const struct config_node *old = &m->move.old;
	const char *old_host = config_listen_host(old);
	struct config_node *node = &m->move.node;

	if (!m->has_chosen_address && detect_address(m, err) != 0)
		return err->code;
	if (node->api_port != 0 && strcmp(old->api_host, old_host) == 0)
		memcpy(node->api_host, config_listen_host(node), sizeof(node->api_host));
	/* Let the status page follow the node to its new address, unless that would expose the page to more networks
	 * than before. */
	if (node->metrics_port != 0 && strcmp(old->metrics_host, old_host) == 0 &&
	    !listen_is_loopback(old_host) && !config_host_is_any(config_listen_host(node)))
		memcpy(node->metrics_host, config_listen_host(node), sizeof(node->metrics_host));
	host_set_node(m->move.host, node);
	return host_check_name(m->move.host, err) != 0 ? err->code
	                                               : check_api_address(old, node, err);
}

/* Whether the socket of this host's running node blocks the new listening address. It does if the port stays the same,
 * and the old or the new address is a wildcard such as 0.0.0.0. That holds even if the host has lost the old address,
 * because the node then listens on the same port of a loopback address. */
static bool overlaps_listener(const struct move *m)
{
	return m->host->machine->probe_node(m->host).is_held &&
	       config_listen_port(&m->old) == config_listen_port(&m->node) &&
	       (config_host_is_any(config_listen_host(&m->old)) ||
	        config_host_is_any(config_listen_host(&m->node)));
}

static int check_listener(const struct move *m, struct rfs_err *err)
{
	int rc;

	if (host_check_address_unused(m->host, err) != 0)
		return err->code;
	if (move_keeps_listener(m) && listen_probe_bind(config_listen_host(&m->old)) == 0)
		return 0;
	rc = host_check_listen(m->host, err);
	if (rc != -EADDRINUSE || !(m->outlook.has_node || overlaps_listener(m)))
		return rc;
	/* The port is busy only because this host's own node still listens on it. That is not an error, because
	 * restarting the node will free the port. */
	*err = (struct rfs_err){0};
	return 0;
}

/* ---- the cluster file, and the file with addresses of other nodes ---- */

/* Copy one line of the cluster file to `out`, replacing an address or a port of `old` by that of `node`. There is no
 * need to track the current TOML table, because only [[node]] has these keys. The old `advertise` line is dropped, and
 * the new one is written before the line `port`. */
static void put_line(FILE *out, const char *line, const void *move)
{
	const struct config_node *old = &((const struct move *)move)->old;
	const struct config_node *node = &((const struct move *)move)->node;
	const struct {
		const char *key, *old, *value;
	} hosts[] = {{"host", config_listen_host(old), config_listen_host(node)},
	             {"api_host", old->api_host, node->api_host},
	             {"metrics_host", old->metrics_host, node->metrics_host}};
	const char *value = cluster_file_find_value(line, "port");
	char announced[CONNECTION_ADDRESS_BYTES];

	if (cluster_file_find_value(line, "advertise") != NULL)
		return;
	if (value != NULL && node->listen_port != 0) {
		config_format_endpoint(node->host, node->port, announced, sizeof(announced));
		(void)fprintf(out, "advertise = \"%s\"\n", announced);
	}
	if (value != NULL)
		(void)fprintf(out, "%.*s%u", (int)(value - line), line, config_listen_port(node));
	for (size_t i = 0; value == NULL && i < sizeof(hosts) / sizeof(hosts[0]); i++)
		if (strcmp(hosts[i].old, hosts[i].value) != 0 &&
		    (value = cluster_file_find_value(line, hosts[i].key)) != NULL)
			(void)fprintf(out, "%.*s\"%s\"", (int)(value - line), line, hosts[i].value);
	(void)fputs(value != NULL ? cluster_file_skip_value(value) : line, out);
}

static bool has_new_address(const struct config *edited, const void *move)
{
	const struct config_node *node = &((const struct move *)move)->node;

	return config_same_address(&edited->nodes[0], node) &&
	       move_keeps_listener(&(struct move){.old = edited->nodes[0], .node = *node});
}

/* Write the addresses at which this host should look for other nodes to HOST_CONTACTS_FILE. If `n` is 0, delete that
 * file. */
static int write_contacts(const struct host *h, const struct config_node *contacts, size_t n,
                          struct rfs_err *err)
{
	char address[CONFIG_ENDPOINT_BYTES], path[PATH_MAX];
	SCOPED(buf_free) struct buf text = {0};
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
	return rc;
}

/* ---- the steps ---- */

static void warn_of_listed_address(const struct moving *m)
{
	for (size_t i = 1; i < m->config.n_nodes; i++)
		if (config_same_address(&m->config.nodes[i], &m->move.node))
			dialog_report(m->move.host->dialog,
			              "warning: %s was the address of node %llu. That node must "
			              "move too",
			              m->move.host->address, ull(m->config.nodes[i].id));
}

static int write_files(const struct moving *m, struct rfs_err *err)
{
	const struct config_node *old = &m->move.old;
	const struct host *h = m->move.host;
	const struct cluster_file_edit edit = {put_line, has_new_address, "address", &m->move};
	char address[CONNECTION_ADDRESS_BYTES];

	if (m->n_contacts > 0 && write_contacts(h, m->contacts, m->n_contacts, err) != 0)
		return err->code;
	if (!host_has_node(h))
		return 0;
	if (config_same_address(old, &m->move.node) && move_keeps_listener(&m->move)) {
		dialog_report(
		        h->dialog, "node %llu keeps its address %s; use --%s to choose another one",
		        ull(h->id), h->address, old->listen_port != 0 ? "advertise" : "listen");
		if (old->listen_port != 0 && m->n_contacts > 0)
			dialog_report(
			        h->dialog,
			        "warning: if this host has a new public address too, repeat the "
			        "command with --advertise and that address");
		return host_save(h, err);
	}
	if (host_edit_cluster_file(h, &edit, err) != 0 || host_save(h, err) != 0)
		return err->code;
	config_format_endpoint(old->host, old->port, address, sizeof(address));
	if (!config_same_address(old, &m->move.node))
		dialog_report(h->dialog, "changed the address of node %llu from %s to %s",
		              ull(h->id), address, h->address);
	warn_of_listed_address(m);
	if (m->move.node.listen_port != 0)
		dialog_report(h->dialog, "node %llu listens on %s, and announces %s", ull(h->id),
		              h->listen, h->address);
	if (m->move.node.listen_port != 0 && !config_same_address(old, &m->move.node))
		dialog_report(h->dialog,
		              "this host cannot check that it is reachable at %s. To check that, "
		              "run 'raftctl doctor' on another host",
		              h->address);
	return 0;
}

static int finish_move(const struct moving *m, struct rfs_err *err)
{
	const struct host *h = m->move.host;
	const struct move_outlook now = m->move.outlook;

	if (now.is_settled) {
		dialog_report(h->dialog,
		              "done: cluster %s has a leader, and has recorded the addresses",
		              h->cluster);
		return write_contacts(h, NULL, 0, err);
	}
	if (now.has_other || m->n_contacts > 0)
		dialog_report(h->dialog,
		              "done on this host; %s. The cluster resumes automatically once a "
		              "majority of its nodes has moved",
		              now.has_other ? "another node responds"
		                            : "no other node responds yet");
	else
		host_suggest(h, SHELL_LINE("raftctl", "move", h->address).text,
		             "this host is done, but no other node responds yet. If all hosts have "
		             "new addresses, run this on every other host%s",
		             m->move.node.listen_port != 0
		                     ? ". Behind NAT, add --advertise with the "
		                       "public address of that host"
		                     : "");
	return 0;
}

int host_move(struct host *h, const char *const *addresses, size_t n, struct rfs_err *err)
{
	static struct moving m;
	char path[PATH_MAX];

	rfs_check(n <= CONFIG_NODES_MAX);
	if (config_load(&m.config, host_config_path(h, HOST_CLUSTER_FILE, path), err) != 0)
		return err->code;
	if (m.config.own_id != h->id)
		return rfs_err_set(err, RFS_ECONFIG, "%s does not describe this host's node", path);
	m.move = (struct move){h, .old = m.config.nodes[0], .node = m.config.nodes[0]};
	if (parse_addresses(&m, addresses, n, err) != 0 ||
	    (host_has_node(h) && choose_node(&m, err) != 0) || move_check(&m.move, err) != 0 ||
	    (host_has_node(h) && check_listener(&m.move, err) != 0) || write_files(&m, err) != 0)
		return err->code;
	if (h->foreground && !host_is_supervised(h)) {
		host_print_start_command(h);
		return 0;
	}
	return move_resume(&m.move, err) != 0 ? err->code : finish_move(&m, err);
}
