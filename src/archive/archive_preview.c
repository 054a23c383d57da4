/* Finds the existing files that an import will change, and asks the user for confirmation. */
#include "archive.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include "../base/mem.h"
#include "../cluster/pipeline.h"

#define KEYS_SHOWN 3u
#define N_ASKED    (PIPELINE_CALLS_MAX + 1)

/* Existing files that the import will change. */
struct affected {
	uint64_t n;
	struct buf keys; /* the keys of the first KEYS_SHOWN files */
};

struct archive_preview {
	struct copying *x;
	/* The current and the new state of the existing files that will change. The trees are flat: each file is a
	 * child of the root, with its whole path as its name. That is sufficient because an import never removes or
	 * moves files, and it avoids a stack overflow on deeply nested input. */
	struct trees trees;
	struct pipeline lookups;
	struct asked_file {
		struct archive_preview *preview;
		char *key;
		struct stat st;
	} asked[N_ASKED]; /* a ring buffer for the lookups that are in flight */
};

static void note_affected(struct affected *a, const char *key)
{
	if (a->n < KEYS_SHOWN)
		buf_printf(&a->keys, "%s%s", a->n > 0 ? ", " : "", key);
	else if (a->n == KEYS_SHOWN)
		buf_printf(&a->keys, ", ...");
	a->n++;
}

/* Whether the existing file `old` seems to be a copy of the source file from an earlier import, because size and mtime
 * are equal. An mtime in whole seconds is not accepted as proof, because different files often share one. */
static bool is_same_file(const struct fs_attr *old, const struct stat *st)
{
	return st->st_mtim.tv_nsec != 0 && old->mtime_ns == fs_time_ns(st->st_mtim) &&
	       old->size == (uint64_t)st->st_size;
}

static void add_both(struct trees *t, const struct asked_file *f, const struct fs_attr *old)
{
	const struct fs_attr attr = {
	        .mode = f->st.st_mode, .uid = f->st.st_uid, .gid = f->st.st_gid};
	const enum tree_likeness likeness =
	        trees_compare_files(old, &attr, is_same_file(old, &f->st));
	/* The import also rewrites files that are unchanged. It keeps the inode of a small file without other hard
	 * links, and replaces the inode of any other regular file. */
	const bool replaces = S_ISREG(old->mode) && (old->nlink > 1 || f->st.st_nlink > 1 ||
	                                             f->st.st_size >= FS_WRITE_BYTES_MAX);
	struct tree_file *wanted;

	if (S_ISDIR(old->mode) != S_ISDIR(attr.mode) || (likeness == TREE_SAME && !replaces))
		return;
	trees_add(t, t->present.root, fs_str_of(f->key), old, false)->file->is_spared = false;
	wanted = trees_add(t, t->wanted.root, fs_str_of(f->key), &attr, false)->file;
	wanted->replaces = replaces;
	trees_set_likeness(wanted, likeness);
}

/* Handle the reply to a lookup. Errors such as EACCES are ignored here, because the import will report them. */
static int compare_with_old(void *asked_file, struct cluster_call *call)
{
	const struct asked_file *f = asked_file;
	const int rc = call->result.err;

	if (rc == 0)
		add_both(&f->preview->trees, f, &call->result.attr);
	return cluster_is_unanswered(rc) || rc == -EINTR ? rc : 0;
}

static int check_lookups(struct archive_preview *p, int rc)
{
	return rc == 0 ? 0
	               : cluster_explain(p->x->cluster, archive_key(p->x), rc, true,
	                                 &p->x->failure);
}

int archive_preview_add(struct archive_preview *p, struct archive_entry *e,
                        const struct fs_op *lookup)
{
	struct asked_file *f = &p->asked[p->lookups.n_sent % N_ASKED];

	free(f->key);
	*f = (struct asked_file){p, mem_strdup(archive_key(p->x)), *archive_entry_stat(e)};
	return check_lookups(p, pipeline_send(&p->lookups, lookup, compare_with_old, f));
}

int archive_preview_confirm(struct archive_preview *p)
{
	struct affected files = {0}, dirs = {0};
	int status = check_lookups(p, pipeline_drain(&p->lookups));
	SCOPED(buf_free) struct buf text = {0};

	if (status != 0)
		return status;
	trees_pair(&p->trees);
	trees_list_steps(&p->trees);
	plan_take_steps(&p->x->plan, &p->trees);
	TREES_EACH_CHILD (name, p->trees.wanted.root)
		if (name->file->likeness != TREE_SAME)
			note_affected(trees_is_dir(name) ? &dirs : &files, name->key);
	if (files.n > 0)
		buf_printf(&text, "replaces %" PRIu64 " existing %s (%s)", files.n,
		           files.n == 1 ? "file" : "files", (const char *)files.keys.data);
	if (dirs.n > 0)
		buf_printf(&text, "%schanges the mode or owner of %" PRIu64 " existing %s (%s)",
		           files.n > 0 ? ", and " : "", dirs.n,
		           dirs.n == 1 ? "directory" : "directories", (const char *)dirs.keys.data);
	if (text.len > 0)
		plan_warn(&p->x->plan, "the import %s", (const char *)text.data);
	buf_free(&files.keys);
	buf_free(&dirs.keys);
	status = plan_review(&p->x->plan, &p->x->failure);
	return status == 0 ? plan_confirm(&p->x->plan, &p->x->failure) : status;
}

struct archive_preview *archive_preview_new(struct copying *x)
{
	struct archive_preview *p = mem_zalloc(sizeof(*p));

	p->x = x;
	trees_begin(&p->trees);
	p->lookups.cluster = x->cluster;
	return p;
}

void archive_preview_free(struct archive_preview *p)
{
	pipeline_cancel(&p->lookups);
	for (size_t i = 0; i < N_ASKED; i++)
		free(p->asked[i].key);
	trees_free(&p->trees);
	free(p);
}
