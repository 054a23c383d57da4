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
	uint64_t version_not_before_ms, quota_not_before_ms, history_not_before_ms;
	uint32_t proposed_version;
	bool has_delayed_request; /* while the cluster is new */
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

	if (is_new_cluster(st))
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
	if (!core_leads(st->core) || !is_new_cluster(st))
		return false;
	if (fs_op_has(op->kind, FS_CACHEABLE))
		return false; /* a mount can start at once */
	st->has_delayed_request = true;
	return true;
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

/* The highest protocol version that the cluster may use now. Members that are down cannot hold it below FS_VERSION_MIN,
 * because no request would be served until they return. */
static uint32_t next_version(const struct settings *st)
{
	const uint32_t common = common_version(st);

	return common > FS_VERSION_MIN && !is_older_node_leaving(st, common) ? common : FS_VERSION_MIN;
}

static void propose_version(struct settings *st)
{
	const uint32_t current = store_version(core_store(st->core));
	const uint64_t now_ms = core_now_ms(st->core);
	uint32_t next;

	if (current >= core_opts(st->core)->protocol_version_max)
		return;
	next = next_version(st);
	if (next <= current || (next <= st->proposed_version && now_ms < st->version_not_before_ms))
		return;
	log_info("raising the protocol version of the cluster from %u to %u", current, next);
	changes_add_version(st->changes, next);
	st->proposed_version = next;
	st->version_not_before_ms = now_ms + RETRY_MS;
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

	if (core_opts(st->core)->quota_bytes == 0 || core_has_old_protocol(st->core) ||
	    store_quota_bytes_max(store) == core_opts(st->core)->quota_bytes)
		return false;
	changes_add_own(st->changes, &op);
	return true;
}

/* First apply the entries of earlier terms: they may already contain the change. */
static bool may_propose(const struct settings *st)
{
	return core_leads(st->core) && core_has_applied_earlier_terms(st->core);
}

/* Whether the cluster uses the newest protocol version that all its members support. */
static bool is_version_settled(const struct settings *st)
{
	const uint32_t common = common_version(st);

	return common != 0 && store_version(core_store(st->core)) >= common;
}

uint64_t settings_wake_ms(const struct settings *st)
{
	return is_new_cluster(st) && may_propose(st) && is_version_settled(st) ? st->history_not_before_ms
	                                                                       : UINT64_MAX;
}

void settings_propose(struct settings *st)
{
	uint64_t now = core_now_ms(st->core);

	if (now >= settings_wake_ms(st)) {
		changes_add_own(st->changes,
		                &(struct fs_op){FS_OP_PAST_SET, .settings.mode = PAST_ON});
		st->history_not_before_ms = now + RETRY_MS;
	}
	if (!may_propose(st))
		return;
	propose_version(st);
	if (now >= st->quota_not_before_ms && propose_quota(st))
		st->quota_not_before_ms = now + RETRY_MS;
}
