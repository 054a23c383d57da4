/* Build a new store from the chunks of a snapshot. */
#include "../snapshot.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../records/ancestry_record.h"
#include "../records/state.h"
#include "chunk.h"
#include "store_dirs.h"

struct store_import {
	char *dir; /* directory of the store to be replaced; NULL: the new store is in memory */
	struct store_engine *e; /* NULL: the records are only checked */
	struct rfs_err fail;    /* the error that ended the import */

	uint64_t next;           /* number of the next chunk */
	uint32_t link;           /* checksum of the last chunk */
	bool ended;              /* the last chunk has been imported */
	struct record_meta meta; /* the sender's main record, from the first chunk */

	/* The snapshot's records that were received so far: last key, digest, counts. */
	struct record_key last; /* the last key; keys must be in order */
	uint64_t digest, past_digest;
	struct record_past past; /* all 0: there is none */
	struct store_counts counts;
	uint64_t ino_max;
	struct ancestry ancestry;

	/* The cluster's protocol version, and the highest one that this node supports. */
	uint64_t version, version_max;
};

/* ---- begin and end ---- */

static const char *name_of(const struct store_import *im)
{
	return im->dir != NULL ? im->dir : "in memory";
}

static int open_import_dir(struct store_import *im, struct rfs_err *err)
{
	char path[STORE_PATH_MAX];
	int rc = store_place_path(im->dir, STORE_IMPORT_SUFFIX, path, err);

	if (rc == 0)
		rc = store_place_remove(im->dir, STORE_IMPORT_SUFFIX, err);
	return rc == 0 ? engine_rocks_open(&im->e, path, false, err) : rc;
}

static void free_import(struct store_import *im)
{
	ancestry_free(&im->ancestry);
	free(im->dir);
	free(im);
}

static struct store_import *new_import(uint32_t version_max)
{
	struct store_import *im = mem_zalloc(sizeof(*im));

	im->version = FS_VERSION_FIRST;
	im->version_max = version_max != 0 ? version_max : FS_VERSION_MAX;
	return im;
}

struct store_import *store_import_begin_check(void)
{
	return new_import(0);
}

int store_import_begin(struct store_import **out, const char *dir, const struct store_opts *opts,
                       struct rfs_err *err)
{
	struct store_import *im = new_import(opts->version_max);
	int rc;

	rfs_check(opts->open_engine == NULL || opts->engine != NULL);
	im->e = opts->engine;
	im->dir = im->e == NULL ? mem_strdup(dir) : NULL;
	if (im->e == NULL)
		rc = open_import_dir(im, err);
	else if ((rc = engine_is_empty(im->e, err)) == 0)
		rc = rfs_err_set(err, -EEXIST,
		                 "cannot import a snapshot: the new store is not empty");
	if (rc < 0) {
		free_import(im);
		return rc;
	}
	if (opts->memory_bytes != 0)
		engine_set_memory(im->e, opts->memory_bytes);
	*out = im;
	return 0;
}

void store_import_abandon(struct store_import *im)
{
	if (im == NULL)
		return;
	if (im->e != NULL)
		engine_drop_memory(im->e);
	if (im->dir != NULL) {
		engine_close(im->e);
		/* the next import or store_open() removes the directory if this call cannot */
		(void)store_place_remove(im->dir, STORE_IMPORT_SUFFIX, NULL);
	}
	free_import(im);
}

/* ---- chunks ---- */

static int set_error(const struct store_import *im, int code, const char *what, struct rfs_err *err)
{
	if (im->e == NULL)
		return rfs_err_set(err, code, "chunk %llu: %s", (unsigned long long)im->next, what);
	return rfs_err_set(err, code, "snapshot for store %s, chunk %llu: %s", name_of(im),
	                   (unsigned long long)im->next, what);
}

/* End the import: the snapshot itself is wrong, so sending the chunk again does not help. */
static int fail_import(struct store_import *im, int code, const char *what)
{
	return set_error(im, code, what, &im->fail);
}

static int import_head(struct store_import *im, struct engine_bytes body)
{
	const char *bad = record_get_meta(body, &im->meta);

	if (bad != NULL)
		return fail_import(im, RFS_ECORRUPT, bad);
	if (im->meta.version != STORE_FORMAT)
		return fail_import(im, RFS_EVERSION,
		                   "unknown version of the record format: this node and the sender "
		                   "run different versions of raftfs");
	return 0;
}

/* Update im->counts and im->version from an imported record. Returns NULL, or what is wrong. */
static const char *count_record(struct store_import *im, const struct record_key_parts *key,
                                struct engine_bytes value)
{
	struct record_linger gone = {0};
	struct store_inode n;
	const char *bad = NULL;

	if (key->kind == RECORD_VERSION)
		return record_get_numbers(value, &im->version, sizeof(im->version));
	if (key->kind == RECORD_PAST)
		return record_get_past(value, &im->past);
	if (key->kind == RECORD_SESSION)
		im->counts.sessions++;
	if (key->kind == RECORD_LINGER) { /* the sender's counts exclude lingering files */
		bad = record_get_numbers(value, &gone, sizeof(gone));
		im->counts.inodes--;
		im->counts.bytes -= gone.bytes;
	}
	if (key->kind != RECORD_INODE)
		return bad;
	bad = record_get_inode(value, key->first, &n);
	im->counts.inodes++;
	im->counts.bytes += bad == NULL && S_ISREG(n.attr.mode) ? n.attr.size : 0;
	im->ino_max = key->first; /* keys are in order */
	return bad;
}

static const char *check_record(struct store_import *im, struct engine_bytes key,
                                struct engine_bytes value)
{
	struct record_key_parts parts;
	const char *bad = record_key_parse(key, &parts);

