/* Simulates a host that deploys a tree again and again, and a host that reads it. Each deployment has the files app/a,
 * app/b and app/c, the symbolic link app/same, and in turn app/d0/a or app/d1/a. */
#include "deployer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "deployment.h"
#include "jobs.h"
#include "mount_limits.h"
#include "node.h"
#include "tree_copy.h"
#include "watch_past.h"

#define TIMEOUT_MS 2000u
#define N_FILES    4u
/* The files, plus two directories and the symbolic link. */
#define N_NAMES (N_FILES + 3)

struct sim_deployer {
	struct blocking raftctl; /* first, because it is the context of `shell` */
	struct cluster_shell shell;
	struct sim *sim;
	struct sim_host *writer, *reader;
	struct tree_copier copier;
	bool has_failed_call; /* an operation of the running deployment has failed with a valid cause */
	const char *path;     /* of the file that the reader wants */
	struct fs_str unread; /* the part of its path that the reader has not looked up yet */
	bool has_file;        /* the reader has looked up its whole path, and now reads the file */
	/* The number of the newest deployment from which the reader has read a file. */
	uint64_t seen;
};

static const char *path_of(uint64_t file, uint64_t number)
{
	static const char *const paths[] = {"+app/a", "+app/b", "+app/c", "+app/d0/a", "+app/d1/a"};

	return paths[file + (file == N_FILES - 1 ? number % 2 : 0)];
}

static uint64_t number_in(struct sim *s, const char *path)
{
	const struct fs_result res =
	        tree_read(s, s->newest, &(struct fs_op){FS_OP_GET, .path = fs_str_of(path)});

	return res.err == 0 && res.data_len >= 8 ? get_le64(res.data) : 0;
}

/* ---- the host that deploys ---- */

static bool is_conflict(int code)
{
	return code == -ESTALE || code == -ENOENT || code == RFS_EPRECONDITION;
}

static void check_reply(void *deployer, const struct fs_result *res)
{
	struct sim_deployer *d = deployer;

	if (res->err == 0 || is_conflict(res->err) || cluster_is_interrupted(&d->raftctl.cluster))
		return;
	mount_check_result(d->writer, res->err, TIMEOUT_MS);
	d->has_failed_call = true;
}

static void check_result(struct sim_deployer *d, const struct failure *f)
{
	if (f->code != 0 && !d->has_failed_call &&
	    !(is_conflict(f->code) && EXCUSED(DEPLOYER_MEETS_ITSELF)))
		sim_fail(d->sim, "a valid deployment fails: %s", f->text);
	if (f->code == 0 || (f->code == -EDQUOT && EXCUSED(QUOTA_OUTLASTS_FAULTS)))
		load_note_host_success(d->writer);
}

static void deploy_next_tree(struct sim_deployer *d)
{
	static char data[STORE_INLINE_BYTES + 1];
	struct sim *s = d->sim;
	const uint64_t number = number_in(s, "+app/a") + 1;
	struct deployed_file files[N_FILES + 1] = {[N_FILES] = {"same", .link_target = "a"}};
	struct failure failure = {0};

	/* In the log, a sector of zeros resembles one that was never written. */
	memset(data, number % 4 == 0 ? 'x' : 0, sizeof(data));
	put_le64((uint8_t *)data, number);
	for (unsigned i = 0; i < N_FILES; i++)
		files[i] = (struct deployed_file){
		        path_of(i, number) + strlen("+app/"),
		        .data = {data, rng_permille(&s->rng, 100) ? sizeof(data) : 8}};
	d->has_failed_call = false;
	s->totals.deployments +=
	        deployment_run(&d->raftctl, "+app", files, N_FILES + 1, &failure) != 0;
	if (!cluster_is_interrupted(&d->raftctl.cluster))
		check_result(d, &failure);
	failure_free(&failure);
}

static void keep_deploying(void *deployer)
{
	struct sim_deployer *d = deployer;

	for (uint64_t ms = 1; cluster_pause(&d->raftctl.cluster, ms, CLUSTER_NO_DEADLINE) &&
	                      !cluster_is_interrupted(&d->raftctl.cluster);
	     ms = rng_between(&d->sim->rng, 1, 100))
		deploy_next_tree(d);
}

static void kill_writer(struct sim *s)
{
	blocking_interrupt(&s->deployer->raftctl);
	blocking_end(&s->deployer->raftctl);
}

static void boot_writer(void *deployer);

/* The faults begin with the upload, because a deployment that has only read leaves nothing behind. */
static void disturb_upload(void *deployer, const struct fs_op *op)
{
	struct sim_deployer *d = deployer;
	struct sim *s = d->sim;

	if (op->kind != FS_OP_STAGE)
		return;
	if (sim_chance(s, 200))
		host_after(d->writer, rng_below(&s->rng, 50000), boot_writer, d);
	else if (sim_strikes(s, &s->plan.host_fault))
		host_cause_fault(d->writer, 300000);
}

static void label_change(void *deployer, struct client_req *request)
{
	jobs_label(((struct sim_deployer *)deployer)->writer, request);
}

static void boot_writer(void *deployer)
{
	struct sim_deployer *d = deployer;

	if (d->writer->client != NULL)
		kill_writer(d->sim);
	host_boot(d->writer,
	          &(struct client_opts){.session_timeout_ms = (uint32_t)d->sim->plan.session_ms});
	blocking_begin(&d->raftctl, d->writer, TIMEOUT_MS);
	d->shell = *d->raftctl.cluster.shell;
	d->shell.on_send = disturb_upload;
	d->shell.on_change = label_change;
	d->shell.on_reply = check_reply;
	d->raftctl.cluster.shell = &d->shell;
	blocking_spawn(&d->raftctl, keep_deploying, d);
}

