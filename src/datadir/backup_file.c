/* Reads backups, and checks every record for damage while it copies them into a new database. */
#include "backup_file.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../legacy/legacy.h"
#include "../store/records/past_record.h"
#include "../store/snapshot.h"
#include "../store/snapshot/chunk.h"
#include "../base/progress.h"
#include "backup_trailer.h"
#include "paths.h"
#include "scratch.h"

#define CHUNK_BODY_MAX   (4u << 20) /* limit for a chunk of a backup file, in bytes */
#define RECORD_BYTES_AVG 200u

uint64_t backup_estimate(const struct backup_info *info)
{
	return info->bytes + info->inodes * RECORD_BYTES_AVG;
}

bool backup_is_newer(const struct backup_info *info)
{
	return info->newer_protocol != 0 || info->newer_format != 0;
}

int backup_explain_newer(const struct backup_info *info, struct rfs_err *err)
{
	if (info->newer_format != 0)
		return rfs_err_set(err, RFS_EVERSION,
		                   "the backup has the newer format %llu, but this raftctl reads "
		                   "format %u",
		                   (unsigned long long)info->newer_format, STORE_FORMAT);
	return rfs_err_set(
	        err, RFS_EVERSION,
	        "the backup has the newer protocol version %llu, but this raftctl supports "
	        "at most %u",
	        (unsigned long long)info->newer_protocol, FS_VERSION_MAX);
}

/* Complete `info` from the records of the protocol version and of the history, which come in this order. */
static const char *scan_records(const struct chunk *c, struct backup_info *info)
{
	struct reader r = reader_of(c->body.p, c->body.len);
	struct engine_bytes key, value;
	struct record_past past;

	while (c->kind == CHUNK_RECORDS && chunk_get_record(&r, &key, &value)) {
		if (key.len > 0 && key.p[0] == RECORD_VERSION && value.len >= sizeof(uint64_t) &&
		    get_le64(value.p) > FS_VERSION_MAX)
			info->newer_protocol = get_le64(value.p);
		if (key.len == 0 || key.p[0] != RECORD_PAST)
			continue;
		info->has_history = true;
		if (record_get_past(value, &past) == NULL)
			info->digest += record_past_weight(&past);
		else if (info->newer_protocol != 0)
			info->digest = 0;
		else
			return "the main record of the history is invalid";
	}
	return NULL;
}

int backup_check_chunk(const void *chunk, size_t n, bool is_first, struct backup_info *info,
                       struct rfs_err *err)
{
	struct record_meta m = {0};
	struct chunk c;
	const char *bad = chunk_get(chunk, n, &c);

	if (!is_first && bad == NULL && info->newer_format == 0)
		bad = scan_records(&c, info);
	if (!is_first)
		return bad == NULL ? 0 : rfs_err_set(err, RFS_ECORRUPT, "damaged chunk: %s", bad);
	if (bad == NULL && (c.seq != 0 || c.kind != CHUNK_HEAD))
		bad = "the header is missing";
	if (bad == NULL)
		bad = record_get_meta(c.body, &m);
	if (bad != NULL)
		return rfs_err_set(err, RFS_ECORRUPT, "not a backup: %s", bad);
	if (m.version > STORE_FORMAT) {
		*info = (struct backup_info){.newer_format = m.version};
		return 0;
	}
	if (m.version != STORE_FORMAT)
		return rfs_err_set(err, RFS_EVERSION,
		                   "the backup has the unknown format %llu; this raftctl "
		                   "reads format %u. Use the version that made the backup",
		                   (unsigned long long)m.version, STORE_FORMAT);
	*info = (struct backup_info){m.applied, m.digest, m.counts.inodes, .bytes = m.counts.bytes};
	return 0;
}

