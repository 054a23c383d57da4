/* Notifies programs that watch files with inotify or fanotify of changes made through other
 * mounts. */
#include "notify.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <utlist.h>
#include "../crash_journal.h"
#include "closes.h"
#include "../core/open_files/handle.h"
#include "../core/state/lost_inodes.h"
#include "../core/ops/ops.h"
#include "../core/state/send_reply.h"
#include "../../src/base/files.h"
#include "../../src/base/log.h"
#include "../../src/base/mem.h"
#include "../../src/model/key_table.h"
#include "../../src/model/sync_boards.h"

#define RESTART_MS          1000u /* time from the end of a notifier process to the start of the next */
#define STOP_MS             500u  /* how long to wait for the end of a killed notifier process */
#define SESSIONS_KEPT       2u    /* a change by one of the mount's 2 latest sessions is its own */
#define HOLD_MS             2000u /* execve(2) waits at most this long for the notifier */
#define QUESTION_TIMEOUT_MS 60000u
#define REPLACING_NAME      ".raftfs-new"
#define OPEN_FOR_EXEC       040 /* the kernel's __FMODE_EXEC, in the flags of an open request */

/* The notifier process. Freed when both libuv handles are closed. */
struct child {
	struct notify *notify;
	uv_process_t process;
	uv_pipe_t pipe;
	unsigned n_handles;
	struct notify_message reply; /* the notifier's next reply: the first n_received bytes */
	size_t n_received;
};

/* Bytes that are being sent to the notifier process. */
struct outgoing {
	uv_write_t write; /* first, because on_written() frees it */
	char bytes[];
};

/* An open request of execve(2) that waits until the notifier has closed the file. */
struct held_open {
	fuse_req_t req;
	uint64_t unique; /* see core/handover/messages.h */
	int flags;
	struct held_open *next;
};

struct notify {
	struct mount *mount;
	struct client_watch *watch; /* NULL: paused */
	struct child *child;        /* NULL: no notifier process runs */
	/* Runs until the next notifier must be started, until a killed one must have ended, or until
	 * `held_opens` must continue. */
	uv_timer_t timer;
	bool closing;
	unsigned n_handles; /* what must still be closed: the timers, and each notifier process */
	void (*stopped)(struct mount *m);
	bool is_suspended;
	void (*on_suspended)(void *ctx, bool ok); /* NULL: it has been called */
	void *suspended_ctx;

	struct change *queue; /* changes that the notifier has not handled; the oldest is first */
	const struct change *unsent;      /* first change not sent to the notifier; NULL: none */
	size_t n_queued, n_queued_closes; /* the second counts NOTIFY_CLOSE, the first the others */
	bool is_within_entry; /* the nodes have sent only a part of the latest log entry */
	uint64_t last_serial;
	struct expected_change expected;
	struct held_open *held_opens;

	struct closes closes;
	uv_timer_t question_timer;
	struct client_req *question; /* NULL: none is unanswered */
	struct buf saved_closes;

	uint64_t sessions[SESSIONS_KEPT]; /* ids of this mount's latest sessions */
	struct log_limit log_limit;
};

bool notify_is_notifier(const struct notify *n, pid_t pid)
{
	/* While n->child is set, libuv has not reaped the process, so no other one has its id. */
	return n != NULL && n->child != NULL && n->child->process.pid == pid;
}

struct expected_change *notify_expected(fuse_req_t req)
{
	struct notify *n = linux_mount_of(mount_of(req))->notify;

	return notify_is_notifier(n, fuse_req_ctx(req)->pid) ? &n->expected : NULL;
}

static void log_unreported(struct notify *n, const char *why, uint64_t from, uint64_t to)
{
	if (log_limit_allows(&n->log_limit, "messages about lost notifications"))
		log_warn("processes that watch %s are not notified of changes %llu to %llu: %s",
		         n->mount->mountpoint, (unsigned long long)from, (unsigned long long)to,
		         why);
}

/* ---- execve(2) ---- */

static void on_notify_timer(uv_timer_t *t);

