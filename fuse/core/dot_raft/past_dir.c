/* Serves lookups and listings of .raft/history, whose entries are past states of the tree (history points). */
#include "past_dir.h"

#include <errno.h>
#include <stdio.h>
#include "../caches/entries.h"
#include "../requests/failures.h"
#include "../open_files/handle.h"
#include "../caches/listing.h"
#include "past_choice.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "virtual.h"

#define INDEX_TEXT_BYTES 24u

static void format_index(char text[INDEX_TEXT_BYTES], uint64_t index)
{
	(void)snprintf(text, INDEX_TEXT_BYTES, "%llu", ull(index));
}

/* ---- symbolic links from a time to a log index ---- */

void past_dir_readlink(struct mount *m, fuse_req_t req, fuse_ino_t ino)
{
	char target[INDEX_TEXT_BYTES];

	rfs_check(past_dir_has(ino));
	format_index(target, ino & ~PAST_DIR);
	if (past_admits(m, req))
		(void)send_reply_readlink(req, target);
	else
		(void)send_reply_err(req, EACCES);
}

/* ---- errors ---- */

/* Reply with the error `code`. If `why` has a message, also write that to .raft/last_error. */
static void refuse_call(struct request *r, int code, const struct rfs_err *why)
{
	if (why->code != 0)
		failures_note_reason(r, r->name[0] != '\0' ? "lookup" : "listing of .raft/history",
		                     why->msg);
	request_reply_code(r, reply_errno(code, false));
}

/* Fail a lookup with `code`. A name that does not exist is reported in .raft/last_error only if it begins with a digit.
 * Shell prompts look for .git and HEAD in all directories above the working directory, and these lookups would
 * otherwise replace the user's last error. */
static void refuse_point(struct request *r, int code, const struct rfs_err *why)
{
	if (code == -ENOENT && (r->name[0] < '0' || r->name[0] > '9'))
		request_reply_code(r, ENOENT);
	else
		refuse_call(r, code, why);
}

/* Continue the system call of `r` with another operation. */
static void continue_with(struct request *r, struct fs_op op, request_done done)
{
	struct request_args next = r->args;

	next.op = op;
	next.done = done;
	next.name = fs_str_of(r->name);
	request_start(r->mount, request_take(r), &next);
}

/* ---- lookups ---- */

static void top_done(struct request *r, const struct fs_result *res)
{
	struct rfs_err why = {0};

	if (res->err == 0) {
		r->parent = PAST_DIR;
		entries_reply(r, &res->attr);
		return;
	}
	if (res->err == -ESTALE && r->mount->view.root != FS_ROOT_INO)
		(void)rfs_err_set(&why, -ENOENT,
		                  "the mounted directory did not exist at that time");
	refuse_call(r, why.code != 0 ? why.code : res->err, &why);
}

static void too_old_done(struct request *r, const struct fs_result *res)
{
	struct rfs_err why = {0};

	past_choice_explain(res, &why);
	refuse_call(r, why.code, &why);
}

/* Whether the user has named a time. "now" counts as one, although it is sent to the cluster as the index PAST_NOW. */
static bool is_time(const struct when *w)
{
	return w->by == PAST_BY_DATE || (w->by == PAST_BY_INDEX && w->value == PAST_NOW);
}

static void reply_with_link(struct request *r, uint64_t index)
{
	struct mount *m = r->mount;

	past_walks_note_found(&m->walks, r->caller, r->name, index, mount_now_ms(m));
	virtual_reply_entry(m, request_take(r), PAST_DIR | index);
}

static void search_done(struct request *r, const struct fs_result *res)
{
	struct exact_search s = {.op = r->args.op};
	const int rc = exact_search_take(&s, res);

	if (rc == 1)
		continue_with(r, s.op, search_done);
	else if (rc == 0)
		reply_with_link(r, exact_index_of(s.at));
	else
		refuse_call(r, rc, &(struct rfs_err){0});
}

/* Returns the offset that is added to the inode numbers in the tree of a history point (past_inodes.h). The offset
 * changes when the cluster is rolled back, because the same log index may then refer to different files. */
static uint64_t base_of(const struct mount *m, uint64_t point, const char *name)
{
	return past_base_of(point + (m->kernel_inodes.n_losses << ALIAS_SHIFT), name);
}

/* Continue a lookup in .raft/history with the history point that the cluster has found. The name may mean a moment
 * between two points that the history has kept. Only some files can be shown as they were at such a moment, but the
 * lookup succeeds, because the mount cannot know which files the caller wants. Reading any other file fails later
 * (model/exact.h). */
