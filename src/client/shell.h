/* The interface between a client and the machine that it runs on. It declares both directions: what the client calls
 * (struct client_shell), and what is called in the client (calls.c and turn.c).
 *
 * The client has no sockets, timers, clocks or random source. The program around it, the shell,
 * provides the functions in `struct client_shell`, and passes all events to the client. There are two
 * shells: uv/ runs a client on libuv, and tests/sim/host.c runs clients in virtual time. So the
 * simulator tests the code that runs in production.
 *
 * Thread: all functions are called from one thread. The functions in `struct client_shell` must not
 * call the client. */
#ifndef RFS_CLIENT_SHELL_H
#define RFS_CLIENT_SHELL_H

#include "../wire/codec.h"
#include "../wire/link/facts.h"

struct client;
struct client_conn; /* a connection to a node; each implementation of this interface defines it */
struct client_opts;
struct roster;

/* While a connection has more unsent bytes than this, further requests wait in the client. */
#define CLIENT_QUEUED_BYTES_MAX (32u << 20)

/* A connection that the client asks for. */
struct client_dial {
	const char *host;
	uint16_t port;
	raft_id node;        /* the node that must answer; 0: any node */
	const char *cluster; /* the cluster to which the node must belong; "": any cluster */
	bool forward;        /* the node must forward all messages to the leader */
	/* The connection is only for status requests, so the node may be a witness. */
	bool is_for_status;
	/* If not 0, send a status request that has only this id together with the hello. */
	uint64_t status_id;
};

/* The I/O, clocks and timers that the surrounding program provides. Arguments are valid only during the call. */
struct client_shell {
	void *ctx;

	/* The monotonic time of the current event. It need not advance until the next event. */
	uint64_t (*now_ms)(void *ctx);
	/* The exact time of a monotonic clock that continues while the process is stopped or the host
	 * sleeps. Cache leases depend on it. */
	uint64_t (*exact_us)(void *ctx);
	uint64_t (*date_ms)(void *ctx); /* the wall clock, in ms since 1970 */
	uint64_t (*random)(void *ctx);
	/* Call client_turn() when now_ms() has reached `at_ms`. If `at_ms` is 0, call it as soon as the pending events
	 * are handled. Calling it too early is harmless: the client then calls wake() again. */
	void (*wake)(void *ctx, uint64_t at_ms);

	/* Begin to connect. client_connected() follows on success, and client_disconnected() always. */
	struct client_conn *(*dial)(void *ctx, const struct client_dial *to);
	/* Send a message, at the latest when the next client_turn() ends. Messages arrive until the connection
	 * ends, in the order that src/wire/link/backlog.h describes. */
	void (*send)(struct client_conn *conn, enum frame_type type, const void *message);
	/* Send a message as early as the connection allows, before client_connected(). Only called with
	 * client_opts.asks_with_hello, in the same client_turn() as dial(). */
	void (*send_with_hello)(struct client_conn *conn, enum frame_type type,
	                        const void *message);
	size_t (*unsent_bytes)(const struct client_conn *conn);
	/* How long the connection has waited for the lookup of its host name. */
	uint64_t (*lookup_ms)(const struct client_conn *conn);
	/* Whether the other host has accepted the TCP connection. Also works during client_disconnected(). */
	bool (*was_accepted)(const struct client_conn *conn);
	/* Returns the state and counters of the connection. The caller must set link_facts.end_code itself. */
	struct link_facts (*facts)(const struct client_conn *conn);
	/* Send a full-sized packet in both directions, to detect an MTU black hole (pacer_probe()). The caller must
	 * send a message afterwards. */
	void (*probe)(struct client_conn *conn);
	/* End the connection. No further frames arrive. May be called several times. */
	void (*close)(struct client_conn *conn);

	/* Send the split report `m` on a separate connection to whichever node is at `address`. If that node replies,
	 * call client_take_split(). */
	void (*carry_split)(void *ctx, const char *address, const struct wire_split *m);

	/* These four keep the host's certificate and its roster of certificates up to date. They are set only if the
	 * cluster manages the certificate and no node on this host renews it; otherwise they are NULL.
	 *
	 * describe_roster() describes the host's current roster and certificate. take_roster() stores what a node has
	 * sent, and returns whether the roster has changed. It sets `err` if the message is damaged. */
	struct wire_renewal (*describe_roster)(void *ctx);
	bool (*take_roster)(void *ctx, const struct wire_roster *m, struct rfs_err *err);
	/* The result is valid until the next take_roster(). */
	const struct roster *(*roster)(void *ctx);
	bool (*has_signed_report)(const char *key, const void *p, size_t n, const char *signature);

	/* Called when client_close() has finished and has closed all connections. The shell must call client_free()
	 * later, and not from within this function. */
	void (*stopped)(void *ctx);
};

/* Create a client, which starts to connect in its first client_turn(). `shell` and `opts` are copied. */
struct client *client_open(const struct client_shell *shell, const struct client_opts *opts);
/* Free the client, and call the callback of client_close(). The simulator also frees running clients, to imitate a
 * killed process; their other callbacks are then never called. */
void client_free(struct client *c);

/* ---- events ---- */

void client_turn(struct client *c);
/* The connection is ready. `node`: the id of the node at its other end. */
void client_connected(struct client *c, struct client_conn *conn, raft_id node);
void client_receive(struct client *c, struct client_conn *conn, const struct frame *f);
/* The connection has ended or failed, and the client must not use `conn` again. err->code is 0 if the client has called
 * close(). Otherwise it is an error code as for net_handler.on_close. */
void client_disconnected(struct client *c, struct client_conn *conn, const struct rfs_err *err);
void client_take_split(struct client *c, const char *address, const struct wire_split *m);
/* Set whether the client's certificate is revoked. `why` is the reason, as a text for the user, and is borrowed until
 * the next call. NULL: the certificate is not revoked. */
void client_set_revoked(struct client *c, const char *why);

#endif
