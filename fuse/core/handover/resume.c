/* Saves the unanswered requests of a mount, and starts them again in the new process after a handover. */
#include "resume.h"

#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../open_files/handle.h"
#include "messages.h"
#include "../ops/ops.h"
#include "../requests/request.h"
#include "../../../src/base/fields.h"
#include "../../../src/base/mem.h"
#include "../../../src/client/handover.h"

/* Later releases read this format, so never reuse the number of a field. */
#define STRUCT saved_request
static const struct field request_list[] = {
        [1] = FIELD_DATA(message, message_len),
        [2] = FIELD_DATA(op, op_len),
        [3] = FIELD(op_kind),
        [4] = FIELD(handle),
        [5] = FIELD(uid),
        [6] = FIELD(left_ms),
        [7] = FIELD(interrupted),
        [8] = FIELD(close_errno),
        [9] = FIELD(write_offset),
        [10] = FIELD(change),
        [11] = FIELD(truncates),
        /* 12 to 15, and 17, are retired */
        [16] = FIELD(unlocked_at),
        [18] = FIELD(extends_command),
        COMMAND_REF_FIELDS(19, command),
        [23] = FIELD(waited_ms),
        [24] = FIELD(needs_name),
        [25] = FIELD(is_repetition),
        [26] = FIELD(is_acknowledged),
        [27] = FIELD(follows_grant),
};
#undef STRUCT

static const struct fields request_fields = FIELDS(request_list, struct saved_request);

/* ---- saving ---- */

static bool has_sent_change(const struct request *r)
{
	return r->is_change && r->waits_for == WAIT_NONE;
}

/* Whether `r` must be passed to the new process in a handover. All requests from the kernel must. A request that the
 * mount started itself is passed on in two cases:
 *   - It is a change, other than a LOCK or a truncation that was not sent yet.
 *   - It is a barrier, which only waits for other requests. When it completes, a closed file is freed.
 * The new process starts reads, locks of directories and unsent truncations again when it needs them. */
static bool must_move(const struct request *r)
{
	if (r->own && r->args.op.kind == FS_OP_LOCK)
		return false;
	if (!r->own || has_sent_change(r) || request_is_barrier(r))
		return true;
	return r->is_change && r->args.kind != REQUEST_TRUNCATION;
}

static void save_with_message(struct buf *out, struct saved_request s,
                              const struct kernel_message *k)
{
	rfs_check(k != NULL);
	s.message = k->bytes;
	s.message_len = (uint32_t)k->len;
	fields_put_item(out, &request_fields, &s);
}

static void save_own_request(struct buf *out, const struct request *r)
{
	const struct fields op_fields = fs_op_fields(r->args.op.kind);
	struct saved_request s = request_describe(r);
	SCOPED(buf_free) struct buf op = {0};

	fields_put(&op, &op_fields, &r->args.op);
	s.op = op.data;
	s.op_len = (uint32_t)op.len;
	fields_put_item(out, &request_fields, &s);
}

/* The new process must know of a request before it starts those that may depend on it. */
enum turn { TURN_SENT, TURN_ACKNOWLEDGED, TURN_OTHER };

static enum turn turn_of(const struct request *r)
{
	if (has_sent_change(r))
		return TURN_SENT;
	if (r->args.is_acknowledged && r->waits_for != WAIT_WRITE_BACK)
		return TURN_ACKNOWLEDGED;
	return TURN_OTHER;
}

static void save_requests(const struct mount *m, enum turn turn, struct buf *out)
{
	const struct request *r;

	DL_FOREACH (m->requests, r) {
		if (!must_move(r) || turn_of(r) != turn)
			continue;
		if (r->own)
			save_own_request(out, r);
		else
			save_with_message(out, request_describe(r), messages_find(m, r->unique));
	}
}

/* Whether `k` opens a file in .raft/. Such a request has no struct request while it waits for the nodes, so it must be
 * saved separately. */
static bool opens_virtual_file(const struct kernel_message *k)
{
	struct fuse_in_header head;

	memcpy(&head, k->bytes, sizeof(head));
	return head.opcode == FUSE_OPEN && (head.nodeid & VIRTUAL_BIT) != 0;
}

void resume_save(const struct mount *m, struct buf *out)
{
	for (enum turn turn = TURN_SENT; turn <= TURN_OTHER; turn++)
		save_requests(m, turn, out);
	for (const struct kernel_message *k = m->messages.unanswered; k != NULL; k = k->hh.next)
		if (opens_virtual_file(k))
			save_with_message(out, (struct saved_request){0}, k);
}

/* ---- checking a saved list ---- */

