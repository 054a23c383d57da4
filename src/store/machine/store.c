/* Open and close the store, apply commands, commit and flush. */
#include "../keys/keys.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"

struct store_flush {
	struct store *s;
	struct engine_layers layers;
	struct raft_pos pos; /* of the last entry in them */
	bool written;
	struct rfs_err err;
};

static void drop_flush(struct store *s)
{
	if (s->flush != NULL)
		engine_release(s->e, &s->flush->layers, s->flush->written);
	free(s->flush);
	s->flush = NULL;
}

/* ---- open and close ---- */

int store_give_failure(const struct store *s, struct rfs_err *err)
{
	if (err != NULL)
		*err = s->fail;
	return s->fail.code;
}

static int create_state(struct store *s)
{
	int empty = engine_is_empty(s->e, &s->fail);

	if (empty == 0)
		return store_fail(
		        s, RFS_ECORRUPT,
		        "damaged: the store contains records, but its main record (M) is missing");
	s->m.version = STORE_FORMAT;
	if (empty > 0)
		store_inode_make_root(s);
	return store_status(s);
}

/* Read the main record, which describes the store. 0: there is none, because the store is new. */
static int load_meta(struct store *s)
{
	struct record_key k = record_key(RECORD_META, 0, 0);
	struct engine_bytes v;
	const char *bad;
	int rc = store_state_get(s, &k, &v);

	if (rc <= 0)
		return rc;
	bad = record_get_meta(v, &s->m);
	if (bad != NULL)
		return store_fail_record(s, record_key_bytes(&k), bad);
	if (s->m.version != STORE_FORMAT)
		return store_fail(s, RFS_EVERSION,
		                  "the store has the newer or unknown format %llu; this program "
		                  "reads format %u",
		                  (unsigned long long)s->m.version, STORE_FORMAT);
	s->committed = s->m.applied;
	if (!s->engine_borrowed) /* the caller's engine can contain commits that are not flushed */
		s->durable = s->committed;
	return 1;
}

/* Build the tables in memory from the records: first the sessions, then their replies and locks. */
static int load_tables(struct store *s)
{
	static const struct {
		enum record_kind kind;
		store_record_fn *load;
	} tables[] = {
	        {RECORD_VERSION, store_version_load},       {RECORD_SESSION, store_session_load},
	        {RECORD_REPLY, store_reply_load},           {RECORD_QUOTA, store_quota_load},
	        {RECORD_LINGER, store_linger_load},         {RECORD_LOCK, store_lock_load},
	        {RECORD_MEMBERSHIP, store_membership_load}, {RECORD_ROSTER, store_roster_load},
	        {RECORD_DEPARTING, store_departing_load},   {RECORD_STEADY, store_steady_load},
	};

	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
		struct record_key prefix = record_prefix(tables[i].kind);

		if (store_each_record(s, &prefix, tables[i].load, NULL) != 0)
			return STORE_FAILED;
	}
	return store_queue_load(s, &s->freeing, RECORD_FREEING, 0) != 0
	               ? STORE_FAILED
	               : store_queue_load(s, &s->aside, RECORD_DENTRY, STORE_ASIDE);
}

static int load_state(struct store *s)
{
	int rc = load_meta(s);

	if (rc < 0 || load_tables(s) != 0 || store_history_load(s) != 0)
		return STORE_FAILED;
	return rc == 0 ? create_state(s) : 0;
}

static int open_engine(struct store *s, const char *dir, struct rfs_err *err)
{
	int rc;

	s->engine_borrowed = s->opts.engine != NULL;
	if (s->engine_borrowed) {
		s->e = s->opts.engine;
		return 0;
	}
	if (s->opts.open_engine != NULL) {
		s->e = s->opts.open_engine();
		return 0;
	}
	s->dir = mem_strdup(dir);
	if (s->opts.read_only)
		return engine_rocks_open(&s->e, dir, true, err);
	rc = store_place_recover(dir, err);
	if (rc == 0)
		rc = engine_rocks_open(&s->e, dir, false, err);
	/* Delete an incomplete import. No process still needs it, as none had the store open. */
	return rc == 0 ? store_place_remove(dir, STORE_IMPORT_SUFFIX, err) : rc;
}