/* Read the next chunk of a backup. Returns 1, 0 at the end of the file, RFS_ECORRUPT or -errno. */
static int read_chunk(FILE *f, struct buf *out, struct rfs_err *err)
{
	size_t wanted = CHUNK_HEAD_BYTES;

	buf_clear(out);
	for (;;) { /* read the header of the chunk first: it contains the length of the rest */
		uint32_t body;

		errno = EIO;
		out->len += fread(buf_reserve(out, wanted - out->len), 1, wanted - out->len, f);
		if (ferror(f))
			return rfs_err_set(err, -errno, "cannot be read: %s", rfs_strerror(-errno));
		if (out->len == 0)
			return 0;
		if (out->len < wanted)
			return rfs_err_set(err, RFS_ECORRUPT, "the end of the backup is missing");
		if (wanted > CHUNK_HEAD_BYTES)
			return 1;
		body = get_le32(out->data + 4);
		if (memcmp(out->data, "RFSC", 4) != 0 || body > CHUNK_BODY_MAX)
			return rfs_err_set(err, RFS_ECORRUPT,
			                   "this file is not a backup, or it is damaged");
		wanted = (size_t)body + CHUNK_FRAME_BYTES;
	}
}

bool backup_read_head(FILE *f, struct backup_info *info)
{
	struct rfs_err ignored = {0};
	SCOPED(buf_free) struct buf chunk = {0};
	const bool is_good = read_chunk(f, &chunk, &ignored) == 1 &&
	                     backup_check_chunk(chunk.data, chunk.len, true, info, &ignored) == 0;

	return is_good && info->newer_format == 0;
}

static uint64_t size_of(FILE *f)
{
	struct stat st;

	return fstat(fileno(f), &st) == 0 && S_ISREG(st.st_mode) ? (uint64_t)st.st_size : 0;
}

struct source {
	FILE *f;
	struct progress progress;
	uint64_t bytes; /* read so far */
	struct backup_trailer *trailer;
};

static int read_and_count_chunk(void *source, struct buf *chunk, struct rfs_err *err)
{
	struct source *from = source;
	int rc = read_chunk(from->f, chunk, err);

	from->bytes += chunk->len;
	backup_trailer_add(from->trailer, chunk->data, chunk->len);
	progress_set(&from->progress, from->bytes);
	return rc;
}

static int read_needed_chunk(struct source *from, struct buf *chunk, struct rfs_err *err)
{
	int rc = read_and_count_chunk(from, chunk, err);

	if (rc == 0)
		return rfs_err_set(err, RFS_ECORRUPT, "the end of the backup is missing");
	return rc < 0 ? rc : 0;
}

static int refuse_newer(const struct backup_info *info, struct rfs_err *err)
{
	struct rfs_err why = {0};

	(void)backup_explain_newer(info, &why);
	return rfs_err_set(err, why.code,
	                   "%s. Use the release that made the backup, or a later one", why.msg);
}

/* A record that this program rejects may be valid in a newer protocol version, and the record with that
 * version may come later. Search it from `chunk` on, so that a good backup is not called damaged. */
static bool find_newer_protocol(struct source *from, struct buf *chunk, struct backup_info *info)
{
	struct rfs_err ignored = {0};

	while (backup_check_chunk(chunk->data, chunk->len, false, info, &ignored) == 0)
		if (backup_is_newer(info) || read_needed_chunk(from, chunk, &ignored) != 0)
			break;
	return backup_is_newer(info);
}

/* `chunk` contains the first chunk. */
static int import_chunks(struct source *from, struct buf *chunk, const char *store_dir,
                         struct backup_info *info, struct rfs_err *err)
{
	struct store_import *im;
	int rc = backup_check_chunk(chunk->data, chunk->len, true, info, err);

	if (rc == 0 && backup_is_newer(info))
		return refuse_newer(info, err);
	if (rc == 0 && store_dir == NULL)
		im = store_import_begin_check();
	else if (rc == 0)
		rc = store_import_begin(&im, store_dir, &(struct store_opts){0}, err);
	if (rc != 0)
		return rc;
	while (rc == 0 && (rc = store_import_chunk(im, chunk->data, chunk->len, err)) == 0) {
		(void)backup_check_chunk(chunk->data, chunk->len, false, info,
		                         NULL); /* only for `info` */
		rc = read_needed_chunk(from, chunk, err);
	}
	if (rc < 0) {
		store_import_abandon(im);
		if ((rc == RFS_ECORRUPT || rc == RFS_EVERSION) &&
		    find_newer_protocol(from, chunk, info))
			return refuse_newer(info, err);
		return rc;
	}
	rc = store_import_finish(im, err);
	return rc == 0 && store_dir != NULL ? store_switch(store_dir, err) : rc;
}

