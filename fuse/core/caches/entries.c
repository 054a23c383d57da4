/* Replies to lookups and creations with a directory entry, and remembers the last entry that each thread received. */
#include "entries.h"

#include <errno.h>
#include "kernel_cache.h"
#include "../locks/truncation.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"

#define LOOKUP_CURRENT_MS 20u

const struct last_lookup *entries_last_lookup(const struct mount *m, pid_t pid, uint64_t ino)
{
	const struct last_lookup *l = &m->lookups[(unsigned)pid % MOUNT_LOOKUPS];

	return l->pid == pid && l->ino == ino && !l->is_removed ? l : NULL;
}

void entries_note_open(struct mount *m, pid_t pid, uint64_t ino)
{
	struct last_lookup *l = &m->lookups[(unsigned)pid % MOUNT_LOOKUPS];

	l->is_used |= l->pid == pid && l->ino == ino;
}

bool entries_lookup_is_current(const struct mount *m, const struct last_lookup *l)
{
	return mount_now_ms(m) - l->at_ms <= LOOKUP_CURRENT_MS;
}

void entries_note_lookup(struct mount *m, pid_t pid, const struct fs_attr *attr)
{
	m->lookups[(unsigned)pid % MOUNT_LOOKUPS] =
	        (struct last_lookup){pid, attr->ino, mount_now_ms(m), .attr = *attr};
}

void entries_forget_lookup(struct mount *m, pid_t pid)
{
	m->lookups[(unsigned)pid % MOUNT_LOOKUPS].ino = 0;
}

static void reply_timed_entry(struct request *r, const struct fs_attr *attr,
                              struct kernel_timeouts timeouts)
{
	struct mount *m = r->mount;
	struct inode *i = inode_find(&m->inodes, attr->ino);
	pid_t pid = fuse_req_ctx(r->req)->pid;
	struct fs_attr shown = *attr;
	struct fuse_entry_param e;
	struct kernel_inode *k;

	if (r->args.op.at != 0 && past_collides(r, attr->ino)) {
		request_reply_code(r, EOVERFLOW);
		return;
	}
	entries_note_lookup(m, pid, attr);
	truncation_show(m, &shown);
	if (i != NULL)
		i->kernel_size = shown.size;
	reply_entry(&e, &m->view, &shown);
	e.entry_timeout = timeouts.name_s;
	e.attr_timeout = timeouts.attr_s;
	if (send_reply_entry(request_take(r), &e) != 0)
		return;
	k = kernel_inodes_add(&m->kernel_inodes, attr);
	if (k != NULL) {
		k->point = r->args.op.at;
		k->past_base = r->args.past_base;
	}
	if (timeouts.name_s > 0)
		kernel_inodes_keep_name(
		        &m->kernel_inodes, attr->ino,
		        (struct kept_name){r->parent,
		                           kernel_cache_name_of(m, r->parent, fs_str_of(r->name)),
		                           mount_now_ms(m)});
	if (r->name[0] != '\0')
		inode_add_name(&m->inodes, attr, r->parent, fs_str_of(r->name));
}

void entries_reply(struct request *r, const struct fs_attr *attr)
{
	reply_timed_entry(r, attr, (struct kernel_timeouts){0});
}

void entries_reply_lookup(struct request *r, const struct fs_attr *attr)
{
	reply_timed_entry(r, attr, kernel_cache_choose(r, attr));
}

void entries_reply_absent(struct request *r)
{
	const struct kernel_timeouts timeouts = kernel_cache_choose(r, NULL);
	struct request_args again = r->args;

	if (timeouts.needs_grant) {
		again.op.entry.name = fs_str_of(r->name);
		again.skips_cache = true;
		request_start(r->mount, request_take(r), &again);
	} else if (timeouts.name_s > 0) {
		(void)send_reply_entry(request_take(r), &(struct fuse_entry_param){
		                                                .entry_timeout = timeouts.name_s});
	} else {
		request_reply_code(r, ENOENT);
	}
}

void entries_done(struct request *r, const struct fs_result *res)
{
	entries_reply(r, &res->attr);
}
