/* TCP connections that carry frames, on a libuv loop.
 *
 * A connection begins with a hello in each direction, which checks the protocol version, the
 * cluster and the node. Outgoing frames are collected in the connection. net_conn_flush() sends
 * them; call it once at the end of each turn of the loop. On a slow link, some kinds of frames can
 * pass others (src/wire/link/backlog.h).
 *
 * Lifetime: each connection that the program got from net_dial() or on_ready ends with one call of
 * on_close, never inside a call of a net_conn function. After on_close the pointer is invalid.
 *
 * Thread: all functions must be called from the loop's thread. */
#ifndef RFS_NET_NET_H
#define RFS_NET_NET_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>
#include "../base/buf.h"
#include "../base/err.h"
#include "../tls/context.h"
#include "../roster/roster.h"
#include "../wire/codec.h"
#include "../wire/frame.h"
#include "../wire/link/facts.h"

#define NET_NAME_BYTES 300u /* longest "[host]:port" */

struct backlog;
struct net_conn;
struct net_listener;
struct net_peer;
struct revocation;

/* How this program describes itself in a hello, the first message on a connection. Must be valid
 * until all connections and listeners that use it are closed. */
struct net_identity {
	/* A cluster "" connects to any. version_max is the highest protocol version that this program
	 * offers; 0: WIRE_VERSION_MAX. Each connection sets the other versions, to_node and, unless it
	 * forwards for a client, the author. */
	struct wire_hello hello;
	/* The lowest protocol version that this program accepts from another node; 0: WIRE_VERSION_MIN.
	 * A node raises it with the cluster's version. New connections then use the new value. */
	uint32_t peer_version_min;
	/* A witness may answer. Only for a node, and for a client that asks for nothing but the status. */
	bool accepts_witness;
	/* The TLS settings. NULL: plain TCP, and the peer's hello is believed. With TLS:
	 *   - a server must show a certificate of a node of the same cluster, and of the node
	 *     that was dialled;
	 *   - a client must show a certificate of the same cluster;
	 *   - a client that says that it is a node must show that node's certificate.
	 * Otherwise the connection fails with RFS_EIDENTITY. */
	struct tls_context *tls;
	/* Gets the answers to this program's hellos (revocation.h); may be NULL. While the certificate
	 * is revoked, dialled connections fail with RFS_EIDENTITY, even if the node accepts them. */
	struct revocation *revocation;
	/* Id of a trusted user. Without TLS, a peer on a loopback address must run as root, as the
	 * user of this process, or as this trusted user: see owner.h. */
	uint32_t owner;
	/* Decides whether to accept the node at the other end. Returns 0, or an error, which ends
	 * the connection. If the other node has opened the connection, it receives the error's
	 * message. NULL: accept every node. Not called for clients. */
	int (*judge)(void *ctx, uint64_t peer_id, uint64_t peer_incarnation, struct rfs_err *err);
	void *judge_ctx;
	/* Like `judge`, but for each otherwise valid hello of a node or a client. `name`: as in struct
	 * net_peer. May be NULL. */
	int (*judge_hello)(void *ctx, const struct wire_hello *h, const char *name,
	                   struct rfs_err *err);
	/* The roster lacks a peer for which tls_stream_is_later_node() holds. Returns true to refuse the
	 * peer even if it proves that it is a voter. May be NULL. */
	bool (*on_later_node)(void *ctx, uint64_t id);
	/* A node sends `recovery` in its answers to hellos. on_recovery gets that of the dialled node `id`, even
	 * if that node refuses the connection. It gets zeros from a node that only follows a recovered one, if the
	 * recovery has left this node out. `ctx` is judge_ctx. May be NULL. */
	struct wire_recovery recovery;
	void (*on_recovery)(void *ctx, uint64_t id, const struct wire_recovery *recovery);
	raft_term last_term; /* see replica_side_term(); 0: a client */
	/* If its id is not 0, this is sent before `first_frames`. */
	struct wire_status_request status_request;
	/* Frames that follow the hello at once if TLS has identified the server, and otherwise its answer. */
	struct buf first_frames;
	/* A host that joins or leaves sends `enrollment` instead of a hello. Its connection never
	 * becomes ready; on_frame gets the answer and must close the connection. */
	const struct wire_enrollment *enrollment;
	/* Appends the answer for a host that joins or leaves to `out`; then the connection ends.
	 * Only the peer's `name` and `key` are known. `ctx` is judge_ctx. NULL: reject such
	 * hosts. */
	void (*answer_enrollment)(void *ctx, const struct net_peer *peer,
	                          const struct wire_enrollment *ask, struct buf *out);
	/* The same for a report about a split (carrier.h). If the certificates are managed, both ends accept any, because
	 * the reports are signed. */
	const struct wire_split *split;
	void (*answer_split)(void *ctx, const struct net_peer *peer, const struct wire_split *m, struct buf *out);
};

