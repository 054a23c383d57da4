/* The clients in a run with the setting `disaster`, one at each site. Each write has a number. It either creates a
 * file, appends that number to a shared file, or changes an item (disaster_changes.c). */
#include <errno.h>
#include "certs.h"
#include "disaster.h"
#include "mount_limits.h"
#include "watch.h"

#define SHARED_FILES 8u
#define THINK_US     800000u
#define FOLLOW_US    20000000u

static void begin_write(void *writer);

static raft_index find_epoch(struct sim *s, raft_index index)
{
	for (const struct watch_entry *e = s->watch->entries; e != NULL; e = e->hh.next)
		if (e->pos.index == index && e->committed_in != 0)
			return e->root->pos.index;
	sim_fail(s, "an answer is from entry %llu, which no side has committed", ull(index));
}

/* Check that the log order matches real time: a reply must not have a lower log index than any reply that arrived
 * before the request was sent. */
static void check_answer(struct disaster_writer *w, const struct fs_result *res)
{
	struct sim *s = w->host->sim;
	struct disaster *d = s->disaster;
	const raft_index epoch = find_epoch(s, res->index);

	for (const struct disaster_answer *a = d->answers; a < d->answers + d->n_answers; a++)
		if (a->at_us < w->asked_us && a->index > res->index &&
		    !(a->epoch != epoch && EXCUSED(SIDES_ANSWER_APART)))
			sim_fail(s, "%s gets an answer from entry %llu, after one from entry %llu",
			         w->host->name, ull(res->index), ull(a->index));
	d->answers[d->n_answers++] = (struct disaster_answer){s->now_us, epoch, res->index};
	s->totals.side_answers++;
	s->totals.followed += epoch != w->epoch;
	w->epoch = epoch;
}

static void submit(struct disaster_writer *w, const struct fs_op *op, client_cb cb)
{
	w->asked_us = w->host->sim->now_us;
	(void)client_submit(w->host->client, op, DISASTER_TIMEOUT_MS, cb, w);
}

static bool changes_item(const struct disaster_writer *w)
{
	return w->host->sim->disaster->changes[w->number].kind != CHANGE_NONE;
}

static void on_written(void *writer, const struct fs_result *res)
{
	struct disaster_writer *w = writer;
	struct sim *s = w->host->sim;

	host_after(w->host, rng_below(&s->rng, s->disaster->think_us), begin_write, w);
	/* ESTALE is correct if the client switched to another side of the split, because the inode number came from the
	 * old side. */
	if (res->err == -ESTALE && w->has_gone_back)
		return;
	/* Another site may have removed or renamed the item. */
	if (changes_item(w) && (res->err == -ENOENT || res->err == -ESTALE))
		return;
	if (!(res->err == -ENOENT && EXCUSED(SHARED_FILE_MAY_BE_MISSING)))
		mount_check_result(w->host, res->err, DISASTER_TIMEOUT_MS);
	if (res->err != 0)
		return;
	sim_trace(s, "%s: write-%u to %s is entry %llu", w->host->name, w->number,
	          changes_item(w) ? w->name : admin_path_of(s, w->number).p, ull(res->index));
	check_answer(w, res);
	s->admin->must_survive[w->number] = true;
	w->acknowledged_us = s->now_us;
}

static void on_resolved(void *writer, const struct fs_result *res)
{
	struct disaster_writer *w = writer;
	struct fs_op op = {FS_OP_WRITE, .ino = res->attr.ino, .flags = FS_F_APPEND,
	                   .write = {.data = &w->number, .data_len = sizeof(w->number)}};

	if (res->err != 0) {
		on_written(w, res);
		return;
	}
	check_answer(w, res);
	if (changes_item(w))
		op = disaster_make_change(w, res->attr.ino);
	submit(w, &op, on_written);
}

