/* Declarations shared by the files of src/net. Each file uses only those after it: dial.c, listen.c,
 * receive.c, handshake.c, hello.c, intake.c, link.c, conn.c, accepted.c, addr.c. Two events go the
 * other way: on_tls_refused and on_stranger_left.
 *
 * States of a dialled connection: LOOKUP; CONNECTING, until one of the host's addresses answers;
 * HANDSHAKE if TLS is used; HELLO; READY; CLOSING.
 *
 * States of an accepted connection: HANDSHAKE if TLS is configured; HELLO; then READY, or REFUSING
 * while the rejection is being sent; CLOSING.
 *
 * Only conn_end() enters CLOSING. It closes the socket and the timer. Then on_close is called (for
 * an accepted connection only if it was READY), and the connection is freed. */
#ifndef RFS_NET_CONN_PRIV_H
#define RFS_NET_CONN_PRIV_H

#include <sys/socket.h>
#include "../base/log_repeats.h"
#include "../base/network/listen.h"
#include "../base/log.h"
#include "../base/network/resolver.h"
#include "../tls/stream.h"
#include "../wire/link/pacer.h"
#include "net.h"

#define CONN_MAGIC     0x636f6e6eu
#define LISTENER_MAGIC 0x6c697374u

enum conn_state {
	CONN_LOOKUP,
	CONN_CONNECTING,
	CONN_HANDSHAKE,
	CONN_HELLO,
	CONN_REFUSING,
	CONN_READY,
	CONN_CLOSING,
};

/* The kinds of accepted connections, for the limits in net_limits. */
enum caller {
	CALLER_NONE, /* not counted: a dialled or closing connection */
	CALLER_STRANGER,
	CALLER_CLIENT,
	CALLER_NODE,
	CALLER_KINDS,
};

struct net_conn {
	uint32_t magic;
	enum conn_state state;
	uv_loop_t *loop;
	const struct net_identity *self;
	const struct net_limits *limits;
	const struct net_handler *handler;
	void *ctx;
	struct net_peer peer;
	uint64_t to_node;
	uint64_t number;    /* see link_facts.connection */
	struct rfs_err why; /* error that has ended the connection */

	/* `timer` polls the lookup, and then limits the time until on_ready. After that, it
	 * continues reading when a pause (net_conn_pause()) ends. */
	uv_tcp_t tcp;
	uv_timer_t timer;
	uint64_t began_ms, heard_ms; /* when this time began, and when bytes have last arrived */
	unsigned handles; /* number of libuv handles that are not closed yet */
	bool tcp_closing; /* the socket is being closed, to connect again with a new one */
	bool was_ready;   /* on_ready was called */

	/* NULL: the connection does not use TLS, or its TLS handshake has not begun yet. */
	struct tls_stream *tls;
	bool plain;  /* connected again without TLS: see handshake_again() */
	bool queued; /* the TLS handshake must wait: see listener_may_shake() */

	/* Dialling. */
	bool was_accepted;              /* see net_conn_was_accepted() */
	struct lookup *lookup;          /* of the host name, or NULL */
	uint64_t dialled_ms, lookup_ms; /* when the lookup began, and how long it has taken */
	struct host_addresses addrs;
	size_t address; /* the index of the one that is being tried */
	uint16_t port;
	uv_connect_t connect;
	struct sockaddr_storage again; /* address for the next attempt */
	void (*on_tls_refused)(struct net_conn *c); /* see handshake_again() */

	/* Only for accepted connections: the listener, and the links of its lists. One list
	 * contains all its connections (prev, next), the other one only those of the same kind. */
	struct net_listener *listener;
	struct net_conn *prev, *next;
	enum caller caller;
	struct net_conn *kind_prev, *kind_next;
	uint64_t accepted_ms;

	/* `unfinished`: a client has sent only a part of a frame. `starved`: reading from this
	 * client pauses, to save memory. See intake.c. */
	bool unfinished, starved;
	/* Length of the incomplete frame, from its header; 0: not known yet. */
	size_t frame_bytes;
	/* Bytes of this connection that are counted in net_listener.unfinished_bytes. */
	size_t counted;
	/* When the first and the latest bytes of the incomplete frame were received. Both are
	 * corrected for pauses (`starved`). */
	uint64_t frame_ms, frame_read_ms;
	struct net_conn *unfinished_prev, *unfinished_next;

	/* Received data that is not processed yet. Its last frame may be incomplete. */
	struct buf in;
	bool reading, paused, heard;

	/* The server is not verified. It gets a hello, and its answer ends the connection with the error `why`. */
	bool only_announces;
	bool paces; /* frames pass through `pacer`: after the hello, and until a TLS error */
	struct pacer pacer;
	bool probes_mtu; /* see struct link_facts; false until the socket is connected */

	/* `out` collects outgoing frames, and `paced` has what the pacer has released. `sending` contains
	 * the data that uv_write() sends now. */
	struct buf out, paced, sending;
	uv_write_t write;
	bool writing;
};

struct net_listener {
	uint32_t magic;
	struct listen_sockets sockets;
	uv_poll_t poll;          /* for the sockets */
	uv_timer_t accept_timer; /* accepts connections again after a pause */
	uv_loop_t *loop;
	const struct net_identity *self;
	const struct net_limits *limits;
	const struct net_handler *handler;
	void *ctx;
	char name[NET_NAME_BYTES];

	struct net_conn *conns; /* all accepted connections that are not freed yet */
	struct {
		struct net_conn *first; /* the oldest */
		unsigned n;
	} callers[CALLER_KINDS];
	void (*on_stranger_left)(struct net_listener *l); /* there is room for a new connection */

