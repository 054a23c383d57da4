/* Implements struct api_shell (exchange/shell.h), the callbacks through which raftfs's etcd API reads the clocks, gets
 * random numbers, sets a timer and creates a client. The timer and the client run on libuv's event loop. */
#include "../../client/uv/client_uv.h"
#include "../exchange/api_priv.h"

static uint64_t read_mono_ns(void *)
{
	return clock_mono_ns();
}

static uint64_t read_real_ns(void *)
{
	return clock_real_ns();
}

static uint64_t draw_random(void *)
{
	return clock_random_u64();
}

/* This timer callback is empty, because the timer only has to wake the event loop. The node calls api_work() after each
 * pass of the loop. */
static void on_wake(uv_timer_t *)
{
}

static void wake_loop(void *api, uint64_t ms)
{
	struct api *a = api;

	if (!uv_is_active((uv_handle_t *)&a->wake) || ms < uv_timer_get_due_in(&a->wake))
		(void)uv_timer_start(&a->wake, on_wake, ms, 0);
}

static struct client *new_client(void *api, const struct client_opts *opts)
{
	return client_new(((struct api *)api)->loop, opts);
}

void api_use_loop(struct api *a, uv_loop_t *loop)
{
	a->shell = (struct api_shell){a,           read_mono_ns, read_real_ns,
	                              draw_random, wake_loop,    new_client};
	a->loop = loop;
	a->wake.data = a;
	(void)uv_timer_init(loop, &a->wake);
}
