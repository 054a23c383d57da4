/* The log's directory: listing and creating it, its identity, and the hard state. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/fsdir.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "wal_priv.h"

#define IDENTITY "identity"

/* ---- listing ---- */

static bool parse_segment_name(const char *name, uint64_t *seq)
{
	char same[WAL_NAME_BYTES];

	if (strncmp(name, "log-", 4) != 0 || strlen(name) != 20)
		return false;
	*seq = strtoull(name + 4, NULL, 16);
	wal_segment_name(*seq, same);
	return *seq > 0 && strcmp(name, same) == 0;
}

static void add_to_listing(void *arg, const char *name)
{
	struct wal_listing *l = arg;
	uint64_t seq;

	l->identity |= strcmp(name, IDENTITY) == 0;
	l->state |= strcmp(name, WAL_STATE) == 0;
	if (!parse_segment_name(name, &seq))
		return;
	l->seqs = mem_grow(l->seqs, &l->seqs_cap, l->n_seqs + 1, sizeof(*l->seqs));
	l->seqs[l->n_seqs++] = seq;
}

int dir_list(struct wal *w, struct wal_listing *out, struct rfs_err *err)
{
	int rc;

	*out = (struct wal_listing){0};
	rc = w->ops->list(w->ops->ctx, w->dir, add_to_listing, out);
	if (rc == -ENOENT)
		return 0;
	if (rc != 0)
		return rfs_err_set(err, rc, "%s: cannot list the directory: %s", w->dir,
		                   rfs_strerror(rc));
	out->exists = true;
	if (out->n_seqs > 1)
		qsort(out->seqs, out->n_seqs, sizeof(*out->seqs), compare_u64_items);
	return 0;
}

/* ---- creating a log directory ---- */

static int sync_parent(struct wal *w, struct rfs_err *err)
{
	char parent[PATH_MAX];
	int rc = fsdir_parent(w->dir, parent);

	if (rc == 0)
		rc = w->ops->sync_dir(w->ops->ctx, parent);
	return rc == 0 ? 0
	               : rfs_err_set(err, rc, "%s: cannot sync its parent directory: %s", w->dir,
	                             rfs_strerror(rc));
}

/* The file `identity` is missing. Check that the directory contains only what an interrupted
 * creation of a log leaves: at most a hard state with term 0 and one segment. */
static int check_interrupted_creation(struct wal *w, const struct wal_listing *l,
                                      struct rfs_err *err)
{
	struct wal_state_head h;
	uint8_t head[WAL_HEAD_BYTES];
	int fd, rc;

	if (!l->state && l->n_seqs == 0)
		return 0;
	if (l->state) {
		rc = io_open(w, WAL_STATE, false, &fd, err);
		if (rc == 0)
			rc = io_read(w, fd, WAL_STATE, head, sizeof(head), 0, err);
		io_close(w, &fd);
		if (rc != 0)
			return rc;
		if (l->n_seqs <= 1 && wal_state_get(head, &h) == 0 && h.term == 0)
			return 0;
	}
	return rfs_err_set(err, RFS_ECORRUPT,
	                   "%s/identity: the file is missing, but the directory contains a log",
	                   w->dir);
}

static int create_state(struct wal *w, struct rfs_err *err)
{
	uint8_t *both = mem_zalloc(WAL_STATE_BYTES);
	int rc;

	w->state = (struct wal_state_head){
	        .incarnation = w->identity.incarnation, .seq = 1, .segment = 1, .first = 1};
	wal_state_put(both, &w->state);
	wal_state_put(both + WAL_BLOCK_BYTES, &w->state);
	rc = file_replace(w->ops, w->dir, WAL_STATE, both, WAL_STATE_BYTES, err);
	free(both);
	return rc;
}

static int create_first_segment(struct wal *w, struct rfs_err *err)
{
	struct segment *s = segment_new(1, w->segment_bytes, (struct raft_pos){0});
	int rc = io_unlink(w, WAL_SEGMENT_TMP, err); /* may exist after a crash */

	if (rc == 0)
		rc = segment_make(w, s, 0, err);
	segment_free(w, s);
	return rc;
}

int dir_make(struct wal *w, const struct wal_listing *l, struct rfs_err *err)
{
	uint8_t head[WAL_HEAD_BYTES];
	int rc = check_interrupted_creation(w, l, err);

	if (rc == 0 && w->identity.node_id == 0)
		rc = rfs_err_set(err, -ENOENT, "%s/identity: the directory contains no log",
		                 w->dir);
	if (rc == 0 && !l->exists) {
		rc = w->ops->mkdir(w->ops->ctx, w->dir);
		if (rc != 0)
			return rfs_err_set(err, rc, "%s: cannot create the directory: %s", w->dir,
			                   rfs_strerror(rc));
	}
	if (rc == 0)
		rc = sync_parent(w, err);
	if (rc == 0)
		rc = create_state(w, err);
	if (rc == 0)
		rc = create_first_segment(w, err);
	if (rc != 0)
		return rc;
	wal_identity_put(head, &w->identity);
	return file_replace(w->ops, w->dir, IDENTITY, head, sizeof(head), err);
}

