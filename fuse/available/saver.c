/* Keeps the saved copy of the mounted directory current. */
#include "saver.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../own_rights.h"
#include "copy_locks.h"
#include "copy_rights.h"
#include "fetch.h"
#include "inode_set.h"
#include "../../src/base/log.h"
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"

#define FETCHES_MAX 32u    /* at the same time */
#define CHANGED_MAX 65536u /* if more inodes have changed, the next update is a full one */
/* The pause before an update is twice as long as the last update took, within these limits. */
#define PAUSE_MS_MIN 100u
#define PAUSE_MS_MAX 1000u
/* A listing is fetched whole if it is small, or if it has less than NAME_COST_BYTES for each changed
 * name, because each name needs a read of its own. */
#define SMALL_LISTING_BYTES 16384u
#define NAME_COST_BYTES     4096u

enum saver_state { SAVER_IDLE, SAVER_FETCHING, SAVER_STORING };

struct saver {
	struct available_shell shell;
	struct client *client;
	char *dir;
	struct copy_file *file;
	struct copy copy;
	uint64_t root;
	enum saver_state state;
	void *timer; /* starts the next update */
	bool is_timer_set;
	uint64_t pause_ms;
	bool closing;
	bool has_updated; /* since this process has started */
	bool wants_restriction, wants_deletion; /* both wait until no thread reads the copy */
	bool has_closed_data; /* the file may have data that the host may not read any more */
	bool too_small;       /* an inode exceeded saved_max=, in or after the last full update */

	struct copy_rights rights; /* the latest known rights of this host */
	struct rights_query rights_query;
	bool must_ask_rights;         /* at the next message of the watch */
	uint64_t rights_event_index;  /* of the latest change of rights; 0: none */
	uint64_t rights_answer_index; /* of the first answer after that change; 0: none yet */

	/* For the next update: */
	struct client_watch *watch;
	uint64_t watched_index; /* all changes up to this log index are reported; 0: none yet */
	struct inode_item *changed;
	size_t n_changed_names;
	bool wants_update, wants_full;
	bool wants_scrub; /* values were destroyed, so the update must replace the file */
	bool wants_new_file; /* values may have been destroyed while no watch was running */
	uint64_t awaited_index; /* an earlier update does not advance the index of the copy */

	/* The running update: */
	struct copy_update update;
	bool is_full, scrubs;
	uint64_t began_ms;
	struct copy_locks locks;
	struct client_req *root_check;
	struct inode_item *wanted;
	struct inode_item *last_started; /* in `wanted`; NULL: none */
	struct inode_item *gone;         /* inodes that could not be fetched any more */
	uint64_t gone_index;             /* all of them were removed up to this log index */
	struct fetch fetches[FETCHES_MAX];
	struct fetch_budget budget;

	/* While a thread writes the update to disk, that thread reads `copy`, and owns `file` and
	 * the following members. */
	struct buf updated; /* an array of inode numbers */
	bool replaces_file;
	struct rfs_err work_err;

	struct rfs_err disk_err; /* why the last update could not be stored */
	uint64_t stored_index;   /* copy.index of the copy on disk */
};

/* ---- planning the next update ---- */

static uint64_t now_ms(const struct saver *s)
{
	return s->shell.now_ms(s->shell.ctx);
}

static void stop_timer(struct saver *s)
{
	s->is_timer_set = false;
	s->shell.stop_timer(s->timer);
}

/* The watch must start before an update does. Otherwise a change in between would be missed. An
 * update also needs the present rights. */
static void schedule_update(struct saver *s)
{
	if (s->state == SAVER_IDLE && s->watched_index != 0 && (s->wants_update || s->wants_full) &&
	    !s->must_ask_rights && s->rights_query.req == NULL && !s->is_timer_set) {
		s->is_timer_set = true;
		s->shell.set_timer(s->timer, s->pause_ms);
	}
}

