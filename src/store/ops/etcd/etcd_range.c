/* The steps RANGE and COMPARE of etcd's API, and the keys of a lease. */
#include "etcd_steps.h"

#include <errno.h>
#include <stdlib.h>
#include "../../../base/mem.h"
#include "../../inodes/file.h"
#include "../../inodes/zones.h"
#include "../../keys/listings.h"
#include "../../keys/removal.h"
#include "../../keys/revisions.h"
#include "../../keys/rewind.h"
#include "../../lifetime/load.h"
#include "../../names/dir_paths.h"
#include "../../names/names.h"
#include "../../sessions/session.h"

/* A result that may defer values contains them until it has this size. The limit is higher for a value
 * in the inode's record, because deferring it reads this record twice. Tiny ones are never deferred. */
#define UNDEFERRED_BYTES        (1u << 20)
#define UNDEFERRED_INLINE_BYTES (16u << 20)
#define TINY_VALUE_BYTES        16u

/* Read a key that was found, with at most `bytes_max` bytes of its value. The value is borrowed
 * until the next call. *size is its whole length. -E2BIG: the budget is spent. */
static int store_found_load(struct store *s, struct store_search *q, const struct store_found *f,
                            uint64_t bytes_max, struct etcd_key *key, uint64_t *size)
{
	struct store_inode n;

	if (store_inode_load(s, f->ino, STORE_FAILED, &n) != 0)
		return STORE_FAILED;
	*size = n.attr.size;
	if (store_search_spend_on_key(q, *size < bytes_max ? *size : bytes_max) != 0)
		return -E2BIG;
	*key = store_key_of(s, &n, store_found_name(q, f));
	buf_clear(&s->value);
	store_file_read(s, &n, 0, bytes_max, &s->value);
	key->value = fs_str_of_buf(&s->value);
	return store_status(s);
}

static int load_old_key(struct store_search *q, const struct store_old_state *old, bool with_value,
                        uint64_t room, struct etcd_key *key)
{
	*key = old->key;
	if (!with_value)
		key->value.len = 0;
	else if (old->lacks_value)
		return -ESTALE;
	return key->value.len <= room ? store_search_spend_on_key(q, key->value.len) : -EMSGSIZE;
}

/* Read a key whose value, if it is needed, must fit into `room` bytes. */
static int load_key(struct store *s, struct store_request *rq, const struct store_found *f,
                    bool with_value, uint64_t room, struct etcd_key *key)
{
	uint64_t size;
	int rc;

	if (f->old != NULL)
		return load_old_key(&rq->search, f->old, with_value, room, key);
	rc = store_found_load(s, &rq->search, f, with_value ? room : 0, key, &size);
	return rc == 0 && with_value && size > room ? -EMSGSIZE : rc;
}

static int load_or_defer_key(struct store *s, struct store_request *rq, const struct store_found *f,
                             struct etcd_key *key)
{
	uint64_t size;
	int rc = store_found_load(s, &rq->search, f, 0, key, &size);

	if (rc != 0 || size == 0)
		return rc;
	if (size <= TINY_VALUE_BYTES ||
	    s->out.len + size <=
	            (size <= STORE_INLINE_BYTES ? UNDEFERRED_INLINE_BYTES : UNDEFERRED_BYTES))
		return store_found_load(s, &rq->search, f, size, key, &size);
	key->deferred_ino = f->ino;
	key->deferred_bytes = (uint32_t)size;
	rq->deferred_bytes += size; /* the caller refuses a size that does not fit */
	return 0;
}

static bool result_fits(const struct store *s, const struct store_request *rq)
{
	return s->out.len <= rq->bytes_max &&
	       s->out.len + rq->deferred_bytes <= ETCD_ANSWER_BYTES_MAX;
}

int store_etcd_answer(struct store *s, struct store_request *rq, const struct etcd_result *result,
                      bool with_values)
{
	struct etcd_key key;

	etcd_result_put(&s->out, result);
	for (size_t i = 0; i < result->n_keys && result_fits(s, rq); i++) {
		const struct store_found *f = &rq->search.keys.at[i];
		int rc =
		        with_values && rq->defers_values && f->old == NULL
		                ? load_or_defer_key(s, rq, f, &key)
		                : load_key(s, rq, f, with_values, rq->bytes_max - s->out.len, &key);

		if (rc != 0)
			return rc;
		etcd_key_put(&s->out, &key);
	}
	return result_fits(s, rq) ? 0 : -EMSGSIZE;
}

static int compare_numbers(uint64_t a, uint64_t b)
{
	return ((int64_t)a > (int64_t)b) - ((int64_t)a < (int64_t)b);
}