/* The program at the other end of a connection. Before on_ready, only `name` is valid. */
struct net_peer {
	char name[NET_NAME_BYTES]; /* the peer's address: "127.0.0.1:7001" */
	/* The peer's address and, with TLS, the name in its certificate: "client alice of cluster
	 * demo, 127.0.0.1:7001" */
	char who[WIRE_TEXT_MAX + CERT_URI_MAX + NET_NAME_BYTES + 16];
	uint64_t id, incarnation; /* node id and incarnation of the other end; 0: a client */
	uint64_t run;             /* see struct wire_hello */
	uint32_t version;         /* the protocol version in use */
	bool plain;               /* the connection does not use TLS */
	/* The role in the other end's certificate. Without TLS: CERT_NODE, which allows everything.
	 * If a node forwards a client's messages: the client's role. */
	enum cert_role role;
	/* Not 0: the other end is this witness, or a program with its certificate. Without TLS, it says so. */
	uint64_t witness;
	uint64_t caller_id;         /* like `role`: see struct fs_caller */
	char key[ROSTER_KEY_BYTES]; /* the peer's public key, if certificates are managed */
	/* Of an accepted connection, like `role`: the name in the history and in events. With TLS it
	 * comes from the certificate. Otherwise it is the host name in the hello, or the IP address. */
	char author[WIRE_AUTHOR_BYTES];
	/* `address`: where the connecting node accepts connections, according to its hello; "" for
	 * a client. `wants_leader`: the client wants this node to forward its messages to the
	 * leader. Both are set only for accepted connections. */
	char address[WIRE_TEXT_MAX];
	bool wants_leader;
	char api_address[WIRE_TEXT_MAX]; /* like `address`, for etcd's API */
};

struct net_handler {
	/* Called when the hello has succeeded. From then on, frames can be sent and received. */
	void (*on_ready)(struct net_conn *c);
	/* Called for each frame that is received after the hello. The frame is valid during the
	 * call. The handler may close the connection. */
	void (*on_frame)(struct net_conn *c, const struct frame *f);
	/* Called at the connection's end. err->code is 0 after net_conn_close() and
	 * net_listener_close(). Otherwise err->msg begins with the peer's name, and the code is one
	 * of: -ECONNREFUSED, -EHOSTUNREACH (also: unknown host name), -ETIMEDOUT, RFS_EIDENTITY,
	 * RFS_EVERSION, RFS_EPROTO, RFS_ECORRUPT, -ENOBUFS, -ECONNRESET, -EPIPE (the peer closed
	 * the connection), or another error code.
	 *
	 * It is called for every dialled connection, even if on_ready was not. For an accepted
	 * connection it is called only after on_ready. Accepted connections that fail earlier are
	 * logged with address and reason, at most 10 in 10 s. */
	void (*on_close)(struct net_conn *c, const struct rfs_err *err);
};

struct net_traffic {
	uint64_t received, sent; /* bytes */
};

/* Limits for a listener and its connections. The first three members also apply to dialled
 * connections. */
struct net_limits {
	/* Limit for silence while connecting, in the TLS handshake and before the hello. */
	uint32_t connect_timeout_ms;
	/* Limit for the bytes that wait to be sent on a connection. Above it, the connection fails
	 * with -ENOBUFS. */
	size_t queue_bytes_max;
	struct net_traffic *traffic; /* where to count sent and received bytes, or NULL */
	/* Limits for the number of accepted connections. Clients and nodes have separate limits, so
	 * that many clients cannot keep other nodes out. Above clients_max, a client is rejected
	 * with RFS_EBUSYLIMIT. Above nodes_max, a new connection from a node replaces the oldest
	 * connection from any node. */
	unsigned clients_max;
	unsigned nodes_max;
	/* Limit for accepted connections that have not sent a hello yet. Above it, new connections
	 * wait until one of these has sent its hello, or is closed because it takes too long. */
	unsigned strangers_max;
	/* Limits for incomplete frames of clients: see src/net/intake.c. frame_timeout_ms: limit for
	 * silence in the middle of a frame. frames_bytes_max: memory for all
	 * incomplete frames; when it is used up, reading from most of these clients pauses. */
	uint32_t frame_timeout_ms;
	size_t frames_bytes_max;
};

