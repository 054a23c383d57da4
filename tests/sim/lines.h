/* Simulates degraded links. In a run with the setting `links`, each machine has a *line*, its own link to the network.
 * All messages pass through the real pacer (src/wire/link/), and cross the lines as packets. The nodes then use the
 * same timeouts as in production.
 *
 *   lines.c        delays and drops packets, and injects faults into lines
 *   pipe.h         a TCP connection between two lines
 *   peers.c        the pipes between nodes
 *   transfers.c    with the setting `transfers`, checks that no operation takes much longer than the bandwidth requires
 *   admin_links.c  checks what raftctl reports about the links (admin.h) */
#ifndef RFS_SIM_LINES_H
#define RFS_SIM_LINES_H

#include "../../src/wire/link/window.h"
#include "node.h"

#define LINE_PACKET_BYTES 1448u
#define LINE_UNACKED_US   10000000u /* TCP_USER_TIMEOUT */
#define LINE_KBIT_S_MIN   256u      /* the lowest bandwidth of a line that still counts as usable */
#define LINES_OF_HOSTS    2u        /* the number of lines that the hosts without a node share */
#define LINES             (SIM_NODES_MAX + LINES_OF_HOSTS)

/* A line whose fields are all zero has no delay, loss or bandwidth limit. A slow line queues packets without limit. */
struct sim_line {
	uint64_t kbit_s, delay_us;
	unsigned loss; /* packet loss, in permille */
	bool drops_large;
	uint64_t up_us, down_us; /* if set, the line flaps: it is up and down for these times */
	/* A firewall drops all packets of the pipes whose number is at most this. */
	uint64_t dropped_pipes;
	/* When the outgoing and the incoming queue will be empty. */
	uint64_t out_until_us, in_until_us;
};

struct sim_peer {
	struct sim_node *from, *to;
	uint64_t from_life, to_life;
	struct pipe *pipe; /* NULL: none */
	int end_code;
};

struct sim_lines {
	struct rng rng;
	/* The lines of the nodes, followed by those of the other hosts. */
	struct sim_line at[LINES];
	struct sim_peer peers[SIM_NODES_MAX][SIM_NODES_MAX];
	struct uplink uplinks[SIM_NODES_MAX];
	struct pipe *pipes; /* a list of all pipes, including closed ones */
	uint64_t n_pipes;
	uint64_t lost_twice_us; /* when a retransmitted packet was last lost again; 0: never */
};

/* lines.c */
void lines_start(struct sim *s);
void lines_mend_all(struct sim *s);
void lines_free(struct sim *s);
void line_mend(struct sim *s, unsigned at);
/* Give a line a low bandwidth, a long delay or slight packet loss, but keep it usable. */
void line_weaken(struct sim *s, unsigned at);
void line_spoil(struct sim *s, unsigned at, enum wire_link_fault fault);
void line_drop_connections(struct sim *s, unsigned at);
bool line_is_down(const struct sim *s, const struct sim_line *l);
bool line_is_poor(const struct sim_line *l); /* whether it delays or loses packets */
/* Send a packet of the pipe with the number `pipe`. Returns whether the packet arrives. Sets *us to its travel time,
 * even if it is lost. */
bool lines_carry(struct sim *s, struct sim_line *from, struct sim_line *to, uint64_t pipe,
                 size_t bytes, uint64_t *us);

/* peers.c */
extern const struct replica_links peers_links;
void peers_dial(struct sim_node *from, struct sim_node *to);
void peers_hang_up(const struct sim_node *from, raft_id to);
/* Whether the pipe from `from` to node `to` is open or still connecting. A pipe that an earlier process of `from` left
 * behind is closed first. */
bool peers_have_pipe(const struct sim_node *from, raft_id to);
bool peers_are_connected(const struct sim_node *from, raft_id to);
/* Whether a pipe between the two nodes is hindered (pipe.h), in either direction. */
bool peers_are_hindered(const struct sim_node *a, const struct sim_node *b);
void peers_put(const struct sim_node *from, raft_id to, const struct wire_message *m);

/* transfers.c */
void transfers_run(struct sim *s);

#endif
