/* Runs the real mount code (fuse/core/) on a simulated host, and passes it the FUSE requests of simulated processes. */
#include "kernel.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include "../../fuse/available/available.h"
#include "../../fuse/core/handover/messages.h"
#include "../../fuse/core/ops/session_end.h"
#include "../../fuse/core/requests/request.h"
#include "../../fuse/core/requests/reroute.h"
#include "../../fuse/core/handover/resume.h"
#include "../../fuse/core/handover/saved_core.h"
#include "../../fuse/kernel_mount.h"
#include "../../fuse/option_list.h"
#include "../../src/base/minmax.h"

#define MESSAGE_BYTES_MAX 512u
#define SHORT_TIMEOUT_MS  2000u
/* How long a request may stay unanswered where it must not wait. The mount needs a second to notice an outage. */
#define AT_ONCE_US_MAX    500000u
#define UNDER_LOCK_US_MAX 1300000u
#define CLOSE_US_MAX      3500000u /* after SIGKILL; the mount lets an election pass first */
#define CHECK_AGAIN_US    200000u

static struct kernel *kernel_of(const struct mount *m)
{
	return (struct kernel *)m;
}

struct process *kernel_find(const struct kernel *k, pid_t pid)
{
	for (const struct process *p = k->processes; p < k->processes + KERNEL_PROCESSES_MAX; p++)
		if (p->pid == pid && pid != 0)
			return (struct process *)p;
	return NULL;
}

/* ---- requests and replies ---- */

static void pass_to_libfuse(struct kernel *k, pid_t pid, uint64_t unique,
                            const struct kernel_request *r)
{
	struct {
		struct fuse_in_header header;
		uint8_t body[MESSAGE_BYTES_MAX];
	} m = {.header = {.len = (uint32_t)(sizeof(m.header) + r->head_len + r->tail_len),
	                  .opcode = r->opcode,
	                  .unique = unique,
	                  .nodeid = r->ino,
	                  .pid = (uint32_t)pid}};

	rfs_check(r->head_len + r->tail_len <= sizeof(m.body));
	if (r->head_len > 0)
		memcpy(m.body, r->head, r->head_len);
	if (r->tail_len > 0)
		memcpy(m.body + r->head_len, r->tail, r->tail_len);
	if (!messages_process(&k->mount, k->session, &m, m.header.len))
		sim_fail(k->host->sim, "the mount has no operation for the opcode %u", r->opcode);
}

/* Linux sends no interrupt for the FLUSH of close(2), so the mount must find that signal in /proc. */
static void send_interrupt(struct process *p)
{
	const struct fuse_interrupt_in in = {.unique = p->unique};
	const struct kernel_request r = {FUSE_INTERRUPT, .head = &in, .head_len = sizeof(in)};

	if (p->unique != 0 && p->call.kind != SYSCALL_CLOSE)
		pass_to_libfuse(p->kernel, 0, ++p->kernel->last_id, &r);
}

static bool is_overdue(const struct process *p)
{
	return p->unique != 0 && p->reply_due_us != 0 &&
	       host_now_us(p->kernel->host) >= p->reply_due_us;
}

static bool is_served_stale(const struct kernel *k)
{
	return k->mount.stale && available_state(k->available).root != 0;
}

static void fail_if_overdue(void *process)
{
	const struct process *p = process;

	if (!is_overdue(p))
		return;
	if (p->signal == CALLER_KILLED)
		sim_fail(p->kernel->host->sim, "%s: process %d still waits after SIGKILL",
		         p->kernel->host->name, p->pid);
	if (is_served_stale(p->kernel))
		sim_fail(p->kernel->host->sim, "%s: process %d waits for a stale mount",
		         p->kernel->host->name, p->pid);
	if (p->kernel->host->sim->now_us < p->cut_until_us && !p->kernel->options.ro)
		sim_fail(p->kernel->host->sim, "%s: process %d waits under the lock of a directory",
		         p->kernel->host->name, p->pid);
}

/* The host may have been frozen, so the mount's timers get a turn first. */
static void check_reply(void *process)
{
	struct process *p = process;

	if (is_overdue(p))
		host_after(p->kernel->host, CHECK_AGAIN_US, fail_if_overdue, p);
}

