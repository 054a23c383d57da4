/* What simulated mounts do, and what goes wrong with them. They end when the faults end. */
#include "mount.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/model/etcd.h"
#include "../../src/base/mem.h"
#include "../../src/store/footprint.h"
#include "../support/engine_mem.h"
#include "node.h"

#define PICK(s, array) (array)[rng_below(&(s)->rng, sizeof(array) / sizeof((array)[0]))]
#define RETRY_US       60000u
#define LONG_LOCK_US   2000000u

uint64_t mount_now_ms(const struct sim *s, const struct sim_mount *m)
{
	return (m->jumped_us + s->now_us * m->rate / 1000) / 1000;
}

/* Start a new process. Old replies cannot reach it, because it has new connections. */
static void restart_mount(struct sim *s, struct sim_mount *m)
{
	if (m->lease != NULL)
		lease_free(m->lease);
	*m = (struct sim_mount){.lease = lease_new(rng_permille(&s->rng, 200) ? 2000 : 1u << 20),
	                        .life = m->life + 1,
	                        .rate = rng_between(&s->rng, 910, 1200)};
}

void mounts_start(struct sim *s)
{
	const struct store_opts opts = {.open_engine = engine_mem_open,
	                                .version_max = plan_version(&s->plan)};

	rfs_check(store_open(&s->newest, "", &opts, NULL) == 0);
	place_set_limits(s->newest);
	s->mounts = mem_calloc(SIM_MOUNTS_MAX, sizeof(*s->mounts));
	for (unsigned i = 0; i < s->plan.mounts; i++) {
		restart_mount(s, &s->mounts[i]);
		sim_post(s, 100000, SIM_MOUNT_TIMER, i);
	}
}

void mounts_free(struct sim *s)
{
	for (unsigned i = 0; s->mounts != NULL && i < s->plan.mounts; i++)
		lease_free(s->mounts[i].lease);
	free(s->mounts);
	store_close(s->newest);
}

/* ---- sending ---- */

void mount_post(struct sim *s, enum sim_event_kind kind, unsigned at, const struct wire_message *m)
{
	const struct sim_mount *mount = &s->mounts[at];

	for (unsigned n = s->now_us < mount->cut_until_us ? 0 : net_copies(s); n > 0; n--) {
		/* Most messages take the same time, and so stay in order, as on a real
		 * connection. */
		uint64_t us = s->plan.delay_max_us / 2;
		struct buf frame = {0};
		struct sim_event *e;

		if (sim_chance(s, s->plan.slow_message))
			us += rng_below(&s->rng, 500000);
		e = sim_post(s, us, kind, kind == SIM_TO_MOUNT ? at : mount->node);
		wire_put(&frame, m->type, m->any);
		e->client = at;
		e->number = mount->life;
		e->bytes = frame.data;
		e->wire.type = m->type;
		e->wire.any = wire_get(&(struct frame){m->type, frame.data + FRAME_HEADER_BYTES,
		                                       (uint32_t)frame.len - FRAME_HEADER_BYTES},
		                       NULL);
	}
}

static void begin_request(struct sim *s, struct sim_mount *m, enum mount_slot slot, struct fs_op op)
{
	m->requests[slot] =
	        (struct mount_request){.op = op, .id = ++m->last_id, .called_us = s->now_us};
	sim_trace(s, "mount %td: request %llu: %s", m - s->mounts, ull(m->last_id),
	          fs_op_name(op.kind));
}

static void send_request(struct sim *s, struct sim_mount *m, struct mount_request *r)
{
	struct wire_request q = {.id = r->id, .op = r->op};

	if (fs_op_by(r->op.kind) == FS_BY_SESSION) {
		q.session = m->leader.session;
		q.seq = q.lowest = r->id;
		for (unsigned i = 0; i < MOUNT_SLOTS; i++)
			if (m->requests[i].id != 0 && m->requests[i].id < q.lowest)
				q.lowest = m->requests[i].id;
	}
	lease_prepare(m->lease, &q, mount_now_ms(s, m));
	r->send_at_us = s->now_us + RETRY_US + 2 * (s->now_us - r->called_us) / 3;
	mount_post(s, SIM_FROM_MOUNT, (unsigned)(m - s->mounts),
	           &(struct wire_message){.type = FRAME_REQUEST, .request = &q});
}

