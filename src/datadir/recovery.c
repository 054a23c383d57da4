#include "recovery.h"

#include <stdlib.h>
#include <xxhash.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../raft/conf.h"
#include "../wal/peers_file.h"
#include "../wal/split_report_file.h"
#include "paths.h"
#include "replay.h"

/* After a recovery, the log must continue at a higher index than the other side of the split (src/roster/split.h) uses.
 * The new first index is normally derived from the system time. If this host's clock is too far behind for that, the
 * new first index is the other side's first index + INDEX_GAP + a random offset. An index that is derived from the time
 * takes 16 days to grow by INDEX_GAP. */
#define INDEX_GAP (1ull << 37)

/* The roster (the list of trusted hosts) has a *generation*, which is a timestamp. After a recovery, the generation
 * must be higher than that of the other side of the split. If the other side's generation is unknown, the recovery uses
 * the current time plus this margin for clock skew. */
#define CLOCK_GAP_NS (3600ull * 1000000000)

struct rewrite {
	const struct recovery *recovery;
	struct roster roster;
	/* This node's stored report about splits. If the node lost a split, the report names the winning side. */
	struct split_report report;
	struct split_rank rival;
};

/* Add `node` to the nodes that must report their unmerged changes before the split can be closed. Even a node that
 * remains a member must report, because it may have newer changes than the node on which the recovery runs. */
static void await_node(struct rewrite *w, const struct split_node *node, bool may_continue)
{
	const int64_t now_s = (int64_t)(w->recovery->date_ns / 1000000000u);
	struct split_node *entry;

	if (node->incarnation == w->recovery->log->identity.incarnation ||
	    (entry = split_add_node(&w->roster.split, node, now_s)) == NULL)
		return;
	*entry = *node;
	entry->until_s = now_s + SPLIT_WATCH_S;
	entry->may_continue = may_continue && !raft_conf_is_member(w->recovery->after, node->id);
}

/* Fill in each missing incarnation (the random id of a member's data directory) in `conf` from the file
 * DATADIR_INCARNATIONS. They can be missing because a cluster's first Raft configuration contains no incarnations. */
static void add_incarnations(struct raft_conf *conf, const struct recovery *r)
{
	struct known_peer peers[PEERS_FILE_MAX];
	size_t n;

	if (peers_file_read(r->files, r->dir, DATADIR_INCARNATIONS, peers, &n,
	                    &(struct rfs_err){0}) != 0)
		return;
	for (struct raft_member *m = conf->members; m < conf->members + conf->n_members; m++)
		for (size_t i = 0; i < n && m->incarnation == 0; i++)
			m->incarnation = peers[i].id == m->id ? peers[i].incarnation : 0;
}

static void await_nodes(struct rewrite *w)
{
	const struct recovery *r = w->recovery;
	const struct split_side *winner = &w->report.winner;
	struct raft_conf conf = *r->before;

	for (size_t i = 0; i < winner->n_members; i++)
		if (winner->members[i].id != r->log->identity.node_id ||
		    winner->members[i].incarnation != 0)
			await_node(w, &winner->members[i], false);
	add_incarnations(&conf, r);
	for (const struct raft_member *m = conf.members; m < conf.members + conf.n_members; m++) {
		struct split_node node =
		        split_describe_node(m->id, m->incarnation, m->address, &w->roster);
		const struct split_node *moved =
		        split_find_node(winner->members, winner->n_members, &node);

		if (moved != NULL)
			node = split_describe_node(m->id, moved->incarnation, moved->address,
			                           &w->roster);
		if (m->id != r->log->identity.node_id && raft_conf_is_member(&conf, m->id))
			await_node(w, &node, !m->is_witness);
	}
}

/* The roster keeps trusting a node that is being rebuilt, even when it is not a member. End that for the nodes that this
 * recovery leaves out, so that the next leader revokes them at once. */
static void cancel_rebuilds(struct rewrite *w)
{
	const struct recovery *r = w->recovery;

	for (struct roster_host *h = w->roster.hosts; h < w->roster.hosts + w->roster.n_hosts;
	     h++) {
		if (!raft_conf_is_member(r->before, h->node_id) ||
		    raft_conf_is_member(r->after, h->node_id))
			continue;
		h->expected_until_s = 0;
		h->expected_after = 0;
	}
}

static uint64_t hash_access(struct store *s)
{
	struct fs_result res;
	const int rc = store_read(s, &(struct fs_op){.kind = FS_OP_ACCESS_GET}, &res,
	                          &(struct rfs_err){0});

	return rc == 0 && res.err == 0 ? XXH3_64bits(res.data, res.data_len) : 0;
}

/* Describe the epoch (new_epoch.h) that this recovery begins. From the fields `end` and `commit`, other nodes compute
 * how much of their log this node also has. Both fields are 0 if this node has diverged, because its log entries may
 * then differ from those of other nodes even at the same index and term. */
static struct split_epoch choose_epoch(const struct rewrite *w, struct store *s, raft_index applied)
{
	const struct recovery *r = w->recovery;
	const raft_index index = store_choose_epoch(s, r->date_ns, r->random);
	const struct raft_pos unknown = {0};

