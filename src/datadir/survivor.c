/* Decides with which members a stopped node continues, and what its recovery records. */
#include "survivor.h"

#include <inttypes.h>
#include "../wire/codec.h"
#include "paths.h"
#include "recovery.h"
#include "survivor_priv.h"

#define LOOK_BACK_ENTRIES 1000u /* how many log entries to search for the newest change */

/* ---- the current members ---- */

/* The log may not match the store if the node crashed while it installed a Raft snapshot. */
static int check_log_continues_store(struct survivor *s, struct rfs_err *err)
{
	const struct raft_pos applied = store_applied(s->store);
	struct raft_entry e = {.pos = s->log.base};

	s->applied = applied.index;
	if (applied.index == e.pos.index || wal_entry_at(s->wal, applied.index, &e))
		if (e.pos.index == applied.index && e.pos.term == applied.term)
			return 0;
	return rfs_err_set(err, RFS_ECORRUPT,
	                   "%s: the log does not continue from the last applied entry. Start and "
	                   "stop the node once to repair this. Applied: %" PRIu64 "; log: %" PRIu64
	                   " to %" PRIu64,
	                   s->dir, applied.index, s->log.base.index + 1, s->log.last.index);
}

static int read_state(struct survivor *s, struct rfs_err *err)
{
	struct raft_pos pos;
	const void *bytes;
	size_t len;

	store_get_membership(s->store, &pos, &bytes, &len);
	s->conf_index = pos.index;
	if (pos.index != 0 && !raft_conf_decode(&s->conf, bytes, len))
		return rfs_err_set(err, RFS_ECORRUPT, "%s: the list of members is damaged", s->dir);
	return 0;
}

/* Search the log backwards for a newer membership, and for the time of the newest change. */
static int search_log(struct survivor *s, struct rfs_err *err)
{
	raft_index last = s->log.last.index;

	for (raft_index i = last; i > s->log.base.index; i--) {
		bool wants_time = s->last_change_ns == 0 && last - i < LOOK_BACK_ENTRIES;
		bool wants_members = i > s->conf_index;
		struct store_cmd cmd;
		struct raft_entry e;
		struct rfs_err ignored;
		struct fs_op op;

		if (!wants_time && !wants_members)
			break;
		if (!wal_entry_at(s->wal, i, &e) ||
		    !((wants_time && e.kind == RAFT_ENTRY_COMMAND) ||
		      (wants_members && e.kind == RAFT_ENTRY_CONFIG)))
			continue;
		if (wal_read(s->wal, i, 1, UINT64_MAX, &e, err) != 1)
			return err->code != 0 ? err->code : RFS_ECORRUPT;
		if (e.kind == RAFT_ENTRY_COMMAND) {
			if (wire_get_command(e.data, e.len, &cmd, &op, &ignored) == 0)
				s->last_change_ns = cmd.time_ns;
			continue;
		}
		if (!raft_conf_decode(&s->conf, e.data, e.len))
			return rfs_err_set(err, RFS_ECORRUPT,
			                   "%s: damaged list of members in log entry %" PRIu64,
			                   s->dir, i);
		s->conf_index = i;
	}
	return 0;
}

int survivor_read(struct survivor *s, struct rfs_err *err)
{
	int rc = check_log_continues_store(s, err);

	s->next = (struct raft_conf){.n_voters = 1, .voters = {s->log.identity.node_id}};
	s->term_step = RAFT_RECOVERY_TERM_STEP;
	if (rc == 0)
		rc = read_state(s, err);
	if (rc == 0)
		rc = search_log(s, err);
	if (rc == 0 && s->conf_index == 0)
		rc = s->shell->read_founders(s->ctx, &s->conf, err);
	return rc;
}

size_t survivor_get_other_members(const struct survivor *s,
                                  struct config_node nodes[CONFIG_NODES_MAX])
{
	size_t n = 0;

	for (const struct raft_member *m = s->conf.members;
	     m < s->conf.members + s->conf.n_members && n < CONFIG_NODES_MAX; m++) {
		nodes[n] = (struct config_node){.id = m->id,
		                                .is_witness = m->is_witness,
		                                .is_contact = !raft_conf_is_voter(&s->conf, m->id)};
		n += m->id != s->log.identity.node_id && raft_conf_is_member(&s->conf, m->id) &&
		     config_parse_endpoint(m->address, nodes[n].host, &nodes[n].port) == 0;
	}
	return n;
}

/* ---- the new voters ---- */

bool survivor_keep(struct survivor *s, raft_id id)
{
	if (raft_conf_is_standby(&s->conf, id) && !raft_conf_is_member(&s->next, id))
		s->next.learners[s->next.n_learners++] = id;
	if (raft_conf_is_learner(&s->next, id))
		return true;
	if (raft_conf_is_voter(&s->next, id))
		return raft_conf_is_voter(&s->conf, id);
	if (!raft_conf_is_voter(&s->conf, id) || s->next.n_voters == RAFT_MEMBERS_MAX)
		return false;
	s->next.voters[s->next.n_voters++] = id;
	return true;
}

