/* Runs a mount that keeps a saved copy of the files, and reads files through it. Also disconnects the mount from the
 * cluster, and restarts it. */
#include "copies.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include "../../fuse/available/available.h"
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/store/scrub.h"
#include "../../src/store/store.h"
#include "copies_machine.h"
#include "copies_model.h"
#include "kernel.h"
#include "mount_limits.h"
#include "node.h"
#include "secrets.h"
#include "tree_copy.h"

#define DIR_NAME      "+copies"
#define TICK_US       40000u
#define OUTAGE_US_MAX 1500000u
#define PAUSE_US_MAX  400000u /* the reader's longest pause between two files */
#define READ_PATHS    3u

static const char *const read_paths[READ_PATHS] = {DIR_NAME "/a", DIR_NAME "/b", DIR_NAME "/d/a"};

struct sim_copies {
	struct sim *sim;
	struct sim_host *host;
	struct kernel kernel;
	struct copies_machine machine;
	struct copies_model model;
	struct copies_writer writer;

	struct copy_verdict verdict; /* the result of the last check of the copy in memory */
	raft_index checked_index;    /* copy.index at the last check */
	/* The digests (64 bits each) of the saved copies that the mount may find on disk after a restart: the last copy
	 * that was written without an error, and all later ones. */
	struct buf on_disk;
	/* The log index that the copy must reach after the last fault; 0: not chosen yet. */
	raft_index goal;
	const char *work;
	bool has_read_cluster; /* the cluster has answered a read since the mount started */
	struct followed_path {
		uint64_t ino;
		raft_index missing_at; /* the last log entry after which the path did not exist */
		/* The later of missing_at and the last log entry that gave the path another inode. */
		raft_index changed_at;
	} paths[READ_PATHS];
	size_t path; /* the index in read_paths of the file that the reader is using */

	/* These members describe the time since the reader began to open its current file: */
	/* The log index of the oldest state that the mount was allowed to show. */
	raft_index oldest;
	/* The time, and count_changeovers(), when the open began. */
	uint64_t opened_us, n_changeovers;
	bool has_lacked_leader, was_always_stale, was_always_whole;
};

static struct copy *copy_of(const struct sim_copies *c)
{
	return available_copy(c->kernel.available);
}

/* ---- the copy in memory and on disk ---- */

static void check_copy(struct sim_copies *c)
{
	c->verdict = copies_model_check(&c->model, copy_of(c));
	c->checked_index = copy_of(c)->index;
}

static void before_write(struct sim *s)
{
	sim_trace(s, "%s: saves index %llu", s->copies->host->name, ull(copy_of(s->copies)->index));
	check_copy(s->copies);
	buf_put_u64(&s->copies->on_disk, s->copies->verdict.digest);
}

/* Update the list of copies that a restart may find on disk. A mount that cannot replace the file of its saved copy
 * deletes the file, because it may contain values that have been destroyed in the cluster. The digest 0 means no
 * copy. */
static void after_write(struct sim *s, bool has_failed)
{
	struct buf *on_disk = &s->copies->on_disk;

	if (!has_failed)
		buf_consume(on_disk, on_disk->len - 8);
	else if (s->copies->machine.has_deleted && EXCUSED(SAVED_COPY_IS_INCOMPLETE))
		buf_put_u64(on_disk, 0);
}

static void check_loaded_copy(struct sim_copies *c)
{
	c->has_read_cluster = false;
	if (c->verdict.digest != 0 && EXCUSED(RESTART_LOSES_UNSAVED_UPDATE))
		copies_model_forget_answers(&c->model);
	check_copy(c);
	c->sim->totals.copies_loaded += c->verdict.digest != 0;
	for (size_t at = 0; at < c->on_disk.len; at += 8)
		if (get_le64(c->on_disk.data + at) == c->verdict.digest)
			return;
	sim_fail(c->sim, "a new process does not find the copy that the mount has saved");
}

/* Whether no leader can serve reads now. A leader serves none before its first commit, or while it waits for its own
 * disk. */
static bool lacks_leader(const struct sim *s)
{
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		const struct raft_status st =
		        node_leads(v) ? raft_get_status(v->raft) : (struct raft_status){0};

		if (st.term != 0 && raft_term_at(v->raft, st.commit) == st.term &&
		    st.durable >= st.commit && !store_is_full(v->store))
			return false;
	}
	return true;
}