	uv_timer_t shake_timer;
	uint64_t window, spent_ns; /* time used by TLS handshakes: see listener_may_shake() */
	uint64_t busy_until_ms;    /* see listener_is_too_late() */

	uv_timer_t frame_timer;      /* checks incomplete frames regularly */
	struct net_conn *unfinished; /* clients with an incomplete frame, oldest frame first */
	size_t unfinished_bytes;

	bool closing;
	unsigned handles; /* number of libuv handles that are not closed yet */
	void (*done)(void *ctx);
	void *done_ctx;

	struct log_limit failures;
	struct log_repeats repeats;
};

/* ---- receive.c ---- */

/* Begin to use a connected socket: set its options, and start the TLS handshake or the hello. */
void conn_start(struct net_conn *c);

/* ---- link.c ---- */

void conn_end_if_clogged(struct net_conn *c); /* call this after receipts have arrived */

/* ---- conn.c ---- */

struct net_conn *conn_new(uv_loop_t *loop, const struct net_identity *self,
                          const struct net_limits *limits, const struct net_handler *handler,
                          void *ctx);
struct net_conn *conn_of(void *data); /* checks the magic number */
/* Give the connection connect_timeout_ms from now to become ready. */
void conn_start_timeout(struct net_conn *c, uv_timer_cb on_timeout);
/* Ends the connection with -ETIMEDOUT, unless it is only slow. */
void conn_on_timeout(uv_timer_t *timer);
int conn_fd(const struct net_conn *c); /* -1: there is no socket */
/* Cancel the host name lookup of a connection, and free its addresses. */
void conn_end_lookup(struct net_conn *c);
/* Call on_ready after a successful hello. Only the read callback may call this function. */
void conn_ready(struct net_conn *c);
void conn_clear_buf(const struct net_conn *c, struct buf *b); /* frees a large one */
void conn_drop_unsent(const struct net_conn *c); /* closing the socket will reset the connection */
void conn_read_off(struct net_conn *c);
/* Send the data in `out`, or drop it if the connection is closing. */
void conn_write_out(struct net_conn *c);
/* End the connection. `why`: the error that on_close gets; NULL: no error. Unsent data is dropped.
 * Has no effect if the connection is already ending. */
void conn_end(struct net_conn *c, const struct rfs_err *why);
/* End the connection with an error. The message begins with the name of the other end. */
void conn_fail(struct net_conn *c, int code, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* End a dialled connection if a witness has answered, and must not. Returns whether it has ended. */
bool conn_refuse_witness(struct net_conn *c);
void conn_on_handle_closed(uv_handle_t *handle);

/* ---- hello.c ---- */

#define HELLO_BYTES_MAX 65536u /* largest frame that is accepted before the hello is complete */

void hello_expect(struct net_conn *c); /* a dialled connection first sends its own */
/* Process the first received frame: a hello, or the answer to this program's hello. */
void hello_take(struct net_conn *c, const struct frame *f);

/* Reject a connection because it does not use TLS, or because it uses TLS and this node does not.
 * The answer is not encrypted, so it does not name this node or its cluster. */
void hello_refuse_plain(struct net_conn *c);
void hello_refuse_tls(struct net_conn *c);

/* ---- handshake.c ---- */

void handshake_begin(struct net_conn *c);
void handshake_done(struct net_conn *c); /* checks a server's certificate, and begins the hello */
/* Check the first bytes from a server. If it does not use TLS, end the connection or connect again
 * without TLS, and return true. */
bool handshake_refused(struct net_conn *c, const void *p, size_t n);
/* If TLS is optional, and a server has ended the TLS handshake without any answer or does not use
 * TLS, connect to it again without TLS and return true. */
bool handshake_again(struct net_conn *c);
/* Whether the TLS handshake may begin now. If not, the connection is `queued`, and shake_timer
 * calls `on_waited` later. This limits the processor time that handshakes take. */
bool listener_may_shake(struct net_conn *c, uv_timer_cb on_waited);
/* Whether the node is busy with handshakes, and the client has waited for more than half of its time. */
bool listener_is_too_late(const struct net_conn *c);
void listener_spent(struct net_conn *c, uint64_t ns); /* adds the time of a TLS handshake */

/* ---- accepted.c ---- */

/* Remove an ended connection from its listener. If it failed before on_ready, log the reason. */
void listener_forget(struct net_conn *c);
void listener_maybe_free(struct net_listener *l); /* if it is closed and has no connections */
void listener_count(struct net_conn *c, enum caller kind);
/* Do not count a connection any more for the limits of accepted connections (net_limits). */
void listener_leave(struct net_conn *c);
/* End the limits for a client's frame: it is complete, or its connection is ending or paused. */
void listener_forget_frame(struct net_conn *c);

/* ---- intake.c ---- */

/* Begin or end the time limit and memory limit for a client's incomplete frame. Call this after
 * processing received data. `took`: at least one complete frame was processed. */
void intake_note(struct net_conn *c, bool took);
/* Call this regularly for an `unfinished` connection. Ends it if its frame takes too long. Returns
 * true if it is no longer `starved`: then the caller must read from it again. */
bool intake_check(struct net_conn *c, uint64_t now_ms);

/* ---- addr.c ---- */

/* "127.0.0.1:7001", "[::1]:7001" */
void addr_name_of(const char *host, uint16_t port, char *name, size_t size);
void addr_set_port(struct sockaddr *addr, uint16_t port);
uint16_t addr_get_port(const struct sockaddr *addr);

/* Call this when the peer's hello has been accepted. */
void conn_start_pacing(struct net_conn *c);

#endif
