/* Converts the store, the log and the file `peers` of a data directory of the first release. */
#include "legacy.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>
#include "../base/check.h"
#include "../base/crc.h"
#include "../base/files.h"
#include "../engine/engine.h"
#include "../wal/wal.h"
#include "command.h"
#include "records.h"

#define SEGMENT_BYTES   (1u << 20)
#define QUEUE_BYTES     (8u << 20) /* this much of the new log may be queued in memory */
#define PEERS_BYTES_MAX 1024u
#define OLD_VERSION_MAX 2u

/* The state of the old store that the log conversion needs: the last applied entry, and the protocol version. */
struct old_state {
	struct record_meta meta;
	uint32_t version; /* the old cluster's protocol version */
};

const char *const convert_dir_leftovers[] = {"store.import", "store.new", "store.old", NULL};

static void convert_path(char *path, const char *dir, const char *name)
{
	rfs_check(snprintf(path, PATH_MAX, "%s/%s", dir, name) < PATH_MAX);
}

/* ---- the store ---- */

/* Open the old store for reading. Sets *e to NULL if there is none. Like the first release, use `store.new`, a received
 * Raft snapshot, only if `store` does not exist. */
static int open_old_store(const char *dir, struct store_engine **e, struct rfs_err *err)
{
	char path[PATH_MAX], current[PATH_MAX];

	*e = NULL;
	convert_path(path, dir, "store");
	if (access(path, F_OK) != 0)
		convert_path(path, dir, "store.new");
	convert_path(current, path, "CURRENT");
	/* There is no store. If the log needs one, fit_log() reports that later. */
	if (access(current, F_OK) != 0)
		return 0;
	return engine_rocks_open(e, path, true, err);
}

/* Read the old store's metadata record, whose key is the letter M alone. Returns 1, 0 if there is none, or an error. */
static int get_old_meta(struct store_engine *e, struct engine_bytes *value, struct rfs_err *err)
{
	return e != NULL ? engine_get(e, (struct engine_bytes){(const uint8_t *)"M", 1}, value, err)
	                 : 0;
}

static int read_old_meta(struct engine_bytes v, struct record_meta *m, struct rfs_err *err)
{
	if (v.len >= 4 && !conversion_reads_format(get_le32(v.p)))
		return rfs_err_set(err, RFS_EVERSION,
		                   "the store has format %u, which no known release of raftfs uses",
		                   get_le32(v.p));
	if (v.len != sizeof(*m) + 8 || get_le64(v.p + sizeof(*m)) != XXH3_64bits(v.p, sizeof(*m)))
		return rfs_err_set(err, RFS_ECORRUPT, "the main record of the store is damaged");
	(void)record_get_numbers((struct engine_bytes){v.p, sizeof(*m)}, m, sizeof(*m));
	return 0;
}

static int convert_records(struct store_engine *e, const char *to, struct old_state *state,
                           struct rfs_err *err)
{
	struct engine_bytes key, value;
	struct engine_cursor *cursor;
	struct conversion *c;
	int rc = get_old_meta(e, &value, err);

	/* Without the metadata record, the node has never flushed its store. There is nothing to convert, because the
	 * log has all changes. */
	if (rc <= 0)
		return rc;
	rc = read_old_meta(value, &state->meta, err);
	if (rc == 0)
		rc = conversion_begin(&c, to, err);
	if (rc != 0)
		return rc;
	cursor = e->vt->cursor_open(e, NULL, (struct engine_bytes){(const uint8_t *)"", 0},
	                            (struct engine_bytes){0});
	while ((rc = e->vt->cursor_next(cursor, &key, &value, err)) > 0)
		if ((key.len != 1 || key.p[0] != RECORD_META) &&
		    (rc = conversion_add(c, key, value, err)) != 0)
			break;
	e->vt->cursor_close(cursor);
	return conversion_finish(c, rc, &state->meta, &state->version, err);
}

static int convert_store(const char *dir, const struct convert_target *to, struct old_state *state,
                         struct rfs_err *err)
{
	struct store_engine *e;
	struct store *empty = NULL;
	char path[PATH_MAX];
	int rc = open_old_store(dir, &e, err);

	convert_path(path, to->dir, to->store);
	if (rc == 0)
		rc = convert_records(e, path, state, err);
	if (e != NULL)
		engine_close(e);
	if (rc == 0 && access(path, F_OK) != 0)
		rc = store_open(&empty, path, &(struct store_opts){0}, err);
	store_close(empty);
	return rc;
}

/* ---- the log ---- */

static int open_old_log(const char *dir, struct wal **w, struct wal_recovered *rec,
                        struct rfs_err *err)
{
	const struct wal_opts opts = {.ops = &file_ops_readonly, .segment_bytes = SEGMENT_BYTES};
	char path[PATH_MAX];

	convert_path(path, dir, "wal");
	return wal_open(w, path, &opts, rec, err);
}

static int read_entry(struct wal *w, raft_index index, struct raft_entry *e, struct rfs_err *err)
{
	ssize_t got = wal_read(w, index, 1, UINT64_MAX, e, err);

	if (got == 0)
		return rfs_err_set(err, RFS_ECORRUPT, "log entry %llu is missing",
		                   (unsigned long long)index);
	return got < 0 ? (int)got : 0;
}

