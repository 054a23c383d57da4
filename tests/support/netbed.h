/* Helps to test connections (src/net/): an event loop with one listener, and connections to it.
 * Both ends of each connection record what happens. Raw sockets act as peers that violate the
 * protocol. */
#ifndef RFS_TESTS_SUPPORT_NETBED_H
#define RFS_TESTS_SUPPORT_NETBED_H

#include <check.h>
#include <stdbool.h>
#include <stdint.h>
#include "../../src/net/net.h"

#define BED_ENDS_MAX 16

/* One end of a connection. */
struct end {
	struct net_conn *conn;          /* NULL after on_close */
	unsigned ready, closed, frames; /* how often each callback was called */
	uint64_t peer_id, peer_incarnation;
	uint64_t bytes; /* of payloads */
	uint16_t last_type;
	bool in_order; /* the payloads began with 0, 1, 2, … */
	bool pause_at_ready;
	/* pause or close the connection when the frame with this number arrives; 0: never */
	unsigned pause_at, close_at;
	struct rfs_err why;
};

struct bed {
	uv_loop_t loop;
	uv_timer_t watchdog;
	struct net_identity node, dialler; /* node 1 and client of cluster "demo" */
	struct net_limits limits;
	struct net_listener *listener;
	uint16_t port;
	struct end accepted[BED_ENDS_MAX], dialled[BED_ENDS_MAX];
	unsigned n_accepted, n_dialled;
	bool listener_done;
};

extern struct bed bed;
extern const struct net_handler bed_accept_handler, bed_dial_handler;

void bed_setup(void); /* loop and listener on 127.0.0.1 */
/* close everything; the test fails if the event loop still has something to do */
void bed_teardown(void);
void bed_close_listener(void);

/* Connect to the listener. `to_node` is the id that the node at the other end must have; 0 accepts
 * any node. */
struct end *bed_dial(uint64_t to_node);
struct end *bed_dial_to(const char *host, uint16_t port, uint64_t to_node);
/* Connect to the listener, and wait until both ends of the connection are ready. */
void bed_connect(struct end **dialled, struct end **accepted);

/* The test fails if the event loop still runs ten seconds after the last call of this function.
 * Each wait calls it, because a test with hundreds of short waits takes longer on a busy host. */
void bed_begin_wait(void);

/* Run the event loop until `cond` is true. The test fails after ten seconds, or when the loop has
 * nothing left to do. */
#define BED_UNTIL(cond)                                                                            \
	do {                                                                                       \
		bool alive_ = true;                                                                \
		bed_begin_wait();                                                                  \
		while (!(cond)) {                                                                  \
			ck_assert_msg(alive_,                                                      \
			              "the event loop has nothing left to do, but this condition " \
			              "is false: %s",                                              \
			              #cond);                                                      \
			alive_ = uv_run(&bed.loop, UV_RUN_ONCE) != 0;                              \
		}                                                                                  \
	} while (0)
/* Run the event loop 50 times without waiting, to handle all pending events. */
void bed_settle(void);

/* Append a frame whose payload has `n` bytes, at least 4, and begins with `number`. */
void bed_put_frame(struct buf *b, uint32_t number, size_t n);

/* ---- raw sockets ---- */

int raw_connect(void); /* to the listener; writes block */
/* listen on a free port, to which the code under test can connect */
int raw_listen(uint16_t *port);
int raw_accept(int fd); /* runs the loop while it waits */
void raw_send(int fd, const void *p, size_t n);
void raw_send_buf(int fd, struct buf *b); /* empties `b` */
/* Receive bytes and append them to `b`, until it has `until` bytes or the peer closes the
 * connection. Returns true if the peer closed it. Runs the event loop meanwhile. */
bool raw_read(int fd, struct buf *b, size_t until);
/* Connect with a raw socket, send a valid hello, and read the reply. */
int raw_client(void);

#endif
