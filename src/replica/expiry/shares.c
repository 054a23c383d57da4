/* If there are too many points, only the points are weighed. Otherwise the weights are bytes. */
#include "shares.h"

#include <stdlib.h>
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"

#define LISTED_PER_STEP 1024u
#define ORDER_BYTES_MAX (4u << 20) /* of the contents that one entry removes */
#define CONTENTS_LEAST  512u       /* a smaller image keeps its contents */
#define LARGE_JOB_PART  256u       /* of the limit */
#define LARGE_JOB_LEAST 16384u
#define JOBS_MAX        8192u /* then the sums of small jobs are forgotten */
#define RECOUNT_PART    16u   /* count again when this part of the limit has come or gone */
#define PEER_PART       8u    /* an author with this part of another's weight is its peer */
#define POINT_WEIGHT    4096u /* if only points are weighed */

/* What an author or a job has in the history. */
struct share {
	uint64_t key; /* an owner, or past_author_of() it */
	uint64_t weight;
	uint64_t contents; /* the part of that in images whose contents can be removed */
	uint64_t since_ns; /* the date of its oldest point or image */
	bool is_heavy;
	UT_hash_handle hh;
};

struct shares {
	enum { SHARES_UNKNOWN, SHARES_COUNTING, SHARES_KNOWN } state;
	bool by_points;
	uint64_t limit;
	struct share *authors, *jobs;
	struct past_cursor next; /* the image at which counting or removing continues */

	uint64_t counted;           /* the weight of the whole history */
	uint64_t last_weight;       /* at the previous call */
	uint64_t changed;           /* by so much since it was counted */
	uint64_t heavy_weight;      /* of the groups so far */
	uint64_t heavy_contents;    /* their remaining contents */
	bool has_taken, is_unowned; /* from the present group; it has no known author */

	uint64_t lost_job, lost_bytes; /* the contents that one very large job has lost so far */
};

struct fs_op drop_order_to_op(const struct drop_order *order)
{
	return (struct fs_op){FS_OP_PAST_DROP, .past = {.from = order->lost_ns,
	                                                .to = order->lost_bytes,
	                                                .points = order->points.data,
	                                                .points_len = (uint32_t)order->points.len,
	                                                .images = order->images.data,
	                                                .images_len = (uint32_t)order->images.len}};
}

void drop_order_free(struct drop_order *order)
{
	buf_free(&order->points);
	buf_free(&order->images);
}

struct shares *shares_new(void)
{
	return mem_zalloc(sizeof(struct shares));
}

static struct share *find_share(struct share *table, uint64_t key)
{
	struct share *found;

	HASH_FIND(hh, table, &key, sizeof(key), found);
	return found;
}

static void forget_shares(struct share **table, uint64_t weight_below)
{
	struct share *at = *table, *next;

	HASH_CLEAR(hh, *table);
	for (; at != NULL; at = next) {
		next = at->hh.next;
		if (at->weight < weight_below)
			free(at);
		else
			HASH_ADD(hh, *table, key, sizeof(at->key), at);
	}
}

void shares_free(struct shares *sh)
{
	forget_shares(&sh->authors, UINT64_MAX);
	forget_shares(&sh->jobs, UINT64_MAX);
	free(sh);
}

/* ---- counting ---- */

static void add_to_share(struct share **table, uint64_t key, const struct share *part)
{
	struct share *sum = find_share(*table, key);

	if (sum == NULL) {
		sum = mem_zalloc(sizeof(*sum));
		*sum = (struct share){key, .since_ns = UINT64_MAX};
		HASH_ADD(hh, *table, key, sizeof(key), sum);
	}
	sum->weight += part->weight;
	sum->contents += part->contents;
	sum->since_ns = min_u64(sum->since_ns, part->since_ns);
}

static void count_part(struct shares *sh, const struct share *part)
{
	sh->counted += part->weight;
	if (HASH_COUNT(sh->jobs) >= JOBS_MAX)
		forget_shares(&sh->jobs, 2 * sh->counted / JOBS_MAX);
	add_to_share(&sh->authors, past_author_of(part->key), part);
	add_to_share(&sh->jobs, part->key, part);
}