/* Does what caching_work() and send_outbox() do in a real client. */
static void send_all(struct sim *s, struct sim_mount *m)
{
	struct wire_lease report;
	struct fs_op claim;

	lease_follow(m->lease, &m->leader);
	if (lease_next_report(m->lease, &report))
		mount_post(s, SIM_FROM_MOUNT, (unsigned)(m - s->mounts),
		           &(struct wire_message){.type = FRAME_LEASE, .lease = &report});
	if (lease_next_claim(m->lease, mount_now_ms(s, m), &claim))
		begin_request(s, m, SLOT_CLAIM, claim);
	if (m->requests[SLOT_SESSION].id == 0 && m->leader.session == 0)
		begin_request(s, m, SLOT_SESSION,
		              (struct fs_op){FS_OP_SESSION_OPEN, FS_F_LEASED,
		                             .timeout_ms = s->plan.session_ms / 2});
	else if (m->requests[SLOT_SESSION].id == 0 &&
	         lease_renew_at_ms(m->lease) <= mount_now_ms(s, m))
		begin_request(s, m, SLOT_SESSION, (struct fs_op){.kind = FS_OP_RENEW});
	for (struct mount_request *r = m->requests; r < m->requests + MOUNT_SLOTS; r++)
		if (r->id != 0 && r->send_at_us <= s->now_us && m->leader.connection != 0 &&
		    lease_may_send(m->lease, &r->op))
			send_request(s, m, r);
}

/* ---- what programs do in a mount ---- */

static struct fs_op choose_etcd_change(struct sim *s, struct sim_mount *m, struct fs_str path)
{
	const struct etcd_step steps[] = {{ETCD_PUT, .range.key = path},
	                                  {ETCD_DELETE, .range.key = path},
	                                  {ETCD_DELETE, .range = {FS_STR("a/"), FS_STR("a0")}}};
	struct buf b = {0};
	struct fs_op op = {.kind = FS_OP_ETCD_CHANGE};

	etcd_step_put(&b, &PICK(s, steps));
	rfs_check(b.len <= sizeof(m->steps));
	op.etcd.steps = memcpy(m->steps, b.data, b.len);
	op.etcd.steps_len = (uint32_t)b.len;
	buf_free(&b);
	return op;
}

static struct fs_op choose_operation(struct sim *s, struct sim_mount *m, enum fs_op_kind kind)
{
	static const char *const names[] = {"a", "b"}, *const paths[] = {"a", "b", "a/a", "a/b"};
	static const uint32_t types[] = {S_IFREG, S_IFDIR, S_IFIFO};
	uint64_t ino = PICK(s, m->inos), dir = rng_permille(&s->rng, 800) ? FS_ROOT_INO : ino;
	struct fs_str name = fs_str_of(PICK(s, names)), path = fs_str_of(PICK(s, paths));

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
		return (struct fs_op){kind, .entry = {dir, name, FS_ROOT_INO, FS_STR("b"), ino}};
	if (kind == FS_OP_LOOKUP || kind == FS_OP_UNLINK)
		return (struct fs_op){kind, .entry = {dir, name, .keep_ino = ino}};
	if (kind == FS_OP_LINK)
		return (struct fs_op){kind, .ino = ino, .entry = {dir, name}};
	if (kind == FS_OP_READDIR)
		return (struct fs_op){kind, FS_F_NAMES, dir, .list.bytes_max = 4096};
	if (kind == FS_OP_SETATTR)
		return (struct fs_op){kind, .ino = ino, .attr.valid = FS_SET_MTIME_NOW};
	if (kind == FS_OP_READ)
		return (struct fs_op){kind, .ino = PICK(s, s->clients[0].inos),
		                      .range.size = FS_READ_BYTES_MAX};
	return (struct fs_op){kind, .ino = ino};
}

