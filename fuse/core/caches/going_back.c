/* Handles a rollback of the cluster to an older state, as after a restore. Marks the inodes that the kernel holds as
 * invalid (lost), and looks up which of the directories among them still exist. */
#include "going_back.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "kernel_cache.h"
#include "../state/lost_inodes.h"
#include "pages.h"
#include "../requests/request.h"
#include "../../../src/model/object.h"

#define LOOKUPS_MAX 256u /* the most lookups that run at the same time */

/* ---- finding the directories that still exist ---- */

static void directory_found_done(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	const struct fs_str name = fs_str_of(r->name);
	const bool is_answered = res->err == 0 || res->err == -ENOENT || res->err == -EACCES;

	rfs_check(m->lost.n_lookups > 0);
	if (is_answered && lost_inodes_has(m, inode_number_of(&m->inodes, r->parent, name)))
		inode_remove_name(&m->inodes, r->parent, name);
	/* Request another batch of lookups. That batch checks the subdirectories of this directory, or repeats this
	 * lookup if the cluster did not respond. */
	m->lost.has_names = true;
	if (--m->lost.n_lookups == 0 && is_answered)
		going_back_look_up(m);
}

static bool names_lost_directory(const struct kernel_inodes *held, const struct known_name *n)
{
	const struct kernel_inode *k = kernel_inodes_find(held, n->ino);

	return k != NULL && k->is_lost && k->dir != NULL &&
	       (n->parent == FS_ROOT_INO || kernel_inodes_has_dir(held, n->parent)) &&
	       ((n->ino | n->parent) & (PAST_BIT | VIRTUAL_BIT)) == 0;
}

/* After a rollback of the cluster, look up the next batch of the directories that the kernel holds, to see which still
 * exist. The lookups bypass the cache and the local copy of the files, so that none of them completes before this
 * function returns. */
static void look_up_directories(struct mount *m)
{
	struct fs_op *lookups[LOOKUPS_MAX];
	unsigned count = 0;

	rfs_check(m->lost.n_lookups == 0 && !m->lost.has_root);
	for (const struct known_name *n = m->inodes.by_name; n != NULL && count < LOOKUPS_MAX;
	     n = n->hh.next)
		if (names_lost_directory(&m->kernel_inodes, n))
			lookups[count++] = fs_op_dup(&(struct fs_op){
			        FS_OP_LOOKUP, .entry = {n->parent, fs_str_of(n->name)}});
	m->lost.has_names = false;
	m->lost.n_lookups = count;
	for (unsigned i = 0; i < count; i++) {
		const struct request_args a = {
		        .kind = REQUEST_QUIET,
		        .op = *lookups[i],
		        .done = directory_found_done,
		        .handles_errors = true,
		        .skips_cache = true,
		};

		request_start(m, NULL, &a);
		free(lookups[i]);
	}
}

/* ---- finding the directory of -o subdir= again ---- */

static void on_root_found(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);

	rfs_check(m->lost.root_lookup != NULL);
	m->lost.root_lookup = NULL;
	if (res->err != 0 || !res->has_attr || !S_ISDIR(res->attr.mode))
		return;
	m->view.root = res->attr.ino;
	m->lost.has_root = false;
	if (mount_reads_available(m))
		m->shell->available.set_root(m->available, res->attr.ino);
	going_back_look_up(m);
}

void going_back_look_up(struct mount *m)
{
	if (m->closing || mount_is_stopping(m) || m->lost.root_lookup != NULL)
		return;
	if (m->lost.has_root && m->at == 0)
		m->lost.root_lookup = client_submit(
		        m->client,
		        &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(m->options->subdir)},
		        m->options->timeout_ms, on_root_found, m);
	else if (!m->lost.has_root && m->lost.has_names && m->lost.n_lookups == 0 && !m->stale)
		look_up_directories(m);
}

/* ---- dropping the mount's state ---- */

static void remove_pages(struct mount *m)
{
	struct pages *p;

	DL_FOREACH (m->pages.all, p)
		p->must_remove = true;
	pages_note_dropped(m, OBJECT_ALL, false);
}

/* A mount with -o at= never recovers from a rollback of the cluster. It shows the files at a fixed log index, and after
 * the rollback that index may refer to different files. */
void going_back_begin(struct mount *m, uint64_t index)
{
	if (m->closing)
		return;
	kernel_cache_drop(m, OBJECT_ALL);
	remove_pages(m);
	kernel_inodes_lose_all(&m->kernel_inodes);
	/* The requests that the mount has started itself must fail too. The call above marks only inodes that the
	 * kernel holds, and such a request may concern another inode. So mark the requests directly. */
	for (struct request *r = m->requests; r != NULL; r = r->next)
		if (r->own)
			r->loss = LOSS_OF_STATE;
	memset(m->lookups, 0, sizeof(m->lookups));
	memset(m->found, 0, sizeof(m->found));
	memset(&m->walks, 0, sizeof(m->walks));
	removed_files_free(&m->in_use.files);
	seen_files_clear(&m->seen);
	m->in_use.seen = m->writing.index = m->first_stale_index = 0;
	m->notify_counts.last_index = index;
	m->lost.has_root = m->options->subdir != NULL || m->at != 0;
	m->lost.has_names = true;
	going_back_look_up(m);
}