static uint64_t contents_of(const struct store_listed *image)
{
	return image->has_contents && image->bytes >= CONTENTS_LEAST ? image->bytes : 0;
}

static bool count_image(void *shares, const struct store_listed *image)
{
	count_part(shares, &(struct share){image->owner, image->bytes, contents_of(image),
	                                   .since_ns = image->date_ns});
	return true;
}

static void begin_counting(struct shares *sh, const struct store *s)
{
	struct store_point p;

	forget_shares(&sh->authors, UINT64_MAX);
	forget_shares(&sh->jobs, UINT64_MAX);
	*sh = (struct shares){SHARES_COUNTING,
	                      sh->by_points,
	                      sh->limit,
	                      .last_weight = sh->last_weight,
	                      .lost_job = sh->lost_job,
	                      .lost_bytes = sh->lost_bytes};
	for (size_t i = 0; store_get_point(s, i, &p); i++)
		count_part(sh, &(struct share){p.owner,
		                               sh->by_points ? POINT_WEIGHT : STORE_POINT_BYTES,
		                               .since_ns = UINT64_MAX});
}

/* ---- groups ---- */

static bool is_heavy(const struct shares *sh, uint64_t owner)
{
	const struct share *author = find_share(sh->authors, past_author_of(owner)),
	                   *job = find_share(sh->jobs, owner);

	return (author != NULL && author->is_heavy) || (job != NULL && job->is_heavy);
}

static void mark_heavy(struct shares *sh, struct share *marked)
{
	marked->is_heavy = true;
	sh->heavy_weight += marked->weight;
	sh->heavy_contents += marked->contents;
}

static bool is_unmarked_job_of(const struct share *job, const struct share *author)
{
	return past_author_of(job->key) == author->key && !job->is_heavy;
}

/* An author keeps the weight that is in no group yet. Returns false if there is no further group. */
static bool mark_next_group(struct shares *sh)
{
	const uint64_t weight_before = sh->heavy_weight;
	uint64_t large = max_u64(sh->limit / LARGE_JOB_PART, LARGE_JOB_LEAST);
	struct share *author = NULL;

	for (struct share *a = sh->authors; a != NULL; a = a->hh.next)
		if (!a->is_heavy && (author == NULL || a->weight > author->weight))
			author = a;
	if (author == NULL || author->key == 0)
		return false;
	for (struct share *job = sh->jobs; job != NULL; job = job->hh.next)
		if (is_unmarked_job_of(job, author))
			large = max_u64(large, job->weight / 2);
	for (struct share *job = sh->jobs; job != NULL; job = job->hh.next) {
		if (!is_unmarked_job_of(job, author) || job->weight < large)
			continue;
		mark_heavy(sh, job);
		author->weight -= job->weight;
		author->contents -= job->contents;
	}
	if (sh->heavy_weight == weight_before)
		mark_heavy(sh, author);
	sh->next = (struct past_cursor){0};
	return true;
}

/* ---- taking ---- */

/* A point is also the tree before the next change, which a modest author may want to undo. */
static bool may_drop_before(const struct shares *sh, uint64_t owner, uint64_t next_owner)
{
	const struct share *author = find_share(sh->authors, past_author_of(owner)),
	                   *next = find_share(sh->authors, past_author_of(next_owner));

	return is_heavy(sh, next_owner) ||
	       (next != NULL && next != author && next->weight >= sh->heavy_weight / PEER_PART);
}

static void choose_points(const struct shares *sh, const struct store *s, uint64_t excess,
                          struct buf *out)
{
	struct store_point p, next;

	for (size_t i = 0; excess > 0 && out->len / 8 < PAST_DROPPED_MAX &&
	                   store_get_point(s, i, &p) && store_get_point(s, i + 1, &next);
	     i++) {
		if (p.has_name || !is_heavy(sh, p.owner) ||
		    !may_drop_before(sh, p.owner, next.owner))
			continue;
		buf_put_u64(out, p.index);
		excess -= min_u64(excess, sh->by_points ? POINT_WEIGHT : p.bytes);
	}
}

struct removal {
	struct shares *sh;
	struct drop_order *order;
	uint64_t bytes_left;
};

