/* What simulated mounts do, and what goes wrong with them. */
#include "mount.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/model/etcd.h"
#include "../../src/base/mem.h"
#include "../../src/client/handover.h"
#include "../../src/store/footprint.h"
#include "jobs.h"
#include "node.h"
#include "programs.h"
#include "sites.h"
#include "mount_limits.h"

#define PICK(s, array) (array)[rng_below(&(s)->rng, sizeof(array) / sizeof((array)[0]))]
#define FOREVER_MS     (1ull << 40)
/* Requests have no timeout, so they fail only with their session, which the client has just given up or resumed. */
#define SESSION_END_MS 2000u
#define LONG_LOCK_US   2000000u

static void work(void *ctx);
static void hand_over(void *ctx);

static uint64_t top_of(const struct sim_mount *m)
{
	return m->host->load->ino;
}

/* read=local needs ro. */
static bool can_change(const struct sim_mount *m)
{
	return !m->is_local && m->change.op.kind == FS_OP_NONE;
}

/* ---- a mount's life ---- */

static void on_session_lost(void *ctx, uint64_t)
{
	((struct sim_mount *)ctx)->locked = false;
}

static void on_session_resumed(void *ctx, struct reader locks)
{
	struct sim_mount *m = ctx;

	m->locked &= reader_left(&locks) > 0;
}

/* The last of several mounts can always write, so that the others have changes to see. */
static bool reads_local(const struct sim *s, const struct sim_mount *m)
{
	const uint64_t i = (uint64_t)(m - s->mounts);

	return i < s->plan.locals && (i == 0 || i + 1 < s->plan.mounts);
}

static void boot_mount(struct sim *s, struct sim_mount *m)
{
	struct client_opts opts = {.session_timeout_ms = (uint32_t)s->plan.session_ms / 2,
	                           .cache_bytes = rng_permille(&s->rng, 200) ? 2000 : 1u << 20,
	                           .read_local = reads_local(s, m),
	                           .prefetches = s->plan.prefetch != 0,
	                           .on_session_lost = on_session_lost,
	                           .on_session_resumed = on_session_resumed,
	                           .ctx = m};

	*m = (struct sim_mount){.host = m->host, .is_local = opts.read_local};
	host_boot(m->host, &opts);
	host_after(m->host, 100000, work, m);
	host_plan_handover(m->host, hand_over, m);
}

static void cause_fault(struct sim *s, struct sim_mount *m)
{
	if (rng_permille(&s->rng, 850)) {
		host_cause_fault(m->host, 3000 * s->plan.lease_ms);
		return;
	}
	host_kill(m->host);
	boot_mount(s, m);
}

static void start_mounts(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->mounts = mem_calloc(SIM_MOUNTS_MAX, sizeof(*s->mounts));
	for (unsigned i = 0; i < s->plan.mounts; i++) {
		struct sim_mount *m = &s->mounts[i];

		m->host = load_add_host(load, "mount", i, mount_draw_clock_rate(s));
		load_await_host(m->host);
		if (i == 0)
			sites_place_host(m->host);
		m->host->after_event = watch_cache;
		m->host->ctx = m;
		boot_mount(s, m);
	}
}

static void free_mounts(struct sim *s)
{
	free(s->mounts);
}

/* ---- requests ---- */

static void check_lock_error(const struct sim_mount *m, int err)
{
	if (!((err == -EAGAIN || err == -ENOLCK) && EXCUSED(CONFLICTS_ARE_NOT_PREDICTED)))
		mount_check_result(m->host, err, SESSION_END_MS);
}

