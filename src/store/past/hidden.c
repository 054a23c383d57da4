/* Tracks the jobs (terminals or scripts) whose changes may have left no trace in the history; see hidden.h. In a
 * history point, a set of jobs is stored as a Bloom filter of 63 bits, so the set has the same size however many jobs
 * it contains. */
#include "hidden.h"

#include "tags.h"

#define FILTER_PARTS 3u
#define PART_BITS    21u
/* A flag in record_point.hidden_jobs: a job (terminal or script) overwrote a file version that a different job had
 * written, and the history did not keep that version. Without the flag, each version that was not kept was overwritten
 * by the job that wrote it. */
#define ACROSS_JOBS (1ull << 63)
#define ALL_JOBS    UINT64_MAX

/* Returns the bits that represent `job` in a Bloom filter. The filters are stored on disk, so this hash must never
 * change. */
static uint64_t bits_of_job(uint64_t job)
{
	uint64_t hash = job + 1, bits = 0;

	for (unsigned i = 0; i < FILTER_PARTS; i++) {
		hash = (hash ^ hash >> 32) * 0x9e3779b97f4a7c15u;
		bits |= 1ull << (i * PART_BITS + (hash >> 32) % PART_BITS);
	}
	return bits;
}

/* Check whether the current log entry overwrites a file version that the history does not keep. That is any version
 * written after the newest history point, whose log index is `newest`.
 *
 * Returns 0 if the entry overwrites no such version. Otherwise returns the Bloom filter bits of two jobs (terminals or
 * scripts): the job that wrote the version, and the job that overwrites it. Returns ALL_JOBS if other jobs may be
 * involved too. */
static uint64_t find_losers(const struct store *s, uint64_t newest)
{
	const struct store_notes *notes = s->notes;
	const uint64_t own = bits_of_job(s->source.job);

	if (notes->shared_version > newest)
		return ALL_JOBS;
	if (notes->of_other_job.version > newest)
		return own | bits_of_job(notes->of_other_job.source.job) | ACROSS_JOBS;
	return notes->own_version > newest ? own : 0;
}

static bool add_jobs(struct record_point *p, uint64_t jobs, uint64_t hidden_jobs)
{
	const bool grows = ((jobs & ~p->jobs) | (hidden_jobs & ~p->hidden_jobs)) != 0;

	p->jobs |= jobs;
	p->hidden_jobs |= hidden_jobs;
	return grows;
}

bool store_hidden_note_entry(struct store *s, struct record_point *newest)
{
	const uint64_t own = bits_of_job(s->source.job);

	if (newest->until_index == s->pos.index)
		return store_has(s, FEATURE_HIDDEN_CHANGES) && add_jobs(newest, own, 0);
	return newest->jobs != 0 && add_jobs(newest, own, find_losers(s, newest->stamp.index));
}

void store_hidden_pass_on(struct store *s, const struct record_point *dropped,
                          struct record_point *previous)
{
	if (previous->jobs != 0 && add_jobs(previous, dropped->jobs, ALL_JOBS))
		store_point_save(s, previous);
}

/* ---- searching for changes that left no trace in the history ---- */

/* Returns the history point after `p`, or NULL if `p` is the newest. The result may be a point that was dropped from
 * the history and awaits removal. */
static const struct record_point *next_point(const struct store *s, const struct record_point *p)
{
	return p + 1 < s->points->at + s->points->n ? p + 1 : NULL;
}

/* Returns the log index, time and source of the last change that is included in the history point `p`. If `p` is NULL,
 * returns those of the latest change to the file system. */
static const struct record_stamp *stamp_of(const struct store *s, const struct record_point *p)
{
	return p != NULL ? &p->stamp : &s->past.pending;
}

/* Whether `change` happened more than PAST_COMMAND_GAP_NS before the first change after the history point `p`. If so,
 * the two changes cannot belong to the same user command, because a longer pause ends a command. */
static bool is_long_before(const struct record_stamp *change, const struct record_point *p)
{
	return change->date_ns + PAST_COMMAND_GAP_NS < p->until_date_ns &&
	       change->steady_ns + PAST_COMMAND_GAP_NS < p->until_steady_ns;
}

/* Whether the history may be missing a change that the user command or job `a` made between the history point `p` and
 * the next point.
 *
 * store_hidden_find() calls this for the points within PAST_COMMAND_GAP_NS of the command, and rules out most false
 * positives by their tags. A point from before protocol version 8 has no Bloom filters. For such a point, the result is
 * true if several changes were made before the next point. */
static bool may_hide(const struct store *s, const struct record_point *p,
                     const struct past_activity *a)
{
	const struct record_point *next = next_point(s, p);
	const uint64_t own = bits_of_job(a->source.job), last = stamp_of(s, next)->index;

	if (p->until_index == 0 || (p->jobs != 0 && (own & ~p->jobs) != 0))
		return false;
	if (p->is_dropped != 0 || (next != NULL && next->is_dropped != 0))
		return true;
	if (p->jobs == 0)
		return p->until_index != last;
	/* Command 0 means that `a` is a whole job (all commands of a terminal or script). Ignore file versions that
	 * this job both wrote and overwrote. Undoing the job restores the state from before the job, and needs none of
	 * these versions. */
	if (a->source.command == 0 && (p->hidden_jobs & ACROSS_JOBS) == 0 &&
	    p->until_index >= a->first && last <= a->last)
		return false;
	return (own & ~p->hidden_jobs) == 0;
}

bool store_hidden_find(const struct store *s, const struct past_activity *a)
{
	const struct record_point *before = store_point_at(s, a->first - 1);
	const struct record_stamp *end = stamp_of(s, store_point_after(s, a->last - 1));

	if (before == NULL)
		return true;
	for (const struct record_point *p = store_point_after(s, 0); p != NULL;
	     p = next_point(s, p))
		if (!is_long_before(stamp_of(s, next_point(s, p)), before) &&
		    !is_long_before(end, p) && may_hide(s, p, a) &&
		    !store_tags_rule_out(s, p, a->source))
			return true;
	return false;
}
