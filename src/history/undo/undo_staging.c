/* Copies large files from the history into staged files (cluster/staging.h). One operation can then restore them
 * atomically, because it only takes over their chunks. */
#include <errno.h>
#include <string.h>
#include "../../cluster/pipeline.h"
#include "../../cluster/staging.h"
#include "undo_priv.h"

#define PIECES_IN_FLIGHT 8u

struct copying {
	struct pipeline reads, writes;
	uint64_t ino, offset;
	struct progress *progress;
};

static int take_written(void *, struct cluster_call *call)
{
	return call->result.err;
}

static bool is_hole(const struct buf *piece)
{
	return piece->len == 0 ||
	       (piece->data[0] == 0 && memcmp(piece->data, piece->data + 1, piece->len - 1) == 0);
}

static int take_piece(void *copying, struct cluster_call *call)
{
	struct copying *c = copying;
	const struct fs_op write = {
	        FS_OP_WRITE, .ino = c->ino,
	        .write = {c->offset, call->data.data, (uint32_t)call->data.len}};

	c->offset += STAGING_PIECE_BYTES;
	progress_set(c->progress, c->offset);
	if (call->result.err != 0 || is_hole(&call->data))
		return call->result.err;
	if (c->writes.n_sent - c->writes.n_taken >= PIECES_IN_FLIGHT &&
	    pipeline_drain(&c->writes) != 0)
		return c->writes.rc;
	return pipeline_send(&c->writes, &write, take_written, NULL);
}

static int stage_file(struct undo *u, const struct tree_step *step)
{
	const struct fs_attr *old = &step->wanted->attr;
	struct undo_file *f = undo_file(step->wanted);
	struct copying c = {{.cluster = u->cluster},
	                    {.cluster = u->cluster},
	                    .progress = u->plan.user.progress};
	struct fs_op read = {FS_OP_READ, .ino = old->ino, .at = f->point,
	                     .range.size = STAGING_PIECE_BYTES};
	int rc = cluster_stage(u->cluster,
	                       (struct file_step){FILE_STEP_PUT, fs_str_of(step->key),
	                                          .mode = S_IFREG, .data = FS_STR("")},
	                       &f->staged_ino);

	c.ino = f->staged_ino;
	if (rc == 0)
		rc = cluster_ask(u->cluster,
		                 &(struct fs_op){FS_OP_SETATTR, .ino = c.ino,
		                                 .attr = {.valid = FS_SET_SIZE, .size = old->size}},
		                 NULL);
	progress_begin(c.progress, step->key, old->size, true);
	for (; rc == 0 && read.range.offset < old->size; read.range.offset += read.range.size)
		rc = cluster_is_interrupted(u->cluster)
		             ? -EINTR
		             : pipeline_send(&c.reads, &read, take_piece, &c);
	if (rc == 0 && (rc = pipeline_drain(&c.reads)) == 0)
		rc = pipeline_drain(&c.writes);
	pipeline_cancel(&c.reads);
	pipeline_cancel(&c.writes);
	(void)progress_end(c.progress);
	return rc;
}

static struct undo_file *large_file_of(const struct tree_step *step)
{
	const bool writes = step->kind == RESTORE_CREATE || step->kind == RESTORE_UPDATE;

	return writes && undo_file(step->wanted)->needs_staging ? undo_file(step->wanted) : NULL;
}

int undo_stage_files(struct undo *u)
{
	for (size_t i = u->n_done; i < u->trees.n_steps; i++) {
		const struct tree_step *step = &u->trees.steps[i];
		const struct undo_file *f = large_file_of(step);
		const int rc = f != NULL && f->staged_ino == 0 ? stage_file(u, step) : 0;

		if (rc != 0) {
			u->reason = u->n_done == 0 ? UNDO_STEP_REFUSED : UNDO_STEP_FAILED;
			return cluster_explain_history(u->cluster, step->key, rc, false,
			                               &u->failure);
		}
	}
	return 0;
}

void undo_unstage_files(struct undo *u)
{
	for (size_t i = u->n_done; i < u->trees.n_steps; i++) {
		const struct undo_file *f = large_file_of(&u->trees.steps[i]);

		if (f != NULL)
			cluster_unstage(u->cluster, f->staged_ino);
	}
}