static void on_result(void *ctx, const struct fs_result *res)
{
	struct mount_request *r = ctx;
	struct sim_mount *m = r->mount;
	struct sim *s = m->host->sim;

	if (res->has_attr && r->op.kind != FS_OP_READ && r->op.kind != FS_OP_GETATTR)
		PICK(s, m->inos) = res->attr.ino;
	if (res->has_attr && r->op.kind != FS_OP_READ && S_ISREG(res->attr.mode) && res->attr.nlink > 0)
		m->file = res->attr.ino;
	if (res->has_attr && r->op.kind != FS_OP_READ && res->attr.ino != top_of(m))
		m->attr = res->attr;
	if (r->op.kind == FS_OP_MKNOD && (r->op.flags & FS_F_TMPFILE) != 0)
		PICK(s, s->mounts[0].reads) = (struct fs_op){FS_OP_GETATTR, .ino = res->attr.ino};
	else if (r->op.kind == FS_OP_MKNOD) /* its result is cached, too */
		PICK(s, m->reads) = (struct fs_op){
		        FS_OP_LOOKUP, .entry = {r->op.create.parent, r->op.create.name}};
	if (res->err == 0 && r == &m->read && !m->is_local)
		load_note_success(m->host->load);
	else if (res->err == 0)
		load_note_host_success(m->host);
	else if (r == &m->lock)
		check_lock_error(m, res->err);
	else if (!r->is_cut_short || (res->err != RFS_EUNKNOWN && res->err != RFS_ENOQUORUM))
		mount_check_random_change(m->host, res->err, SESSION_END_MS);
	r->is_cut_short = false;
	if (r->op.kind == FS_OP_LOCK)
		m->locked = res->err == 0;
	if (r->op.kind == FS_OP_SETATTR && res->err == RFS_ENOQUORUM)
		m->refused_mtime_ns = r->op.attr.mtime_ns;
	if (m->is_local && EXCUSED(STALE_READ_IS_OLD)) {
		watch_local_answered(r, res);
	} else if (r == &m->read) {
		watch_read_answered(s, r, res);
		history_add_read(s, &r->op, r->called_us, res);
	}
	r->op.kind = FS_OP_NONE;
}

static void send_request(struct mount_request *r)
{
	r->sent = client_submit(r->mount->host->client, &r->op, FOREVER_MS, on_result, r);
	client_allow_caching(r->sent);
	jobs_label(r->mount->host, r->sent);
}

static void begin_request(struct sim_mount *m, struct mount_request *r, struct fs_op op)
{
	*r = (struct mount_request){.mount = m, .op = op, .called_us = m->host->sim->now_us};
	r->index_seen = m->index_seen;
	send_request(r);
}

static void replace_process(void *ctx)
{
	struct sim_mount *m = ctx;
	struct mount_request *const changes[] = {&m->change, &m->lock};
	uint64_t numbers[2] = {0};
	struct buf state = {0};

	for (size_t i = 0; i < 2; i++)
		if (changes[i]->op.kind != FS_OP_NONE)
			numbers[i] = client_change_number(changes[i]->sent);
	client_save(m->host->client, &state);
	host_replace_client(m->host);
	rfs_check(client_load(m->host->client, state.data, state.len, NULL) == 0);
	buf_free(&state);
	for (size_t i = 0; i < 2; i++) {
		changes[i]->sent =
		        client_adopt_change(m->host->client, numbers[i], on_result, changes[i]);
		rfs_check((changes[i]->sent != NULL) == (numbers[i] != 0));
	}
	if (m->read.op.kind != FS_OP_NONE)
		send_request(&m->read);
}

static void hand_over(void *ctx)
{
	struct sim_mount *m = ctx;

	replace_process(m);
	host_plan_handover(m->host, hand_over, m);
}

/* ---- what programs do in a mount ---- */

static struct fs_op choose_etcd_change(struct sim *s, struct sim_mount *m, struct fs_str path)
{
	struct sim_load *load = m->host->load;
	const struct etcd_step steps[] = {{ETCD_PUT, .range.key = path},
	                                  {ETCD_DELETE, .range.key = path},
	                                  {ETCD_DELETE, .range = {load_path(load, "a/"), load_path(load, "a0")}}};
	struct buf b = {0};
	struct fs_op op = {.kind = FS_OP_ETCD_CHANGE};
	struct etcd_step step = PICK(s, steps);

	if (s->plan.any_key != 0) {
		static const char *const keys[] = {"a", "/a", "a/a", "/a/b", "a/", "b/a", "b"};

		op.flags = FS_F_ANY_KEY;
		step.range.dialect = rng_permille(&s->rng, 800) ? ETCD_EXACT : ETCD_LOOSE;
		if (step.range.end.len == 0)
			step.range.key = load_path(load, PICK(s, keys));
	}
	etcd_step_put(&b, &step);
	rfs_check(b.len <= sizeof(m->steps));
	op.etcd.steps = memcpy(m->steps, b.data, b.len);
	op.etcd.steps_len = (uint32_t)b.len;
	buf_free(&b);
	return op;
}