static void free_store(struct store *s)
{
	store_session_free_all(s);
	store_linger_undo(s, 0);
	store_departing_free_all(s);
	store_locks_free_all(s);
	store_history_free(s);
	store_paths_free(s);
	buf_free(&s->old.value);
	buf_free(&s->value);
	buf_free(&s->rec);
	buf_free(&s->out);
	buf_free(&s->chunk);
	buf_free(&s->membership);
	buf_free(&s->roster);
	free(s->dir);
	free(s);
}

int store_open(struct store **out, const char *dir, const struct store_opts *opts,
               struct rfs_err *err)
{
	struct store *s = mem_zalloc(sizeof(*s));
	int rc;

	s->opts = *opts;
	s->version = FS_VERSION_MIN;
	if (s->opts.version_max == 0)
		s->opts.version_max = FS_VERSION_MAX;
	s->dentry_hash_mask = STORE_DENTRY_HASH_MASK;
	s->read_budget = STORE_READ_BUDGET;
	s->freed_max = STORE_FREED_MAX;
	s->freed_at_once = STORE_FREED_AT_ONCE;
	s->freed_beside = STORE_FREED_BESIDE;
	s->tree_at_once = STORE_TREE_AT_ONCE;
	s->tree_freed_max = STORE_TREE_FREED_MAX;
	s->tree_beside = STORE_TREE_BESIDE;
	s->keys_at_once = STORE_KEYS_AT_ONCE;
	rc = open_engine(s, dir, err);
	if (rc == 0 && opts->memory_bytes != 0)
		engine_set_memory(s->e, opts->memory_bytes);
	if (rc == 0 && (load_state(s) != 0 || (!opts->read_only && store_commit(s, NULL) != 0)))
		rc = store_give_failure(s, err);
	if (rc == 0) {
		*out = s;
		return 0;
	}
	if (s->e != NULL && !s->engine_borrowed)
		engine_close(s->e);
	free_store(s);
	return rc;
}

void store_close(struct store *s)
{
	if (s == NULL)
		return;
	rfs_check(!s->flushing && s->snapshots == 0);
	drop_flush(s);
	engine_rollback(s->e, 0);
	store_history_save(s);
	if (!s->engine_borrowed)
		engine_close(s->e);
	else
		(void)engine_flush(s->e, NULL);
	free_store(s);
}

void store_abandon(struct store *s)
{
	rfs_check(s->engine_borrowed && s->snapshots == 0);
	drop_flush(s);
	engine_rollback(s->e, 0);
	free_store(s);
}

struct store *store_reader_open(struct store *s)
{
	struct store *reader = mem_zalloc(sizeof(*reader));

	reader->e = engine_reader_open(s->e);
	reader->dir = s->dir != NULL ? mem_strdup(s->dir) : NULL;
	reader->m = s->m;
	reader->opts.version_max = s->opts.version_max;
	reader->dentry_hash_mask = s->dentry_hash_mask;
	reader->read_budget = STORE_READER_BUDGET;
	return reader;
}

void store_reader_close(struct store *reader)
{
	engine_reader_close(reader->e);
	free_store(reader);
}

/* ---- apply ---- */

/* The operation TRIM, which the leader adds to the log when it is time to free removed files. */
static int execute_trim(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	(void)res;
	if (s->session != 0)
		return -EINVAL;
	store_linger_trim(s, op->age_ms < UINT64_MAX / 1000000 ? op->age_ms * 1000000 : UINT64_MAX,
	                  STORE_LINGER_TRIMMED_MAX);
	store_departing_finish_some(s);
	store_tree_free_some(s, s->tree_freed_max);
	store_content_free_some(s, STORE_FREED_TRIMMED);
	return 0;
}