/* Returns NULL if too many inodes have changed. */
static struct inode_item *note_changed(struct saver *s, uint64_t ino)
{
	s->wants_update = true;
	if (HASH_COUNT(s->changed) < CHANGED_MAX)
		return inode_set_add(&s->changed, ino);
	s->wants_full = true;
	return NULL;
}

/* The last name of `path` has changed in the directory `dir`. An empty path stands for any name.
 * In the root, a path is one name, even that of the table of keys. */
static void note_changed_name(struct saver *s, uint64_t dir, struct fs_str path)
{
	struct inode_item *item = note_changed(s, dir);

	if (item == NULL)
		return;
	if (path.len == 0 || s->n_changed_names++ >= CHANGED_MAX)
		item->all_names = true;
	else
		inode_item_add_name(item, dir == FS_ROOT_INO ? path : fs_path_last_name(path));
}

/* If the host may have had rights in between that it has never seen, the nodes may have hidden events
 * from it. */
static void note_changed_rights(struct saver *s, uint64_t index)
{
	s->wants_full |= s->rights_event_index != 0 &&
	                 (s->rights_answer_index == 0 || s->rights_answer_index >= index);
	s->rights_event_index = index;
	s->rights_answer_index = 0;
	s->must_ask_rights = true;
}

static void on_changes(void *ctx, const struct wire_events *ev)
{
	struct saver *s = ctx;
	const bool is_limited = rights_can_limit(s->client);
	/* More events of log entry next_index may follow, so only earlier entries are complete. */
	uint64_t index = ev->next_index > 0 ? ev->next_index - 1 : 0;

	for (size_t i = 0; i < ev->n; i++) {
		const struct wire_event *e = &ev->events[i];

		s->wants_scrub |= e->kind == STORE_CHANGE_SCRUB;
		if (e->kind == STORE_CHANGE_RIGHTS && is_limited)
			note_changed_rights(s, e->index);
		if (e->kind == STORE_CHANGE_RIGHTS || e->kind == STORE_CHANGE_SCRUB)
			continue;
		(void)note_changed(s, e->ino);
		if (e->kind != STORE_CHANGE_MODIFY)
			note_changed_name(s, e->parent, e->path);
		if (e->old_parent != 0)
			note_changed_name(s, e->old_parent, e->old_path);
	}
	if (is_limited && (s->must_ask_rights || ev->lost_to != 0)) {
		s->must_ask_rights = false;
		rights_query_start(&s->rights_query);
	}
	s->wants_full |= ev->lost_to != 0;
	s->wants_scrub |= ev->lost_to != 0;
	s->wants_update |= index != s->watched_index; /* see on_root_checked() */
	s->watched_index = index;
	schedule_update(s);
}

static void stop_watching(struct saver *s)
{
	if (s->watch != NULL)
		client_watch_end(s->watch);
	s->watch = NULL;
	s->watched_index = 0;
	rights_query_cancel(&s->rights_query);
	s->must_ask_rights = rights_can_limit(s->client);
	s->rights_event_index = 0;
	stop_timer(s);
}

void saver_follow(struct saver *s, uint64_t root)
{
	const struct client_watch_opts everything = {.prefix = {"", 0}, .with_silent = true, .is_background = true};

	stop_watching(s);
	s->root = root;
	s->wants_full = s->wants_new_file = true;
	s->watch = client_watch(s->client, &everything, on_changes, s);
}

/* ---- the end of an update ---- */

static void free_saver(struct saver *s)
{
	s->shell.free_timer(s->timer);
	copy_file_close(s->file);
	copy_locks_free(&s->locks);
	copy_rights_clear(&s->rights);
	copy_clear(&s->copy);
	copy_update_clear(&s->update);
	inode_set_clear(&s->changed);
	inode_set_clear(&s->wanted);
	free(s->dir);
	free(s);
}