/* The files are so short that writes often overlap. */
static struct fs_op choose_write(struct sim *s, uint64_t ino)
{
	static const char text[] = "abcdefghijklmnopqrstuvwxyz";
	static const uint32_t flags[] = {0, 0, 0, 0, 0, FS_F_APPEND, FS_F_TRUNC};
	const uint64_t offset = rng_below(&s->rng, 6), skipped = rng_below(&s->rng, 18);
	struct fs_op op = {FS_OP_WRITE, PICK(s, flags), .ino = ino};

	if (rng_permille(&s->rng, 150))
		return (struct fs_op){FS_OP_SETATTR, .ino = ino, .attr = {.valid = FS_SET_SIZE, .size = offset}};
	op.write.offset = op.flags == FS_F_APPEND ? 0 : offset;
	op.write.data = text + skipped;
	op.write.data_len = (uint32_t)rng_below(&s->rng, 8);
	return op;
}

/* Sometimes the result has room for only one name, or begins after one. */
static struct fs_op choose_listing(struct sim *s, uint64_t dir, struct fs_str name)
{
	struct fs_op op = {FS_OP_READDIR, FS_F_NAMES, dir, .list.bytes_max = 4096};

	if (s->plan.tree_walks == 0)
		return op;
	if (rng_permille(&s->rng, 300))
		op.list.bytes_max = 150;
	if (rng_permille(&s->rng, 200))
		op.list.after = fs_name_cookie(name);
	return op;
}

static struct fs_op choose_operation(struct sim *s, struct sim_mount *m, enum fs_op_kind kind)
{
	static const char *const names[] = {"a", "b"}, *const paths[] = {"a", "b", "a/a", "a/b"};
	static const uint32_t types[] = {S_IFREG, S_IFDIR, S_IFIFO};
	uint64_t ino = PICK(s, m->inos), dir = rng_permille(&s->rng, 800) ? top_of(m) : ino;
	struct fs_str name = fs_str_of(PICK(s, names)), path = load_path(m->host->load, PICK(s, paths));

	if (kind == FS_OP_MKNOD && s->plan.nameless != 0)
		return (struct fs_op){kind, FS_F_TMPFILE, .create = {dir, FS_STR(""), S_IFREG}};
	if (kind == FS_OP_MKNOD)
		return (struct fs_op){kind, .create = {dir, name, PICK(s, types)}};
	if (kind == FS_OP_PUT)
		return (struct fs_op){kind, FS_F_OWNED, .put = {path, path.p, path.len}};
	if (kind == FS_OP_ETCD_CHANGE)
		return choose_etcd_change(s, m, path);
	if (kind == FS_OP_SETXATTR)
		return (struct fs_op){kind, .ino = ino, .xattr = {FS_STR(FS_XATTR_TTL), "1", 1}};
	if (kind == FS_OP_DELETE)
		return (struct fs_op){kind, FS_F_RECURSIVE, .path = path};
	if (kind == FS_OP_RENAME)
		return (struct fs_op){kind, .entry = {dir, name, top_of(m), FS_STR("b"), ino}};
	if (kind == FS_OP_LOOKUP || kind == FS_OP_UNLINK)
		return (struct fs_op){kind, .entry = {dir, name, .keep_ino = ino}};
	if (kind == FS_OP_LINK)
		return (struct fs_op){kind, .ino = ino, .entry = {dir, name}};
	if (kind == FS_OP_READDIR)
		return choose_listing(s, dir, name);
	if (kind == FS_OP_SETATTR)
		return (struct fs_op){kind, .ino = ino, .attr.valid = FS_SET_MTIME_NOW};
	if (kind == FS_OP_READ) {
		const uint64_t key = s->keys[rng_below(&s->rng, SIM_KEYS)].ino;

		return (struct fs_op){kind, .ino = s->plan.clients != 0 ? key : ino,
		                      .range.size = FS_READ_BYTES_MAX};
	}
	return (struct fs_op){kind, .ino = ino};
}

/* As after a signal. A mount with read=local then misses the changed objects that the reply lists. */
static void cancel_read(void *mount)
{
	struct sim_mount *m = mount;

	if (m->read.op.kind != FS_OP_NONE)
		client_cancel(m->read.sent);
	m->read.op.kind = FS_OP_NONE;
}

/* Returns true and sets `res` if the cache has answered. */
static bool read_once(struct sim *s, struct sim_mount *m, const struct fs_op *op, struct fs_result *res)
{
	if (client_answer_cached(m->host->client, op, res)) {
		s->totals.cached++;
		if (!(m->is_local && EXCUSED(STALE_READ_IS_OLD)))
			history_add_read(s, op, s->now_us, res);
		return true;
	}
	if (m->read.op.kind == FS_OP_NONE) {
		begin_request(m, &m->read, *op);
		watch_read_asked(s, &m->read);
		if (m->is_local && rng_permille(&s->rng, 150))
			host_after(m->host, rng_below(&s->rng, s->plan.delay_max_us + 1), cancel_read, m);
	}
	return false;
}