bool notify_hold_open(struct notify *n, fuse_req_t req, fuse_ino_t ino, int flags)
{
	const struct held_open held = {req, n->mount->messages.current, flags, n->held_opens};

	if ((flags & OPEN_FOR_EXEC) == 0 || n->expected.serial == 0 ||
	    n->expected.change.kind != NOTIFY_CLOSE || n->expected.change.ino != ino)
		return false;
	if (n->held_opens == NULL)
		(void)uv_timer_start(&n->timer, on_notify_timer, HOLD_MS, 0);
	n->held_opens = mem_dup(&held, sizeof(held));
	return true;
}

static void continue_held_opens(struct notify *n)
{
	struct held_open *held;

	while ((held = n->held_opens) != NULL) {
		n->held_opens = held->next;
		(void)uv_timer_stop(&n->timer);
		n->mount->messages.taken_req = held->req;
		n->mount->messages.taken_unique = held->unique;
		op_open(held->req, n->expected.change.ino,
		        &(struct fuse_file_info){.flags = held->flags});
		free(held);
	}
}

static void end_expectation(struct notify *n)
{
	n->expected.serial = 0;
	continue_held_opens(n);
}

/* The kernel checks for writers only after it has opened the program. */
static bool is_executed(struct mount *m, uint64_t ino)
{
	const struct inode *i = inode_find(&m->inodes, ino);
	const struct request *r;
	const struct file *f;

	DL_FOREACH (i != NULL ? i->files : NULL, f)
		if ((f->flags & OPEN_FOR_EXEC) != 0)
			return true;
	DL_FOREACH (m->requests, r)
		if (r->args.ino == ino && (r->args.open_flags & OPEN_FOR_EXEC) != 0)
			return true;
	return false;
}

/* ---- the queue ---- */

static void count_waiting(struct notify *n)
{
	struct notify_counts *counts = &n->mount->notify_counts;

	counts->waiting = n->n_queued + n->n_queued_closes + n->closes.n - n->closes.n_held;
	if (counts->waiting == 0)
		crash_journal_note_notified(&linux_mount_of(n->mount)->journal, counts->last_index);
}

static void on_written(uv_write_t *w, int status)
{
	(void)status; /* ignored: on_read() or on_child_exit() handles errors of the socket */
	free(w);
}

static void send_change(struct child *c, const struct change *ch)
{
	struct outgoing *out = mem_alloc(sizeof(*out) + ch->message.bytes);
	uv_buf_t b = uv_buf_init(out->bytes, ch->message.bytes);
	const struct view *view = &c->notify->mount->view;
	struct notify_message shown = ch->message;

	/* The notifier compares these numbers with those of statx(2) and /proc. */
	shown.ino = view_shown_ino(view, shown.ino);
	shown.parent = view_shown_ino(view, shown.parent);
	shown.old_parent = view_shown_ino(view, shown.old_parent);
	shown.replaced = view_shown_ino(view, shown.replaced);
	memcpy(out->bytes, &shown, sizeof(shown));
	memcpy(out->bytes + sizeof(ch->message), ch->text, b.len - sizeof(ch->message));
	if (uv_write(&out->write, (uv_stream_t *)&c->pipe, &b, 1, on_written) != 0)
		free(out);
}

static void send_unsent(struct notify *n)
{
	for (; n->unsent != NULL && n->child != NULL; n->unsent = n->unsent->next)
		send_change(n->child, n->unsent);
}

/* Add `message` to the queue, with its sizes and serial number. */
static void enqueue_change(struct notify *n, const struct notify_message *message, uint64_t index,
                           struct fs_str path, struct fs_str old)
{
	struct change *ch = mem_alloc(sizeof(*ch) + path.len + old.len);

