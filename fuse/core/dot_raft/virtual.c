/* Provides the directory .raft/ in each mount, whose files show the state of the mount and the
 * cluster. */
#include "virtual.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <utlist.h>
#include "event_list.h"
#include "../caches/listing.h"
#include "../open_files/handle.h"
#include "keys_dir.h"
#include "../open_files/requester.h"
#include "virtual_text.h"
#include "../state/send_reply.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"

#define EVENTS_SHOWN 1000u /* in .raft/events */
/* The names .raft and .raft/status never change, so the kernel need not check them again. */
#define FIXED_NAME_S (365.0 * 24 * 3600)

enum virtual_file {
	VIRTUAL_STATUS,
	VIRTUAL_LEADER,
	VIRTUAL_MEMBERS,
	VIRTUAL_VERSION,
	VIRTUAL_LAST_ERROR,
	VIRTUAL_EVENTS,
	VIRTUAL_FILES
};

static_assert(VIRTUAL_STATUS_INO == (VIRTUAL_BIT | (VIRTUAL_STATUS + 1)));

static const char *const file_names[VIRTUAL_FILES] = {"status",  "leader",     "members",
                                                      "version", "last_error", "events"};

/* An open(2) of a file in .raft/ that waits for answers of nodes. */
struct waiting_open {
	struct mount *mount;
	fuse_req_t req;
	enum virtual_file which;
	struct fuse_file_info fi;
	struct survey *survey;            /* NULL for VIRTUAL_EVENTS */
	struct client_watch *watch;       /* only for VIRTUAL_EVENTS */
	struct local_user user;           /* only for VIRTUAL_EVENTS */
	struct waiting_open *prev, *next; /* in mount->waiting_opens */
};

static fuse_ino_t file_ino(size_t file)
{
	return VIRTUAL_BIT | (file + 1);
}

bool virtual_has(fuse_ino_t parent, const char *name)
{
	return virtual_is(parent) || (parent == FS_ROOT_INO && strcmp(name, VIRTUAL_NAME) == 0);
}

/* sendfile(2) and splice(2) would take a file of size 0 for empty. Each open(2) gets its own text, so a file shows the
 * size of the longest one. */
static size_t find_size(const struct mount *m, fuse_ino_t ino)
{
	size_t size = 0;

	for (const struct file *f = m->plain_files; f != NULL; f = f->next)
		if (f->text_ino == ino && f->text.len > size)
			size = f->text.len;
	return size;
}

static void fill_stat(const struct mount *m, struct stat *st, fuse_ino_t ino)
{
	bool dir = ino == VIRTUAL_DIR || ino == KEYS_DIR;

	*st = (struct stat){
	        .st_ino = view_shown_ino(&m->view, ino),
	        .st_mode = dir ? S_IFDIR | (ino == KEYS_DIR ? 0700 : 0555) : S_IFREG | 0444,
	        .st_nlink = dir ? 2 : 1,
	        .st_uid = m->uid,
	        .st_gid = m->gid,
	        .st_blksize = 4096,
	        .st_mtim = {.tv_sec = m->started_s},
	        .st_ctim = {.tv_sec = m->started_s},
	        .st_atim = {.tv_sec = m->started_s},
	};
	if (ino == PAST_DIR) {
		st->st_mode = S_IFDIR | (m->options->history == HISTORY_ALL ? 0555 : 0500);
	} else if (past_dir_has(ino)) {
		st->st_mode = S_IFLNK | 0777;
		st->st_size = snprintf(NULL, 0, "%" PRIu64, (uint64_t)(ino & ~PAST_DIR));
	} else if (!dir) {
		st->st_size = (off_t)find_size(m, ino);
	}
}

void virtual_reply_entry(const struct mount *m, fuse_req_t req, fuse_ino_t ino)
{
	struct fuse_entry_param e = {.ino = ino};

	rfs_check(virtual_is(ino));
	if (ino == VIRTUAL_DIR || ino == VIRTUAL_STATUS_INO)
		e.entry_timeout = FIXED_NAME_S;
	fill_stat(m, &e.attr, ino);
	(void)send_reply_entry(req, &e);
}