static void demand_reply(struct process *p, uint64_t us)
{
	struct sim_host *h = p->kernel->host;

	p->reply_due_us = host_now_us(h) + us;
	host_after(h, us * 1000 / h->rate + 2, check_reply, p);
}

static void demand_reply_after_kill(struct process *p)
{
	demand_reply(p, p->call.kind == SYSCALL_CLOSE ? CLOSE_US_MAX : AT_ONCE_US_MAX);
}

/* A signal stays pending until the system call returns, so it interrupts each of the call's requests. */
void kernel_send(struct process *p, const struct kernel_request *r, process_on_reply on_reply)
{
	struct kernel *k = p->kernel;

	rfs_check(p->unique == 0);
	p->unique = ++k->last_id;
	p->on_reply = on_reply;
	p->reply_due_us = 0;
	if (p->signal == CALLER_KILLED) {
		demand_reply_after_kill(p);
	} else if (is_served_stale(k) && !p->call.waits) {
		demand_reply(p, AT_ONCE_US_MAX);
	} else if (p->walk.locks_directory && k->host->sim->now_us < p->cut_until_us &&
	           k->options.check_permission && options_waits_for_ever(&k->options)) {
		demand_reply(p, UNDER_LOCK_US_MAX);
	}
	pass_to_libfuse(k, p->pid, p->unique, r);
	if (p->was_interrupted)
		send_interrupt(p);
}

/* No process waits for a reply while its host dies, so such replies are dropped. */
static int take_reply(struct mount *m, fuse_req_t req, int errnum, const void *body, size_t len)
{
	const uint64_t unique = messages_end(m, req);
	struct kernel *k = kernel_of(m);

	for (struct process *p = k->processes; p < k->processes + KERNEL_PROCESSES_MAX; p++) {
		if (p->pid == 0 || p->unique != unique || k->drops_replies)
			continue;
		p->unique = 0;
		p->on_reply(p, -errnum, len > 0 ? body : NULL, len);
		break;
	}
	return 0;
}

/* ---- processes ---- */

static uint64_t find_cut_end_us(const struct sim_host *h)
{
	uint64_t until_us = UINT64_MAX;

	if (host_now_us(h) / 1000 < client_lease_until_ms(h->client))
		return 0;
	for (unsigned i = 0; i < h->sim->plan.nodes; i++)
		until_us = min_u64(until_us, h->cut_until_us[TO_NODE][i]);
	return until_us;
}

void kernel_enter(struct process *p)
{
	const struct kernel *k = p->kernel;

	p->is_in_call = true;
	p->was_interrupted = false;
	p->walk = (struct path_walk){0};
	p->called_us = k->host->sim->now_us;
	p->called_host_us = host_now_us(k->host);
	p->timeout_ms = k->options.timeout_ms;
	p->cut_until_us = find_cut_end_us(k->host);
	if (p->cut_until_us > p->called_us &&
	    repeated_calls_find(&k->mount.repeated_calls, p->pid) != NULL &&
	    EXCUSED(SECOND_WAIT_STAYS_IN_PLACE))
		p->cut_until_us = 0;
}

bool kernel_has_old_call(const struct kernel *k)
{
	for (const struct process *p = k->processes; p < k->processes + KERNEL_PROCESSES_MAX; p++)
		if (p->is_in_call && p->called_us < k->host->sim->ends_us)
			return true;
	return false;
}

static void run_process(void *ctx)
{
	struct process *p = ctx;

	p->next(p);
}

void kernel_schedule(struct process *p, uint64_t after_us, process_step next)
{
	p->next = next;
	host_after(p->kernel->host, after_us, run_process, p);
}

/* Linux interrupts a request only for the first signal. */
static void deliver_signal(void *ctx)
{
	static const char *const names[] = {[CALLER_CONTINUES] = "a signal that it handles",
	                                    [CALLER_STOPS] = "SIGINT from its terminal",
	                                    [CALLER_KILLED] = "SIGKILL"};
	struct process *p = ctx;
	struct sim *s;

	if (p->unique == 0 || p->signal != CALLER_CONTINUES)
		return;
	s = p->kernel->host->sim;
	if (!p->handles_all_signals && rng_permille(&s->rng, 500))
		p->signal = rng_permille(&s->rng, 500) ? CALLER_STOPS : CALLER_KILLED;
	sim_trace(s, "%s: process %d gets %s", p->kernel->host->name, p->pid, names[p->signal]);
	if (p->signal == CALLER_KILLED)
		demand_reply_after_kill(p);
	if (p->was_interrupted)
		return;
	p->was_interrupted = true;
	send_interrupt(p);
}

