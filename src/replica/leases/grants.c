/* Renews the leases of mounts, and allows them to cache results. */
#include "grants.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../model/exact.h"
#include "../../store/past.h"
#include "attachments.h"
#include "range_rights.h"
#include "standby_mounts.h"

#define CHANGE_ITEMS_MAX 16u /* the reply to a change grants at most this many objects */
/* Limits of one reply to a wire_prefetch. */
#define PREFETCH_NAMES_MAX 256u
#define PREFETCH_BYTES_MAX (512u << 10)
#define LISTED_NAME_BYTES  144u /* of a typical name in a listing */
/* Lookups in a larger directory are no sign of a walk, unless a program has listed it. */
#define UNLISTED_NAMES_MAX 4096u

struct grants {
	struct core *core;
	struct leases *leases;
	struct readers *readers;
	struct gate *gate;
	/* Of the current reply: */
	const struct replica_client *client;
	uint64_t at; /* wire_grant.at */
	struct buf inodes, entries;
	struct attachments attachments;
	uint64_t names_left, bytes_left; /* for `entries` and their contents */
	/* Copies, because the store's next read overwrites its result. */
	struct buf result, listing;
};

struct grants *grants_new(struct core *core, struct leases *leases, struct readers *readers,
                          struct gate *gate)
{
	struct grants *gr = mem_zalloc(sizeof(*gr));

	gr->core = core;
	gr->leases = leases;
	gr->readers = readers;
	gr->gate = gate;
	return gr;
}

void grants_free(struct grants *gr)
{
	buf_free(&gr->inodes);
	buf_free(&gr->entries);
	attachments_free(&gr->attachments);
	buf_free(&gr->result);
	buf_free(&gr->listing);
	free(gr);
}

/* ---- objects ---- */

static bool read_as_mount(const struct grants *gr, struct fs_op op, struct fs_result *res)
{
	op.at = gr->at;
	return store_read_as(core_store(gr->core), client_caller(gr->client), &op, res, NULL) ==
	               0 &&
	       res->err == 0;
}

/* In a reply about the past, the mount already holds the only object. */
static bool is_contended(const struct grants *gr, uint64_t object, uint64_t session)
{
	return gr->at == 0 && gate_is_contended(gr->gate, object, session);
}

static bool add_holder(struct grants *gr, struct lease *l, uint64_t object)
{
	return gr->at != 0 ||
	       (!gate_is_pinned(gr->gate, object) && leases_add_holder(gr->leases, l, object));
}

static bool grant_object(struct grants *gr, struct lease *l, uint64_t session, uint64_t object)
{
	return !is_contended(gr, object, session) && add_holder(gr, l, object);
}

static enum access_level level_of_mount(const struct grants *gr, uint64_t ino)
{
	const enum access_level level =
	        store_level_of_inode(core_store(gr->core), client_view(gr->client), ino);

	return level == ACCESS_WRITE && is_reader(gr->client) ? ACCESS_READ : level;
}

/* A mount concludes from the attributes that a file is empty, or has no extended attributes. But the history may only
 * lack them. */
static bool get_old_inode(const struct grants *gr, uint64_t ino, struct object_inode *n)
{
	struct fs_result res;

	if (!read_as_mount(gr, (struct fs_op){FS_OP_GETATTR, .ino = ino}, &res))
		return false;
	*n = (struct object_inode){res.attr, .entries = UINT64_MAX};
	n->has_xattrs = n->attr.owner != 0 || n->attr.ttl_s != 0 ||
	                !read_as_mount(gr, (struct fs_op){FS_OP_LISTXATTR, .ino = ino}, &res) ||
	                res.data_len > 0;
	return !S_ISREG(n->attr.mode) ||
	       read_as_mount(gr, (struct fs_op){FS_OP_READ, .ino = ino, .range.size = 1}, &res);
}