/* Users are told about a job that has needed half of the history. */
static void note_loss(struct shares *sh, const struct store_listed *image, struct drop_order *order)
{
	struct share *job = find_share(sh->jobs, image->owner);

	if (job == NULL || (job->key != sh->lost_job && job->weight < sh->limit / 2))
		return;
	sh->lost_bytes = (job->key == sh->lost_job ? sh->lost_bytes : 0) + image->bytes;
	sh->lost_job = job->key;
	job->contents -= min_u64(job->contents, image->bytes);
	order->lost_ns = job->since_ns;
	order->lost_bytes = sh->lost_bytes + job->contents;
}

static bool choose_image(void *removal, const struct store_listed *image)
{
	struct removal *r = removal;
	struct buf *out = &r->order->images;

	if (contents_of(image) == 0 || !is_heavy(r->sh, image->owner))
		return true;
	past_cursor_put(buf_reserve(out, PAST_CURSOR_BYTES), &image->at);
	out->len += PAST_CURSOR_BYTES;
	note_loss(r->sh, image, r->order);
	r->bytes_left -= min_u64(r->bytes_left, image->bytes);
	return r->bytes_left > 0 && out->len / PAST_CURSOR_BYTES < PAST_EMPTIED_MAX;
}

/* Returns false if the groups so far have nothing more to give. */
static bool take_from_groups(struct shares *sh, struct store *s, uint64_t excess,
                             struct drop_order *order)
{
	struct removal removal = {sh, order, min_u64(excess, ORDER_BYTES_MAX)};

	if (sh->next.point == 0)
		choose_points(sh, s, excess, &order->points);
	if (order->points.len == 0 && sh->heavy_contents > 0 &&
	    store_list_images(s, &sh->next, LISTED_PER_STEP, choose_image, &removal))
		sh->heavy_contents = 0;
	sh->has_taken |= order->points.len + order->images.len > 0;
	return sh->has_taken || sh->heavy_contents > 0;
}

/* ---- steps ---- */

static bool is_outdated(struct shares *sh, const struct past_status *st, uint64_t bytes_max)
{
	const bool by_points = st->n_points > PAST_POINTS_MAX;
	const uint64_t limit = by_points ? PAST_POINTS_MAX * POINT_WEIGHT : bytes_max,
	               weight = by_points ? st->n_points * POINT_WEIGHT : st->bytes;
	const bool is_other_limit = by_points != sh->by_points || limit != sh->limit;

	if (sh->state == SHARES_KNOWN)
		sh->changed += max_u64(weight, sh->last_weight) - min_u64(weight, sh->last_weight);
	sh->by_points = by_points;
	sh->limit = limit;
	sh->last_weight = weight;
	return sh->state == SHARES_UNKNOWN || is_other_limit ||
	       sh->changed > max_u64(limit / RECOUNT_PART, sh->heavy_weight / 4);
}

/* The next group pays only for an excess that the same count has seen. */
enum shares_outcome shares_choose(struct shares *sh, struct store *s, uint64_t bytes_max,
                                  struct drop_order *order)
{
	const struct past_status st = store_past_status(s);

	if (is_outdated(sh, &st, bytes_max))
		begin_counting(sh, s);
	if (sh->state == SHARES_COUNTING && !sh->by_points &&
	    !store_list_images(s, &sh->next, LISTED_PER_STEP, count_image, sh))
		return SHARES_SEARCHING;
	if (sh->state == SHARES_COUNTING)
		sh->is_unowned = !mark_next_group(sh);
	sh->state = SHARES_KNOWN;
	while (!sh->is_unowned && !take_from_groups(sh, s, sh->last_weight - sh->limit, order)) {
		if (!sh->by_points && sh->counted <= sh->limit + sh->heavy_weight)
			return SHARES_EXCUSED;
		sh->is_unowned = !mark_next_group(sh);
	}
	if (sh->is_unowned)
		return SHARES_UNOWNED;
	if (order->points.len + order->images.len > 0)
		return SHARES_CHOSEN;
	if (sh->heavy_contents == 0)
		sh->state = SHARES_UNKNOWN; /* see what the group has left */
	return SHARES_SEARCHING;
}
