/* Simulates a host that deploys a tree again and again, and a host that reads it. Each deployment has the files app/a,
 * app/b and app/c, the symbolic link app/same, and in turn app/d0/a or app/d1/a. */
#include "deployer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/model/deploy.h"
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
	struct sim *sim;
	struct sim_host *writer, *reader;
	struct tree_copier copier;
	/* The number of the running deployment, and the hash of the tree that it expects to replace. */
	uint64_t number, fingerprint;
	struct buf steps;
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

/* Compute the hash of the tree that FS_OP_DEPLOY uses to detect concurrent changes. Returns the number of names in the
 * tree. */
static size_t survey_tree(struct sim_deployer *d, struct store *store, uint64_t *fingerprint)
{
	const struct tree_copy t = tree_list(&d->copier, store, d->writer->load->dir);

	*fingerprint = 0;
	for (const struct copied_file *f = t.files; f < t.files + t.n; f++)
		*fingerprint +=
		        f->dir == FS_ROOT_INO
		                ? f->attr.ino
		                : deploy_hash_name(f->dir, fs_str_of(copied_name(f)), &f->attr);
	free(t.files);
	return t.n;
}

/* ---- the host that deploys ---- */

static void stage_files(void *deployer);

static void boot_writer(void *deployer)
{
	struct sim_deployer *d = deployer;

	if (d->writer->client != NULL)
		host_kill(d->writer);
	host_boot(d->writer,
	          &(struct client_opts){.session_timeout_ms = (uint32_t)d->sim->plan.session_ms});
	host_after(d->writer, 1000, stage_files, d);
}

static void on_deployed(void *deployer, const struct fs_result *res)
{
	struct sim_deployer *d = deployer;

	if (res->err == -EINVAL)
		sim_fail(d->sim, "a valid deployment is refused");
	if (!((res->err == -ESTALE || res->err == -ENOENT || res->err == RFS_EPRECONDITION) &&
	      EXCUSED(DEPLOYER_MEETS_ITSELF)))
		mount_check_result(d->writer, res->err, TIMEOUT_MS);
	if (res->err == 0 || (res->err == -EDQUOT && EXCUSED(QUOTA_OUTLASTS_FAULTS)))
		load_note_host_success(d->writer);
	d->sim->totals.deployments += res->err == 0;
	host_after(d->writer, rng_between(&d->sim->rng, 1000, 200000), stage_files, d);
}

static void add_step(struct sim_deployer *d, enum file_step_kind kind, uint64_t depth,
                     const char *name, uint64_t ino)
{
	file_step_put(&d->steps, &(struct file_step){kind, fs_str_of(name), depth,
	                                             ino != 0 ? S_IFREG : S_IFDIR, .ino = ino});
}

static void put_plan(struct sim_deployer *d, uint64_t ino)
{
	buf_clear(&d->steps);
	add_step(d, FILE_STEP_PUT, 0, "+app", 0);
	for (unsigned i = 0; i < N_FILES - 1; i++)
		add_step(d, FILE_STEP_PUT, 1, path_of(i, 0) + strlen("+app/"), ino++);
	for (unsigned i = d->number == 1; i < 2; i++) {
		const enum file_step_kind kind =
		        d->number % 2 == i ? FILE_STEP_PUT : FILE_STEP_REMOVE;

		add_step(d, kind, 1, i == 0 ? "d0" : "d1", 0);
		add_step(d, kind, 2, "a", ino);
	}
	if (d->number == 1)
		file_step_put(&d->steps, &(struct file_step){FILE_STEP_PUT, FS_STR("same"), 1,
		                                             S_IFLNK, .data = FS_STR("a")});
}

static void on_staged(void *deployer, const struct fs_result *res)
{
	struct sim_deployer *d = deployer;
	struct fs_op op = {FS_OP_DEPLOY, .deploy = {FS_STR("+app"), .fingerprint = d->fingerprint}};

	if (res->err != 0) {
		on_deployed(d, res);
		return;
	}
	put_plan(d, res->attr.ino + 1 - N_FILES);
	op.deploy.steps = d->steps.data;
	op.deploy.steps_len = (uint32_t)d->steps.len;
	jobs_label(d->writer, client_submit(d->writer->client, &op, TIMEOUT_MS, on_deployed, d));
}

static void stage_files(void *deployer)
{
	static uint8_t data[STORE_INLINE_BYTES + 1];
	struct sim_deployer *d = deployer;
	struct sim *s = d->sim;

	d->number = number_in(s, "+app/a") + 1;
	(void)survey_tree(d, s->newest, &d->fingerprint);
	/* In the log, a sector of zeros resembles one that was never written. */
	memset(data, d->number % 4 == 0 ? 'x' : 0, sizeof(data));
	put_le64(data, d->number);
	buf_clear(&d->steps);
	for (unsigned i = 0; i < N_FILES; i++)
		file_step_put(&d->steps,
		              &(struct file_step){FILE_STEP_PUT, fs_str_of(path_of(i, d->number)),
		                                  .mode = S_IFREG | 0644,
		                                  .data = {(char *)data, rng_permille(&s->rng, 100)
		                                                                 ? sizeof(data)
		                                                                 : 8}});
	jobs_label(d->writer,
	           client_submit(d->writer->client,
	                         &(struct fs_op){FS_OP_STAGE,
	                                         .txn = {d->steps.data, (uint32_t)d->steps.len}},
	                         TIMEOUT_MS, on_staged, d));
	if (sim_chance(s, 200))
		host_after(d->writer, rng_below(&s->rng, 50000), boot_writer, d);
	else if (sim_strikes(s, &s->plan.host_fault))
		host_cause_fault(d->writer, 300000);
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

static void check_deployment(struct sim *s, const struct store_cmd *cmd,
                             const struct fs_result *res)
{
	uint64_t number;

	(void)cmd;
	(void)res;
	number = number_in(s, "+app/a");
	for (unsigned i = 0; i < N_FILES; i++)
		if (number_in(s, path_of(i, number)) != number)
			sim_fail(s, "%s is not from deployment %llu", path_of(i, number),
			         ull(number));
	if (survey_tree(s->deployer, s->newest, &(uint64_t){0}) != (number != 0 ? N_NAMES : 0))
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
	buf_free(&s->deployer->steps);
	free(s->deployer);
}

const struct load_kind deployer_load = {
        .setting = PLAN_FIELD(deploys),
        .dir = "+app",
        .version = FS_VERSION_0_3,
        .start = start_deployer,
        .check = check_deployment,
        .free = free_deployer,
};