/* The same for a backup of the first release, whose check needs a store. */
static int import_old_chunks(struct source *from, struct buf *chunk, const char *store_dir,
                             struct backup_info *info, struct rfs_err *err)
{
	struct store_snapshot_info old = {0};
	char path[DATADIR_PATH_MAX];
	struct scratch dir = {0};
	int rc;

	if (store_dir == NULL && scratch_create(&dir, false, err) != 0)
		return err->code;
	if (store_dir == NULL)
		store_dir = datadir_path(path, dir.path, DATADIR_STORE);
	rc = legacy_convert_backup(chunk, store_dir, &old, read_and_count_chunk, from, err);
	scratch_remove(&dir);
	*info = (struct backup_info){old.pos, old.digest, old.counts.inodes,
	                             .bytes = old.counts.bytes};
	return rc;
}

/* After the last chunk, the file must end, or have exactly the right trailer. */
static int check_end(struct source *from, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf wanted = {0}, got = {0};
	int rc = 0;

	backup_trailer_put(from->trailer, &wanted);
	got.len = fread(buf_reserve(&got, wanted.len + 1), 1, wanted.len + 1, from->f);
	if (ferror(from->f))
		rc = rfs_err_set(err, -EIO, "the end of the backup cannot be read");
	else if (got.len != 0 && got.len != wanted.len)
		rc = rfs_err_set(err, RFS_ECORRUPT, "the backup has extra bytes after its end");
	else if (memcmp(got.data, wanted.data, got.len) != 0)
		rc = rfs_err_set(err, RFS_ECORRUPT,
		                 "the SHA-256 at the end of the backup is wrong");
	return rc;
}

/* `rc` is the result of reading the chunks. */
static int close_source(struct source *from, const char *path, int rc, struct rfs_err *err)
{
	if (rc == 0)
		rc = check_end(from, err);
	backup_trailer_free(from->trailer);
	(void)progress_end(&from->progress);
	return rc == 0 ? 0 : rfs_err_prefix(err, "%s", path);
}

int backup_import(FILE *f, const char *path, const char *what, const char *store_dir,
                  struct backup_info *info, struct rfs_err *err)
{
	struct source from = {.f = f, .trailer = backup_trailer_new()};
	SCOPED(buf_free) struct buf chunk = {0};
	int rc;

	progress_begin(&from.progress, what, size_of(f), true);
	rc = read_needed_chunk(&from, &chunk, err);
	if (rc == 0 && legacy_is_backup(chunk.data, chunk.len))
		rc = import_old_chunks(&from, &chunk, store_dir, info, err);
	else if (rc == 0)
		rc = import_chunks(&from, &chunk, store_dir, info, err);
	return close_source(&from, path, rc, err);
}

int backup_verify_checksums(FILE *f, const char *path, const char *what, struct rfs_err *err)
{
	struct source from = {.f = f, .trailer = backup_trailer_new()};
	SCOPED(buf_free) struct buf chunk = {0};
	struct chunk c = {0};
	int rc = 0;

	progress_begin(&from.progress, what, size_of(f), true);
	for (uint64_t seq = 0; rc == 0 && c.kind != CHUNK_END; seq++) {
		const uint32_t link = c.crc;
		const char *bad;

		if ((rc = read_needed_chunk(&from, &chunk, err)) != 0)
			break;
		bad = chunk_get(chunk.data, chunk.len, &c);
		if (bad == NULL &&
		    (c.seq != seq || c.link != link || (c.kind == CHUNK_HEAD) != (seq == 0)))
			bad = "this snapshot chunk is not the next one";
		if (bad != NULL)
			rc = rfs_err_set(err, RFS_ECORRUPT, "chunk %llu: %s",
			                 (unsigned long long)seq, bad);
	}
	return close_source(&from, path, rc, err);
}
