/* bench put|get|mixed|append|lock: generate load, and measure rate and latency */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../client/uv/client_uv.h"
#include "../../client/uv/local_source.h"
#include "../../cluster/cluster.h"
#include "../../cluster/dirs.h"
#include "../../model/etcd.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "../core/output.h"

#define CONCURRENCY_MAX 4096u
#define CONNECTIONS_MAX 256u
#define KEYS_MAX        100000000u
#define SAMPLES_MAX     (1u << 20) /* keep at most this many latencies, chosen at random */
#define FILL_WORKERS    64u        /* at least so many workers create the keys */

enum workload { WORK_PUT, WORK_GET, WORK_MIXED, WORK_APPEND, WORK_LOCK, WORKLOADS };

/* Sends one request at a time. */
struct worker {
	struct bench *bench;
	struct client *client;
	uint64_t key, began_ns;
	bool locking; /* the request is a LOCK, and the UNLOCK follows */
};

struct bench {
	struct ctl *ctl;
	enum workload workload;
	uint64_t size, concurrency, connections, keys, duration_ms;

	char dir[32];
	uint8_t *random_bytes; /* random data for the values, so that they cannot be compressed */
	uint64_t *inos;        /* of the keys */
	/* The first `connections` of these send the load. The session of each owns FS_OWNED_MAX keys, so that they
	 * vanish if raftctl is killed. */
	struct client *clients[CONNECTIONS_MAX];
	uint64_t n_clients;
	struct worker *workers;
	uint64_t running; /* workers with a request */
	uint64_t filled;  /* keys that were created or are being created */
	uint64_t end_ns;

	uint64_t ops, errors;
	int last_error;
	uint32_t *samples_us;
};

static uint64_t random_below(uint64_t n)
{
	return ((uint64_t)lrand48() << 31 | (uint64_t)lrand48()) % n;
}

static void send_request(struct worker *w, enum fs_op_kind kind, client_cb done)
{
	struct bench *b = w->bench;
	const uint8_t *value = b->random_bytes + random_below(FS_WRITE_BYTES_MAX);
	struct fs_op op = {.kind = kind};
	struct client *client = w->client;
	struct client_req *req;
	char path[64];

	(void)snprintf(path, sizeof(path), "%s/%" PRIu64, b->dir, w->key);
	if (kind == FS_OP_GET)
		op.path = fs_str_of(path);
	else if (kind == FS_OP_PUT)
		op = (struct fs_op){kind,
		                    .put = {fs_str_of(path), value, .data_len = (uint32_t)b->size}};
	else if (kind == FS_OP_WRITE)
		op = (struct fs_op){kind, FS_F_APPEND, b->inos[w->key],
		                    .write = {0, value, (uint32_t)b->size}};
	else
		op = (struct fs_op){kind, kind == FS_OP_LOCK ? FS_F_LOCK_WAIT : 0, b->inos[w->key],
		                    .lock_owner = (uint64_t)(w - b->workers)};
	w->locking = kind == FS_OP_LOCK;
	b->running++;
	if (b->end_ns == 0 && w->key / FS_OWNED_MAX < b->n_clients) { /* creates the key */
		client = b->clients[w->key / FS_OWNED_MAX];
		op.flags = FS_F_OWNED;
	}
	req = client_submit(client, &op, b->ctl->cluster->timeout_ms, done, w);
	if (kind != FS_OP_GET)
		client_set_source(req, local_source_of_raftctl());
}

/* Count the end of a request. Returns whether it has succeeded. */
static bool count_end(struct bench *b, const struct fs_result *r)
{
	b->running--;
	if (r->err == 0)
		return true;
	b->errors++;
	b->last_error = r->err;
	cluster_note_refusal(b->ctl->cluster, r);
	return false;
}

/* ---- creating the keys ---- */

/* A directory that etcd's API has created vanishes with its last key. So create the first key in that way. After an
 * error, FS_OP_PUT creates an ordinary directory, or fails too. */