static void end_update(struct saver *s)
{
	s->pause_ms = 2 * (now_ms(s) - s->began_ms);
	if (s->pause_ms < PAUSE_MS_MIN)
		s->pause_ms = PAUSE_MS_MIN;
	if (s->pause_ms > PAUSE_MS_MAX || s->disk_err.code != 0)
		s->pause_ms = PAUSE_MS_MAX;
	if (s->disk_err.code == 0)
		s->stored_index = s->copy.index;
	else
		s->wants_update = true;
	s->state = SAVER_IDLE;
	schedule_update(s);
}

static void store_update_work(void *saver)
{
	struct saver *s = saver;

	s->work_err = (struct rfs_err){0};
	if (s->replaces_file)
		(void)copy_file_replace(s->file, &s->copy, &s->work_err);
	else
		(void)copy_file_store(s->file, &s->copy, (const uint64_t *)s->updated.data,
		                      s->updated.len / sizeof(uint64_t), &s->work_err);
}

/* The size of the copy does not count the deltas. */
static void forget_update(struct saver *s)
{
	for (size_t i = 0; i < s->updated.len / sizeof(uint64_t); i++) {
		struct copy_inode *n = copy_find(&s->copy, ((const uint64_t *)s->updated.data)[i]);

		if (n != NULL)
			buf_free(&n->delta);
	}
	buf_free(&s->updated);
}

static void drop_forbidden_data(struct saver *s);

static void on_update_stored(void *saver)
{
	struct saver *s = saver;

	if (s->work_err.code != 0 && s->work_err.code != s->disk_err.code)
		log_warn("%s; the saved copy on disk stays out of date until a write succeeds",
		         s->work_err.msg);
	s->disk_err = s->work_err;
	forget_update(s);
	end_update(s);
	drop_forbidden_data(s);
	if (s->closing && s->state != SAVER_STORING)
		free_saver(s);
}

static void store_update(struct saver *s, bool replaces_file)
{
	s->state = SAVER_STORING;
	s->replaces_file = replaces_file;
	s->shell.start_job(s->shell.ctx, store_update_work, on_update_stored, s);
}

/* Log once that the copy is too small. If the update has freed room, fetch what is lacking. */
static void check_room(struct saver *s, uint64_t bytes_before)
{
	if (s->budget.exceeded && !s->too_small)
		log_warn("the directory does not fit into the saved copy in %s, so some files "
		         "cannot "
		         "be read without a majority; mount with more than saved_max=%llu",
		         s->dir, (unsigned long long)(s->budget.bytes_max >> 20));
	s->too_small = s->budget.exceeded || (s->too_small && !s->is_full);
	s->wants_full |= s->too_small && s->copy.bytes < bytes_before;
}

/* An inode can be removed after its directory was fetched. The copy then keeps its old version, and
 * so must keep its old index, until an update includes the removal. */
static void set_index(struct saver *s, uint64_t index_before)
{
	for (const struct inode_item *item = s->gone; item != NULL; item = item->hh.next)
		if (copy_find(&s->copy, item->ino) != NULL)
			s->awaited_index = s->gone_index;
	inode_set_clear(&s->gone);
	s->copy.index = s->update.index >= s->awaited_index ? s->update.index : index_before;
}

static void commit_update(struct saver *s)
{
	uint64_t bytes_before = s->copy.bytes, index_before = s->copy.index;

	inode_set_clear(&s->wanted);
	s->last_started = NULL;
	if (s->update.inodes == NULL && s->disk_err.code == 0 && !s->scrubs) {
		set_index(s, index_before);
		check_room(s, bytes_before);
		end_update(s);
		return;
	}
	for (const struct copy_inode *n = s->update.inodes; n != NULL; n = n->next)
		buf_put(&s->updated, &n->attr.ino, sizeof(n->attr.ino));
	copy_merge(&s->copy, &s->update);
	set_index(s, index_before);
	s->copy.seen = client_seen(s->client);
	s->has_updated = true;
	check_room(s, bytes_before);
	store_update(s, s->has_closed_data || s->scrubs);
	s->has_closed_data = s->scrubs = false;
}