static void begin_write(void *writer)
{
	struct disaster_writer *w = writer;
	struct sim *s = w->host->sim;
	const bool is_shared = rng_permille(&s->rng, 500);
	struct fs_op first;

	w->has_gone_back = false;
	if (s->plan.only_appends == 0 && rng_permille(&s->rng, 500) &&
	    disaster_draw_change(w, &first)) {
		submit(w, &first, on_resolved);
		return;
	}
	w->number =
	        admin_add_write(s, is_shared ? (unsigned)rng_between(&s->rng, 1, SHARED_FILES) : 0);
	if (is_shared)
		submit(w, &(struct fs_op){FS_OP_RESOLVE, .path = admin_path_of(s, w->number)},
		       on_resolved);
	else
		submit(w, &(struct fs_op){FS_OP_PUT, .put.path = admin_path_of(s, w->number)},
		       on_written);
}

static void note_going_back(void *writer, uint64_t)
{
	struct disaster_writer *w = writer;

	w->has_gone_back = true;
}

static void set_up_host(struct disaster_writer *w)
{
	struct sim_host *h = w->host;

	if (h->files != NULL && !admin_enroll(admin_find_leader(h->sim), h->files, false))
		sim_fail(h->sim, "%s cannot join a healthy cluster", h->name);
	host_boot(h, &(struct client_opts){.on_went_back = note_going_back, .ctx = w});
	host_after(h, 1, begin_write, w);
}

void disaster_start_writers(struct sim *s)
{
	s->disaster->think_us = THINK_US;
	(void)admin_write(s, FOLLOW_US, true);
	for (unsigned file = 1; file <= SHARED_FILES; file++)
		propose_at_leaders(
		        s, &(struct fs_op){FS_OP_PUT,
		                           .put.path = admin_path_of(s, admin_add_write(s, file))});
	if (s->plan.only_appends == 0)
		disaster_create_items(s);
	for (unsigned site = 0; site < DISASTER_SITES; site++) {
		struct disaster_writer *w = &s->disaster->writers[site];

		w->host = host_new(s, "writer", site, 1000);
		w->host->files = s->certs != NULL ? &s->certs->all[s->plan.nodes + site] : NULL;
		set_up_host(w);
	}
}

/* Whether the certificates of host `h` still let it connect to some server. If not, the client must join again. That
 * happens if all nodes in its roster have replaced their keys, or if the client joined after the split. `raftctl merge`
 * only lists the certificate of such a client, and does not add it to the roster. */
static bool has_a_server(const struct sim_host *h)
{
	FOR_EACH_NODE (h->sim, v)
		if (h->files == NULL || (!node_is_witness(v) && links_can_visit(h->files, v)))
			return true;
	return false;
}

static bool knows_a_server_address(const struct sim_host *h)
{
	struct client_info info;

	client_get_info(h->client, &info);
	FOR_EACH_NODE (h->sim, v)
		for (size_t i = 0; i < info.n_nodes; i++)
			if (info.nodes[i].port == v->port && !node_is_witness(v) &&
			    (h->files == NULL || links_can_visit(h->files, v)))
				return true;
	return false;
}

void disaster_await_writers(struct sim *s)
{
	const uint64_t since_us = s->now_us;
	struct config_node nodes[SIM_NODES_MAX];

	s->disaster->think_us = THINK_US;
	FOR_EACH_NODE (s, v)
		nodes[v->at] = host_node(s, v->at);
	for (struct disaster_writer *w = s->disaster->writers;
	     w < s->disaster->writers + DISASTER_SITES; w++) {
		if (s->totals.moves > 0 && !knows_a_server_address(w->host) &&
		    EXCUSED(HOST_KNOWS_NO_ADDRESS))
			client_list_nodes(w->host->client, nodes, s->plan.nodes);
		if (!has_a_server(w->host) && EXCUSED(CLIENT_JOINS_AGAIN_AFTER_SPLIT)) {
			host_switch_off(w->host);
			set_up_host(w);
		}
		while (w->acknowledged_us < since_us) {
			if (s->now_us > since_us + FOLLOW_US)
				sim_fail(s, "%s does not follow the side that continues",
				         w->host->name);
			admin_wait(s, 100000);
		}
		host_switch_off(w->host);
	}
}
