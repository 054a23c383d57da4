/* Put the parts of a store together, open it and close it. */
#include "../store.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../inodes/content.h"
#include "../inodes/inode.h"
#include "../inodes/owner.h"
#include "../inodes/quota.h"
#include "../inodes/zones.h"
#include "../watch_backlog/backlog.h"
#include "../keys/listings.h"
#include "../keys/revisions.h"
#include "../lifetime/pending_unlinks.h"
#include "../lifetime/linger.h"
#include "../lifetime/tree.h"
#include "../names/dir_paths.h"
#include "../names/report.h"
#include "../names/sorted.h"
#include "../older/linger_age.h"
#include "../ops/cluster/roster.h"
#include "../past/points.h"
#include "../records/ancestry_record.h"
#include "../records/authors.h"
#include "../records/notes.h"
#include "../records/queue.h"
#include "../records/steady.h"
#include "../sessions/lock_table.h"
#include "../sessions/session.h"
#include "../snapshot/store_dirs.h"
#include "database.h"
#include "flush.h"
#include "membership.h"
#include "version.h"

/* A store and the state of its parts, in one allocation. */
struct whole_store {
	struct store core;
	struct store_steady steady;
	struct store_notes notes;
	struct store_authors authors;
	struct store_points points;
	struct store_sessions sessions;
	struct store_locks locks;
	struct store_quotas quotas;
	struct store_zones zones;
	struct store_contents contents;
	struct store_owners owners;
	struct store_reports reports;
	struct store_linger_queue lingering;
	struct store_pending_unlinks pending_unlinks;
	struct store_trees trees;
	struct store_old_key old;
	struct store_roster_copy roster;
	struct store_flusher flusher;
};

static const struct store_limits default_limits = {
        .freed_max = STORE_FREED_MAX,
        .freed_at_once = STORE_FREED_AT_ONCE,
        .freed_beside = STORE_FREED_BESIDE,
        .tree_at_once = STORE_TREE_AT_ONCE,
        .tree_freed_max = STORE_TREE_FREED_MAX,
        .tree_beside = STORE_TREE_BESIDE,
        .keys_at_once = STORE_KEYS_AT_ONCE,
        .dentry_hash_mask = STORE_DENTRY_HASH_MASK,
        .read_budget = STORE_READ_BUDGET,
        .past_steps = STORE_PAST_STEPS,
        .sort_from = STORE_SORT_FROM,
        .sort_steps = STORE_SORT_STEPS,
};

/* ---- open and close ---- */

static struct store *new_store(void)
{
	struct whole_store *all = mem_zalloc(sizeof(*all));

	all->core.steady = &all->steady;
	all->core.notes = &all->notes;
	all->core.authors = &all->authors;
	all->core.points = &all->points;
	all->core.sessions = &all->sessions;
	all->core.locks = &all->locks;
	all->core.quotas = &all->quotas;
	all->core.zones = &all->zones;
	all->core.contents = &all->contents;
	all->core.owners = &all->owners;
	all->core.reports = &all->reports;
	all->core.lingering = &all->lingering;
	all->core.pending_unlinks = &all->pending_unlinks;
	all->core.trees = &all->trees;
	all->core.old = &all->old;
	all->core.roster = &all->roster;
	all->core.flusher = &all->flusher;
	return &all->core;
}

static bool is_engine_borrowed(const struct store *s)
{
	return s->opts.engine != NULL && !s->opts.is_placeholder;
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
	/* The caller's engine can contain commits that are not flushed. */
	if (!is_engine_borrowed(s))
		s->flusher->durable = s->committed;
	return 1;
}

/* Build the tables in memory from the records: first the sessions, then their replies and locks. */
static int load_tables(struct store *s)
{
	static const struct {
		enum record_kind kind;
		store_record_fn *load;
	} tables[] = {
	        {RECORD_VERSION, store_version_load},
	        {RECORD_SESSION, store_session_load},
	        {RECORD_REPLY, store_reply_load},
	        {RECORD_QUOTA, store_quota_load},
	        {RECORD_LINGER, store_linger_load},
	        {RECORD_LOCK, store_lock_load},
	        {RECORD_MEMBERSHIP, store_membership_load},
	        {RECORD_ROSTER, store_roster_load},
	        {RECORD_PENDING_UNLINKS, store_pending_unlinks_load},
	        {RECORD_STEADY, store_steady_load},
	        {RECORD_ACCESS, store_zones_load},
	        {RECORD_AUTHOR, store_author_load},
	        {RECORD_SETTINGS, store_settings_load},
	        {RECORD_PAST, store_past_load},
	        {RECORD_POINT, store_point_load},
	        {RECORD_POINT_NAME, store_point_name_load},
	};

	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
		struct record_key prefix = record_prefix(tables[i].kind);

		if (store_each_record(s, &prefix, tables[i].load, NULL) != 0)
			return STORE_FAILED;
	}
	return store_zones_decode(s) != 0 ||
	                       store_queue_load(s, &s->contents->freeing, RECORD_FREEING, 0) != 0
	               ? STORE_FAILED
	               : store_queue_load(s, &s->trees->aside, RECORD_DENTRY, STORE_ASIDE);
}

