/* Proposes a newer protocol version, another quota or the start of the history when this node is
 * the leader. */
#include "settings.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../raft/conf.h"
#include "../../store/past.h"

#define WAIT_MS  5000u /* how long a new leader waits for members that have never connected */
#define RETRY_MS 1000u /* how long to wait before the same change is proposed again */
/* How long the leader of a new cluster waits for members while a client's request is delayed. */
#define SHORT_WAIT_MS 1000u

struct settings {
	struct core *core;
	struct changes *changes;
	const struct incarnations *incarnations;
	uint64_t not_before_ms, history_not_before_ms;
	/* While the cluster is new: */
	bool has_delayed_request, has_seen_older_member;
};

struct settings *settings_new(struct core *core, struct changes *changes,
                              const struct incarnations *incarnations)
{
	struct settings *st = mem_zalloc(sizeof(*st));

	st->core = core;
	st->changes = changes;
	st->incarnations = incarnations;
	return st;
}

void settings_free(struct settings *st)
{
	free(st);
}

static bool is_new_cluster(const struct settings *st)
{
	return core_opts(st->core)->starts_history && outline_is_unused(core_outline(st->core));
}

static bool waits_for_absent_member(const struct settings *st, raft_id id)
{
	const uint64_t led_ms = core_now_ms(st->core) - core_led_since_ms(st->core);

	if (is_new_cluster(st) && !st->has_seen_older_member)
		return led_ms < (st->has_delayed_request ? SHORT_WAIT_MS : WAIT_MS);
	return incarnations_find(st->incarnations, id) != 0 || led_ms < WAIT_MS;
}

/* The protocol version of a member; 0: unknown; UINT32_MAX: the leader does not wait for it. */
static uint32_t version_of(const struct settings *st, raft_id id)
{
	uint32_t version = id == core_id(st->core) ? core_opts(st->core)->protocol_version_max
	                                           : core_version_of(st->core, id);

	return version == 0 && !waits_for_absent_member(st, id) ? UINT32_MAX : version;
}

static void look_for_older_member(struct settings *st)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	size_t n = raft_conf_members(core_conf(st->core), ids);

	for (size_t i = 0; i < n; i++) {
		const uint32_t version = version_of(st, ids[i]);

		st->has_seen_older_member |= version != 0 && version < FS_VERSION_0_2;
	}
}

/* The highest protocol version that all members understand; 0: unknown. */
static uint32_t common_version(const struct settings *st)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	size_t n = raft_conf_members(core_conf(st->core), ids);
	uint32_t lowest = core_opts(st->core)->protocol_version_max;

	for (size_t i = 0; i < n; i++) {
		uint32_t version = version_of(st, ids[i]);

		if (version < lowest)
			lowest = version;
	}
	return lowest;
}

int settings_check_version(const struct settings *st, uint32_t needed)
{
	uint32_t common;

	rfs_check(core_leads(st->core));
	if (needed <= outline_version(core_outline(st->core)))
		return 0;
	if (needed > core_opts(st->core)->protocol_version_max)
		return -EOPNOTSUPP;
	common = common_version(st);
	/* The version is about to be raised, or this new leader does not know yet whether it is. */
	if (common >= needed || !core_is_up_to_date(st->core) ||
	    (common == 0 && core_now_ms(st->core) - core_led_since_ms(st->core) < WAIT_MS))
		return RFS_EBUSYLIMIT;
	return -EOPNOTSUPP;
}

bool settings_delays_request(struct settings *st, const struct fs_op *op)
{
	if (!core_leads(st->core) || !is_new_cluster(st) || st->has_seen_older_member)
		return false;
	if (fs_op_has(op->kind, FS_CACHEABLE) && fs_op_fits(op, FS_VERSION_MIN))
		return false; /* a mount can start at once */
	st->has_delayed_request = true;
	return settings_check_version(st, FS_VERSION_0_2) != -EOPNOTSUPP;
}

/* A removed node receives entries for a few seconds more, and would stop at a version that it does not
 * understand. */
static bool is_older_node_leaving(const struct settings *st, uint32_t version)
{
	const struct raft *raft = core_raft(st->core);
	raft_index at = UINT64_MAX;
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	struct raft_peer_status peer;
	const struct raft_conf *conf;

	while (at > 0 && (conf = raft_get_conf_at(raft, at - 1, &at)) != NULL)
		for (size_t i = raft_conf_members(conf, ids); i-- > 0;)
			if (raft_get_peer(raft, ids[i], &peer) && peer.leaving &&
			    core_version_of(st->core, ids[i]) < version)
				return true;
	return false;
}

static bool propose_version(struct settings *st)
{
	uint32_t now = store_version(core_store(st->core)), next;

	if (now >= core_opts(st->core)->protocol_version_max)
		return false;
	next = common_version(st);
	if (next <= now || is_older_node_leaving(st, next))
		return false;
	log_info("all members support protocol version %u: raising the version of the cluster from "
	         "%u",
	         next, now);
	changes_add_version(st->changes, next);
	return true;
}

static bool propose_quota(struct settings *st)
{
	const struct store *store = core_store(st->core);
	const struct fs_op op = {
	        .kind = FS_OP_QUOTA_SET,
	        .quota = {.path = FS_STR("/"),
	                  .bytes_max = core_opts(st->core)->quota_bytes,
	                  .inodes_max = store_quota_inodes_max(store)},
	};

	if (core_opts(st->core)->quota_bytes == 0 ||
	    store_quota_bytes_max(store) == core_opts(st->core)->quota_bytes)
		return false;
	changes_add_own(st->changes, &op);
	return true;
}

/* First apply the entries of earlier terms: they may already contain the change. */
static bool may_propose(const struct settings *st)
{
	return core_leads(st->core) && core_is_up_to_date(st->core);
}

uint64_t settings_wake_ms(const struct settings *st)
{
	return is_new_cluster(st) && may_propose(st) &&
	                       store_version(core_store(st->core)) >= FS_VERSION_0_2
	               ? st->history_not_before_ms
	               : UINT64_MAX;
}

void settings_propose(struct settings *st)
{
	uint64_t now = core_now_ms(st->core);
	bool proposed;

	if (is_new_cluster(st))
		look_for_older_member(st);
	if (now >= settings_wake_ms(st)) {
		changes_add_own(st->changes,
		                &(struct fs_op){FS_OP_PAST_SET, .settings.mode = PAST_ON});
		st->history_not_before_ms = now + RETRY_MS;
	}
	if (!may_propose(st) || now < st->not_before_ms)
		return;
	proposed = propose_version(st);
	if (propose_quota(st) || proposed)
		st->not_before_ms = now + RETRY_MS;
}
