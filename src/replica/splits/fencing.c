/* Feeds the facts about this node into standing.h, and stores the result. On a losing side, backs up the changes that
 * this node has and the winning side does not. */
#include "fencing.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../raft/conf.h"
#include "../../wal/split_report_file.h"
#include "measure.h"
#include "standing.h"

/* A large jump in the Raft term shows that another node ran a recovery. But only that node's split report says where
 * its log and this node's log fork. So wait this long for the report before counting this node's unmerged changes. */
#define REPORT_WAIT_MS 2000u
#define RETRY_MS       2000u /* the pause after a failed write to the disk */
#define ANY_VOUCHER    "-"

struct fencing {
	struct replica_job job;
	struct core *core;
	struct members *members;
	const struct ledger *ledger;
	const struct cloned_sides *cloned_sides;

	struct split_report report;
	struct buf written;
	bool is_dirty; /* `report` must be written to its file */
	bool has_news; /* the other nodes should get `report` at once */
	/* The takeover or recovery that began the other side of the split, as learned from a handshake. Used only if
	 * that side sends no split reports; see fencing_take_recovery(). */
	struct split_epoch hearsay;
	/* Where this node's log ended when the node last counted its unmerged changes (report.own). */
	struct raft_pos measured;
	/* The earliest times for three tasks: counting this node's unmerged changes (measure_ms), writing `report` to
	 * its file (write_ms), and backing up the unmerged changes (save_ms). */
	uint64_t measure_ms, write_ms, save_ms;

	/* While a background job backs up the unmerged changes, this is the last log entry that the backup includes.
	 * Zeros if no job is running. */
	struct raft_pos saving;
	struct rfs_err save_err;
};

struct fencing *fencing_new(struct core *core, struct members *members, const struct ledger *ledger,
                            const struct cloned_sides *cloned_sides)
{
	struct fencing *f = mem_zalloc(sizeof(*f));

	f->core = core;
	f->members = members;
	f->ledger = ledger;
	f->cloned_sides = cloned_sides;
	return f;
}

void fencing_free(struct fencing *f)
{
	buf_free(&f->written);
	free(f);
}

static bool is_same_pos(struct raft_pos a, struct raft_pos b)
{
	return a.index == b.index && a.term == b.term;
}

/* ---- whether this node is fenced (must not serve, because it lost a split) ---- */

static bool may_vouch(const struct fencing *f, const char *key, int64_t now_s)
{
	const struct roster *roster = ledger_roster(f->ledger);
	const struct roster_host *h = roster != NULL ? roster_find_key(roster, key) : NULL;

	if (roster == NULL || key[0] == '\0')
		return key[0] != '\0';
	if (h != NULL)
		return h->role == CERT_NODE && !h->is_witness;
	return split_may_continue(ledger_record(f->ledger), key, now_s) ||
	       split_may_continue(&roster->split, key, now_s);
}

static bool has_missed_recovery(const struct fencing *f)
{
	const struct raft_status st = core_status(f->core);

	return st.last.index != 0 && raft_has_recovery_between(st.last.term, st.term);
}

/* Whether this node has already stopped serving, because it missed a recovery or was removed. Such a node may believe
 * even an untrusted report that another side of the split has won, because a false report cannot cause an outage. */
static bool has_given_up(const struct fencing *f)
{
	return has_missed_recovery(f) || (members_is_removed(f->members) && !fencing_is_fenced(f));
}

bool fencing_has_winner(const struct fencing *f)
{
	return split_report_has_winner(&f->report);
}

/* Returns the term of the side that won the split, if that side has kept this node as a member and can bring this node
 * up to date. Otherwise returns 0. Raft never lowers a node's term or commit index, so the winning side must have a
 * higher term and higher log indexes than this node. */
raft_term fencing_term_to_follow(const struct fencing *f)
{
	const struct split_report *r = &f->report;
	const bool has_followed = !split_is_same_side(r->side.rank, ledger_rank(f->ledger));

	if (!standing_is_decided(r) || !split_has_member(&r->winner, &r->sender) ||
	    !raft_has_recovery_between(r->side.rank.term, r->winner.rank.term))
		return 0;
	if (!has_followed && core_status(f->core).last.index >= r->winner.rank.epoch)
		return 0;
	return r->winner.rank.term;
}

bool fencing_is_fenced(const struct fencing *f)
{
	return standing_is_decided(&f->report) && fencing_term_to_follow(f) == 0;
}

static bool is_measured(const struct fencing *f)
{
	return is_same_pos(f->measured, core_status(f->core).last);
}

bool fencing_may_drop_data(const struct fencing *f)
{
	return fencing_has_winner(f) && is_measured(f) && f->report.is_saved && !f->is_dirty;
}

