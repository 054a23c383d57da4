/* Keeps the latest membership configuration, as bytes that the store does not interpret. */
#include "membership.h"

#include <errno.h>
#include "apply.h"

int store_set_membership(struct store *s, struct raft_pos pos, const void *conf, size_t len,
                         struct rfs_err *err)
{
	const struct record_membership m = {pos, {conf, len}};
	struct record_key k = record_key(RECORD_MEMBERSHIP, 0, 0);
	int rc = store_begin(s, pos, err);

	if (rc != 0)
		return rc;
	if (len > STORE_MEMBERSHIP_BYTES_MAX) {
		store_fail(s, -EFBIG, "the membership configuration has %zu bytes; the limit is %u",
		           len, STORE_MEMBERSHIP_BYTES_MAX);
		return store_end(s, err);
	}
	buf_clear(&s->rec);
	record_put_membership(&s->rec, &m);
	store_state_put(s, &k, s->rec.data, s->rec.len);
	s->membership.pos = pos;
	buf_clear(&s->membership.conf);
	buf_put(&s->membership.conf, conf, len);
	return store_end(s, err);
}

void store_get_membership(const struct store *s, struct raft_pos *pos, const void **conf,
                          size_t *len)
{
	*pos = s->membership.pos;
	*conf = s->membership.conf.data;
	*len = s->membership.conf.len;
}

const char *store_membership_load(struct store *s, const struct store_walk *w, void *)
{
	struct record_membership m;
	const char *bad = record_get_membership(w->value, &m);

	if (bad != NULL)
		return bad;
	s->membership.pos = m.pos;
	buf_put(&s->membership.conf, m.conf.p, m.conf.len);
	return NULL;
}
