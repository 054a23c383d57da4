/* Writes the bytes that programs have changed in the pages of a shared mapping; see clean_pages.h. */
#include "write_back.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include "../open_files/handle.h"
#include "pages.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/acknowledged.h"
#include "../requests/request.h"
#include "../../../src/base/log.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/text.h"

/* The most groups that fit into one WRITE. A group is a mask byte and the FS_GROUP_BYTES of data that it covers. */
#define GROUPS_MAX (FS_WRITE_BYTES_MAX / FS_GROUP_SIZE)

struct write_back {
	struct fs_op write; /* write_next() sets its offset and its data */
	struct buf dirty;   /* the kernel's pages */
	bool has_conflict; /* the changes of one of these pages are lost; see clean_pages_recover() */
	struct buf groups;
	/* The part of `groups` that is not written yet, as indexes of groups. `end` is excluded. */
	size_t next, end;
};

static bool is_unchanged(const struct write_back *w, size_t group)
{
	return w->groups.data[group * FS_GROUP_SIZE] == 0;
}

/* The kernel reports a failed write-back at most once, and often to a call that ignores it. So
 * each open file through which the page can have been mapped keeps the error. */
static void report_failure(fuse_req_t req, const struct request_args *a, int errnum,
                           const char *why)
{
	static struct log_limit limit;
	const struct mount *m = mount_of(req);
	SCOPED(buf_free) struct buf path = {0}, text = {0};
	bool is_news = false;

	for (struct file *f = a->file->inode->files; f != NULL; f = f->next) {
		if (!file_may_change_pages(f))
			continue;
		is_news |= f->deferred_errno == 0;
		file_defer_error(f, errnum == ENOSPC || errnum == EDQUOT ? errnum : EIO);
	}
	if (is_news || log_limit_allows(&limit, "messages about lost changes of mappings")) {
		inode_put_path(&m->inodes, m->options->subdir, a->file->inode->ino, &path);
		text_put_escaped(&text, (const char *)path.data, path.len);
		log_error("cannot write back the mapped pages of \"%.*s\": %s; changes of the "
		          "mapping may be lost, and "
		          "fsync, msync and close of the file fail",
		          (int)text.len, (const char *)text.data, why);
	}
}

/* The kernel would give the error to the next program that reads the file. After a lost lock, that is an innocent one. */
static void fail_write_back(fuse_req_t req, const struct request_args *a, int errnum)
{
	report_failure(req, a, errnum, strerror(errnum));
	if (errnum == ESTALE)
		(void)send_reply_write(req, a->size);
	else
		(void)send_reply_err(req, errnum);
}

static void end_write_back(fuse_req_t req, const struct request_args *a, int errnum)
{
	struct pages *p = a->file->inode->pages;
	struct write_back *w = a->ctx;

	rfs_check(errnum != 0 || w->next == w->end);
	/* Refused bytes stay in the kernel's page. They must not go out with the next change of that page. */
	clean_pages_update(&p->clean_pages, a->offset, &w->dirty);
	if (errnum != 0)
		pages_note_refused(mount_of(req), p);
	if (errnum != 0)
		fail_write_back(req, a, errnum);
	else if (w->has_conflict)
		(void)send_reply_err(req, EIO);
	else
		(void)send_reply_write(req, a->size);
	buf_free(&w->dirty);
	buf_free(&w->groups);
	free(w);
}

static void write_next(fuse_req_t req, struct request_args a)
{
	struct write_back *w = a.ctx;
	size_t n;

	rfs_check(w->next <= w->end && w->end * FS_GROUP_SIZE <= w->groups.len);
	while (w->next < w->end && is_unchanged(w, w->next))
		w->next++;
	n = w->end - w->next < GROUPS_MAX ? w->end - w->next : GROUPS_MAX;
	if (n == 0 || mount_of(req)->closing) {
		end_write_back(req, &a, n == 0 ? 0 : ENOTCONN);
		return;
	}
	a.op.write.offset = a.offset + w->next * FS_GROUP_BYTES;
	a.op.write.data = w->groups.data + w->next * FS_GROUP_SIZE;
	a.op.write.data_len = (uint32_t)(n * FS_GROUP_SIZE);
	w->next += n;
	request_start(mount_of(req), req, &a);
}

static void part_done(struct request *r, const struct fs_result *res)
{
	if (res->err != 0) {
		end_write_back(request_take(r), &r->args, reply_errno_ino(res->err, true));
		return;
	}
	pages_note_written(r->mount, r->inode, res);
	write_next(request_take(r), r->args);
}