static void point_found_done(struct request *r, const struct fs_result *res)
{
	struct rfs_err why = {0};
	struct past_point found;
	struct when w;
	int rc;

	rfs_check(when_parse(fs_str_of(r->name), (int64_t)r->args.offset, &w));
	rc = past_choice_take(&w, res, &found, &why);
	if (res->err == RFS_ENOTKEPT) {
		continue_with(r, (struct fs_op){.kind = FS_OP_PAST_LIST}, too_old_done);
	} else if (rc < 0) {
		refuse_point(r, rc, &why);
	} else if (is_time(&w) && rc == 1) {
		continue_with(r, exact_search_each(&w).op, search_done);
	} else if (is_time(&w)) {
		reply_with_link(r, found.stamp.index);
	} else {
		const uint64_t at = rc == 1 ? EXACT_BETWEEN | w.value : found.stamp.index;

		r->args.past_base = base_of(r->mount, at, r->name);
		continue_with(r, (struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO, .at = at},
		              top_done);
	}
}

static void bad_name_done(struct request *r, const struct fs_result *)
{
	struct rfs_err why = {0};
	struct when w;

	refuse_point(r, past_choice_parse(r->name, (int64_t)r->args.offset, &w, &why), &why);
}

void past_dir_lookup(struct mount *m, fuse_req_t req, const char *name)
{
	struct request_args a = {
	        .done = bad_name_done,
	        .handles_errors = true,
	        .name = fs_str_of(name),
	        /* `offset` carries the current time, from which names such as "2h-ago" count back. */
	        .offset = m->shell->date_ns(m)};
	const uint64_t walked =
	        past_walks_find(&m->walks, fuse_req_ctx(req)->pid, name, mount_now_ms(m));
	struct when w;

	if (!past_admits(m, req)) {
		(void)send_reply_err(req, EACCES);
	} else if (a.name.len > FS_NAME_BYTES_MAX) {
		(void)send_reply_err(req, ENAMETOOLONG);
	} else if (walked != 0) {
		virtual_reply_entry(m, req, PAST_DIR | walked);
	} else {
		if (when_parse(a.name, (int64_t)a.offset, &w)) {
			a.op = when_find_op(&w);
			a.done = point_found_done;
		}
		request_start(m, req, &a);
	}
}

/* ---- the listing ---- */

static void add_point(const struct mount *m, struct buf *entries, const struct past_point *p,
                      uint64_t cookie)
{
	char name[PAST_NAME_BYTES_MAX + 1];
	struct fs_dirent d = {.cookie = cookie, .attr = {.mode = S_IFDIR}};

	if (p->name.len > 0)
		(void)snprintf(name, sizeof(name), "%.*s", (int)p->name.len, p->name.p);
	else
		format_index(name, p->stamp.index);
	d.attr.ino = past_ino(base_of(m, p->stamp.index, name), FS_ROOT_INO);
	d.name = fs_str_of(name);
	fs_dirent_put(entries, &d);
}

/* Add the cluster's reply to the listing of .raft/history. The listing takes two requests: one for the snapshots, and
 * then one for the latest history points. It omits the point that shows the current files (PAST_PENDING), because the
 * next change may drop that point. args.offset is the directory offset for the next entry. */
static void points_listed_done(struct request *r, const struct fs_result *res)
{
	const struct fs_op points = {.kind = FS_OP_PAST_LIST, .past = {.count = PAST_DIR_POINTS}};
	const bool has_names = r->args.op.flags == FS_F_NAMES;
	struct reader rd = reader_of(res->data, res->data_len);
	struct past_status status;
	struct past_point p;

	if (res->err != 0 || !past_status_next(&rd, &status)) {
		request_reply_code(r, res->err != 0 ? reply_errno(res->err, false) : EIO);
		return;
	}
	if (status.mode == PAST_OFF) {
		too_old_done(r, res);
		return;
	}
	while (past_point_next(&rd, &p)) {
		if (has_names ? when_is_name(p.name) : p.kind != PAST_PENDING)
			add_point(r->mount, &r->args.file->text, &p, r->args.offset++);
	}
	if (has_names)
		continue_with(r, points, points_listed_done);
	else
		listing_reply(request_take(r), r->args.file->lists_plus, PAST_DIR,
		              &r->args.file->text, r->args.size, 0);
}

void past_dir_readdir(struct mount *m, fuse_req_t req, struct file *dir, size_t size, off_t off)
{
	const struct request_args a = {
	        .op = {.kind = FS_OP_PAST_LIST, .flags = FS_F_NAMES},
	        .done = points_listed_done,
	        .handles_errors = true,
	        .file = dir,
	        .size = size,
	        .offset = COOKIE_DOTDOT + 1,
	};

	if (!past_admits(m, req)) {
		(void)send_reply_err(req, EACCES);
	} else if (off != 0) {
		listing_reply(req, dir->lists_plus, PAST_DIR, &dir->text, size, (uint64_t)off);
	} else {
		buf_clear(&dir->text);
		request_start(m, req, &a);
	}
}
