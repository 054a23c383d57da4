/* Helpers for tests of the history in the state machine. */
#ifndef RFS_TESTS_PAST_KIT_H
#define RFS_TESTS_PAST_KIT_H

#include "../../src/replica/expiry/retention.h"
#include "rights_kit.h"

#define SECOND_NS 1000000000ull

static inline void open_with_history(void)
{
	open_as_admin();
	OK(RUN(FS_OP_PAST_SET, .settings.mode = PAST_ON));
}

static inline void wait_s(uint64_t seconds)
{
	k.time_ns += seconds * SECOND_NS;
}

/* Returns the history's newest point. This can be the present tree (PAST_PENDING), which the history has not kept
 * yet. */
static inline uint64_t last_point(void)
{
	OK(RUN(FS_OP_PAST_FIND, .past = {.by = PAST_BY_INDEX, .from = PAST_NOW}));
	return k.res.value;
}

/* Change a file as a person does: after a pause. Returns the history point that the change gets. */
static inline uint64_t edit(const char *path, const char *text)
{
	wait_s(5);
	OK(put(path, text));
	return k.pos.index;
}

static inline int get_at(uint64_t point, const char *path)
{
	return RUN(FS_OP_GET, .at = point, .path = kit_str(path));
}

static inline bool was(uint64_t point, const char *path, const char *text)
{
	return get_at(point, path) == 0 && kit_data_is(&k, text);
}

/* Dropping a point from the history can take several PAST_DROP entries. Apply one such entry, which begins to drop
 * `point`. If `point` is 0, the entry only continues earlier drops. */
static inline void drop_some(uint64_t point)
{
	struct buf b = {0};

	if (point != 0)
		buf_put_u64(&b, point);
	OK(administer(&(struct fs_op){FS_OP_PAST_DROP,
	                              .past = {.points = b.data, .points_len = (uint32_t)b.len}}));
	buf_free(&b);
}

static inline void drop(uint64_t point)
{
	drop_some(point);
	while (store_past_status(k.s).is_dropping)
		drop_some(0);
}

/* Trim the history to these limits as the leader does, until there is nothing more to drop. */
static inline void trim_to(uint64_t keep_s, uint64_t bytes_max)
{
	static struct thinning *thinning;

	if (thinning == NULL)
		thinning = thinning_new();
	drop(0);
	for (unsigned rounds = 0;; rounds++) {
		const struct retention limits = {store_steady_ns(k.s), keep_s, bytes_max,
		                                 32u << 20};
		struct drop_order order = {0};
		struct fs_op op;

		ck_assert_uint_lt(rounds, 100000);
		if (!retention_choose(k.s, thinning, &limits, &order))
			continue;
		if (order.points.len + order.images.len == 0)
			break;
		op = drop_order_to_op(&order);
		OK(administer(&op));
		drop(0);
		drop_order_free(&order);
	}
}

static inline int set_history(const char *dir, enum past_mode mode)
{
	return administer(&(struct fs_op){FS_OP_ACCESS_SET,
	                                  .access = {kit_str(dir), FS_ACCESS_HISTORY, mode}});
}

typedef void change_fn(void *ctx, const struct past_change *c);

/* List changes in the history with FS_OP_PAST_CHANGES, and call `fn` for each. Returns the number of requests that this
 * took. */
static inline size_t list_changes(struct fs_op op, change_fn *fn, void *ctx)
{
	size_t pages = 0;

	op.kind = FS_OP_PAST_CHANGES;
	do {
		struct past_change c;
		struct reader r;

		OK(run(&op));
		r = reader_of(k.res.data, k.res.data_len);
		op.past.cursor = past_cursor_get(&r);
		while (past_change_next(&r, &c))
			fn(ctx, &c);
		ck_assert(!r.bad);
		ck_assert_uint_lt(++pages, 100000);
	} while (k.res.value == 0);
	return pages;
}

#endif