/* ---- identity ---- */

static int head_error(const struct wal *w, const char *name, uint64_t offset, int rc,
                      struct rfs_err *err)
{
	if (rc == RFS_EVERSION)
		return rfs_err_set(err, rc,
		                   "%s/%s: the file has a newer or unknown format; this program "
		                   "reads format %u",
		                   w->dir, name, WAL_FORMAT_VERSION);
	return rfs_err_set(err, rc, "%s/%s offset %llu: the checksum does not match", w->dir, name,
	                   ull(offset));
}

int identity_read(struct wal *w, const struct wal_identity *want, struct rfs_err *err)
{
	uint8_t head[WAL_HEAD_BYTES];
	int fd, rc;

	rc = io_open(w, IDENTITY, false, &fd, err);
	if (rc != 0)
		return rc;
	rc = io_read(w, fd, IDENTITY, head, sizeof(head), 0, err);
	io_close(w, &fd);
	if (rc != 0)
		return rc;
	rc = wal_identity_get(head, &w->identity);
	if (rc != 0)
		return head_error(w, IDENTITY, 0, rc, err);
	if (want->node_id == 0 || (strcmp(w->identity.cluster, want->cluster) == 0 &&
	                           w->identity.node_id == want->node_id))
		return 0;
	return rfs_err_set(
	        err, RFS_EIDENTITY,
	        "%s belongs to node %llu of cluster \"%s\", not to node %llu of cluster \"%s\"",
	        w->dir, ull(w->identity.node_id), w->identity.cluster, ull(want->node_id),
	        want->cluster);
}

/* ---- hard state ---- */

/* Use the newer valid copy of the hard state. If one copy is damaged, the other has everything that
 * was reported as durable: only one copy is written at a time, and both before the report. */
static int state_choose(struct wal *w, const uint8_t *a, const uint8_t *b,
                        struct wal_recovered *rec, struct rfs_err *err)
{
	struct wal_state_head h[2];
	int rc[2] = {wal_state_get(a, &h[0]), wal_state_get(b, &h[1])};
	int best;

	for (unsigned i = 0; i < 2; i++)
		if (rc[i] == RFS_EVERSION)
			return head_error(w, WAL_STATE, i * WAL_BLOCK_BYTES, rc[i], err);
	if (rc[0] != 0 && rc[1] != 0)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "%s/state offset 0 and %u: both copies have a wrong checksum",
		                   w->dir, WAL_BLOCK_BYTES);
	best = rc[0] != 0 || (rc[1] == 0 && h[1].seq > h[0].seq) ? 1 : 0;
	if (h[best].incarnation != w->identity.incarnation)
		return rfs_err_set(
		        err, RFS_ECORRUPT,
		        "%s/state offset %u: this hard state is from another data directory",
		        w->dir, (unsigned)best * WAL_BLOCK_BYTES);
	rec->state_mended = rc[0] != 0 || rc[1] != 0;
	/* The second copy is written only after the first one is synced. */
	rec->is_state_unsynced =
	        rec->state_mended || h[0].term != h[1].term || h[0].vote != h[1].vote;
	w->state = h[best];
	return 0;
}

int state_read(struct wal *w, struct wal_recovered *rec, struct rfs_err *err)
{
	uint8_t both[2][WAL_HEAD_BYTES];
	uint64_t size;
	int rc;

	rc = io_open(w, WAL_STATE, false, &w->state_fd, err);
	if (rc == 0)
		rc = io_size(w, w->state_fd, WAL_STATE, &size, err);
	if (rc == 0 && size != WAL_STATE_BYTES)
		rc = rfs_err_set(err, RFS_ECORRUPT,
		                 "%s/state: the file has %llu bytes instead of %u", w->dir,
		                 ull(size), WAL_STATE_BYTES);
	if (rc == 0)
		rc = io_read(w, w->state_fd, WAL_STATE, both[0], WAL_HEAD_BYTES, 0, err);
	if (rc == 0)
		rc = io_read(w, w->state_fd, WAL_STATE, both[1], WAL_HEAD_BYTES, WAL_BLOCK_BYTES,
		             err);
	return rc == 0 ? state_choose(w, both[0], both[1], rec, err) : rc;
}