static bool is_valid_message(const struct saved_request *s)
{
	struct fuse_in_header head;

	if (s->message_len < sizeof(head))
		return false;
	memcpy(&head, s->message, sizeof(head));
	return head.len == s->message_len && head.unique != 0;
}

static bool get_own_op(const struct saved_request *s, struct fs_op *op)
{
	*op = (struct fs_op){.kind = FS_OP_NONE};
	return s->op_len == 0 || fs_op_get(s->op, s->op_len, op, NULL) == 0;
}

static bool is_valid_own_request(struct mount *m, const struct saved_request *s)
{
	const struct file *f = file_find(m, s->handle);
	struct fs_op op;

	if (!get_own_op(s, &op) || op.kind != s->op_kind ||
	    (s->handle != 0 && (f == NULL || f->inode == NULL)))
		return false;
	if (op.kind == FS_OP_NONE)
		return f != NULL && f->is_released;
	if (op.kind == FS_OP_SETATTR)
		return s->change != 0 && inode_find(&m->inodes, op.ino) != NULL;
	return op.kind == FS_OP_UNLOCK || op.kind == FS_OP_REMOVE_OWNED || op.kind == FS_OP_RELEASE;
}

bool resume_check(struct mount *m, struct reader list)
{
	struct saved_request s;

	while (fields_next_item(&list, &request_fields, &s))
		if (s.message != NULL ? !is_valid_message(&s) : !is_valid_own_request(m, &s))
			return false;
	return !list.bad;
}

/* ---- starting the saved requests again ---- */

/* Give libfuse a FUSE_INTERRUPT for a resumed request. The kernel sends only one for each request, and
 * the old process has already received it. */
static void repeat_interrupt(struct mount *m, struct fuse_session *session, uint64_t unique)
{
	struct {
		struct fuse_in_header head;
		struct fuse_interrupt_in in;
	} message = {{.len = sizeof(message), .opcode = FUSE_INTERRUPT, .unique = unique | 1},
	             {.unique = unique}};

	if (messages_find(m, unique) != NULL)
		(void)messages_process(m, session, &message, sizeof(message));
}

static void repeat_message(struct mount *m, struct fuse_session *session,
                           const struct saved_request *s)
{
	/* Copy the message, because the saved bytes are not aligned. */
	struct fuse_in_header *head = mem_dup(s->message, s->message_len);

	(void)messages_process(m, session, head, s->message_len);
	m->resumed = NULL;
	if (s->interrupted)
		repeat_interrupt(m, session, head->unique);
	free(head);
}

static void repeat_own_request(struct mount *m, const struct saved_request *s)
{
	struct request_args a = {.file = file_find(m, s->handle), .uid = s->uid};

	rfs_check(get_own_op(s, &a.op)); /* resume_check() has already decoded the operation */
	if (a.op.kind == FS_OP_SETATTR) {
		a.kind = REQUEST_TRUNCATION;
		a.ino = a.op.ino;
	}
	if (a.op.kind == FS_OP_UNLOCK)
		lock_start_own_unlock(m, &a.op, s->uid);
	else if (a.op.kind == FS_OP_REMOVE_OWNED)
		file_remove_owned(m, a.op.ino, s->uid);
	else if (a.op.kind != FS_OP_NONE)
		request_start(m, NULL, &a);
	else if (a.file != NULL)
		file_release(m, a.file);
	m->resumed = NULL;
}

void resume_requests(struct mount *m, struct fuse_session *session, struct reader list)
{
	struct inode *i, *next;
	struct saved_request s;
	unsigned n_loaded = HASH_COUNT(m->inodes.by_ino);

	rfs_check(m->resumed == NULL);
	/* Keep all loaded inodes alive until all requests have been started. An inode without open files could
	 * otherwise be freed too early. */
	HASH_ITER (hh, m->inodes.by_ino, i, next)
		i->n_users++;
	while (fields_next_item(&list, &request_fields, &s)) {
		m->resumed = &s;
		if (s.message != NULL)
			repeat_message(m, session, &s);
		else
			repeat_own_request(m, &s);
	}
	m->resumed = NULL;
	rfs_check(!list.bad);
	client_abandon_unadopted_locks(m->client);
	/* Drop the references that have kept the loaded inodes alive. These inodes are the first `n_loaded` in the
	 * table, because the table keeps the order of insertion. */
	for (i = m->inodes.by_ino; n_loaded-- > 0; i = next) {
		rfs_check(i != NULL && i->n_users > 0);
		next = i->hh.next;
		i->n_users--;
		inode_free_if_unused(&m->inodes, i);
	}
}