/* Convert a log entry of the first release in place. `bytes` holds the new payload. */
static int convert_entry(struct raft_entry *e, struct buf *bytes, uint32_t *version,
                         struct rfs_err *err)
{
	struct old_command c;

	if (e->kind == RAFT_ENTRY_VERSION) {
		if (e->len != 4 || get_le32(e->data) > OLD_VERSION_MAX)
			return rfs_err_set(err, RFS_EVERSION, "unknown protocol version");
		if (get_le32(e->data) > *version)
			*version = get_le32(e->data);
		*e = (struct raft_entry){.pos = e->pos, .kind = RAFT_ENTRY_NOOP};
	} else if (e->kind == RAFT_ENTRY_COMMAND) {
		if (old_command_get(e->data, e->len, &c, err) != 0)
			return err->code;
		if (e->len > RAFT_ENTRY_BYTES_MAX - MIGRATED_HEAD_BYTES)
			return rfs_err_set(err, -EFBIG, "too large to convert");
		buf_clear(bytes);
		buf_put_u8(bytes, (uint8_t)*version);
		buf_put(bytes, e->data, e->len);
		*e = (struct raft_entry){e->pos, RAFT_ENTRY_MIGRATED, (uint32_t)bytes->len,
		                         bytes->data};
	}
	return 0;
}

static int copy_entries(struct wal *from, struct wal *to, raft_index last,
                        const struct old_state *state, struct rfs_err *err)
{
	uint32_t version = state->version;
	SCOPED(buf_free) struct buf bytes = {0};
	uint64_t queued = 0;
	int rc = 0;

	for (raft_index i = state->meta.applied.index + 1; rc == 0 && i <= last; i++) {
		struct raft_entry e;

		if (read_entry(from, i, &e, err) != 0 ||
		    convert_entry(&e, &bytes, &version, err) != 0) {
			rc = rfs_err_prefix(err, "log entry %llu", (unsigned long long)i);
			break;
		}
		wal_append(to, &e, 1, 1);
		queued += e.len;
		if (queued >= QUEUE_BYTES) {
			queued = 0;
			rc = wal_write_queue(to, err);
		}
	}
	return rc == 0 ? wal_write_queue(to, err) : rc;
}

static bool is_same_pos(struct raft_pos a, struct raft_pos b)
{
	return a.index == b.index && a.term == b.term;
}

/* Check that the log continues where the store ends. A mismatch is valid only if the node crashed while it installed a
 * Raft snapshot. In that case, discard all entries of the log. */
static int fit_log(const struct wal *w, const struct record_meta *m, struct wal_recovered *rec,
                   struct rfs_err *err)
{
	struct raft_entry e;

	if (is_same_pos(m->applied, rec->base) ||
	    (wal_entry_at(w, m->applied.index, &e) && is_same_pos(m->applied, e.pos)))
		return 0;
	if (m->applied.index < rec->base.index || !is_same_pos(m->applied, m->installed))
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "the store ends at entry %llu, but the log (entries %llu to "
		                   "%llu) does not continue from there",
		                   (unsigned long long)m->applied.index,
		                   (unsigned long long)rec->base.index + 1,
		                   (unsigned long long)rec->last.index);
	rec->last = m->applied;
	if (rec->term < m->applied.term) {
		rec->term = m->applied.term;
		rec->vote = 0;
	}
	return 0;
}

/* Write the new log. It has the old log's identity, term and vote, and begins after the last entry that the store has
 * applied. */
static int write_new_log(struct wal *old, const struct wal_recovered *rec,
                         const struct convert_target *to, const struct old_state *state,
                         struct rfs_err *err)
{
	const struct wal_opts opts = {.identity = rec->identity, .segment_bytes = SEGMENT_BYTES};
	struct wal_recovered created;
	char path[PATH_MAX];
	struct wal *w;
	int rc;

	convert_path(path, to->dir, to->log);
	rc = wal_open(&w, path, &opts, &created, err);
	if (rc != 0)
		return rc;
	wal_set_state(w, rec->term, rec->vote, 1);
	rc = wal_write_queue(w, err);
	if (rc == 0 && state->meta.applied.index > 0)
		rc = wal_reset(w, state->meta.applied, err);
	if (rc == 0)
		rc = copy_entries(old, w, rec->last.index, state, err);
	wal_close(w);
	return rc;
}

static int convert_log(const char *dir, const struct convert_target *to,
                       const struct old_state *state, struct rfs_err *err)
{
	struct wal_recovered rec;
	struct wal *old;
	int rc = open_old_log(dir, &old, &rec, err);

	if (rc != 0)
		return rc;
	rc = fit_log(old, &state->meta, &rec, err);
	if (rc == 0)
		rc = write_new_log(old, &rec, to, state, err);
	wal_close(old);
	return rc;
}

/* ---- the file `peers` ---- */

