/* A simulated host: a machine without a node, on which one program runs with the real client (src/client/). The host
 * provides the client's clock, timers and connections. It can freeze, be cut off from nodes, and lose connections.
 *
 *   host.c  the program's life, its clock and timers, and faults
 *   tcp.c   the connections between hosts and nodes */
#ifndef RFS_SIM_HOST_H
#define RFS_SIM_HOST_H

#include "../../src/client/client.h"
#include "../../src/client/shell.h"
#include "../../src/model/op_table.h"
#include "sim.h"

#define HOST_FIRST_US 1000000u /* sim_host.jumped_us before the first jump */

enum host_direction { TO_NODE, TO_HOST, HOST_DIRECTIONS };

struct sim_command {
	uint64_t job; /* the id of the job (a simulated terminal or script); 0: none yet */
	uint32_t number;
};

struct sim_host {
	struct sim *sim;
	struct sim_load *load; /* NULL: it belongs to none */
	char name[16];         /* the host's name in traces and errors, such as "mount 2" */
	uint64_t id;           /* the id of the host's certificate, as in struct fs_caller */
	enum fs_right right;   /* what the role of the host's certificate allows */
	struct cert_host
	        *files;        /* its roster (certs.h); NULL: it and all nodes accept each other */
	unsigned firewall;     /* bit i: it cannot connect to sim.nodes[i] */
	bool is_author;        /* the nodes record the name with each change */
	struct client *client; /* NULL while the host's program is not running */
	/* The restart counter of the host's client program. A timer that was set before the latest restart is
	 * ignored. */
	uint64_t life;
	/* An optional hook for checks. While the host's client exists, it is called after each timer or other event
	 * that host_after() has scheduled. */
	void (*after_event)(void *ctx);
	void *ctx;
	/* The simulated terminals or scripts (jobs.h) that send changes through this client. */
	struct sim_command jobs[SIM_JOBS_MAX];

	/* The host's clock is `jumped_us` ahead, and runs at `rate` permille of the simulation's speed. */
	uint64_t jumped_us, rate;
	uint64_t frozen_until_us;
	uint64_t expired_session; /* the last one that an operator has tried to end */
	unsigned line;            /* see lines.h */
	/* The host is cut off from each node until this time, in each direction. Frames are delayed and not
	 * lost, because TCP retransmits them. */
	uint64_t cut_until_us[HOST_DIRECTIONS][SIM_NODES_MAX];
	bool has_turn;     /* a call of client_turn() is already scheduled */
	uint64_t timer_us; /* time of the earliest timer that the client has asked for; 0: none */
	struct client_conn *conns;  /* all connections of the host, including the closed ones */
	struct host_record *record; /* of availability.c; NULL: none yet */
	struct sim_host *next;
};

/* ---- host.c ---- */

/* Add a host that lasts until the end of the simulation. Its clock runs at `rate` permille of the simulation's speed.
 * Cache leases need a rate of at least 910. */
struct sim_host *host_new(struct sim *s, const char *kind, unsigned number, uint64_t rate);
void hosts_kill_all(struct sim *s); /* end the programs that still run */
void hosts_free(struct sim *s);

/* Start the simulated program on `h`, by opening its client. This function fills in the nodes in `opts`, and usually
 * the cluster's name. To end the program, call client_close(), and wait for its callback. */
void host_boot(struct sim_host *h, struct client_opts *opts);
void host_boot_at(struct sim_host *h,
                  const struct sim_node *v); /* a program that talks only to `v` */
/* End the simulated program on `h` at once, like kill -9 or a power failure. Its pending callbacks are never called. Do
 * not call this from a callback of the client. */
void host_kill(struct sim_host *h);
void host_switch_off(struct sim_host *h); /* end its program and its timers for good */
/* Simulate the handover of a mount to a new process: replace the client of `h` by a new one without a session. Unlike
 * host_kill(), this keeps the timers of host_after(). */
void host_replace_client(struct sim_host *h);
/* If this simulation hands mounts over to new processes, schedule `run` for a random time. Otherwise do nothing. */
void host_plan_handover(struct sim_host *h, void (*run)(void *ctx), void *ctx);
/* Returns the entry for sim.nodes[at] in a client's cluster file. */
struct config_node host_node(const struct sim *s, unsigned at);

/* Call `run` after `us` microseconds of simulated time. If the host is frozen then, the call waits until it thaws. If
 * the program ends first, `run` is not called. */
void host_after(struct sim_host *h, uint64_t us, void (*run)(void *ctx), void *ctx);
/* Handle an event that host_after() has scheduled, and free it. */
void host_take(struct sim_event *e);
uint64_t host_now_us(const struct sim_host *h); /* the time on the host's own clock */
bool host_reaches(const struct sim_host *h, const struct sim_node *v);
void host_jump(struct sim_host *h, uint64_t us);

/* Freeze the host, let its clock jump, cut it off from some nodes, or break its connections. The fault
 * lasts up to `us`. */
void host_cause_fault(struct sim_host *h, uint64_t us);
/* End the session of the host's client as an operator does, if it has one. */
void host_end_session(struct sim_host *h);
/* For `us`, requests still reach the nodes, but no reply arrives. Then the connections break. */
void host_lose_replies(struct sim_host *h, uint64_t us);

/* ---- tcp.c ---- */

struct client_conn *tcp_dial(void *host, const struct client_dial *to);
void tcp_send(struct client_conn *c, enum frame_type type, const void *message);
void tcp_send_with_hello(struct client_conn *c, enum frame_type type, const void *message);
/* Send a message on a random connection of the host, and bypass its client. With `to_leader`, the
 * connection must lead to a node that believes that it is the leader. Does nothing if there is no such
 * connection. */
void tcp_forge(struct sim_host *h, bool to_leader, enum frame_type type, const void *message);
void tcp_close(struct client_conn *c);
bool tcp_was_accepted(const struct client_conn *c);
struct link_facts tcp_facts(const struct client_conn *c);
void tcp_probe(struct client_conn *c);
bool tcp_is_connected(const struct sim_host *h, const struct sim_node *v);
/* Whether a connection that leads to `leader`, or has an unanswered request, is hindered (pipe.h). */
bool tcp_is_hindered(const struct sim_host *h, const struct sim_node *leader);
void tcp_break_all(struct sim_host *h);
/* Close all connections, because the host's program has ended. With `silently`, the nodes are not notified,
 * as after a power failure. */
void tcp_end_all(struct sim_host *h, bool silently);
void tcp_free_all(struct sim_host *h);

/* Whether an event of kind SIM_FROM_HOST reaches the process of its node. */
bool tcp_reaches_node(const struct sim_event *e);
/* Deliver a host's frame to `v`. Call this between node_begin_turn() and node_end_turn(). */
void tcp_take(struct sim_node *v, const struct sim_event *e);
void tcp_answer(void *node, void *conn, const struct wire_message *m); /* replica_shell.answer */
size_t tcp_unsent_bytes(void *node, void *conn);
uint64_t tcp_moved_bytes(void *node, void *conn);
void tcp_report_progress(void *node, void *conn);
/* Close all client connections of the running node `v`. */
void tcp_drop_clients(struct sim_node *v);
/* Reset the client connections of `v`, as the kernel does when the node's process is killed. */
void tcp_node_killed(struct sim_node *v);

#endif
