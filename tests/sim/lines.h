/* Poor links. In a run with the setting `links`, each machine has a *line* to the network, and all messages cross the
 * lines as packets, through the real pacer (src/wire/link/). The nodes then have the timeouts of real ones.
 *
 *   lines.c      what a line does to a packet, and the faults of lines
 *   pipe.h       a TCP connection between two lines
 *   peers.c      the pipes between nodes
 *   transfers.c  with the setting `transfers`: no operation may take much longer than its bytes need
 *   admin_links.c  checks what raftctl says about the links (admin.h) */
#ifndef RFS_SIM_LINES_H
#define RFS_SIM_LINES_H

#include "../../src/wire/link/window.h"
#include "node.h"

#define LINE_PACKET_BYTES 1448u
#define LINE_KBIT_S_MIN   256u /* of a usable line */
#define LINES_OF_HOSTS    2u   /* the hosts without a node share these */
#define LINES             (SIM_NODES_MAX + LINES_OF_HOSTS)

/* Zeros: a perfect line. The buffers of a slow line have no limit. */
struct sim_line {
	uint64_t kbit_s, delay_us;
	unsigned loss; /* permille */
	bool drops_large;
	uint64_t up_us, down_us; /* it flaps */
	uint64_t dropped_pipes;  /* a firewall drops the packets of the pipes up to this number */
	uint64_t out_until_us, in_until_us; /* the line is busy */
};

struct sim_peer {
	struct sim_node *from, *to;
	uint64_t from_life, to_life;
	struct pipe *pipe; /* NULL: none */
	int end_code;
};

struct sim_lines {
	struct rng rng;
	struct sim_line at[LINES]; /* first those of the nodes */
	struct sim_peer peers[SIM_NODES_MAX][SIM_NODES_MAX];
	struct uplink uplinks[SIM_NODES_MAX];
	struct pipe *pipes; /* all, also those that have ended */
	uint64_t n_pipes;
	uint64_t lost_twice_us; /* when a retransmitted packet was last lost again; 0: never */
};

/* lines.c */
void lines_start(struct sim *s);
void lines_mend_all(struct sim *s);
void lines_free(struct sim *s);
void line_mend(struct sim *s, unsigned at);
/* Make a line slow, long or slightly lossy, but usable. */
void line_weaken(struct sim *s, unsigned at);
void line_spoil(struct sim *s, unsigned at, enum wire_link_fault fault);
void line_drop_connections(struct sim *s, unsigned at);
bool line_is_down(const struct sim *s, const struct sim_line *l);
/* Send a packet of the pipe with this number. Returns whether it arrives, and in *us when it would. */
bool lines_carry(struct sim *s, struct sim_line *from, struct sim_line *to, uint64_t pipe,
                 size_t bytes, uint64_t *us);

/* peers.c */
extern const struct replica_links peers_links;
void peers_dial(struct sim_node *from, struct sim_node *to);
void peers_hang_up(const struct sim_node *from, raft_id to);
/* Whether the last pipe has not ended yet. If an earlier process of `from` has left it, this call hangs up. */
bool peers_have_pipe(const struct sim_node *from, raft_id to);
bool peers_are_connected(const struct sim_node *from, raft_id to);
void peers_put(const struct sim_node *from, raft_id to, const struct wire_message *m);

/* transfers.c */
void transfers_run(struct sim *s);

#endif