static void create_dir(struct bench *b)
{
	SCOPED(mem_free_text) char *key = mem_printf("%s/0", b->dir);
	struct fs_op op = {.kind = FS_OP_ETCD_CHANGE};
	struct cluster_call create = {0};
	SCOPED(buf_free) struct buf steps = {0};

	etcd_step_put(&steps, &(struct etcd_step){ETCD_PUT, .range.key = fs_str_of(key)});
	op.etcd.steps = steps.data;
	op.etcd.steps_len = (uint32_t)steps.len;
	cluster_send(b->ctl->cluster, &create, &op);
	op = (struct fs_op){FS_OP_PUT, FS_F_OWNED, .put.path = fs_str_of(key)};
	(void)cluster_ask(b->ctl->cluster, &op, NULL);
	cluster_call_end(&create);
}

static void on_filled(void *ctx, const struct fs_result *r);

static void fill_next_key(struct worker *w)
{
	struct bench *b = w->bench;

	if (b->filled == b->keys || b->errors > 0 || interrupts_pending())
		return;
	w->key = b->filled++;
	send_request(w, FS_OP_PUT, on_filled);
}

static void on_filled(void *ctx, const struct fs_result *r)
{
	struct worker *w = ctx;

	if (count_end(w->bench, r))
		w->bench->inos[w->key] = r->attr.ino;
	fill_next_key(w);
}

/* ---- the measurement ---- */

static void on_measured(void *ctx, const struct fs_result *r);

static void start_operation(struct worker *w, uint64_t now_ns)
{
	static const enum fs_op_kind kinds[WORKLOADS] = {FS_OP_PUT, FS_OP_GET, FS_OP_GET,
	                                                 FS_OP_WRITE, FS_OP_LOCK};
	struct bench *b = w->bench;
	bool puts = b->workload == WORK_MIXED && random_below(2) == 0;

	if (now_ns >= b->end_ns || interrupts_pending())
		return;
	w->key = random_below(b->keys);
	w->began_ns = now_ns;
	send_request(w, puts ? FS_OP_PUT : kinds[b->workload], on_measured);
}

static void on_measured(void *ctx, const struct fs_result *r)
{
	struct worker *w = ctx;
	struct bench *b = w->bench;
	uint64_t now_ns = clock_mono_ns();

	if (count_end(b, r)) {
		uint64_t slot = b->ops < SAMPLES_MAX ? b->ops : random_below(b->ops + 1);

		if (w->locking) {
			send_request(w, FS_OP_UNLOCK, on_measured);
			return;
		}
		if (slot < SAMPLES_MAX)
			b->samples_us[slot] = (uint32_t)((now_ns - w->began_ns) / 1000);
		b->ops++;
	}
	start_operation(w, now_ns);
}

/* Wait for the workers, and show their progress once a second. A worker that waits for a lock has
 * no deadline, so the wait ends one timeout after `end_ns`, if that is set. */
static void wait_for_workers(struct bench *b, const char *unit, const uint64_t *count)
{
	uint64_t began_ms = clock_mono_ms(), shown_ms = began_ms, shown = 0;

	while (b->running > 0 && !interrupts_pending()) {
		uint64_t now_ms;

		(void)uv_run(b->ctl->connection->loop, UV_RUN_ONCE);
		now_ms = clock_mono_ms();
		if (b->end_ns != 0 && now_ms > b->end_ns / 1000000 + b->ctl->cluster->timeout_ms)
			return;
		if (now_ms - shown_ms < 1000 || (b->ctl->args.json && !isatty(STDERR_FILENO)))
			continue;
		(void)fprintf(stderr,
		              "%3" PRIu64 " s: %" PRIu64 " %s per second, %" PRIu64 " errors\n",
		              (now_ms - began_ms) / 1000,
		              (*count - shown) * 1000 / (now_ms - shown_ms), unit, b->errors);
		shown_ms = now_ms;
		shown = *count;
	}
}

static int by_latency(const void *a, const void *b)
{
	return (*(const uint32_t *)a > *(const uint32_t *)b) -
	       (*(const uint32_t *)a < *(const uint32_t *)b);
}