	ch->index = index;
	ch->message = *message;
	ch->message.path_len = path.len;
	ch->message.old_path_len = old.len;
	ch->message.bytes = (uint32_t)sizeof(ch->message) + path.len + old.len;
	ch->message.serial = ++n->last_serial;
	if (path.len > 0)
		memcpy(ch->text, path.p, path.len);
	if (old.len > 0)
		memcpy(ch->text + path.len, old.p, old.len);
	DL_APPEND(n->queue, ch);
	++*(message->kind == NOTIFY_CLOSE ? &n->n_queued_closes : &n->n_queued);
	if (n->unsent == NULL)
		n->unsent = ch;
}

static void remove_first_change(struct notify *n)
{
	struct change *ch = n->queue;

	DL_DELETE(n->queue, ch);
	--*(ch->message.kind == NOTIFY_CLOSE ? &n->n_queued_closes : &n->n_queued);
	if (n->expected.serial == ch->message.serial)
		end_expectation(n);
	free(ch);
}

static void drop_change(struct notify *n, uint64_t index)
{
	n->mount->notify_counts.dropped++;
	log_unreported(n, "too many changes at once", index, index);
}

/* ---- IN_CLOSE_WRITE ---- */

static void on_question_timer(uv_timer_t *t);

/* Call this after the queue or `closes` has changed. While the notifier is far behind, files stay in
 * `closes`, where their events merge. */
static void schedule_question(struct notify *n)
{
	uv_timer_t *t = &n->question_timer;

	count_waiting(n);
	if (n->closes.n > 0 && n->question == NULL && n->watch != NULL &&
	    n->n_queued_closes < NOTIFY_QUEUE_MAX &&
	    (!uv_is_active((uv_handle_t *)t) || uv_timer_get_due_in(t) > n->closes.pause_ms))
		(void)uv_timer_start(t, on_question_timer, n->closes.pause_ms, 0);
}

static void enqueue_close(void *ctx, const struct closed_file *file)
{
	const struct notify_message message = {.kind = NOTIFY_CLOSE,
	                                       .ino = file->ino,
	                                       .parent = file->parent,
	                                       .mode = S_IFREG,
	                                       .must_retry = !file->is_second_try};

	enqueue_change(ctx, &message, 0, file->path, (struct fs_str){0});
}

static void postpone_close(struct notify *n, const struct change *ch)
{
	const struct closed_file file = {.ino = ch->message.ino,
	                                 .parent = ch->message.parent,
	                                 .path = {ch->text, ch->message.path_len}};

	if (!closes_add_again(&n->closes, &file))
		drop_change(n, n->mount->notify_counts.last_index);
}

static void on_answer(void *ctx, const struct fs_result *res)
{
	struct notify *n = ctx;
	const struct closes_now now = {mount_now_ms(n->mount), n->mount->notify_counts.last_index};

	n->question = NULL;
	if (res->err == 0)
		closes_take_answer(&n->closes, reader_of(res->data, res->data_len), now,
		                   enqueue_close, n);
	if (!n->is_within_entry)
		send_unsent(n);
	schedule_question(n);
}

static void on_question_timer(uv_timer_t *t)
{
	struct notify *n = t->data;
	struct client *client = n->mount->client;
	struct fs_op op = {.kind = FS_OP_IN_USE};
	SCOPED(buf_free) struct buf question = {0};
	const size_t n_files = closes_put_question(&n->closes, mount_now_ms(n->mount), &question);

	op.linger.inos = question.data;
	op.linger.inos_len = (uint32_t)question.len;
	if (n_files == 0)
		schedule_question(n);
	else
		n->question = client_submit(client, &op, QUESTION_TIMEOUT_MS, on_answer, n);
}

/* ---- the process ---- */

/* Handle a reply of the notifier process: remove the changes that it has handled. */
static void handle_reply(struct notify *n, const struct notify_message *reply)
{
	n->mount->notify_counts.reported += reply->n_notified;
	while (n->queue != NULL && n->queue->message.serial <= reply->serial) {
		if (reply->must_retry != 0 && n->queue->message.serial == reply->serial)
			postpone_close(n, n->queue);
		remove_first_change(n);
	}
	schedule_question(n);
}

static void report_suspension(struct notify *n, bool ok)
{
	void (*done)(void *ctx, bool ok) = n->on_suspended;

	(void)uv_timer_stop(&n->timer);
	n->on_suspended = NULL;
	if (done != NULL)
		done(n->suspended_ctx, ok);
}

