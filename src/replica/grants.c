/* Renews the leases of mounts, and allows them to cache results. */
#include "grants.h"

#include <errno.h>
#include <stdlib.h>
#include "../base/mem.h"

#define CHANGE_ITEMS_MAX 16u /* the reply to a change grants at most this many objects */

struct grants {
	struct core *core;
	struct leases *leases;
	struct gate *gate;
	uint32_t lease_ms;
	/* Of the current reply: */
	struct buf inodes;
	const struct access_view *view;
};

struct grants *grants_new(struct core *core, struct leases *leases, struct gate *gate,
                          const struct replica_opts *opts)
{
	struct grants *gr = mem_zalloc(sizeof(*gr));

	gr->core = core;
	gr->leases = leases;
	gr->gate = gate;
	gr->lease_ms = opts->lease_ms;
	return gr;
}

void grants_free(struct grants *gr)
{
	buf_free(&gr->inodes);
	free(gr);
}

/* ---- objects ---- */

static bool may_grant(const struct grants *gr, uint64_t object, uint64_t session)
{
	return !gate_is_pinned(gr->gate, object) && !gate_is_contended(gr->gate, object, session);
}

static bool grant_object(struct grants *gr, struct lease *l, uint64_t session, uint64_t object)
{
	return may_grant(gr, object, session) && leases_add_holder(gr->leases, l, object);
}

static enum access_level level_of_mount(const struct grants *gr, uint64_t ino)
{
	return store_level_of_inode(core_store(gr->core), gr->view, ino);
}

/* Read the attributes from the state machine: a retried change returns an outdated result. */
static bool grant_unless_pinned(struct grants *gr, struct lease *l, uint64_t ino)
{
	const enum access_level level = level_of_mount(gr, ino);
	struct object_inode n;

	if (level == ACCESS_NONE || gate_is_pinned(gr->gate, object_of_inode(ino)) ||
	    !store_get_cacheable(core_store(gr->core), ino, &n) ||
	    !leases_add_holder(gr->leases, l, object_of_inode(ino)))
		return false;
	n.attr.limit = level < ACCESS_WRITE ? level : 0;
	if (level < ACCESS_READ) /* the mount must not conclude that a hidden name is absent */
		n.entries = UINT64_MAX;
	object_inode_put(&gr->inodes, &n);
	return true;
}

static bool grant_inode(struct grants *gr, struct lease *l, uint64_t session, uint64_t ino)
{
	return !gate_is_contended(gr->gate, object_of_inode(ino), session) &&
	       grant_unless_pinned(gr, l, ino);
}

static void begin_grant(struct grants *gr, const struct replica_client *c)
{
	buf_clear(&gr->inodes);
	gr->view = client_view(c);
}

static void finish_grant(struct grants *gr, struct lease *l, struct wire_grant *grant)
{
	grant->inodes = gr->inodes.data;
	grant->inodes_len = (uint32_t)gr->inodes.len;
	if (grant->result || grant->inodes_len > 0)
		leases_stamp(l, grant);
}

/* ---- reads ---- */

static void renew_lease(struct grants *gr, struct replica_client *c,
                        const struct wire_lease *report, struct wire_grant *grant)
{
	struct lease *l;

	if (!core_leads(gr->core) || report->term != core_status(gr->core).term ||
	    !store_session_caches(core_store(gr->core), report->session) ||
	    gate_session_is_ending(gr->gate, report->session) ||
	    (l = leases_renew(gr->leases, c, report, gr->lease_ms, NULL)) == NULL)
		return;
	grant->asked_ms = report->asked_ms;
	grant->lease_ms = gr->lease_ms;
	leases_stamp(l, grant);
}

void grants_for_read(struct grants *gr, struct replica_client *c, const struct wire_lease *report,
                     const struct fs_op *op, struct wire_reply *reply)
{
	struct lease *l = leases_find(gr->leases, c, report);
	const struct fs_result *res = &reply->result;
	struct wire_grant *grant = &reply->grant;

	if (op->kind == FS_OP_RENEW)
		renew_lease(gr, c, report, grant);
	if (l == NULL || !object_read_is_cacheable(op) || res->err == -EACCES)
		return;
	begin_grant(gr, c);
	if (object_read_insists(op)) {
		grant->result = grant_unless_pinned(gr, l, op->ino);
	} else if (op->kind != FS_OP_LOOKUP) {
		grant->result = grant_inode(gr, l, report->session, op->ino);
	} else if (res->err == 0 || res->err == -ENOENT) {
		grant->result = grant_object(gr, l, report->session,
		                             object_of_name(op->entry.parent, op->entry.name));
		if (res->err == 0)
			(void)grant_inode(gr, l, report->session, res->attr.ino);
	}
	finish_grant(gr, l, grant);
}

static bool is_settled(const struct grants *gr, uint64_t ino)
{
	struct object_inode n;

	return !gate_is_pinned(gr->gate, object_of_inode(ino)) &&
	       store_get_cacheable(core_store(gr->core), ino, &n);
}

bool grants_cover_read(const struct grants *gr, const struct replica_client *c,
                       const struct wire_request *q, const struct fs_result *res)
{
	const struct fs_op *op = &q->op;

	if (res != NULL)
		return op->kind != FS_OP_LOOKUP || res->err == -ENOENT ||
		       (res->err == 0 && is_settled(gr, res->attr.ino));
	if (!q->lease.is_valid || !object_read_is_cacheable(op) ||
	    leases_find(gr->leases, c, &q->lease) == NULL)
		return false;
	return op->kind == FS_OP_LOOKUP
	               ? !gate_is_pinned(gr->gate, object_of_name(op->entry.parent, op->entry.name))
	               : is_settled(gr, op->ino);
}

/* ---- changes ---- */

/* The stored reply to a repeated change grants no name, because the name may have changed since. */
static bool grant_names(struct grants *gr, struct lease *l, uint64_t session,
                        const struct fs_op *op, const struct fs_result *res)
{
	const bool is_repeated = res->index != store_applied(core_store(gr->core)).index;
	struct object_name names[OBJECT_NAMES_MAX];
	const size_t n = is_repeated ? 0 : object_names_after(op, res, names);

	for (size_t i = 0; i < n; i++)
		if (!grant_object(gr, l, session, object_of_name(names[i].dir, names[i].name)))
			return false;
	return n > 0;
}

void grants_for_change(struct grants *gr, struct replica_client *c, const struct wire_lease *report,
                       const struct fs_op *op, const struct footprint *f, struct wire_reply *reply)
{
	struct lease *l = leases_find(gr->leases, c, report);
	const struct fs_result *res = &reply->result;

	if (l == NULL || res->err != 0)
		return;
	begin_grant(gr, c);
	for (size_t i = 0; i < f->n && i < CHANGE_ITEMS_MAX; i++)
		if (object_is_inode(f->items[i].object))
			(void)grant_inode(gr, l, report->session, f->items[i].object);
	if (op->kind == FS_OP_MKNOD)
		(void)grant_inode(gr, l, report->session, res->attr.ino);
	reply->grant.result = grant_names(gr, l, report->session, op, res);
	if (op->kind == FS_OP_UNLOCK &&
	    store_lock_stays(core_store(gr->core), op->ino, res->index) &&
	    level_of_mount(gr, op->ino) == ACCESS_WRITE)
		reply->grant.result = grant_object(gr, l, report->session, object_of_lock(op->ino));
	finish_grant(gr, l, &reply->grant);
}
