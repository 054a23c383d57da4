/* Uses libuv to provide the timers and threads of -o read=available (struct available_shell in shell.h). */
#include <stdlib.h>
#include "available.h"
#include "../../src/base/clock.h"
#include "../../src/base/mem.h"
#include "../../src/client/uv/client_uv.h"

struct loop_timer {
	uv_timer_t handle; /* must be first: on_timer() casts it to this struct */
	available_fn *run;
	void *arg;
};

struct loop_job {
	uv_work_t request; /* must be first: the callbacks cast it to this struct */
	available_fn *work, *done;
	void *arg;
};

/* ---- time ---- */

static uint64_t now_ms(void *loop)
{
	return uv_now(loop);
}

static time_t date_s(void *)
{
	return (time_t)(clock_real_ns() / 1000000000u);
}

static void *new_timer(void *loop, available_fn *run, void *arg)
{
	struct loop_timer *t = mem_alloc(sizeof(*t));

	*t = (struct loop_timer){.run = run, .arg = arg};
	(void)uv_timer_init(loop, &t->handle);
	return t;
}

static void on_timer(uv_timer_t *handle)
{
	const struct loop_timer *t = (struct loop_timer *)handle;

	t->run(t->arg);
}

static void set_timer(void *timer, uint64_t after_ms)
{
	(void)uv_timer_start(timer, on_timer, after_ms, 0);
}

static void stop_timer(void *timer)
{
	(void)uv_timer_stop(timer);
}

static void on_timer_closed(uv_handle_t *timer)
{
	free(timer);
}

static void free_timer(void *timer)
{
	uv_close(timer, on_timer_closed);
}

/* ---- threads ---- */

static void run_job(uv_work_t *request)
{
	const struct loop_job *job = (struct loop_job *)request;

	job->work(job->arg);
}

static void on_job_done(uv_work_t *request, int)
{
	struct loop_job *job = (struct loop_job *)request;

	job->done(job->arg);
	free(job);
}

static void start_job(void *loop, available_fn *work, available_fn *done, void *arg)
{
	struct loop_job *job = mem_alloc(sizeof(*job));

	*job = (struct loop_job){.work = work, .done = done, .arg = arg};
	(void)uv_queue_work(loop, &job->request, run_job, on_job_done);
}

/* ---- starting ---- */

static struct client *new_client(void *loop, const struct client_opts *opts)
{
	return client_new(loop, opts);
}

int available_start(struct available **out, uv_loop_t *loop, const struct available_settings *s,
                    struct rfs_err *err)
{
	const struct available_shell shell = {.ctx = loop,
	                                      .now_ms = now_ms,
	                                      .date_s = date_s,
	                                      .new_timer = new_timer,
	                                      .set_timer = set_timer,
	                                      .stop_timer = stop_timer,
	                                      .free_timer = free_timer,
	                                      .start_job = start_job,
	                                      .new_client = new_client,
	                                      .disk = &copy_disk_posix};

	return available_open(out, &shell, s, err);
}