/* The lookup of history succeeds for every user, because after an error the kernel would drop the names
 * below it, and getcwd(3) would fail for the users who work there. */
void virtual_lookup(struct mount *m, fuse_req_t req, fuse_ino_t parent, const char *name)
{
	fuse_ino_t ino = strcmp(name, KEYS_DIR_NAME) == 0 ? KEYS_DIR : 0;

	if (strcmp(name, "history") == 0 && m->options->history != HISTORY_OFF)
		ino = PAST_DIR;
	for (size_t i = 0; i < VIRTUAL_FILES; i++) {
		if (strcmp(name, file_names[i]) == 0)
			ino = file_ino(i);
	}
	if (parent == FS_ROOT_INO)
		virtual_reply_entry(m, req, VIRTUAL_DIR);
	else if (parent == VIRTUAL_DIR && ino != 0)
		virtual_reply_entry(m, req, ino);
	else
		(void)send_reply_err(req, ENOENT);
}

void virtual_getattr(struct mount *m, fuse_req_t req, fuse_ino_t ino)
{
	struct stat st;

	fill_stat(m, &st, ino);
	(void)send_reply_attr(req, &st, 0.0);
}

void virtual_readdir(struct mount *m, fuse_req_t req, const struct file *dir, size_t size,
                     off_t off)
{
	SCOPED(buf_free) struct buf entries = {};

	for (size_t i = 0; i < VIRTUAL_FILES; i++) {
		struct stat st;

		fill_stat(m, &st, file_ino(i));
		fs_dirent_put(&entries,
		              &(struct fs_dirent){.cookie = COOKIE_DOTDOT + 1 + i,
		                                  .attr = {.ino = file_ino(i), .mode = st.st_mode},
		                                  .name = fs_str_of(file_names[i])});
	}
	listing_reply(req, dir->lists_plus, VIRTUAL_DIR, &entries, size, (uint64_t)off);
}

/* ---- open and read ---- */

/* Takes `text`. */
static void reply_with_text(struct mount *m, fuse_req_t req, enum virtual_file which,
                            const struct fuse_file_info *fi, struct buf text)
{
	struct fuse_file_info reply = *fi;
	struct file *f = file_new_plain(m);

	f->text = text;
	f->text_ino = file_ino(which);
	if (text.len > 0)
		m->shell->kernel.grow_file(m, f->text_ino, text.len);
	file_fill_reply(m, f, NULL, &reply);
	if (send_reply_open(req, &reply) != 0)
		file_free_plain(m, f);
}

static void end_waiting(struct waiting_open *w)
{
	DL_DELETE(w->mount->waiting_opens, w);
	if (w->survey != NULL)
		survey_end(w->survey);
	if (w->watch != NULL)
		client_watch_end(w->watch);
	buf_free(&w->user.groups);
	free(w);
}

static void on_survey_done(void *ctx)
{
	struct waiting_open *w = ctx;
	struct buf text = {0};

	rfs_check(w->which != VIRTUAL_EVENTS);
	if (w->which == VIRTUAL_STATUS)
		virtual_put_status(w->mount, w->survey, requester_of(w->req).uid, &text);
	else if (w->which == VIRTUAL_LEADER)
		virtual_put_leader(w->survey, &text);
	else
		virtual_put_members(w->survey, &text);
	reply_with_text(w->mount, w->req, w->which, &w->fi, text);
	end_waiting(w);
}

static void on_events_written(void *ctx, struct buf text)
{
	struct waiting_open *w = ctx;

	rfs_check(w->watch == NULL);
	reply_with_text(w->mount, w->req, w->which, &w->fi, text);
	end_waiting(w);
}