static void on_timer_closed(uv_handle_t *h)
{
	struct notify *n = h->data;

	if (--n->n_handles == 0)
		n->stopped(n->mount);
}

static void on_child_handle_closed(uv_handle_t *h)
{
	struct child *c = h->data;
	struct notify *n = c->notify;

	if (--c->n_handles > 0)
		return;
	free(c);
	if (--n->n_handles == 0)
		n->stopped(n->mount);
}

/* Close the handles of a notifier process that has ended. The next one gets all queued changes that
 * this one has not confirmed, so watchers may see a change twice. */
static void close_child(struct child *c)
{
	struct notify *n = c->notify;

	if (n->child != c)
		return;
	n->child = NULL;
	end_expectation(n);
	uv_close((uv_handle_t *)&c->process, on_child_handle_closed);
	uv_close((uv_handle_t *)&c->pipe, on_child_handle_closed);
	if (n->closing)
		uv_close((uv_handle_t *)&n->timer, on_timer_closed);
	else if (n->is_suspended)
		report_suspension(n, true);
	else
		(void)uv_timer_start(&n->timer, on_notify_timer, RESTART_MS, 0);
}

static void on_child_exit(uv_process_t *p, int64_t status, int term_signal)
{
	struct child *c = p->data;

	if (!c->notify->closing && !c->notify->is_suspended)
		log_warn(
		        "%s has ended (status %lld, signal %d); raftfs starts it again in a second",
		        NOTIFIER_NAME, (long long)status, term_signal);
	close_child(c);
}

static void on_alloc(uv_handle_t *h, size_t, uv_buf_t *b)
{
	struct child *c = h->data;

	*b = uv_buf_init((char *)&c->reply + c->n_received,
	                 (unsigned)(sizeof(c->reply) - c->n_received));
}

static void on_read(uv_stream_t *s, ssize_t got, const uv_buf_t *)
{
	struct child *c = s->data;

	if (got < 0) { /* the notifier is ending: libuv will call on_child_exit() */
		(void)uv_read_stop(s);
		return;
	}
	c->n_received += (size_t)got;
	if (c->n_received < sizeof(c->reply))
		return;
	c->n_received = 0;
	handle_reply(c->notify, &c->reply);
}

static void start_child(struct notify *n)
{
	struct child *c = mem_zalloc(sizeof(*c));
	char name[] = NOTIFIER_NAME;
	char *argv[] = {name, (char *)n->mount->mountpoint, NULL};
	uv_stdio_container_t stdio[3] = {
	        {.flags = UV_CREATE_PIPE | UV_READABLE_PIPE | UV_WRITABLE_PIPE,
	         .data.stream = (uv_stream_t *)&c->pipe},
	        {.flags = UV_IGNORE},
	        {.flags = UV_IGNORE}, /* the notifier must not keep the stderr of raftfs open */
	};
	const uv_process_options_t options = {
	        .exit_cb = on_child_exit,
	        .file = "/proc/self/exe",
	        .args = argv,
	        .cwd = "/",                   /* another directory could prevent an unmount */
	        .flags = UV_PROCESS_DETACHED, /* Ctrl-C must reach only raftfs */
	        .stdio_count = 3,
	        .stdio = stdio,
	};
	int rc;

	c->notify = n;
	(void)uv_pipe_init(linux_mount_of(n->mount)->loop, &c->pipe, 0);
	c->pipe.data = c->process.data = c;
	rc = uv_spawn(linux_mount_of(n->mount)->loop, &c->process, &options);
	if (rc == 0)
		files_restore_limit(c->process.pid);
	c->n_handles = 2;
	n->n_handles++;
	n->child = c;
	if (rc == 0)
		rc = uv_read_start((uv_stream_t *)&c->pipe, on_alloc, on_read);
	if (rc != 0) {
		log_warn("cannot start %s: %s; trying again in a second", NOTIFIER_NAME,
		         uv_strerror(rc));
		close_child(c);
		return;
	}
	n->unsent = n->queue;
	send_unsent(n);
}

