#include "recipe.h"

#include <errno.h>

#define NEW_LEASE_TTL_S 60u

/* ---- keys ---- */

/* Returns the range that has only `key`. Locks compare keys exactly, so "a" and "/a" are different locks, even in JSON
 * requests. */
struct etcd_range recipe_one_key(struct fs_str key)
{
	return (struct etcd_range){key, .dialect = ETCD_EXACT};
}

struct etcd_range recipe_range_of(struct fs_str name, struct buf *bounds)
{
	struct etcd_range range;

	buf_put(bounds, name.p, name.len);
	buf_put_u8(bounds, '/');
	buf_put(bounds, name.p, name.len);
	buf_put_u8(bounds, '/' + 1);
	range = recipe_one_key((struct fs_str){(const char *)bounds->data, name.len + 1});
	range.end = (struct fs_str){range.key.p + range.key.len, range.key.len};
	return range;
}

/* ---- steps ---- */

void recipe_add_step(struct call *c, struct etcd_step step)
{
	etcd_step_put(&c->steps, &step);
	if (step.kind != ETCD_TXN && step.range.key.len == 0)
		api_error_set(&c->error, API_UNKNOWN, "etcdserver: key is not provided");
	if (c->steps.len > ETCD_REQUEST_BYTES_MAX)
		api_error_set(&c->error, API_UNKNOWN, "etcdserver: request is too large");
}

struct etcd_step recipe_find_first(struct etcd_range all)
{
	return (struct etcd_step){ETCD_RANGE, all, .target = ETCD_CREATE, .limit = 1};
}

/* ---- operations ---- */

void recipe_choose_lease(struct call *c, int64_t id)
{
	c->lease_id = (uint64_t)id;
	c->lease_ttl_s = id == 0 ? NEW_LEASE_TTL_S : 0;
	while (c->lease_id == 0)
		c->lease_id = api_random(c->api) % ETCD_SESSION_LEASES;
}

void recipe_grant_lease(struct call *c, call_fn next)
{
	const struct fs_op op = {FS_OP_ETCD_GRANT,
	                         .lease = {.id = c->lease_id, .ttl_s = c->lease_ttl_s}};

	if (c->lease_ttl_s != 0)
		call_leader(c, &op, next);
	else
		next(c);
}

void recipe_send_change(struct call *c, call_fn next)
{
	call_change(c, FS_F_ANY_KEY, next);
}

/* ---- results ---- */

bool recipe_is_transient(int err)
{
	return err == RFS_ENOQUORUM || err == RFS_EUNKNOWN || err == RFS_EBUSYLIMIT;
}

bool recipe_check_result(struct call *c)
{
	if (!call_check_result(c) && c->error.code == API_NOT_FOUND)
		c->error.code = API_UNKNOWN;
	return c->error.code == API_OK;
}

void recipe_answer(struct call *c)
{
	if (recipe_check_result(c))
		(void)call_begin_answer(c, c->result.index);
}