static void read_something(struct sim *s, struct sim_mount *m)
{
	static const enum fs_op_kind kinds[] = {FS_OP_LOOKUP,  FS_OP_LOOKUP,  FS_OP_GETATTR,
	                                        FS_OP_GETATTR, FS_OP_READDIR, FS_OP_READ};
	struct fs_op *op = &PICK(s, m->reads);
	struct fs_result res;

	if (op->kind == FS_OP_NONE || rng_permille(&s->rng, 300))
		*op = choose_operation(s, m, PICK(s, kinds));
	if (lease_answer(m->lease, op, mount_now_ms(s, m), &res)) {
		s->totals.cached++;
		history_add_read(s, op, s->now_us, &res);
		watch_cache(s, m);
	} else if (m->requests[SLOT_READ].id == 0) {
		begin_request(s, m, SLOT_READ, *op);
		watch_read_asked(s, &m->requests[SLOT_READ]);
	}
}

static void cause_fault(struct sim *s, struct sim_mount *m);

static void lock_or_unlock(struct sim *s, struct sim_mount *m)
{
	const struct fs_op op = {m->locked ? FS_OP_UNLOCK : FS_OP_LOCK, .ino = FS_ROOT_INO};
	uint64_t now_ms = mount_now_ms(s, m);
	struct fs_result res;

	m->locked = false;
	if (!lease_answer(m->lease, &op, now_ms, &res)) {
		begin_request(s, m, SLOT_LOCK, op);
	} else if (op.kind == FS_OP_LOCK) {
		s->totals.local_locks++;
		m->locked = true;
		if (!store_lock_stays(s->newest, FS_ROOT_INO, res.value))
			sim_fail(s, "mount %td takes a lock that does not stay with it",
			         m - s->mounts);
		/* The worst moment for a fault is before the claim of a lock that is held long. */
		if (sim_chance(s, 20 * s->plan.mount_fault)) {
			m->unlock_at_us = s->now_us + rng_below(&s->rng, LONG_LOCK_US);
			cause_fault(s, m);
		}
	}
}

static void work(struct sim *s, struct sim_mount *m)
{
	static const enum fs_op_kind changes[] = {
	        FS_OP_MKNOD,   FS_OP_MKNOD,       FS_OP_PUT,      FS_OP_DELETE,
	        FS_OP_RENAME,  FS_OP_UNLINK,      FS_OP_LINK,     FS_OP_SETATTR,
	        FS_OP_RELEASE, FS_OP_ETCD_CHANGE, FS_OP_SETXATTR, FS_OP_REMOVE_OWNED};

	read_something(s, m);
	if (m->requests[SLOT_CHANGE].id == 0 && rng_permille(&s->rng, 150))
		begin_request(s, m, SLOT_CHANGE, choose_operation(s, m, PICK(s, changes)));
	if (m->requests[SLOT_LOCK].id == 0 && s->now_us >= m->unlock_at_us &&
	    rng_permille(&s->rng, m->locked ? 500 : 60))
		lock_or_unlock(s, m);
}

/* Connect to any node that says that it leads, even if there is a newer leader. */
static void look_for_leader(struct sim *s, struct sim_mount *m)
{
	const struct sim_node *v = &s->nodes[rng_below(&s->rng, s->plan.nodes)];

	if (!node_leads(v) ||
	    (m->leader.connection != 0 && raft_get_status(v->raft).term == m->leader.term))
		return;
	m->node = v->at;
	m->leader.term = raft_get_status(v->raft).term;
	m->leader.connection = ++m->last_id;
	m->leader.wants_lease = true;
	for (unsigned i = 0; i < MOUNT_SLOTS; i++)
		m->requests[i].send_at_us = 0;
}