static void observe_mount(void *copies)
{
	struct sim_copies *c = copies;
	const bool is_stale = c->kernel.mount.stale;

	if (copy_of(c)->index != c->checked_index)
		check_copy(c);
	if (is_stale && copy_of(c)->index < c->oldest && EXCUSED(STALE_READ_IS_OLD))
		c->oldest = copy_of(c)->index;
	c->has_lacked_leader |= lacks_leader(c->sim);
	c->was_always_stale &= is_stale;
	c->was_always_whole &= !c->verdict.lacks_files;
	if (is_stale && c->sim->plan.slow_entries != 0 &&
	    (c->has_read_cluster || !EXCUSED(SLOW_ENTRY_MEETS_NEW_MOUNT)))
		sim_fail(c->sim, "a slow entry has made the reads of %s stale", c->host->name);
}

/* ---- the reader ---- */

static uint64_t count_changeovers(const struct sim *s)
{
	return s->totals.elections + s->totals.handovers;
}

static bool may_fail(const struct sim_copies *c, int err)
{
	const uint64_t waited_us = c->sim->now_us - c->opened_us;
	/* Just before an outage, a lookup can return an inode that is not in the saved copy yet. */
	const bool is_unsaved = !c->was_always_stale && c->kernel.mount.stale &&
	                        c->paths[c->path].changed_at > copy_of(c)->index;

	if (err != -ETIMEDOUT)
		return false;
	if (!c->was_always_whole || is_unsaved)
		return EXCUSED(SAVED_COPY_IS_INCOMPLETE);
	/* The mount may have read a newer version than its copy has. */
	if (c->kernel.mount.stale && client_seen(c->host->client).pos.index > copy_of(c)->index)
		return EXCUSED(SAVED_COPY_IS_INCOMPLETE);
	/* Otherwise a timeout is allowed only before the mount has switched to its saved copy. The reader must really
	 * have waited, because a clock jump does not count toward the timeout. */
	return !c->kernel.mount.stale &&
	       (count_changeovers(c->sim) != c->n_changeovers || lacks_leader(c->sim) ||
	        c->has_lacked_leader || c->sim->lines != NULL || c->sim->plan.old_message != 0) &&
	       waited_us >= c->kernel.mount.options->timeout_ms * 1000ull / 4 &&
	       EXCUSED(READ_ENDS_BEFORE_OUTAGE_IS_KNOWN);
}

static void check_call(struct sim_copies *c, const struct process *p)
{
	const struct syscall *call = &p->call;
	const bool is_answer = call->result >= 0 || call->result == -ENOENT;
	struct sim *s = c->sim;

	if (call->result == -ENOENT && c->paths[c->path].missing_at < c->oldest)
		sim_fail(s, "%s does not find %s, which exists since entry %llu", c->host->name,
		         read_paths[c->path], ull(c->paths[c->path].missing_at + 1));
	if (!is_answer && !may_fail(c, call->result))
		sim_fail(s, "a read fails with %d, although the mount has a saved copy",
		         call->result);
	c->has_read_cluster |= is_answer && !c->kernel.mount.stale;
	if (is_answer && !c->kernel.mount.stale)
		load_note_success(c->host->load);
	if (call->kind != SYSCALL_READ || call->result < 0)
		return;
	if (!copies_model_had(&c->model, p->fds[0]->ino,
	                      (struct fs_str){(const char *)call->bytes, (uint32_t)call->result},
	                      c->oldest))
		sim_fail(s, "%s reads data that inode %llu has not had since entry %llu",
		         c->host->name, ull(p->fds[0]->ino), ull(c->oldest));
	s->totals.stale_answers += c->was_always_stale;
}

static void take_step(struct process *p);

static void on_return(struct process *p)
{
	kernel_schedule(p, 1, take_step);
}