static void print_result(struct bench *b, double seconds)
{
	size_t n = b->ops < SAMPLES_MAX ? b->ops : SAMPLES_MAX;
	const uint32_t *us = b->samples_us;
	double rate = (double)b->ops / seconds;

	qsort(b->samples_us, n, sizeof(*us), by_latency);
	if (b->ctl->args.json)
		ctl_json_print(
		        json_pack("{s:s, s:I, s:f, s:f, s:I, s:I, s:I, s:I, s:I}", "workload",
		                  b->ctl->args.operands[0], "ops", (json_int_t)b->ops, "seconds",
		                  seconds, "ops_s", rate, "p50_us", (json_int_t)us[n / 2], "p90_us",
		                  (json_int_t)us[n * 9 / 10], "p99_us",
		                  (json_int_t)us[n * 99 / 100], "p999_us",
		                  (json_int_t)us[n * 999 / 1000], "errors", (json_int_t)b->errors));
	else
		(void)printf("%s: %.0f operations per second (%llu in %.1f s), %llu errors\n"
		             "latency in µs: p50 %u, p90 %u, p99 %u, p99.9 %u\n",
		             b->ctl->args.operands[0], rate, ull(b->ops), seconds, ull(b->errors),
		             us[n / 2], us[n * 9 / 10], us[n * 99 / 100], us[n * 999 / 1000]);
}

static int measure(struct bench *b)
{
	uint64_t n = b->concurrency > FILL_WORKERS ? b->concurrency : FILL_WORKERS, began_ns;

	b->workers = mem_calloc(n, sizeof(*b->workers));
	for (uint64_t i = 0; i < n; i++) {
		/* NOLINTNEXTLINE(clang-analyzer-core.DivideZero): the minimum is 1 */
		b->workers[i] = (struct worker){b, .client = b->clients[i % b->connections]};
		fill_next_key(&b->workers[i]);
	}
	wait_for_workers(b, "keys created", &b->filled);
	if (b->errors > 0 || interrupts_pending())
		return ctl_failed(b->ctl, b->dir, b->errors > 0 ? b->last_error : -EINTR, true);
	began_ns = clock_mono_ns();
	b->end_ns = began_ns + b->duration_ms * 1000000u;
	for (uint64_t i = 0; i < b->concurrency; i++)
		start_operation(&b->workers[i], began_ns);
	wait_for_workers(b, "operations", &b->ops);
	if (b->running > 0 && !interrupts_pending()) {
		b->errors += b->running;
		b->last_error = RFS_EUNKNOWN;
	}
	print_result(b, (double)(clock_mono_ns() - began_ns) / 1e9);
	return b->errors == 0 ? CTL_DONE : ctl_failed(b->ctl, b->dir, b->last_error, true);
}

/* ---- the command ---- */

static int parse_options(struct ctl *ctl, struct bench *b)
{
	b->workload = (enum workload)ctl_find_subcommand(&ctl->args)->variant;
	if (ctl_take_number(ctl, OPT_SIZE, &b->size) != CTL_DONE ||
	    ctl_take_number(ctl, OPT_CONCURRENCY, &b->concurrency) != CTL_DONE ||
	    ctl_take_number(ctl, OPT_CONNECTIONS, &b->connections) != CTL_DONE ||
	    ctl_take_number(ctl, OPT_KEYS, &b->keys) != CTL_DONE)
		return CTL_USAGE;
	return ctl_take_number(ctl, OPT_SECONDS, &b->duration_ms);
}

static void on_connection_closed(void *ctx)
{
	((struct bench *)ctx)->n_clients--;
}

static int connect_and_measure(struct bench *b)
{
	const uint64_t n_owners = min_u64((b->keys - 1) / FS_OWNED_MAX + 1, CONNECTIONS_MAX);
	int status;

	create_dir(b);
	while (b->n_clients < max_u64(b->connections, n_owners))
		b->clients[b->n_clients++] = client_new(b->ctl->connection->loop,
		                                        client_get_opts(b->ctl->cluster->client));
	status = measure(b);
	for (uint64_t i = 0; i < b->n_clients; i++)
		client_close(b->clients[i], on_connection_closed, b);
	while (b->n_clients > 0)
		cluster_turn(b->ctl->cluster, 100);
	return status;
}