/* ---- choosing the winning side ---- */

static void add_pending(struct split_report *r, const struct split_changes *c)
{
	for (size_t i = 0; i < r->n_pending; i++)
		if (r->pending[i].node == c->node && is_same_pos(r->pending[i].newest, c->newest))
			return;
	if (r->n_pending < SPLIT_CHANGES_MAX)
		r->pending[r->n_pending++] = *c;
}

/* Whether the evidence for the winner no longer holds. */
static bool has_lapsed(const struct fencing *f)
{
	const struct split_report *r = &f->report;

	if (standing_of(r) == STANDING_PRESUMES)
		return core_now_ms(f->core) >= f->measure_ms && !has_given_up(f);
	/* A node that yields vouches for itself, but a removed node may not know its own key. */
	return r->voucher[0] != '\0' && !may_vouch(f, r->voucher, 0);
}

static enum standing_event find_withdrawal(const struct fencing *f)
{
	const struct split_report *r = &f->report;

	if (standing_of(r) == STANDING_SERVES)
		return STANDING_NO_NEWS;
	if (!split_is_same_side(ledger_rank(f->ledger), r->side.rank))
		return STANDING_ON_NEW_SIDE;
	if (standing_of(r) != STANDING_YIELDED && split_report_find_copy(r, &r->winner) != NULL)
		return STANDING_ON_COPY;
	return has_lapsed(f) ? STANDING_ON_LAPSE : STANDING_NO_NEWS;
}

/* Withdraw the winner if it is no longer valid. Call this before using f->report. */
static void review_winner(struct fencing *f)
{
	const enum standing_event event = find_withdrawal(f);
	struct split_report *r = &f->report;

	if (event == STANDING_NO_NEWS)
		return;
	if (event == STANDING_ON_NEW_SIDE) {
		if (r->own.node != 0)
			add_pending(r, &r->own);
		f->hearsay = (struct split_epoch){0};
	} else {
		log_warn("this node is serving its data again: it had stopped because other nodes "
		         "seemed to have taken over the cluster, but %s",
		         event == STANDING_ON_COPY ? "they are only a copy of it"
		                                   : "no trusted node confirms that");
	}
	standing_apply(r, event, NULL, NULL);
	f->is_dirty = true;
}

const struct split_report *fencing_report(struct fencing *f)
{
	review_winner(f);
	ledger_describe(f->ledger, &f->report);
	return &f->report;
}

/* What decides which of this node's changes the winner lacks. */
struct fork_point {
	struct split_rank rank;
	raft_index end;
};

static struct fork_point fork_point_of(const struct split_side *winner)
{
	return (struct fork_point){winner->rank, split_last_epoch(&winner->record).end.index};
}

static bool is_same_fork(struct fork_point a, struct fork_point b)
{
	return split_is_same_side(a.rank, b.rank) && a.rank.epoch == b.rank.epoch && a.end == b.end;
}

static void accept_winner(struct fencing *f, enum standing_event event,
                          const struct split_side *winner, const char *voucher)
{
	struct split_report *r = &f->report;
	const struct fork_point before = fork_point_of(&r->winner);
	const bool has_served = standing_of(r) == STANDING_SERVES;
	bool awaits_report;

	if (has_served)
		log_warn("the cluster continues on other nodes after a takeover or recovery; this "
		         "node stops serving its data");
	ledger_describe(f->ledger, r);
	standing_apply(r, event, winner, voucher);
	if (winner->record.n_epochs == 0 && f->hearsay.founder != 0)
		split_add_epoch(&r->winner.record, &f->hearsay);
	f->is_dirty = true;
	if (!has_served && is_same_fork(before, fork_point_of(&r->winner)))
		return;
	/* Count the changes again. */
	r->sender.state = SPLIT_UNHEARD;
	r->sender.serial++;
	f->measured = (struct raft_pos){0};
	awaits_report = winner->n_members == 0 ||
	                (r->winner.record.n_epochs == 0 && event != STANDING_ON_CHOICE);
	f->measure_ms = core_now_ms(f->core) + (awaits_report ? REPORT_WAIT_MS : 0);
}

static const char *key_of(const struct fencing *f, const struct split_node *node)
{
	return ledger_roster(f->ledger) != NULL ? node->key : ANY_VOUCHER;
}