/* ---- lost rights ---- */

/* Discard the update that is being fetched, if there is one. */
static void abandon_update(struct saver *s)
{
	copy_locks_cancel(&s->locks);
	client_cancel_and_clear(&s->root_check);
	for (size_t i = 0; i < FETCHES_MAX; i++)
		fetch_cancel(&s->fetches[i]);
	copy_update_clear(&s->update);
	inode_set_clear(&s->wanted);
	inode_set_clear(&s->gone);
	s->last_started = NULL;
	s->wants_full = true;
	if (s->state == SAVER_FETCHING)
		s->state = SAVER_IDLE;
	stop_timer(s);
}

static void delete_copy(struct saver *s)
{
	copy_clear(&s->copy);
	s->stored_index = 0;
	s->disk_err = (struct rfs_err){0};
	if (copy_file_delete(s->file, &s->disk_err) != 0)
		log_error("%s", s->disk_err.msg);
}

static void drop_forbidden_data(struct saver *s)
{
	const bool restricts = s->wants_restriction;

	if (s->state == SAVER_STORING || !(restricts || s->wants_deletion))
		return;
	abandon_update(s);
	if (s->wants_deletion)
		delete_copy(s);
	s->wants_restriction = s->wants_deletion = false;
	s->began_ms = now_ms(s);
	if (restricts && copy_rights_restrict(&s->rights, &s->copy)) {
		s->has_closed_data = true;
		store_update(s, true);
	}
	s->pause_ms = 0;
	schedule_update(s);
}

static void on_rights_known(void *ctx, const struct own_rights *own)
{
	struct saver *s = ctx;
	bool has_changed;

	if (own == NULL) {
		s->must_ask_rights = true;
		return;
	}
	if (s->rights_answer_index == 0)
		s->rights_answer_index = own->index;
	has_changed = copy_rights_set(&s->rights, own->table, own->view);
	s->wants_restriction |= has_changed;
	/* The first update of a process writes a new file anyway. */
	s->has_closed_data |= has_changed && s->has_updated;
	drop_forbidden_data(s);
	schedule_update(s);
}

void saver_delete(struct saver *s)
{
	stop_watching(s);
	s->wants_deletion = true;
	drop_forbidden_data(s);
}

/* ---- fetching ---- */

/* `attr`: the current attributes of an inode. A cluster that was created again uses the same inode
 * numbers and versions, but not the same times. */
static void want_if_outdated(struct saver *s, const struct fs_attr *attr)
{
	const struct copy_inode *n = copy_find(&s->copy, attr->ino);

	if (n == NULL || n->attr.version != attr->version || n->attr.ctime_ns != attr->ctime_ns ||
	    (s->is_full && (n->flags != 0 || S_ISDIR(attr->mode))))
		(void)inode_set_add(&s->wanted, attr->ino);
}

/* The update lacks the latest version of an inode, so the index of the copy does not advance. */
static void fetch_again_later(struct saver *s, uint64_t ino)
{
	note_changed_name(s, ino, FS_STR(""));
	s->update.index = s->copy.index;
}

static void want_outdated_entries(struct saver *s, struct reader entries)
{
	struct fs_dirent d;

	while (fs_dirent_next(&entries, &d))
		want_if_outdated(s, &d.attr);
}

static void add_to_update(struct saver *s, struct copy_inode *n, bool is_new)
{
	struct reader patch = reader_of(n->patch.data, n->patch.len), entries;
	uint64_t group;

	if (S_ISDIR(n->attr.mode))
		want_outdated_entries(s, reader_of(n->content.data, n->content.len));
	while (copy_next_group(&patch, &group, &entries))
		want_outdated_entries(s, entries);
	/* A new, empty file is probably about to be written, so fetch its content later. If the
	 * quorum is lost before then, reads fail instead of returning an empty file. */
	if (is_new && !s->is_full && S_ISREG(n->attr.mode) && n->attr.size == 0) {
		n->flags |= COPY_NO_CONTENT;
		fetch_again_later(s, n->attr.ino);
	}
	copy_locks_flag(&s->locks, n);
	copy_update_add(&s->update, n);
}

