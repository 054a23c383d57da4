/* Ask all nodes of a cluster for their status at the same time. Each node answers from its own
 * state, so this works without a quorum. raftctl and the mounts both use this code, so they show
 * the same status.
 *
 * The caller names at least one node. Each answer lists the members, and those are asked too. After
 * the first answer, the other nodes have only `grace_ms` to answer. */
#ifndef RFS_CLIENT_SURVEY_H
#define RFS_CLIENT_SURVEY_H

#include "client.h"

#define SURVEY_NODES_MAX 32

struct survey_node {
	struct survey *survey;
	struct config_node at;              /* id 0: not known yet */
	char address[CONFIG_HOST_MAX + 16]; /* HOST:PORT of `at` */
	bool done, reachable;               /* `done`: the node has answered or failed */
	bool has_accepted;                  /* the node has failed after accepting the connection */
	/* Do not show this entry: its node has another one, or is silent and not a member. */
	bool hidden;
	struct wire_status status; /* if `reachable` */
	struct rfs_err err;        /* if `done` and not `reachable` */
	struct link *link;         /* existing connection on which the node was asked, or NULL */
	struct client_conn *conn;  /* connection that was opened for the survey, or NULL */
	/* When the node was asked and when it answered, on the clock of this host, since 1970. */
	uint64_t asked_date_ms, answered_date_ms;
};

struct survey {
	struct surveys *all;
	uint64_t id;
	uint64_t began_ms, deadline_ms, grace_ms, timeout_ms;
	/* The caller may set this. Slow lookups of host names and poor links then extend the survey up to it. */
	uint64_t timeout_ms_max;
	bool answered;           /* at least one node has answered */
	void (*done)(void *ctx); /* NULL: none, or already called */
	void *ctx;
	struct survey *prev, *next; /* in all->list */
	size_t n, pending;          /* `n` nodes were asked; `pending` of them have no result yet */
	struct survey_node nodes[SURVEY_NODES_MAX];
};

/* Ask all nodes for their status. When all have answered or failed, after `timeout_ms` at the
 * latest, a turn of the event loop calls `done` once; it may be NULL. */
struct survey *survey_start(struct client *c, const struct config_node *nodes, size_t n,
                            uint64_t timeout_ms, uint64_t grace_ms, void (*done)(void *ctx),
                            void *ctx);
/* From now on, a node counts as silent while the client's own connection to it waits for its handshake. Otherwise a
 * survey opens a second connection. This is for programs of which thousands connect at once. */
void survey_be_sparing(struct client *c);
/* Stop asking the nodes for their status, and free `s`. `done` is not called any more. */
void survey_end(struct survey *s);
void survey_end_all(struct client *c);

/* Returns the status with the newest list of members; a committed list is preferred. NULL: no
 * answer contains a list. Borrowed until survey_end(). */
const struct wire_status *survey_membership(const struct survey *s);
/* Set `hidden` of all nodes. Call this after each answer or failure. */
void survey_choose_shown(struct survey *s);
/* Returns member `id` of that list; NULL: it is no member, or `st` is NULL. */
const struct wire_member *survey_member_of(const struct wire_status *st, raft_id id);

/* Returns the name of the host of node `id` in the roster, or else the host name that the node reports,
 * or "". Nodes choose this text, so escape it for a terminal. Borrowed until survey_end(). */
const char *survey_name_of(const struct survey *s, raft_id id);

/* The leader of the highest term, according to the nodes that have answered. */
struct survey_leader {
	raft_id id; /* 0: no node knows a leader */
	raft_term term;
	char address[WIRE_TEXT_MAX];
	bool claims;    /* this node itself says that it leads */
	bool confirmed; /* a majority of the voters says that this node leads */
	/* Whether the leader is known: `claims` or `confirmed` is true. One of them is enough,
	 * because perhaps the client can reach only the leader, or only the other nodes. */
	bool known;
};
void survey_get_leader(const struct survey *s, struct survey_leader *leader);

/* Returns the answer of node `id`; NULL: this node has not answered. */
const struct survey_node *survey_answer_of(const struct survey *s, raft_id id);

/* What this host has seen of a node. */
enum survey_sign {
	SIGN_ANSWERS,
	SIGN_REJECTS, /* a node runs, but rejects this client, or this client rejects it */
	/* The node accepts the connection, and then stays silent. Its process exists, and may work for others. */
	SIGN_STALLS,
	SIGN_HANGS_UP,    /* a program accepts the connection and ends it, as a proxy without a node does */
	SIGN_PORT_CLOSED, /* the host refuses the connection */
	SIGN_NONE,        /* the host is off, or cannot be reached */
};
enum survey_sign survey_sign_of(const struct survey_node *n);
/* Returns words that can follow "node 2", such as "refuses the connection". */
const char *survey_sign_text(enum survey_sign sign);

/* Whether no node has answered, and at least one refuses this client. `err`: why. */
bool survey_refused(const struct survey *s, struct rfs_err *err);

#endif
