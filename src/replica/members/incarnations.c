/* Detects nodes that have lost their data, so that they cannot vote twice in the same term. */
#include "incarnations.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../wal/peers_file.h"
#include "../../wire/lost_data.h"

/* When a message shows that its sender has lost its data, refuse all its messages for this time. */
#define REFUSE_MS 5000u
/* Recorded for a voter that two nodes know by different incarnations. It matches neither. */
#define DISPUTED UINT64_MAX

static_assert(PEERS_FILE_MAX == RAFT_MEMBERS_MAX, "the file lists all members");

struct incarnations {
	struct core *core;
	struct known_peer records[RAFT_MEMBERS_MAX];
	size_t n;
	raft_id refused; /* node that lost its data: reject its messages until refused_until_ms */
	uint64_t refused_until_ms;
};

struct incarnations *incarnations_new(struct core *core)
{
	struct incarnations *in = mem_zalloc(sizeof(*in));

	in->core = core;
	return in;
}

void incarnations_free(struct incarnations *in)
{
	free(in);
}

/* ---- the file ---- */

int incarnations_load(struct incarnations *in, struct rfs_err *err)
{
	const struct replica_opts *o = core_opts(in->core);

	return peers_file_read(o->log.ops, core_dir(in->core), o->incarnations_name, in->records,
	                       &in->n, err);
}

static int write_records(const struct incarnations *in, struct rfs_err *err)
{
	const struct replica_opts *o = core_opts(in->core);

	return peers_file_write(o->log.ops, core_dir(in->core), o->incarnations_name, in->records,
	                        in->n, err);
}

/* ---- the records ---- */

uint64_t incarnations_of(const struct incarnations *in, raft_id id)
{
	for (size_t i = 0; i < in->n; i++)
		if (in->records[i].id == id)
			return in->records[i].incarnation;
	return 0;
}

size_t incarnations_count(const struct incarnations *in)
{
	return in->n;
}

raft_id incarnations_id_at(const struct incarnations *in, size_t i)
{
	rfs_check(i < in->n);
	return in->records[i].id;
}

uint64_t incarnations_find(const struct incarnations *in, raft_id id)
{
	const struct raft_member *m = raft_conf_member(core_conf(in->core), id);

	return m != NULL && m->incarnation != 0 ? m->incarnation : incarnations_of(in, id);
}

/* Whether the recorded incarnation of `id` may still be that of its predecessor or of a clone. */
static bool is_unproven_learner(const struct incarnations *in, raft_id id)
{
	const struct raft_conf *conf = core_conf(in->core);
	const struct raft_member *m = raft_conf_member(conf, id);
	struct raft_peer_status st;

	return m != NULL && m->incarnation == 0 && !raft_conf_is_voter(conf, id) &&
	       !(raft_get_peer(core_raft(in->core), id, &st) && st.caught_up);
}

void incarnations_fill(const struct incarnations *in, struct raft_conf *conf)
{
	for (unsigned i = 0; i < conf->n_members; i++) {
		struct raft_member *m = &conf->members[i];

		if (m->incarnation == 0 &&
		    (raft_conf_is_voter(conf, m->id) || !is_unproven_learner(in, m->id)))
			m->incarnation = m->id == core_id(in->core)
			                         ? core_opts(in->core)->raft.incarnation
			                         : incarnations_of(in, m->id);
	}
}

void incarnations_update(struct incarnations *in, const struct raft_conf *conf)
{
	struct rfs_err err = {0};
	bool changed = false;
	size_t n = 0;

	for (size_t i = 0; i < in->n; i++) {
		struct known_peer known = in->records[i];
		const struct raft_member *m = raft_conf_member(conf, known.id);

		if (!raft_conf_is_member(conf, known.id))
			continue;
		if (m != NULL && m->incarnation != 0 && m->incarnation != known.incarnation) {
			known.incarnation = m->incarnation;
			changed = true;
		}
		in->records[n++] = known;
	}
	changed = changed || n < in->n;
	in->n = n;
	/* If the file `peers` cannot be written, the old one remains until the next change or start. */
	if (changed)
		(void)write_records(in, &err);
}

void incarnations_begin(struct incarnations *in)
{
	const struct raft_conf *conf = core_conf(in->core);

	if (core_damage(in->core) == NULL && conf->n_voters > 0 && conf->n_old == 0 &&
	    core_status(in->core).conf_index <= core_status(in->core).commit)
		incarnations_update(in, conf);
}

/* ---- checks ---- */

static int add_record(struct incarnations *in, struct known_peer record, struct rfs_err *err)
{
	int rc;

	if (in->n == RAFT_MEMBERS_MAX)
		return 0;
	in->records[in->n++] = record;
	rc = write_records(in, err);
	if (rc != 0)
		in->n--;
	return rc;
}

/* Whether this node leads, and `id` has acknowledged some of its entries. */
static bool has_acknowledged(const struct incarnations *in, raft_id id)
{
	struct raft_peer_status st;

	return raft_get_peer(core_raft(in->core), id, &st) && st.match > 0;
}

/* A new learner is the process that acknowledges entries. Until one does, it is the sender of the latest message, because
 * an earlier one may have come from its predecessor. */
static int replace_learner(struct incarnations *in, struct known_peer record, struct rfs_err *err)
{
	for (size_t i = in->n; i-- > 0;)
		if (in->records[i].id == record.id)
			in->records[i] = in->records[--in->n];
	(void)core_step(in->core,
	                (struct raft_event){.kind = RAFT_EV_PEER_FORGOT, .peer = record.id});
	return add_record(in, record, err);
}