#define NET_LIMITS_DEFAULT                                                                         \
	((struct net_limits){.connect_timeout_ms = 2000,                                           \
	                     .queue_bytes_max = 64u << 20,                                         \
	                     .clients_max = 4096,                                                  \
	                     .nodes_max = 64,                                                      \
	                     .strangers_max = 256,                                                 \
	                     .frame_timeout_ms = 10000,                                            \
	                     .frames_bytes_max = 256u << 20})

/* Connect to a server. `to_node`: the node that must answer; 0: any node. The host name is looked
 * up asynchronously (base/network/resolver.h). Then each of its addresses has connect_timeout_ms.
 *
 * The returned connection is valid until on_close. Errors are reported by on_close, never by this
 * call. `handler`, `self` and `limits` must be valid until then. */
struct net_conn *net_dial(uv_loop_t *loop, const struct net_identity *self,
                          const struct net_limits *limits, const char *host, uint16_t port,
                          uint64_t to_node, const struct net_handler *handler, void *ctx);

/* How long the connection has waited for the lookup of its host name. */
uint64_t net_conn_lookup_ms(const struct net_conn *c);
/* Whether the server has accepted the TCP connection of net_dial(), even if no hello has followed. */
bool net_conn_was_accepted(const struct net_conn *c);
void *net_conn_ctx(const struct net_conn *c);
void net_conn_set_ctx(struct net_conn *c, void *ctx);
bool net_conn_is_ready(const struct net_conn *c);
const struct net_peer *net_conn_peer(const struct net_conn *c);

/* The buffer for outgoing frames. Append complete frames with wire_put(); net_conn_flush() sends
 * them. Valid from on_ready until on_close. Frames that are appended while the connection is ending
 * are dropped. */
struct buf *net_conn_out(struct net_conn *c);
/* Begin to send the frames in net_conn_out(). Does not wait, and calls no callback. */
void net_conn_flush(struct net_conn *c);
size_t net_conn_queued(const struct net_conn *c); /* unsent bytes */
/* Pause or resume reading from a connection, for example if a client sends too much. During a
 * pause, on_frame is not called. After it, on_frame gets the waiting frames in order, from a later
 * turn of the loop. */
void net_conn_pause(struct net_conn *c, bool paused);
/* End the connection. on_frame is not called any more, and on_close follows in a later turn of the
 * loop. Unsent data is dropped. */
void net_conn_close(struct net_conn *c);

struct link_facts net_conn_facts(const struct net_conn *c); /* all but `end_code` */
/* A number that rises with link_facts.moved_bytes and reports. It needs no system call. */
uint64_t net_conn_progress(const struct net_conn *c);
size_t net_conn_incomplete_bytes(const struct net_conn *c); /* pacer_incomplete_bytes() */
/* See pacer_probe() and pacer_report_progress(); net_conn_flush() must follow. Both do nothing if the peer's release is
 * older than 1.1.0. */
void net_conn_probe(struct net_conn *c, enum link_probe kind);
void net_conn_report_progress(struct net_conn *c);
struct backlog *net_conn_backlog(struct net_conn *c);
/* End a connection whose packets do not arrive, with -ETIMEDOUT. The kernel drops its unsent data too. */
void net_conn_give_up(struct net_conn *c);

/* Listen on host:port. `host` "": all IPv4 addresses. A host name is looked up, which blocks, and
 * its first usable address is taken. `port` 0: any free port. After on_ready, accepted connections
 * use `handler` and `ctx`.
 *
 * Errors: -EADDRINUSE, -EADDRNOTAVAIL, -EHOSTUNREACH (unknown host name) or another errno. `err`
 * names the address. On error, nothing is left in the loop. */
[[nodiscard]] int net_listen(struct net_listener **out, uv_loop_t *loop,
                             const struct net_identity *self, const struct net_limits *limits,
                             const char *host, uint16_t port, const struct net_handler *handler,
                             void *ctx, struct rfs_err *err);
uint16_t net_listener_port(const struct net_listener *l);
/* Whether clients have lately had to wait for their TLS handshakes, because so many connect. */
bool net_listener_is_busy(const struct net_listener *l);
/* Whether this machine has lost the address on which `l` listens. */
bool net_listener_is_stranded(const struct net_listener *l);
/* Stop listening, close all accepted connections, and free `l`. `done` is called after the last
 * on_close, never inside this call. */
void net_listener_close(struct net_listener *l, void (*done)(void *ctx), void *ctx);

/* Ignore SIGPIPE, unless the program has its own handler: otherwise a peer that closes its
 * connection could end the process. net_dial() and net_listen() call this. */
void net_ignore_sigpipe(void);

#endif