	return (struct split_epoch){.index = index > w->rival.epoch ? index
	                                                            : w->rival.epoch + INDEX_GAP +
	                                                                      r->random % INDEX_GAP,
	                            .parent = store_epoch(s),
	                            .term = max_u64(r->log->term, w->rival.term) + r->term_step,
	                            .end = r->is_diverged ? unknown : r->log->last,
	                            .commit = r->is_diverged ? 0 : max_u64(applied, r->log->commit),
	                            .founder = r->log->identity.node_id,
	                            .is_takeover = r->is_takeover,
	                            .access_hash = hash_access(s)};
}

/* Whether the membership after this recovery excludes a node that may still be serving the old data. Nodes that an
 * earlier recovery excluded count too, unless they have stopped or were declared lost. */
static bool leaves_out_a_node(const struct rewrite *w)
{
	const struct split_record *r = &w->roster.split;

	for (const struct split_node *n = r->nodes; n < r->nodes + r->n_nodes; n++)
		if (split_node_is_open(n) && !raft_conf_is_member(w->recovery->after, n->id))
			return true;
	return false;
}

/* Make this node's roster (the list of trusted hosts) newer than the roster of the other side of the split, by raising
 * its generation. The other side may have revoked the certificates of this side's nodes, and only a newer roster undoes
 * a revocation. The next leader cannot do this instead, because nodes with revoked certificates cannot elect a
 * leader. */
static void outdate_other_roster(struct rewrite *w)
{
	struct roster *roster = &w->roster;
	const bool is_guess =
	        split_report_has_winner(&w->report) && w->report.winner.rank.generation == 0;

	if (roster->generation == 0 ||
	    (!leaves_out_a_node(w) && !split_report_has_winner(&w->report) &&
	     w->rival.generation <= roster->generation))
		return;
	roster->generation = max_u64(w->recovery->date_ns + (is_guess ? CLOCK_GAP_NS : 0),
	                             max_u64(roster->generation, w->rival.generation) + 1);
	roster->version++;
}

static int store_roster(const struct rewrite *w, struct store *s, struct rfs_err *err)
{
	struct fs_op op = {FS_OP_ROSTER_SET, .roster.old_hash = store_get_roster(s).hash};
	const struct raft_pos pos = {store_applied(s).index + 1, store_applied(s).term};
	struct fs_result result;
	SCOPED(buf_free) struct buf b = {0};
	int rc;

	roster_encode(&w->roster, &b);
	op.roster.data = b.data;
	op.roster.data_len = (uint32_t)b.len;
	rc = store_apply(s, pos, &(struct store_cmd){.time_ns = w->recovery->date_ns, .op = &op},
	                 &result, err);
	return rc == 0 && result.err != 0 ? rfs_err_set(err, result.err,
	                                                "cannot record the takeover or recovery in "
	                                                "the node's database: %s",
	                                                rfs_strerror(result.err))
	                                  : rc;
}

static int begin_epoch(struct rewrite *w, struct store *s, struct wal *wal, raft_index applied,
                       struct rfs_err *err)
{
	const struct recovery *r = w->recovery;
	const struct store_roster stored = store_get_roster(s);
	struct split_epoch epoch;

	/* If the roster (the list of trusted hosts) in the store is damaged, continue without it. Each host also keeps
	 * the roster in a file, and the next leader loads that copy. */
	(void)roster_decode(&w->roster, stored.data, stored.len, &(struct rfs_err){0});
	split_report_read(r->files, r->dir, &w->report);
	w->rival = w->roster.split.rival;
	split_raise_rank(&w->rival, w->report.winner.rank);
	w->rival.generation = max_u64(w->rival.generation, w->report.side.rank.generation);
	epoch = choose_epoch(w, s, applied);
	split_add_epoch(&w->roster.split, &epoch);
	await_nodes(w);
	cancel_rebuilds(w);
	outdate_other_roster(w);
	if (store_roster(w, s, err) != 0)
		return err->code;
	return new_epoch_write(
	        s, wal, &(struct new_epoch){epoch.term, r->after, r->date_ns, .index = epoch.index},
	        err);
}

/* Call this if this node's report file (split_report.h) says that the node lost a split. This function clears that
 * information, so that `raftctl doctor` no longer shows the node as stopped. It ignores errors, because the node also
 * clears the information at startup. */
static void lift_fence(struct rewrite *w)
{
	SCOPED(buf_free) struct buf written = {0};

	split_report_clear_winner(&w->report);
	(void)split_report_write(w->recovery->files, w->recovery->dir, &w->report, &written,
	                         &(struct rfs_err){0});
}

int recovery_write(struct store *s, struct wal *wal, const struct recovery *r, struct rfs_err *err)
{
	const raft_index applied = store_applied(s).index;
	struct rewrite *w;
	int rc;

	if (replay_log(s, wal, r->log->last.index, err) != 0)
		return rfs_err_prefix(err, "%s", r->dir);
	w = mem_zalloc(sizeof(*w));
	w->recovery = r;
	rc = begin_epoch(w, s, wal, applied, err);
	if (rc == 0 && split_report_has_winner(&w->report))
		lift_fence(w);
	roster_free(&w->roster);
	free(w);
	return rc;
}
