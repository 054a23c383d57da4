/* Adds up the history's size for each file and directory, and chooses which old versions to remove from those that
 * exceed their shares. thinning.h explains points, images and rounds.
 *
 * The *weight* of an image is normally its size in bytes. If the history has too many points, each point weighs
 * POINT_WEIGHT instead, divided among its images. */
#include "thinning.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/units.h"
#include "shares.h"

#define IMAGES_PER_STEP 512u
/* One step visits at most IMAGES_PER_STEP old records. Opening a history point counts as this many records. */
#define POINT_STEPS  4u
#define POINT_WEIGHT (1u << 20)
/* A history point that holds the newest saved version of a file is kept for this time, and loses only file contents. So
 * if somebody removes a tree that is too large for the history, `raftctl log` still shows who did it. */
#define RECENT_NS (86400 * NS_PER_S)
/* The longest wait before the history is searched again, after two searches in a row have freed little. */
#define REST_NS (3600 * NS_PER_S)

enum phase {
	PHASE_IDLE,
	PHASE_COUNTING,
	PHASE_JUDGING,  /* decide whether the current history point may be dropped */
	PHASE_DROPPING, /* the history point will be dropped: update its files' totals */
	PHASE_EMPTYING, /* the history point is kept: remove file contents from it */
};

struct round {
	enum phase phase;
	struct shares *shares;
	struct store_locator *locator;
	bool by_points;
	/* The search tries to shrink the history to `limit`, and must shrink it to `hard_limit`. The unit is bytes. But
	 * if `by_points` is set, only the number of history points matters, and each counts as POINT_WEIGHT. */
	uint64_t limit, hard_limit;
	uint64_t newest; /* the last history point that this search visits */
	uint64_t counted;
	/* Set if the history still exceeds `hard_limit` after the first pass that drops versions. More passes then
	 * follow. In each one after the first, the files in one more level of the directory tree, from the bottom up,
	 * are no longer protected by their own shares. So the neighbours of a large file or directory lose versions
	 * before distant files do. */
	bool is_urgent;
	unsigned depth;
	bool has_visited_all;

	struct store_point point;
	struct past_cursor next; /* the next old record of `point` to visit */
	/* Whether this history point (`has_modest`) or the previous one (`follows_modest`) holds an old version of a
	 * file that is within its share of the history. In either case, this point must not be dropped. */
	bool has_modest, follows_modest;
	bool has_last_version;
	/* The file version (as image->at.first) whose contents were removed last. Its other chunks must be removed
	 * too. */
	uint64_t emptied;
};

struct thinning {
	struct round round;
	struct large_jobs jobs;
	uint64_t bytes_max;
	unsigned poor_rounds; /* how many searches in a row have freed little */
	/* When the last search for versions to drop ended, and the smallest size of the history since then. */
	uint64_t ended_ns, bytes_least;

	/* These fields are valid only during thinning_step(). */
	struct store *store;
	struct drop_order *order;
	uint64_t steps_left, now_ns;
};

struct thinning *thinning_new(void)
{
	return mem_zalloc(sizeof(struct thinning));
}

static void clear_round(struct round *r)
{
	shares_free(r->shares);
	store_locator_free(r->locator);
	*r = (struct round){0};
}

void thinning_restart(struct thinning *t)
{
	if (t->round.shares != NULL)
		clear_round(&t->round);
	t->poor_rounds = 0;
}

void thinning_free(struct thinning *t)
{
	clear_round(&t->round);
	free(t);
}

/* ---- one old record ---- */

/* Returns how much the old record `image` counts against its file's share. The fixed cost of its history point is
 * divided among the point's records, in proportion to their sizes. */
static uint64_t weigh_image(const struct round *r, const struct store_listed *image)
{
	const uint64_t of_images = max_u64(r->point.bytes - STORE_POINT_BYTES, image->bytes);
	const uint64_t of_point = r->by_points ? POINT_WEIGHT : STORE_POINT_BYTES;

	return (r->by_points ? 0 : image->bytes) +
	       (of_point * image->bytes + of_images - 1) / of_images;
}

static bool is_done(const struct round *r)
{
	const uint64_t goal = r->is_urgent ? r->hard_limit : r->limit;

	return shares_weight(r->shares) <= goal - goal / SHARES_SLACK_PART;
}

static bool is_recent(const struct round *r, uint64_t now_ns)
{
	return r->point.until_steady_ns + RECENT_NS >= now_ns;
}