void kernel_signal(struct process *p, uint64_t after_us)
{
	host_after(p->kernel->host, after_us, deliver_signal, p);
}

/* ---- the callbacks that the mount code needs (struct mount_shell) ---- */

static uint64_t now_ms(const struct mount *m)
{
	return host_now_us(kernel_of(m)->host) / 1000;
}

static uint64_t date_ns(const struct mount *m)
{
	return host_now_us(kernel_of(m)->host) * 1000;
}

static void run_timers(void *ctx)
{
	struct kernel *k = ctx;

	for (unsigned i = 0; i < MOUNT_TIMERS; i++)
		if (k->mount.timer_is_set[i] && k->timers_us[i] <= host_now_us(k->host))
			mount_on_timer(&k->mount, (enum mount_timer)i);
}

static void set_timer(struct mount *m, enum mount_timer timer, uint64_t after_ms)
{
	struct kernel *k = kernel_of(m);

	k->timers_us[timer] = host_now_us(k->host) + after_ms * 1000;
	/* Convert the delay from the host's clock, which has its own rate, to simulated time. Round up. */
	host_after(k->host, after_ms * 1000 * 1000 / k->host->rate + 2, run_timers, k);
}

/* As in Linux, an exiting process shows no descriptors, although it has not closed them yet. */
static enum process_answer has_descriptor(const struct mount *m, pid_t tid, uint64_t ino, int flags)
{
	const struct process *p = kernel_find(kernel_of(m), tid);

	if (tid == 0 || !EXCUSED(PROC_SHOWS_ALL_PROCESSES))
		return PROCESS_UNKNOWN;
	for (unsigned fd = 0; p != NULL && !p->is_exiting && fd < PROCESS_FDS; fd++) {
		const struct open_file *f = p->fds[fd];

		if (f != NULL && f->ino == ino &&
		    ((f->flags ^ flags) & (O_ACCMODE | O_APPEND)) == 0)
			return PROCESS_YES;
	}
	return PROCESS_NO;
}

static enum flock_answer find_flock(const struct mount *m, pid_t tid, uint64_t ino,
                                    struct flock_search *s)
{
	const struct process *p = kernel_find(kernel_of(m), tid);
	enum flock_answer answer = FLOCK_NO_DESCRIPTOR;

	for (unsigned fd = 0; p != NULL && !p->is_exiting && fd < PROCESS_FDS; fd++) {
		const struct open_file *f = p->fds[fd];

		s->n_read += f != NULL;
		if (f == NULL || f->ino != ino)
			continue;
		answer = FLOCK_NOT_EXCLUSIVE;
		if (f->locker != 0) {
			s->fd = (int)fd;
			s->locker = f->locker;
			return FLOCK_EXCLUSIVE;
		}
	}
	return answer;
}

static pid_t find_parent(const struct mount *m, pid_t tid)
{
	const struct process *p = kernel_find(kernel_of(m), tid);

	return p != NULL ? p->parent : 0;
}

static enum process_answer descends_from(const struct mount *m, pid_t tid, pid_t other)
{
	if (kernel_find(kernel_of(m), tid) == NULL)
		return PROCESS_UNKNOWN;
	while (tid != 0 && tid != other)
		tid = find_parent(m, tid);
	return tid != 0 ? PROCESS_YES : PROCESS_NO;
}

static pid_t find_newest(const struct mount *m)
{
	return kernel_of(m)->newest_pid;
}

static enum caller_signals read_signals(const struct mount *m, pid_t tid)
{
	const struct process *p = kernel_find(kernel_of(m), tid);

	return p != NULL ? p->signal : CALLER_UNKNOWN;
}

static bool is_exiting(const struct mount *m, pid_t tid)
{
	const struct process *p = kernel_find(kernel_of(m), tid);

	return p != NULL && p->is_exiting;
}

