/* Probes the addresses from the cluster file to see which node answers there now. Each address is a *scout*. */
#include "scouts.h"

#include <stdlib.h>
#include "../../base/mem.h"

#define SCOUT_MS 1000u

static void close_scout(const struct scouts *ss, struct scout *s)
{
	if (s->conn != NULL)
		ss->core->shell.close(s->conn);
	s->conn = NULL;
}

void scouts_end_all(struct scouts *ss)
{
	for (size_t i = 0; i < ss->n; i++)
		close_scout(ss, &ss->all[i]);
	free(ss->all);
	ss->all = NULL;
	ss->n = 0;
}

static bool has_same_nodes(const struct scouts *ss, const struct config_node *nodes, size_t n)
{
	for (size_t i = 0; i < n && n == ss->n; i++)
		if (nodes[i].id != ss->all[i].at.id ||
		    !config_same_address(&nodes[i], &ss->all[i].at))
			return false;
	return n == ss->n;
}

void scouts_set(struct scouts *ss, const struct config_node *nodes, size_t n)
{
	if (has_same_nodes(ss, nodes, n))
		return;
	scouts_end_all(ss);
	ss->all = mem_calloc(n, sizeof(*ss->all));
	for (; ss->n < n; ss->n++)
		ss->all[ss->n].at = nodes[ss->n];
	ss->at_ms = 0;
	client_schedule(ss->core);
}

/* ---- events of the connections ---- */

static struct scout *scout_of_conn(const struct scouts *ss, const struct client_conn *conn)
{
	for (size_t i = 0; i < ss->n; i++)
		if (ss->all[i].conn == conn)
			return &ss->all[i];
	return NULL;
}

void scouts_connected(struct scouts *ss, const struct client_conn *conn, raft_id node)
{
	struct scout *s = scout_of_conn(ss, conn);

	if (s == NULL)
		return;
	close_scout(ss, s);
	link_redirect(ss->links, node, s->at.host, s->at.port);
}

void scouts_disconnected(struct scouts *ss, const struct client_conn *conn)
{
	struct scout *s = scout_of_conn(ss, conn);

	if (s != NULL)
		s->conn = NULL;
}

/* ---- work in client_turn() ---- */

/* Whether the connection to any node is down, which may mean that the node has a new address. With only_given_nodes,
 * ignore nodes whose id is unknown: the client could not recognize them at a new address, and may not add them as new
 * nodes. */
static bool is_link_down(const struct links *ls)
{
	for (size_t i = 0; i < ls->n; i++)
		if (ls->nodes[i]->tried &&
		    (ls->nodes[i]->id != 0 || !ls->core->opts.only_given_nodes))
			return true;
	return false;
}

/* Whether one of the client's regular connections already tries this address, so that it needs no probe. A connection
 * that was refused does not count, because another node may have that address now. */
static bool is_covered(const struct links *ls, const struct config_node *at)
{
	const struct link *l = link_find(ls, 0, at->host, at->port);

	return l != NULL && l->refused == 0;
}

uint64_t scouts_due(const struct scouts *ss)
{
	return ss->n > 0 && ss->core->closing == CLOSE_NOT && is_link_down(ss->links)
	               ? ss->at_ms
	               : CLIENT_NEVER;
}

void scouts_work(struct scouts *ss)
{
	const struct client_shell *sh = &ss->core->shell;

	if (scouts_due(ss) > client_now(ss->core))
		return;
	ss->at_ms = client_now(ss->core) + SCOUT_MS;
	for (struct scout *s = ss->all; s < ss->all + ss->n; s++)
		if (s->conn == NULL && !is_covered(ss->links, &s->at))
			s->conn = sh->dial(sh->ctx,
			                   &(struct client_dial){.host = s->at.host,
			                                         .port = s->at.port,
			                                         .cluster = ss->links->cluster});
}