/* Returns the space against which a job is measured that loses an old version of the file `sh`. A full history loses
 * its older versions all the time, so only a recent job is measured against the share of its directory. */
static uint64_t find_space_of_job(const struct thinning *t, const struct share *sh)
{
	if (!is_recent(&t->round, t->now_ns))
		return t->bytes_max;
	return min_u64(share_of_parent(sh), t->bytes_max);
}

static void take_image(struct thinning *t, const struct store_listed *image,
                       const struct store_place *place)
{
	struct round *r = &t->round;
	struct share *sh = shares_find(r->shares, t->store, place);
	const bool is_exceeded = sh != NULL && share_is_exceeded(sh, r->depth);
	/* Once one chunk of a file's version is removed, its other chunks are useless, so remove them too. */
	const bool is_rest = sh != NULL && image->is_chunk && image->at.first == r->emptied;

	if (r->phase == PHASE_JUDGING && !place->is_unnamed) {
		r->has_modest |= !is_exceeded;
		r->has_last_version |= is_exceeded && share_last_version(sh) <= image->at.point;
	} else if (r->phase == PHASE_DROPPING && sh != NULL) {
		share_subtract(sh, weigh_image(r, image));
	} else if (r->phase == PHASE_EMPTYING && (is_exceeded || is_rest) &&
	           drop_order_can_empty(image)) {
		r->emptied = image->at.first;
		drop_order_add_image(t->order, image, &t->jobs, find_space_of_job(t, sh));
		share_subtract(sh, image->bytes);
	}
}

static bool visit_image(void *thinning, const struct store_listed *image)
{
	struct thinning *t = thinning;
	struct round *r = &t->round;
	const struct store_place *place = store_locator_find(r->locator, t->store, image->at);

	rfs_check(r->phase != PHASE_IDLE && t->steps_left > 0);
	if (r->phase == PHASE_COUNTING) {
		shares_add(r->shares, t->store, place, weigh_image(r, image),
		           image->is_chunk ? 0 : image->at.point);
		large_jobs_count(&t->jobs, image);
	} else {
		take_image(t, image, place);
	}
	return --t->steps_left > 0 && !drop_order_is_full(t->order);
}

/* ---- one point of the history ---- */

static bool may_drop_point(const struct round *r, uint64_t now_ns)
{
	if (r->point.has_name || r->point.index == r->newest || r->has_modest || r->follows_modest)
		return false;
	return !r->has_last_version || r->is_urgent || !is_recent(r, now_ns);
}

/* Move on to the first history point after `index`. Returns false if no such point is left to visit. */
static bool begin_point_after(struct round *r, const struct store *s, uint64_t index)
{
	if (!store_get_point_after(s, index, &r->point) || r->point.index > r->newest)
		return false;
	r->next = (struct past_cursor){.point = r->point.index};
	r->follows_modest = r->has_modest;
	r->has_modest = r->has_last_version = false;
	r->emptied = 0;
	return true;
}

/* Call this after the last old record of a history point was visited. It begins the next phase for that point, or moves
 * on to the next point. Returns false at the end of the pass over the history. */
static bool end_list(struct thinning *t, uint64_t now_ns)
{
	struct round *r = &t->round;

	if (r->phase == PHASE_COUNTING) {
		if (r->point.bytes == STORE_POINT_BYTES)
			shares_add(r->shares, t->store, &(struct store_place){.is_unnamed = true},
			           r->by_points ? POINT_WEIGHT : STORE_POINT_BYTES, 0);
		return begin_point_after(r, t->store, r->point.index);
	}
	if (r->phase == PHASE_JUDGING && (may_drop_point(r, now_ns) || !r->by_points)) {
		r->phase = may_drop_point(r, now_ns) ? PHASE_DROPPING : PHASE_EMPTYING;
		r->next = (struct past_cursor){.point = r->point.index};
		return true;
	}
	if (r->phase == PHASE_DROPPING)
		buf_put_u64(&t->order->points, r->point.index);
	r->phase = PHASE_JUDGING;
	return !is_done(r) && begin_point_after(r, t->store, r->point.index);
}

/* ---- one search through the whole history ---- */

static bool begin_visit(struct round *r, const struct store *s, enum phase phase)
{
	store_locator_free(r->locator);
	r->locator = store_locator_new();
	r->phase = phase;
	r->has_modest = false;
	return begin_point_after(r, s, 0);
}