static void open_file(struct process *p)
{
	struct sim_copies *c = p->ctx;

	c->path = rng_below(&c->sim->rng, READ_PATHS);
	c->opened_us = c->sim->now_us;
	c->n_changeovers = count_changeovers(c->sim);
	c->has_lacked_leader = lacks_leader(c->sim);
	c->oldest = c->writer.confirmed;
	c->was_always_stale = c->was_always_whole = true;
	p->call = (struct syscall){SYSCALL_OPEN, .name = read_paths[c->path], .flags = O_RDONLY};
	if (c->model.root != FS_ROOT_INO)
		p->call.name += sizeof(DIR_NAME);
	syscall_start(p, on_return);
}

static void take_step(struct process *p)
{
	struct sim_copies *c = p->ctx;
	struct sim *s = c->sim;
	const uint64_t us_max = s->calm || c->kernel.mount.stale ? PAUSE_US_MAX / 4 : PAUSE_US_MAX;

	sim_trace(s, "%s: system call %d returns %d", c->host->name, p->call.kind, p->call.result);
	if (p->call.kind != SYSCALL_CLOSE)
		check_call(c, p);
	if (p->fds[0] == NULL) {
		kernel_schedule(p, rng_below(&s->rng, us_max), open_file);
		return;
	}
	if (p->call.kind == SYSCALL_OPEN)
		p->call = (struct syscall){SYSCALL_READ, .size = SYSCALL_BYTES_MAX};
	else
		p->call = (struct syscall){.kind = SYSCALL_CLOSE};
	syscall_start(p, on_return);
}

/* ---- starting, replacing and stopping the mount ---- */

static void hand_over(void *copies)
{
	struct sim_copies *c = copies;

	if (c->sim->calm)
		return;
	/* Skip most handovers, so that each process of the mount lives long enough to save something. */
	if (rng_permille(&c->sim->rng, 300)) {
		kernel_hand_over(&c->kernel);
		check_loaded_copy(c);
	}
	host_plan_handover(c->host, hand_over, c);
}

/* The mount must never see the cluster roll back, because this workload stops before the nodes' logs can diverge. */
static void on_went_back(void *kernel, uint64_t index)
{
	sim_fail(((struct kernel *)kernel)->host->sim,
	         "a mount believes that the cluster has gone back to index %llu", ull(index));
}

/* Start the mount and its reader. Few mounts get a cache, because renewing the cache lease takes more time to simulate
 * than the rest of this workload. */
static void boot(struct sim_copies *c)
{
	struct sim *s = c->sim;
	const struct mount_options options = kernel_draw_read_only(
	        c->host, READ_AVAILABLE, c->model.root != FS_ROOT_INO ? DIR_NAME : NULL);
	struct client_opts opts = {.session_timeout_ms = (uint32_t)s->plan.session_ms,
	                           .cache_bytes = rng_permille(&s->rng, 150) ? 1u << 20 : 0,
	                           .prefetches = s->plan.prefetch != 0,
	                           .on_went_back = on_went_back};
	struct process *p;

	kernel_mount_available(&c->kernel, c->host, &opts, &options, &c->machine.shell);
	check_loaded_copy(c);
	host_plan_handover(c->host, hand_over, c);
	p = process_fork(&c->kernel, NULL);
	p->ctx = c;
	kernel_schedule(p, 1000, open_file);
}

static void stop_mount(struct sim *s)
{
	kernel_halt(&s->copies->kernel);
	copies_machine_crash(&s->copies->machine);
	host_switch_off(s->copies->host);
}

/* Disconnect the host from all nodes for a while, restart its mount, or do both. */
static void cause_fault(struct sim_copies *c)
{
	struct sim *s = c->sim;
	const uint64_t kind = rng_below(&s->rng, 3),
	               until_us =
	                       min_u64(s->now_us + rng_below(&s->rng, OUTAGE_US_MAX), s->ends_us);

	if (kind != 0) {
		sim_trace(s, "%s: is cut off until %llu ms", c->host->name, ull(until_us / 1000));
		for (unsigned i = 0; i < s->plan.nodes; i++)
			c->host->cut_until_us[TO_NODE][i] = c->host->cut_until_us[TO_HOST][i] =
			        until_us;
	}
	/* Also drop the replies, so that change notifications are lost and not only delayed. */
	if (kind == 1 && rng_permille(&s->rng, 700))
		host_lose_replies(c->host, until_us - s->now_us);
	if (kind != 1) {
		stop_mount(s);
		boot(c);
	}
}

