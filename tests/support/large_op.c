/* Builds very large changes from a few bytes of a fuzzer's input (see large_op.h). */
#include "large_op.h"

#include "../../src/model/etcd.h"
#include "../../src/model/txn.h"

#define STEPS_MAX 128u

struct large_change large_change_of(const struct any_known *known, struct any_input *in)
{
	static const uint32_t depths[] = {0, 1, 200, 2040}, counts[] = {1, 16, STEPS_MAX, 2048};
	struct large_change c = {.kind = (enum large_kind)(any_byte(in) % LARGE_KINDS)};

	c.top = (char)('a' + any_byte(in) % 4);
	c.depth = depths[any_byte(in) % 4];
	c.count = counts[any_byte(in) % 4];
	c.first = any_byte(in) % 8 * c.count;
	c.ino = known->files[any_byte(in) % 16];
	c.lease = any_byte(in) % 3;
	return c;
}

static struct fs_str text_of(const struct buf *b)
{
	return (struct fs_str){(const char *)b->data, (uint32_t)b->len};
}

/* Write the path of the directory that contains the change's keys, with a slash at its end. */
static void make_dir_path(struct buf *b, const struct large_change *c)
{
	buf_clear(b);
	buf_printf(b, "%c/", c->top);
	for (uint32_t i = 0; i < c->depth; i++)
		buf_put(b, "a/", 2);
}

static struct fs_str make_key(struct buf *b, const struct large_change *c, uint32_t i)
{
	make_dir_path(b, c);
	buf_printf(b, "%u", c->first + i);
	return text_of(b);
}

static void put_steps(struct buf *steps, const struct large_change *c)
{
	const uint32_t n = c->count < STEPS_MAX ? c->count : STEPS_MAX;
	struct buf key = {0};

	if (c->kind == LARGE_ETCD_PUT)
		etcd_step_put(steps, &(struct etcd_step){ETCD_TXN, .n_success = n});
	for (uint32_t i = 0; i < n; i++) {
		const struct fs_str path = make_key(&key, c, i);

		if (c->kind == LARGE_ETCD_PUT)
			etcd_step_put(steps, &(struct etcd_step){ETCD_PUT, .range.key = path,
			                                         .lease = c->lease});
		else
			fs_txn_put(steps, &(struct fs_txn_step){.kind = c->kind == LARGE_TXN_SET
			                                                        ? FS_TXN_SET
			                                                        : FS_TXN_DELETE,
			                                        .key = path});
	}
	buf_free(&key);
}

static void put_prefix_delete(struct buf *steps, const struct large_change *c)
{
	struct buf key = {0}, end = {0};

	make_dir_path(&key, c);
	make_dir_path(&end, c);
	end.data[end.len - 1]++;
	etcd_step_put(steps, &(struct etcd_step){ETCD_DELETE, .range = {.key = text_of(&key),
	                                                                .end = text_of(&end)}});
	buf_free(&key);
	buf_free(&end);
}

static struct fs_op make_op(struct buf *b, const struct large_change *c, uint32_t i)
{
	switch (c->kind) {
	case LARGE_PUT: return (struct fs_op){FS_OP_PUT, .put.path = make_key(b, c, i)};
	case LARGE_OWNED:
		return (struct fs_op){FS_OP_PUT, FS_F_OWNED, .put.path = make_key(b, c, i)};
	case LARGE_DELETE: return (struct fs_op){FS_OP_DELETE, .path = make_key(b, c, i)};
	case LARGE_TXN_SET:
	case LARGE_TXN_DELETE:
		put_steps(b, c);
		return (struct fs_op){FS_OP_TXN,
		                      .txn = {.steps = b->data, .steps_len = (uint32_t)b->len}};
	case LARGE_ETCD_PUT:
	case LARGE_ETCD_DELETE:
		(c->kind == LARGE_ETCD_PUT ? put_steps : put_prefix_delete)(b, c);
		return (struct fs_op){FS_OP_ETCD_CHANGE,
		                      .etcd = {.steps = b->data, .steps_len = (uint32_t)b->len}};
	case LARGE_LINKS:
	case LARGE_UNLINKS:
		buf_printf(b, "%u", c->first + i);
		return (struct fs_op){c->kind == LARGE_LINKS ? FS_OP_LINK : FS_OP_UNLINK,
		                      .ino = c->kind == LARGE_LINKS ? c->ino : 0,
		                      .entry = {.parent = FS_ROOT_INO, .name = text_of(b)}};
	case LARGE_ORPHANS:
		return (struct fs_op){FS_OP_MKNOD, FS_F_TMPFILE,
		                      .create = {.parent = FS_ROOT_INO, .mode = S_IFREG}};
	case LARGE_LOCKS:
	case LARGE_KINDS: break;
	}
	return (struct fs_op){FS_OP_LOCK, FS_F_LOCK_BYTES | FS_F_LOCK_WAIT, c->ino,
	                      .lock = {.offset = 2ull * (c->first + i), .size = 1}};
}

bool large_op(struct any_known *known, const struct large_change *c, uint32_t i, struct fs_op *op)
{
	if (i >= (c->kind < LARGE_OWNED ? 1 : c->count))
		return false;
	buf_clear(&known->data);
	*op = make_op(&known->data, c, i);
	return true;
}
