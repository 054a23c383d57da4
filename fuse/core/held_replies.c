/* Delays replies until the kernel has dropped the names that have changed. */
#include "held_replies.h"

#include <linux/fuse.h>
#include <string.h>

/* With a lease, the change itself waits instead. A mount with cache=off may have taken over from one with
 * read=local. */
void held_replies_begin(struct mount *m)
{
	m->holds_replies = m->kernel_cache.hold_until_ms != 0 && !m->closing &&
	                   (m->options->read == READ_LOCAL || m->options->cache_bytes == 0);
}

void held_replies_end(struct mount *m)
{
	m->holds_replies = false;
}

bool held_replies_take(struct mount *m, const struct iovec *iov, int count)
{
	for (int i = 0; i < count && m->holds_replies; i++)
		buf_put(&m->held_replies, iov[i].iov_base, iov[i].iov_len);
	return m->holds_replies;
}

/* The length of the first reply in `bytes`; 0: there is no whole reply. */
static size_t measure_reply(const uint8_t *bytes, size_t len)
{
	struct fuse_out_header head;

	if (len < sizeof(head))
		return 0;
	memcpy(&head, bytes, sizeof(head));
	return head.len >= sizeof(head) && head.len <= len && head.unique != 0 ? head.len : 0;
}

void held_replies_write(struct mount *m)
{
	const struct buf *all = &m->held_replies;

	for (size_t at = 0, len; at < all->len; at += len) {
		len = measure_reply(all->data + at, all->len - at);
		rfs_check(len > 0);
		m->shell->kernel.write_reply(m, all->data + at, len);
	}
	buf_free(&m->held_replies);
}

bool held_replies_load(struct mount *m, const uint8_t *bytes, size_t len)
{
	for (size_t at = 0, n; at < len; at += n)
		if ((n = measure_reply(bytes + at, len - at)) == 0)
			return false;
	buf_put(&m->held_replies, bytes, len);
	return true;
}
