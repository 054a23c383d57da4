/* A struct cluster on a simulated host, so that the simulator runs the real procedures of raftctl in virtual time.
 *
 * Usually a procedure that waits runs the simulation itself, so it must not be called from an event. After
 * blocking_spawn(), it runs in a fiber instead, beside the loads and the faults. */
#ifndef RFS_SIM_BLOCKING_H
#define RFS_SIM_BLOCKING_H

#include "../../src/base/dialog.h"
#include "../../src/cluster/cluster.h"
#include "host.h"

struct blocking {
	struct cluster cluster; /* the caller sets its nodes */
	struct dialog dialog;   /* traces the messages, and agrees to everything */
	struct sim_host *host;
	const struct roster *roster; /* see cluster_shell.roster */
	bool has_event;              /* since the wait began */
	/* The procedure is interrupted as soon as this flag is set. NULL: never. */
	const bool *interruption;

	struct fiber *fiber; /* NULL: none */
	void (*run)(void *ctx);
	void *ctx;
	bool is_waiting, is_killed;
	uint64_t timer_us; /* when the fiber's next timer fires; 0: it has none */
	sigjmp_buf killed;
};

/* `b` must stay at its address until blocking_end(). */
void blocking_begin(struct blocking *b, struct sim_host *h, uint64_t timeout_ms);
/* Use the client that the host has now. Call this after the host has got a new one. */
void blocking_attach(struct blocking *b);
/* Call `run` in a fiber, which continues after each event of the host. */
void blocking_spawn(struct blocking *b, void (*run)(void *ctx), void *ctx);
/* Interrupt the function of the fiber, and let it return before any time passes. It then frees its memory. */
void blocking_interrupt(struct blocking *b);
/* End the host's client, like the exit of raftctl. The procedure may boot a new one. */
void blocking_disconnect(struct blocking *b);
/* Disconnect, and kill the function of the fiber wherever it waits. May be repeated. */
void blocking_end(struct blocking *b);

#endif
