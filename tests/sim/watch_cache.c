/* Checks the rule of leases after every applied entry and every message: whatever a mount could
 * answer from its cache now is equal to the newest state that any node has applied. With read=local,
 * it is equal to one state, which is not older than any result that the mount has had. */
#include <errno.h>
#include <xxhash.h>
#include "../../src/base/check.h"
#include "../../src/model/object.h"
#include "../../src/store/footprint.h"
#include "../../src/store/store.h"
#include "mount.h"

static uint64_t hash_result(const struct fs_result *res)
{
	if (res->err != 0)
		return (uint64_t)res->err;
	return XXH3_64bits_withSeed(res->data, res->data_len,
	                            XXH3_64bits(&res->attr, sizeof(res->attr)) + res->value);
}

static uint64_t read_newest(struct sim *s, const struct fs_op *op)
{
	struct fs_result res;

	rfs_check(store_read(s->newest, op, &res, NULL) == 0);
	return hash_result(&res);
}

/* ---- read=local ---- */

static bool is_same_read(const struct fs_op *a, const struct fs_op *b)
{
	return a->kind == b->kind && a->ino == b->ino && a->range.offset == b->range.offset &&
	       a->range.size == b->range.size && a->list.after == b->list.after &&
	       a->list.bytes_max == b->list.bytes_max && a->entry.parent == b->entry.parent &&
	       fs_str_cmp(a->entry.name, b->entry.name) == 0;
}

static void record_version(struct sim *s, struct read_versions *v, const struct fs_op *op)
{
	const struct read_version now = {store_applied(s->newest).index, read_newest(s, op)};

	if (!is_same_read(&v->op, op))
		*v = (struct read_versions){.op = *op};
	if (v->n == 0 || v->at[(v->n - 1) % MOUNT_VERSIONS].hash != now.hash)
		v->at[v->n++ % MOUNT_VERSIONS] = now;
}

/* The result after entry `index`; NULL: that is before the recorded ones. */
static const struct read_version *find_version(const struct read_versions *v, uint64_t index)
{
	for (uint64_t i = v->n; i-- > 0 && v->n - i <= MOUNT_VERSIONS;)
		if (v->at[i % MOUNT_VERSIONS].index <= index)
			return &v->at[i % MOUNT_VERSIONS];
	return NULL;
}

static void watch_local_cache(struct sim_mount *m)
{
	struct sim *s = m->host->sim;
	const struct read_version *wanted;
	struct fs_result res;

	for (size_t i = 0; i < MOUNT_READS; i++) {
		const struct fs_op *op = &m->reads[i];

		if (op->kind == FS_OP_NONE)
			continue;
		record_version(s, &m->versions[i], op);
		if (!client_answer_cached(m->host->client, op, &res))
			continue;
		s->totals.local_cached++;
		wanted = find_version(&m->versions[i], res.index);
		if (res.index < m->index_seen)
			sim_fail(s, "the cache of %s shows entry %llu, after a result with entry %llu",
			         m->host->name, ull(res.index), ull(m->index_seen));
		if (wanted != NULL ? wanted->hash != hash_result(&res) : !EXCUSED(OLD_RESULTS_ARE_FORGOTTEN))
			sim_fail(s, "the cache of %s has another result of %s than entry %llu",
			         m->host->name, fs_op_name(op->kind), ull(res.index));
	}
	if (store_session_caches(s->newest, client_session(m->host->client)))
		sim_fail(s, "changes can wait for %s, although it has read=local", m->host->name);
}

void watch_local_answered(const struct mount_request *r, const struct fs_result *res)
{
	struct sim_mount *m = r->mount;

	if (r == &m->read && res->index != 0 && res->index < r->index_seen)
		sim_fail(m->host->sim, "a read of %s shows entry %llu, after a result with entry %llu",
		         m->host->name, ull(res->index), ull(r->index_seen));
	if (res->index > m->index_seen)
		m->index_seen = res->index;
}

/* ---- cache leases ---- */

/* Whether the chmod or chown `op` would alter more than the ctime in the newest state. */
static bool would_alter(struct sim *s, const struct fs_op *op)
{
	const struct fs_op read = {FS_OP_GETXATTR, .ino = op->ino, .xattr.name = FS_STR("security.capability")};
	struct object_inode n = {0};
	struct fs_result res;

	(void)store_get_cacheable(s->newest, op->ino, &n);
	if (n.attr.ino == 0 || (S_ISDIR(n.attr.mode) && !n.stays_if_empty))
		return true;
	if (op->attr.valid == FS_SET_MODE)
		return op->attr.mode != n.attr.mode;
	rfs_check(store_read(s->newest, &read, &res, NULL) == 0);
	return op->attr.uid != n.attr.uid || res.err == 0 || (S_ISREG(n.attr.mode) && (n.attr.mode & S_ISUID) != 0);
}