/* ---- the host that reads ---- */

static void read_any_file(void *deployer);

/* The directories d0 and d1 alternate, and a deployment can replace a file between its lookup and its read. The other
 * names exist from the first deployment on. */
static bool is_absence_expected(const struct sim_deployer *d, int code)
{
	return (code == -ENOENT || code == -ESTALE) &&
	       (d->seen == 0 || d->has_file || strncmp(d->path, "+app/d", strlen("+app/d")) == 0) &&
	       EXCUSED(CONFLICTS_ARE_NOT_PREDICTED);
}

static void on_read(void *deployer, const struct fs_result *res)
{
	struct sim_deployer *d = deployer;
	struct fs_op op = {FS_OP_LOOKUP, .entry.parent = res->attr.ino};
	struct fs_result cached;

	if (!is_absence_expected(d, res->err))
		mount_check_result(d->reader, res->err, TIMEOUT_MS);
	if (res->err == 0 && d->has_file) {
		if (get_le64(res->data) < d->seen)
			sim_fail(d->sim,
			         "a reader gets a file of deployment %llu after one of %llu",
			         ull(get_le64(res->data)), ull(d->seen));
		d->seen = get_le64(res->data);
	}
	if ((res->err == 0 && d->has_file) ||
	    (res->err == -ENOENT && number_in(d->sim, "+app/a") == 0 &&
	     EXCUSED(QUOTA_OUTLASTS_FAULTS)))
		load_note_host_success(d->reader);
	if (res->err != 0 || d->has_file) {
		host_after(d->reader, rng_between(&d->sim->rng, 100, 10000), read_any_file, d);
		return;
	}
	d->has_file = !fs_path_next(&d->unread, &op.entry.name);
	if (d->has_file)
		op = (struct fs_op){FS_OP_READ, .ino = res->attr.ino,
		                    .range.size = FS_READ_BYTES_MAX};
	if (client_answer_cached(d->reader->client, &op, &cached)) {
		d->sim->totals.cached++;
		on_read(d, &cached);
	} else {
		client_allow_caching(client_submit(d->reader->client, &op, TIMEOUT_MS, on_read, d));
	}
}

static void read_any_file(void *deployer)
{
	struct sim_deployer *d = deployer;
	const uint64_t choice = rng_next(&d->sim->rng);

	d->path = path_of(choice % N_FILES, choice / N_FILES);
	d->unread = fs_str_of(d->path);
	d->has_file = false;
	on_read(d, &(struct fs_result){.attr.ino = FS_ROOT_INO});
	if (sim_chance(d->sim, d->sim->plan.mount_fault / 8))
		host_cause_fault(d->reader, 3000 * d->sim->plan.lease_ms);
}

/* ---- checks ---- */

static void check_deployment(struct sim *s, const struct store_cmd *, const struct fs_result *)
{
	const uint64_t number = number_in(s, "+app/a");
	const struct tree_copy t = tree_list(&s->deployer->copier, s->newest, "+app");

	free(t.files);
	for (unsigned i = 0; i < N_FILES; i++)
		if (number_in(s, path_of(i, number)) != number)
			sim_fail(s, "%s is not from deployment %llu", path_of(i, number),
			         ull(number));
	if (t.n != (number != 0 ? N_NAMES : 0))
		sim_fail(s, "deployment %llu has a wrong number of names", ull(number));
}

/* Detects files that an abandoned deployment has left behind, by counting the inodes. Removed files that the leader has
 * not freed yet are not counted. */
const char *deployer_find_work(struct sim *s)
{
	struct store_counts counts;
	struct tree_copy t;

	if (s->deployer == NULL)
		return NULL;
	store_get_counts(s->newest, &counts);
	t = tree_copy(&s->deployer->copier, s->newest, 0,
	              s->past != NULL ? watch_past_present(s) : NULL);
	for (const struct copied_file *f = t.files; f < t.files + t.n; f++)
		counts.inodes -= tree_find_inode(&t, f->attr.ino) == f;
	free(t.files);
	return counts.inodes != 0 ? "has files of an abandoned deployment" : NULL;
}

/* ---- start and end ---- */

static void start_deployer(struct sim_load *load)
{
	struct sim *s = load->sim;
	struct sim_deployer *d;

	d = s->deployer = mem_zalloc(sizeof(*d));
	d->sim = d->copier.sim = s;
	d->writer = load_add_host(load, "deployer", 0, 1000);
	d->reader = load_add_host(load, "reader", 0, 1000);
	load_await_host(d->writer);
	load_await_host(d->reader);
	boot_writer(d);
	host_boot(d->reader, &(struct client_opts){.cache_bytes = 1u << 20, .prefetches = true});
	host_after(d->reader, 1000, read_any_file, d);
}

static void free_deployer(struct sim *s)
{
	tree_copier_free(&s->deployer->copier);
	free(s->deployer);
}

const struct load_kind deployer_load = {
        .setting = PLAN_FIELD(deploys),
        .dir = "+app",
        .start = start_deployer,
        .check = check_deployment,
        .stop = kill_writer,
        .free = free_deployer,
};