static void on_notify_timer(uv_timer_t *t)
{
	struct notify *n = t->data;

	/* A killed notifier can hang until the mount ends. Do not wait for it. */
	if (n->closing)
		close_child(n->child);
	else if (n->is_suspended)
		report_suspension(n, false);
	else if (n->child != NULL)
		continue_held_opens(n);
	else
		start_child(n);
}

/* ---- changes from the nodes ---- */

/* Convert a path to one below the mount's root. Empty: the notifier cannot repeat changes there. */
static struct fs_str convert_path(const struct notify *n, struct fs_str path)
{
	if (path.len == 0 || key_path_is_within(path, FS_STR(KEY_TABLE_NAME)) ||
	    !view_path(n->mount->options->subdir, &path))
		path.len = 0;
	return path;
}

/* If too many files wait, an early IN_CLOSE_WRITE is better than none. */
static void await_close(struct notify *n, const struct wire_event *e,
                        const struct closed_file *file)
{
	if (closes_add(&n->closes, file, e->session, e->index))
		return;
	if (n->n_queued_closes < NOTIFY_QUEUE_MAX)
		enqueue_close(n, file);
	else
		drop_change(n, e->index);
}

static uint64_t kernel_ino(const struct notify *n, uint64_t ino)
{
	return kernel_inodes_number(&n->mount->kernel_inodes, ino);
}

/* A replacement arrives as a removal, and then a rename or a creation in the same log entry. Watchers must
 * see only a rename. So this takes the removal out of the queue, and returns its inode; 0: there is none. */
static uint64_t take_replaced(struct notify *n, const struct notify_message *next, uint64_t index,
                              struct fs_str path)
{
	struct change *last = n->unsent != NULL ? n->queue->prev : NULL;
	uint64_t ino;

	if (last == NULL || last->index != index || last->message.kind != STORE_CHANGE_REMOVE ||
	    last->message.parent != next->parent ||
	    fs_str_cmp((struct fs_str){last->text, last->message.path_len}, path) != 0)
		return 0;
	if (next->kind != STORE_CHANGE_RENAME &&
	    (next->kind != STORE_CHANGE_CREATE || S_ISDIR(next->mode) ||
	     S_ISDIR(last->message.mode) || path.len + sizeof(REPLACING_NAME) > FS_PATH_BYTES_MAX))
		return 0;
	ino = last->message.ino;
	n->unsent = n->unsent != last ? n->unsent : NULL;
	n->n_queued--;
	DL_DELETE(n->queue, last);
	free(last);
	return ino;
}

/* A new file that replaces another one seems to come from a temporary name beside it. */
static void enqueue_event(struct notify *n, struct notify_message message, uint64_t index,
                          struct fs_str path, struct fs_str old)
{
	char *temporary = NULL;

	message.replaced = take_replaced(n, &message, index, path);
	if (message.replaced != 0 && message.kind == STORE_CHANGE_CREATE) {
		temporary = mem_printf("%.*s" REPLACING_NAME,
		                       (int)(path.len - fs_path_last_name(path).len), path.p);
		old = fs_str_of(temporary);
		message.kind = STORE_CHANGE_RENAME;
		message.old_parent = message.parent;
	}
	if (n->n_queued < NOTIFY_QUEUE_MAX)
		enqueue_change(n, &message, index, path, old);
	else
		drop_change(n, index);
	free(temporary);
}

