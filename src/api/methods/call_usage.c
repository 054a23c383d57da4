/* Counts the operations of calls for `raftctl top`. */
#include <string.h>
#include "../../activity/activity.h"
#include "../../model/etcd.h"
#include "call_priv.h"

/* A transaction counts under its first key. */
static bool find_first_key(const struct call *c, struct activity_file *file)
{
	struct reader steps = reader_of(c->steps.data, c->steps.len);
	struct etcd_step step;

	while (etcd_step_next(&steps, &step)) {
		if (step.kind == ETCD_TXN)
			continue;
		*file = (struct activity_file){.name = etcd_path_of(step.range.key),
		                               .is_range = step.range.end.len > 0};
		if (file->name.len == 1 && file->name.p[0] == '\0') /* all keys */
			file->name.len = 0;
		return true;
	}
	return false;
}

static void add_counts(const struct call *c, const struct activity_counts *counts)
{
	struct activity_program program = {.way = ACTIVITY_BY_ETCD};
	struct activity_file file;

	memcpy(program.host, c->rights.author, sizeof(program.host));
	replica_count_activity(c->api->opts.replica, &program,
	                       find_first_key(c, &file) ? &file : NULL, counts);
}

void call_usage_begin(struct call *c, bool is_commit)
{
	c->is_commit = is_commit;
	c->counted_since_ms =
	        replica_counts_activity(c->api->opts.replica) ? api_now_ms(c->api) : 0;
}

void call_usage_end(struct call *c)
{
	struct activity_counts counts = {.of[ACTIVITY_BYTES_READ] = c->result.data_len};

	if (c->counted_since_ms == 0)
		return;
	counts.of[ACTIVITY_WAIT_MS] = api_now_ms(c->api) - c->counted_since_ms;
	if (c->is_commit) {
		counts.of[ACTIVITY_COMMITS] = 1;
		counts.of[ACTIVITY_BYTES_WRITTEN] = c->steps.len;
	} else {
		counts.of[ACTIVITY_READS] = counts.of[ACTIVITY_UNCACHED] = 1;
	}
	c->counted_since_ms = 0;
	add_counts(c, &counts);
}

void call_usage_add_bytes(const struct call *c, uint64_t bytes)
{
	if (replica_counts_activity(c->api->opts.replica))
		add_counts(c, &(struct activity_counts){.of[ACTIVITY_BYTES_READ] = bytes});
}