	if (bad != NULL)
		return bad;
	if (parts.kind == RECORD_HISTORY ? im->version < FEATURE_SENT_EVENTS
	                                 : !record_is_replicated(parts.kind))
		return "this kind of record is local to one node and cannot be imported";
	if (engine_bytes_cmp(record_key_bytes(&im->last), key) >= 0)
		return "the records of the snapshot are not in the order of their keys";
	if (parts.kind == RECORD_HISTORY && parts.first == RECORD_ANCESTRY_GROUP)
		return record_get_ancestors(value, parts.second, &im->ancestry);
	return count_record(im, &parts, value);
}

static int import_records(struct store_import *im, struct engine_bytes body)
{
	struct reader r = reader_of(body.p, body.len);
	struct engine_bytes key, value;
	const char *bad;
	int rc;

	while (chunk_get_record(&r, &key, &value)) {
		bad = check_record(im, key, value);
		if (bad != NULL)
			return fail_import(im, RFS_ECORRUPT, bad);
		if (im->version > im->version_max)
			return rfs_err_set(&im->fail, RFS_EVERSION,
			                   "snapshot for store %s: the cluster uses protocol "
			                   "version %llu, but this node supports at most %llu",
			                   name_of(im), (unsigned long long)im->version,
			                   (unsigned long long)im->version_max);
		memcpy(im->last.p, key.p, key.len);
		im->last.len = (uint8_t)key.len;
		if (key.p[0] != RECORD_PAST && key.p[0] != RECORD_HISTORY)
			*(record_is_past(key.p[0]) ? &im->past_digest : &im->digest) +=
			        store_weight(key, value);
		if (im->e != NULL)
			engine_put(im->e, key, value);
	}
	if (r.bad)
		return fail_import(im, RFS_ECORRUPT, "the snapshot chunk ends within a record");
	if (im->e == NULL)
		return 0;
	engine_commit(im->e);
	if (!engine_wants_flush(im->e))
		return 0;
	rc = engine_flush(im->e, &im->fail);
	engine_drop_memory(im->e); /* an import reads no records, so it needs no cache */
	return rc;
}

/* Compare the imported records with the digest and the counts in the first chunk. */
static int import_end(struct store_import *im)
{
	const struct record_meta *m = &im->meta;

	if (im->digest != m->digest || im->past_digest != im->past.digest)
		return fail_import(
		        im, RFS_ECORRUPT,
		        "the received records have another digest than the sender's store");
	if (memcmp(&im->counts, &m->counts, sizeof(im->counts)) != 0)
		return fail_import(im, RFS_ECORRUPT,
		                   "the received records contain another number of files, bytes or "
		                   "sessions than the sender's store");
	if (im->ino_max >= m->next_ino)
		return fail_import(im, RFS_ECORRUPT,
		                   "the snapshot has an inode number that was never assigned");
	im->ended = true;
	return 0;
}

static int import_valid_chunk(struct store_import *im, const struct chunk *c)
{
	if ((c->kind == CHUNK_HEAD) != (im->next == 0))
		return fail_import(im, RFS_ECORRUPT, "the first chunk is missing or repeated");
	switch ((enum chunk_kind)c->kind) {
	case CHUNK_HEAD: return import_head(im, c->body);
	case CHUNK_RECORDS: return import_records(im, c->body);
	case CHUNK_END: return import_end(im);
	case CHUNK_NONE: break;
	}
	return fail_import(im, RFS_ECORRUPT, "this kind of snapshot chunk is unknown");
}

int store_import_chunk(struct store_import *im, const void *p, size_t n, struct rfs_err *err)
{
	struct chunk c;
	const char *bad;

	if (im->fail.code == 0) {
		bad = chunk_get(p, n, &c);
		if (bad != NULL)
			return set_error(im, RFS_ECORRUPT, bad, err);
		if (im->ended || c.seq != im->next || c.link != im->link)
			return set_error(im, RFS_EPROTO, "this snapshot chunk is not the next one",
			                 err);
	}
	if (im->fail.code != 0 || import_valid_chunk(im, &c) != 0) {
		if (err != NULL)
			*err = im->fail;
		return im->fail.code;
	}
	im->next++;
	im->link = c.crc;
	return im->ended ? 1 : 0;
}

/* ---- finish ---- */

struct ancestry store_import_take_ancestry(struct store_import *im)
{
	const struct ancestry taken = im->ancestry;

	im->ancestry = (struct ancestry){0};
	return taken;
}

/* Write the main record (M) after all others. A store without this record cannot be opened, so an
 * incomplete import is never used as a store. */
static int put_meta(struct store_import *im, struct rfs_err *err)
{
	struct record_key k = record_key(RECORD_META, 0, 0);
	SCOPED(buf_free) struct buf b = {0};

	record_put_meta(&b, &im->meta);
	engine_put(im->e, record_key_bytes(&k), (struct engine_bytes){b.data, b.len});
	engine_commit(im->e);
	return engine_flush(im->e, err);
}

int store_import_finish(struct store_import *im, struct rfs_err *err)
{
	int rc = im->fail.code;

	if (rc != 0 && err != NULL)
		*err = im->fail;
	if (rc == 0 && !im->ended)
		rc = rfs_err_set(err, -EINVAL,
		                 "snapshot for store %s is incomplete: chunk %llu is missing",
		                 name_of(im), (unsigned long long)im->next);
	if (rc == 0 && im->e != NULL)
		rc = put_meta(im, err);
	if (rc != 0) {
		store_import_abandon(im);
		return rc;
	}
	if (im->dir != NULL)
		engine_close(im->e);
	free_import(im);
	return 0;
}