void fencing_take_report(struct fencing *f, const struct split_report *r)
{
	struct split_report *own = &f->report;
	const struct split_side *claim = standing_claim_of(r);
	const char *sender = key_of(f, &r->sender);
	const char *voucher = split_report_has_winner(r) ? r->voucher : sender;
	const bool trusts_sender = may_vouch(f, sender, core_date_s(f->core));
	struct standing_facts facts;
	enum standing_event event;

	if (trusts_sender && cloned_sides_learn(f->cloned_sides, own, r)) {
		f->is_dirty = f->has_news = true;
		review_winner(f);
		ledger_describe(f->ledger, own);
	}
	facts = (struct standing_facts){
	        .is_trusted = trusts_sender && may_vouch(f, voucher, core_date_s(f->core)),
	        .is_copy = cloned_sides_find_original(f->cloned_sides, own, claim) != 0,
	        .has_given_up = has_given_up(f),
	        .is_rejoining = core_opts(f->core)->yield_to[0] != '\0'};
	event = standing_judge(own, r, &facts);
	if (event != STANDING_NO_NEWS)
		accept_winner(f, event, claim, facts.is_trusted ? voucher : "");
	/* A member that the winner has kept may never get the winner's roster otherwise: if its old roster has revoked
	 * the winning nodes, it refuses their connections. */
	if (r->roster_len > 0 && standing_is_decided(own) && standing_is_from_winner(own, r) &&
	    split_has_member(&r->side, &own->sender))
		ledger_take_roster(f->ledger, r);
}

void fencing_yield(struct fencing *f, const struct split_report *to)
{
	const struct split_report *own = &f->report;
	const bool is_companion = split_is_same_side(to->side.rank, own->side.rank) &&
	                          split_has_member(&to->side, &own->sender);

	/* A side whose term is 0 has no log, and cannot be stored as a winner. */
	if (standing_of(to) == STANDING_SERVES && !is_companion && to->side.rank.term != 0)
		accept_winner(f, STANDING_ON_CHOICE, &to->side, key_of(f, &own->sender));
}

void fencing_take_recovery(struct fencing *f, raft_id id, const struct wire_recovery *at)
{
	const struct split_rank own = ledger_rank(f->ledger);

	if (own.term == 0 || !split_is_same_side(own, (struct split_rank){.term = at->last.term}) ||
	    !raft_pos_is_older(f->hearsay.end, at->last))
		return;
	f->hearsay = (struct split_epoch){.parent = own.epoch,
	                                  .end = at->last,
	                                  .commit = at->applied,
	                                  .founder = id,
	                                  .is_takeover =
	                                          raft_conf_may_take_over(core_conf(f->core), id)};
}

/* Presume a winner that sends no reports, if a hello or a jump of the term has shown that it exists. */
static void presume_winner(struct fencing *f)
{
	const struct split_side *known = &f->report.winner;
	const raft_term term = ledger_rank(f->ledger).term + RAFT_RECOVERY_TERM_STEP;
	bool has_sign;

	if (standing_is_decided(&f->report) || known->n_members > 0 || known->record.n_epochs > 0)
		return;
	if (f->hearsay.founder != 0)
		has_sign = has_given_up(f);
	else
		has_sign = !fencing_has_winner(f) && has_missed_recovery(f);
	if (has_sign)
		accept_winner(f, STANDING_ON_RUMOUR, &(struct split_side){.rank.term = term}, "");
}

/* ---- changes that the winning side does not have ---- */

/* Count the changes that this node has and the winning side of the split does not, and put the result into
 * f->report.own. Also copy any unmerged changes from earlier splits to f->report.pending, so that the winning side
 * learns of them. */
static void measure_changes(struct fencing *f)
{
	struct split_report *r = &f->report;
	struct split_changes c = {0};

	ledger_describe(f->ledger, r);
	f->measured = core_status(f->core).last;
	if (!core_is_witness(f->core) && core_damage(f->core) == NULL &&
	    !split_is_same_side(r->side.rank, r->winner.rank))
		c = split_measure(core_wal(f->core), f->measured, core_is_diverged(f->core),
		                  &r->side, &r->winner);
	for (size_t i = 0; i < r->side.record.n_changes; i++)
		if (split_changes_are_open(&r->side.record.changes[i]))
			add_pending(r, &r->side.record.changes[i]);
	for (size_t i = 0; c.common != 0 && i < r->n_pending; i++)
		r->pending[i].common = min_u64(r->pending[i].common, c.common);
	c.node = c.newest.index != 0 ? r->sender.id : 0;
	memcpy(c.name, r->sender.name, sizeof(c.name));
	r->is_saved = c.node == 0 || (r->is_saved && is_same_pos(c.newest, r->own.newest));
	r->own = c;
	f->is_dirty = true;
	if (c.node != 0)
		log_error("after a takeover or recovery, the cluster continues on other nodes, and "
		          "is missing %s%llu of this node's changes, which were made after log "
		          "entry %llu. 'raftctl doctor' on this host shows how to keep them",
		          c.is_partial ? "at least " : "", ull(c.count), ull(c.common));
}