static int compare_keys(const struct etcd_key *a, const struct etcd_key *b, enum etcd_target by)
{
	switch (by) {
	case ETCD_VERSION: return compare_numbers(a->version, b->version);
	case ETCD_CREATE: return compare_numbers(a->create_revision, b->create_revision);
	case ETCD_MOD: return compare_numbers(a->mod_revision, b->mod_revision);
	case ETCD_LEASE: return compare_numbers(a->lease, b->lease);
	case ETCD_VALUE: return fs_str_cmp(a->value, b->value);
	case ETCD_KEY: break;
	}
	return etcd_shown_cmp(a->path, a->spelling, b->path, b->spelling);
}

/* ---- RANGE ---- */

struct sorted_key {
	struct store_found found;
	struct etcd_key key; /* owns its value; has the spelling that the range shows */
};

static int compare_sorted(const void *left, const void *right, void *ctx)
{
	const struct sorted_key *a = left, *b = right;
	const struct etcd_step *step = ctx;
	int order = step->descending ? compare_keys(&b->key, &a->key, step->target)
	                             : compare_keys(&a->key, &b->key, step->target);

	return order != 0 ? order : compare_keys(&a->key, &b->key, ETCD_KEY);
}

static bool is_within(uint64_t revision, int64_t min, int64_t max)
{
	return (int64_t)revision >= min && (max <= 0 || (int64_t)revision <= max);
}

/* Read all keys that were found, drop those that the step does not want, and sort the others. */
static int filter_and_sort(struct store *s, struct store_request *rq, struct etcd_step step)
{
	struct store_found_list *found = &rq->search.keys;
	struct sorted_key *keys = NULL;
	size_t n = 0, cap = 0, room = rq->bytes_max;
	struct etcd_key key;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < found->n; i++) {
		rc = load_key(s, rq, &found->at[i], step.target == ETCD_VALUE, room, &key);
		if (rc != 0 || !is_within(key.mod_revision, step.mod_min, step.mod_max) ||
		    !is_within(key.create_revision, step.create_min, step.create_max))
			continue;
		room -= key.value.len;
		key.spelling = found->at[i].shown;
		key.value.p = key.value.len > 0 ? mem_dup(key.value.p, key.value.len) : NULL;
		keys = mem_grow(keys, &cap, n + 1, sizeof(*keys));
		keys[n++] = (struct sorted_key){found->at[i], key};
	}
	if (rc == 0 && n > 1)
		qsort_r(keys, n, sizeof(*keys), compare_sorted, &step);
	for (found->n = 0; found->n < n; found->n++) {
		found->at[found->n] = keys[found->n].found;
		free((void *)keys[found->n].key.value.p);
	}
	free(keys);
	return rc;
}

/* Whether the names alone decide which keys the step returns. A change reads all keys for a descending
 * order, because all nodes must charge the same budget for it. */
static bool needs_only_paths(const struct store_request *rq, const struct etcd_step *step)
{
	return step->target == ETCD_KEY && (!step->descending || rq->op->kind == FS_OP_ETCD_READ) &&
	       step->mod_min <= 0 && step->mod_max <= 0 && step->create_min <= 0 &&
	       step->create_max <= 0;
}

/* Find the present keys that the step may need, in ascending order, and count all in its range. */
static int find_present_keys(struct store *s, struct store_request *rq,
                             const struct etcd_step *step, const struct store_rewind *rw,
                             uint64_t *count)
{
	struct store_window window = {UINT64_MAX, step->descending};
	int rc;

	if (step->count_only)
		window.n = 0;
	else if (step->limit > 0 && needs_only_paths(rq, step))
		window.n =
		        (uint64_t)step->limit + 1 + rw->n_now; /* one more decides about `more` */
	if (rq->op->kind == FS_OP_ETCD_READ && step->range.end.len > 0)
		return store_listings_search(s, &rq->search, &step->range, window, count);
	rc = store_search_range(s, &rq->search, &step->range);
	*count = rq->search.keys.n;
	if (rc == 0 && window.n > 0)
		store_search_sort(&rq->search);
	return rc;
}

static void reverse_keys(struct store_found_list *keys)
{
	for (size_t i = 0; i < keys->n / 2; i++) {
		const struct store_found first = keys->at[i];

		keys->at[i] = keys->at[keys->n - 1 - i];
		keys->at[keys->n - 1 - i] = first;
	}
}

