/* FS_OP_RESTORE always gives a file its old mtime. So the option --touch sets the mtime to the current time afterwards,
 * with separate operations. The history records these as part of the same undo. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "../../cluster/pipeline.h"
#include "undo_priv.h"

/* ---- comparing without the mtime ---- */

struct file_pair {
	struct cluster *cluster;
	uint64_t point, old_ino, ino;
};

static bool reads_same(const struct file_pair *p, struct fs_op op)
{
	struct cluster_call now = {0};
	struct fs_result old;
	bool is_same;

	op.ino = p->ino;
	is_same = cluster_do(p->cluster, &now, &op) == 0;
	op.ino = p->old_ino;
	op.at = p->point;
	is_same = is_same && cluster_ask(p->cluster, &op, &old) == 0 &&
	          old.data_len == now.data.len &&
	          (old.data_len == 0 || memcmp(old.data, now.data.data, old.data_len) == 0);
	cluster_call_end(&now);
	return is_same;
}

static bool has_same_xattrs(const struct file_pair *p)
{
	const struct fs_op list = {FS_OP_LISTXATTR, .ino = p->ino};
	struct cluster_call names = {0};
	bool is_same = reads_same(p, list) && cluster_do(p->cluster, &names, &list) == 0;

	for (size_t at = 0; is_same && at < names.data.len;) {
		const char *text = (const char *)names.data.data + at;
		const struct fs_str name = {text, (uint32_t)strnlen(text, names.data.len - at)};

		is_same = reads_same(p, (struct fs_op){FS_OP_GETXATTR, .xattr.name = name});
		at += name.len + 1;
	}
	cluster_call_end(&names);
	return is_same;
}

bool undo_has_same_contents(struct undo *u, uint64_t point, uint64_t old_ino,
                            const struct fs_attr *now)
{
	const struct file_pair pair = {u->cluster, point, old_ino, now->ino};

	for (uint64_t at = 0; at < now->size; at += FS_READ_BYTES_MAX)
		if (!reads_same(&pair,
		                (struct fs_op){FS_OP_READ, .range = {at, FS_READ_BYTES_MAX}}))
			return false;
	return true;
}

static bool is_same_file(struct undo *u, uint64_t point, uint64_t old_ino,
                         const struct fs_attr *now, bool is_touched)
{
	const struct file_pair pair = {u->cluster, point, old_ino, now->ino};
	struct fs_result old;

	if (!S_ISREG(now->mode) ||
	    cluster_ask(u->cluster, &(struct fs_op){FS_OP_GETATTR, .ino = old_ino, .at = point},
	                &old) != 0 ||
	    old.attr.mode != now->mode || old.attr.uid != now->uid || old.attr.gid != now->gid ||
	    old.attr.size != now->size)
		return false;
	if (is_touched ? old.attr.mtime_ns >= now->mtime_ns : old.attr.mtime_ns != now->mtime_ns)
		return false;
	return undo_has_same_contents(u, point, old_ino, now) && has_same_xattrs(&pair);
}

bool undo_is_only_touched(struct undo *u, uint64_t point, uint64_t old_ino,
                          const struct fs_attr *now)
{
	return is_same_file(u, point, old_ino, now, true);
}

bool undo_is_identical(struct undo *u, uint64_t point, uint64_t old_ino, const struct fs_attr *now)
{
	return is_same_file(u, point, old_ino, now, false);
}

static int is_change_of_raftctl(const struct past_change *c, void *version)
{
	return c->stamp.index == *(const uint64_t *)version &&
	       fs_str_cmp(c->stamp.program, FS_STR("raftctl")) == 0;
}

bool undo_is_last_changed_by_raftctl(struct undo *u, const struct tree_file *now)
{
	uint64_t version = now->attr.version;
	const struct history_query q = {now->names->key, version - 1, .to = version};

	return history_read_steps(u->cluster, &q, is_change_of_raftctl, &version) == 1;
}

/* ---- touching ---- */

/* Turn the errors that mean "no such file" into 0, because another client may have removed the file meanwhile. */
static int unless_gone(int code)
{
	return code == -ENOENT || code == -ENOTDIR || code == -ESTALE ? 0 : code;
}

static int take_inode(void *ino, struct cluster_call *call)
{
	if (call->result.err == 0 && S_ISREG(call->result.attr.mode))
		*(uint64_t *)ino = call->result.attr.ino;
	return unless_gone(call->result.err);
}

static int take_index(void *last, struct cluster_call *call)
{
	uint64_t *index = last;

	if (call->result.err == 0)
		*index = MAX(*index, call->result.index);
	return unless_gone(call->result.err);
}

int undo_touch_files(struct undo *u)
{
	uint64_t *inos = mem_calloc(u->trees.n_steps + 1, sizeof(*inos));
	struct pipeline p = {.cluster = u->cluster};

	for (size_t i = 0; i < u->trees.n_steps; i++)
		if (u->trees.steps[i].kind != RESTORE_REMOVE &&
		    S_ISREG(u->trees.steps[i].name->file->attr.mode))
			(void)pipeline_send(
			        &p,
			        &(struct fs_op){FS_OP_RESOLVE,
			                        .path = fs_str_of(u->trees.steps[i].key)},
			        take_inode, &inos[i]);
	(void)pipeline_drain(&p);
	for (size_t i = 0; i < u->trees.n_steps; i++)
		if (inos[i] != 0)
			(void)pipeline_send(&p,
			                    &(struct fs_op){FS_OP_SETATTR, .ino = inos[i],
			                                    .attr.valid = FS_SET_MTIME_NOW},
			                    take_index, &u->plan.index);
	free(inos);
	if (pipeline_drain(&p) == 0)
		return 0;
	u->reason = UNDO_TOUCH_FAILED;
	return cluster_explain_history(u->cluster, "--touch", p.rc, true, &u->failure);
}