static void save_changes_work(struct replica_job *job)
{
	struct fencing *f = (struct fencing *)job;
	const struct replica_shell *sh = core_shell(f->core);

	f->save_err.code = sh->save_changes(sh->ctx, split_backup_name(f->saving).text,
	                                    f->saving.index, &f->save_err);
}

static void on_changes_saved(struct replica_job *job)
{
	struct fencing *f = (struct fencing *)job;
	struct split_report *r = &f->report;

	core_release_store(f->core);
	if (f->save_err.code != 0 && r->save_error[0] == '\0')
		log_error("after a takeover or recovery, the cluster is missing some of this "
		          "node's changes, and this node cannot back up those changes: %s",
		          f->save_err.msg);
	if (is_same_pos(f->saving, r->own.newest)) {
		r->is_saved = f->save_err.code == 0;
		(void)snprintf(r->save_error, sizeof(r->save_error), "%.255s",
		               r->is_saved ? "" : f->save_err.msg);
	}
	f->save_ms = f->save_err.code != 0 ? core_now_ms(f->core) + RETRY_MS : 0;
	f->saving = (struct raft_pos){0};
	f->is_dirty = true;
}

static void keep_changes(struct fencing *f)
{
	const struct raft_status st = core_status(f->core);
	const uint64_t now_ms = core_now_ms(f->core);

	if (st.role == RAFT_LEADER || st.durable < st.last.index || now_ms < f->measure_ms)
		return;
	if (!is_measured(f) || (!f->report.is_saved && core_damage(f->core) != NULL))
		measure_changes(f);
	if (f->report.is_saved || f->saving.index != 0 || now_ms < f->save_ms)
		return;
	f->saving = f->report.own.newest;
	(void)rfs_err_set(&f->save_err, -ECANCELED, "the node is stopping");
	core_hold_store(f->core);
	core_start_job(f->core, &f->job, REPLICA_JOB_READ, save_changes_work, on_changes_saved);
}

static void forget_recorded_changes(struct fencing *f)
{
	struct split_report *r = &f->report;

	for (size_t i = r->n_pending; i-- > 0;) {
		if (r->pending[i].epoch != ledger_rank(f->ledger).epoch &&
		    !split_knows_changes(ledger_record(f->ledger), &r->pending[i]))
			continue;
		r->pending[i] = r->pending[--r->n_pending];
		f->is_dirty = true;
	}
}

/* ---- the report file ---- */

/* Write this node's split report to its file. Other nodes must not see the state SPLIT_STOPPED before it is on disk.
 * Otherwise this node could restart and serve again while they believe that it has stopped. */
static void write_report(struct fencing *f)
{
	struct split_report *r = &f->report;
	const uint32_t state = r->sender.state;
	struct rfs_err err;

	if (fencing_has_winner(f) && is_measured(f))
		r->sender.state = SPLIT_STOPPED;
	r->will_follow = fencing_has_winner(f) && !members_is_removed(f->members);
	f->is_dirty = split_report_write(core_opts(f->core)->log.ops, core_dir(f->core), r,
	                                 &f->written, &err) != 0;
	if (!f->is_dirty) {
		f->has_news |= r->sender.state != state;
		return;
	}
	if (f->write_ms == 0)
		log_error("%s", err.msg);
	r->sender.state = state;
	f->write_ms = core_now_ms(f->core) + RETRY_MS;
}

void fencing_begin(struct fencing *f)
{
	struct split_report *r = &f->report;

	split_report_read(core_opts(f->core)->log.ops, core_dir(f->core), r);
	if (r->sender.incarnation != core_opts(f->core)->raft.incarnation)
		memset(r, 0, sizeof(*r));
	standing_normalize(r);
	if (split_last_epoch(&r->winner.record).index == 0)
		f->hearsay = split_last_epoch(&r->winner.record);
	f->measure_ms = core_now_ms(f->core) + (standing_is_decided(r) ? 0 : REPORT_WAIT_MS);
	review_winner(f);
	members_set_fenced(f->members, fencing_is_fenced(f));
}

bool fencing_work(struct fencing *f)
{
	bool has_news;

	review_winner(f);
	members_set_fenced(f->members, fencing_is_fenced(f));
	presume_winner(f);
	if (fencing_has_winner(f))
		keep_changes(f);
	else
		forget_recorded_changes(f);
	if (f->is_dirty && core_now_ms(f->core) >= f->write_ms)
		write_report(f);
	has_news = f->has_news;
	f->has_news = false;
	return has_news;
}
