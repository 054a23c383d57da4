/* Remembers for each thread which history point a relative time such as "2h-ago" has led to. */
#include "past_walks.h"

#include <string.h>
#include <xxhash.h>

static bool is_walking(const struct past_walk_of_thread *w, uint64_t now_ms)
{
	return w->first_dir != 0 && now_ms - w->used_ms < PAST_WALK_IDLE_MS;
}

/* Returns the index of the entry for thread `tid` and the time with this hash, or PAST_WALKS_MAX if there is none. */
static size_t find_walk(const struct past_walks *all, pid_t tid, uint64_t time_hash)
{
	size_t i = 0;

	while (i < PAST_WALKS_MAX && (all->at[i].tid != tid || all->at[i].time_hash != time_hash))
		i++;
	return i;
}

/* Returns the index in all->at that a new traversal overwrites. Slots without a running traversal are preferred. Among
 * equal slots, the least recently used one is chosen. */
static size_t choose_slot(const struct past_walks *all, uint64_t now_ms)
{
	size_t best = 0;

	for (size_t i = 1; i < PAST_WALKS_MAX; i++) {
		const struct past_walk_of_thread *w = &all->at[i], *b = &all->at[best];

		if (is_walking(w, now_ms) != is_walking(b, now_ms) ? is_walking(b, now_ms)
		                                                   : w->used_ms < b->used_ms)
			best = i;
	}
	return best;
}

uint64_t past_walks_find(const struct past_walks *all, pid_t tid, const char *time, uint64_t now_ms)
{
	const size_t i = find_walk(all, tid, XXH3_64bits(time, strlen(time)));

	return i < PAST_WALKS_MAX && is_walking(&all->at[i], now_ms) ? all->at[i].point : 0;
}

void past_walks_note_found(struct past_walks *all, pid_t tid, const char *time, uint64_t point,
                           uint64_t now_ms)
{
	const uint64_t time_hash = XXH3_64bits(time, strlen(time));
	const size_t i = find_walk(all, tid, time_hash);

	/* All threads of other PID namespaces have the id 0, so they cannot be told apart. */
	if (tid != 0)
		all->at[i < PAST_WALKS_MAX ? i : choose_slot(all, now_ms)] =
		        (struct past_walk_of_thread){tid, time_hash, point, 0, now_ms};
}

void past_walks_note_use(struct past_walks *all, pid_t tid, uint64_t point, uint64_t listed_dir,
                         uint64_t now_ms)
{
	for (struct past_walk_of_thread *w = all->at; w < all->at + PAST_WALKS_MAX; w++) {
		if (w->tid != tid || w->point != point || now_ms - w->used_ms >= PAST_WALK_IDLE_MS)
			continue;
		if (w->first_dir == 0)
			w->first_dir = listed_dir;
		w->used_ms = now_ms;
	}
}

bool past_walks_end_at(struct past_walks *all, pid_t tid, uint64_t dir)
{
	bool has_ended = false;

	for (struct past_walk_of_thread *w = all->at; w < all->at + PAST_WALKS_MAX; w++) {
		if (w->tid == tid && w->first_dir == dir) {
			*w = (struct past_walk_of_thread){0};
			has_ended = true;
		}
	}
	return has_ended;
}
