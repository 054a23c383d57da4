/* Gives the real client a simulated clock, timers and connections, and injects the faults of its machine. */
#include "host.h"

#include <stdio.h>
#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "availability.h"
#include "certs.h"
#include "lines.h"
#include "node.h"
#include "splits.h"
#include "witness.h"

struct sim_host *host_new(struct sim *s, const char *kind, unsigned number, uint64_t rate)
{
	struct sim_host *h = mem_alloc(sizeof(*h));

	*h = (struct sim_host){
	        .sim = s, .jumped_us = HOST_FIRST_US, .rate = rate, .next = s->hosts};
	(void)snprintf(h->name, sizeof(h->name), "%s %u", kind, number);
	h->id = s->plan.anonymous != 0 ? 0 : access_id_of_name(fs_str_of(h->name));
	h->right = s->plan.anonymous != 0 ? FS_RIGHT_ADMIN : FS_RIGHT_CHANGE;
	h->line = SIM_NODES_MAX + number % LINES_OF_HOSTS;
	s->hosts = h;
	return h;
}

void hosts_free(struct sim *s)
{
	while (s->hosts != NULL) {
		struct sim_host *h = s->hosts;

		s->hosts = h->next;
		rfs_check(h->client == NULL);
		tcp_free_all(h);
		free(h);
	}
}

/* ---- time ---- */

uint64_t host_now_us(const struct sim_host *h)
{
	return h->jumped_us + h->sim->now_us * h->rate / 1000;
}

void host_after(struct sim_host *h, uint64_t us, void (*run)(void *ctx), void *ctx)
{
	struct sim_event *e = sim_post(h->sim, us, SIM_ON_HOST, 0);

	e->number = h->life;
	e->call = (struct sim_call){h, run, ctx};
}

void host_take(struct sim_event *e)
{
	const struct sim_call call = e->call;
	struct sim_host *h = call.host;
	struct sim *s = h->sim;
	bool is_void = e->number != h->life;

	sim_event_free(e);
	if (is_void)
		return;
	if (s->now_us < h->frozen_until_us) {
		host_after(h, h->frozen_until_us - s->now_us, call.run, call.ctx);
		return;
	}
	call.run(call.ctx);
	if (h->after_event != NULL && h->client != NULL)
		h->after_event(h->ctx);
}

/* ---- the client's callbacks (struct client_shell) ---- */

static uint64_t read_exact_us(void *ctx)
{
	return host_now_us(ctx);
}

static uint64_t read_now_ms(void *ctx)
{
	return host_now_us(ctx) / 1000;
}

static uint64_t draw_random(void *ctx)
{
	return rng_next(&((struct sim_host *)ctx)->sim->rng);
}

static void run_turn(void *ctx)
{
	struct sim_host *h = ctx;

	h->has_turn = false;
	client_turn(h->client);
}

static void run_timer(void *ctx)
{
	struct sim_host *h = ctx;

	if (h->timer_us == 0 || h->timer_us > h->sim->now_us)
		return; /* this timer was cancelled when the client asked for an earlier one */
	h->timer_us = 0;
	client_turn(h->client);
}

static void wake_at(void *ctx, uint64_t at_ms)
{
	struct sim_host *h = ctx;
	uint64_t now_us = host_now_us(h);
	uint64_t us = at_ms * 1000 > now_us ? (at_ms * 1000 - now_us) * 1000 / h->rate + 2 : 100;

	if (at_ms == 0 && !h->has_turn) {
		h->has_turn = true;
		host_after(h, 1, run_turn, h);
	} else if (at_ms != 0 && (h->timer_us == 0 || h->sim->now_us + us < h->timer_us)) {
		h->timer_us = h->sim->now_us + us;
		host_after(h, us, run_timer, h);
	}
}

static size_t count_unsent_bytes(const struct client_conn *)
{
	return 0;
}

static uint64_t measure_lookup_ms(const struct client_conn *)
{
	return 0;
}

static void end_client(struct sim_host *h, bool silently)
{
	struct client *c = h->client;

	tcp_end_all(h, silently);
	h->client = NULL;
	h->has_turn = false;
	h->timer_us = 0;
	client_free(c);
}

static void end_program(struct sim_host *h, bool silently)
{
	h->life++;
	end_client(h, silently);
}

static void exit_program(void *ctx)
{
	end_program(ctx, false);
}

static void exit_soon(void *ctx)
{
	host_after(ctx, 1, exit_program, ctx);
}

/* ---- starting and ending the host's program ---- */

struct config_node host_node(const struct sim *s, unsigned at)
{
	return (struct config_node){.id = at + 1,
	                            .host = "node",
	                            .port = s->nodes[at].port,
	                            .is_witness = s->plan.witness != 0 && at + 1 == SIM_WITNESS};
}

static void open_client(struct sim_host *h, const struct client_opts *opts)
{
	struct client_shell shell = {.ctx = h,
	                             .now_ms = read_now_ms,
	                             .exact_us = read_exact_us,
	                             .date_ms = read_now_ms,
	                             .random = draw_random,
	                             .wake = wake_at,
	                             .dial = tcp_dial,
	                             .send = tcp_send,
	                             .send_with_hello = tcp_send_with_hello,
	                             .unsent_bytes = count_unsent_bytes,
	                             .lookup_ms = measure_lookup_ms,
	                             .facts = tcp_facts,
	                             .probe = tcp_probe,
	                             .close = tcp_close,
	                             .was_accepted = tcp_was_accepted,
	                             .carry_split = splits_carry_for_host,
	                             .stopped = exit_soon};

	if (h->files != NULL)
		keyring_adapt_client(&shell);
	availability_interrupt(h, 0);
	h->client = client_open(&shell, opts);
}