static int load_state(struct store *s)
{
	int rc = load_meta(s);

	if (rc < 0 || load_tables(s) != 0 || store_sorted_load(s) != 0 ||
	    store_backlog_load(s) != 0 || store_ancestry_load(s, store_ancestry(s)) != 0)
		return STORE_FAILED;
	return rc == 0 ? create_state(s) : 0;
}

static int open_engine(struct store *s, const char *dir, struct rfs_err *err)
{
	if (s->opts.is_placeholder) {
		s->dir = s->opts.engine == NULL ? mem_strdup(dir) : NULL;
		s->e = engine_empty_open();
		return 0;
	}
	if (is_engine_borrowed(s)) {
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
	return store_database_open(s, err);
}

static void free_store(struct store *s)
{
	store_session_free_all(s);
	store_linger_undo(s, 0);
	store_pending_unlinks_free_all(s);
	store_locks_free_all(s);
	store_zones_free(s);
	store_authors_free(s);
	free(s->notes->at);
	store_points_free(s);
	store_backlog_free(s);
	ancestry_free(store_ancestry(s));
	store_listings_free(s);
	store_paths_free(s);
	buf_free(&s->old->value);
	buf_free(&s->old->path);
	buf_free(&s->value);
	buf_free(&s->rec);
	buf_free(&s->out);
	buf_free(&s->contents->chunk);
	buf_free(&s->membership.conf);
	buf_free(&s->roster->bytes);
	free(s->dir);
	free(s); /* the first member of its struct whole_store */
}

int store_open(struct store **out, const char *dir, const struct store_opts *opts,
               struct rfs_err *err)
{
	struct store *s = new_store();
	int rc;

	s->opts = *opts;
	s->version = FS_VERSION_FIRST;
	if (s->opts.version_max == 0)
		s->opts.version_max = FS_VERSION_MAX;
	s->limits = default_limits;
	s->settings = (struct record_settings){PAST_INHERIT, PAST_KEEP_S_DEFAULT,
	                                       PAST_BYTES_DEFAULT, 0, 0};
	rc = open_engine(s, dir, err);
	if (rc == 0)
		s->e->cold_from = RECORD_CHUNK_IMAGE; /* the past */
	if (rc == 0 && opts->memory_bytes != 0)
		engine_set_memory(s->e, opts->memory_bytes);
	if (rc == 0 && (load_state(s) != 0 || (!opts->read_only && store_commit(s, NULL) != 0)))
		rc = store_give_failure(s, err);
	if (rc == 0) {
		store_fit_memory(s);
		*out = s;
		return 0;
	}
	if (s->e != NULL && !is_engine_borrowed(s))
		engine_close(s->e);
	free_store(s);
	return rc;
}

void store_close(struct store *s)
{
	if (s == NULL)
		return;
	rfs_check(!s->flusher->flushing && s->snapshots == 0);
	store_flush_drop(s);
	engine_rollback(s->e, 0);
	store_backlog_save(s, true);
	store_ancestry_save(s, store_ancestry(s));
	if (!is_engine_borrowed(s))
		engine_close(s->e);
	else
		(void)engine_flush(s->e, NULL);
	free_store(s);
}

void store_abandon(struct store *s)
{
	rfs_check(s->opts.engine != NULL && s->snapshots == 0);
	store_flush_drop(s);
	engine_rollback(s->e, 0);
	if (!is_engine_borrowed(s))
		engine_close(s->e);
	free_store(s);
}

struct store *store_reader_open(struct store *s)
{
	struct store *reader = new_store();

	reader->e = engine_reader_open(s->e);
	reader->dir = s->dir != NULL ? mem_strdup(s->dir) : NULL;
	reader->is_reader = true;
	reader->m = s->m;
	reader->opts.version_max = s->opts.version_max;
	reader->sorted = s->sorted;
	reader->limits = s->limits;
	reader->limits.read_budget = STORE_READER_BUDGET;
	buf_put(&reader->zones->bytes, s->zones->bytes.data, s->zones->bytes.len);
	(void)store_zones_decode(reader);
	return reader;
}

void store_reader_close(struct store *reader)
{
	engine_reader_close(reader->e);
	free_store(reader);
}

/* ---- figures that cover several parts ---- */

uint64_t store_work(const struct store *s)
{
	const struct store_engine *e = s->e;

	return e->gets + 2 * e->puts + 16 * e->seeks + e->passed + s->path_steps / 16 +
	       s->path_bytes / 256;
}

void store_get_freeing(const struct store *s, struct store_freeing *f)
{
	*f = (struct store_freeing){
	        .contents = s->contents->freeing.n,
	        .trees = s->trees->aside.n,
	        .has_pending_unlinks = s->pending_unlinks->parts != NULL,
	        .chunks = s->contents->freed_total,
	        .chunks_most = s->contents->freed_most,
	};
}

bool store_has_to_free(const struct store *s, uint64_t time_ns)
{
	return s->contents->freeing.n > 0 || s->trees->aside.n > 0 || s->pending_unlinks->parts != NULL ||
	       store_linger_is_due(s, time_ns <= INT64_MAX ? (int64_t)time_ns : INT64_MAX,
	                           STORE_LINGER_NS);
}