/* Returns NULL if the user who opens the file may see all names. */
static const struct local_user *find_limited_user(struct waiting_open *w)
{
	const struct requester who = requester_of(w->req);
	const struct mount_processes *processes = w->mount->shell->processes;

	if (mount_is_run_by(w->mount, who.uid))
		return NULL;
	w->user = (struct local_user){.uid = who.uid, .gid = who.gid};
	w->user.has_groups =
	        processes->get_groups != NULL &&
	        processes->get_groups(w->mount, fuse_req_ctx(w->req)->pid, &w->user.groups);
	return &w->user;
}

static void on_events(void *ctx, const struct wire_events *events)
{
	struct waiting_open *w = ctx;

	rfs_check(w->which == VIRTUAL_EVENTS && w->watch != NULL);
	client_watch_end(w->watch);
	w->watch = NULL;
	if (events != NULL) {
		event_list_write(w->mount, events, find_limited_user(w), on_events_written, w);
	} else {
		(void)send_reply_err(w->req, ETIMEDOUT);
		end_waiting(w);
	}
}

static void ask_nodes(struct mount *m, fuse_req_t req, enum virtual_file which,
                      const struct fuse_file_info *fi)
{
	const struct client_watch_opts latest = {.recent = EVENTS_SHOWN,
	                                         .timeout_ms = VIRTUAL_WAIT_MS};
	const uint64_t extra_ms = min_u64(client_slack_ms(m->client), VIRTUAL_SLOW_MS);
	struct waiting_open *w = mem_alloc(sizeof(*w));
	struct client_info info;

	*w = (struct waiting_open){.mount = m, .req = req, .which = which, .fi = *fi};
	DL_APPEND(m->waiting_opens, w);
	if (which == VIRTUAL_EVENTS) {
		w->watch = client_watch(m->client, &latest, on_events, w);
		return;
	}
	client_get_info(m->client, &info);
	w->survey = survey_start(m->client, info.nodes, info.n_nodes, VIRTUAL_WAIT_MS + extra_ms,
	                         VIRTUAL_GRACE_MS + extra_ms, on_survey_done, w);
}

void virtual_abandon(struct mount *m)
{
	rfs_check(m->closing && m->requests == NULL); /* no lookup for .raft/events is left */
	while (m->waiting_opens != NULL) {
		(void)send_reply_err(m->waiting_opens->req, ENOTCONN);
		end_waiting(m->waiting_opens);
	}
}

void virtual_open(struct mount *m, fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi)
{
	enum virtual_file which = (enum virtual_file)((ino & ~VIRTUAL_BIT) - 1);
	struct buf text = {0};

	if (m->closing || (fi->flags & O_ACCMODE) != O_RDONLY) {
		(void)send_reply_err(req, m->closing ? ENOTCONN : EACCES);
		return;
	}
	/* event_list.c would judge the names of the present by the modes of the mounted point. */
	if (which == VIRTUAL_EVENTS && m->at != 0 && !mount_is_run_by(m, requester_of(req).uid)) {
		(void)send_reply_err(req, EACCES);
		return;
	}
	if (which != VIRTUAL_VERSION && which != VIRTUAL_LAST_ERROR) {
		ask_nodes(m, req, which, fi);
		return;
	}
	if (which == VIRTUAL_VERSION)
		buf_printf(&text, "%s\n", RAFTFS_VERSION);
	else
		virtual_put_last_error(m, requester_of(req).uid, &text);
	reply_with_text(m, req, which, fi, text);
}

void virtual_read(fuse_req_t req, size_t size, off_t off, const struct file *f, bool is_for_pages)
{
	size_t from = (size_t)off < f->text.len ? (size_t)off : f->text.len;
	size_t n = f->text.len - from < size ? f->text.len - from : size;

	/* All readers would share the pages. After EINVAL, programs use read(2). */
	if (is_for_pages)
		(void)send_reply_err(req, EINVAL);
	else
		(void)send_reply_buf(req, n > 0 ? (const char *)f->text.data + from : NULL, n);
}