static void add_change(struct notify *n, const struct wire_event *e)
{
	struct fs_str path = convert_path(n, e->path), old = convert_path(n, e->old_path);
	struct notify_message message;

	if (e->path.len == 0)
		log_unreported(n, "a path is too long, or a file has too many names", e->index,
		               e->index);
	if (path.len == 0 && old.len == 0)
		return;
	/* Listings omit this directory. After an event, a recursive watcher would still begin to watch it. */
	if (e->kind == STORE_CHANGE_CREATE && fs_str_cmp(e->path, FS_STR(SYNC_BOARDS)) == 0)
		return;
	message = (struct notify_message){
	        .kind = e->kind,
	        .ino = kernel_ino(n, e->ino),
	        .parent = lost_inodes_kernel_ino(n->mount, e->parent),
	        .old_parent = lost_inodes_kernel_ino(n->mount, e->old_parent),
	        .mode = e->mode,
	        .moves_held_dir =
	                (e->kind == STORE_CHANGE_RENAME || e->kind == STORE_CHANGE_REMOVE) &&
	                kernel_inodes_has_dir(&n->mount->kernel_inodes, kernel_ino(n, e->ino)),
	};
	if (e->kind == STORE_CHANGE_RENAME && old.len == 0) { /* moved into the mount */
		message.kind = STORE_CHANGE_CREATE;
	} else if (e->kind == STORE_CHANGE_RENAME && path.len == 0) { /* moved out of the mount */
		message.kind = STORE_CHANGE_REMOVE;
		message.parent = message.old_parent;
		path = old;
		old.len = 0;
	}
	enqueue_event(n, message, e->index, path, old);
	if (S_ISREG(e->mode) &&
	    (message.kind == STORE_CHANGE_CREATE || message.kind == STORE_CHANGE_MODIFY))
		await_close(n, e,
		            &(struct closed_file){
		                    .ino = kernel_ino(n, e->ino), .parent = message.parent, .path = path});
}

/* IN_CLOSE_WRITE needs the present name of a file, also after a rename by this mount. An event that is
 * already in the queue has the old name, so it is raised again. */
static void follow_rename(struct notify *n, const struct wire_event *e)
{
	const struct closed_file to = {.ino = kernel_ino(n, e->ino),
	                               .parent = lost_inodes_kernel_ino(n->mount, e->parent),
	                               .path = convert_path(n, e->path)};
	const struct fs_str from = convert_path(n, e->old_path);
	const struct change *ch;

	if (from.len == 0 || to.path.len == 0)
		return;
	DL_FOREACH (n->n_queued_closes > 0 ? n->queue : NULL, ch) {
		if (ch->message.kind == NOTIFY_CLOSE && ch->message.path_len >= from.len &&
		    (ch->message.ino == to.ino || S_ISDIR(e->mode)) &&
		    memcmp(ch->text, from.p, from.len) == 0)
			postpone_close(n, ch);
	}
	closes_rename(&n->closes, from, &to, e->index);
}

/* Whether this mount made the change. The kernel has then already notified the watchers. */
static bool is_own_session(struct notify *n, uint64_t session)
{
	uint64_t now = client_session(n->mount->client);

	if (now != 0 && now != n->sessions[0]) {
		n->sessions[1] = n->sessions[0];
		n->sessions[0] = now;
	}
	return session != 0 && (session == n->sessions[0] || session == n->sessions[1]);
}

static void on_events(void *ctx, const struct wire_events *ev)
{
	struct notify *n = ctx;

	if (ev->went_back)
		closes_clear(&n->closes);
	else if (ev->lost_to != 0)
		log_unreported(n, "the nodes have already deleted the events about these changes",
		               ev->lost_from, ev->lost_to);
	for (size_t i = 0; i < ev->n; i++) {
		const struct wire_event *e = &ev->events[i];

		if (e->kind == STORE_CHANGE_RENAME)
			follow_rename(n, e);
		if (!is_own_session(n, e->session))
			add_change(n, e);
	}
	/* Wait for the rest of a log entry: it may remove the directories of these changes. */
	n->is_within_entry = ev->next_sub != 0;
	if (!n->is_within_entry)
		send_unsent(n);
	n->mount->notify_counts.last_index = ev->next_index - 1;
	schedule_question(n);
}

/* ---- the expected change ---- */