/* Whether the sender of `m` may have been removed and added again, in entries that this node lacks. Such a message is
 * neither a vote nor an acknowledgement.
 *
 * A candidate counts its own vote. But if its log is newer than one that names its incarnation, it knows that name too,
 * and stands only after it was added again. A rolled-back node votes only for a log with the entries that it has lost. */
static bool may_be_added_again(const struct incarnations *in, const struct raft_msg *m,
                               bool is_rolled_back)
{
	const struct raft_member *member = raft_conf_member(core_conf(in->core), m->from);

	switch (m->kind) {
	case RAFT_MSG_APPEND:
	case RAFT_MSG_READ_RESP: return true;
	case RAFT_MSG_PRE_VOTE:
	case RAFT_MSG_VOTE:
		return raft_pos_is_older(core_status(in->core).last, m->pos) &&
		       (is_rolled_back || (member != NULL && member->incarnation != 0));
	case RAFT_MSG_PRE_VOTE_RESP:
	case RAFT_MSG_VOTE_RESP: return m->reject;
	case RAFT_MSG_APPEND_RESP:
	case RAFT_MSG_READ:
	case RAFT_MSG_TIMEOUT_NOW: break;
	}
	return false;
}

int incarnations_check(struct incarnations *in, uint64_t incarnation, const struct raft_msg *m,
                       bool is_rolled_back, struct rfs_err *err)
{
	const struct known_peer sender = {m->from, incarnation};
	const uint64_t known = incarnations_find(in, sender.id);
	raft_id leader;

	/* Votes of a node that is no member do not count. But it may have been added again since,
	 * and may need this node's vote. */
	if (known == incarnation || !raft_conf_is_member(core_conf(in->core), sender.id))
		return 0;
	/* Only the acknowledgements of such a learner need its record on disk, so a full disk must not lock it out. */
	if (is_unproven_learner(in, sender.id) && m->kind != RAFT_MSG_APPEND_RESP) {
		if (known == 0)
			(void)add_record(in, sender, &(struct rfs_err){0});
		else if (!has_acknowledged(in, sender.id))
			(void)replace_learner(in, sender, &(struct rfs_err){0});
		return 0;
	}
	if (known == 0)
		return add_record(in, sender, err);
	if (is_unproven_learner(in, sender.id))
		return replace_learner(in, sender, err);
	if (!may_be_added_again(in, m, is_rolled_back)) {
		in->refused = sender.id;
		in->refused_until_ms = core_now_ms(in->core) + REFUSE_MS;
	}
	/* If this node follows another leader, that one sends the entries that it lacks. */
	leader = core_status(in->core).leader;
	if ((leader == 0 || leader == sender.id) &&
	    (in->refused != sender.id || core_now_ms(in->core) >= in->refused_until_ms))
		return 0;
	return rfs_err_set(err, RFS_EIDENTITY,
	                   LOST_DATA_FORMAT " (its incarnation was %016llx, now "
	                   "%016llx) and could vote twice: it must be removed from the "
	                   "cluster and added again ('raftctl doctor' on its host says how)",
	                   ull(sender.id), ull(known), ull(incarnation));
}

/* ---- what other nodes know ---- */

void incarnations_share(const struct incarnations *in, struct wire_comparison *m)
{
	const struct raft_conf *conf = core_conf(in->core);

	for (unsigned i = 0; i < conf->n_members; i++) {
		const raft_id id = conf->members[i].id;
		const struct wire_incarnation voter = {id, incarnations_find(in, id)};

		if (id != core_id(in->core) && voter.incarnation != 0 && raft_conf_is_voter(conf, id))
			m->voters[m->n_voters++] = voter;
	}
}

static bool names_own_predecessor(const struct incarnations *in, const struct wire_comparison *m)
{
	for (size_t i = 0; i < m->n_voters; i++)
		if (m->voters[i].id == core_id(in->core))
			return m->voters[i].incarnation != core_opts(in->core)->raft.incarnation;
	return false;
}

static int learn_voter(struct incarnations *in, struct wire_incarnation voter, struct rfs_err *err)
{
	const struct raft_conf *conf = core_conf(in->core);
	const struct raft_member *m = raft_conf_member(conf, voter.id);
	const uint64_t known = incarnations_of(in, voter.id);
	struct known_peer *record = in->records;
	int rc;

	if (m == NULL || m->incarnation != 0 || !raft_conf_is_voter(conf, voter.id) ||
	    voter.id == core_id(in->core))
		return 0;
	if (voter.incarnation == 0 || known == voter.incarnation || known == DISPUTED)
		return 0;
	if (known == 0)
		return add_record(in, (struct known_peer){voter.id, voter.incarnation}, err);
	while (record->id != voter.id)
		record++;
	record->incarnation = DISPUTED;
	rc = write_records(in, err);
	if (rc != 0)
		record->incarnation = known;
	return rc;
}

int incarnations_learn(struct incarnations *in, raft_id from, uint64_t incarnation,
                       const struct wire_comparison *m, struct rfs_err *err)
{
	int rc = 0;

	/* A node that is left over from an earlier cluster on the same hosts must not lock out the new voters. */
	if (incarnations_find(in, from) != incarnation || names_own_predecessor(in, m))
		return 0;
	for (size_t i = 0; rc == 0 && i < m->n_voters; i++)
		rc = learn_voter(in, m->voters[i], err);
	return rc;
}