/* Read the attributes from the state machine: a retried change returns an outdated result. */
static bool get_grantable(const struct grants *gr, uint64_t ino, struct object_inode *n)
{
	enum access_level level;

	if (gr->at != 0)
		return get_old_inode(gr, ino, n);
	level = level_of_mount(gr, ino);
	if (level == ACCESS_NONE || gate_is_pinned(gr->gate, object_of_inode(ino)) ||
	    !store_get_cacheable(core_store(gr->core), ino, n))
		return false;
	n->attr.limit = level < ACCESS_WRITE ? level : 0;
	if (level < ACCESS_READ) /* the mount must not conclude that a hidden name is absent */
		n->entries = UINT64_MAX;
	return true;
}

static bool grant_unless_pinned(struct grants *gr, struct lease *l, uint64_t ino)
{
	struct object_inode n;

	if (!get_grantable(gr, ino, &n) || !add_holder(gr, l, object_of_inode(ino)))
		return false;
	object_inode_put(&gr->inodes, &n);
	return true;
}

static bool grant_inode(struct grants *gr, struct lease *l, uint64_t session, uint64_t ino)
{
	return !is_contended(gr, object_of_inode(ino), session) &&
	       grant_unless_pinned(gr, l, ino);
}

static void begin_grant(struct grants *gr, const struct replica_client *c)
{
	buf_clear(&gr->inodes);
	buf_clear(&gr->entries);
	gr->client = c;
	gr->at = 0;
}

static void finish_grant(struct grants *gr, struct lease *l, struct wire_grant *grant)
{
	grant->inodes = gr->inodes.data;
	grant->inodes_len = (uint32_t)gr->inodes.len;
	grant->entries = gr->entries.data;
	grant->entries_len = (uint32_t)gr->entries.len;
	grant->at = gr->at;
	if (grant->result || grant->inodes_len > 0 || grant->entries_len > 0)
		leases_stamp(l, grant);
}

/* ---- prefetching ---- */

static bool wants_contents(const struct wire_prefetch *ask, const struct fs_attr *attr)
{
	return (S_ISREG(attr->mode) || S_ISLNK(attr->mode)) && attr->size > 0 &&
	       attr->size <= ask->file_bytes_max && attr->size <= ask->bytes_max &&
	       attr->size <= PREFETCH_BYTES_MAX;
}

/* Grant a name together with its inode, if both may be granted. Returns false if
 * the reply has no room for the contents. */
static bool grant_entry(struct grants *gr, struct lease *l, const struct wire_lease *report,
                        struct object_entry e, uint64_t ino)
{
	struct fs_op read = {FS_OP_READLINK, .ino = ino};
	struct fs_result res;
	bool with_contents;

	if (is_contended(gr, object_of_inode(ino), report->session) ||
	    !get_grantable(gr, ino, &e.inode))
		return true;
	with_contents = wants_contents(&report->prefetch, &e.inode.attr);
	if (with_contents && e.inode.attr.size > gr->bytes_left)
		return false;
	if (!grant_object(gr, l, report->session, object_of_name(e.dir, e.name)) ||
	    !add_holder(gr, l, object_of_inode(ino)))
		return true;
	if (S_ISREG(e.inode.attr.mode))
		read = (struct fs_op){FS_OP_READ, .ino = ino, .range.size = e.inode.attr.size};
	if (with_contents && read_as_mount(gr, read, &res))
		e.contents = (struct fs_str){res.data, res.data_len};
	gr->bytes_left -= e.contents.len;
	object_entry_put(&gr->entries, &e);
	return true;
}