static int remove_keys(struct bench *b)
{
	const struct fs_op op = {FS_OP_DELETE, FS_F_RECURSIVE, .path = fs_str_of(b->dir)};
	int rc;

	interrupts_forget();
	rc = cluster_ask(b->ctl->cluster, &op, NULL);
	if (rc == 0 || rc == -ENOENT || (rc == -EACCES && b->inos[0] == 0)) /* no key was created */
		return CTL_DONE;
	return ctl_offer_on_cluster(
	        b->ctl, ctl_exit_of(rc), SHELL_LINE("raftctl", "delete", "--recursive", b->dir),
	        "cannot remove the keys: %s. If they are still there later, run", rfs_strerror(rc));
}

static int bench_run(struct ctl *ctl)
{
	struct bench b = {.ctl = ctl,
	                  .size = 16,
	                  .concurrency = 64,
	                  .connections = 1,
	                  .keys = 1000,
	                  .duration_ms = 10000};
	int status = parse_options(ctl, &b), rc;
	struct fs_attr root;
	bool caught;

	if (status != CTL_DONE)
		return status;
	if ((rc = cluster_resolve(ctl->cluster, "", 0, &root)) != 0)
		return ctl_failed(ctl, "/", rc, false);
	(void)snprintf(b.dir, sizeof(b.dir), "bench-%012" PRIx64, clock_random_u64() >> 16);
	b.inos = mem_calloc(b.keys, sizeof(*b.inos));
	b.samples_us = mem_calloc(SAMPLES_MAX, sizeof(*b.samples_us));
	b.random_bytes = mem_alloc(FS_WRITE_BYTES_MAX + b.size);
	for (size_t i = 0; i < FS_WRITE_BYTES_MAX + b.size; i++)
		b.random_bytes[i] = (uint8_t)(lrand48() >> 16);
	caught = interrupts_catch();
	status = connect_and_measure(&b);
	rc = remove_keys(&b);
	if (caught)
		interrupts_release();
	free(b.inos);
	free(b.samples_us);
	free(b.random_bytes);
	free(b.workers);
	return status != CTL_DONE ? status : rc;
}

static const struct ctl_subcommand rows[] = {
        {"put", bench_run, .variant = WORK_PUT},
        {"get", bench_run, .variant = WORK_GET},
        {"mixed", bench_run, .variant = WORK_MIXED},
        {"append", bench_run, .variant = WORK_APPEND},
        {"lock", bench_run, .variant = WORK_LOCK},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the workload must be put, get, mixed, append or lock",
};

static const struct ctl_option options[] = {
        OPTION_AMOUNT(OPT_SIZE, "N", 1, FS_WRITE_BYTES_MAX, "size of each value in bytes, at most 1M (default: 16)"),
        OPTION_AMOUNT(OPT_CONCURRENCY, "N", 1, CONCURRENCY_MAX, "number of concurrent requests (default: 64)"),
        OPTION_AMOUNT(OPT_CONNECTIONS, "N", 1, CONNECTIONS_MAX, "number of connections to the cluster (default: 1)"),
        OPTION_AMOUNT(OPT_KEYS, "N", 1, KEYS_MAX, "number of keys; each request chooses one at random (default: 1000)"),
        OPTION_TIME(OPT_SECONDS, "N", 1, OPTION_DAY_MS, "how long to measure: seconds, or a duration such as 5m (default: 10)"),
        {0},
};

static const char details[] =
        "  raftctl bench put --concurrency 256\n"
        "  raftctl bench get --concurrency 1 --seconds 3 --json\n"
        "\n"
        "Sends requests as fast as the cluster responds, and prints the throughput and the\n"
        "latency percentiles. With --json, the fields include ops_s, p50_us, p99_us and errors.\n"
        "\n"
        "put replaces values, get reads them linearizably, and mixed does both equally often.\n"
        "append adds bytes to files. lock takes a lock and releases it, as one operation.\n"
        "\n"
        "The command creates its keys in a new directory bench-XXXXXXXXXXXX, and removes it at\n"
        "the end, even if it is killed. Other clients are slower while it runs.\n"
        "\n"
        "Exit codes: 0 done; 1 some operations failed; 2 wrong usage or configuration; 3 no\n"
        "response from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_bench = {
        .name = "bench",
        .operands = "put|get|mixed|append|lock",
        .summary = "measure how fast the cluster is",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .subcommands = &subcommands,
};
