/* Keeps the caches of the points that were used last. */
#include "past_cache.h"

#include <stdlib.h>
#include <string.h>

static void free_point(struct cached_point *point)
{
	if (point->at != 0)
		cache_free(point->cache);
	free(point->prefetch);
	*point = (struct cached_point){};
}

const struct cached_point *past_cache_use(struct past_cache *p, uint64_t at)
{
	const uint64_t bytes = p->bytes_max / PAST_CACHE_POINTS;
	struct cached_point used;
	size_t i = 0;

	while (i < PAST_CACHE_POINTS - 1 && p->points[i].at != at)
		i++;
	used = p->points[i];
	if (used.at != at) {
		free_point(&used);
		used = (struct cached_point){at, cache_new(bytes), prefetch_new(bytes)};
	}
	memmove(p->points + 1, p->points, i * sizeof(used));
	p->points[0] = used;
	return p->points;
}

static void free_found(struct found_point *f)
{
	free(f->find);
	buf_free(&f->result);
	*f = (struct found_point){};
}

void past_cache_add_found(struct past_cache *p, const struct fs_op *find,
                          const struct fs_result *res)
{
	free_found(&p->found[PAST_CACHE_POINTS - 1]);
	memmove(p->found + 1, p->found, sizeof(p->found) - sizeof(*p->found));
	p->found[0] = (struct found_point){.find = fs_op_dup(find)};
	buf_put(&p->found[0].result, res->data, res->data_len);
}

bool past_cache_find(const struct past_cache *p, const struct fs_op *find, struct fs_result *res)
{
	for (const struct found_point *f = p->found; f < p->found + PAST_CACHE_POINTS; f++) {
		if (f->find == NULL || f->find->past.by != find->past.by ||
		    f->find->past.from != find->past.from ||
		    fs_str_cmp(f->find->past.name, find->past.name) != 0)
			continue;
		*res = (struct fs_result){.data = f->result.data,
		                          .data_len = (uint32_t)f->result.len};
		return true;
	}
	return false;
}

void past_cache_clear(struct past_cache *p)
{
	for (size_t i = 0; i < PAST_CACHE_POINTS; i++) {
		free_point(&p->points[i]);
		free_found(&p->found[i]);
	}
}