/* Grant the next entries of a directory. Returns the cookie at which to continue; 0: there are no more. */
static uint64_t grant_batch(struct grants *gr, struct lease *l, const struct wire_lease *report)
{
	const struct wire_prefetch *ask = &report->prefetch;
	uint64_t after = ask->after;
	const struct fs_op list = {FS_OP_READDIR, FS_F_NAMES, ask->dir,
	                           .list = {after, gr->names_left * LISTED_NAME_BYTES}};
	struct object_inode dir;
	struct fs_result res;
	struct fs_dirent d;
	struct reader r;

	if (gr->at == 0 && (!store_get_cacheable(core_store(gr->core), ask->dir, &dir) ||
	    (dir.entries > UNLISTED_NAMES_MAX && !ask->is_listed)))
		return 0;
	if (!read_as_mount(gr, list, &res))
		return 0;
	buf_clear(&gr->listing);
	buf_put(&gr->listing, res.data, res.data_len);
	for (r = reader_of(gr->listing.data, gr->listing.len); fs_dirent_next(&r, &d);
	     after = d.cookie) {
		const struct object_entry e = {ask->dir, .name = d.name};

		if (gr->names_left == 0 || !grant_entry(gr, l, report, e, d.attr.ino)) {
			gr->names_left = 0;
			return after;
		}
		gr->names_left--;
	}
	return res.value == 1 ? 0 : after;
}

static void grant_siblings(struct grants *gr, struct lease *l, const struct wire_lease *report)
{
	struct wire_lease next = *report;

	next.prefetch.after = 0;
	next.prefetch.is_listed = false;
	for (size_t i = 0; i < report->prefetch.n_siblings && gr->names_left > 0; i++) {
		next.prefetch.dir = report->prefetch.siblings[i];
		(void)grant_batch(gr, l, &next);
	}
}

/* Grant what the mount has asked for besides the result of its read. */
static void grant_prefetch(struct grants *gr, struct lease *l, const struct wire_lease *report,
                           const struct fs_op *op, struct wire_reply *reply)
{
	const struct wire_prefetch *ask = &report->prefetch;
	const struct fs_result *res = &reply->result;

	gr->bytes_left = min_u64(ask->bytes_max, PREFETCH_BYTES_MAX);
	gr->names_left = min_u64(ask->names_max, PREFETCH_NAMES_MAX);
	if (ask->dir != 0)
		reply->grant.next_after = grant_batch(gr, l, report);
	if (op->kind == FS_OP_LOOKUP && res->err == 0 && wants_contents(ask, &res->attr))
		(void)grant_entry(gr, l, report,
		                  (struct object_entry){op->entry.parent, .name = op->entry.name},
		                  res->attr.ino);
	if (ask->dir != 0 && reply->grant.next_after == 0)
		grant_siblings(gr, l, report);
	for (size_t i = 0; ask->dir == 0 && i < ask->n_siblings; i++)
		(void)grant_inode(gr, l, report->session, ask->siblings[i]);
}

/* ---- reads ---- */

static void renew_lease(struct grants *gr, struct replica_client *c,
                        const struct wire_lease *report, struct wire_grant *grant)
{
	struct lease *l = NULL;

	if (!core_leads(gr->core) || report->term != core_status(gr->core).term ||
	    !outline_session_caches(core_outline(gr->core), report->session) ||
	    gate_session_is_ending(gr->gate, report->session))
		return;
	if (standby_mounts_refuse_lease(gr->core, client_caller(c).id)) {
		grant->epoch = report->epoch;
		grant->pause_ms = core_opts(gr->core)->lease_ms;
	} else if (!is_reader(c)) {
		grant->lease_ms = core_opts(gr->core)->lease_ms;
		l = leases_renew(gr->leases, c, report, grant->lease_ms, NULL);
	} else if (gate_is_open(gr->gate)) {
		/* Otherwise a change could wait for the reader's old lease, and then for its new one. */
		l = readers_renew(gr->readers, c, report, grant);
	}
	if (l == NULL)
		return;
	grant->asked_ms = report->asked_ms;
	leases_stamp(l, grant);
}

/* The next change can drop a pending point unannounced. */
static bool is_lasting(const struct grants *gr, const struct fs_op *op, const struct fs_result *res)
{
	struct reader r = reader_of(res->data, res->data_len);
	struct store_point stored;
	struct past_point found;

	if (op->kind == FS_OP_PAST_FIND)
		return res->err == 0 && past_point_next(&r, &found) && found.kind != PAST_PENDING;
	if (res->err != 0 && res->err != -ENOENT && res->err != -ENODATA)
		return false;
	return (op->at & EXACT_BETWEEN) != 0 ||
	       (store_get_point_after(core_store(gr->core), op->at - 1, &stored) &&
	        stored.index == op->at);
}