static int answer_range(struct store *s, struct store_request *rq, const struct etcd_step *step,
                        const struct store_rewind *rw)
{
	struct store_found_list *keys = &rq->search.keys;
	struct etcd_result result = {0};
	int rc = find_present_keys(s, rq, step, rw, &result.count);

	if (rc != 0)
		return rc;
	result.count = result.count - rw->n_now + rw->n_then;
	if (step->count_only)
		return store_etcd_answer(s, rq, &result, false);
	store_rewind_merge(rw, &rq->search);
	if (!needs_only_paths(rq, step))
		rc = filter_and_sort(s, rq, *step);
	else if (step->descending)
		reverse_keys(keys);
	if (rc != 0)
		return rc;
	result.more = step->limit > 0 && (uint64_t)step->limit < keys->n;
	result.n_keys = result.more ? (uint32_t)step->limit : (uint32_t)keys->n;
	return store_etcd_answer(s, rq, &result, !step->keys_only);
}

/* A change cannot read the past, because its result must be the same on all nodes. */
int store_etcd_range(struct store *s, struct store_request *rq, const struct etcd_step *step)
{
	const int64_t present = (int64_t)s->m.applied.index;
	struct store_rewind rw = {0};
	int rc = step->revision > present ? -ERANGE : 0;

	if (step->revision > 0 && step->revision < present)
		rc = rq->op->kind == FS_OP_ETCD_READ
		             ? store_rewind_collect(s, &rw, &rq->search, step)
		             : -ESTALE;
	if (rc == 0)
		rc = answer_range(s, rq, step, &rw);
	free(rw.changed);
	return rc;
}

/* ---- COMPARE ---- */

static bool relation_holds(const struct etcd_step *step, const struct etcd_key *key)
{
	const uint64_t number = (uint64_t)step->number;
	const struct etcd_key expected = {step->value, step->value, number,
	                                  number,      number,      .lease = number};
	int order = compare_keys(key, &expected, step->target);

	switch (step->relation) {
	case ETCD_GREATER: return order > 0;
	case ETCD_LESS: return order < 0;
	case ETCD_NOT_EQUAL: return order != 0;
	case ETCD_EQUAL: break;
	}
	return order == 0;
}

int store_etcd_compare(struct store *s, struct store_request *rq, const struct etcd_step *step)
{
	uint64_t value_bytes = step->target == ETCD_VALUE ? step->value.len + 1u : 0, size;
	struct store_search *q = &rq->search;
	struct etcd_key key = {0};
	int rc = store_search_range(s, q, &step->range);

	/* For a missing key, version, revisions and lease compare as 0, and every comparison of the
	 * value is false. */
	if (rc == 0 && q->keys.n == 0)
		return step->target != ETCD_VALUE && relation_holds(step, &key);
	for (size_t i = 0; rc == 0 && i < q->keys.n; i++) {
		rc = store_found_load(s, q, &q->keys.at[i], value_bytes, &key, &size);
		if (rc == 0 && !relation_holds(step, &key))
			return 0;
	}
	return rc == 0 ? 1 : rc;
}

/* ---- the keys of a lease ---- */

static bool put_lease_keys(struct store *s, struct store_inode *n, void *ctx)
{
	struct store_name_copy names[FS_VANISHING_NAMES_MAX];
	unsigned n_names = store_names_load(s, n, names, FS_VANISHING_NAMES_MAX);
	struct store_full_path room;
	struct buf *text = ctx;

	for (unsigned i = 0; i < n_names; i++) {
		const struct store_key_name key = store_key_name_of(s, &names[i].name, &room);

		if (key.spelling == ETCD_NO_KEY || store_caller_level(s, n) < ACCESS_READ)
			continue;
		buf_clear(text);
		if (etcd_is_exact(key.spelling) ? key.spelling == ETCD_SLASH : n->put_with_slash)
			buf_put_u8(text, '/');
		buf_put(text, key.path.p, key.path.len);
		etcd_key_put(&s->out, &(struct etcd_key){.path = {(const char *)text->data,
		                                                  (uint32_t)text->len}});
	}
	return s->out.len <= ETCD_RESULT_BYTES_MAX;
}

int store_op_etcd_lease(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const uint64_t session = store_session_of_lease_read(s, op);

	if (session == 0)
		return -ESRCH;
	/* The leader replaces the session id by the remaining time of the lease. */
	res->value = session;
	buf_put_u64(&s->out, store_session_timeout_ms(s, session));
	if ((op->flags & FS_F_NAMES) != 0)
		store_each_owned(s, session, put_lease_keys, &s->value);
	return s->out.len <= ETCD_RESULT_BYTES_MAX ? 0 : -EMSGSIZE;
}
