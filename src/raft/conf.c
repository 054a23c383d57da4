/* Quorums, changes from one configuration to another, and the format of a configuration.
 *
 * Format (little-endian), 4 + 152 n bytes:
 *
 *   0   u8   version, 1
 *   1   u8   n: number of members, 1 to RAFT_MEMBERS_MAX
 *   2   u16  0
 *   4   n members of 152 bytes, each id once:
 *         0   u64  id, not 0
 *         8   u8   flags: 1 voter, 2 voter of the old half, 4 learner, 8 promote, 16 witness,
 *                  32 preferred leader
 *         9   u8   length of the address
 *        10   u8   address[128], padded with 0
 *       138   u8   0[6]
 *       144   u64  incarnation, 0 if not known
 *
 * Each member has at least one of the flags 1, 2 and 4, and not both 1 and 4. The flag 8 (make this
 * learner a voter as soon as it has caught up) requires 4. At most one member is a witness, and at
 * least one voter is none. */
#include "conf.h"

#include <string.h>
#include "../base/buf.h"
#include "../base/check.h"

enum {
	CONF_VERSION = 1,
	HEADER_BYTES = 4,
	MEMBER_BYTES = 152,
	ADDRESS_AT = 10,
	INCARNATION_AT = 144,
	IS_VOTER = 1,
	IS_OLD = 2,
	IS_LEARNER = 4,
	IS_PROMOTE = 8,
	IS_WITNESS = 16,
	IS_PREFERRED = 32,
};

static_assert(RAFT_CONF_BYTES_MAX == HEADER_BYTES + RAFT_MEMBERS_MAX * MEMBER_BYTES,
               "RAFT_CONF_BYTES_MAX must be the size of a configuration with the most members");
static_assert(ADDRESS_AT + RAFT_ADDRESS_MAX <= INCARNATION_AT,
               "the longest address of a member must fit into an encoded configuration");