/* Leases and the reports of mounts are not part of the state machine. */
static int execute_renew(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	(void)s;
	(void)op;
	(void)res;
	return 0;
}

static int execute(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	switch (op->kind) {
	case FS_OP_SESSION_OPEN: return store_op_session_open(s, op, res);
	case FS_OP_SESSION_CLOSE: return store_op_session_close(s, op, res);
	case FS_OP_SESSION_EXPIRE: return store_op_session_expire(s, op, res);
	case FS_OP_MKNOD: return store_op_mknod(s, op, res);
	case FS_OP_LINK: return store_op_link(s, op, res);
	case FS_OP_UNLINK: return store_op_unlink(s, op, res);
	case FS_OP_RMDIR: return store_op_rmdir(s, op, res);
	case FS_OP_RENAME: return store_op_rename(s, op, res);
	case FS_OP_SETATTR: return store_op_setattr(s, op, res);
	case FS_OP_WRITE: return store_op_write(s, op, res);
	case FS_OP_RELEASE: return store_op_release(s, op, res);
	case FS_OP_PUT: return store_op_put(s, op, res);
	case FS_OP_DELETE: return store_op_delete(s, op, res);
	case FS_OP_TXN: return store_op_txn(s, op, res);
	case FS_OP_LOCK: return store_op_lock(s, op, res);
	case FS_OP_UNLOCK: return store_op_unlock(s, op, res);
	case FS_OP_LOCK_CANCEL: return store_op_lock_cancel(s, op, res);
	case FS_OP_LOCK_BREAK: return store_op_lock_break(s, op, res);
	case FS_OP_LOCK_RESERVE: return store_op_lock_reserve(s, op, res);
	case FS_OP_SETXATTR: return store_op_setxattr(s, op, res);
	case FS_OP_REMOVEXATTR: return store_op_removexattr(s, op, res);
	case FS_OP_FALLOCATE: return store_op_fallocate(s, op, res);
	case FS_OP_COPY: return store_op_copy(s, op, res);
	case FS_OP_TRIM: return execute_trim(s, op, res);
	case FS_OP_QUOTA_SET: return store_op_quota_set(s, op, res);
	case FS_OP_ROSTER_SET: return store_op_roster_set(s, op, res);
	case FS_OP_REMOVE_OWNED: return store_op_remove_owned(s, op, res);
	case FS_OP_REMOVE_EXPIRED: return store_op_remove_expired(s, op, res);
	case FS_OP_ETCD_CHANGE: return store_op_etcd_change(s, op, res);
	case FS_OP_ETCD_GRANT: return store_op_etcd_grant(s, op, res);
	case FS_OP_ETCD_REVOKE: return store_op_etcd_revoke(s, op, res);
	case FS_OP_FREE: return store_op_free(s, op, res);
	case FS_OP_LOOKUP: return store_op_lookup(s, op, res);
	case FS_OP_GETATTR: return store_op_getattr(s, op, res);
	case FS_OP_READ: return store_op_read(s, op, res);
	case FS_OP_READLINK: return store_op_readlink(s, op, res);
	case FS_OP_READDIR: return store_op_readdir(s, op, res);
	case FS_OP_STATFS: return store_op_statfs(s, op, res);
	case FS_OP_GET: return store_op_get(s, op, res);
	case FS_OP_RESOLVE: return store_op_resolve(s, op, res);
	case FS_OP_LOCK_TEST: return store_op_lock_test(s, op, res);
	case FS_OP_LOCK_AWAIT: return store_op_lock_await(s, op, res);
	case FS_OP_LOCK_LIST: return store_op_lock_list(s, op, res);
	case FS_OP_GETXATTR: return store_op_getxattr(s, op, res);
	case FS_OP_LISTXATTR: return store_op_listxattr(s, op, res);
	case FS_OP_SEEK: return store_op_seek(s, op, res);
	case FS_OP_QUOTA_LIST: return store_op_quota_list(s, op, res);
	case FS_OP_RENEW: return execute_renew(s, op, res);
	case FS_OP_ETCD_READ: return store_op_etcd_read(s, op, res);
	case FS_OP_ETCD_LEASE: return store_op_etcd_lease(s, op, res);
	case FS_OP_ETCD_KEEP_ALIVE: return store_op_etcd_lease(s, op, res);
	case FS_OP_ETCD_LEASES: return store_op_etcd_leases(s, op, res);
	case FS_OP_IN_USE: return execute_renew(s, op, res);
	case FS_OP_NONE: break;
	}
	return -EINVAL;
}