static enum call_kind find_call_kind(const struct mount *m, pid_t tid)
{
	const struct process *p = kernel_find(kernel_of(m), tid);

	if (p == NULL)
		return CALL_UNKNOWN;
	if (path_call_locks_directory(p))
		return CALL_LOCKS_DIRECTORY;
	if (p->call.kind == SYSCALL_OPEN || p->call.kind == SYSCALL_TRUNCATE)
		return CALL_WALKS;
	return CALL_UNKNOWN;
}

static enum process_answer never_reads_at_offset(const struct mount *, pid_t, uint64_t)
{
	return PROCESS_NO;
}

/* Get the job and program name of a thread. This fails in simulations without the setting `jobs`, as if /proc did not
 * show the thread. */
static bool get_label(const struct mount *m, pid_t tid, struct thread_label *label)
{
	const struct process *p = kernel_find(kernel_of(m), tid);

	if (p == NULL || p->job == 0 || kernel_of(m)->host->sim->plan.jobs == 0)
		return false;
	*label = (struct thread_label){p->job, "sh"};
	return true;
}

static bool get_name(const struct mount *m, pid_t tid, char name[SOURCE_PROGRAM_BYTES])
{
	struct thread_label label;

	if (!get_label(m, tid, &label))
		return false;
	memcpy(name, label.name, sizeof(label.name));
	return true;
}

static bool get_ids(const struct mount *m, pid_t tid, pid_t *process, pid_t *parent)
{
	*process = tid;
	*parent = find_parent(m, tid);
	return *parent != 0;
}

/* Answers two of the mount's questions with "no": no simulated process is a forked worker, and none calls
 * open_by_handle_at(2). */
static bool is_never_called(const struct mount *, pid_t)
{
	return false;
}

static void grow_file(struct mount *m, uint64_t ino, uint64_t size)
{
	struct kernel *k = kernel_of(m);

	if (ino == k->appended.ino)
		k->appended.size = max_u64(k->appended.size, size);
	else if (!EXCUSED(KERNEL_LACKS_PAGE_CACHE))
		sim_fail(kernel_of(m)->host->sim, "no model takes the size %llu of inode %llu",
		         ull(size), ull(ino));
}

static bool cannot_prune(struct mount *m, const struct buf *inos)
{
	if (!EXCUSED(KERNEL_FORGETS_NO_INODE))
		sim_fail(kernel_of(m)->host->sim, "no model drops %zu inodes",
		         inos->len / sizeof(uint64_t));
	return false;
}

/* Answers the mount's question whether thread `tid` has run since it got its reply. On Linux, the mount reads that from
 * /proc, which lags for a thread that keeps computing. To imitate the lag, a thread with an odd id first gets one wrong
 * "no". */
static bool has_handled_reply(const struct mount *m, pid_t tid, uint64_t *cpu_ns)
{
	const struct process *p = kernel_find(kernel_of(m), tid);

	if (p != NULL && p->has_reply)
		return false;
	return ++*cpu_ns > (uint64_t)tid % 2;
}

static uint64_t kernel_now_ms(const struct mount *m)
{
	return dcache_now_ms(kernel_of(m)->dcache);
}

static bool set_reply_deadline(struct mount *m, uint64_t deadline_ms)
{
	kernel_of(m)->dcache->reply_deadline_ms = deadline_ms;
	return true;
}

static bool expire_attributes(struct mount *m, uint64_t ino)
{
	return dcache_expire(kernel_of(m)->dcache, ino);
}

static const struct mount_processes process_questions = {
        .has_descriptor = has_descriptor,
        .find_flock = find_flock,
        .descends_from = descends_from,
        .newest = find_newest,
        .has_handled_reply = has_handled_reply,
        .signals = read_signals,
        .is_exiting = is_exiting,
        .call_kind = find_call_kind,
        .reads_at_offset = never_reads_at_offset,
        .opens_by_handle = is_never_called,
        .get_label = get_label,
        .get_name = get_name,
        .get_ids = get_ids,
        .is_worker = is_never_called,
};