/* Let the mount hold the past, if it may cache this result. */
static bool grant_past(struct grants *gr, struct lease *l, const struct fs_op *op,
                       const struct fs_result *res)
{
	if (!is_lasting(gr, op, res) || !add_holder(gr, l, object_of_past()))
		return false;
	gr->at = op->kind == FS_OP_PAST_FIND ? PAST_NOW : op->at;
	return true;
}

void grants_for_read(struct grants *gr, struct replica_client *c, const struct wire_lease *report,
                     const struct fs_op *op, struct wire_reply *reply)
{
	struct lease *l = leases_find(gr->leases, c, report);
	const bool prefetches = report->prefetch.bytes_max != 0 && op->kind != FS_OP_PAST_FIND;
	struct fs_result *res = &reply->result;
	struct wire_grant *grant = &reply->grant;

	if (op->kind == FS_OP_RENEW)
		renew_lease(gr, c, report, grant);
	if (l == NULL || res->err == -EACCES)
		return;
	begin_grant(gr, c);
	if (report->caches_past && object_read_is_of_past(op) ? !grant_past(gr, l, op, res)
	                                                      : !object_read_is_cacheable(op))
		return;
	if (prefetches || gr->at != 0) {
		buf_clear(&gr->result);
		buf_put(&gr->result, res->data, res->data_len);
		res->data = gr->result.data;
	}
	if (op->kind == FS_OP_PAST_FIND) {
		grant->result = true;
	} else if (object_read_insists(op)) {
		grant->result = grant_unless_pinned(gr, l, op->ino);
	} else if (op->kind != FS_OP_LOOKUP) {
		grant->result = grant_inode(gr, l, report->session, op->ino);
	} else if (res->err == 0 || res->err == -ENOENT) {
		grant->result = grant_object(gr, l, report->session,
		                             object_of_name(op->entry.parent, op->entry.name));
		if (res->err == 0)
			(void)grant_inode(gr, l, report->session, res->attr.ino);
	}
	if (prefetches)
		grant_prefetch(gr, l, report, op, reply);
	finish_grant(gr, l, grant);
	if (prefetches)
		attachments_add(core_store(gr->core), client_caller(c),
		                report->prefetch.listed_names_max,
		                op->kind == FS_OP_READDIR ? op->ino : 0, &gr->attachments, grant);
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

bool grants_delay_read(struct grants *gr, const struct fs_op *op)
{
	return !range_rights_allow_read(gr->core, gr->leases, gr->gate, op);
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

	if (c != NULL && c->listed_index != 0) /* read=local */
		client_grant_changed_inode(c, op->ino, reply);
	if (l == NULL || res->err != 0)
		return;
	reply->grant.previous_version = store_previous_version(core_store(gr->core), res->attr.ino, res->index);
	begin_grant(gr, c);
	for (size_t i = 0; i < f->n && i < CHANGE_ITEMS_MAX; i++)
		if (object_is_inode(f->items[i].object))
			(void)grant_inode(gr, l, report->session, f->items[i].object);
	if (op->kind == FS_OP_MKNOD)
		(void)grant_inode(gr, l, report->session, res->attr.ino);
	reply->grant.result = grant_names(gr, l, report->session, op, res);
	if (object_wanted_by_unlock(op) != 0 && level_of_mount(gr, op->ino) == ACCESS_WRITE)
		reply->grant.result = range_rights_may_grant(gr->core, gr->leases, gr->gate, l, op, res) &&
		                      grant_object(gr, l, report->session, object_wanted_by_unlock(op));
	if (op->kind == FS_OP_UNLOCK && object_op_is_flock(op) &&
	    store_lock_stays(core_store(gr->core), op->ino, res->index) &&
	    level_of_mount(gr, op->ino) == ACCESS_WRITE)
		reply->grant.result = grant_object(gr, l, report->session, object_of_lock(op->ino));
	finish_grant(gr, l, &reply->grant);
}