static void watch_chmod(struct sim *s, struct sim_mount *m)
{
	if (m->chmod.kind == FS_OP_NONE || !client_alters_nothing(m->host->client, &m->chmod))
		return;
	if (would_alter(s, &m->chmod))
		sim_fail(s, "%s would not send a chmod or chown that alters inode %llu", m->host->name,
		         ull(m->chmod.ino));
	m->has_skipped_since = true;
}

static void check_abandoned_change(struct sim *s, const struct sim_mount *m, const struct store_cmd *cmd,
                                   const struct fs_result *res)
{
	const bool is_abandoned = cmd->op->kind == FS_OP_SETATTR && m->abandoned_atime_ns != 0 &&
	                          cmd->op->attr.atime_ns == m->abandoned_atime_ns;

	if (is_abandoned && m->has_skipped_since && res->err == 0 && load_is_new_command(s, cmd, res))
		sim_fail(s, "entry %llu makes an abandoned change of %s after a later chmod that was not sent",
		         ull(res->index), m->host->name);
}

void watch_cache(void *mount)
{
	struct sim_mount *m = mount;
	struct client *c = m->host->client;
	struct sim *s = m->host->sim;
	struct client_info info;
	struct fs_result res;

	if (m->is_local && EXCUSED(STALE_READ_IS_OLD)) {
		watch_local_cache(m);
		return;
	}
	for (const struct fs_op *op = m->reads; op < m->reads + MOUNT_READS; op++)
		if (client_answer_cached(c, op, &res) && hash_result(&res) != read_newest(s, op))
			sim_fail(s, "%s has an old result of %s in its cache after entry %llu",
			         m->host->name, fs_op_name(op->kind),
			         ull(store_applied(s->newest).index));
	watch_chmod(s, m);
	if (client_session(c) == 0 || store_session_known(s->newest, client_session(c)))
		return;
	client_get_info(c, &info);
	if (info.cache.left_ms > 0)
		sim_fail(s, "%s has a lease, but its session has ended", m->host->name);
}

/* `cmd` is a LOCK of the mounts' lock, with the result `err`. While the session of `m` lives, its
 * process keeps the lock, even if the mount gave it out without asking the leader. */
static void check_lock(struct sim *s, struct sim_mount *m, const struct store_cmd *cmd, int err)
{
	uint64_t session = client_session(m->host->client);

	if (!m->locked || !store_session_known(s->newest, session))
		return;
	if (cmd->session != session && err == 0)
		sim_fail(s, "session %llu gets the lock that a process on mount %td still holds",
		         ull(cmd->session), m - s->mounts);
	if (cmd->session == session && object_op_is_claim(cmd->op) &&
	    (err == -ESTALE || err == -EAGAIN))
		sim_fail(s, "mount %td cannot claim the lock that its process holds",
		         m - s->mounts);
}

void watch_cache_applied(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	for (unsigned i = 0; i < s->plan.mounts && cmd != NULL; i++) {
		check_abandoned_change(s, &s->mounts[i], cmd, res);
		watch_cache(&s->mounts[i]);
		if (cmd->op->kind == FS_OP_SETATTR && cmd->op->attr.mtime_ns != 0 &&
		    cmd->op->attr.mtime_ns == s->mounts[i].refused_mtime_ns && res->err == 0)
			sim_fail(s, "entry %llu makes a change that was refused to mount %u",
			         ull(res->index), i);
		if (cmd->op->kind == FS_OP_LOCK && cmd->op->ino == s->loads[LOAD_MOUNTS].ino &&
		    load_is_new_command(s, cmd, res))
			check_lock(s, &s->mounts[i], cmd, res->err);
	}
}

void watch_read_asked(struct sim *s, struct mount_request *r)
{
	r->index = store_applied(s->newest).index;
	r->truth = read_newest(s, &r->op);
}

/* Under a lease, a leader may answer from an older state, if that state gives the same result. */
void watch_read_answered(struct sim *s, const struct mount_request *r, const struct fs_result *res)
{
	if (res->index < r->index && hash_result(res) != r->truth)
		sim_fail(
		        s,
		        "a mount's %s shows entry %llu, but entry %llu was applied before it began",
		        fs_op_name(r->op.kind), ull(res->index), ull(r->index));
}
