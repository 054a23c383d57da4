/* Decides whether a mount runs on the host of a standby node. Such a mount connects with the standby's certificate, and
 * gets no cache lease (standby_mounts.h). */
#include "standby_mounts.h"

#include "../../roster/callers.h"

static uint64_t caller_of_node(const struct core *core, raft_id id)
{
	const struct replica_shell *sh = core_shell(core);
	const struct roster_host *h =
	        sh->keyring != NULL ? roster_find_node(sh->keyring->roster(sh->ctx), id) : NULL;

	return cert_caller(&(struct cert_name){.role = CERT_NODE, .node_id = id},
	                   h != NULL ? h->key : "")
	        .id;
}

static bool is_standby(const struct core *core, const struct raft_conf *conf, uint64_t caller)
{
	for (unsigned i = 0; conf != NULL && i < conf->n_learners; i++)
		if (raft_conf_is_standby(conf, conf->learners[i]) &&
		    caller_of_node(core, conf->learners[i]) == caller)
			return true;
	return false;
}

/* Refuse the cache lease if `caller` is a standby in the newest Raft configuration or in the last committed one. The
 * committed one matters because an election can undo an uncommitted promotion of a standby to voter. The next leader
 * would then assume that the mounts on that standby's host hold no lease, and would not wait for them. */
bool standby_mounts_refuse_lease(const struct core *core, uint64_t caller)
{
	return is_standby(core, core_conf(core), caller) ||
	       is_standby(core, raft_get_conf_at(core_raft(core), core_status(core).commit, NULL),
	                  caller);
}

void standby_mounts_work(struct standby_mounts *sm, const struct core *core)
{
	const struct raft_status st = core_status(core);

	/* sm->since_ms is the time since which mounts on standby hosts have certainly been refused cache leases. Leave
	 * `sm` unset while the Raft configuration is uncommitted. Also leave it unset during old log entries, whose
	 * leader may have granted leases to all mounts. */
	if (st.conf_index > st.commit || core_has_old_protocol(core))
		*sm = (struct standby_mounts){0};
	else if (sm->conf_index != st.conf_index)
		*sm = (struct standby_mounts){st.conf_index, core_now_ms(core)};
}

bool standby_mounts_lack_lease(const struct standby_mounts *sm, const struct core *core,
                               uint64_t session, uint64_t hold_ms)
{
	return sm->conf_index != 0 && sm->conf_index == core_status(core).conf_index &&
	       core_now_ms(core) - sm->since_ms >= hold_ms &&
	       is_standby(core, core_conf(core),
	                  outline_session_caller(core_outline(core), session));
}
