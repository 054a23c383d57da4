/* Frees removed files that were kept for programs that may still read them, once they are too old or too many. */
#include "linger_age.h"

#include "../lifetime/linger.h"

bool store_linger_has_aged(const struct store *s, int64_t now_ns, uint64_t age_ns)
{
	const struct store_lingering *oldest = s->lingering->files;

	return oldest != NULL && now_ns > oldest->r.since_ns &&
	       (uint64_t)now_ns - (uint64_t)oldest->r.since_ns >= age_ns;
}

bool store_linger_is_due(const struct store *s, int64_t now_ns, uint64_t age_ns)
{
	if (store_has(s, FEATURE_FREE))
		return false;
	return s->lingering->n > STORE_LINGER_INODES_MAX ||
	       s->lingering->bytes > STORE_LINGER_BYTES_MAX ||
	       store_linger_has_aged(s, now_ns, age_ns);
}

void store_linger_trim(struct store *s, uint64_t age_ns, unsigned most)
{
	for (; most > 0 && store_linger_is_due(s, s->now_ns, age_ns) && s->fail.code == 0; most--)
		store_linger_free(s, s->lingering->files->r.ino);
}