/* Read the file into `text`. Returns 1, or 0 if it does not exist. */
static int read_peers(const char *dir, struct buf *text, struct rfs_err *err)
{
	char path[PATH_MAX];
	ssize_t n;

	convert_path(path, dir, "peers");
	n = files_read_start(path, (char *)buf_reserve(text, PEERS_BYTES_MAX + 1),
	                     PEERS_BYTES_MAX + 1);
	if (n < 0)
		return n == -ENOENT
		               ? 0
		               : rfs_err_set(err, (int)n, "%s: %s", path, rfs_strerror((int)n));
	text->len = (size_t)n;
	return 1;
}

static bool has_checksum(const struct buf *text)
{
	return text->len > 0 && memmem(text->data, text->len, "sum ", 4) != NULL;
}

/* Copy the file `peers`, and append the checksum line that the first release did not write. */
static int convert_peers(const char *dir, const struct convert_target *to, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf text = {0};
	int rc = read_peers(dir, &text, err);

	if (rc == 1 && !has_checksum(&text))
		buf_printf(&text, "sum %08x\n", crc32c(0, text.data, text.len));
	if (rc == 1)
		rc = file_replace(&file_ops_posix, to->dir, to->incarnations, text.data, text.len,
		                  err);
	return rc;
}

int convert_dir(const char *dir, const struct convert_target *to, struct rfs_err *err)
{
	struct old_state state = {.version = 1};
	int rc = convert_store(dir, to, &state, err);

	if (rc == 0)
		rc = convert_log(dir, to, &state, err);
	return rc == 0 ? convert_peers(dir, to, err) : rc;
}

/* ---- detecting which release wrote a data directory. No version number records that, so examine the store, then the
 * log, then the file `peers`. ---- */

enum writer { WRITER_UNKNOWN, WRITER_FIRST_RELEASE, WRITER_LATER_RELEASE };

/* Find out which release wrote the store. An empty store in today's format gives WRITER_UNKNOWN, because it can occur
 * in a directory of the first release. The second release created such a store if it found the old store empty. */
static int find_store_writer(const char *dir, struct rfs_err *err)
{
	const struct record_key today = record_key(RECORD_META, 0, 0);
	struct store_engine *e;
	struct engine_bytes v;
	struct record_meta m;
	int rc = open_old_store(dir, &e, err);

	if (rc != 0 || e == NULL)
		return rc;
	rc = get_old_meta(e, &v, err);
	if (rc == 1)
		rc = WRITER_FIRST_RELEASE;
	else if (rc == 0 && (rc = engine_get(e, record_key_bytes(&today), &v, err)) == 1)
		rc = record_get_meta(v, &m) == NULL && m.next_ino == FS_ROOT_INO + 1 &&
		                     m.installed.index == 0
		             ? WRITER_UNKNOWN
		             : WRITER_LATER_RELEASE;
	engine_close(e);
	return rc;
}

static enum writer find_entry_writer(const struct raft_entry *e)
{
	struct old_command c;

	if (e->kind == RAFT_ENTRY_VERSION)
		return e->len == 4 && get_le32(e->data) == OLD_VERSION_MAX ? WRITER_FIRST_RELEASE
		                                                           : WRITER_LATER_RELEASE;
	if (e->kind == RAFT_ENTRY_NOOP || e->kind == RAFT_ENTRY_CONFIG)
		return WRITER_UNKNOWN;
	return e->kind == RAFT_ENTRY_COMMAND && old_command_get(e->data, e->len, &c, NULL) == 0
	               ? WRITER_FIRST_RELEASE
	               : WRITER_LATER_RELEASE;
}

static int find_log_writer(const char *dir, struct rfs_err *err)
{
	struct wal_recovered rec;
	struct raft_entry e;
	struct wal *w;
	int rc = open_old_log(dir, &w, &rec, err);

	if (rc != 0)
		return rc;
	for (raft_index i = rec.base.index + 1; rc == WRITER_UNKNOWN && i <= rec.last.index; i++)
		if ((rc = read_entry(w, i, &e, err)) == 0)
			rc = (int)find_entry_writer(&e);
	wal_close(w);
	return rc;
}

static int find_peers_writer(const char *dir, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf text = {0};
	char founders[PATH_MAX];
	int rc = read_peers(dir, &text, err);

	convert_path(founders, dir, "founders");
	if (rc == 1)
		rc = has_checksum(&text) || access(founders, F_OK) == 0 ? WRITER_LATER_RELEASE
		                                                        : WRITER_FIRST_RELEASE;
	return rc;
}

bool convert_dir_is_needed(const char *dir)
{
	static int (*const finders[])(const char *dir, struct rfs_err *err) = {
	        find_store_writer, find_log_writer, find_peers_writer};
	struct rfs_err ignored = {0};
	char identity[PATH_MAX];

	convert_path(identity, dir, "wal/identity");
	if (access(identity, F_OK) != 0)
		return false;
	for (size_t i = 0; i < sizeof(finders) / sizeof(finders[0]); i++) {
		int writer = finders[i](dir, &ignored);

		if (writer == WRITER_FIRST_RELEASE || writer == WRITER_LATER_RELEASE)
			return writer == WRITER_FIRST_RELEASE;
	}
	return false;
}
