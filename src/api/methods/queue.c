/* Implements queue.h. */
#include "queue.h"

#include <sys/param.h>
#include "../../client/client.h"
#include "call_priv.h"
#include "recipe.h"

/* ---- the place ---- */

struct etcd_range queue_own_key(const struct waiter *w)
{
	return recipe_one_key(recipe_str_of(&w->key));
}

void queue_add_place_steps(const struct waiter *w, struct buf *steps)
{
	struct etcd_step other = recipe_find_first(w->all);

	other.keys_only = true;
	if (w->revision != 0) {
		other.descending = true;
		other.create_max = (int64_t)w->revision - 1;
	}
	etcd_step_put(steps, &(struct etcd_step){ETCD_RANGE, queue_own_key(w), .keys_only = true});
	etcd_step_put(steps, &other);
}

bool queue_parse_place(const struct fs_result *result, struct queue_place *p)
{
	struct reader r = reader_of(result->data, result->data_len);
	struct etcd_result step;
	bool has_other = false;
	unsigned n = 0;

	*p = (struct queue_place){0};
	for (; result->err == 0 && etcd_result_next(&r, &step); n++) {
		p->n_keys = step.count;
		p->has_key = has_other;
		p->key = p->other;
		has_other = step.n_keys > 0 && etcd_key_next(&r, &p->other);
	}
	p->is_first = !has_other || p->other.create_revision == p->key.create_revision;
	return n >= QUEUE_PLACE_STEPS;
}

/* ---- leaving ---- */

/* Frees `steps`. */
static void send_without_call(struct waiter *w, struct buf *steps, client_cb cb)
{
	const struct fs_op op = {FS_OP_ETCD_CHANGE, .flags = FS_F_ANY_KEY,
	                         .etcd = {steps->data, (uint32_t)steps->len}};

	w->at_leader = client_submit(w->api->calls->leader, &op, CALL_TIMEOUT_MS, cb, w);
	client_act_for(w->at_leader, w->rights.caller, w->rights.author);
	client_set_source(w->at_leader, &w->source);
	buf_free(steps);
	api_wake(w->api, 0);
}

static void on_key_removed(void *waiter, const struct fs_result *result)
{
	struct waiter *w = waiter;

	(void)result;
	w->at_leader = NULL;
	waiter_free(w);
}

static void remove_key(struct waiter *w)
{
	const struct etcd_range key = queue_own_key(w);
	const bool is_creator = w->joined == w->revision && w->written == w->revision;
	struct waiter *twin = waiter_find_twin(w);
	struct buf steps = {0};

	if (twin != NULL) { /* it still needs the key */
		twin->written = MAX(twin->written, w->written);
		waiter_free(w);
		return;
	}
	etcd_step_put(&steps, &(struct etcd_step){ETCD_TXN, .n_compare = 1, .n_success = 1});
	etcd_step_put(&steps, &(struct etcd_step){ETCD_COMPARE, key, .target = ETCD_MOD,
	                                          .number = (int64_t)w->written});
	if (!is_creator) {
		etcd_step_put(&steps,
		              &(struct etcd_step){ETCD_TXN, .n_compare = 1, .n_failure = 1});
		etcd_step_put(&steps,
		              &(struct etcd_step){ETCD_COMPARE, w->all, .target = ETCD_CREATE,
		                                  .relation = ETCD_GREATER,
		                                  .number = (int64_t)w->revision - 1});
	}
	etcd_step_put(&steps, &(struct etcd_step){.kind = ETCD_DELETE, .range = key});
	send_without_call(w, &steps, on_key_removed);
}

/* A key that never had to wait stays, because an earlier call may hold the lock with it. */
static void on_place_found(void *waiter, const struct fs_result *result)
{
	struct waiter *w = waiter;
	struct queue_place p;

	w->at_leader = NULL;
	if (queue_parse_place(result, &p) && p.has_key && !p.is_first) {
		w->revision = p.key.create_revision;
		if (w->written == 0) /* a key that was written twice may have another waiter */
			w->written = w->revision;
		remove_key(w);
	} else {
		waiter_free(w);
	}
}

/* These steps go through the log, so that they follow the put whose result is not known. */
static void find_place(struct waiter *w)
{
	struct buf steps = {0};

	etcd_step_put(&steps, &(struct etcd_step){ETCD_TXN, .n_success = QUEUE_PLACE_STEPS});
	queue_add_place_steps(w, &steps);
	send_without_call(w, &steps, on_place_found);
}

static void leave_queue(struct call *c)
{
	struct waiter *w = c->wait;

	w->call = NULL;
	w->rights = c->rights;
	w->source = (struct change_source){c->rights.job, .command = c->command};
	if (!w->is_queued || store_version(api_store(c->api)) < FS_VERSION_0_2)
		waiter_free(w);
	else if (w->revision != 0)
		remove_key(w);
	else
		find_place(w);
}

void queue_enter(struct waiter *w)
{
	w->is_queued = true;
	w->call->on_free = leave_queue;
	waiter_mark_twins(w);
}