static void read_cluster_file(const struct sim *s, struct client_opts *opts)
{
	opts->n_nodes = s->plan.nodes;
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		opts->nodes[i] = host_node(s, i);
		if (opts->nodes[i].port != i + 1 && !EXCUSED(CLIENTS_ARE_TOLD_OF_MOVES))
			opts->nodes[i].port = (uint16_t)(i + 1);
	}
}

void host_boot(struct sim_host *h, struct client_opts *opts)
{
	opts->asks_with_hello = !opts->read_local && opts->cache_bytes == 0; /* as raftctl does */
	if (opts->asks_with_hello) /* often a wrong guess, or none */
		opts->likely_leader = h->life % (h->sim->plan.nodes + 1);
	struct sim *s = h->sim;

	rfs_check(h->client == NULL);
	if (rng_permille(&s->rng, 800))
		(void)snprintf(opts->cluster, sizeof(opts->cluster), "sim");
	availability_forget(h);
	opts->crowd_min = (uint32_t)s->plan.crowd;
	read_cluster_file(s, opts);
	open_client(h, opts);
}

void host_boot_at(struct sim_host *h, const struct sim_node *v)
{
	open_client(h,
	            &(struct client_opts){{host_node(h->sim, v->at)}, 1, .only_given_nodes = true});
}

void host_replace_client(struct sim_host *h)
{
	struct client_opts opts = *client_get_opts(h->client);

	sim_trace(h->sim, "%s: hands over to a new process", h->name);
	sim_note_fault(h->sim, &h->sim->plan.handover_us);
	h->sim->totals.handovers++;
	read_cluster_file(h->sim, &opts);
	end_client(h, false);
	open_client(h, &opts);
}

void host_plan_handover(struct sim_host *h, void (*run)(void *ctx), void *ctx)
{
	struct sim *s = h->sim;

	if (s->plan.handover_us != 0 && !s->calm)
		host_after(h, rng_between(&s->rng, 1, 2 * s->plan.handover_us), run, ctx);
}

void host_kill(struct sim_host *h)
{
	sim_trace(h->sim, "%s: is killed", h->name);
	end_program(h, sim_chance(h->sim, 500));
}

void host_switch_off(struct sim_host *h)
{
	/* A simulated program that is killed during client_close() restarts at once. So repeat the kill until the host
	 * has no client. */
	while (h->client != NULL)
		host_kill(h);
	h->life++;
}

void hosts_kill_all(struct sim *s)
{
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		host_switch_off(h);
}

/* ---- faults ---- */

bool host_reaches(const struct sim_host *h, const struct sim_node *v)
{
	return (h->firewall >> v->at & 1) == 0 &&
	       h->cut_until_us[TO_NODE][v->at] <= h->sim->now_us &&
	       h->cut_until_us[TO_HOST][v->at] <= h->sim->now_us;
}

void host_jump(struct sim_host *h, uint64_t us)
{
	h->jumped_us += us;
	if (us != 0 && h->record != NULL)
		availability_interrupt(h, 0);
	if (h->client != NULL)
		wake_at(h, 0);
}

/* Cut the host off from all nodes for `us`, or only from the leader. In the second case, the client can still reach the
 * leader through another node. */
static void cut_off(struct sim_host *h, uint64_t us, bool only_leader)
{
	struct sim *s = h->sim;
	uint64_t directions = rng_permille(&s->rng, 600) ? 3 : rng_between(&s->rng, 1, 2);

	for (unsigned d = 0; d < HOST_DIRECTIONS; d++)
		for (unsigned i = 0; i < s->plan.nodes; i++)
			if ((directions >> d & 1) != 0 &&
			    (!only_leader || node_leads(&s->nodes[i])))
				h->cut_until_us[d][i] = s->now_us + us;
}

static void break_connections(void *ctx)
{
	tcp_break_all(ctx);
}

void host_lose_replies(struct sim_host *h, uint64_t us)
{
	for (unsigned i = 0; i < h->sim->plan.nodes; i++)
		h->cut_until_us[TO_HOST][i] = h->sim->now_us + us;
	host_after(h, us, break_connections, h);
}

void host_end_session(struct sim_host *h)
{
	const uint64_t session = client_session(h->client);

	if (session == 0)
		return;
	h->expired_session = session;
	propose_at_leaders(h->sim, &(struct fs_op){FS_OP_SESSION_EXPIRE, .session = session});
}

void host_cause_fault(struct sim_host *h, uint64_t us)
{
	static const char *const names[] = {"freezes", "its clock jumps", "is cut off",
	                                    "is cut off from the leader", "its connections break"};
	struct sim *s = h->sim;
	uint64_t kind = rng_below(&s->rng, 5);

	us = rng_below(&s->rng, us);
	sim_trace(s, "%s: %s (%llu ms)", h->name, names[kind], ull(us / 1000));
	availability_interrupt(h, 0);
	if (kind == 0)
		h->frozen_until_us = s->now_us + us;
	else if (kind == 1)
		host_jump(h, us);
	else if (kind <= 3)
		cut_off(h, us, kind == 3);
	else
		tcp_break_all(h);
}