static void read_something(struct sim *s, struct sim_mount *m)
{
	static const enum fs_op_kind kinds[] = {FS_OP_LOOKUP,  FS_OP_LOOKUP,  FS_OP_GETATTR,
	                                        FS_OP_GETATTR, FS_OP_READDIR, FS_OP_READ};
	struct fs_op *op = &PICK(s, m->reads);

	if (op->kind == FS_OP_NONE || rng_permille(&s->rng, 300))
		*op = choose_operation(s, m, PICK(s, kinds));
	(void)read_once(s, m, op, &(struct fs_result){0});
}

/* ---- walks of the tree t/DIRECTORY/FILE, which make the leader prefetch siblings ---- */

static const char *const tree_names[] = {"0", "1", "2", "3", "4"};
#define TREE_NAMES (sizeof(tree_names) / sizeof(tree_names[0]))

/* Read the next file of the tree, as far as the cache knows its path. The first miss is sent. */
static void walk_tree(struct sim *s, struct sim_mount *m)
{
	const char *const path[] = {"t", tree_names[m->walked / TREE_NAMES % TREE_NAMES], tree_names[m->walked % TREE_NAMES]};
	struct fs_result res = {.attr.ino = top_of(m)};
	struct fs_op op;

	for (size_t i = 0; i <= 3 && res.err == 0; i++) {
		if (i < 3)
			op = (struct fs_op){FS_OP_LOOKUP, .entry = {res.attr.ino, fs_str_of(path[i])}};
		else
			op = (struct fs_op){FS_OP_READ, .ino = res.attr.ino, .range.size = FS_READ_BYTES_MAX};
		if (!read_once(s, m, &op, &res))
			return;
	}
	PICK(s, m->reads) = op;
	m->walked++;
}

static void change_tree(struct sim *s, struct sim_mount *m)
{
	const char *directory = PICK(s, tree_names), *file = PICK(s, tree_names), *text = PICK(s, tree_names);
	char name[16];
	struct fs_str path;

	(void)snprintf(name, sizeof(name), "t/%s/%s", directory, file);
	path = load_path(m->host->load, name);
	if (rng_permille(&s->rng, 150))
		begin_request(m, &m->change, (struct fs_op){FS_OP_DELETE, .path = path});
	else
		begin_request(m, &m->change, (struct fs_op){FS_OP_PUT, .put = {path, text, 1}});
}

/* A new leader does not know which locks the mounts have given out. */
static void replace_leader(struct sim *s)
{
	if (s->plan.weights[FAULT_TRANSFER] > 0 && s->plan.fault_every_us > 0 && s->plan.mounts > 1)
		faults_cause(s, FAULT_TRANSFER, s->nodes, &s->rng);
}

static void lock_or_unlock(struct sim *s, struct sim_mount *m)
{
	const struct fs_op op = {m->locked ? FS_OP_UNLOCK : FS_OP_LOCK, .ino = top_of(m),
	                         .lock_owner = 1};
	struct fs_result res;

	m->locked = false;
	if (!client_answer_cached(m->host->client, &op, &res)) {
		begin_request(m, &m->lock, op);
	} else if (op.kind == FS_OP_LOCK) {
		s->totals.local_locks++;
		m->locked = true;
		if (!store_lock_stays(s->newest, top_of(m), res.value))
			sim_fail(s, "%s takes a lock that does not stay with it", m->host->name);
		/* The worst moment for a fault is before the claim of a lock that is held long. */
		if (sim_chance(s, 20 * s->plan.mount_fault)) {
			m->unlock_at_us = s->now_us + rng_below(&s->rng, LONG_LOCK_US);
			cause_fault(s, m);
			replace_leader(s);
		} else if (s->plan.handover_us != 0 && sim_chance(s, 500)) {
			m->unlock_at_us = s->now_us + rng_below(&s->rng, LONG_LOCK_US);
			host_after(m->host, rng_below(&s->rng, 10000), replace_process, m);
		}
	}
}

/* Lose the reply to the MKNOD of `m`, and let another mount move the new name. The stored reply to the
 * repeated request is then outdated. */