int store_execute(struct store *s, const struct fs_op *op, bool changes, struct fs_result *res)
{
	if (fs_op_is_write(op->kind) != changes ||
	    fs_op_version(op) > (changes ? s->version : s->opts.version_max))
		return -EINVAL;
	if ((op->flags & FS_F_FENCED) != 0 && changes && !store_lock_stands(s, op))
		return -ESTALE;
	return execute(s, op, res);
}

/* Every command also deletes some remains of removed files and directories. A command that contains
 * more data deletes more of them, so that the remains do not grow without limit. */
static void delete_leftovers(struct store *s, const struct fs_op *op)
{
	uint64_t brought = fs_op_size(op) / STORE_CHUNK_BYTES;

	store_linger_trim(s, STORE_LINGER_NS, STORE_LINGER_FREED_MAX);
	store_tree_free_some(s, s->tree_beside);
	store_content_free_some(s, s->freed_beside + STORE_FREED_BESIDE_A_CHUNK * brought);
}

static void apply_command(struct store *s, const struct store_cmd *cmd, struct fs_result *res)
{
	struct store_entry_ticket ticket;

	s->now_ns = cmd->time_ns <= INT64_MAX ? (int64_t)cmd->time_ns : INT64_MAX;
	store_steady_advance(s, cmd->steady_ns);
	s->session = cmd->session;
	s->seq = cmd->seq;
	delete_leftovers(s, cmd->op);
	res->err = store_session_enter(s, cmd, res, &ticket);
	if (res->err != 1)
		return;
	res->err = store_file_make_way(s, cmd->op);
	if (res->err == RFS_EBUSYLIMIT) /* the client sends the command again, so store no reply */
		return;
	if (res->err == 0)
		res->err = store_execute(s, cmd->op, true, res);
	if (s->fail.code == 0)
		store_session_leave(s, cmd, res, &ticket);
}

int store_begin(struct store *s, struct raft_pos pos, struct rfs_err *err)
{
	rfs_check(pos.index == s->m.applied.index + 1 && pos.term >= s->m.applied.term);
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	s->pos = pos;
	s->freed = 0;
	s->reported = (struct store_reported){0};
	store_paths_trim(s);
	return 0;
}

int store_end(struct store *s, struct rfs_err *err)
{
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	s->m.applied = s->pos;
	s->freed_total += s->freed;
	if (s->freed > s->freed_most)
		s->freed_most = s->freed;
	return 0;
}

int store_apply(struct store *s, struct raft_pos pos, const struct store_cmd *cmd,
                struct fs_result *res, struct rfs_err *err)
{
	int rc = store_begin(s, pos, err);

	*res = (struct fs_result){.index = pos.index};
	if (rc != 0)
		return rc;
	if (cmd != NULL && cmd->op != NULL)
		apply_command(s, cmd, res);
	return store_end(s, err);
}

int store_commit(struct store *s, struct rfs_err *err)
{
	struct record_key k = record_key(RECORD_META, 0, 0);

	if (s->fail.code != 0)
		return store_give_failure(s, err);
	/* If nothing was applied since the last commit, there is nothing to write. Only a new store
	 * must write its root directory. */
	if (s->m.applied.index == s->committed.index && s->m.applied.index != 0)
		return 0;
	buf_clear(&s->rec);
	record_put_meta(&s->rec, &s->m);
	engine_put(s->e, record_key_bytes(&k), (struct engine_bytes){s->rec.data, s->rec.len});
	engine_commit(s->e);
	s->committed = s->m.applied;
	return 0;
}

