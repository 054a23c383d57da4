/* The reference store (sim.newest) applies each log entry as soon as the first node has applied it. The checks then
 * examine the entry and its result. */
#include "../../src/base/check.h"
#include "../../src/model/command.h"
#include "../support/engine_mem.h"
#include "facts.h"
#include "loads.h"
#include "node.h"
#include "sites.h"
#include "watch_past.h"
#include "watch_sessions.h"

void reference_start(struct sim *s)
{
	const struct store_opts opts = {.open_engine = engine_mem_open,
	                                .version_max = plan_version(&s->plan)};

	rfs_check(store_open(&s->newest, "", &opts, NULL) == 0);
	place_set_limits(s->newest);
	place_set_key_limits(s->newest, &s->plan);
}

void reference_apply(struct sim *s, const struct raft_entry *e, const struct store_cmd *cmd)
{
	struct fs_result res = {0};
	struct buf data = {0};
	uint32_t version;

	if (e->pos.index <= store_applied(s->newest).index)
		return;
	if (e->kind == RAFT_ENTRY_VERSION) {
		rfs_check(wire_get_version(e->data, e->len, &version, NULL) == 0);
		rfs_check(store_set_version(s->newest, e->pos, version, NULL) == 0);
	} else {
		rfs_check(store_apply(s->newest, e->pos, cmd, &res, NULL) == 0);
	}
	if (res.data_len > 0) { /* the checks read the store, which overwrites the data */
		buf_put(&data, res.data, res.data_len);
		res.data = data.data;
	}
	if (cmd != NULL && (s->verbose || s->situation != NULL)) {
		sim_trace(s, "entry %llu: %s of inode %llu or path '%.*s' by session %llu: %d",
		          ull(e->pos.index), fs_op_name(cmd->op->kind), ull(cmd->op->ino),
		          (int)fs_op_path(cmd->op).len,
		          fs_op_path(cmd->op).len > 0 ? fs_op_path(cmd->op).p : "",
		          ull(cmd->session), res.err);
		facts_trace_change(s, cmd->op, &res);
	}
	watch_ages_applied(s, e->pos.index);
	watch_past_applied(s, cmd, &res);
	watch_sessions_applied(s, cmd, &res);
	loads_check(s, cmd, &res);
	buf_free(&data);
}