void notify_expect(struct notify *n, fuse_req_t req, uint64_t serial, size_t size)
{
	const bool was_refused = n->expected.serial == serial;
	const struct change *ch;

	end_expectation(n);
	DL_SEARCH_SCALAR(n->queue, ch, message.serial, serial);
	if (ch == NULL || size == 0) {
		(void)send_reply_err(req, ENODATA);
		return;
	}
	if (ch->message.kind == NOTIFY_CLOSE && is_executed(n->mount, ch->message.ino)) {
		(void)send_reply_err(req, ETXTBSY);
		return;
	}
	n->expected = (struct expected_change){
	        .serial = serial,
	        .change = ch->message,
	        .queued = ch,
	        .was_refused = was_refused,
	};
	(void)send_reply_buf(req, "1", 1);
}

/* ---- start and stop ---- */

void notify_pause(struct notify *n)
{
	if (n->watch != NULL)
		client_watch_end(n->watch);
	n->watch = NULL;
	client_cancel_and_clear(&n->question);
	(void)uv_timer_stop(&n->question_timer);
}

void notify_resume(struct notify *n, uint64_t read_index)
{
	struct client_watch_opts opts = {.prefix = {"", 0}};
	uint64_t last = n->mount->notify_counts.last_index;

	if (read_index != 0 && (last == 0 || read_index < last))
		last = read_index;
	n->mount->notify_counts.last_index = last;
	opts.from_index = last != 0 ? last + 1 : 0;
	if (!n->is_suspended)
		n->watch = client_watch(n->mount->client, &opts, on_events, n);
	schedule_question(n);
}

static void drop_queue(struct notify *n)
{
	notify_pause(n);
	n->unsent = NULL;
	while (n->queue != NULL)
		remove_first_change(n);
}

static void kill_child(struct notify *n)
{
	(void)uv_process_kill(&n->child->process, SIGKILL);
	(void)uv_timer_start(&n->timer, on_notify_timer, STOP_MS, 0);
}

void notify_suspend(struct notify *n, void (*done)(void *ctx, bool ok), void *ctx)
{
	struct mount *m = n->mount;
	const struct change *ch;

	DL_FOREACH (n->queue, ch) {
		if (ch->message.kind == NOTIFY_CLOSE)
			postpone_close(n, ch);
		else if (ch->index <= m->notify_counts.last_index)
			m->notify_counts.last_index = ch->index - 1;
	}
	drop_queue(n);
	buf_clear(&n->saved_closes);
	closes_save(&n->closes, &n->saved_closes);
	m->notify_closes = fs_str_of_buf(&n->saved_closes);
	n->is_suspended = true;
	n->on_suspended = done;
	n->suspended_ctx = ctx;
	if (n->child != NULL)
		kill_child(n);
	else
		report_suspension(n, true);
}

static void forget_saved_closes(struct notify *n)
{
	n->mount->notify_closes = (struct fs_str){0};
	buf_free(&n->saved_closes);
}

void notify_continue(struct notify *n)
{
	forget_saved_closes(n);
	n->is_suspended = false;
	if (!n->mount->stale)
		notify_resume(n, 0);
	if (n->child == NULL)
		start_child(n);
}

struct notify *notify_start(struct mount *m)
{
	struct notify *n = mem_zalloc(sizeof(*n));

	n->mount = m;
	(void)uv_timer_init(linux_mount_of(m)->loop, &n->timer);
	(void)uv_timer_init(linux_mount_of(m)->loop, &n->question_timer);
	n->timer.data = n->question_timer.data = n;
	n->n_handles = 2;
	closes_load(&n->closes, reader_of(m->notify_closes.p, m->notify_closes.len));
	forget_saved_closes(n);
	notify_resume(n, m->first_stale_index);
	start_child(n);
	return n;
}

void notify_stop(struct notify *n, void (*stopped)(struct mount *m))
{
	n->closing = true;
	n->stopped = stopped;
	drop_queue(n);
	closes_clear(&n->closes);
	forget_saved_closes(n);
	uv_close((uv_handle_t *)&n->question_timer, on_timer_closed);
	(void)uv_timer_stop(&n->timer);
	if (n->child != NULL)
		kill_child(n);
	else
		uv_close((uv_handle_t *)&n->timer, on_timer_closed);
}