static void cause_fault(struct sim *s, struct sim_mount *m)
{
	uint64_t us = rng_below(&s->rng, 3000 * s->plan.lease_ms), kind = rng_below(&s->rng, 7);

	sim_trace(s, "mount %td: fault of kind %llu for %llu ms", m - s->mounts, ull(kind),
	          ull(us / 1000));
	if (kind == 0)
		m->frozen_until_us = s->now_us + us;
	else if (kind <= 2)
		m->cut_until_us = s->now_us + us;
	else if (kind == 3)
		m->jumped_us += us;
	else if (kind == 4)
		m->leader.connection = 0;
	else if (kind == 5)
		m->leader.wants_lease = !m->leader.wants_lease; /* as behind a follower */
	else
		restart_mount(s, m);
}

/* ---- events ---- */

static void end_request(struct sim *s, struct sim_mount *m, struct mount_request *r,
                        const struct fs_result *res)
{
	r->id = 0;
	if (res->has_attr && r->op.kind != FS_OP_READ && r->op.kind != FS_OP_GETATTR)
		PICK(s, m->inos) = res->attr.ino;
	if (r->op.kind == FS_OP_SESSION_OPEN)
		m->leader.session = res->value;
	else if (r == &m->requests[SLOT_CLAIM])
		lease_claim_ended(m->lease, FS_ROOT_INO);
	else if (r->op.kind == FS_OP_LOCK)
		m->locked = res->err == 0;
	if (r == &m->requests[SLOT_READ]) {
		watch_read_answered(s, r, res);
		history_add_read(s, &r->op, r->called_us, res);
	}
}

static void take_reply(struct sim *s, struct sim_mount *m, const struct wire_reply *reply)
{
	struct mount_request *r = NULL;
	int err = reply->result.err;

	for (unsigned i = 0; i < MOUNT_SLOTS; i++)
		if (m->requests[i].id == reply->id)
			r = &m->requests[i];
	sim_trace(s, "mount %td: request %llu is answered %d", m - s->mounts, ull(reply->id), err);
	lease_take_reply(m->lease, r != NULL ? &r->op : NULL, reply);
	if (r == NULL || err == RFS_EBUSYLIMIT || err == -ENOSPC)
		return;
	if (err == RFS_ESESSION)
		restart_mount(s, m);
	else if (err == RFS_ENOTLEADER || err == RFS_EUNKNOWN || err == RFS_ESHUTDOWN)
		m->leader.connection = 0;
	else
		end_request(s, m, r, &reply->result);
}

static void take_timer(struct sim *s, struct sim_mount *m)
{
	sim_post(s, rng_between(&s->rng, 1000, 40000), SIM_MOUNT_TIMER, (unsigned)(m - s->mounts));
	if (m->leader.session != 0)
		work(s, m);
	if (s->now_us >= m->cut_until_us)
		look_for_leader(s, m);
	if (sim_chance(s, s->plan.mount_fault))
		cause_fault(s, m);
}

void mount_take(struct sim *s, struct sim_event *e)
{
	struct sim_mount *m = &s->mounts[e->who];

	if (!s->calm && s->now_us < m->frozen_until_us) {
		*sim_post(s, m->frozen_until_us - s->now_us, e->kind, e->who) = *e;
		free(e);
		return;
	}
	if (!s->calm && e->kind == SIM_MOUNT_TIMER) {
		take_timer(s, m);
	} else if (!s->calm && e->number == m->life) {
		if (e->wire.type == FRAME_REPLY)
			take_reply(s, m, e->wire.reply);
		else
			lease_take_revoke(m->lease, e->wire.revoke);
		watch_cache(s, m);
	}
	if (!s->calm)
		send_all(s, m);
	sim_event_free(e);
}