static void continue_update(struct saver *s);

static void on_fetched(struct fetch *f, int code, struct copy_inode *n)
{
	struct saver *s = f->ctx;
	bool is_new = f->old_bytes == 0;

	if (code == 0) {
		add_to_update(s, n, is_new);
	} else if (code == -ESTALE) {
		(void)inode_set_add(&s->gone, f->ino);
		s->gone_index = max_u64(s->gone_index, f->index);
	} else if (code != -EACCES && !(code == -ENOSPC && is_new)) {
		fetch_again_later(s, f->ino);
		s->wants_full |= is_new; /* an update finds new inodes only in listings */
	}
	continue_update(s);
}

/* Whether to fetch only the changed names of the directory `old`. */
static bool needs_only_patch(const struct saver *s, const struct inode_item *item,
                             const struct copy_inode *old)
{
	return !s->is_full && !item->all_names && old->listing.bytes > SMALL_LISTING_BYTES &&
	       old->listing.bytes / NAME_COST_BYTES >= item->n_groups;
}

static void start_next_fetch(struct saver *s, struct fetch *f)
{
	struct inode_item *item = s->last_started != NULL ? s->last_started->hh.next : s->wanted;
	const struct copy_inode *old;

	if (item == NULL)
		return;
	s->last_started = item;
	old = copy_find(&s->copy, item->ino);
	*f = (struct fetch){.client = s->client,
	                    .budget = &s->budget,
	                    .ino = item->ino,
	                    .flags = copy_rights_flags(&s->rights, item->ino),
	                    .old_bytes = old != NULL ? copy_inode_bytes(old) : 0,
	                    .old = old,
	                    .trusts_version = !s->is_full,
	                    .done = on_fetched,
	                    .ctx = s};
	inode_item_sort(item);
	if (old != NULL && needs_only_patch(s, item, old)) {
		f->listing_bytes = old->listing.bytes;
		f->groups = item->groups;
		f->n_groups = item->n_groups;
	}
	fetch_start(f);
}

static void continue_update(struct saver *s)
{
	bool running = false;

	for (size_t i = 0; i < FETCHES_MAX; i++) {
		if (s->fetches[i].req == NULL)
			start_next_fetch(s, &s->fetches[i]);
		running |= s->fetches[i].req != NULL;
	}
	if (!running)
		commit_update(s);
}

/* The host may not even see the directory of subdir=. An empty, closed one takes its place. */
static void close_root(struct saver *s)
{
	struct copy_inode *n = mem_zalloc(sizeof(*n));

	n->attr = (struct fs_attr){.ino = s->update.root, .mode = S_IFDIR | 0555, .nlink = 2};
	n->flags = COPY_CLOSED;
	copy_update_add(&s->update, n);
	inode_set_clear(&s->wanted);
	s->has_closed_data = true;
}

/* A watch does not report new attributes of the root directory. So each update reads them. */
static void on_root_checked(void *ctx, const struct fs_result *res)
{
	struct saver *s = ctx;

	s->root_check = NULL;
	/* No update can follow the removal of the directory of subdir=, so the copy would keep its old files for ever. */
	if (res->err == -ESTALE || (res->err == 0 && res->has_attr && res->attr.nlink == 0)) {
		saver_delete(s);
		return;
	}
	if (res->err == 0 && res->has_attr)
		want_if_outdated(s, &res->attr);
	else if (res->err == -EACCES && s->is_full)
		close_root(s);
	continue_update(s);
}

static void on_locks_listed(void *ctx)
{
	struct saver *s = ctx;
	const struct fs_op op = {.kind = FS_OP_GETATTR, .ino = s->update.root};

	copy_locks_want_released(&s->locks, &s->copy, &s->wanted);
	s->root_check = client_submit(s->client, &op, UINT64_MAX, on_root_checked, s);
	client_set_background(s->root_check);
}

