/* The operations TRIM and FREE, which the leader adds to the log when it is time to free removed
 * files, or to sort the names of a directory. */
#include "../common/op_fn.h"

#include <errno.h>
#include "../../lifetime/pending_unlinks.h"
#include "../../lifetime/linger.h"
#include "../../lifetime/old_chunks.h"
#include "../../lifetime/tree.h"
#include "../../names/sorted.h"
#include "../../older/linger_age.h"
#include "../../past/points.h"
#include "../../records/notes.h"

int store_op_trim(struct store *s, const struct fs_op *op, struct fs_result *)
{
	/* If the history is on, do less work in one log entry, because each file is copied to the history before it is
	 * freed. */
	const uint32_t slower = store_keeps_past(s) ? 4 : 1;

	if (s->session != 0)
		return -EINVAL;
	store_linger_trim(s, op->age_ms < UINT64_MAX / 1000000 ? op->age_ms * 1000000 : UINT64_MAX,
	                  STORE_LINGER_TRIMMED_MAX / slower);
	if (store_has_point_policy(s))
		s->notes->owner = store_past_owner_at(s, store_pending_unlinks_oldest(s));
	store_pending_unlinks_finish_some(s);
	store_tree_free_some(s, (s->limits.tree_freed_max + slower - 1) / slower);
	store_content_free_some(s, STORE_FREED_TRIMMED);
	store_sorted_continue(s);
	return 0;
}

int store_op_free(struct store *s, const struct fs_op *op, struct fs_result *)
{
	struct reader r = reader_of(op->linger.inos, op->linger.inos_len);

	if (s->session != 0 || reader_left(&r) % 8 != 0 || reader_left(&r) / 8 > FS_FREE_MAX)
		return -EINVAL;
	while (reader_left(&r) > 0 && s->fail.code == 0)
		store_linger_free(s, reader_u64(&r));
	return store_status(s);
}
