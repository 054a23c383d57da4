/* Implements copying.h. */
#include "copying.h"

#include "pages.h"

/* If the kernel knows the size, the call that returns 0 sends no request. A later request is then for
 * bytes that were appended. */
#define END_KEPT_MS 100u

static bool starts_copy(const struct fs_op *op)
{
	return op->range.from_offset == 0 && op->range.from_ino != op->ino;
}

bool copying_answers(const struct mount *m, struct file *source, const struct file *target,
                     const struct fs_op *op, uint64_t *n)
{
	struct copying *c = &source->copying;
	const uint64_t left = c->copied - c->next;
	const bool answers = c->target == target->handle && op->range.from_offset == c->next &&
	                     op->range.offset == c->start + c->next &&
	                     (left > 0 || mount_now_ms(m) < c->ends_until_ms);

	*n = left < op->range.size ? left : op->range.size;
	c->next += *n;
	if (!answers || *n == 0)
		*c = (struct copying){0};
	return answers;
}

/* If /proc hides the caller, a call for exactly the kernel's size to the start of a file has probably been cut. */
uint64_t copying_choose_size(const struct mount *m, const struct file *source,
                             const struct fs_op *op, pid_t tid)
{
	const uint64_t size = op->range.size;
	uint64_t asked;

	if (!starts_copy(op) || size >= FS_COPY_BYTES_MAX)
		return size;
	asked = m->shell->processes->copy_length(m, tid);
	if (asked == 0 && op->range.offset == 0 && size == source->inode->kernel_size)
		return FS_COPY_BYTES_MAX;
	return asked >= FS_COPY_BYTES_MAX ? FS_COPY_BYTES_MAX : size;
}

uint64_t copying_take_result(const struct request *r, struct file *source, uint64_t copied)
{
	const struct fs_op *op = &r->args.op;
	const uint64_t n = copied < r->args.size ? copied : r->args.size;
	struct copying *c = &source->copying;

	if (!starts_copy(op) || n == 0)
		return n;
	*c = (struct copying){r->args.file->handle, op->range.offset, n, copied, 0};
	if (copied < op->range.size && copied < FS_COPY_BYTES_MAX)
		c->ends_until_ms =
		        copied < r->args.size ? UINT64_MAX : mount_now_ms(r->mount) + END_KEPT_MS;
	if (copied > n)
		pages_tell_size(r->mount, source->inode, copied);
	return n;
}

bool copying_needs_size(const struct request *r, const struct file *source, uint64_t copied)
{
	const struct fs_op *op = &r->args.op;

	return (copied == op->range.size || copied == FS_COPY_BYTES_MAX) &&
	       op->range.from_offset + copied >= source->inode->kernel_size;
}