static const struct mount_shell shell = {
        .now_ms = now_ms,
        .date_ns = date_ns,
        .set_timer = set_timer,
        .processes = &process_questions,
        .kernel = {.write_reply = take_reply,
                   .now_ms = kernel_now_ms,
                   .set_reply_deadline = set_reply_deadline,
                   .expire_attributes = expire_attributes,
                   .grow_file = grow_file,
                   .prune = cannot_prune},
        .available = {.route = available_choose_route,
                      .read = available_read_source,
                      .note_answer = available_note_quorum,
                      .note_stale_answer = available_note_source,
                      .set_root = available_set_root,
                      .note_lack_of_root = available_note_lack_of_root,
                      .put_status = available_describe},
};

/* ---- read=available ---- */

static void on_available_change(void *kernel)
{
	struct kernel *k = kernel;
	const struct available_state state = available_state(k->available);

	k->mount.stale = state.stale;
	if (k->mount.top.state == TOP_UNKNOWN && k->mount.top.query == NULL && state.root == 0)
		sim_fail(k->host->sim, "%s cannot mount its directory", k->host->name);
	if (k->mount.top.state == TOP_UNKNOWN)
		k->mount.view.root = state.root != 0 ? state.root : FS_ROOT_INO;
	requests_reroute(&k->mount);
}

/* `old` is the state in the mount's previous process, or NULL. */
static void start_available(struct kernel *k, const struct available_state *old)
{
	/* A host of `raftctl join` recognizes its copy by its key. A fixed address stands for that key. */
	static const struct client_opts origin = {
	        .cluster = "sim", .n_nodes = 1, .nodes = {{.host = "key"}}};
	const struct available_settings settings = {.options = &k->options,
	                                            .client = k->host->client,
	                                            .client_opts = &origin,
	                                            .is_inherited = old != NULL,
	                                            .on_change = on_available_change,
	                                            .ctx = k};
	struct rfs_err err = {0};

	if (available_open(&k->available, k->available_shell, &settings, &err) != 0)
		sim_fail(k->host->sim, "%s cannot mount: %s", k->host->name, err.msg);
	k->mount.available = k->available;
	if (k->options.subdir != NULL && k->mount.top.state != TOP_UNKNOWN)
		available_set_root(k->available, k->mount.view.root);
	if (old != NULL && old->stale)
		available_assume_stale(k->available, old->stale_since_s);
	on_available_change(k);
}

static void on_available_stopped(void *kernel)
{
	((struct kernel *)kernel)->available = NULL;
}

/* ---- the client's callbacks, as in fuse/start/program.c ---- */

static void on_session_lost(void *kernel, uint64_t session)
{
	struct kernel *k = kernel;

	(void)session;
	if (k->session != NULL)
		session_end_note_lost(&k->mount);
}

static void on_session_resumed(void *kernel, struct reader locks)
{
	struct kernel *k = kernel;

	if (k->session != NULL)
		session_end_note_resumed(&k->mount, locks);
}

static void boot_client(struct kernel *k, struct client_opts opts)
{
	opts.keeps_lapsed_cache = k->options.read == READ_AVAILABLE;
	opts.read_local = k->options.read == READ_LOCAL;
	opts.on_session_lost = on_session_lost;
	opts.on_session_resumed = on_session_resumed;
	opts.ctx = k;
	host_boot(k->host, &opts);
}

/* ---- mounting ---- */

/* libfuse itself writes only replies for which no process waits: to its INIT, and to an INTERRUPT that came too late.
 * They go to /dev/null. */
static void start_session(struct kernel *k)
{
	const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	char *argv[] = {"simulator", NULL};
	struct fuse_args args = FUSE_ARGS_INIT(1, argv);

	k->session =
	        fuse_session_new(&args, &mount_operations, sizeof(mount_operations), &k->mount);
	fuse_opt_free_args(&args);
	rfs_check(null >= 0 && k->session != NULL && kernel_mount_adopt(k->session, null) &&
	          messages_start_session(k->session));
	k->last_id++; /* INIT has used an id */
}

static void init_core(struct kernel *k, uint64_t root)
{
	const struct mount_setup setup = {.shell = &shell,
	                                  .client = k->host->client,
	                                  .options = &k->options,
	                                  .mountpoint = "/mnt",
	                                  .cluster = "sim",
	                                  .root = root,
	                                  .tick_ms = k->dcache != NULL ? k->dcache->tick_ms : 0,
	                                  .id = rng_next(&k->host->sim->rng)};

	mount_init(&k->mount, &setup);
}

