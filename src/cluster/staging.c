/* Uploads one file in pieces, and gives it a name only when it is complete. */
#include "staging.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>
#include "../base/clock.h"
#include "cluster.h"

#define TRIES_MAX 5u

int cluster_stage(struct cluster *c, struct file_step put, uint64_t *ino)
{
	struct fs_str rest = put.data;
	struct fs_result res;
	SCOPED(buf_free) struct buf step = {0};
	int rc;

	do {
		put.data = (struct fs_str){rest.p, MIN(rest.len, STAGING_PIECE_BYTES)};
		buf_clear(&step);
		file_step_put(&step, &put);
		rc = cluster_ask(
		        c, &(struct fs_op){FS_OP_STAGE, .txn = {step.data, (uint32_t)step.len}},
		        &res);
		if (rc == 0)
			*ino = put.ino = res.attr.ino;
		put.kind = FILE_STEP_APPEND;
		rest = (struct fs_str){rest.p + put.data.len, rest.len - put.data.len};
	} while (rc == 0 && rest.len > 0 && !cluster_is_interrupted(c));
	return rc == 0 && rest.len > 0 ? -EINTR : rc;
}

void cluster_unstage(struct cluster *c, uint64_t ino)
{
	if (ino != 0 && c->keeps_session)
		(void)cluster_ask(c, &(struct fs_op){FS_OP_RELEASE, .ino = ino}, NULL);
}

/* ---- creating a file under a name that may already exist ---- */

enum { CREATE, RENAME, UNLINK, N_OPS };

/* Send the create, the rename and the unlink in `ops`, and only then wait for their replies. Returns -EAGAIN if the
 * cluster executed the operations out of order, which can happen when the leader changes. */
static int send_together(struct cluster *c, const struct fs_op ops[N_OPS], struct fs_result *result)
{
	struct cluster_call calls[N_OPS] = {0};
	int rc[N_OPS];

	for (size_t i = 0; i < N_OPS; i++)
		cluster_send(c, &calls[i], &ops[i]);
	for (size_t i = 0; i < N_OPS; i++)
		rc[i] = cluster_wait(c, &calls[i]);
	*result = calls[RENAME].result;
	result->data = NULL;
	for (size_t i = 0; i < N_OPS; i++)
		cluster_call_end(&calls[i]);
	if (rc[RENAME] == 0 || cluster_is_unanswered(rc[RENAME]))
		return rc[RENAME];
	if (rc[CREATE] != 0)
		return rc[CREATE];
	if (rc[UNLINK] != 0)
		(void)cluster_ask(c, &ops[UNLINK], NULL);
	return rc[RENAME] == -ENOENT ? -EAGAIN : rc[RENAME];
}

int cluster_create_and_rename(struct cluster *c, struct fs_op create, struct fs_op rename,
                              struct fs_result *result)
{
	const uint64_t dir = rename.entry.parent = rename.entry.new_parent;
	struct fs_op unlink = {FS_OP_UNLINK, .entry = {dir, .keep_ino = create.ino}};
	char name[STAGING_NAME_BYTES];
	int rc = -EAGAIN;

	(void)snprintf(name, sizeof(name), ".raftctl-%016" PRIx64, clock_random_u64());
	rename.entry.name = unlink.entry.name = fs_str_of(name);
	create = staging_with_name(create, dir, fs_str_of(name));
	for (unsigned i = 0; rc == -EAGAIN && i < TRIES_MAX; i++)
		rc = send_together(c, (const struct fs_op[]){create, rename, unlink}, result);
	return rc;
}

struct fs_op staging_with_name(struct fs_op op, uint64_t dir, struct fs_str name)
{
	if (op.kind == FS_OP_LINK) {
		op.entry.parent = dir;
		op.entry.name = name;
	} else {
		op.create.parent = dir;
		op.create.name = name;
	}
	return op;
}