static void outdate_reply(struct sim *s, struct sim_mount *m)
{
	struct sim_mount *other = &s->mounts[rng_below(&s->rng, s->plan.mounts)];
	const struct fs_op *op = &m->change.op;
	struct fs_str to = op->create.name.p[0] == 'a' ? FS_STR("b") : FS_STR("a");

	if (!can_change(other))
		return;
	host_lose_replies(m->host, rng_below(&s->rng, 3000 * s->plan.lease_ms));
	begin_request(other, &other->change,
	              (struct fs_op){FS_OP_RENAME, .entry = {op->create.parent, op->create.name,
	                                                     top_of(m), to}});
}

/* End the mount's SETATTR when it has not been sent to the new leader yet. */
static void expire_without_leader(void *mount)
{
	struct sim_mount *m = mount;
	struct client_info info;

	if (m->change.op.kind != FS_OP_SETATTR || m->change.op.attr.mtime_ns == 0)
		return;
	client_get_info(m->host->client, &info);
	if (info.connected) {
		host_after(m->host, 1000, expire_without_leader, m);
		return;
	}
	m->change.is_cut_short = true;
	client_expire(m->change.sent);
}

static void transfer_leadership(void *mount)
{
	struct sim *s = ((struct sim_mount *)mount)->host->sim;

	faults_cause(s, FAULT_TRANSFER, s->nodes, &s->rng);
	expire_without_leader(mount);
}

static void split_nodes(void *mount)
{
	struct sim *s = ((struct sim_mount *)mount)->host->sim;

	faults_cause(s, FAULT_PARTITION, s->nodes, &s->rng);
}

/* Let `m` miss the revocation of the top directory, and replace the leader before its decision about the
 * tentative entry is committed. */
static void lose_decision(struct sim *s, struct sim_mount *m)
{
	struct sim_mount *other = &s->mounts[rng_below(&s->rng, s->plan.mounts)];
	const struct fs_op read = {FS_OP_GETATTR, .ino = top_of(m)};

	if (!can_change(other) ||
	    !client_answer_cached(m->host->client, &read, &(struct fs_result){0}))
		return;
	m->reads[0] = read;
	host_lose_replies(m->host, 1000 * s->plan.lease_ms);
	begin_request(
	        other, &other->change,
	        (struct fs_op){FS_OP_SETATTR, .ino = top_of(m),
	                       .attr = {.valid = FS_SET_MTIME, .mtime_ns = (int64_t)s->now_us}});
	if (rng_permille(&s->rng, 600))
		host_after(other->host, rng_below(&s->rng, 2 * s->plan.delay_max_us),
		           transfer_leadership, other);
	else
		host_after(other->host, rng_below(&s->rng, 2 * s->plan.delay_max_us + 5000),
		           split_nodes, other);
}

/* Write to the mount's latest file, and watch its cached contents. Sometimes another mount writes to it at the same
 * time, so that its change can come between the version that `m` has cached and the write of `m`. */
static void write_file(struct sim *s, struct sim_mount *m)
{
	struct sim_mount *other = &s->mounts[rng_below(&s->rng, s->plan.mounts)];
	struct fs_op read = {FS_OP_READ, .ino = m->file, .range.size = FS_READ_BYTES_MAX};

	if (other != m && can_change(other) && rng_permille(&s->rng, 400))
		begin_request(other, &other->change, choose_write(s, m->file));
	begin_request(m, &m->change, choose_write(s, m->file));
	PICK(s, m->reads) = read;
	read.range.offset = rng_below(&s->rng, 8);
	read.range.size = rng_between(&s->rng, 1, 3);
	PICK(s, m->reads) = read;
}

/* Give the mount's latest inode its own mode or owner again, or change what that would depend on. */
static void set_permissions(struct sim *s, struct sim_mount *m)
{
	static const uint32_t modes[] = {0644, 0755, 04755};
	const struct fs_attr *a = &m->attr;
	const struct fs_op same[] = {{FS_OP_SETATTR, .ino = a->ino, .attr = {.valid = FS_SET_MODE, .mode = a->mode}},
	                             {FS_OP_SETATTR, .ino = a->ino, .attr = {.valid = FS_SET_UID, .uid = a->uid}}};
	const struct fs_op others[] = {
	        {FS_OP_SETATTR, .ino = a->ino, .attr = {.valid = FS_SET_MODE, .mode = (a->mode & S_IFMT) | PICK(s, modes)}},
	        {FS_OP_SETXATTR, .ino = a->ino, .xattr = {FS_STR("security.capability"), "x", 1}}};

	m->chmod = PICK(s, same);
	if (client_alters_nothing(m->host->client, &m->chmod))
		s->totals.not_sent++;
	else if (rng_permille(&s->rng, 300))
		begin_request(m, &m->change, m->chmod);
	if (m->change.op.kind == FS_OP_NONE && S_ISREG(a->mode) && rng_permille(&s->rng, 400))
		begin_request(m, &m->change, PICK(s, others));
}