/* ---- the checks after the last fault ---- */

static const char *compare_with_cluster(struct sim_copies *c)
{
	struct sim *s = c->sim;
	/* Demand a complete copy only if the files take less than a third of the size limit. Large files may use only a
	 * part of the limit, and an update needs space for both the old and the new files. */
	const bool must_fit = c->model.bytes_max < (KERNEL_SAVED_MAX_MIB << 20) / 3;

	if (c->model.root == FS_ROOT_INO && s->loads[LOAD_SECRET].state != LOAD_IS_OFF)
		return "the secret is not destroyed";
	if (c->goal == 0)
		c->goal = store_applied(s->newest).index;
	if (c->kernel.mount.stale || !c->host->load->has_recovered)
		return "the mount does not read from the cluster";
	check_copy(c);
	if (c->verdict.digest == 0 ||
	    (c->verdict.lacks_files && (must_fit || !EXCUSED(SAVED_COPY_IS_INCOMPLETE))))
		return "the saved copy lacks files";
	if (c->verdict.until <= c->goal)
		return "the saved copy is out of date";
	if (c->on_disk.len > 8)
		return "the saved copy is not on the disk";
	if (store_scrub_wanted(s->newest) > c->model.secret_at &&
	    memfs_keeps(c->machine.disk, SECRET_MARKER))
		return "the file of the saved copy has the destroyed secret";
	return NULL;
}

static void tend_mount(void *copies)
{
	struct sim_copies *c = copies;
	struct sim *s = c->sim;

	if (c->host->load->state != LOAD_RUNS)
		return;
	if (sim_strikes(s, &s->plan.mount_fault))
		cause_fault(c);
	if (s->calm)
		c->work = compare_with_cluster(c);
	if (c->work != NULL) {
		sim_after(s, TICK_US, tend_mount, c);
		return;
	}
	/* Crash and restart the mount once more, to check that the final copy survives a crash too. */
	stop_mount(s);
	boot(c);
	stop_mount(s);
}

static void follow_paths(struct sim *s)
{
	for (size_t i = 0; i < READ_PATHS; i++) {
		const struct fs_op op = {FS_OP_RESOLVE, .path = fs_str_of(read_paths[i])};
		const struct fs_result res = tree_read(s, s->newest, &op);
		struct followed_path *p = &s->copies->paths[i];

		if (res.err != 0 || res.attr.ino != p->ino)
			p->changed_at = store_applied(s->newest).index;
		if (res.err != 0)
			p->missing_at = p->changed_at;
		p->ino = res.err == 0 ? res.attr.ino : 0;
	}
}

static void start_copies(struct sim_load *load)
{
	struct sim *s = load->sim;
	struct sim_copies *c = s->copies = mem_zalloc(sizeof(*c));

	c->sim = s;
	c->work = "the faults are not over";
	c->host = load_add_host(load, "saver", 0, 1000);
	c->host->after_event = observe_mount;
	c->host->ctx = c;
	c->machine = (struct copies_machine){c->host, before_write, .after_write = after_write};
	buf_put_u64(&c->on_disk, 0);
	copies_machine_start(&c->machine);
	copies_model_start(&c->model, s, rng_permille(&s->rng, 200) ? FS_ROOT_INO : load->ino);
	copies_writer_start(&c->writer, load);
	boot(c);
	sim_after(s, TICK_US, tend_mount, c);
}

static void follow_entry(struct sim *s, const struct store_cmd *, const struct fs_result *)
{
	copies_model_follow(&s->copies->model);
	follow_paths(s);
}

static const char *find_work(const struct sim *s)
{
	return s->copies->work;
}

static void free_copies(struct sim *s)
{
	copies_machine_free(&s->copies->machine);
	copies_model_free(&s->copies->model);
	buf_free(&s->copies->on_disk);
	free(s->copies);
}

const struct load_kind copies_load = {
        .setting = PLAN_FIELD(copies),
        .dir = DIR_NAME,
        .needs_inode = true,
        .start = start_copies,
        .check = follow_entry,
        .find_work = find_work,
        .stop = stop_mount,
        .free = free_copies,
};