int survivor_find_addresses(struct survivor *s, struct rfs_err *err)
{
	struct raft_conf *next = &s->next;
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	const size_t n = raft_conf_members(next, ids);

	for (size_t i = 0; i < n; i++) {
		const struct raft_member *m = raft_conf_member(&s->conf, ids[i]);

		if (m == NULL || m->address[0] == '\0')
			return rfs_err_set(
			        err, RFS_ECONFIG,
			        "the address of node %" PRIu64 " is unknown. It must be a "
			        "member of the cluster, and be named in the cluster file",
			        ids[i]);
		if (raft_conf_set_member(next, m->id, m->address, false))
			(void)raft_conf_set_incarnation(next, m->id, m->incarnation);
		if (m->is_witness)
			(void)raft_conf_set_witness(next, m->id);
	}
	/* Take this node's incarnation (the random id of its data directory) from its log, and not from the Raft
	 * configuration. The configuration may still have an older one, if the node lost its data and has not caught
	 * up. */
	(void)raft_conf_set_incarnation(next, s->log.identity.node_id, s->log.identity.incarnation);
	return 0;
}

void survivor_plan_takeover(struct survivor *s, const struct raft_conf *members,
                            raft_term term_step)
{
	s->next = *members;
	s->term_step = term_step;
	s->is_takeover = true;
}

/* List the voters of the configuration `of`, except those of `without`, which may be NULL. */
static void list_voters(const struct raft_conf *of, const struct raft_conf *without,
                        struct survivor_voters *list)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	const size_t n = raft_conf_members(of, ids);

	static_assert(RAFT_MEMBERS_MAX <= CONFIG_NODES_MAX, "the list must hold all voters");
	for (size_t i = 0; i < n && list->n < CONFIG_NODES_MAX; i++)
		if (raft_conf_is_voter(of, ids[i]) &&
		    (without == NULL || !raft_conf_is_voter(without, ids[i])))
			list->ids[list->n++] = ids[i];
}

void survivor_get_plan(const struct survivor *s, struct survivor_plan *plan)
{
	*plan = (struct survivor_plan){.cluster = s->log.identity.cluster,
	                               .node_id = s->log.identity.node_id,
	                               .last = s->log.last,
	                               .applied = s->applied,
	                               .last_change_ns = s->last_change_ns};
	list_voters(&s->conf, NULL, &plan->before);
	list_voters(&s->next, NULL, &plan->after);
	list_voters(&s->conf, &s->next, &plan->removed);
	for (const raft_id *id = s->conf.learners; id < s->conf.learners + s->conf.n_learners;
	     id++) {
		struct survivor_voters *list = raft_conf_is_member(&s->next, *id)
		                                       ? &plan->kept_standbys
		                                       : &plan->removed_standbys;

		if (raft_conf_is_standby(&s->conf, *id) && *id != plan->node_id)
			list->ids[list->n++] = *id;
	}
	if (raft_conf_witness(&s->next) == 0)
		plan->removed_witness = raft_conf_witness(&s->conf);
}

/* ---- rewriting the directory ---- */

static int note_left_out(const struct survivor *s, struct rfs_err *err)
{
	struct left_out list = {0};
	const size_t n = survivor_get_other_members(s, list.nodes);

	for (size_t i = 0; i < n; i++)
		if (!list.nodes[i].is_contact && !raft_conf_is_member(&s->next, list.nodes[i].id))
			list.nodes[list.n++] = list.nodes[i];
	return list.n > 0 ? s->shell->write_left_out(s->ctx, &list, err) : 0;
}

/* Record where the log ended before the recovery. Record zeros for a diverged node: its log may differ from the other
 * logs at the same position, so the position would be misleading. */
static int note_end_of_log(const struct survivor *s, bool is_diverged, struct rfs_err *err)
{
	const struct wire_recovery end = {s->log.last, s->applied}, unknown = {0};

	return s->shell->write_end_of_log(s->ctx, is_diverged ? &unknown : &end, err);
}

int survivor_rewrite(struct survivor *s, uint64_t date_ns, uint64_t random, struct rfs_err *err)
{
	const struct recovery r = {.files = s->files,
	                           .dir = s->dir,
	                           .log = &s->log,
	                           .before = &s->conf,
	                           .after = &s->next,
	                           .term_step = s->term_step,
	                           .is_takeover = s->is_takeover,
	                           .is_diverged = datadir_is_diverged_on(s->files, s->dir),
	                           .date_ns = date_ns,
	                           .random = random};
	int rc = check_log_continues_store(s, err);

	if (rc != 0)
		return rc;
	s->shell->cancel_yield(s->ctx);
	rc = note_left_out(s, err);
	if (rc == 0)
		rc = recovery_write(s->store, s->wal, &r, err);
	return rc == 0 ? note_end_of_log(s, r.is_diverged, err) : rc;
}