static bool has_id(const raft_id *ids, unsigned n, raft_id id)
{
	for (unsigned i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

bool raft_conf_is_voter(const struct raft_conf *c, raft_id id)
{
	return has_id(c->voters, c->n_voters, id) || has_id(c->old, c->n_old, id);
}

bool raft_conf_stays_voter(const struct raft_conf *c, raft_id id)
{
	return has_id(c->voters, c->n_voters, id);
}

bool raft_conf_is_member(const struct raft_conf *c, raft_id id)
{
	return raft_conf_is_voter(c, id) || has_id(c->learners, c->n_learners, id);
}

bool raft_conf_is_learner(const struct raft_conf *c, raft_id id)
{
	return has_id(c->learners, c->n_learners, id) && !raft_conf_is_voter(c, id);
}

const struct raft_member *raft_conf_member(const struct raft_conf *c, raft_id id)
{
	for (unsigned i = 0; i < c->n_members; i++)
		if (c->members[i].id == id)
			return &c->members[i];
	return NULL;
}

bool raft_conf_is_standby(const struct raft_conf *c, raft_id id)
{
	const struct raft_member *m = raft_conf_is_learner(c, id) ? raft_conf_member(c, id) : NULL;

	return m != NULL && !m->promote && !m->is_witness;
}

bool raft_conf_may_take_over(const struct raft_conf *c, raft_id id)
{
	if (c->n_old == 0 || !raft_conf_stays_voter(c, id))
		return raft_conf_is_standby(c, id);
	for (unsigned i = 0; i < c->n_old; i++)
		if (raft_conf_stays_voter(c, c->old[i]) && c->old[i] != raft_conf_witness(c))
			return false; /* an ordinary change of the members */
	return id != raft_conf_witness(c) && raft_conf_member(c, id) != NULL;
}

raft_id raft_conf_witness(const struct raft_conf *c)
{
	for (unsigned i = 0; i < c->n_members; i++)
		if (c->members[i].is_witness && raft_conf_is_member(c, c->members[i].id))
			return c->members[i].id;
	return 0;
}

bool raft_conf_set_witness(struct raft_conf *c, raft_id id)
{
	const struct raft_member *m = raft_conf_member(c, id);

	if (m != NULL)
		c->members[m - c->members].is_witness = true;
	return m != NULL;
}

bool raft_conf_set_member(struct raft_conf *c, raft_id id, const char *address, bool promote)
{
	size_t len = strlen(address);
	unsigned i = 0;

	while (i < c->n_members && c->members[i].id != id)
		i++;
	if (i == RAFT_MEMBERS_MAX || len > RAFT_ADDRESS_MAX)
		return false;
	c->members[i] = (struct raft_member){
	        .id = id,
	        .promote = promote,
	        .is_witness = i < c->n_members && c->members[i].is_witness,
	        .is_preferred = i < c->n_members && c->members[i].is_preferred,
	        .incarnation = i < c->n_members ? c->members[i].incarnation : 0,
	};
	memcpy(c->members[i].address, address, len);
	if (i == c->n_members)
		c->n_members++;
	return true;
}

bool raft_conf_set_incarnation(struct raft_conf *c, raft_id id, uint64_t incarnation)
{
	for (unsigned i = 0; i < c->n_members; i++)
		if (c->members[i].id == id) {
			c->members[i].incarnation = incarnation;
			return true;
		}
	return false;
}

/* The largest value that a majority of `ids` has reached: the one in the middle when the values are
 * sorted (of two in the middle, the lower one). */
static uint64_t majority_value(const raft_id *ids, unsigned n, raft_value_fn value, const void *ctx)
{
	uint64_t sorted[RAFT_MEMBERS_MAX];

	rfs_check(n > 0 && n <= RAFT_MEMBERS_MAX);
	for (unsigned i = 0; i < n; i++) {
		uint64_t v = value(ctx, ids[i]);
		unsigned k = i;

		for (; k > 0 && sorted[k - 1] < v; k--)
			sorted[k] = sorted[k - 1];
		sorted[k] = v;
	}
	return sorted[n / 2];
}

uint64_t raft_conf_quorum(const struct raft_conf *c, raft_value_fn value, const void *ctx)
{
	if (c->n_voters == 0)
		return 0;
	uint64_t v = majority_value(c->voters, c->n_voters, value, ctx);

	if (c->n_old > 0) {
		uint64_t w = majority_value(c->old, c->n_old, value, ctx);

		v = w < v ? w : v;
	}
	return v;
}

static size_t add_ids(raft_id *out, size_t n, const raft_id *ids, unsigned n_ids)
{
	for (unsigned i = 0; i < n_ids; i++)
		if (!has_id(out, (unsigned)n, ids[i]))
			out[n++] = ids[i];
	return n;
}

size_t raft_conf_members(const struct raft_conf *c, raft_id ids[3 * RAFT_MEMBERS_MAX])
{
	size_t n = add_ids(ids, 0, c->voters, c->n_voters);

	n = add_ids(ids, n, c->old, c->n_old);
	return add_ids(ids, n, c->learners, c->n_learners);
}

/* ---- from one configuration to another ---- */

static bool ids_are_unique(const raft_id *ids, unsigned n)
{
	for (unsigned i = 0; i < n; i++)
		if (ids[i] == 0 || has_id(ids, i, ids[i]))
			return false;
	return true;
}

const char *raft_conf_fault(const struct raft_conf *c)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];

	if (c->n_voters > RAFT_MEMBERS_MAX || c->n_old > RAFT_MEMBERS_MAX ||
	    c->n_learners > RAFT_MEMBERS_MAX || c->n_members > RAFT_MEMBERS_MAX)
		return "too many members";
	if (c->n_voters == 0)
		return "there is no voter";
	if (!ids_are_unique(c->voters, c->n_voters) || !ids_are_unique(c->old, c->n_old) ||
	    !ids_are_unique(c->learners, c->n_learners))
		return "a member is listed twice or has the id 0";
	for (unsigned i = 0; i < c->n_learners; i++)
		if (has_id(c->voters, c->n_voters, c->learners[i]))
			return "a member is both voter and learner";
	if (raft_conf_members(c, ids) > RAFT_MEMBERS_MAX)
		return "too many members";
	for (const struct raft_member *m = c->members; m < c->members + c->n_members; m++)
		if (m->is_witness && raft_conf_is_member(c, m->id) && m->id != raft_conf_witness(c))
			return "there are several witnesses";
	return c->n_voters == 1 && c->voters[0] == raft_conf_witness(c) ? "no voter has data"
	                                                                : NULL;
}

static bool ids_are_equal(const raft_id *a, unsigned n_a, const raft_id *b, unsigned n_b)
{
	for (unsigned i = 0; i < n_a; i++)
		if (!has_id(b, n_b, a[i]))
			return false;
	return n_a == n_b;
}

static bool records_are_equal(const struct raft_conf *a, const struct raft_conf *b, raft_id id)
{
	static const struct raft_member none;
	const struct raft_member *x = raft_conf_member(a, id), *y = raft_conf_member(b, id);

	x = x != NULL ? x : &none;
	y = y != NULL ? y : &none;
	return x->promote == y->promote && x->is_witness == y->is_witness &&
	       x->is_preferred == y->is_preferred &&
	       x->incarnation == y->incarnation && strcmp(x->address, y->address) == 0;
}

bool raft_conf_same(const struct raft_conf *a, const struct raft_conf *b)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	size_t n = raft_conf_members(a, ids);

	for (size_t i = 0; i < n; i++)
		if (!records_are_equal(a, b, ids[i]))
			return false;
	return ids_are_equal(a->voters, a->n_voters, b->voters, b->n_voters) &&
	       ids_are_equal(a->old, a->n_old, b->old, b->n_old) &&
	       ids_are_equal(a->learners, a->n_learners, b->learners, b->n_learners);
}

/* Copy the record of each member of `out` from `first`, or from `second` if `first` has none. */
static void copy_member_records(struct raft_conf *out, const struct raft_conf *first,
                                const struct raft_conf *second)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	size_t n = raft_conf_members(out, ids);

	out->n_members = 0;
	for (size_t i = 0; i < n; i++) {
		const struct raft_member *m = raft_conf_member(first, ids[i]);

		if (m == NULL && second != NULL)
			m = raft_conf_member(second, ids[i]);
		if (m == NULL)
			continue;
		rfs_check(out->n_members < RAFT_MEMBERS_MAX);
		out->members[out->n_members] = *m;
		out->members[out->n_members++].promote =
		        m->promote && has_id(out->learners, out->n_learners, m->id);
	}
}