static void begin_update(void *saver)
{
	struct saver *s = saver;
	struct inode_item *item, *next;

	s->is_timer_set = false;
	s->state = SAVER_FETCHING;
	s->began_ms = now_ms(s);
	s->is_full = s->wants_full;
	s->scrubs |= s->wants_scrub;
	if (s->wants_new_file)
		copy_file_stop_appending(s->file);
	s->wants_update = s->wants_full = s->wants_scrub = s->wants_new_file = false;
	s->gone_index = 0;
	if (s->is_full) /* it finds all removals, and the cluster may have been restored */
		s->awaited_index = 0;
	s->update.root = s->root;
	s->update.index = s->watched_index;
	s->budget.bytes = s->copy.bytes;
	s->budget.exceeded = false;
	/* Skip changed inodes that are not in the copy. They are outside of the mounted directory,
	 * or they are new and will be found in their parent's listing. */
	HASH_ITER (hh, s->changed, item, next)
		if (copy_find(&s->copy, item->ino) == NULL)
			inode_set_remove(&s->changed, item);
	s->wanted = s->changed;
	s->changed = NULL;
	s->n_changed_names = 0;
	copy_locks_list(&s->locks);
}

/* ---- opening and closing ---- */

int saver_open(struct saver **out, const struct available_shell *shell, struct client *c,
               const char *dir, const struct copy_origin *origin, uint64_t bytes_max,
               bool is_inherited, struct rfs_err *err)
{
	struct rfs_err load_err = {0};
	struct copy_file *file;
	struct saver *s;
	int rc = copy_file_open(&file, shell->disk, dir, origin, is_inherited, err);

	if (rc != 0)
		return rc;
	*out = s = mem_zalloc(sizeof(*s));
	s->client = c;
	s->dir = mem_strdup(dir);
	s->file = file;
	s->budget.bytes_max = bytes_max;
	s->rights_query = (struct rights_query){c, UINT64_MAX, on_rights_known, .ctx = s};
	s->locks = (struct copy_locks){c, on_locks_listed, .ctx = s};
	if (copy_file_load(file, &s->copy, bytes_max, &load_err) != 0)
		log_warn("%s; the mount saves a new copy when a majority answers", load_err.msg);
	s->stored_index = s->copy.index;
	client_add_seen(c, &s->copy.seen);
	s->shell = *shell;
	s->timer = shell->new_timer(shell->ctx, begin_update, s);
	return 0;
}

void saver_close(struct saver *s)
{
	s->closing = true;
	stop_watching(s);
	abandon_update(s);
	if (s->state != SAVER_STORING)
		free_saver(s);
}

struct copy *saver_copy(struct saver *s)
{
	return &s->copy;
}

void saver_put_status(const struct saver *s, struct buf *b)
{
	buf_printf(b, "saved: %s\nsaved_index: %llu\nsaved_bytes: %llu (limit: %llu)\n", s->dir,
	           (unsigned long long)s->stored_index, (unsigned long long)s->copy.bytes,
	           (unsigned long long)s->budget.bytes_max);
	buf_printf(b, "saved_limit_bytes: %llu\n", (unsigned long long)s->budget.bytes_max);
	if (s->too_small && s->copy.lacking > 0)
		buf_printf(b, "saved_too_small: yes\n");
	if (s->copy.root == 0)
		buf_printf(b, "saved_lacks: everything\n");
	else if (s->copy.lacking > 0)
		buf_printf(b, "saved_lacks: %llu of the files and directories%s\n",
		           (unsigned long long)s->copy.lacking,
		           s->too_small ? "; saved_max= is too small" : "");
	if (s->wants_full || (s->is_full && s->state != SAVER_IDLE))
		buf_printf(b, "saved_filling: yes\n");
	if (s->disk_err.code != 0)
		buf_printf(b, "saved_error: %s\n", s->disk_err.msg);
}
