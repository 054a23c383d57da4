/* Sends three reads for each file. The file counts only if it is still as its directory has listed it. */
#include "read_ahead.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/mem.h"
#include "../keys/pipeline.h"

#define FILES_MAX 256u
#define BYTES_MAX (8u << 20)

struct read_ahead {
	struct early_file {
		struct ctl_value value;
		bool is_usable;
	} files[FILES_MAX];
	size_t n, next;
};

static int note_answer(struct early_file *f, const struct ctl_call *call, bool is_expected)
{
	const int rc = call->result.err;

	f->is_usable &=
	        is_expected && (rc != 0 || call->result.attr.version == f->value.attr.version);
	return ctl_exit_of(rc) == CTL_NO_ANSWER || rc == -EINTR ? rc : 0;
}

static int take_contents(void *early_file, struct ctl_call *call)
{
	struct early_file *f = early_file;

	f->value.data = call->data;
	call->data = (struct buf){0};
	return note_answer(f, call,
	                   call->result.err == 0 && f->value.data.len == f->value.attr.size);
}

static int take_xattr_names(void *early_file, struct ctl_call *call)
{
	return note_answer(early_file, call, call->result.err == 0 && call->data.len == 0);
}

static int take_spelling(void *early_file, struct ctl_call *call)
{
	return note_answer(early_file, call, call->result.err == -ENODATA);
}

static void drop_files(struct read_ahead *r)
{
	while (r->next < r->n)
		ctl_value_free(&r->files[r->next++].value);
	r->n = r->next = 0;
}

static bool is_small_file(const struct fs_attr *a)
{
	return S_ISREG(a->mode) && a->size <= FS_READ_BYTES_MAX;
}

static int read_files(struct read_ahead *r, struct ctl *ctl, const struct tree_level *level)
{
	const struct ctl_entry *e = level->dir.at + level->next - 1,
	                       *end = level->dir.at + level->dir.n;
	struct pipeline p = {.ctl = ctl};

	drop_files(r);
	for (uint64_t bytes = 0;
	     e < end && is_small_file(&e->attr) && r->n < FILES_MAX && bytes < BYTES_MAX; e++) {
		struct early_file *f = &r->files[r->n++];
		const uint64_t ino = e->attr.ino;
		const struct fs_op read = {FS_OP_READ, .ino = ino, .range.size = e->attr.size},
		                   list = {FS_OP_LISTXATTR, .ino = ino},
		                   spelling = {FS_OP_GETXATTR, .ino = ino,
		                               .xattr.name = FS_STR(FS_XATTR_SPELLING)};

		*f = (struct early_file){.value.attr = e->attr, .is_usable = true};
		bytes += e->attr.size;
		(void)pipeline_send(&p, &read, take_contents, f);
		(void)pipeline_send(&p, &list, take_xattr_names, f);
		(void)pipeline_send(&p, &spelling, take_spelling, f);
	}
	return pipeline_drain(&p);
}

int read_ahead_take(struct read_ahead *r, struct ctl *ctl, const struct tree_walk *w,
                    struct ctl_value *v)
{
	const struct tree_level *level = &w->levels[w->depth - 1];
	const struct fs_attr *listed = &level->dir.at[level->next - 1].attr;
	struct early_file *f;
	int rc;

	if (!is_small_file(listed))
		return 0;
	if ((r->next == r->n || r->files[r->next].value.attr.ino != listed->ino) &&
	    (rc = read_files(r, ctl, level)) != 0)
		return rc;
	f = &r->files[r->next++];
	if (f->is_usable)
		*v = f->value;
	else
		ctl_value_free(&f->value);
	return f->is_usable;
}

struct read_ahead *read_ahead_new(void)
{
	return mem_zalloc(sizeof(struct read_ahead));
}

void read_ahead_free(struct read_ahead *r)
{
	drop_files(r);
	free(r);
}
