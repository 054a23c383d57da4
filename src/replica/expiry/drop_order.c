/* Encodes what the leader drops from the history. If one terminal or script has replaced more data than the history can
 * hold, this file also counts the bytes that can no longer be restored. */
#include "drop_order.h"

#include <string.h>
#include "../../base/check.h"
#include "../../base/minmax.h"

/* One FS_OP_PAST_DROP removes at most about this many bytes of file contents from the history. */
#define EMPTIED_BYTES_MAX (4u << 20)
/* An old version that is smaller than this keeps its contents, because removing them would free too little. */
#define CONTENTS_LEAST 512u

bool drop_order_is_empty(const struct drop_order *order)
{
	return order->points.len + order->images.len == 0;
}

bool drop_order_is_full(const struct drop_order *order)
{
	return order->points.len / 8 >= PAST_DROPPED_MAX ||
	       order->emptied_bytes >= EMPTIED_BYTES_MAX ||
	       order->images.len / PAST_CURSOR_BYTES >= PAST_EMPTIED_MAX;
}

bool drop_order_can_empty(const struct store_listed *image)
{
	return image->has_contents && image->bytes >= CONTENTS_LEAST;
}

/* Returns the entry of the job with the id `owner`. If there is none, returns the entry with the fewest bytes, which
 * may be replaced. */
static struct large_job *find_job(struct large_jobs *jobs, uint64_t owner)
{
	struct large_job *found = jobs->at;

	for (struct large_job *j = jobs->at; j < jobs->at + LARGE_JOBS && found->owner != owner;
	     j++)
		if (j->owner == owner || j->bytes < found->bytes)
			found = j;
	return found;
}

void large_jobs_begin_count(struct large_jobs *jobs)
{
	memset(jobs->at, 0, sizeof(jobs->at));
}

void large_jobs_count(struct large_jobs *jobs, const struct store_listed *image)
{
	struct large_job *job = find_job(jobs, image->owner);

	if (job->owner != image->owner || job->bytes == 0)
		*job = (struct large_job){image->owner, .since_ns = image->date_ns};
	job->bytes += image->bytes;
	job->contents += drop_order_can_empty(image) ? image->bytes : 0;
}

void drop_order_add_image(struct drop_order *order, const struct store_listed *image,
                          struct large_jobs *jobs, uint64_t bytes_max)
{
	struct large_job *job = find_job(jobs, image->owner);
	const bool has_lost = image->owner == jobs->lost_owner;

	rfs_check(drop_order_can_empty(image));
	past_cursor_put(buf_reserve(&order->images, PAST_CURSOR_BYTES), &image->at);
	order->images.len += PAST_CURSOR_BYTES;
	order->emptied_bytes += image->bytes;
	if (image->owner == 0 || job->owner != image->owner ||
	    (!has_lost && job->bytes < bytes_max / 2))
		return;
	jobs->lost_bytes = (has_lost ? jobs->lost_bytes : 0) + image->bytes;
	jobs->lost_owner = job->owner;
	job->contents -= min_u64(job->contents, image->bytes);
	order->lost_ns = job->since_ns;
	order->lost_bytes = jobs->lost_bytes + job->contents;
}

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