static void whole_done(struct request *r, const struct fs_result *res)
{
	if (res->err != 0)
		fail_write_back(request_take(r), &r->args, reply_errno_ino(res->err, true));
	else
		(void)send_reply_write(request_take(r), r->args.size);
}

static void write_changes(fuse_req_t req, struct request_args a)
{
	const struct saved_request *resumed = mount_of(req)->resumed;
	struct write_back *w = a.ctx;

	a.op = w->write;
	a.done = part_done;
	clean_pages_compare(&a.file->inode->pages->clean_pages, a.offset, w->dirty.data,
	                    w->dirty.len, &w->groups);
	w->end = w->groups.len / FS_GROUP_SIZE;
	while (w->end > 0 && is_unchanged(w, w->end - 1))
		w->end--;
	/* If the mount was handed over to this process during the write, skip the parts that the previous process
	 * already wrote. */
	if (resumed != NULL && resumed->write_offset > a.offset)
		w->next = (resumed->write_offset - a.offset) / FS_GROUP_BYTES;
	if (w->next > w->end)
		w->next = w->end;
	write_next(req, a);
}

static void stored_pages_done(struct request *r, const struct fs_result *res)
{
	struct request_args a = r->args;
	struct write_back *w = a.ctx;
	fuse_req_t req = request_take(r);

	if (res->err != 0) {
		end_write_back(req, &a, reply_errno_ino(res->err, true));
		return;
	}
	w->has_conflict = !clean_pages_recover(&r->inode->pages->clean_pages, a.offset, &w->dirty,
	                                       res->data, res->data_len);
	/* Report this now, because a handover during the write of the other pages would forget it. */
	if (w->has_conflict)
		report_failure(
		        req, &a, EIO,
		        "another host has written to the same page, and the mappings on this "
		        "host are too large to merge the changes");
	a.skips_cache = false;
	write_changes(req, a);
}

/* The read must show this mount's earlier write-backs. */
static void read_stored_pages(fuse_req_t req, struct request_args a)
{
	const uint64_t n_pages = (a.size + CLEAN_PAGE_BYTES - 1) / CLEAN_PAGE_BYTES;

	a.op = (struct fs_op){.kind = FS_OP_READ,
	                      .ino = a.ino,
	                      .range = {.offset = a.offset, .size = n_pages * CLEAN_PAGE_BYTES}};
	a.skips_cache = true;
	a.done = stored_pages_done;
	request_start(mount_of(req), req, &a);
}

static void start_writing(fuse_req_t req, struct request_args a)
{
	const struct mount *m = mount_of(req);
	const bool was_writing = m->resumed != NULL && m->resumed->op_kind == FS_OP_WRITE;

	if (!was_writing && !m->closing &&
	    clean_pages_need_recovery(&a.file->inode->pages->clean_pages, a.offset, a.size))
		read_stored_pages(req, a);
	else
		write_changes(req, a);
}

static void earlier_write_backs_done(struct request *r, const struct fs_result *res)
{
	if (res->err != 0)
		end_write_back(request_take(r), &r->args, reply_errno_ino(res->err, true));
	else
		start_writing(request_take(r), r->args);
}

void write_back_start(fuse_req_t req, const struct request_args *whole)
{
	struct mount *m = mount_of(req);
	const bool has_begun = m->resumed != NULL && m->resumed->op_kind != FS_OP_NONE;
	struct pages *p = whole->file->inode->pages;
	struct request_args a = *whole;
	struct write_back *w;
	bool may_overlap;

	rfs_check(whole->kind == REQUEST_WRITE_BACK && whole->op.kind == FS_OP_WRITE);
	a.file->may_be_mapped = true;
	a.handles_errors = true;
	a.is_acknowledged = m->resumed != NULL && m->resumed->is_acknowledged;
	if (p == NULL) {
		a.done = whole_done;
		request_start(m, req, &a);
		return;
	}
	a.ctx = w = mem_zalloc(sizeof(*w));
	buf_put(&w->dirty, a.op.write.data, a.op.write.data_len);
	w->write = a.op;
	w->write.flags |= FS_F_MAPPED;
	if (m->pages.n_acknowledged == 0)
		p->acknowledged_end = 0;
	/* The kernel removes pages in ascending order, so thousands of them need no search. */
	may_overlap = a.offset < p->acknowledged_end;
	if (a.is_acknowledged || p->is_distrusted)
		acknowledged_add_new(m, &a);
	if (!may_overlap || has_begun || m->closing) {
		start_writing(req, a);
		return;
	}
	/* An earlier write-back of the same page has yet to update its clean copy. */
	a.op = (struct fs_op){.kind = FS_OP_NONE};
	a.done = earlier_write_backs_done;
	request_start(m, req, &a);
}