/* Whether to begin a search for versions to drop. After two searches that freed little, wait until the history has
 * grown or REST_NS has passed. Otherwise data that cannot be dropped would be measured again every second. */
static bool is_round_due(struct thinning *t, const struct past_status *st,
                         const struct retention *limits)
{
	t->bytes_least = min_u64(t->bytes_least, st->bytes);
	if (st->n_points > PAST_POINTS_MAX || st->bytes > limits->bytes_max + limits->excused_max)
		return true;
	return st->bytes > limits->bytes_max &&
	       (t->poor_rounds < 2 || limits->now_ns > t->ended_ns + REST_NS ||
	        st->bytes > t->bytes_least + limits->bytes_max / SHARES_SLACK_PART);
}

static bool begin_round(struct thinning *t, const struct retention *limits)
{
	const struct past_status st = store_past_status(t->store);
	struct round *r = &t->round;

	rfs_check(r->phase == PHASE_IDLE && r->shares == NULL);
	if (!is_round_due(t, &st, limits) || !store_get_point(t->store, st.n_points - 1, &r->point))
		return false;
	r->shares = shares_new();
	r->newest = r->point.index;
	r->by_points = st.n_points > PAST_POINTS_MAX;
	r->limit = r->by_points ? (uint64_t)PAST_POINTS_MAX * POINT_WEIGHT : limits->bytes_max;
	r->hard_limit = r->limit + (r->by_points ? 0 : limits->excused_max);
	large_jobs_begin_count(&t->jobs);
	return begin_visit(r, t->store, PHASE_COUNTING);
}

/* Begin the next pass over the history. Returns false if the history is small enough, or another pass cannot help. */
static bool begin_next_visit(struct round *r, const struct store *s)
{
	if (r->phase == PHASE_COUNTING) {
		shares_divide(r->shares, r->limit);
		r->counted = shares_weight(r->shares);
		r->depth = shares_depth(r->shares);
		return r->counted > r->limit && begin_visit(r, s, PHASE_JUDGING);
	}
	if (shares_weight(r->shares) <= r->hard_limit || (r->is_urgent && --r->depth == 0))
		return false;
	r->is_urgent = true;
	return begin_visit(r, s, PHASE_JUDGING);
}

/* End the search, and set `rest` to how much the history must still shrink. Returns whether the search has freed
 * anything. */
static bool end_round(struct thinning *t, uint64_t now_ns, struct thinning_rest *rest)
{
	struct round *r = &t->round;
	const uint64_t left = shares_weight(r->shares), freed = r->counted - left;
	const uint64_t excess =
	        left > r->hard_limit ? left - r->hard_limit + r->limit / SHARES_SLACK_PART : 0;

	rfs_check(left <= r->counted);
	rest->bytes = r->by_points ? 0 : excess;
	rest->points = r->by_points ? excess / POINT_WEIGHT : 0;
	t->poor_rounds =
	        left > r->limit && freed < r->limit / SHARES_SLACK_PART ? t->poor_rounds + 1 : 0;
	t->ended_ns = now_ns;
	t->bytes_least = r->by_points ? 0 : left;
	clear_round(r);
	return freed > 0;
}

bool thinning_step(struct thinning *t, struct store *s, const struct retention *limits,
                   struct drop_order *order, struct thinning_rest *rest)
{
	struct round *r = &t->round;

	rfs_check(drop_order_is_empty(order));
	if (limits->bytes_max != t->bytes_max)
		thinning_restart(t);
	t->bytes_max = limits->bytes_max;
	t->store = s;
	t->order = order;
	t->now_ns = limits->now_ns;
	if (r->phase == PHASE_IDLE && !begin_round(t, limits))
		return false;
	/* A pass over the history ended in the previous call. The next pass begins only now, after the caller has had
	 * the previous pass's drops applied. */
	if (r->has_visited_all) {
		r->has_visited_all = false;
		if (!begin_next_visit(r, s))
			return end_round(t, limits->now_ns, rest);
	}
	t->steps_left = IMAGES_PER_STEP;
	while (!r->has_visited_all && t->steps_left > POINT_STEPS && !drop_order_is_full(order)) {
		t->steps_left -= POINT_STEPS;
		if (store_list_point(s, &r->next, visit_image, t))
			r->has_visited_all = !end_list(t, limits->now_ns);
	}
	return true;
}