/* ---- flush ---- */

bool store_wants_flush(const struct store *s, uint64_t bytes)
{
	return s->flush != NULL || s->e->current->bytes >= bytes || engine_wants_flush(s->e);
}

bool store_is_full(const struct store *s)
{
	return engine_is_full(s->e);
}

struct store_flush *store_flush_begin(struct store *s)
{
	if (s->flushing || store_commit(s, NULL) != 0 || s->committed.index == s->durable.index)
		return NULL;
	if (s->flush == NULL) {
		store_history_save(s);
		s->flush = mem_zalloc(sizeof(*s->flush));
		s->flush->s = s;
		s->flush->layers = engine_freeze(s->e);
		s->flush->pos = s->committed;
	}
	s->flush->err = (struct rfs_err){0};
	s->flushing = true;
	return s->flush;
}

void store_flush_work(struct store_flush *f)
{
	struct store_engine *e = f->s->e;

	f->written = e->vt->write(e, &f->layers, &f->err) == 0;
}

int store_flush_end(struct store_flush *f, struct raft_pos *durable, struct rfs_err *err)
{
	struct store *s = f->s;
	int rc = f->err.code;

	s->flushing = false;
	if (rc != 0 && rc != -ENOSPC)
		s->fail = f->err;
	if (rc != 0 && err != NULL)
		*err = f->err;
	if (f->written) {
		s->durable = f->pos;
		drop_flush(s);
	}
	*durable = s->durable;
	return rc;
}

void store_reclaim(struct store *s)
{
	s->e->vt->reclaim(s->e);
}

void store_reclaim_stop(struct store *s)
{
	s->e->vt->reclaim_stop(s->e);
}

struct raft_pos store_durable(const struct store *s)
{
	return s->durable;
}

struct raft_pos store_installed(const struct store *s)
{
	return s->m.installed;
}

/* ---- reads ---- */

int store_read(struct store *s, const struct fs_op *op, struct fs_result *res, struct rfs_err *err)
{
	*res = (struct fs_result){.index = s->m.applied.index};
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	buf_clear(&s->out);
	store_paths_trim(s);
	res->err = store_execute(s, op, false, res);
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	if (res->err == 0) {
		rfs_check(s->out.len <= UINT32_MAX);
		res->data = s->out.data;
		res->data_len = (uint32_t)s->out.len;
	}
	return 0;
}

struct raft_pos store_applied(const struct store *s)
{
	return s->m.applied;
}

void store_get_digest(const struct store *s, struct store_digest *d)
{
	*d = (struct store_digest){s->m.applied, s->m.digest};
}

void store_get_counts(const struct store *s, struct store_counts *c)
{
	*c = s->m.counts;
}

uint64_t store_work(const struct store *s)
{
	const struct store_engine *e = s->e;

	return e->gets + 2 * e->puts + 16 * e->seeks + e->passed + s->path_steps / 16 +
	       s->path_bytes / 256;
}

void store_get_freeing(const struct store *s, struct store_freeing *f)
{
	*f = (struct store_freeing){
	        .contents = s->freeing.n,
	        .trees = s->aside.n,
	        .has_departing = s->departing != NULL,
	        .chunks = s->freed_total,
	        .chunks_most = s->freed_most,
	};
}

bool store_has_to_free(const struct store *s, uint64_t time_ns)
{
	return s->freeing.n > 0 || s->aside.n > 0 || s->departing != NULL ||
	       store_linger_is_due(s, time_ns <= INT64_MAX ? (int64_t)time_ns : INT64_MAX,
	                           STORE_LINGER_NS);
}