static void end_core(struct kernel *k)
{
	mount_close(&k->mount);
	mount_free(&k->mount);
	fuse_session_destroy(k->session);
	k->session = NULL;
	if (k->available != NULL)
		available_stop(k->available, on_available_stopped, k);
}

static struct rng rng_of_boot(const struct sim_host *h)
{
	return (struct rng){h->sim->seed ^ (access_id_of_name(fs_str_of(h->name)) + h->life)};
}

struct mount_options kernel_draw_options(const struct sim_host *h, uint64_t timeout_ms)
{
	struct rng r = rng_of_boot(h);
	struct mount_options options = {.check_permission = rng_permille(&r, 600)};

	options.has_timeout = rng_permille(&r, 350);
	/* Without timeout=, this time must not matter. Its real value is longer than most simulated outages. */
	options.timeout_ms = timeout_ms;
	return options;
}

struct mount_options kernel_draw_read_only(const struct sim_host *h, enum read_mode read,
                                           char *subdir)
{
	struct rng r = rng_of_boot(h);
	struct mount_options options = {.timeout_ms = SHORT_TIMEOUT_MS,
	                                .check_permission = rng_permille(&r, 300),
	                                .read = read,
	                                .ro = true};

	if (read != READ_AVAILABLE)
		return options;
	options.subdir = subdir;
	options.patience_ms =
	        rng_permille(&r, 200) ? MOUNT_PATIENCE_MS_DEFAULT : MOUNT_PATIENCE_MS_MIN;
	options.saved = "saved";
	options.saved_max_mib = KERNEL_SAVED_MAX_MIB;
	return options;
}

static void boot_kernel(struct kernel *k, const struct client_opts *client, uint64_t root)
{
	k->newest_pid = 100;
	k->is_linux_6_12 = rng_permille(&k->host->sim->rng, 500);
	boot_client(k, *client);
	init_core(k, root);
	mount_begin(&k->mount);
	start_session(k);
}

void kernel_mount_dir(struct kernel *k, struct sim_host *host, const struct client_opts *client,
                      const struct mount_options *options, uint64_t root, struct dcache *dcache)
{
	*k = (struct kernel){.options = *options, .host = host, .dcache = dcache};
	boot_kernel(k, client, root);
}

void kernel_mount_available(struct kernel *k, struct sim_host *host,
                            const struct client_opts *client, const struct mount_options *options,
                            const struct available_shell *machine)
{
	*k = (struct kernel){.options = *options, .host = host, .available_shell = machine};
	boot_kernel(k, client, FS_ROOT_INO);
	start_available(k, NULL);
}

void kernel_hand_over(struct kernel *k)
{
	const struct available_state old =
	        k->available != NULL ? available_state(k->available) : (struct available_state){0};
	const uint64_t root = k->mount.top.state != TOP_UNKNOWN ? k->mount.view.root : FS_ROOT_INO;
	struct rfs_err err = {0};
	struct buf state = {0};
	struct reader requests;

	saved_core_write(&k->mount, &state);
	k->drops_replies = true;
	end_core(k);
	k->drops_replies = false;
	host_replace_client(k->host);
	init_core(k, FS_ROOT_INO);
	if (saved_core_load(&k->mount, state.data, state.len, &requests, &err) != 0)
		sim_fail(k->host->sim, "%s refuses its own state: %s", k->host->name, err.msg);
	k->mount.view.root = root;
	mount_begin(&k->mount);
	start_session(k);
	if (k->available_shell != NULL)
		start_available(k, &old);
	resume_requests(&k->mount, k->session, requests);
	buf_free(&state);
}

static void drop_descriptor(struct open_file *f)
{
	if (f != NULL && --f->n_descriptors == 0)
		free(f);
}

void kernel_halt(struct kernel *k)
{
	if (k->session == NULL)
		return;
	for (struct process *p = k->processes; p < k->processes + KERNEL_PROCESSES_MAX; p++) {
		for (unsigned fd = 0; fd < PROCESS_FDS; fd++)
			drop_descriptor(p->fds[fd]);
		drop_descriptor(p->closing);
		*p = (struct process){0};
	}
	end_core(k);
}