bool raft_conf_enter(struct raft_conf *out, const struct raft_conf *from,
                     const struct raft_conf *to)
{
	struct raft_conf named = *to;

	*out = *to;
	out->n_old = 0;
	if (!ids_are_equal(from->voters, from->n_voters, to->voters, to->n_voters)) {
		memcpy(out->old, from->voters, sizeof(out->old));
		out->n_old = from->n_voters;
	}
	if (raft_conf_fault(out) != NULL)
		return false;
	copy_member_records(out, &named, from);
	return raft_conf_fault(out) == NULL;
}

void raft_conf_leave(struct raft_conf *out, const struct raft_conf *joint)
{
	*out = *joint;
	memset(out->old, 0, sizeof(out->old));
	out->n_old = 0;
	copy_member_records(out, joint, NULL);
}

/* ---- format ---- */

size_t raft_conf_encode(const struct raft_conf *c, uint8_t out[RAFT_CONF_BYTES_MAX])
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	size_t n = raft_conf_members(c, ids);

	rfs_check(raft_conf_fault(c) == NULL);
	memset(out, 0, HEADER_BYTES + n * MEMBER_BYTES);
	out[0] = CONF_VERSION;
	out[1] = (uint8_t)n;
	for (size_t i = 0; i < n; i++) {
		uint8_t *p = out + HEADER_BYTES + i * MEMBER_BYTES;
		const struct raft_member *m = raft_conf_member(c, ids[i]);
		bool learner = has_id(c->learners, c->n_learners, ids[i]);
		unsigned flags = has_id(c->voters, c->n_voters, ids[i]) ? IS_VOTER : 0;

		flags |= has_id(c->old, c->n_old, ids[i]) ? IS_OLD : 0;
		flags |= learner ? IS_LEARNER : 0;
		flags |= learner && m != NULL && m->promote ? IS_PROMOTE : 0;
		flags |= m != NULL && m->is_witness ? IS_WITNESS : 0;
		flags |= m != NULL && m->is_preferred ? IS_PREFERRED : 0;
		put_le64(p, ids[i]);
		p[8] = (uint8_t)flags;
		if (m == NULL)
			continue;
		p[9] = (uint8_t)strlen(m->address);
		memcpy(p + ADDRESS_AT, m->address, p[9]);
		put_le64(p + INCARNATION_AT, m->incarnation);
	}
	return HEADER_BYTES + n * MEMBER_BYTES;
}

static bool decode_member(struct raft_conf *c, const uint8_t *p)
{
	char address[RAFT_ADDRESS_MAX + 1] = "";
	raft_id id = get_le64(p);
	unsigned flags = p[8];
	size_t len = p[9];

	if (len > RAFT_ADDRESS_MAX || (flags & (IS_VOTER | IS_OLD | IS_LEARNER)) == 0 ||
	    flags > (IS_VOTER | IS_OLD | IS_LEARNER | IS_PROMOTE | IS_WITNESS | IS_PREFERRED) ||
	    (flags & (IS_LEARNER | IS_PROMOTE)) == IS_PROMOTE || raft_conf_is_member(c, id))
		return false;
	memcpy(address, p + ADDRESS_AT, len);
	if (strlen(address) != len)
		return false;
	for (size_t i = ADDRESS_AT + len; i < INCARNATION_AT; i++)
		if (p[i] != 0)
			return false;
	if ((flags & IS_VOTER) != 0)
		c->voters[c->n_voters++] = id;
	if ((flags & IS_OLD) != 0)
		c->old[c->n_old++] = id;
	if ((flags & IS_LEARNER) != 0)
		c->learners[c->n_learners++] = id;
	if (!raft_conf_set_member(c, id, address, (flags & IS_PROMOTE) != 0))
		return false;
	c->members[c->n_members - 1].is_preferred = (flags & IS_PREFERRED) != 0;
	return ((flags & IS_WITNESS) == 0 || raft_conf_set_witness(c, id)) &&
	       raft_conf_set_incarnation(c, id, get_le64(p + INCARNATION_AT));
}

bool raft_conf_decode(struct raft_conf *c, const void *bytes, size_t n)
{
	const uint8_t *p = bytes;

	*c = (struct raft_conf){0};
	if (p == NULL || n < HEADER_BYTES || p[0] != CONF_VERSION || p[1] == 0 ||
	    p[1] > RAFT_MEMBERS_MAX || get_le16(p + 2) != 0 ||
	    n != HEADER_BYTES + (size_t)p[1] * MEMBER_BYTES)
		return false;
	for (size_t i = 0; i < p[1]; i++)
		if (!decode_member(c, p + HEADER_BYTES + i * MEMBER_BYTES))
			return false;
	return raft_conf_fault(c) == NULL;
}