static void cancel_change(void *mount)
{
	struct sim_mount *m = mount;

	if (m->change.op.kind != FS_OP_SETATTR || m->change.op.attr.atime_ns == 0)
		return;
	m->abandoned_atime_ns = m->change.op.attr.atime_ns;
	m->has_skipped_since = false;
	client_cancel(m->change.sent);
	m->change.op.kind = FS_OP_NONE;
}

/* As after a signal. The nodes may still apply the change, but not after a later one. */
static void abandon_change(struct sim *s, struct sim_mount *m)
{
	begin_request(m, &m->change,
	              (struct fs_op){FS_OP_SETATTR, .ino = m->file,
	                             .attr = {.valid = FS_SET_ATIME, .atime_ns = (int64_t)s->now_us * SIM_MOUNTS_MAX + (m - s->mounts)}});
	host_after(m->host, rng_below(&s->rng, s->plan.delay_max_us + 1), cancel_change, m);
}

static void change_own_file(struct sim *s, struct sim_mount *m)
{
	const uint64_t choice = rng_below(&s->rng, 100);

	if (choice < 15 && m->file != 0)
		write_file(s, m);
	else if (choice >= 15 && choice < 25 && m->attr.ino != 0)
		set_permissions(s, m);
	else if (choice == 25 && m->file != 0)
		abandon_change(s, m);
}

static void work(void *ctx)
{
	static const enum fs_op_kind changes[] = {
	        FS_OP_MKNOD,   FS_OP_MKNOD,       FS_OP_PUT,      FS_OP_DELETE,
	        FS_OP_RENAME,  FS_OP_UNLINK,      FS_OP_LINK,     FS_OP_SETATTR,
	        FS_OP_RELEASE, FS_OP_ETCD_CHANGE, FS_OP_SETXATTR, FS_OP_REMOVE_OWNED};
	struct sim_mount *m = ctx;
	struct sim *s = m->host->sim;

	host_after(m->host, rng_between(&s->rng, 1000, s->plan.lose_decision != 0 ? 5000 : 40000), work,
	           m);
	if (s->plan.tree_walks != 0 && rng_permille(&s->rng, 600))
		walk_tree(s, m);
	read_something(s, m);
	if (s->plan.tree_walks != 0 && can_change(m) && rng_permille(&s->rng, 100))
		change_tree(s, m);
	if (can_change(m) && rng_permille(&s->rng, s->plan.lose_decision != 0 ? 50 : 150))
		begin_request(m, &m->change, choose_operation(s, m, PICK(s, changes)));
	if (can_change(m) && s->plan.own_changes != 0)
		change_own_file(s, m);
	if (m->change.op.kind == FS_OP_MKNOD && sim_chance(s, 10 * s->plan.mount_fault))
		outdate_reply(s, m);
	if (m->lock.op.kind == FS_OP_NONE && s->now_us >= m->unlock_at_us &&
	    rng_permille(&s->rng, m->locked ? 500 : 60))
		lock_or_unlock(s, m);
	if (sim_strikes(s, &s->plan.lose_decision))
		lose_decision(s, m);
	if (sim_strikes(s, &s->plan.mount_fault))
		cause_fault(s, m);
}

static const char *find_work(const struct sim *s)
{
	for (const struct sim_mount *m = s->mounts; m < s->mounts + s->plan.mounts; m++) {
		const struct mount_request *const requests[] = {&m->read, &m->change, &m->lock};

		for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++)
			if (requests[i]->op.kind != FS_OP_NONE && requests[i]->called_us < s->ends_us)
				return "a request has no answer";
	}
	return NULL;
}

const struct load_kind mounts_load = {
        .setting = PLAN_FIELD(mounts),
        .dir = "+mounts",
        .may_use_root = true,
        .needs_inode = true,
        .start = start_mounts,
        .check = watch_cache_applied,
        .find_work = find_work,
        .free = free_mounts,
};
